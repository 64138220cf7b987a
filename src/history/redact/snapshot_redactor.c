/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/snapshot_redactor.h"

#include "base/auto.h"
#include "history/replay/marker.h"
#include "history/replay/partial_replay.h"
#include "history/replay/snapshot_store.h"

enum { TOMBSTONES_MAX = 1 << 18 };

struct tombstone {
    struct object_key_bytes key;
    uint64_t to;
    uint64_t index; /* Of its entry: later snapshots never had the data. */
};

static enum err collect(void *data, const struct archive_entry *entry)
{
    struct tombstone tombstone = {.index = entry->index};
    struct origin origin;

    if (!marker_of_entry(entry, &origin) || origin.tombstone.key.size == 0) {
        return ERR_OK;
    }
    tombstone.to = origin.tombstone.to;
    tombstone.key.size = (uint16_t)origin.tombstone.key.size;
    memcpy(tombstone.key.base, origin.tombstone.key.base, origin.tombstone.key.size);
    return buffer_append(data, &tombstone, sizeof tombstone);
}

static bool is_hit(const struct tombstone *tombstone, const struct object_map *map)
{
    const struct object *object = object_map_get(map, object_key_bytes_of(&tombstone->key));

    return object != NULL && object_revision(object) <= tombstone->to && !redacted_is_bare(object);
}

/* Load the snapshot's objects that are in `scope`. */
static enum err read_snapshot(struct partial_replay *partial_replay, const struct past_log *log,
    const struct snapshot_head *head, const struct past_scope *scope)
{
    enum err err = partial_replay_init(partial_replay, log, scope, head->index);

    if (err == ERR_OK && partial_replay->index != head->index) {
        return ERR_GONE;
    }
    return err == ERR_OK ? partial_replay_complete(partial_replay) : err;
}

static enum err look(const struct past_log *log, const struct snapshot_head *head,
    const struct tombstone *tombstone, bool *out_is_hit)
{
    const struct past_scope scope = {.key = object_key_bytes_of(&tombstone->key)};
    AUTO(partial_replay_deinit) struct partial_replay partial_replay = {0};
    enum err err = read_snapshot(&partial_replay, log, head, &scope);

    *out_is_hit = err == ERR_OK && is_hit(tombstone, &partial_replay.map);
    return err;
}

static enum err make_anew(struct snapshot_writer_draft *draft, const struct past_log *log,
    const struct snapshot_head *head, const struct tombstone *tombstones, size_t count)
{
    const struct past_scope all = {0};
    AUTO(partial_replay_deinit) struct partial_replay partial_replay = {0};
    AUTO(view_release) struct view *view = NULL;
    enum err err = read_snapshot(&partial_replay, log, head, &all);

    if (err != ERR_OK) {
        return err;
    }
    for (size_t i = 0; i < count; i++) {
        if (is_hit(&tombstones[i], &partial_replay.map)) {
            object_unref(object_map_put(&partial_replay.map,
                redacted_make(
                    object_map_get(&partial_replay.map, object_key_bytes_of(&tombstones[i].key)))));
        }
    }
    view = partial_replay_view(&partial_replay, head->revision);
    err = snapshot_writer_begin(draft, view, head->time_ms);
    draft->replaced = head->pieces;
    return err;
}

enum err snapshot_redactor_draft(
    struct snapshot_writer_draft *draft, const struct past_log *log, uint64_t *seen)
{
    AUTO(buffer_deinit)
    struct buffer found = {.size_max = TOMBSTONES_MAX * sizeof(struct tombstone)};
    const struct tombstone *tombstones;
    struct snapshot_head head;
    uint64_t last = 0;
    size_t count;
    enum err err =
        *seen == 0 ? snapshot_store_first(log, &head) : snapshot_store_next(log, *seen + 1, &head);

    *draft = (struct snapshot_writer_draft){0};
    err = err == ERR_OK ? past_log_last(log, &last) : err;
    if (err == ERR_OK) {
        err = log_index_store_read(log, LOG_INDEX_REDACTION, head.index + 1, last, collect, &found);
    }
    tombstones = (const struct tombstone *)(void *)found.base;
    count = found.size / sizeof *tombstones;
    while (err == ERR_OK && count > 0 && head.index < tombstones[count - 1].index) {
        bool is_found = false;

        for (size_t i = 0; err == ERR_OK && i < count && !is_found; i++) {
            err = head.index < tombstones[i].index ? look(log, &head, &tombstones[i], &is_found)
                                                   : ERR_OK;
        }
        if (err != ERR_OK) {
            return err;
        }
        *seen = head.index;
        if (is_found) {
            return make_anew(draft, log, &head, tombstones, count);
        }
        err = snapshot_store_next(log, head.index + 1, &head);
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}
