/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/snapshot_redactor_purge.h"

#include "base/auto.h"
#include "base/try.h"
#include "state/reduce.h"

struct collector {
    const struct past_log *log;
    uint64_t index;
    struct redacted *redacted;
    struct object_map *stubs;
};

/* Without the earlier state, only an operation's own precondition shows that it was rejected. */
static void follow(
    struct object_map *stubs, struct operation operation, uint64_t revision, bool is_purged)
{
    static const uint8_t no_uid[OBJECT_UID_SIZE];
    AUTO(arena_deinit) struct arena arena = {.size_max = COMMAND_WHOLE_MAX};
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct object_key_bytes key;
    const struct object *before;

    if (operation.kind == OPERATION_DELETE || object_key_encode(&operation.key, &key) != ERR_OK) {
        return;
    }
    before = object_map_get(stubs, object_key_bytes_of(&key));
    operation.uid = no_uid;
    if (is_purged && operation.payload.size == 0) {
        redacted_substitute(&operation, NULL);
        object_unref(object_map_put(stubs,
            object_create(&(struct object_parts){.key = object_key_bytes_of(&key),
                .uid = no_uid,
                .created_revision = before != NULL ? object_created_revision(before) : revision,
                .revision = revision,
                .body = operation.payload})));
    } else if (before != NULL) {
        operation.is_expecting &= operation.expected_revision != 0; /* It may be created again. */
        redacted_substitute(&operation, before);
        (void)redacted_adapt_operation(&operation, before, &arena);
        if (reduce_operation(stubs, &operation, revision, &changes) == ERR_OK) {
            object_unref(object_map_put(stubs, object_ref(changes.items[0].after)));
        }
    }
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct collector *collector = data;
    struct command_reader reader;
    struct operation operation;
    bool is_purged = false;

    if (entry->operations == 0 || (!entry->is_purged && collector->stubs->count == 0)) {
        return ERR_OK;
    }
    if (entry->is_purged) { /* A snapshot from after the purge has nothing to erase. */
        TRY(redacted_is_superseded(
            collector->redacted, collector->log, entry->index, collector->index, &is_purged));
    }
    TRY(redacted_open(
        collector->redacted, collector->log, entry, entry_header_kind(entry->entry.header), &body));
    command_body_read(&body, &reader);
    for (uint64_t at = entry->revision; command_reader_next(&reader, &operation); at++) {
        follow(collector->stubs, operation, at, is_purged);
    }
    return ERR_OK;
}

enum err snapshot_redactor_purge_collect(
    const struct past_log *log, uint64_t index, struct object_map *stubs)
{
    AUTO(redacted_deinit) struct redacted redacted = {0};
    struct collector collector = {
        .log = log, .index = index, .redacted = &redacted, .stubs = stubs};
    struct archive_floor floor;

    TRY(log->ops->get_floor(log->archive, &floor));
    if (floor.index <= 1 || floor.index > index) {
        return ERR_OK;
    }
    return past_log_read_to(log, floor.index, index, on_entry, &collector);
}

bool snapshot_redactor_purge_apply(const struct object_map *stubs, struct object_map *snapshot)
{
    struct object_map_cursor cursor;
    const struct object *stub;
    bool is_changed = false;

    object_map_seek(&cursor, stubs, bytes_of(NULL, 0));
    while ((stub = object_map_next(&cursor)) != NULL) {
        const struct object *object = object_map_get(snapshot, object_key_encoded(stub));
        bool is_exact;

        if (object == NULL || object_revision(object) < object_created_revision(stub) ||
            redacted_is_bare(object)) {
            continue;
        }
        /* If the later edits could not be followed, the whole object is erased. */
        is_exact = object_revision(stub) == object_revision(object);
        if (!is_exact ||
            (redacted_is_stub(stub) && !bytes_are_equal(object_body(stub), object_body(object)))) {
            object_unref(object_map_put(
                snapshot, redacted_copy(object, is_exact ? object_body(stub) : bytes_of(NULL, 0))));
            is_changed = true;
        }
    }
    return is_changed;
}
