/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/node_cache.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/siphash.h"
#include "base/try.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_peek.h"
#include "state/occupancy.h"

enum { NODE_MAX = 64 << 20, TEXTS_MAX = 1 << 20, TABLES_MAX = 512 << 20, CAPACITY_MIN = 64 };

static const struct {
    const char *name, *refusal;
} common_resources[PLACEMENT_COMMON] = {
    [PLACEMENT_CPU] = {"cpu", "Insufficient cpu"},
    [PLACEMENT_MEMORY] = {"memory", "Insufficient memory"},
    [PLACEMENT_STORAGE] = {"ephemeral-storage", "Insufficient ephemeral-storage"},
};

static const struct pick pick_metadata[] = {{"labels", NULL}, {NULL, NULL}};
static const struct pick pick_spec[] = {{"unschedulable", NULL}, {"taints", NULL}, {NULL, NULL}};
static const struct pick pick_condition[] = {{"type", NULL}, {"status", NULL}, {NULL, NULL}};
static const struct pick pick_image[] = {{"names", NULL}, {"sizeBytes", NULL}, {NULL, NULL}};
static const struct pick pick_status[] = {
    {"allocatable", NULL}, {"conditions", pick_condition}, {"images", pick_image}, {NULL, NULL}};
static const struct pick pick_node[] = {
    {"metadata", pick_metadata}, {"spec", pick_spec}, {"status", pick_status}, {NULL, NULL}};

/* -- Resources --------------------------------------------------------------------------------- */

static void begin_resources(struct node_cache *cache)
{
    for (int i = 0; i < PLACEMENT_COMMON; i++) {
        cache->resources.items[i] =
            (struct placement_resource){.name = bytes_of_string(common_resources[i].name),
                .refusal = bytes_of_string(common_resources[i].refusal)};
    }
    cache->resources.count = PLACEMENT_COMMON;
}

/* Replace the resource bit mask `kinds` with `now`, and update the reference counts. A resource
 * that no node uses any more still occupies an index, so the cache is marked for a rebuild. */
static void set_resource_mask(struct node_cache *cache, uint32_t *kinds, uint32_t now)
{
    for (uint32_t i = PLACEMENT_COMMON; i < cache->resources.count; i++) {
        uint32_t had = *kinds >> i & 1, has = now >> i & 1;

        cache->sharers[i] += has - had;
        cache->is_stale = cache->is_stale || (had > has && cache->sharers[i] == 0);
    }
    *kinds = now;
}

/* -- One node ---------------------------------------------------------------------------------- */

static void reset_use(struct placement_node *node)
{
    object_release(&node->use);
    node->used = (struct placement_amounts){0};
    node->usual_cpu = node->usual_memory = node->pods_count = 0;
    node->is_touched = node->has_lowest = false;
}

static void clear_use(struct node_cache *cache, struct placement_node *node)
{
    reset_use(node);
    set_resource_mask(cache, &node->kinds_used, 0);
}

static void read_use(struct node_cache *cache, struct placement_node *node, struct object *entry,
    const struct index *index)
{
    struct occupancy_use use = occupancy_read_use(entry);
    struct occupancy_walk walk;
    struct footprint_amount other;
    uint32_t kinds = 0;

    reset_use(node);
    node->use = object_ref(entry);
    node->pods_count = use.pods;
    node->usual_cpu = use.usual_cpu;
    node->usual_memory = use.usual_memory;
    node->used.of[PLACEMENT_CPU] = use.cpu;
    node->used.of[PLACEMENT_MEMORY] = use.memory;
    node->used.of[PLACEMENT_STORAGE] = use.storage;
    occupancy_walk_others(&walk, index, use.node);
    while (occupancy_next_other(&walk, &other)) {
        uint32_t position =
            placement_resource_place(&cache->resources, other.resource, &cache->texts);

        if (position < PLACEMENT_RESOURCES_MAX) {
            node->used.of[position] = other.amount;
            kinds |= UINT32_C(1) << position;
        }
    }
    set_resource_mask(cache, &node->kinds_used, kinds);
}

/* Update the node's usage from `entry`, which is NULL if it has no pods. Any decrease may make
 * pending pods schedulable. */
static void refresh_usage(struct node_cache *cache, struct placement_node *node,
    struct object *entry, const struct index *index)
{
    struct placement_amounts before = node->used;
    int64_t pods_before = node->pods_count;
    bool is_opening;

