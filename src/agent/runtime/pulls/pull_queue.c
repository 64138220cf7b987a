/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/pulls/pull_queue.h"

#include <string.h>

static void restart_clock(struct queued_pull *pull, uint64_t now_ms)
{
    pull->since_ms = now_ms;
    pull->report_ms = now_ms + PULL_QUEUE_SLOW_MS;
}

void pull_queue_add(
    struct pull_queue *queue, struct queued_pull *pull, const char *reference, uint64_t now_ms)
{
    pull->reference = reference;
    restart_clock(pull, now_ms);
    list_push_back(&queue->waiting, &pull->link);
}

/* The replicas of one slow image must not take all slots. Returns PULL_QUEUE_SLOTS for none. */
static size_t find_slot(const struct pull_queue *queue, const char *reference, uint64_t now_ms)
{
    size_t slot = PULL_QUEUE_SLOTS, recent = 0, same = 0;

    for (size_t i = 0; i < PULL_QUEUE_SLOTS; i++) {
        const struct queued_pull *other = queue->running[i];

        if (other == NULL) {
            slot = i < slot ? i : slot;
        } else {
            recent += !pull_queue_is_delayed(other, now_ms);
            same += strcmp(other->reference, reference) == 0;
        }
    }
    return recent < PULL_QUEUE_PARALLEL && same < PULL_QUEUE_PARALLEL ? slot : PULL_QUEUE_SLOTS;
}

struct queued_pull *pull_queue_start(struct pull_queue *queue, uint64_t now_ms)
{
    for (struct list *link = queue->waiting.next; link != &queue->waiting; link = link->next) {
        struct queued_pull *pull = LIST_ITEM(link, struct queued_pull, link);

        pull->slot = find_slot(queue, pull->reference, now_ms);
        if (pull->slot < PULL_QUEUE_SLOTS) {
            list_remove(link);
            queue->running[pull->slot] = pull;
            restart_clock(pull, now_ms);
            return pull;
        }
    }
    return NULL;
}

bool pull_queue_is_delayed(const struct queued_pull *pull, uint64_t now_ms)
{
    return now_ms - pull->since_ms >= PULL_QUEUE_SLOW_MS;
}

bool pull_queue_take_report(struct queued_pull *pull, uint64_t now_ms)
{
    if (now_ms < pull->report_ms) {
        return false;
    }
    pull->report_ms = now_ms + PULL_QUEUE_REPORT_MS;
    return true;
}
