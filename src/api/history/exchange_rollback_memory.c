/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a rollback within the memory budget (base/memory_budget.h). */
#include "api/history/exchange_rollback_impl.h"

#include "api/errors/exchange_errors.h"
#include "api/limits/limit_failure.h"
#include "schema/builtin.h"

enum {
    /* The arena has the documents and operations. Their encoded and compressed forms take less than
     * as much again. */
    ARENA_FACTOR = 2,
    MESSAGE_ROOM = 1 << 20,
    OTHERS_SHARE = 4 /* Cached past states may keep this part of the budget. */
};

bool exchange_rollback_has_budget(const struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;

    return rollback->batch == NULL && rollback->on_planned == NULL;
}

/* What the user holds, and what only the budget knows of this rollback. */
static size_t own_size(const struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;

    return memory_user_size(exchange->memory.user) + rollback->held + rollback->simulated.held +
           rollback->decrypted.held;
}

void exchange_rollback_limit_memory(struct exchange *exchange)
{
    struct arena *arena = &exchange->arena;
    size_t room;

    memory_budget_hold(&exchange->past.back.rollback->held, 0);
    exchange_note_held(exchange);
    room = memory_budget_room(own_size(exchange)) / ARENA_FACTOR;
    if (exchange_rollback_has_budget(exchange) && room < arena->size_max - arena->size) {
        arena->size_max = arena->size + room;
    }
}

bool exchange_rollback_hold_memory(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    size_t size = (ARENA_FACTOR - 1) * exchange->arena.size, current = 0, shown = 0;

    /* The response has the current values of the restored fields. */
    for (uint32_t i = 0; i < rollback->plan.count; i++) {
        const struct rollback_step *step = &rollback->plan.steps[i];

        if (step->verb == ROLLBACK_RESTORE && step->kind->builtin != KIND_SECRET) {
            current += object_body(step->now).size;
            shown += object_body(step->now).size +
                     (step->then != NULL ? object_body(step->then).size : 0);
        }
    }
    rollback->is_brief |= rollback->batch == NULL && shown > ROLLBACK_SHOWN_MAX;
    size += rollback->is_brief ? 0 : current;
    exchange_note_held(exchange); /* This counts the arena itself. */
    memory_budget_hold(&rollback->held, size);
    if (exchange_rollback_has_budget(exchange) &&
        memory_budget_pressure(own_size(exchange)) == MEMORY_SPENT) {
        exchange_rollback_fail_memory(exchange);
        return false;
    }
    return true;
}

static size_t size_of_state(const struct view *view)
{
    return view == NULL
               ? 0
               : (size_t)(view_map(view)->size + view_map(view)->count * object_overhead());
}

void exchange_rollback_fail_memory(struct exchange *exchange)
{
    const struct exchange_back *back = &exchange->past.back;
    size_t own = exchange->memory.held + back->rollback->held + back->rollback->simulated.held +
                 back->rollback->decrypted.held + size_of_state(back->then) +
                 size_of_state(back->after);
    size_t limit_mib = exchange->arena.size_max >> 20;

    exchange->arena.size_max += MESSAGE_ROOM;
    if (memory_budget_used() > own + memory_budget_size() / OTHERS_SHARE) {
        exchange_fail(exchange, limit_failure_history(&exchange->arena, ERR_TOO_MANY));
        return;
    }
    exchange_reject(exchange, 413, "RequestEntityTooLarge",
        "nothing was changed: the plan is too large (limits: %u objects, and %zu MiB of memory on "
        "this server); roll back one namespace or some objects at a time",
        ROLLBACK_STEPS_MAX, limit_mib);
}
