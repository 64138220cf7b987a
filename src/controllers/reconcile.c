/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/reconcile.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/meter.h"
#include "base/try.h"
#include "controllers/controller_user.h"
#include "state/command.h"
#include "writer/rbac/rbac_cache.h"
#include "writer/webhook/webhook_cache.h"

enum { SALT_SIZE = 16, BODY_MAX = COMMAND_SIZE_MAX + SALT_SIZE };

static void on_chance_wanted(void *data, void *base, size_t size)
{
    seeded_random_fill(&((struct reconcile *)data)->seeded_random, base, size);
}

static bool is_allowed(void *data, const struct rbac_user *user, const struct rbac_action *action)
{
    struct reconcile *reconcile = data;
    const struct rbac *rbac = rbac_cache_get(reconcile->rbac_cache, reconcile->input.view);

    reconcile->lacks_rbac = reconcile->lacks_rbac || rbac == NULL;
    return rbac != NULL && rbac_allows(rbac, user, action);
}

static enum err encode(struct reconcile *reconcile, uint32_t first, uint32_t count, uint32_t place,
    struct buffer *out_body)
{
    struct controller_user user;
    struct writing_source source = {.view = reconcile->input.view,
        .now_ms = reconcile->input.now_ms,
        .on_chance_wanted = on_chance_wanted,
        .data = reconcile,
        .arena = reconcile->input.arena,
        .caller = controller_user_of(&user, reconcile->reactor),
        .report = &reconcile->report,
        .webhook_cache = reconcile->webhook_cache,
        .decrypter = reconcile->decrypter,
        .meter = reconcile->meter,
        .memo = reconcile->memo};
    enum err err = ERR_OK;

    source.caller.is_allowed = reconcile->rbac_cache != NULL ? is_allowed : NULL;
    reconcile->lacks_rbac = false;
    reconcile->first_place = place == 0 ? 0 : first + 1;
    reconcile->report = (struct admission_report){0};
    /* Decisions after a denial depend on the webhook results that caused it, so keep those marked
     * as used. */
    if (reconcile->webhook_cache != NULL && !reconcile->is_refused) {
        webhook_cache_clear_used(reconcile->webhook_cache);
    }
    seeded_random_begin(&reconcile->seeded_random, reconcile->seed, 1 + place);
    if (!meter_is_stopped(reconcile->meter)) {
        err = decision_encode(
            &source, &reconcile->reaction->decisions[first], count, out_body, &reconcile->refusal);
    }
    if (meter_is_stopped(reconcile->meter)) {
        reconcile->refusal = (struct decision_refusal){0};
        return ERR_PENDING;
    }
    if (reconcile->lacks_rbac) {
        reconcile->refusal = (struct decision_refusal){0};
        return ERR_NO_MEMORY;
    }
    return err;
}

static enum err command(struct reconcile *reconcile, uint32_t first, uint32_t count, uint32_t place)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};
    enum err err = encode(reconcile, first, count, place, &body);

    return reconcile->on_command(reconcile->data, place, err, &body);
}

/* How many decisions from `first` on may share a command. */
static uint32_t batch_size(const struct reaction *reaction, uint32_t first)
{
    const struct decision *decisions = reaction->decisions + first;
    uint32_t count = 0;

    while (count < RECONCILE_BATCH_MAX && first + count < reaction->decisions_count &&
           decisions[count].can_batch && !decisions[count].is_joined &&
           decisions[count].outcome == decisions[0].outcome) {
        count++;
    }
    return count;
}

/* Try to emit one command for `count` decisions. Returns false if they need separate commands,
 * because one of them fails or has its own policy or webhook result. */
static bool command_batch(
    struct reconcile *reconcile, uint32_t first, uint32_t count, enum err *out_err)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};
    const struct webhook_cache *cache = reconcile->webhook_cache;

    if (encode(reconcile, first, count, first + count, &body) != ERR_OK ||
        (cache != NULL && cache->first_used != NULL) || reconcile->report.first_mutation != NULL ||
        reconcile->report.annotations.type != DOC_NULL) {
        return false;
    }
    *out_err = reconcile->on_command(reconcile->data, first + count, ERR_OK, &body);
    return true;
}

