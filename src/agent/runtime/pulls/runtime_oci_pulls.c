/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the pulls that pull_queue.h admits, and reports those that are delayed. */
#include "agent/runtime/runtime_oci_impl.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/beacon.h"

enum { CHECK_MS = 1000, MINUTE_MS = 60000 };

static void start_pulls(struct oci *oci)
{
    struct queued_pull *pull;

    while ((pull = pull_queue_start(&oci->pull_queue, env_now_ms(oci->env))) != NULL) {
        env_worker_submit(oci->pulls[pull->slot], &LIST_ITEM(pull, struct call, queued)->job);
    }
}

static size_t count_running(const struct oci *oci)
{
    size_t count = 0;

    for (size_t i = 0; i < PULL_QUEUE_SLOTS; i++) {
        count += oci->pull_queue.running[i] != NULL;
    }
    return count;
}

/* Returns whether the pull is delayed. The message names no other image, which may be private. */
static bool report_delay(struct call *call, bool is_waiting)
{
    const uint64_t now_ms = env_now_ms(call->oci->env);
    const uint64_t minutes = (now_ms - call->queued.since_ms) / MINUTE_MS;
    char message[ERROR_TEXT_MAX];

    if (call->image.on_pull_delayed != NULL && pull_queue_take_report(&call->queued, now_ms)) {
        if (is_waiting) {
            (void)snprintf(message, sizeof message,
                "The pull of image \"%.256s\" has waited for %" PRIu64
                " min behind %zu other pulls of the node",
                call->queued.reference, minutes, count_running(call->oci));
        } else {
            (void)snprintf(message, sizeof message,
                "The pull of image \"%.256s\" has not finished after %" PRIu64
                " min: the image is large, or the registry or the node's disk is slow",
                call->queued.reference, minutes);
        }
        call->image.on_pull_delayed(call->data, is_waiting, message);
    }
    return pull_queue_is_delayed(&call->queued, now_ms);
}

/* A cancelled pull needs no slot to end. */
static void cancel_waiting(struct call *call)
{
    list_remove(&call->queued.link);
    (void)error_set(&call->error, ERR_CANCELED, "the pull was cancelled");
    env_worker_submit(call->oci->images, &call->job);
}

void runtime_oci_on_pull_timer(void *data)
{
    struct oci *oci = data;
    struct pull_queue *queue = &oci->pull_queue;

    start_pulls(oci);
    oci->runtime.slow_pulls = oci->runtime.waiting_pulls = 0;
    for (size_t i = 0; i < PULL_QUEUE_SLOTS; i++) {
        if (queue->running[i] != NULL) {
            oci->runtime.slow_pulls +=
                report_delay(LIST_ITEM(queue->running[i], struct call, queued), false);
        }
    }
    for (struct list *link = queue->waiting.next; link != &queue->waiting;) {
        struct call *call = LIST_ITEM(link, struct call, queued.link);

        link = link->next;
        if (call->image.stop != NULL && beacon_see(call->image.stop) != 0) {
            cancel_waiting(call);
        } else {
            oci->runtime.waiting_pulls += report_delay(call, true);
        }
    }
    if (count_running(oci) == 0) {
        env_timer_stop(oci->pull_timer);
    }
}

void runtime_oci_queue_pull(struct call *call)
{
    struct oci *oci = call->oci;

    if (count_running(oci) == 0) {
        env_timer_start(oci->pull_timer, CHECK_MS, CHECK_MS);
    }
    pull_queue_add(&oci->pull_queue, &call->queued,
        call->error.code == ERR_OK ? call->image.reference : "", env_now_ms(oci->env));
    start_pulls(oci);
}

void runtime_oci_end_pull(struct call *call)
{
    struct pull_queue *queue = &call->oci->pull_queue;

    for (size_t i = 0; i < PULL_QUEUE_SLOTS; i++) {
        if (queue->running[i] == &call->queued) {
            queue->running[i] = NULL;
        }
    }
    start_pulls(call->oci);
}
