/* SPDX-License-Identifier: Apache-2.0 */
#include "state/registry/type_registry.h"

#include "base/text.h"
#include "state/object_custom.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

/* -- CRDs by name ------------------------------------------------------------------------------ */

static struct object *find(
    const struct view *view, struct object_key key, struct bytes group, struct bytes plural)
{
    uint8_t name[OBJECT_KEY_NAME_MAX];
    struct object *object;

    if (view == NULL || group.size == 0 || plural.size == 0 ||
        plural.size + 1 + group.size > sizeof name) {
        return NULL;
    }
    memcpy(name, plural.base, plural.size);
    name[plural.size] = '.';
    memcpy(name + plural.size + 1, group.base, group.size);
    key.name = bytes_of(name, plural.size + 1 + group.size);
    object = view_get(view, &key);
    /* Check the plural too, because the name "a.b.c.d" is ambiguous: it could be "a.b" in the group
     * "c.d", or "a" in the group "b.c.d". */
    return object != NULL && registry_entry_of(object)->is_established &&
                   text_is(plural, registry_entry_of(object)->storage->plural)
               ? object
               : NULL;
}

struct object *registry_definition(const struct view *view, struct bytes group, struct bytes plural)
{
    return find(view, object_key_of(CRD_GROUP, CRD_RESOURCE, "", ""), group, plural);
}

struct object *registry_definition_or_tombstone(
    const struct view *view, struct bytes group, struct bytes plural)
{
    struct object *object = registry_definition(view, group, plural);

    return object != NULL
               ? object
               : find(view, object_key_of(REGISTRY_TOMBSTONE_GROUP, REGISTRY_TOMBSTONES, "", ""),
                     group, plural);
}

/* -- Walks ------------------------------------------------------------------------------------- */

static void begin_walk(
    struct registry_walk *walk, const struct view *view, const char *group, const char *resource)
{
    if (view == NULL || view_list_resource(&walk->list, view, bytes_of_string(group),
                            bytes_of_string(resource), VIEW_ALL_NAMESPACES) != ERR_OK) {
        walk->list.left = 0;
    }
    walk->object = NULL;
}

void registry_walk_init(struct registry_walk *walk, const struct view *view, struct bytes group)
{
    begin_walk(walk, view, CRD_GROUP, CRD_RESOURCE);
    walk->group = group;
}

void registry_walk_tombstones(
    struct registry_walk *walk, const struct view *view, struct bytes group)
{
    begin_walk(walk, view, REGISTRY_TOMBSTONE_GROUP, REGISTRY_TOMBSTONES);
    walk->group = group;
}

const struct registry_entry *registry_walk_next(struct registry_walk *walk)
{
    while ((walk->object = view_list_next(&walk->list)) != NULL) {
        const struct registry_entry *entry = registry_entry_of(walk->object);

        if (entry->is_established &&
            (walk->group.size == 0 || text_is(walk->group, entry->storage->group))) {
            return entry;
        }
    }
    return NULL;
}

bool registry_serves(const struct view *view, struct bytes group, struct bytes version)
{
    const struct registry_entry *entry;
    struct registry_walk walk;

    registry_walk_init(&walk, group.size > 0 ? view : NULL, group);
    while ((entry = registry_walk_next(&walk)) != NULL) {
        for (uint32_t i = 0; i < entry->count; i++) {
            const struct schema_kind *kind = &entry->versions[i];
            if (kind->custom->is_served && (version.size == 0 || text_is(version, kind->version))) {
                return true;
            }
        }
    }
    return false;
}

/* -- Kinds ------------------------------------------------------------------------------------- */

static const struct schema_kind *storage_kind(struct object *definition)
{
    const struct crd *crd = definition == NULL ? NULL : registry_entry_compile(definition);

    return crd == NULL ? NULL : crd_storage_kind(crd);
}

static const struct schema_kind *served_kind(struct object *definition, struct bytes version)
{
    const struct crd *crd = definition == NULL ? NULL : registry_entry_compile(definition);
    const struct schema_kind *kind = crd == NULL ? NULL : crd_kind(crd, version);

    return kind != NULL && kind->custom->is_served ? kind : NULL;
}

const struct schema_kind *registry_kind_of(const struct view *view, const struct object_key *key)
{
    const struct schema_kind *kind = object_doc_kind(key);
    const struct object *object;

    if (kind != NULL) {
        return kind;
    }
    kind = storage_kind(registry_definition_or_tombstone(view, key->group, key->resource));
    object = kind != NULL && kind->custom->has_conversion_webhook ? view_get(view, key) : NULL;
    return object != NULL ? object_custom_stored_kind(object, kind) : kind;
}