/* Emit one command per decision or batch. If one fails, the others are still emitted, and the first
 * error is returned. */
static enum err command_each(struct reconcile *reconcile)
{
    const struct reaction *reaction = reconcile->reaction;
    struct arena_mark mark = arena_mark(reconcile->input.arena);
    enum err first_err = ERR_OK;
    uint32_t single_until = 0; /* Decisions before this index could not be batched. */

    for (uint32_t first = 0, end; first < reaction->decisions_count; first = end) {
        uint32_t count = first < single_until ? 0 : batch_size(reaction, first);
        enum err err = ERR_OK;

        end = first + count;
        if (count >= RECONCILE_BATCH_MIN && !command_batch(reconcile, first, count, &err)) {
            single_until = end;
        }
        if (count < RECONCILE_BATCH_MIN || first < single_until) {
            end = first + 1;
            while (end < reaction->decisions_count && reaction->decisions[end - 1].is_joined) {
                end++;
            }
            reconcile->refusal = (struct decision_refusal){0};
            err = command(reconcile, first, end - first, end);
        }
        arena_release(reconcile->input.arena, mark);
        if (first_err == ERR_OK) {
            first_err = err;
        }
    }
    reconcile->refusal = (struct decision_refusal){0};
    return first_err;
}

static void clear_reaction(struct reaction *reaction)
{
    memset(reaction->decisions, 0, reaction->decisions_count * sizeof reaction->decisions[0]);
    memset(reaction->events, 0, reaction->events_count * sizeof reaction->events[0]);
    reaction->decisions_count = 0;
    reaction->events_count = 0;
    reaction->is_separate = false;
    reaction->again_ms = 0;
}

static bool creates(const struct reaction *reaction)
{
    for (uint32_t i = 0; i < reaction->decisions_count; i++) {
        if (reaction->decisions[i].kind == DECISION_CREATE) {
            return true;
        }
    }
    return false;
}

static enum err decide(struct reconcile *reconcile)
{
    struct reaction *reaction = reconcile->reaction;
    enum err err = reconcile->reactor->react(&reconcile->input, reaction);

    CHECK(reaction->decisions_count <= REACTOR_DECISIONS_MAX);
    CHECK(reaction->events_count <= REACTOR_EVENTS_MAX);
    TRY(err);
    if (reconcile->is_over_quota && !reconcile->is_refused && !reaction->is_separate &&
        creates(reaction)) {
        /* Not err_text(): this text is stored in conditions, and replay must reproduce it. */
        reconcile->refusal.why =
            bytes_of_string("the cluster state has reached its quota (--max-state-size)");
        return ERR_QUOTA;
    }
    if (reconcile->on_decided != NULL) {
        reconcile->on_decided(reconcile->data, reaction);
    }
    return reaction->is_separate ? command_each(reconcile)
                                 : command(reconcile, 0, reaction->decisions_count, 0);
}

enum err reconcile_run(struct reconcile *reconcile)
{
    struct reaction *reaction = reconcile->reaction;
    enum err err;

    seeded_random_begin(&reconcile->seeded_random, reconcile->seed, 0);
    seeded_random_fill(
        &reconcile->seeded_random, &reconcile->input.chance, sizeof reconcile->input.chance);
    reconcile->refusal = (struct decision_refusal){0};
    reconcile->is_refused = false;
    err = decide(reconcile);
    reconcile->is_refused =
        err != ERR_OK && reconcile->refusal.why.size > 0 && !reaction->is_separate;
    if (reconcile->is_refused) {
        reconcile->input.refusal = reconcile->refusal.why;
        reconcile->input.admitted = reconcile->refusal.admitted;
        clear_reaction(reaction);
        err = decide(reconcile);
    }
    reconcile->decisions_count = reaction->decisions_count;
    clear_reaction(reaction);
    return err;
}
