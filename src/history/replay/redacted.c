/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/redacted.h"

#include <stdlib.h>

#include "base/auto.h"
#include "history/replay/log_index_store.h"
#include "log/entry.h"
#include "log/purge.h"
#include "state/command.h"
#include "state/delta.h"

enum { REMAINS_MAX = 1 << 20 };

struct remains {
    uint8_t index[8]; /* The map's key. */
    uint64_t holder;  /* The redaction entry that recorded this; the newest one wins. */
    size_t size;
    uint8_t operations[]; /* For command_body_open_stripped(). */
};

/* {"metadata": {"annotations": {"reckon.dev/redacted": "true"}}} */
static const char redacted_object[] = "\x81\xa8"
                                      "metadata\x81\xab"
                                      "annotations\x81\xb3"
                                      "reckon.dev/redacted\xa4"
                                      "true";

static struct bytes redacted_bytes(void)
{
    return bytes_of(redacted_object, sizeof redacted_object - 1);
}

void redacted_deinit(struct redacted *redacted)
{
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    while (map_next(&redacted->remains, &cursor, &key, &value)) {
        (void)map_remove(&redacted->remains, key);
        free(value);
    }
    map_deinit(&redacted->remains);
    *redacted = (struct redacted){0};
}

static bool has_text(const struct object *object, const char *text)
{
    struct bytes body = object_body(object);

    return memmem(body.base, body.size, text, strlen(text)) != NULL;
}

bool redacted_is(const struct object *object)
{
    return redacted_is_stub(object) || has_text(object, REDACTED_VALUE);
}

bool redacted_is_stub(const struct object *object)
{
    return has_text(object, REDACTED_ANNOTATION);
}

bool redacted_is_bare(const struct object *object)
{
    return bytes_are_equal(object_body(object), redacted_bytes());
}

struct object *redacted_copy(const struct object *object, struct bytes body)
{
    return object_create(&(struct object_parts){.key = object_key_encoded(object),
        .uid = object_uid(object),
        .created_revision = object_created_revision(object),
        .revision = object_revision(object),
        .body = body.size > 0 ? body : redacted_bytes()});
}

/* -- Collecting -------------------------------------------------------------------------------- */

static enum err store_remains(
    struct redacted *redacted, uint64_t holder, uint64_t index, struct bytes operations)
{
    struct remains *remains = malloc(sizeof *remains + operations.size);
    struct remains *before;
    enum err err;

    if (remains == NULL) {
        return ERR_NO_MEMORY;
    }
    bytes_put_u64(remains->index, index);
    before = map_get(&redacted->remains, bytes_of(remains->index, sizeof remains->index));
    if (before != NULL && before->holder > holder) {
        free(remains);
        return ERR_OK;
    }
    remains->holder = holder;
    remains->size = operations.size;
    memcpy(remains->operations, operations.base, operations.size);
    free(map_remove(&redacted->remains, bytes_of(remains->index, sizeof remains->index)));
    err = map_set(&redacted->remains, bytes_of(remains->index, sizeof remains->index), remains);
    if (err != ERR_OK) {
        free(remains);
    }
    return err;
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    struct redacted *redacted = data;
    struct entry_header header;
    struct purge purge;
    struct bytes body = entry->entry.body;
    enum err err = ERR_OK;

    if (entry->entry.type != ENTRY_COMMAND || entry->operations > 0 ||
        body.size < ENTRY_SALT_SIZE ||
        entry_header_decode(entry->entry.header, &header) != ERR_OK ||
        header.kind != COMMAND_REDACTION) {
        return ERR_OK;
    }
    body = bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE);
    if (purge_decode(body, true, &purge) != ERR_OK) {
        return ERR_OK; /* The servers rejected this entry. */
    }
    for (uint32_t i = 0; err == ERR_OK && i < purge.count; i++) {
        err = store_remains(redacted, entry->index, purge.indices[i], purge.taken[i]);
    }
    return err;
}

static enum err scan_range(
    struct redacted *redacted, const struct past_log *log, uint64_t first, uint64_t last)
{
    return log_index_store_read(log, LOG_INDEX_REDACTION, first, last, on_entry, redacted);
}

/* Scan the entries after `index` for redactions, skipping those that were scanned before. */
static enum err collect(struct redacted *redacted, const struct past_log *log, uint64_t index)
{
    /* A fixed hash seed is safe, because users cannot choose log indexes. */
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    uint64_t last = 0;
    enum err err = past_log_last(log, &last);

