/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/reconcile.h"

#include "base/auto.h"
#include "base/check.h"
#include "controllers/controller_user.h"
#include "state/command.h"
#include "writer/webhook/webhook_cache.h"

enum { SALT_SIZE = 16, BODY_MAX = COMMAND_SIZE_MAX + SALT_SIZE };

static void on_chance_wanted(void *data, void *base, size_t size)
{
    seeded_random_fill(data, base, size);
}

static enum err command(struct reconcile *reconcile, uint32_t first, uint32_t count, uint32_t place)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};
    struct controller_user user;
    const struct writing_source source = {.view = reconcile->input.view,
        .now_ms = reconcile->input.now_ms,
        .on_chance_wanted = on_chance_wanted,
        .data = &reconcile->seeded_random,
        .arena = reconcile->input.arena,
        .caller = controller_user_init(&user, reconcile->reactor->name),
        .report = &reconcile->report,
        .webhook_cache = reconcile->webhook_cache};
    enum err err;

    reconcile->report = (struct admission_report){0};
    /* What is decided after a refusal also depends on the results that led to it. */
    if (reconcile->webhook_cache != NULL && !reconcile->is_refused) {
        webhook_cache_clear_used(reconcile->webhook_cache);
    }
    seeded_random_begin(&reconcile->seeded_random, reconcile->seed, 1 + place);
    err = decision_encode(
        &source, &reconcile->reaction->decisions[first], count, &body, &reconcile->refusal);
    return reconcile->on_command(reconcile->data, place, err, &body);
}

/* Each decision by itself: one that cannot be carried out does not keep the others from it. */
static enum err command_each(struct reconcile *reconcile)
{
    const struct reaction *reaction = reconcile->reaction;
    struct arena_mark mark = arena_mark(reconcile->input.arena);
    enum err first_err = ERR_OK;

    for (uint32_t i = 0, first = 0; i < reaction->decisions_count; i++) {
        enum err err;

        if (reaction->decisions[i].is_joined) {
            continue; /* The next one takes it along. */
        }
        reconcile->refusal = (struct decision_refusal){0};
        err = command(reconcile, first, i + 1 - first, i + 1);
        arena_release(reconcile->input.arena, mark);
        first_err = first_err == ERR_OK ? err : first_err;
        first = i + 1;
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
    if (err != ERR_OK) {
        return err;
    }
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
