/* SPDX-License-Identifier: Apache-2.0 */
/* Limits on the number of RollbackDeadlines, per user and per namespace. */
#include "api/apply/exchange_batch_impl.h"

#include "api/errors/exchange_errors.h"
#include "base/auto.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/try.h"
#include "history/rollback/execution/rollback_deadline.h"
#include "state/object_peek.h"

enum {
    USER_PENDING_MAX = 100,
    NAMESPACE_PENDING_MAX = 100,
    NAMESPACE_TOTAL_MAX = 1000 /* Includes ended deadlines, which are kept for a day. */
};

struct namespace_count {
    const struct object *last; /* The deadline that was counted last. */
    unsigned pending, total;
};

/* Map the namespaces that the apply changes to zeroed counts. */
static enum err list_namespaces(struct exchange *exchange, struct map *counts)
{
    const struct exchange_batch *batch = exchange_batch_of(exchange);

    for (uint32_t i = 0; i < batch->count; i++) {
        const struct object_key key = rollback_scope_key(&batch->documents[i].scope);
        struct bytes name = rollback_deadline_namespace(&key);
        struct namespace_count *count;

        if (!batch->documents[i].is_changed || name.size == 0 || map_get(counts, name) != NULL) {
            continue;
        }
        count = arena_alloc(&exchange->arena, sizeof *count);
        if (count == NULL) {
            return ERR_NO_MEMORY;
        }
        *count = (struct namespace_count){0};
        TRY(map_set(counts, name, count));
    }
    return ERR_OK;
}

static struct bytes packed_text(struct bytes map, const char *key)
{
    struct pack_reader reader;

    pack_reader_init(&reader, map);
    return pack_enter(&reader, key) ? pack_read_str(&reader, OBJECT_BODY_MAX) : bytes_of(NULL, 0);
}

static void count_deadline(const struct object *deadline, const struct map *counts)
{
    const bool is_pending = rollback_deadline_is_pending(deadline);
    struct pack_reader reader;

    pack_reader_init(&reader, object_peek_value(deadline, "spec", "objects"));
    for (uint32_t left = pack_read_array(&reader, BATCH_DOCUMENTS_MAX); left > 0; left--) {
        struct bytes reference = pack_read_value(&reader);
        const struct object_key key = {.group = packed_text(reference, "group"),
            .resource = packed_text(reference, "resource"),
            .namespace = packed_text(reference, "namespace"),
            .name = packed_text(reference, "name")};
        struct bytes name = rollback_deadline_namespace(&key);
        struct namespace_count *count = name.size > 0 ? map_get(counts, name) : NULL;

        if (count != NULL && count->last != deadline) {
            count->last = deadline;
            count->pending += is_pending;
            count->total++;
        }
    }
}

static bool check_namespaces(struct exchange *exchange, const struct map *counts)
{
    uint32_t cursor = 0;
    struct bytes name;
    void *value;

    while (map_next(counts, &cursor, &name, &value)) {
        const struct namespace_count *count = value;

        if (count->pending >= NAMESPACE_PENDING_MAX || count->total >= NAMESPACE_TOTAL_MAX) {
            return exchange_reject(exchange, 403, "Forbidden",
                "nothing was changed: namespace %.*s has %u pending and %u ended "
                "RollbackDeadlines; a namespace can have at most %d pending ones, "
                "and %d in all",
                TEXT_OF(name), count->pending, count->total - count->pending, NAMESPACE_PENDING_MAX,
                NAMESPACE_TOTAL_MAX);
        }
    }
    return true;
}

bool exchange_batch_check_limits(struct exchange *exchange)
{
    AUTO(map_deinit) struct map counts = {0};
    uint8_t seed[SIPHASH_KEY_SIZE];
    const struct object *object;
    struct view_list list;
    unsigned own = 0;
    enum err err;

    env_random(exchange->shared->env, seed, sizeof seed);
    map_init(&counts, seed, BATCH_DOCUMENTS_MAX);
    err = list_namespaces(exchange, &counts);
    if (err != ERR_OK) {
        exchange_rollback_fail(exchange, err);
        return false;
    }
    rollback_deadline_list(exchange->view, &list);
    while ((object = view_list_next(&list)) != NULL) {
        own += rollback_deadline_is_pending(object) &&
               rollback_deadline_is_by(object, exchange->actor.user);
        count_deadline(object, &counts);
    }
    if (own >= USER_PENDING_MAX) {
        return exchange_reject(exchange, 403, "Forbidden",
            "nothing was changed: a user can have at most %d pending RollbackDeadlines",
            USER_PENDING_MAX);
    }
    return check_namespaces(exchange, &counts);
}