const struct schema_kind *registry_resource(
    const struct view *view, struct bytes group, struct bytes version, struct bytes plural)
{
    const struct schema_kind *kind = schema_resource_find(group, version, plural);

    return kind != NULL ? kind : served_kind(registry_definition(view, group, plural), version);
}

/* Advance `walk` to the CRD of `kind`; NULL if it has none. */
static const struct registry_entry *find_kind(struct registry_walk *walk, struct bytes kind)
{
    const struct registry_entry *entry = registry_walk_next(walk);

    while (entry != NULL && !text_is(kind, entry->storage->kind)) {
        entry = registry_walk_next(walk);
    }
    return entry;
}

/* Find the CRD of `kind`. Its name nearly always begins with the lower-case kind minus any final
 * "y", so CRDs with that prefix are searched first. */
static const struct registry_entry *find_definition(
    struct registry_walk *walk, const struct view *view, struct bytes group, struct bytes kind)
{
    struct object_key key = object_key_of(CRD_GROUP, CRD_RESOURCE, "", "");
    uint8_t stem[OBJECT_KEY_RESOURCE_MAX];
    const struct registry_entry *entry = NULL;
    struct object_key_range range;

    key.name = bytes_of(stem, kind.size <= sizeof stem ? kind.size : 0);
    for (size_t i = 0; i < key.name.size; i++) {
        uint8_t letter = kind.base[i];

        stem[i] = letter >= 'A' && letter <= 'Z' ? (uint8_t)(letter - 'A' + 'a') : letter;
    }
    key.name.size -= key.name.size > 0 && stem[key.name.size - 1] == 'y';
    if (view != NULL && key.name.size > 0 && object_key_encode(&key, &range.begin) == ERR_OK) {
        range.end = range.begin;
        range.end.base[range.end.size - 1] += range.end.base[range.end.size - 1] < UINT8_MAX;
        walk->group = group;
        if (view_list_init(&walk->list, view, &range, bytes_of(NULL, 0), 0) == ERR_OK) {
            entry = find_kind(walk, kind);
        }
    }
    if (entry != NULL) {
        return entry;
    }
    registry_walk_init(walk, view, group);
    return find_kind(walk, kind);
}

const struct schema_kind *registry_kind_typed(
    const struct view *view, struct bytes api_version, struct bytes kind)
{
    const struct schema_kind *builtin = schema_kind_typed(api_version, kind);
    struct registry_walk walk;
    struct bytes group;

    if (builtin != NULL || !text_next(&api_version, '/', &group) || group.size == 0) {
        return builtin;
    }
    return find_definition(&walk, view, group, kind) == NULL
               ? NULL
               : served_kind(walk.object, api_version);
}

const struct schema_kind *registry_kind_referenced(
    const struct view *view, struct bytes api_version, struct bytes kind)
{
    const struct schema_kind *builtin = schema_kind_typed(api_version, kind);
    const struct registry_entry *entry;
    struct registry_walk walk;
    struct bytes group;

    if (builtin != NULL || !text_next(&api_version, '/', &group) || group.size == 0) {
        return builtin;
    }
    entry = find_definition(&walk, view, group, kind);
    if (entry == NULL) {
        registry_walk_tombstones(&walk, view, group);
        entry = find_kind(&walk, kind);
    }
    return entry == NULL ? NULL : entry->storage;
}

static bool has_name(const struct schema_kind *kind, struct bytes word)
{
    bool is_found = text_is_alike(word, kind->plural) || text_is_alike(word, kind->singular) ||
                    text_is_alike(word, kind->kind);

    for (const char *const *name = kind->short_names; *name != NULL && !is_found; name++) {
        is_found = text_is_alike(word, *name);
    }
    return is_found;
}

const struct schema_kind *registry_kind_named(const struct view *view, struct bytes word)
{
    const struct schema_kind *builtin = schema_kind_named(word);
    const struct registry_entry *entry;
    struct registry_walk walk;
    struct bytes group = word, name;

    if (builtin != NULL || !text_next(&group, '.', &name)) {
        return builtin;
    }
    for (int is_deleted = 0; is_deleted < 2; is_deleted++) {
        (is_deleted ? registry_walk_tombstones : registry_walk_init)(&walk, view, group);
        while ((entry = registry_walk_next(&walk)) != NULL) {
            if (has_name(entry->storage, name)) {
                return storage_kind(
                    registry_definition_or_tombstone(view, bytes_of_string(entry->storage->group),
                        bytes_of_string(entry->storage->plural)));
            }
        }
    }
    return NULL;
}
