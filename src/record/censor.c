/* SPDX-License-Identifier: Apache-2.0 */
#include "record/censor.h"

#include "base/auto.h"
#include "record/chapter_shelf.h"
#include "record/excerpt.h"
#include "record/remark.h"

enum { BLOTS_MAX = 1 << 18 };

struct blot {
    struct object_key_bytes key;
    uint64_t to;
    uint64_t index; /* Of its entry: later chapters never had it. */
};

static enum err collect(void *data, const struct archive_entry *entry)
{
    struct blot blot = {.index = entry->index};
    struct origin origin;

    if (!remark_of_entry(entry, &origin) || origin.blot.key.size == 0) {
        return ERR_OK;
    }
    blot.to = origin.blot.to;
    blot.key.size = (uint16_t)origin.blot.key.size;
    memcpy(blot.key.base, origin.blot.key.base, origin.blot.key.size);
    return buffer_append(data, &blot, sizeof blot);
}

static bool is_hit(const struct blot *blot, const struct object_map *map)
{
    const struct object *object = object_map_get(map, object_key_bytes_of(&blot->key));

    return object != NULL && object_revision(object) <= blot->to && !redacted_is_bare(object);
}

/* Of the chapter the objects of `scope`. */
static enum err read_chapter(struct excerpt *excerpt, const struct recall_log *log,
    const struct chapter_head *head, const struct recall_scope *scope)
{
    enum err err = excerpt_init(excerpt, log, scope, head->index);

    if (err == ERR_OK && excerpt->index != head->index) {
        return ERR_GONE;
    }
    return err == ERR_OK ? excerpt_complete(excerpt) : err;
}

static enum err look(const struct recall_log *log, const struct chapter_head *head,
    const struct blot *blot, bool *out_is_hit)
{
    const struct recall_scope scope = {.key = object_key_bytes_of(&blot->key)};
    AUTO(excerpt_deinit) struct excerpt excerpt = {0};
    enum err err = read_chapter(&excerpt, log, head, &scope);

    *out_is_hit = err == ERR_OK && is_hit(blot, &excerpt.map);
    return err;
}

static enum err make_anew(struct scribe_draft *draft, const struct recall_log *log,
    const struct chapter_head *head, const struct blot *blots, size_t count)
{
    const struct recall_scope all = {0};
    AUTO(excerpt_deinit) struct excerpt excerpt = {0};
    AUTO(view_release) struct view *view = NULL;
    enum err err = read_chapter(&excerpt, log, head, &all);

    if (err != ERR_OK) {
        return err;
    }
    for (size_t i = 0; i < count; i++) {
        if (is_hit(&blots[i], &excerpt.map)) {
            object_unref(object_map_put(&excerpt.map,
                redacted_make(object_map_get(&excerpt.map, object_key_bytes_of(&blots[i].key)))));
        }
    }
    view = excerpt_view(&excerpt, head->revision);
    err = scribe_begin(draft, view, head->time_ms);
    draft->replaced = head->pieces;
    return err;
}

enum err censor_draft(struct scribe_draft *draft, const struct recall_log *log, uint64_t *seen)
{
    AUTO(buffer_deinit) struct buffer found = {.size_max = BLOTS_MAX * sizeof(struct blot)};
    const struct blot *blots;
    struct chapter_head head;
    uint64_t last = 0;
    size_t count;
    enum err err =
        *seen == 0 ? chapter_shelf_first(log, &head) : chapter_shelf_next(log, *seen + 1, &head);

    *draft = (struct scribe_draft){0};
    err = err == ERR_OK ? recall_log_last(log, &last) : err;
    if (err == ERR_OK) {
        err = catalog_shelf_read(log, CATALOG_REDACTION, head.index + 1, last, collect, &found);
    }
    blots = (const struct blot *)(void *)found.base;
    count = found.size / sizeof *blots;
    while (err == ERR_OK && count > 0 && head.index < blots[count - 1].index) {
        bool is_found = false;

        for (size_t i = 0; err == ERR_OK && i < count && !is_found; i++) {
            err = head.index < blots[i].index ? look(log, &head, &blots[i], &is_found) : ERR_OK;
        }
        if (err != ERR_OK) {
            return err;
        }
        *seen = head.index;
        if (is_found) {
            return make_anew(draft, log, &head, blots, count);
        }
        err = chapter_shelf_next(log, head.index + 1, &head);
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}
