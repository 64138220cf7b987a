/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/rbac/rbac_cache.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"
#include "state/object_map_diff.h"
#include "writer/rbac/rbac_selection.h"

/* What a decoded role takes beyond its cost, for most roles. */
enum { ROLE_SLACK = 256 };

/* Cached with the object. */
struct decoded_role {
    struct object_derived derived;
    struct arena arena;
    struct doc doc;
};

/* A role or binding. */
struct item {
    struct object *object;
    struct object_key key;
    struct rbac_usage usage;
};

static bool read_item(struct object *object, struct item *out_item)
{
    enum err err = object_key_decode(object_key_encoded(object), &out_item->key);

    CHECK(err == ERR_OK);
    out_item->object = object;
    return rbac_usage_read(out_item->key.resource, object_body(object), &out_item->usage);
}

static void destroy_role(struct object_derived *derived)
{
    struct decoded_role *role = (struct decoded_role *)derived;

    arena_deinit(&role->arena);
    free(role);
}

static enum err decode_role_within(
    const struct item *item, size_t size_max, struct decoded_role *role)
{
    arena_deinit(&role->arena);
    arena_init(&role->arena, size_max);
    return rbac_selection_document(item->key.name, &item->usage, &role->arena, &role->doc);
}

/* Errors as rbac_selection_document(). */
static enum err decode_role(const struct item *item, const struct doc **out_doc)
{
    struct decoded_role *role = (struct decoded_role *)object_derived(item->object);
    enum err err;

    if (role == NULL) {
        role = calloc(1, sizeof *role);
        if (role == NULL) {
            return ERR_NO_MEMORY;
        }
        role->derived.destroy = destroy_role;
        /* An arena without a tight limit takes 4 KiB for even the smallest role. */
        err = decode_role_within(item, item->usage.cost + ROLE_SLACK, role);
        if (err != ERR_OK) {
            err = decode_role_within(item, RBAC_SELECTION_MEMORY_MAX, role);
        }
        if (err != ERR_OK) {
            destroy_role(&role->derived);
            return err;
        }
        role = (struct decoded_role *)object_keep_derived(item->object, &role->derived);
    }
    *out_doc = &role->doc;
    return ERR_OK;
}

static void count_ignored(struct rbac_cache *cache, bool is_added)
{
    cache->ignored_count = is_added ? cache->ignored_count + 1 : cache->ignored_count - 1;
}

static enum err compile_item(struct rbac_cache *cache, const struct item *item, bool is_added)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = RBAC_SELECTION_MEMORY_MAX};
    const struct bytes namespace = item->key.namespace;
    const struct doc *role = NULL;
    struct doc binding;
    enum err err = item->usage.is_role
                       ? decode_role(item, &role)
                       : rbac_selection_document(item->key.name, &item->usage, &arena, &binding);

    cache->compiled++;
    if (err == ERR_NO_MEMORY || err == ERR_TOO_BIG) {
        return err;
    }
    if (err != ERR_OK) { /* For example, a map has a key twice. */
        count_ignored(cache, is_added);
        return ERR_OK;
    }
    if (item->usage.is_role) {
        return is_added ? rbac_add_role(cache->rbac, namespace, role)
                        : rbac_remove_role(cache->rbac, namespace, role);
    }
    return is_added ? rbac_add_binding(cache->rbac, namespace, &binding)
                    : rbac_remove_binding(cache->rbac, namespace, &binding);
}

static uint64_t budget_of(const struct rbac_cache *cache)
{
    return cache->budget > 0 ? cache->budget : RBAC_SELECTION_BUDGET;
}

/* -- All objects ------------------------------------------------------------------------------- */

static enum err compile_all(struct rbac_cache *cache)
{
    AUTO(rbac_selection_deinit) struct rbac_selection selection = {0};
    enum err err = rbac_selection_init(&selection, cache->view, budget_of(cache));

    cache->ignored_count = selection.ignored_count;
    TRY(err);
    for (size_t i = 0; i < selection.count; i++) {
        struct object *object =
            object_map_get(view_map(cache->view), object_key_encoded(selection.items[i].object));
        struct item item;

        cache->cost += selection.items[i].cost;
        if (selection.items[i].state == RBAC_SELECTION_USED && read_item(object, &item)) {
            TRY(compile_item(cache, &item, true));
        }
    }
    return rbac_seal(cache->rbac);
}

/* Keep the objects of `view`, without its indexes and heartbeats. */
static void keep_objects(struct rbac_cache *cache, const struct view *view)
{
    view_unref(cache->view);
    cache->view = view_create(view_map(view), NULL, NULL, view_stat(view));
}

static void rebuild(struct rbac_cache *cache, const struct view *view)
{
    rbac_cache_deinit(cache);
    keep_objects(cache, view);
    cache->rbac = rbac_create();
    cache->err = cache->rbac == NULL ? ERR_NO_MEMORY : compile_all(cache);
    if (cache->err == ERR_OK) {
        return;
    }
    /* Another attempt would fail too, so keep an empty result until the objects change. */
    rbac_destroy(&cache->rbac);
    cache->rbac = cache->err == ERR_NO_MEMORY ? NULL : rbac_create();
    if (cache->rbac == NULL) {
        rbac_cache_deinit(cache);
    }
}

/* -- Differences ------------------------------------------------------------------------------- */

/* Add or remove `object`, which may be NULL. Returns false if all must be compiled again. */
static bool apply(struct rbac_cache *cache, struct object *object, bool is_added)
{
    struct item item;

    if (object == NULL) {
        return true;
    }
    if (!read_item(object, &item)) {
        count_ignored(cache, is_added);
        return true;
    }
    cache->cost = is_added ? cache->cost + item.usage.cost : cache->cost - item.usage.cost;
    return cache->cost <= budget_of(cache) && compile_item(cache, &item, is_added) == ERR_OK;
}

static bool follow(struct rbac_cache *cache, const struct view *view)
{
    static const char *const resources[] = {
        "clusterroles", "roles", "clusterrolebindings", "rolebindings"};
    const bool is_complete = cache->err == ERR_OK && cache->cost <= budget_of(cache);
    struct object_map_diff diff;
    struct change change;

    /* Most views differ in no RBAC object, which one comparison shows. */
    object_map_diff_init(&diff, view_map(cache->view), view_map(view), RBAC_USAGE_GROUP, NULL);
    if (!object_map_diff_next(&diff, &change)) {
        return true;
    }
    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        object_map_diff_init(
            &diff, view_map(cache->view), view_map(view), RBAC_USAGE_GROUP, resources[i]);
        while (object_map_diff_next(&diff, &change)) {
            if (!is_complete || !apply(cache, change.before, false) ||
                !apply(cache, change.after, true)) {
                return false;
            }
        }
    }
    return rbac_seal(cache->rbac) == ERR_OK;
}

void rbac_cache_deinit(struct rbac_cache *cache)
{
    rbac_destroy(&cache->rbac);
    view_release(&cache->view);
    *cache = (struct rbac_cache){.budget = cache->budget, .compiled = cache->compiled};
}

const struct rbac *rbac_cache_get(struct rbac_cache *cache, const struct view *view)
{
    if (cache->view != NULL && view_map(cache->view)->root == view_map(view)->root) {
        return cache->rbac;
    }
    if (cache->view != NULL && follow(cache, view)) {
        keep_objects(cache, view);
    } else {
        rebuild(cache, view);
    }
    return cache->rbac;
}

void rbac_cache_refresh(struct rbac_cache *cache, const struct view *view)
{
    if (cache->view != NULL) {
        (void)rbac_cache_get(cache, view);
    }
}
