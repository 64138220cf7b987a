/* SPDX-License-Identifier: Apache-2.0 */
#include "api/slow/exchange_turn.h"

#include <stdlib.h>

#include "api/exchange_impl.h"
#include "api/health/exchange_activity.h"
#include "base/check.h"

struct exchange_turns {
    struct exchange_shared *shared;
    struct list users; /* Each user's first request, in round-robin order. */
    struct env_job job;
    const struct exchange *current; /* The running request; never dereferenced. */
    bool is_posted;
};

static struct exchange_turn *turn_of(struct list *link)
{
    return LIST_ITEM(link, struct exchange_turn, link);
}

static struct exchange_turn *find_first(const struct exchange_turns *turns, struct bytes user)
{
    for (struct list *link = turns->users.next; link != &turns->users; link = link->next) {
        if (bytes_are_equal(turn_of(link)->user, user)) {
            return turn_of(link);
        }
    }
    return NULL;
}

static void post(struct exchange_turns *turns)
{
    if (!turns->is_posted && !list_is_empty(&turns->users)) {
        turns->is_posted = true;
        env_post(turns->shared->env, &turns->job);
    }
}

/* The user's next request goes behind those of all other users. */
static struct exchange *take_next(struct exchange_turns *turns)
{
    struct exchange_turn *first = turn_of(list_pop_front(&turns->users));
    struct list *link = list_pop_front(&first->followers);

    if (link != NULL) {
        struct exchange_turn *next = turn_of(link);

        next->count = first->count - 1;
        list_push_back(&turns->users, link);
        while ((link = list_pop_front(&first->followers)) != NULL) {
            list_push_back(&next->followers, link);
        }
    }
    return LIST_ITEM(first, struct exchange, errand.turn);
}

static void on_due(struct env_job *job)
{
    struct exchange_turns *turns = LIST_ITEM(job, struct exchange_turns, job);
    struct exchange *exchange = take_next(turns);

    /* No check for an abandoned request is needed: an offloaded request is destroyed only after it
     * has responded. */
    exchange->is_waiting = false;
    turns->shared->waiting--;
    turns->current = exchange;
    exchange_activity_run(exchange, exchange->on_step);
    turns->current = NULL;
    turns->is_posted = false;
    post(turns);
}

bool exchange_turn_enter(struct exchange *exchange, struct bytes user)
{
    const struct exchange_turn *first =
        exchange->is_twin ? find_first(exchange->shared->turns, user) : NULL;

    exchange->errand.turn.user = user;
    return first == NULL || first->count < EXCHANGE_TURN_WAITING_MAX;
}

void exchange_turn_take(struct exchange *exchange, void (*on_step)(struct exchange *exchange))
{
    struct exchange_turns *turns = exchange->shared->turns;
    struct exchange_turn *turn = &exchange->errand.turn, *first;

    if (!exchange->is_twin || turns->current == exchange) {
        on_step(exchange);
        return;
    }
    turn->count = 1;
    list_init(&turn->followers);
    first = find_first(turns, turn->user);
    if (first != NULL) {
        first->count++;
    }
    list_push_back(first != NULL ? &first->followers : &turns->users, &turn->link);
    exchange->on_step = on_step;
    exchange->is_waiting = true;
    exchange->shared->waiting++;
    post(turns);
}

void exchange_turns_init(struct exchange_shared *shared)
{
    struct exchange_turns *turns = calloc(1, sizeof *turns);

    CHECK(turns != NULL);
    turns->shared = shared;
    turns->job.on_done = on_due;
    list_init(&turns->users);
    shared->turns = turns;
}

void exchange_turns_deinit(struct exchange_shared *shared)
{
    CHECK(list_is_empty(&shared->turns->users));
    free(shared->turns);
    shared->turns = NULL;
}
