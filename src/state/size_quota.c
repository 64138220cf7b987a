/* SPDX-License-Identifier: Apache-2.0 */
#include "state/size_quota.h"

#include "base/auto.h"
#include "base/text.h"
#include "state/level.h"
#include "state/object_peek.h"
#include "state/reduce.h"

enum { RESERVE_PARTS = 8 };

/* What the operations of a command add up to. */
struct effect {
    int64_t growth;  /* Bytes. */
    bool needs_room; /* Something in it may not use the reserve. */
};

uint64_t size_quota_usage(const struct object_map *map)
{
    return map->size + map->count * SIZE_QUOTA_OBJECT_COST;
}

bool size_quota_has_room(struct size_quota *quota, const struct object_map *map, uint64_t pending)
{
    uint64_t usage = size_quota_usage(map) + pending;

    if (usage < quota->limit) {
        quota->base = 0;
        return true;
    }
    if (quota->base == 0 || usage < quota->base) {
        quota->base = usage;
    }
    return false;
}

static bool is_exempt(const struct object_key *key)
{
    return text_is(key->group, LEVEL_GROUP) ||
           (text_is(key->resource, "events") && text_is(key->namespace, "default") &&
               text_is(key->name, SIZE_QUOTA_EVENT));
}

static bool is_data(const struct object_key *key)
{
    return key->group.size == 0 &&
           (text_is(key->resource, "configmaps") || text_is(key->resource, "secrets"));
}

static bool is_terminating(const struct object *object)
{
    return object_peek_has(object, "metadata", "deletionTimestamp");
}

static void add_update(struct effect *effect, const struct object_map *map,
    const struct operation *operation, const struct object *before)
{
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct operation unconditional = *operation;
    const struct object *after;
    int64_t growth;

    /* A stale revision is to be answered with a conflict, not with the quota. */
    unconditional.is_expecting = false;
    unconditional.uid = NULL;
    if (reduce_operation(map, &unconditional, object_revision(before), &changes) != ERR_OK) {
        return;
    }
    after = changes.items[0].after;
    growth = (int64_t)object_body(after).size - (int64_t)object_body(before).size;
    if (growth > 0 && growth <= SIZE_QUOTA_UPDATE_MAX && is_terminating(after) &&
        !is_terminating(before)) {
        return;
    }
    effect->growth += growth;
    effect->needs_room |= growth > (is_data(&operation->key) ? 0 : SIZE_QUOTA_UPDATE_MAX);
}

static void add_operation(
    struct effect *effect, const struct object_map *map, const struct operation *operation)
{
    struct object_key_bytes encoded;
    const struct object *before;
    struct bytes key;

    if (is_exempt(&operation->key) || object_key_encode(&operation->key, &encoded) != ERR_OK) {
        return;
    }
    key = object_key_bytes_of(&encoded);
    before = object_map_get(map, key);
    if (before == NULL && operation->kind == OPERATION_PUT) {
        effect->growth += (int64_t)(key.size + operation->payload.size + SIZE_QUOTA_OBJECT_COST);
        effect->needs_room = true;
    } else if (before != NULL && operation->kind == OPERATION_DELETE) {
        effect->growth -= (int64_t)(key.size + object_body(before).size + SIZE_QUOTA_OBJECT_COST);
    } else if (before != NULL) {
        add_update(effect, map, operation, before);
    }
}

enum err size_quota_admit(const struct size_quota *quota, const struct object_map *map,
    uint64_t pending, struct command_reader *reader, uint64_t *out_growth)
{
    uint64_t ceiling = quota->base + quota->limit / RESERVE_PARTS;
    struct effect effect = {0};
    struct operation operation;

    while (command_reader_next(reader, &operation)) {
        add_operation(&effect, map, &operation);
    }
    if (effect.growth > 0 &&
        (effect.needs_room ||
            size_quota_usage(map) + pending + (uint64_t)effect.growth > ceiling)) {
        return ERR_QUOTA;
    }
    *out_growth = effect.growth > 0 ? (uint64_t)effect.growth : 0;
    return ERR_OK;
}