    if (entry != NULL) {
        read_use(cache, node, entry, index);
    } else if (node->use != NULL || node->is_touched) {
        clear_use(cache, node);
    } else {
        return;
    }
    is_opening = node->pods_count < pods_before;
    for (uint32_t i = 0; i < cache->resources.count; i++) {
        is_opening = is_opening || node->used.of[i] < before.of[i];
    }
    node->used_at = ++cache->changes;
    cache->openings += is_opening;
}

static void drop_node(struct node_cache *cache, struct placement_node *node)
{
    clear_use(cache, node);
    set_resource_mask(cache, &node->kinds, 0);
    object_release(&node->object);
    arena_deinit(&node->arena);
}

/* Resources beyond PLACEMENT_RESOURCES_MAX are not tracked, and so cannot be allocated. */
static void read_allocatable(
    struct node_cache *cache, struct placement_node *node, const struct doc *map)
{
    const struct doc *pods = tree_at(map, "pods");
    uint32_t kinds = 0;

    node->allocatable = (struct placement_amounts){0};
    node->pods_max = pods == NULL ? 0 : footprint_amount_of(bytes_of_string("pods"), pods);
    for (uint32_t i = 0; i < tree_count(map); i++) {
        struct bytes name = doc_key(&map->members[i]);
        uint32_t position = placement_resource_place(&cache->resources, name, &cache->texts);

        if (position < PLACEMENT_RESOURCES_MAX) {
            node->allocatable.of[position] = footprint_amount_of(name, &map->members[i].value);
            kinds |= UINT32_C(1) << position;
        }
    }
    set_resource_mask(cache, &node->kinds, kinds);
}

static enum err read_taints(struct placement_node *node, const struct doc *list)
{
    uint32_t count = tree_count(list);

    node->taints = arena_alloc_array(&node->arena, count, sizeof *node->taints);
    node->taints_count = 0;
    for (uint32_t i = 0; i < count && node->taints != NULL; i++) {
        node->taints[node->taints_count++] = taint_of(&list->elements[i]);
    }
    return node->taints_count == count ? ERR_OK
                                       : arena_refusal(&node->arena, count * sizeof *node->taints);
}

static enum err read_node(
    struct node_cache *cache, struct placement_node *node, struct object *object)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    struct object_key key;
    enum err err = object_key_decode(object_key_encoded(object), &key);

    arena_reset(&node->arena);
    TRY(err);
    TRY(pick_read(object_body(object), pick_node, &node->arena, &node->doc));
    TRY(read_taints(node, GET(&node->doc, Node.spec.taints)));
    object_unref(node->object);
    node->object = object_ref(object);
    node->name = key.name;
    node->hash = siphash(seed, key.name);
    node->labels = GET(&node->doc, Node.metadata.labels);
    node->images = GET(&node->doc, Node.status.images);
    node->is_ready = condition_is_true(&node->doc, "Ready");
    node->is_unschedulable = GET_BOOL(&node->doc, Node.spec.unschedulable);
    read_allocatable(cache, node, GET(&node->doc, Node.status.allocatable));
    return ERR_OK;
}

/* -- Topology domains -------------------------------------------------------------------------- */

struct labelled {
    struct bytes value;
    uint32_t node;
};

static int by_value(const void *a, const void *b)
{
    return bytes_compare(((const struct labelled *)a)->value, ((const struct labelled *)b)->value);
}

static enum err read_topology(
    struct node_cache *cache, struct bytes key, struct placement_topology *topology)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = TABLES_MAX};
    struct labelled *all;
    uint32_t count = 0;

    all = arena_alloc_array(&arena, cache->count, sizeof *all);
    *topology =
        (struct placement_topology){.key = bytes_of(arena_copy(&cache->tables, key), key.size),
            .places = arena_alloc_array(&cache->tables, cache->count, sizeof *topology->places)};
    if (all == NULL || topology->key.base == NULL || topology->places == NULL) {
        return arena_refusal(&cache->tables, cache->count * sizeof *all);
    }
    for (uint32_t i = 0; i < cache->count; i++) {
        topology->places[i] = PLACEMENT_NOWHERE;
        if (placement_label(&cache->nodes[i], key, &all[count].value)) {
            all[count++].node = i;
        }
    }
    qsort(all, count, sizeof *all, by_value);
    for (uint32_t i = 0; i < count; i++) {
        topology->count += i == 0 || !bytes_are_equal(all[i].value, all[i - 1].value);
        topology->places[all[i].node] = topology->count - 1;
    }
    return ERR_OK;
}