    if (redacted->first == 0) {
        map_init(&redacted->remains, seed, REMAINS_MAX);
        redacted->first = index + 1;
        redacted->last = index;
    }
    if (err != ERR_OK) {
        return err;
    }
    err = scan_range(redacted, log, index + 1, redacted->first - 1);
    if (err != ERR_OK) {
        return err;
    }
    err = scan_range(redacted, log, redacted->last + 1, last);
    if (err != ERR_OK) {
        return err;
    }
    redacted->first = index < redacted->first ? index + 1 : redacted->first;
    redacted->last = last;
    return ERR_OK;
}

enum err redacted_open(struct redacted *redacted, const struct past_log *log,
    const struct archive_entry *entry, uint32_t kind, struct command_body *out_body)
{
    const struct remains *remains = NULL;
    uint8_t key[8];
    enum err err = entry->is_purged ? collect(redacted, log, entry->index) : ERR_OK;

    if (err == ERR_OK && entry->is_purged) {
        bytes_put_u64(key, entry->index);
        remains = map_get(&redacted->remains, bytes_of(key, sizeof key));
    }
    if (remains != NULL) {
        command_body_open_stripped(out_body, bytes_of(remains->operations, remains->size));
    } else {
        command_body_open_entry(out_body, kind, entry);
    }
    return err;
}

/* -- Operations -------------------------------------------------------------------------------- */

/* Read all operations into an array that the caller frees. */
static enum err read_all(
    struct command_reader *reader, struct operation **out_operations, uint32_t *out_count)
{
    struct operation *operations = calloc(reader->left + 1, sizeof *operations);
    uint32_t count = 0;
    enum err err;

    if (operations == NULL) {
        return ERR_NO_MEMORY;
    }
    while (reader->left > 0 && command_reader_next(reader, &operations[count])) {
        count++;
    }
    err = command_reader_end(reader);
    if (err != ERR_OK) {
        free(operations);
        return err;
    }
    *out_operations = operations;
    *out_count = count;
    return ERR_OK;
}

void redacted_substitute(struct operation *operation, const struct object *before)
{
    if (operation->kind == OPERATION_DELETE || operation->payload.size > 0) {
        return;
    }
    operation->kind = OPERATION_PUT;
    operation->payload = redacted_bytes();
    if (operation->uid == NULL && before != NULL) {
        operation->uid = object_uid(before);
    }
}

bool redacted_adapt_operation(
    struct operation *operation, const struct object *before, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer edited = {.size_max = OBJECT_BODY_MAX};
    const uint8_t *copy = NULL;

    if (operation->kind != OPERATION_DELTA || before == NULL || !redacted_is_stub(before) ||
        delta_apply(object_body(before), operation->payload, &edited) == ERR_OK) {
        return false;
    }
    buffer_clear(&edited);
    if (redacted_edit(object_body(before), operation->payload, &edited) == ERR_OK) {
        copy = arena_copy(arena, buffer_bytes(&edited));
    }
    operation->kind = OPERATION_PUT;
    operation->uid = operation->uid != NULL ? operation->uid : object_uid(before);
    operation->payload = copy != NULL ? bytes_of(copy, edited.size) : object_body(before);
    return true;
}

/* Keep the guards (preconditions), so that the entry is accepted or rejected as it originally
 * was. */
static enum err encode_again(const struct command_reader *reader,
    const struct operation *operations, uint32_t count, struct buffer *out)
{
    enum err err = command_encode(operations, count, out);

    return err == ERR_OK && reader->guards.size > 0
               ? buffer_append(out, reader->guards.base, reader->guards.size)
               : err;
}

enum err redacted_body(const struct state *state, struct command_reader *reader, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = COMMAND_WHOLE_MAX};
    struct operation *operations = NULL;
    uint32_t count = 0;
    enum err err = read_all(reader, &operations, &count);

    for (uint32_t i = 0; err == ERR_OK && i < count; i++) {
        const struct object *before = state_get(state, &operations[i].key);

        redacted_substitute(&operations[i], before);
        (void)redacted_adapt_operation(&operations[i], before, &arena);
    }
    err = err == ERR_OK ? encode_again(reader, operations, count, out) : err;
    free(operations);
    return err;
}

enum err redacted_adapt_body(
    const struct state *state, struct command_reader *reader, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = COMMAND_WHOLE_MAX};
    struct operation *operations = NULL;
    uint32_t count = 0;
    bool is_any = false;
    enum err err = read_all(reader, &operations, &count);

    for (uint32_t i = 0; err == ERR_OK && i < count; i++) {
        is_any |=
            redacted_adapt_operation(&operations[i], state_get(state, &operations[i].key), &arena);
    }
    err = err != ERR_OK ? err
          : is_any      ? encode_again(reader, operations, count, out)
                        : ERR_NOT_FOUND;
    free(operations);
    return err;
}
