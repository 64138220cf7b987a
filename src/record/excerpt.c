/* SPDX-License-Identifier: Apache-2.0 */
#include "record/excerpt.h"

#include <stdlib.h>

#include "base/auto.h"
#include "record/chapter_shelf.h"
#include "state/image.h"
#include "state/level.h"
#include "state/object_record.h"
#include "state/reduce.h"

/* -- Life -------------------------------------------------------------------------------------- */

/* Without a chapter there is the image, or nothing yet. */
static enum err begin_whole(struct excerpt *excerpt, uint64_t index)
{
    AUTO(replay_destroy) struct replay *replay = NULL;
    AUTO(view_release) struct view *view = NULL;
    enum err err = replay_begin(excerpt->log, index, &replay);

    if (err == ERR_OK) {
        view = replay_view(replay);
        object_map_ref(view_map(view), &excerpt->map);
        excerpt->index = replay_index(replay);
    }
    return err;
}

enum err excerpt_init(struct excerpt *excerpt, const struct recall_log *log,
    const struct recall_scope *scope, uint64_t index)
{
    enum err err;

    *excerpt = (struct excerpt){.log = log,
        .scope = scope,
        .records.size_max =
            CHAPTER_PIECE + OBJECT_RECORD_HEAD_SIZE + OBJECT_KEY_SIZE_MAX + OBJECT_BODY_MAX};
    err = chapter_shelf_last(log, index, &excerpt->head);
    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? begin_whole(excerpt, index) : err;
    }
    excerpt->index = excerpt->head.index;
    err = chapter_shelf_guide(log, &excerpt->head, &excerpt->guide);
    if (err == ERR_OK) {
        excerpt->is_read = calloc(excerpt->guide.count, sizeof *excerpt->is_read);
    }
    return err == ERR_OK && excerpt->is_read == NULL ? ERR_NO_MEMORY : err;
}

void excerpt_deinit(struct excerpt *excerpt)
{
    object_map_deinit(&excerpt->map);
    chapter_guide_deinit(&excerpt->guide);
    free(excerpt->is_read);
    buffer_deinit(&excerpt->records);
    *excerpt = (struct excerpt){0};
}

/* -- Sections ---------------------------------------------------------------------------------- */

/* Take the objects of the scope from the whole records at `*at`, which moves behind them. */
static enum err take_records(struct excerpt *excerpt, size_t *at)
{
    struct bytes all = buffer_bytes(&excerpt->records);
    struct object_record record;

    while (all.size - *at >= OBJECT_RECORD_HEAD_SIZE) {
        const uint8_t *behind = all.base + *at + OBJECT_RECORD_HEAD_SIZE;
        struct bytes key;

        if (object_record_decode(all.base + *at, &record) != ERR_OK) {
            return ERR_CORRUPT;
        }
        if ((size_t)record.key_size + record.body_size > (size_t)(all.base + all.size - behind)) {
            break;
        }
        key = bytes_of(behind, record.key_size);
        /* One that is there has been made since. */
        if (recall_scope_has(excerpt->scope, key) && object_map_get(&excerpt->map, key) == NULL) {
            object_unref(object_map_put(
                &excerpt->map, object_create(&(struct object_parts){.key = key,
                                   .uid = record.uid,
                                   .created_revision = record.created_revision,
                                   .revision = record.revision,
                                   .body = bytes_of(behind + key.size, record.body_size)})));
        }
        *at += OBJECT_RECORD_HEAD_SIZE + key.size + record.body_size;
    }
    return ERR_OK;
}

/* A chapter that is made anew (censor.h) has other sections. */
static bool is_unchanged(const struct excerpt *excerpt)
{
    struct chapter_head head;

    return chapter_shelf_next(excerpt->log, excerpt->head.index, &head) == ERR_OK &&
           chapter_head_is_same(&head, &excerpt->head);
}

static enum err read_section(struct excerpt *excerpt, uint32_t number)
{
    const struct chapter_guide *guide = &excerpt->guide;
    bool is_last = number + 1 == guide->count;
    uint32_t end = is_last ? excerpt->head.pieces : guide->sections[number + 1].piece;
    enum err err = ERR_OK;

