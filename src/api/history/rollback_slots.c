/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/rollback_slots.h"

/* Running slots are at the front of the list, and waiting ones follow in the order of their turn.
 */

static struct rollback_slot *slot_of(struct list *link)
{
    return LIST_ITEM(link, struct rollback_slot, link);
}

static bool can_run(const struct list *slots, struct bytes queue)
{
    unsigned all = 0, own = 0;

    for (struct list *link = slots->next;
         link != slots && slot_of(link)->state == ROLLBACK_SLOT_RUNNING; link = link->next) {
        all++;
        own += bytes_are_equal(slot_of(link)->queue, queue) ? 1 : 0;
    }
    return all < ROLLBACK_RUNNING_MAX && own < ROLLBACK_QUEUE_RUNNING_MAX;
}

static bool waits_in(const struct rollback_slot *slot, struct bytes queue)
{
    return slot->state == ROLLBACK_SLOT_WAITING && bytes_are_equal(slot->queue, queue);
}

void rollback_slot_take(struct list *slots, struct rollback_slot *slot, struct bytes queue)
{
    unsigned waiting = 0;

    *slot = (struct rollback_slot){.queue = queue};
    if (can_run(slots, queue)) {
        slot->state = ROLLBACK_SLOT_RUNNING;
        list_push_front(slots, &slot->link);
        return;
    }
    for (struct list *link = slots->next; link != slots; link = link->next) {
        waiting += waits_in(slot_of(link), queue) ? 1 : 0;
    }
    if (waiting < ROLLBACK_QUEUE_WAITING_MAX) {
        slot->state = ROLLBACK_SLOT_WAITING;
        list_push_back(slots, &slot->link);
    }
}

/* Move the waiting slots of `queue` to the end of the list, so that other users run first. */
static void move_to_back(struct list *slots, struct bytes queue)
{
    struct list moved, *next;

    list_init(&moved);
    for (struct list *link = slots->next; link != slots; link = next) {
        next = link->next;
        if (waits_in(slot_of(link), queue)) {
            list_remove(link);
            list_push_back(&moved, link);
        }
    }
    while (!list_is_empty(&moved)) {
        list_push_back(slots, list_pop_front(&moved));
    }
}

struct rollback_slot *rollback_slot_release(struct list *slots, struct rollback_slot *slot)
{
    enum rollback_slot_state state = slot->state;

    if (state != ROLLBACK_SLOT_NONE) {
        list_remove(&slot->link);
        slot->state = ROLLBACK_SLOT_NONE;
    }
    if (state != ROLLBACK_SLOT_RUNNING) {
        return NULL;
    }
    move_to_back(slots, slot->queue);
    for (struct list *link = slots->next; link != slots; link = link->next) {
        struct rollback_slot *next = slot_of(link);

        if (next->state == ROLLBACK_SLOT_WAITING && can_run(slots, next->queue)) {
            list_remove(link);
            list_push_front(slots, link);
            next->state = ROLLBACK_SLOT_RUNNING;
            return next;
        }
    }
    return NULL;
}
