/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/console_query.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/auto.h"
#include "base/try.h"

enum { QUERY_MAX = 4096, REACH_MS = 5000 };

enum err console_query_ask(struct console *console, const struct state_query *query,
    console_reply_fn on_answer, void *data, struct error *error)
{
    AUTO(buffer_deinit) struct buffer encoded = {0};
    AUTO(buffer_deinit) struct buffer arguments = {0};
    struct pack_writer writer;
    enum err err;

    buffer_init(&encoded, QUERY_MAX);
    buffer_init(&arguments, 2 * QUERY_MAX);
    err = state_query_encode(query, &encoded);
    pack_writer_init(&writer, &arguments);
    pack_write_array(&writer, 2);
    pack_write_bin(&writer, buffer_bytes(&encoded));
    pack_write_bool(&writer, console->arguments->local);
    if (err == ERR_OK) {
        err = pack_writer_result(&writer);
    }
    return err == ERR_OK
               ? console_ask(console, VERB_QUERY, buffer_bytes(&arguments), on_answer, data, error)
               : error_set(error, err, "%s", err_text(err));
}

struct reading {
    console_record_fn on_record;
    void *data;
    struct object_key_bytes after; /* Where the next page begins. */
};

static enum err on_page(void *data, struct bytes payload, struct error *error)
{
    struct reading *reading = data;
    struct pack_reader reader;
    struct state_answer answer;

    pack_reader_init(&reader, payload);
    state_query_read_answer(&reader, &answer);
    for (uint32_t i = 0; i < answer.records_count; i++) {
        struct state_record record;
        enum err err;
        state_query_read_record(&reader, &record);
        err = pack_reader_result(&reader);
        if (err == ERR_OK) {
            err = reading->on_record(reading->data, &record, error);
        }
        if (err != ERR_OK) {
            return error_set(error, err, "cannot decode the server's response");
        }
    }
    reading->after.size = (uint16_t)answer.after.size;
    if (answer.after.size > 0) {
        memcpy(reading->after.base, answer.after.base, answer.after.size);
    }
    return pack_reader_end(&reader) == ERR_OK
               ? ERR_OK
               : error_set(error, ERR_MALFORMED, "cannot decode the server's response");
}

enum err console_query_read(struct console *console, const struct state_query *query,
    console_record_fn on_record, void *data, struct error *error)
{
    struct reading reading = {.on_record = on_record, .data = data};
    struct state_query page = *query;
    enum err err;

    do {
        err = console_query_ask(console, &page, on_page, &reading, error);
        page.after = object_key_bytes_of(&reading.after);
    } while (err == ERR_OK && page.after.size > 0);
    return err;
}

enum err console_query_read_local(struct console *console, const struct state_query *query,
    console_record_fn on_record, void *data, struct error *error)
{
    const struct arguments *given = console->arguments;
    struct arguments local = *given;
    enum err err;

    local.local = true;
    console->arguments = &local;
    err = console_query_read(console, query, on_record, data, error);
    console->arguments = given;
    return err;
}

enum err console_query_allow_local(
    struct console *console, struct arguments *storage, struct error *error)
{
    struct status_record record;
    struct error failure = {0};
    const uint64_t timeout_ms = console->timeout_ms;

    if (console_query_status(console, &record, &failure) == ERR_OK) {
        return ERR_OK;
    }
    if (console->is_interrupted) {
        return error_set(error, ERR_CANCELED, "interrupted");
    }
    console->timeout_ms = MIN(timeout_ms, REACH_MS); /* All servers may be down. */
    TRY(console_status(console, &record, error));
    console->timeout_ms = timeout_ms;
    if (record.replica.leader_id != 0) {
        *error = failure;
        return failure.code;
    }
    *storage = *console->arguments;
    storage->local = true;
    console->arguments = storage;
    (void)fprintf(stderr,
        "Warning: no leader is known. This is the state of server %" PRIu64 " at entry %" PRIu64
        ", and other servers may have newer entries.\n",
        record.replica.id, record.replica.applied_index);
    return ERR_OK;
}

static enum err on_found(void *data, struct bytes payload, struct error *error)
{
    struct console_object *object = data;
    struct pack_reader reader;
    struct state_answer answer;
    struct state_record record;

    pack_reader_init(&reader, payload);
    state_query_read_answer(&reader, &answer);
    if (answer.records_count == 1) {
        state_query_read_record(&reader, &record);
    }
    if (pack_reader_end(&reader) != ERR_OK || answer.records_count > 1 ||
        (answer.records_count == 1 && record.uid.size != OBJECT_UID_SIZE)) {
        return error_set(error, ERR_MALFORMED, "cannot decode the server's response");
    }
    if (answer.records_count == 1) {
        object->is_found = true;
        object->revision = record.revision;
        memcpy(object->uid, record.uid.base, OBJECT_UID_SIZE);
    }
    return ERR_OK;
}

enum err console_query_find(struct console *console, const struct object_key *key,
    struct console_object *out_object, struct error *error)
{
    struct state_query query = {.kind = STATE_QUERY_GET, .key = *key};

    *out_object = (struct console_object){0};
    env_random(console->env, out_object->uid, sizeof out_object->uid);
    return console_query_ask(console, &query, on_found, out_object, error);
}

enum err console_query_status(
    struct console *console, struct status_record *out_record, struct error *error)
{
    /* Any linearizable read will do. */
    const struct object_key key = object_key_of("", "namespaces", "", "default");
    struct console_object ignored;
    enum err err = console_query_find(console, &key, &ignored, error);

    return err == ERR_OK ? console_status(console, out_record, error) : err;
}
