/* SPDX-License-Identifier: Apache-2.0 */
#include "state/index.h"

#include "base/check.h"
#include "base/pack.h"
#include "base/siphash.h"
#include "base/text.h"
#include "state/object_key.h"
#include "state/object_peek.h"
#include "state/occupancy.h"

enum {
    REVISION_SIZE = 8,
    PREFIX_MAX = OBJECT_KEY_NAME_MAX + 2,
    PRIORITY_SIZE = 8,
    PLACES_MAX = OBJECT_PEEK_OWNERS_MAX + INDEX_LABELS_MAX + 3
};

_Static_assert(PREFIX_MAX + REVISION_SIZE <= OBJECT_KEY_SIZE_MAX, "an entry has room for its key");
_Static_assert(1 + OBJECT_UID_SIZE <= PREFIX_MAX, "a prefix has room for a uid");

/* What an entry is found by. */
struct place {
    uint16_t size;
    uint8_t base[PREFIX_MAX];
};

/* Where one object stands. */
struct places {
    struct place items[PLACES_MAX];
    uint32_t count;
};

/* Uids and priorities have a fixed size; names end with a zero, so that none is the beginning of
 * another. */
static bool make_place(enum index_by by, struct bytes value, struct place *out_place)
{
    bool has_end = by == INDEX_BY_NODE || by == INDEX_BY_NOBODY || by == INDEX_ATTACHED_TO ||
                   by == INDEX_ATTACHMENT_OF;

    if (1 + value.size + has_end > PREFIX_MAX) {
        return false;
    }
    out_place->base[0] = (uint8_t)by;
    if (value.size > 0) {
        memcpy(out_place->base + 1, value.base, value.size);
    }
    out_place->base[1 + value.size] = '\0';
    out_place->size = (uint16_t)(1 + value.size + has_end);
    return true;
}

static void add_place(struct places *places, enum index_by by, struct bytes value)
{
    struct place *place = &places->items[places->count];

    if (!make_place(by, value, place)) {
        return;
    }
    for (uint32_t i = 0; i < places->count; i++) {
        if (places->items[i].size == place->size &&
            memcmp(places->items[i].base, place->base, place->size) == 0) {
            return; /* Owned twice by the same. */
        }
    }
    places->count++;
}

/* Whether the object's resource is this one, and its key's parts then. `begin` is how such keys
 * begin: the group, which the core group has not, and the zero behind the resource. */
static bool read_key(
    const struct object *object, const char *begin, size_t size, struct object_key *out_key)
{
    struct bytes encoded = object_key_encoded(object);

    return encoded.size > size && memcmp(encoded.base, begin, size) == 0 &&
           object_key_decode(encoded, out_key) == ERR_OK;
}

/* -- Labels ------------------------------------------------------------------------------------ */

/* Every pod has another one, or nearly so: no Service looks for it alone. */
static bool is_of_revision(struct bytes key)
{
    return text_is(key, "pod-template-hash") || text_is(key, "controller-revision-hash");
}

struct bytes index_label(struct bytes namespace, struct bytes key, struct bytes value,
    uint8_t out_text[INDEX_LABEL_SIZE])
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    uint8_t parts[3 * INDEX_LABEL_SIZE];

    bytes_put_key_u64(parts, siphash(seed, namespace));
    bytes_put_key_u64(parts + INDEX_LABEL_SIZE, siphash(seed, key));
    bytes_put_key_u64(parts + (size_t)2 * INDEX_LABEL_SIZE, siphash(seed, value));
    bytes_put_key_u64(out_text, siphash(seed, bytes_of(parts, sizeof parts)));
    return bytes_of(out_text, INDEX_LABEL_SIZE);
}

struct bytes index_labels_all(struct bytes namespace, uint8_t out_text[INDEX_LABEL_SIZE])
{
    return index_label(namespace, bytes_of(NULL, 0), bytes_of(NULL, 0), out_text);
}

/* Of several labels the one with the longest value: it says the most. */
struct bytes index_selector(
    const struct object *service, uint8_t out_text[INDEX_LABEL_SIZE], bool *out_finds_pods)
{
    struct bytes selector = object_peek_value(service, "spec", "selector");
    struct bytes longest = bytes_of(NULL, 0), chosen = bytes_of(NULL, 0);
    struct object_key key;
    struct pack_reader reader;
    uint32_t count;

    *out_finds_pods = false;
    if (selector.size == 0 || object_key_decode(object_key_encoded(service), &key) != ERR_OK) {
        return chosen;
    }
    pack_reader_init(&reader, selector);
    count = pack_read_map(&reader, UINT32_MAX);
    for (uint32_t i = 0; i < count && reader.err == ERR_OK; i++) {
        struct bytes name = pack_read_str(&reader, SIZE_MAX);
        struct bytes value = pack_read_str(&reader, SIZE_MAX);
        bool finds_pods = !is_of_revision(name);

        if (chosen.size == 0 || finds_pods > *out_finds_pods ||
            (finds_pods == *out_finds_pods && value.size > longest.size)) {
            longest = value;
            *out_finds_pods = finds_pods;
            chosen = index_label(key.namespace, name, value, out_text);
        }
    }
    return chosen;
}

