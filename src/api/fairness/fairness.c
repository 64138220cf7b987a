/* SPDX-License-Identifier: Apache-2.0 */
#include "api/fairness/fairness.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"

/* The exempt level has no shares by default, so EXEMPT_WEIGHT sets its part of the time slices. */
enum { PERCENT = 100, EXEMPT_WEIGHT = 100 };

/* A fixed hash seed is safe: only administrators name levels, and queue numbers come from a keyed
 * hash. */
static const uint8_t seed[SIPHASH_KEY_SIZE] = {0};

struct fairness_queue {
    struct list link; /* In fairness_level.active. */
    struct list tickets;
    uint32_t length;
    uint32_t number;
};

static struct fairness_level *level_of(struct list *link)
{
    return LIST_ITEM(link, struct fairness_level, link);
}

static struct fairness_ticket *first_of(struct list *queue_link)
{
    struct fairness_queue *queue = LIST_ITEM(queue_link, struct fairness_queue, link);

    return LIST_ITEM(queue->tickets.next, struct fairness_ticket, link);
}

/* -- Levels ------------------------------------------------------------------------------------ */

void fairness_init(struct fairness *fairness)
{
    *fairness = (struct fairness){0};
    list_init(&fairness->levels);
    map_init(&fairness->by_name, seed, MAP_COUNT_MAX);
}

void fairness_deinit(struct fairness *fairness)
{
    fairness_begin_levels(fairness);
    fairness_end_levels(fairness);
    CHECK(list_is_empty(&fairness->levels));
    map_deinit(&fairness->by_name);
}

void fairness_begin_levels(struct fairness *fairness)
{
    for (struct list *link = fairness->levels.next; link != &fairness->levels; link = link->next) {
        level_of(link)->is_removed = true;
    }
}

static struct fairness_level *add_level(struct fairness *fairness, struct bytes name)
{
    struct fairness_level *level = calloc(1, sizeof *level);

    CHECK(level != NULL);
    (void)snprintf(level->name, sizeof level->name, "%.*s", TEXT_OF(name));
    map_init(&level->queues, seed, MAP_COUNT_MAX);
    list_init(&level->active);
    list_init(&level->paused);
    if (map_set(&fairness->by_name, bytes_of_string(level->name), level) != ERR_OK) {
        free(level);
        return NULL;
    }
    list_push_back(&fairness->levels, &level->link);
    return level;
}

struct fairness_level *fairness_set_level(
    struct fairness *fairness, struct bytes name, const struct fairness_limits *limits)
{
    struct fairness_level *level = map_get(&fairness->by_name, name);

    if (level == NULL) {
        level = add_level(fairness, name);
    }
    if (level != NULL) {
        level->limits = *limits;
        level->is_removed = false;
    }
    return level;
}

void fairness_end_levels(struct fairness *fairness)
{
    uint64_t shares = 0;
    struct list *next;

    for (struct list *link = fairness->levels.next; link != &fairness->levels; link = link->next) {
        shares += level_of(link)->is_removed ? 0 : level_of(link)->limits.shares;
    }
    for (struct list *link = fairness->levels.next; link != &fairness->levels; link = next) {
        struct fairness_level *level = level_of(link);

        next = link->next;
        if (!level->is_removed) {
            level->nominal =
                shares == 0
                    ? 0
                    : (uint32_t)(((uint64_t)FAIRNESS_SEATS * level->limits.shares + shares - 1) /
                                 shares);
        } else if (level->tickets == 0) {
            list_remove(link);
            (void)map_remove(&fairness->by_name, bytes_of_string(level->name));
            map_deinit(&level->queues);
            free(level);
        }
    }
}

/* -- Seats ------------------------------------------------------------------------------------- */

static int64_t percent_of(uint32_t seats, int64_t percent)
{
    return (seats * percent + PERCENT / 2) / PERCENT;
}

