/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/log/console_entries.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/auto.h"
#include "base/pack.h"
#include "base/try.h"
#include "cli/console_query.h"
#include "log/log_cursor.h"
#include "state/level.h"

enum { ENTRIES_FOLLOW = 1, ENTRIES_BODIES = 2 };
enum { BARRIER_MS = 5000 }; /* As for a history query. */

/* -- Reading ----------------------------------------------------------------------------------- */

enum err console_entries_await(struct console *console, struct error *error)
{
    const uint64_t timeout_ms = console->timeout_ms;
    struct status_record record;
    enum err err;

    TRY(console_status(console, &record, error)); /* Reaching a server gets the whole timeout. */
    console->timeout_ms = MIN(timeout_ms, BARRIER_MS);
    err = console_query_status(console, &record, &(struct error){0});
    console->timeout_ms = timeout_ms;
    if (err == ERR_OK) {
        return ERR_OK;
    }
    if (console->is_interrupted) {
        return error_set(error, ERR_CANCELED, "interrupted");
    }
    TRY(console_status(console, &record, error));
    (void)fprintf(stderr,
        "Warning: server %" PRIu64 " has no quorum or is behind, so any entries after %" PRIu64
        " are missing.\n",
        record.replica.id, record.replica.applied_index);
    return ERR_OK;
}

struct reading {
    console_entries_fn on_entry;
    void *data;
    struct error *error;
};

static enum err forward_entry(void *data, const struct archive_entry *entry)
{
    const struct reading *reading = data;

    return reading->on_entry(reading->data, entry, reading->error);
}

static enum err on_reply(void *data, struct bytes payload, struct error *error)
{
    enum err err = log_cursor_decode_all(payload, forward_entry, data);

    return err == ERR_MALFORMED && error->code == ERR_OK
               ? error_set(error, err, "cannot decode the server's response")
               : err;
}

enum err console_entries_read(struct console *console, uint64_t from, uint64_t count,
    bool is_following, console_entries_fn on_entry, void *data, struct error *error)
{
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = 64};
    struct reading reading = {on_entry, data, error};
    struct pack_writer writer;

    pack_writer_init(&writer, &arguments);
    pack_write_array(&writer, 3);
    pack_write_uint(&writer, from);
    pack_write_uint(&writer, count);
    pack_write_uint(&writer, ENTRIES_BODIES | (is_following ? ENTRIES_FOLLOW : 0));
    TRY(pack_writer_result(&writer));
    return console_ask(console, VERB_ENTRIES, buffer_bytes(&arguments), on_reply, &reading, error);
}

/* -- Removing ---------------------------------------------------------------------------------- */

static enum err on_level(void *data, struct bytes payload, struct error *error)
{
    struct state_answer answer;
    struct state_record record;
    struct level_record level;
    struct pack_reader reader;

    (void)error;
    pack_reader_init(&reader, payload);
    state_query_read_answer(&reader, &answer);
    if (answer.records_count == 0) {
        return ERR_OK;
    }
    state_query_read_record(&reader, &record);
    if (pack_reader_result(&reader) == ERR_OK && level_decode(record.body, &level) == ERR_OK) {
        *(unsigned *)data = level.level;
    }
    return ERR_OK;
}

enum err console_entries_level(struct console *console, unsigned *out_level, struct error *error)
{
    struct state_query query = {.kind = STATE_QUERY_GET,
        .key = object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", LEVEL_CLUSTER)};

    *out_level = LEVEL_FIRST;
    return console_query_ask(console, &query, on_level, out_level, error);
}

enum err console_entries_purge(struct console *console, const struct purge *purge, uint64_t planned,
    struct console_outcome *out_outcome, struct error *error)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = ENTRY_BODY_MAX};
    uint8_t *salt = buffer_reserve(&body, ENTRY_SALT_SIZE);
    enum err err;

    if (salt == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    env_random(console->env, salt, ENTRY_SALT_SIZE);
    buffer_commit(&body, ENTRY_SALT_SIZE);
    err = purge_encode(purge, &body);
    if (err != ERR_OK) {
        return error_set(error, err, "%s", err_text(err));
    }
    TRY(console_propose_caused(console, purge->has_taken ? COMMAND_REDACTION : COMMAND_PURGE,
        buffer_bytes(&body), planned, out_outcome, error));
    return out_outcome->result != ERR_OK
               ? error_set(error, out_outcome->result, "%s", err_text(out_outcome->result))
               : ERR_OK;
}