static void add_labels(struct places *places, struct bytes labels, struct bytes namespace)
{
    uint8_t text[INDEX_LABEL_SIZE];
    struct pack_reader reader;
    uint32_t count;

    if (labels.size == 0) {
        return;
    }
    pack_reader_init(&reader, labels);
    count = pack_read_map(&reader, UINT32_MAX);
    if (count > INDEX_LABELS_MAX) {
        add_place(places, INDEX_BY_LABEL, index_labels_all(namespace, text));
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct bytes key = pack_read_str(&reader, SIZE_MAX);
        struct bytes value = pack_read_str(&reader, SIZE_MAX);

        if (!is_of_revision(key)) {
            add_place(places, INDEX_BY_LABEL, index_label(namespace, key, value, text));
        }
    }
}

/* -- Places ------------------------------------------------------------------------------------ */

/* The highest priority sorts first. */
static void add_waiting(struct places *places, int64_t number)
{
    uint8_t priority[PRIORITY_SIZE];

    bytes_put_key_u64(priority, ~((uint64_t)number ^ (UINT64_C(1) << 63)));
    add_place(places, INDEX_WAITING, bytes_of(priority, sizeof priority));
}

/* Returns whether one of them controls the object. */
static bool add_owners(struct places *places, struct bytes packed)
{
    struct object_owner owners[OBJECT_PEEK_OWNERS_MAX];
    uint32_t count = object_peek_owners_in(packed, owners);
    bool is_managed = false;

    for (uint32_t i = 0; i < count; i++) {
        add_place(places, INDEX_BY_OWNER, bytes_of(owners[i].uid, OBJECT_UID_SIZE));
        is_managed = is_managed || owners[i].is_controller;
    }
    return is_managed;
}

/* A pod without a node waits for one, from any scheduler, unless it has ended or is held back. */
static void find_places_of_pod(
    const struct pod_glance *pod, struct bytes namespace, struct places *out_places)
{
    bool is_managed;

    out_places->count = 0;
    if (pod == NULL) {
        return;
    }
    is_managed = add_owners(out_places, pod->owners);
    add_place(out_places, INDEX_BY_NODE, pod->node);
    add_labels(out_places, pod->labels, namespace);
    if (pod->node.size == 0 && !pod->is_finished && !pod->has_gates && !pod->is_ending) {
        add_waiting(out_places, pod->priority);
    }
    if (!is_managed) {
        add_place(out_places, INDEX_BY_NOBODY, namespace);
    }
}

static void add_attachment(struct places *places, const struct object *attachment)
{
    struct pack_reader reader;

    add_place(places, INDEX_ATTACHED_TO, object_peek_text(attachment, "spec", "nodeName"));
    pack_reader_init(&reader, object_peek_value(attachment, "spec", "source"));
    if (pack_enter(&reader, "persistentVolumeName")) {
        add_place(places, INDEX_ATTACHMENT_OF, pack_read_str(&reader, SIZE_MAX));
    }
}

static void find_places(const struct object *object, struct places *out_places)
{
    static const char attachments[] = "storage.k8s.io\0volumeattachments";
    struct object_key key;

    out_places->count = 0;
    if (object == NULL) {
        return;
    }
    add_owners(out_places, object_peek_value(object, "metadata", "ownerReferences"));
    if (read_key(object, "\0services", 10, &key)) {
        uint8_t text[INDEX_LABEL_SIZE];
        bool finds_pods;
        struct bytes label = index_selector(object, text, &finds_pods);

        if (label.size > 0) {
            add_place(out_places, INDEX_BY_SELECTOR, label);
        }
    } else if (read_key(object, attachments, sizeof attachments, &key)) {
        add_attachment(out_places, object);
    }
}

static bool are_same(const struct places *a, const struct places *b)
{
    if (a->count != b->count) {
        return false;
    }
    for (uint32_t i = 0; i < a->count; i++) {
        if (a->items[i].size != b->items[i].size ||
            memcmp(a->items[i].base, b->items[i].base, a->items[i].size) != 0) {
            return false;
        }
    }
    return true;
}

/* The entry's key, to `out`; returns its size. */
static size_t make_key(
    const struct place *place, const struct object *object, uint8_t out[OBJECT_KEY_SIZE_MAX])
{
    memcpy(out, place->base, place->size);
    bytes_put_key_u64(out + place->size, object_created_revision(object));
    return place->size + REVISION_SIZE;
}