enum err node_cache_topology(
    struct node_cache *cache, struct bytes key, const struct placement_topology **out_topology)
{
    struct placement_topology *topology;

    for (uint32_t i = 0; i < cache->topologies_count; i++) {
        if (bytes_are_equal(cache->topologies[i].key, key)) {
            *out_topology = &cache->topologies[i];
            return ERR_OK;
        }
    }
    if (cache->topologies_count < NODE_CACHE_TOPOLOGIES_MAX) {
        topology = &cache->topologies[cache->topologies_count];
    } else {
        topology = arena_alloc(&cache->tables, sizeof *topology);
    }
    if (topology == NULL) {
        return arena_refusal(&cache->tables, sizeof *topology);
    }
    TRY(read_topology(cache, key, topology));
    cache->topologies_count += cache->topologies_count < NODE_CACHE_TOPOLOGIES_MAX;
    *out_topology = topology;
    return ERR_OK;
}

/* -- Images ------------------------------------------------------------------------------------ */

static int64_t size_on(const struct placement_node *node, struct bytes name)
{
    FOR_EACH (image, node->images) {
        if (placement_is_named(GET(image, ContainerImage.names), name)) {
            return GET_INT(image, ContainerImage.sizeBytes);
        }
    }
    return 0;
}

static void set_image_size(struct placement_image *image, uint32_t position, int64_t size)
{
    image->count += (size > 0) - (image->sizes[position] > 0);
    image->sizes[position] = size;
}

static void drop_images(struct node_cache *cache)
{
    arena_reset(&cache->image_tables);
    cache->images_count = 0;
}

/* Move the sizes to the nodes' new positions. `origins` has the old one of each of `count` nodes,
 * or PLACEMENT_NOWHERE, and `scratch` has room for the old sizes. */
static void move_images(
    struct node_cache *cache, const uint32_t *origins, uint32_t count, int64_t *scratch)
{
    for (uint32_t i = 0; i < cache->images_count; i++) {
        struct placement_image *image = &cache->images[i];

        memcpy(scratch, image->sizes, cache->count * sizeof *scratch);
        image->count = 0;
        for (uint32_t k = 0; k < count; k++) {
            image->sizes[k] = origins[k] == PLACEMENT_NOWHERE ? 0 : scratch[origins[k]];
            image->count += image->sizes[k] > 0;
        }
    }
}

enum err node_cache_image(
    struct node_cache *cache, struct bytes name, const struct placement_image **out_image)
{
    struct placement_image *image;

    for (uint32_t i = 0; i < cache->images_count; i++) {
        if (bytes_are_equal(cache->images[i].name, name)) {
            *out_image = &cache->images[i];
            return ERR_OK;
        }
    }
    if (cache->images_count == NODE_CACHE_IMAGES_MAX) {
        drop_images(cache);
    }
    image = &cache->images[cache->images_count];
    *image = (struct placement_image){
        .name = bytes_of(arena_copy(&cache->image_tables, name), name.size),
        .sizes = arena_alloc_array(&cache->image_tables, cache->capacity, sizeof *image->sizes)};
    if (image->name.base == NULL || image->sizes == NULL) {
        return arena_refusal(&cache->image_tables, cache->capacity * sizeof *image->sizes);
    }
    memset(image->sizes, 0, cache->count * sizeof *image->sizes);
    for (uint32_t i = 0; i < cache->count; i++) {
        set_image_size(image, i, size_on(&cache->nodes[i], name));
    }
    cache->images_count++;
    *out_image = image;
    return ERR_OK;
}

/* -- Refresh ----------------------------------------------------------------------------------- */

static void drop_topologies(struct node_cache *cache)
{
    arena_reset(&cache->tables);
    cache->topologies_count = 0;
}

static void forget_all(struct node_cache *cache)
{
    for (uint32_t i = 0; i < cache->count; i++) {
        drop_node(cache, &cache->nodes[i]);
    }
    cache->count = 0;
    drop_topologies(cache);
    drop_images(cache);
    arena_reset(&cache->texts);
    memset(cache->sharers, 0, sizeof cache->sharers);
    begin_resources(cache);
    cache->is_stale = false;
}

