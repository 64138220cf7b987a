/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What holds for every state that reckon has written, but not necessarily for the contents of etcd.
 */
#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "state/object_peek.h"
#include "state/view_resource.h"
#include "takeover/cluster_copy.h"

struct item {
    const struct object *object;
    struct bytes created; /* RFC 3339 in UTC, which sorts by time. */
};

static int compare_keys(const struct item *a, const struct item *b)
{
    return bytes_compare(object_key_encoded(a->object), object_key_encoded(b->object));
}

static int compare_uids(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    int order = memcmp(object_uid(a->object), object_uid(b->object), OBJECT_UID_SIZE);

    return order != 0 ? order : compare_keys(a, b);
}

static int compare_ages(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    uint64_t of_a = object_created_revision(a->object), of_b = object_created_revision(b->object);
    int order = bytes_compare(a->created, b->created);

    if (order != 0) {
        return order;
    }
    return of_a != of_b ? (of_a > of_b) - (of_a < of_b) : compare_keys(a, b);
}

static void check_uids(struct findings *findings, struct item *items, size_t count)
{
    qsort(items, count, sizeof *items, compare_uids);
    for (size_t i = 1; i < count; i++) {
        const struct object *a = items[i - 1].object, *b = items[i].object;

        if (memcmp(object_uid(a), object_uid(b), OBJECT_UID_SIZE) == 0) {
            findings_add(findings, FINDING_BLOCKER, "%s and %s have the same uid: recreate one",
                findings_name(findings, a), findings_name(findings, b));
        }
    }
}

/* Controllers take the creation revision for an object's age. In an etcd that was restored or
 * handed back, it only tells the order in which the keys were written. */
static void renumber(struct object_map *objects, struct item *items, size_t count)
{
    qsort(items, count, sizeof *items, compare_ages);
    for (size_t i = 0; i < count; i++) {
        const struct object *object = items[i].object;
        uint64_t revision = object_revision(object), created = i < revision ? i + 1 : revision;

        if (created != object_created_revision(object)) {
            object_unref(object_map_put(
                objects, object_create(&(struct object_parts){object_key_encoded(object),
                             object_uid(object), created, revision, object_body(object)})));
        }
    }
}

enum err cluster_copy_establish_invariants(
    const struct cluster_copy *copy, struct object_map *objects)
{
    AUTO(view_release) struct view *view = cluster_copy_view(copy);
    struct item *items = calloc(copy->objects.count + 1, sizeof *items);
    struct object_map_cursor cursor;
    const struct object *object;
    size_t count = 0;

    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    object_map_seek(&cursor, &copy->objects, bytes_of_string(""));
    while ((object = object_map_next(&cursor)) != NULL) {
        struct bytes namespace = lookup_key(object).namespace;

        items[count++] =
            (struct item){object, object_peek_text(object, "metadata", "creationTimestamp")};
        if (namespace.size > 0 && !text_is(lookup_key(object).resource, "events") &&
            view_get_named(view, "", "namespaces", VIEW_NO_NAMESPACE, namespace) == NULL) {
            findings_add(copy->findings, FINDING_BLOCKER,
                "%s is in a namespace that does not exist: create the namespace",
                findings_name(copy->findings, object));
        }
    }
    check_uids(copy->findings, items, count);
    renumber(objects, items, count);
    free(items);
    return ERR_OK;
}