/* Return the idle seats that other levels can lend, minus the seats already borrowed. */
static int64_t spare_seats(const struct fairness *fairness, const struct fairness_level *borrower)
{
    int64_t spare = 0;

    for (struct list *link = fairness->levels.next; link != &fairness->levels; link = link->next) {
        const struct fairness_level *level = level_of(link);
        int64_t idle = (int64_t)level->nominal - level->occupied;
        int64_t lendable = percent_of(level->nominal, level->limits.lendable_percent);

        if (idle < 0 && !level->limits.is_exempt) {
            spare += idle;
        } else if (idle > 0 && level != borrower && !level->is_removed &&
                   list_is_empty(&level->active)) {
            spare += idle < lendable ? idle : lendable;
        }
    }
    return spare;
}

/* A level can always use its nominal seats, even while they are lent. Borrowers return the seats as
 * their requests end. */
static bool has_seats(
    const struct fairness *fairness, const struct fairness_level *level, uint32_t seats)
{
    int64_t borrowed = (int64_t)level->occupied + seats - level->nominal;
    int64_t percent = level->limits.borrowing_percent;

    if (level->limits.is_exempt || borrowed <= 0 || (level->occupied == 0 && level->nominal > 0)) {
        return true;
    }
    return (percent < 0 || borrowed <= percent_of(level->nominal, percent)) &&
           (borrowed < seats ? borrowed : seats) <= spare_seats(fairness, level);
}

static void seat(struct fairness_ticket *ticket)
{
    ticket->phase = FAIRNESS_RUNNING;
    ticket->level->occupied += ticket->seats;
}

/* -- Queues ------------------------------------------------------------------------------------ */

/* Shuffle sharding: derive `hand_size` distinct queues from the flow's hash, and return the number
 * of the shortest. `out_queue` gets that queue, or NULL if it is empty. */
static uint32_t choose_queue(
    const struct fairness_level *level, uint64_t flow, struct fairness_queue **out_queue)
{
    const struct fairness_limits *limits = &level->limits;
    uint32_t hand[FAIRNESS_HAND_MAX]; /* The queue numbers chosen so far, ascending. */

    *out_queue = NULL;
    for (uint32_t i = 0; i < limits->hand_size && i < limits->queues && i < FAIRNESS_HAND_MAX;
         i++) {
        uint32_t number = (uint32_t)(flow % (limits->queues - i)), index = 0;
        struct fairness_queue *queue;

        flow /= limits->queues - i;
        for (; index < i && hand[index] <= number; index++) {
            number++;
        }
        memmove(&hand[index + 1], &hand[index], (i - index) * sizeof *hand);
        hand[index] = number;
        queue = map_get(&level->queues, bytes_of(&number, sizeof number));
        if (queue == NULL) {
            *out_queue = NULL;
            return number;
        }
        if (*out_queue == NULL || queue->length < (*out_queue)->length) {
            *out_queue = queue;
        }
    }
    return *out_queue != NULL ? (*out_queue)->number : 0;
}

/* NULL if memory runs out. */
static struct fairness_queue *add_queue(struct fairness_level *level, uint32_t number)
{
    struct fairness_queue *queue = calloc(1, sizeof *queue);

    CHECK(queue != NULL);
    queue->number = number;
    list_init(&queue->tickets);
    if (map_set(&level->queues, bytes_of(&queue->number, sizeof number), queue) != ERR_OK) {
        free(queue);
        return NULL;
    }
    list_push_back(&level->active, &queue->link);
    return queue;
}

static void enqueue(struct fairness *fairness, struct fairness_ticket *ticket)
{
    struct fairness_level *level = ticket->level;
    struct fairness_queue *queue;
    uint32_t number = choose_queue(level, ticket->flow, &queue);

    if (queue == NULL) {
        queue = add_queue(level, number);
    }
    if (queue != NULL && (queue->length == 0 || queue->length < level->limits.queue_length_max)) {
        list_push_back(&queue->tickets, &ticket->link);
        queue->length++;
        fairness->queued++;
        ticket->queue = queue;
        ticket->phase = FAIRNESS_QUEUED;
    }
}

static void dequeue(struct fairness *fairness, struct fairness_ticket *ticket)
{
    struct fairness_queue *queue = ticket->queue;

    list_remove(&ticket->link);
    ticket->queue = NULL;
    fairness->queued--;
    if (--queue->length == 0) {
        list_remove(&queue->link);
        (void)map_remove(&ticket->level->queues, bytes_of(&queue->number, sizeof queue->number));
        free(queue);
    }
}

