/* SPDX-License-Identifier: Apache-2.0 */
/* The searches of the selector index. */
#include "state/selector_index_impl.h"

#include "base/check.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "state/object_peek.h"

enum { NARROW_MIN = 4 /* A shorter walk is not worth narrowing. */ };

/* -- From an object to its selectors ----------------------------------------------------------- */

struct search {
    const struct view *view;
    const struct schema_kind *kind;
    const struct object *object;
    struct bytes namespace;
    uint8_t key[KEY_SIZE];
    struct object_map_cursor cursor;
    selector_index_found_fn on_found;
    void *data;
};

static void seek(struct search *search, size_t size)
{
    object_map_seek(&search->cursor, &view_index(search->view)->map, bytes_of(search->key, size));
}

/* The next entry, if it begins with the first `size` bytes of the search's key. */
static const struct object *next_entry(struct search *search, size_t size)
{
    const struct object *entry = object_map_next(&search->cursor);

    return entry != NULL && object_key_encoded(entry).size == KEY_SIZE &&
                   memcmp(object_key_encoded(entry).base, search->key, size) == 0
               ? entry
               : NULL;
}

static const struct object *target_of(const struct search *search, const struct object *entry)
{
    const struct object *target = object_map_get(view_map(search->view), object_body(entry));

    CHECK(target != NULL);
    return target;
}

/* Find the selectors that have the same label keys as the selector of `example`, and whose values
 * match the labels of `search->object`. */
static void find_values(struct search *search, const struct object *example)
{
    struct labels labels = read_labels(selector_index_labels(example));
    const struct object *entry;
    struct object_key key;
    struct bytes value;

    memset(search->key + KEYS_END, 0, PART_SIZE);
    while (next_label(&labels)) {
        if (!object_peek_label(search->object, labels.key, &value)) {
            return;
        }
        mix(search->key + KEYS_END, value);
    }
    seek(search, VALUES_END);
    while ((entry = next_entry(search, VALUES_END)) != NULL) {
        if (object_key_decode(object_body(entry), &key) == ERR_OK &&
            text_is(key.resource, search->kind->plural) &&
            bytes_are_equal(key.namespace, search->namespace)) {
            search->on_found(search->data, target_of(search, entry));
        }
    }
}

/* Call find_values() for each set of selector keys indexed under the label in `search->key`. */
static void find_keys(struct search *search)
{
    const struct object *entry;

    seek(search, LABEL_END);
    while ((entry = next_entry(search, LABEL_END)) != NULL) {
        memcpy(search->key, object_key_encoded(entry).base, KEYS_END);
        find_values(search, target_of(search, entry));
        memset(search->key + KEYS_END, UINT8_MAX, KEY_SIZE - KEYS_END);
        seek(search, KEY_SIZE);
    }
}

void selector_index_find(const struct view *view, const struct schema_kind *kind,
    const struct object *object, selector_index_found_fn on_found, void *data)
{
    struct search search = {
        .view = view, .kind = kind, .object = object, .on_found = on_found, .data = data};
    const struct object *first;
    struct object_key key;
    struct labels labels;

    if (object_key_decode(object_key_encoded(object), &key) != ERR_OK) {
        return;
    }
    search.namespace = key.namespace;
    set_scope(search.key, bytes_of_string(kind->plural), key.namespace);
    seek(&search, SCOPE_END);
    first = next_entry(&search, SCOPE_END);
    if (first == NULL) {
        return;
    }
    /* Selectors without an equality requirement have zeros for their label, and so come first. */
    if (memcmp(object_key_encoded(first).base, search.key, LABEL_END) == 0) {
        find_keys(&search);
    }
    labels = read_labels(object_peek_value(object, "metadata", "labels"));
    while (next_label(&labels)) {
        (void)index_label(key.namespace, labels.key, labels.value, search.key + SCOPE_END);
        find_keys(&search);
    }
}

void selector_index_walk_autoscalers(struct index_walk *walk, const struct view *view,
    struct bytes namespace, struct bytes kind, struct bytes name)
{
    uint8_t hash[INDEX_LABEL_SIZE];

    view_find(
        walk, view, (enum index_by)AUTOSCALERS_BY_TARGET, index_label(namespace, kind, name, hash));
}

/* -- From a selector to its objects ------------------------------------------------------------ */

static void walk_label(struct index_walk *walk, const struct view *view,
    const struct schema_kind *kind, struct bytes label)
{
    view_find(walk, view,
        kind->builtin == KIND_POD ? INDEX_BY_LABEL : (enum index_by)ORPHANS_BY_LABEL, label);
}

void selector_index_walk_orphans(struct index_walk *walk, const struct view *view,
    const struct schema_kind *kind, struct bytes namespace)
{
    uint8_t hash[INDEX_LABEL_SIZE];

    if (kind->builtin == KIND_POD) {
        view_find(walk, view, INDEX_BY_NOBODY, namespace);
    } else {
        view_find(
            walk, view, (enum index_by)ORPHANS_BY_NAMESPACE, index_labels_all(namespace, hash));
    }
}

void selector_index_walk_unindexed(struct index_walk *walk, const struct view *view,
    const struct schema_kind *kind, struct bytes namespace)
{
    uint8_t hash[INDEX_LABEL_SIZE];

    walk_label(walk, view, kind, index_labels_all(namespace, hash));
}

/* Return the number of objects that an unstarted walk would yield. */
static uint64_t count(const struct index_walk *walk, const struct view *view)
{
    const struct object_map *entries = &view_index(view)->map;
    uint8_t end[sizeof walk->prefix + 1];

    if (walk->prefix_size == 0) {
        return 0;
    }
    memcpy(end, walk->prefix, walk->prefix_size);
    /* Form an upper bound for the prefix: no revision begins with the byte 0xff. */
    end[walk->prefix_size] = UINT8_MAX;
    return object_map_rank(entries, bytes_of(end, walk->prefix_size + 1u)) -
           object_map_rank(entries, bytes_of(end, walk->prefix_size));
}

bool selector_index_narrow(struct index_walk *walk, const struct view *view,
    const struct schema_kind *kind, struct bytes namespace, struct bytes key, struct bytes value)
{
    uint64_t before = count(walk, view);
    uint8_t hash[INDEX_LABEL_SIZE];
    struct index_walk other;

    if (before < NARROW_MIN || !selector_index_has_label(key)) {
        return false;
    }
    walk_label(&other, view, kind, index_label(namespace, key, value, hash));
    if (count(&other, view) >= before) {
        return false;
    }
    *walk = other;
    return true;
}
