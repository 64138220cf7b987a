/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/redaction.h"

#include "base/auto.h"
#include "base/pack.h"
#include "history/replay/command_body.h"
#include "history/replay/redacted.h"
#include "log/entry.h"
#include "state/command.h"

enum {
    MEMBERS_MAX = 1 << 20,
    EDIT_SET = 1, /* docs/internals/formats/body.md */
    EDIT_MAP = 2,
    EDIT_VALUES = 3
};

void redaction_init(struct redaction *redaction, const struct object_key_bytes *key, uint64_t to)
{
    redaction->key = *key;
    redaction->to = to == 0 ? UINT64_MAX : to;
    redaction->count = 0;
    redaction->oldest = redaction->later = 0;
    value_set_init(&redaction->values, REDACTION_SIZE_MAX);
    arena_init(&redaction->arena, REDACTION_SIZE_MAX);
}

void redaction_deinit(struct redaction *redaction)
{
    value_set_deinit(&redaction->values);
    arena_deinit(&redaction->arena);
}

/* -- Values ------------------------------------------------------------------------------------ */

/* Where users' data is. kubectl apply repeats it in an annotation. */
static const struct place {
    const char *path[3];
    const char *key; /* NULL: every member. */
} places[] = {
    {{"data"}, NULL},
    {{"binaryData"}, NULL},
    {{"metadata", "annotations"}, "kubectl.kubernetes.io/last-applied-configuration"},
};

enum { PLACES = sizeof places / sizeof places[0] };

/* Step from an edit to the value that it sets, or to further edits; false: it sets none. */
static bool unwrap(struct pack_reader *reader, bool *is_delta)
{
    uint64_t edit;

    if (!*is_delta) {
        return true;
    }
    (void)pack_read_array(reader, EDIT_VALUES);
    edit = pack_read_uint(reader, EDIT_VALUES);
    *is_delta = edit == EDIT_MAP;
    return edit == EDIT_SET || edit == EDIT_MAP;
}

typedef enum err (*value_fn)(void *data, struct bytes value);

/* Call `on_value` for the texts and bytes that a body or delta has in one of the places. */
static enum err visit_place(
    struct bytes payload, bool is_delta, const struct place *place, value_fn on_value, void *data)
{
    struct pack_reader reader;
    enum err err = ERR_OK;

    pack_reader_init(&reader, payload);
    for (int i = 0; place->path[i] != NULL; i++) {
        if (pack_reader_next(&reader) != PACK_MAP || !pack_enter(&reader, place->path[i]) ||
            !unwrap(&reader, &is_delta)) {
            return ERR_OK;
        }
    }
    if (pack_reader_next(&reader) != PACK_MAP) {
        return ERR_OK;
    }
    for (uint32_t left = pack_read_map(&reader, MEMBERS_MAX); err == ERR_OK && left > 0; left--) {
        struct bytes key = pack_read_str(&reader, OBJECT_BODY_MAX);
        struct bytes member = pack_read_value(&reader);
        struct pack_reader value;
        bool is_edit = is_delta;

        pack_reader_init(&value, member);
        if (pack_reader_result(&reader) != ERR_OK || !unwrap(&value, &is_edit) ||
            (place->key != NULL && !bytes_are_equal(key, bytes_of_string(place->key)))) {
            continue;
        }
        if (pack_reader_next(&value) == PACK_STR) {
            err = on_value(data, pack_read_str(&value, OBJECT_BODY_MAX));
        } else if (pack_reader_next(&value) == PACK_BIN) {
            err = on_value(data, pack_read_bin(&value, OBJECT_BODY_MAX));
        }
    }
    return err;
}

static enum err visit(struct bytes payload, bool is_delta, value_fn on_value, void *data)
{
    enum err err = ERR_OK;

    for (int i = 0; i < PLACES && err == ERR_OK; i++) {
        err = visit_place(payload, is_delta, &places[i], on_value, data);
    }
    return err;
}

static enum err keep_value(void *data, struct bytes text)
{
    return value_set_add(&((struct redaction *)data)->values, text);
}

/* ERR_EXISTS: it goes. */
static enum err compare_value(void *data, struct bytes text)
{
    return value_set_has(&((const struct redaction *)data)->values, text) ? ERR_EXISTS : ERR_OK;
}

/* -- Entries ----------------------------------------------------------------------------------- */

static enum err add_entry(struct redaction *redaction, const struct command_body *body,
    const struct redaction_entry *found)
{
    AUTO(buffer_deinit) struct buffer taken = {.size_max = ENTRY_BODY_MAX};
    struct redaction_entry *added = &redaction->entries[redaction->count];
    uint8_t *copy;
    enum err err;

    if (redaction->count == REDACTION_ENTRIES_MAX) {
        return ERR_TOO_MANY;
    }
    err = command_body_strip(body, &taken);
    copy = arena_alloc(&redaction->arena, taken.size + 1);
    if (err != ERR_OK || copy == NULL) {
        return err != ERR_OK ? err : ERR_TOO_BIG;
    }
    memcpy(copy, taken.base, taken.size);
    *added = *found;
    added->taken = bytes_of(copy, taken.size);
    redaction->count++;
    return ERR_OK;
}

enum err redaction_see_oldest(struct redaction *redaction, const struct object *object)
{
    if (object_revision(object) > redaction->to || redacted_is_bare(object)) {
        return ERR_OK;
    }
    redaction->oldest = object_revision(object);
    return visit(object_body(object), false, keep_value, redaction);
}

enum err redaction_see(struct redaction *redaction, const struct archive_entry *entry)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct redaction_entry found = {.index = entry->index};
    struct entry_header header;
    struct command_reader reader;
    struct operation operation;
    uint64_t revision = entry->revision;
    enum err err = ERR_OK;

    if (entry->entry.type != ENTRY_COMMAND || entry->operations == 0 ||
        entry->entry.body.size < ENTRY_SALT_SIZE ||
        entry_header_decode(entry->entry.header, &header) != ERR_OK ||
        !command_body_is(header.kind)) {
        return ERR_OK;
    }
    command_body_open_entry(&body, header.kind, entry);
    command_body_read(&body, &reader);
    for (; err == ERR_OK && command_reader_next(&reader, &operation); revision++) {
        bool is_delta = operation.kind == OPERATION_DELTA;
        struct object_key_bytes key;

        if (object_key_encode(&operation.key, &key) != ERR_OK ||
            !bytes_are_equal(object_key_bytes_of(&key), object_key_bytes_of(&redaction->key)) ||
            operation.payload.size == 0) {
            found.others += operation.payload.size > 0;
        } else if (revision <= redaction->to) {
            found.revision = revision;
            err = visit(operation.payload, is_delta, keep_value, redaction);
        } else if (visit(operation.payload, is_delta, compare_value, redaction) == ERR_EXISTS) {
            redaction->later = revision;
        }
    }
    return err == ERR_OK && found.revision > 0 ? add_entry(redaction, &body, &found) : err;
}

bool redaction_is_present(const struct redaction *redaction, struct bytes body, uint64_t revision)
{
    return revision <= redaction->to ||
           visit(body, false, compare_value, (void *)(uintptr_t)redaction) == ERR_EXISTS;
}