    if (excerpt->is_read[number]) {
        return ERR_OK;
    }
    excerpt->is_read[number] = true;
    buffer_clear(&excerpt->records);
    for (uint32_t piece = guide->sections[number].piece; err == ERR_OK && piece < end; piece++) {
        size_t at = piece == 0 ? IMAGE_HEAD_SIZE : 0;

        err = chapter_shelf_piece(excerpt->log, &excerpt->head, piece, &excerpt->records);
        if (err == ERR_OK) {
            err = excerpt->records.size < at ? ERR_CORRUPT : take_records(excerpt, &at);
        }
        if (err == ERR_OK) {
            buffer_consume(&excerpt->records, at);
        }
    }
    if (!is_unchanged(excerpt)) {
        return ERR_GONE;
    }
    return err == ERR_OK && excerpt->records.size != (is_last ? IMAGE_END_SIZE : 0) ? ERR_CORRUPT
                                                                                    : err;
}

enum err excerpt_complete(struct excerpt *excerpt)
{
    const struct chapter_guide *guide = &excerpt->guide;
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < guide->count; i++) {
        if (recall_scope_meets(excerpt->scope, guide->sections[i].key,
                i + 1 < guide->count ? guide->sections[i + 1].key : bytes_of(NULL, 0))) {
            err = read_section(excerpt, i);
        }
    }
    return err;
}

/* -- Entries ----------------------------------------------------------------------------------- */

static void commit(struct excerpt *excerpt, const struct change *change)
{
    object_unref(change->after != NULL ? object_map_put(&excerpt->map, object_ref(change->after))
                                       : object_map_delete(&excerpt->map, change_key(change)));
}

static enum err apply(struct excerpt *excerpt, const struct sieve_operation *one, bool is_purged,
    struct change_list *changes)
{
    struct operation operation = one->operation;
    struct object_key_bytes encoded;
    const struct object *before;
    enum err err = object_key_encode(&operation.key, &encoded);
    struct bytes key = object_key_bytes_of(&encoded);

    if (err == ERR_OK && excerpt->guide.count > 0 &&
        !(operation.is_expecting && operation.expected_revision == 0)) {
        err = read_section(excerpt, chapter_guide_find(&excerpt->guide, key));
    }
    if (err != ERR_OK) {
        return err;
    }
    before = object_map_get(&excerpt->map, key);
    if (is_purged) {
        redacted_stand_in(&operation, before);
    }
    err = operation.kind == OPERATION_PUT && operation.uid == NULL
              ? ERR_NOT_FOUND
              : reduce_operation(&excerpt->map, &operation, one->revision, changes);
    if (err != ERR_OK && redacted_spare(&operation, before)) {
        err = reduce_operation(&excerpt->map, &operation, one->revision, changes);
    }
    /* Else it follows on an entry that was purged without a trace. */
    if (err == ERR_OK) {
        commit(excerpt, &changes->items[changes->count - 1]);
    }
    return ERR_OK;
}

struct playing {
    struct excerpt *excerpt;
    struct change_list changes;
    excerpt_change_fn on_change;
    void *data;
};

static enum err on_catch(void *data, const struct sieve_catch *caught)
{
    struct playing *playing = data;
    enum err err = ERR_OK;

    change_list_clear(&playing->changes);
    for (uint32_t i = 0; err == ERR_OK && i < caught->count; i++) {
        err = apply(
            playing->excerpt, &caught->operations[i], caught->entry->is_purged, &playing->changes);
    }
    return err == ERR_OK && playing->on_change != NULL && playing->changes.count > 0
               ? playing->on_change(playing->data, caught, &playing->changes)
               : err;
}

enum err excerpt_play(struct excerpt *excerpt, struct hindsight *hindsight, uint64_t last,
    excerpt_change_fn on_change, void *data)
{
    AUTO(sieve_deinit)
    struct sieve sieve = {.log = excerpt->log, .hindsight = hindsight, .scope = excerpt->scope};
    struct playing playing = {.excerpt = excerpt, .on_change = on_change, .data = data};
    enum err err = sieve_read(&sieve, excerpt->index + 1, last, on_catch, &playing);

    change_list_deinit(&playing.changes);
    excerpt->index = last;
    return err;
}

struct view *excerpt_view(const struct excerpt *excerpt, uint64_t revision)
{
    struct view_stat stat = {
        .index = excerpt->index, .revision = revision, .count = excerpt->map.count};
    struct object_map_cursor cursor;
    struct object *object;

    object_map_seek(&cursor, &excerpt->map, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        digest_add(&stat.digest, object);
        if (level_is_cluster(object_key_encoded(object))) {
            stat.level = level_of(object).level;
        }
    }
    return view_create(&excerpt->map, NULL, NULL, &stat);
}