static void take_out(struct index *index, const struct object *object, const struct places *places)
{
    uint8_t key[OBJECT_KEY_SIZE_MAX];

    for (uint32_t i = 0; i < places->count; i++) {
        size_t size = make_key(&places->items[i], object, key);
        struct object *entry = object_map_delete(&index->map, bytes_of(key, size));
        CHECK(entry != NULL);
        object_unref(entry);
    }
}

void index_put_entry(struct object_map *entries, struct bytes key, struct bytes body)
{
    static const uint8_t no_uid[OBJECT_UID_SIZE];

    object_unref(object_map_put(entries,
        object_create(&(struct object_parts){
            .key = key, .uid = no_uid, .created_revision = 1, .revision = 1, .body = body})));
}

static void put_in(struct index *index, const struct object *object, const struct places *places)
{
    uint8_t key[OBJECT_KEY_SIZE_MAX];

    for (uint32_t i = 0; i < places->count; i++) {
        size_t size = make_key(&places->items[i], object, key);
        index_put_entry(&index->map, bytes_of(key, size), object_key_encoded(object));
    }
}

static void move(struct index *index, const struct object *before, const struct places *from,
    struct object *after, const struct places *to)
{
    if (to->count > 0) {
        object_note_indexed(after);
    }
    if (before != NULL && after != NULL && are_same(from, to)) {
        return;
    }
    if (before != NULL) {
        take_out(index, before, from);
    }
    if (after != NULL) {
        put_in(index, after, to);
    }
}

static void change_pod(
    struct index *index, struct bytes namespace, const struct object *before, struct object *after)
{
    struct pod_glance glances[2], *old = NULL, *new = NULL;
    struct places from, to;

    if (before != NULL) {
        old = &glances[0];
        pod_glance_read(before, old);
    }
    if (after != NULL) {
        new = &glances[1];
        object_peek_prepare(after); /* Controllers and watches ask for its fields too. */
        pod_glance_read(after, new);
    }
    if (old != NULL && new != NULL && pod_glance_is_same(old, new)) {
        object_note_indexed(after); /* As every pod is. */
        return;
    }
    occupancy_change(&index->map, namespace, old, new);
    find_places_of_pod(old, namespace, &from);
    find_places_of_pod(new, namespace, &to);
    move(index, before, &from, after, &to);
}

void index_change(struct index *index, const struct object *before, struct object *after)
{
    const struct object *either = after != NULL ? after : before;
    struct places from, to;
    struct object_key key;

    if (either != NULL && read_key(either, "\0pods", 6, &key)) {
        change_pod(index, key.namespace, before, after);
        return;
    }
    find_places(before != NULL && object_is_indexed(before) ? before : NULL, &from);
    find_places(after, &to);
    move(index, before, &from, after, &to);
}

void index_rebuild(struct index *index, const struct object_map *map)
{
    struct object_map_cursor cursor;
    struct object *object;

    index_deinit(index);
    object_map_seek(&cursor, map, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        index_change(index, NULL, object);
    }
}

void index_walk_init(struct index_walk *walk, const struct index *index,
    const struct object_map *map, enum index_by by, struct bytes value)
{
    struct place place;

    walk->map = map;
    walk->prefix_size = 0;
    if (!make_place(by, value, &place)) {
        return;
    }
    /* All that wait are found by the index alone. */
    place.size = by == INDEX_WAITING ? 1 : place.size;
    walk->prefix_size = place.size;
    walk->key_size =
        (uint16_t)(place.size + REVISION_SIZE + (by == INDEX_WAITING ? PRIORITY_SIZE : 0));
    memcpy(walk->prefix, place.base, place.size);
    object_map_seek(&walk->cursor, &index->map, bytes_of(walk->prefix, walk->prefix_size));
}

struct object *index_walk_next(struct index_walk *walk)
{
    const struct object *entry = walk->prefix_size == 0 ? NULL : object_map_next(&walk->cursor);
    struct object *found;
    struct bytes key;

    if (entry == NULL) {
        return NULL;
    }
    key = object_key_encoded(entry);
    if (key.size != walk->key_size || memcmp(key.base, walk->prefix, walk->prefix_size) != 0) {
        walk->prefix_size = 0;
        return NULL;
    }
    found = object_map_get(walk->map, object_body(entry));
    CHECK(found != NULL);
    return found;
}

void index_deinit(struct index *index)
{
    object_map_deinit(&index->map);
    *index = (struct index){0};
}

void index_ref(const struct index *index, struct index *out_copy)
{
    object_map_ref(&index->map, &out_copy->map);
}