static int by_key(const struct object *a, const struct object *b)
{
    return a == b ? 0 : bytes_compare(object_key_encoded(a), object_key_encoded(b));
}

/* Whether the set of node names is unchanged. */
static bool is_same_list(
    const struct node_cache *cache, struct object_map_cursor cursor, uint64_t count)
{
    for (uint32_t i = 0; i < cache->count && cache->count == count; i++) {
        if (by_key(object_map_next(&cursor), cache->nodes[i].object) != 0) {
            return false;
        }
    }
    return cache->count == count;
}

static enum err make_room(struct node_cache *cache, uint64_t count)
{
    uint32_t capacity = cache->capacity == 0 ? CAPACITY_MIN : cache->capacity;
    struct placement_node *nodes, *spare;

    while (capacity < count) {
        capacity *= 2;
    }
    if (capacity == cache->capacity) {
        return ERR_OK;
    }
    nodes = reallocarray(cache->nodes, capacity, sizeof *nodes);
    cache->nodes = nodes == NULL ? cache->nodes : nodes;
    spare = reallocarray(cache->spare, capacity, sizeof *spare);
    cache->spare = spare == NULL ? cache->spare : spare;
    if (nodes == NULL || spare == NULL) {
        return ERR_NO_MEMORY;
    }
    cache->capacity = capacity;
    drop_images(cache);
    return ERR_OK;
}

/* Add and remove cache entries to match the node list. New entries are decoded later. */
static enum err refresh_list(
    struct node_cache *cache, struct object_map_cursor cursor, uint64_t count)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = TABLES_MAX};
    struct placement_node *before;
    uint32_t *origins, next = 0;
    int64_t *scratch;

    if (is_same_list(cache, cursor, count)) {
        return ERR_OK;
    }
    drop_topologies(cache);
    cache->changes++;
    cache->node_changes++;
    cache->openings++;
    TRY(make_room(cache, count));
    origins = arena_alloc_array(&arena, count, sizeof *origins);
    scratch = arena_alloc_array(&arena, cache->count, sizeof *scratch);
    if (origins == NULL || scratch == NULL) {
        return ERR_NO_MEMORY;
    }
    before = cache->nodes;
    for (uint32_t i = 0; i < count; i++) {
        const struct object *object = object_map_next(&cursor);

        while (next < cache->count && by_key(before[next].object, object) < 0) {
            drop_node(cache, &before[next++]);
        }
        if (next < cache->count && by_key(before[next].object, object) == 0) {
            origins[i] = next;
            cache->spare[i] = before[next++];
        } else {
            origins[i] = PLACEMENT_NOWHERE;
            cache->spare[i] = (struct placement_node){0};
            arena_init(&cache->spare[i].arena, NODE_MAX);
        }
    }
    while (next < cache->count) {
        drop_node(cache, &before[next++]);
    }
    move_images(cache, origins, (uint32_t)count, scratch);
    cache->nodes = cache->spare;
    cache->spare = before;
    cache->count = (uint32_t)count;
    return ERR_OK;
}

static bool differs(
    const struct object *before, const struct object *after, const char *first, const char *second)
{
    return before == NULL || !bytes_are_equal(object_peek_value(before, first, second),
                                 object_peek_value(after, first, second));
}

/* Decode a changed node, and update or invalidate the tables derived from all nodes. */
static enum err refresh_node(struct node_cache *cache, uint32_t position, struct object *object)
{
    struct placement_node *node = &cache->nodes[position];
    const bool is_moved = differs(node->object, object, "metadata", "labels");
    const bool is_changed = is_moved || differs(node->object, object, "spec", NULL) ||
                            differs(node->object, object, "status", "allocatable");
    const bool was_ready = node->is_ready;
    enum err err = read_node(cache, node, object);

    if (is_changed || node->is_ready != was_ready) {
        node->changed_at = node->used_at = ++cache->changes;
        cache->node_changes++;
        cache->openings++;
    }
    if (is_moved) {
        drop_topologies(cache);
    }
    TRY(err);
    for (uint32_t i = 0; i < cache->images_count; i++) {
        set_image_size(&cache->images[i], position, size_on(node, cache->images[i].name));
    }
    return ERR_OK;
}

/* Merge the usage records into the nodes. Both are sorted by name, and a record may name a node
 * that does not exist. */
