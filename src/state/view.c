/* SPDX-License-Identifier: Apache-2.0 */
#include "state/view.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/ref.h"
#include "state/view_encoded.h"
#include "state/view_sharing.h"

enum { AHEAD = 2 }; /* Objects: while their texts are copied, memory has the time to answer. */

struct view {
    struct ref ref;
    struct object_map map;
    struct index index;
    struct object_map heard; /* Newer forms of objects in `map`, by the same keys. */
    struct view_stat stat;
};

struct view *view_create(const struct object_map *map, const struct index *index,
    const struct object_map *heard, const struct view_stat *stat)
{
    struct view *view = malloc(sizeof *view);

    CHECK(view != NULL);
    ref_init(&view->ref);
    object_map_ref(map, &view->map);
    view->index = (struct index){0};
    if (index != NULL) {
        index_ref(index, &view->index);
    }
    view->heard = (struct object_map){0};
    if (heard != NULL) {
        object_map_ref(heard, &view->heard);
    }
    view->stat = *stat;
    return view;
}

struct view *view_ref(struct view *view)
{
    ref_inc(&view->ref);
    return view;
}

bool view_is_shared(struct view *view)
{
    return !ref_is_single(&view->ref);
}

void view_unref(struct view *view)
{
    if (view != NULL && ref_dec(&view->ref)) {
        object_map_deinit(&view->map);
        index_deinit(&view->index);
        object_map_deinit(&view->heard);
        free(view);
    }
}

void view_release(struct view **view)
{
    view_unref(*view);
    *view = NULL;
}

const struct view_stat *view_stat(const struct view *view)
{
    return &view->stat;
}

static struct object *newest_of(const struct object_map *heard, struct object *object)
{
    struct object *newer = object_map_get(heard, object_key_encoded(object));

    return newer != NULL ? newer : object;
}

struct object *view_get_encoded(const struct view *view, struct bytes key)
{
    struct object *object = object_map_get(&view->map, key);

    return object == NULL || view->heard.count == 0 ? object : newest_of(&view->heard, object);
}

struct object *view_get(const struct view *view, const struct object_key *key)
{
    struct object_key_bytes encoded;

    if (object_key_encode(key, &encoded) != ERR_OK) {
        return NULL;
    }
    return view_get_encoded(view, object_key_bytes_of(&encoded));
}

struct view *view_forget_heard(struct view *view)
{
    struct view *made;

    if (view->heard.count == 0) {
        return view;
    }
    made = view_create(&view->map, &view->index, NULL, &view->stat);
    view_unref(view);
    return made;
}

struct object *view_logged(const struct view *view, const struct object *object)
{
    return object_map_get(&view->map, object_key_encoded(object));
}

enum err view_list_init(struct view_list *list, const struct view *view,
    const struct object_key_range *range, struct bytes after, uint64_t limit)
{
    struct bytes begin = object_key_bytes_of(&range->begin);
    struct bytes end = object_key_bytes_of(&range->end);
    uint64_t first;

    if (after.size > 0 && (bytes_compare(after, begin) < 0 || bytes_compare(after, end) >= 0)) {
        return ERR_INVALID;
    }
    begin = after.size > 0 ? after : begin;
    list->limit = limit == 0 ? UINT64_MAX : limit;
    list->last = NULL;
    first = object_map_rank(&view->map, begin);
    object_map_seek(&list->cursor, &view->map, begin);
    if (after.size > 0 && object_map_get(&view->map, after) != NULL) {
        object_map_next(&list->cursor);
        first++;
    }
    list->left = object_map_rank(&view->map, end) - first;
    list->heard = object_map_rank(&view->heard, end) > object_map_rank(&view->heard, begin)
                      ? &view->heard
                      : NULL;
    return ERR_OK;
}

struct object *view_list_next(struct view_list *list)
{
    if (list->left == 0 || list->limit == 0) {
        return NULL;
    }
    list->left--;
    list->limit--;
    list->last = object_map_next(&list->cursor);
    CHECK(list->last != NULL);
    if (list->heard != NULL) {
        list->last = newest_of(list->heard, list->last);
    }
    return list->last;
}

void view_list_expect(const struct view_list *list, enum object_form form)
{
    const struct object *later;
    const struct object *soon;

    object_map_expect(&list->cursor);
    later = object_map_ahead(&list->cursor, 2 * AHEAD);
    soon = object_map_ahead(&list->cursor, AHEAD);
    if (later != NULL) {
        object_expect(later);
    }
    if (soon != NULL) {
        object_expect_text(soon, form);
    }
}

struct bytes view_list_continue(const struct view_list *list)
{
    if (list->left == 0 || list->last == NULL) {
        return (struct bytes){0};
    }
    return object_key_encoded(list->last);
}

void view_find(
    struct index_walk *walk, const struct view *view, enum index_by by, struct bytes value)
{
    index_walk_init(walk, &view->index, &view->map, by, value);
}

const struct index *view_index(const struct view *view)
{
    return &view->index;
}

const struct object_map *view_map(const struct view *view)
{
    return &view->map;
}