enum fairness_phase fairness_enter(
    struct fairness *fairness, struct fairness_level *level, struct fairness_ticket *ticket)
{
    CHECK(ticket->level == NULL);
    ticket->level = level;
    level->tickets++;
    if (ticket->seats > 1 && ticket->seats > level->nominal) {
        ticket->seats = level->nominal > 0 ? level->nominal : 1;
    }
    if (ticket->seats == 0 ||
        (list_is_empty(&level->active) && has_seats(fairness, level, ticket->seats))) {
        seat(ticket);
    } else if (level->limits.queues > 0) {
        enqueue(fairness, ticket);
    }
    return ticket->phase;
}

struct fairness_ticket *fairness_next(struct fairness *fairness)
{
    for (struct list *link = fairness->levels.next;
         fairness->queued > 0 && link != &fairness->levels; link = link->next) {
        struct fairness_level *level = level_of(link);
        struct fairness_ticket *ticket =
            list_is_empty(&level->active) ? NULL : first_of(level->active.next);

        if (ticket != NULL && has_seats(fairness, level, ticket->seats)) {
            /* Round robin: among the queues, and among the levels that borrow. */
            list_push_back(&level->active, list_pop_front(&level->active));
            list_remove(link);
            list_push_back(&fairness->levels, link);
            dequeue(fairness, ticket);
            seat(ticket);
            return ticket;
        }
    }
    return NULL;
}

struct fairness_ticket *fairness_oldest(const struct fairness *fairness, uint64_t before_ns)
{
    for (struct list *link = fairness->levels.next; link != &fairness->levels; link = link->next) {
        const struct list *active = &level_of(link)->active;

        for (struct list *queue = active->next; queue != active; queue = queue->next) {
            if (first_of(queue)->arrived_ns < before_ns) {
                return first_of(queue);
            }
        }
    }
    return NULL;
}

void fairness_release(struct fairness *fairness, struct fairness_ticket *ticket)
{
    if (ticket->phase == FAIRNESS_QUEUED) {
        dequeue(fairness, ticket);
    } else if (ticket->phase == FAIRNESS_RUNNING) {
        ticket->level->occupied -= ticket->seats;
    }
    ticket->phase = FAIRNESS_IDLE;
}

void fairness_leave(struct fairness_ticket *ticket)
{
    CHECK(ticket->phase == FAIRNESS_IDLE);
    if (ticket->level != NULL) {
        ticket->level->tickets--;
        ticket->level = NULL;
    }
}

/* -- Time slices ------------------------------------------------------------------------------- */

/* Raise the level's work counter to that of the last resumed level, so that idle time does not earn
 * it extra time slices. */
static void catch_up(const struct fairness *fairness, struct fairness_level *level)
{
    level->work = level->work > fairness->work ? level->work : fairness->work;
}

void fairness_charge(const struct fairness *fairness, struct fairness_ticket *ticket, uint64_t work)
{
    struct fairness_level *level = ticket->level;
    uint32_t weight = level->limits.is_exempt ? EXEMPT_WEIGHT : level->limits.shares;

    catch_up(fairness, level);
    level->work += work / (weight > 0 ? weight : 1) + 1;
}

void fairness_pause(struct fairness *fairness, struct fairness_ticket *ticket)
{
    CHECK(ticket->level != NULL);
    CHECK(ticket->phase != FAIRNESS_QUEUED);
    catch_up(fairness, ticket->level);
    list_push_back(&ticket->level->paused, &ticket->link);
    fairness->paused++;
}

struct fairness_ticket *fairness_resume(struct fairness *fairness)
{
    struct fairness_level *best = NULL;

    for (struct list *link = fairness->levels.next; link != &fairness->levels; link = link->next) {
        struct fairness_level *level = level_of(link);

        if (!list_is_empty(&level->paused) && (best == NULL || level->work < best->work)) {
            best = level;
        }
    }
    if (best == NULL) {
        return NULL;
    }
    fairness->paused--;
    fairness->work = best->work;
    return LIST_ITEM(list_pop_front(&best->paused), struct fairness_ticket, link);
}