static void refresh_usages(struct node_cache *cache, const struct index *index)
{
    struct occupancy_walk walk;
    struct object *entry;
    uint32_t position = 0;
    uint32_t known = 0; /* The index of the next node that had pods before this refresh. */

    occupancy_walk_uses(&walk, index);
    while ((entry = occupancy_next_use(&walk)) != NULL) {
        struct bytes name;

        known = known < position ? position : known;
        while (known < cache->count && cache->nodes[known].use == NULL &&
               !cache->nodes[known].is_touched) {
            known++;
        }
        if (known < cache->count && cache->nodes[known].use == entry &&
            !cache->nodes[known].is_touched) {
            position = known + 1;
            continue;
        }
        name = occupancy_read_use(entry).node;
        while (position < cache->count && bytes_compare(cache->nodes[position].name, name) < 0) {
            refresh_usage(cache, &cache->nodes[position++], NULL, index);
        }
        if (position < cache->count && bytes_are_equal(cache->nodes[position].name, name)) {
            refresh_usage(cache, &cache->nodes[position++], entry, index);
        }
    }
    while (position < cache->count) {
        refresh_usage(cache, &cache->nodes[position++], NULL, index);
    }
}

/* Position `cursor` at the first object of a cluster-scoped resource, and return the number of its
 * objects. */
static uint64_t seek(
    const struct view *view, const char *resource, struct object_map_cursor *cursor)
{
    const struct object_map *map = view_map(view);
    struct object_key_range range;
    enum err err = object_key_range_of(
        bytes_of(NULL, 0), bytes_of_string(resource), bytes_of(NULL, 0), &range);

    CHECK(err == ERR_OK);
    object_map_seek(cursor, map, object_key_bytes_of(&range.begin));
    return object_map_rank(map, object_key_bytes_of(&range.end)) -
           object_map_rank(map, object_key_bytes_of(&range.begin));
}

static enum err refresh(struct node_cache *cache, const struct view *view)
{
    struct object_map_cursor cursor;
    uint64_t count = seek(view, "nodes", &cursor);

    TRY(refresh_list(cache, cursor, count));
    for (uint32_t i = 0; i < cache->count; i++) {
        struct object *object = object_map_next(&cursor);

        if (cache->nodes[i].object != object) {
            TRY(refresh_node(cache, i, object));
        }
    }
    refresh_usages(cache, view_index(view));
    return ERR_OK;
}

enum err node_cache_refresh(struct node_cache *cache, const struct view *view)
{
    enum err err;

    /* Once the resource table is full, its contents depend on the order of earlier refreshes.
     * Rebuild the cache so that scheduling stays deterministic. */
    if (cache->resources.count == PLACEMENT_RESOURCES_MAX) {
        forget_all(cache);
    }
    if (cache->topologies_count == NODE_CACHE_TOPOLOGIES_MAX) {
        drop_topologies(cache);
    }
    err = refresh(cache, view);
    if (err == ERR_OK && cache->is_stale) {
        forget_all(cache);
        err = refresh(cache, view);
    }
    if (err != ERR_OK) {
        forget_all(cache);
    }
    return err;
}

uint32_t node_cache_find(const struct node_cache *cache, struct bytes name)
{
    uint32_t low = 0, high = cache->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = bytes_compare(cache->nodes[middle].name, name);

        if (order == 0) {
            return middle;
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return PLACEMENT_NOWHERE;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

struct node_cache *node_cache_create(void)
{
    struct node_cache *cache = calloc(1, sizeof *cache);

    if (cache == NULL) {
        return NULL;
    }
    arena_init(&cache->texts, TEXTS_MAX);
    arena_init(&cache->tables, TABLES_MAX);
    arena_init(&cache->image_tables, TABLES_MAX);
    begin_resources(cache);
    cache->constrained_kins.is_constrained = true;
    return cache;
}

void node_cache_destroy(struct node_cache **pointer)
{
    struct node_cache *cache = *pointer;

    *pointer = NULL;
    if (cache == NULL) {
        return;
    }
    forget_all(cache);
    kin_table_deinit(&cache->constrained_kins);
    kin_table_deinit(&cache->all_kins);
    arena_deinit(&cache->texts);
    arena_deinit(&cache->tables);
    arena_deinit(&cache->image_tables);
    free(cache->nodes);
    free(cache->spare);
    free(cache);
}
