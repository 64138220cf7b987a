/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds created containers back until the pod's NetworkPolicies are in force. Creating a container
 * runs none of its code.
 */
#include "agent/pod_worker_impl.h"

#include <stdio.h>

#include "agent/c_string.h"
#include "agent/network/isolation/pod_isolation.h"
#include "base/check.h"

enum { WARNING_FIRST_MS = 5000, WARNING_EVERY_MS = 60000 };

/* A pod that is stopping starts no container, so it need not wait. */
static const char *wait_reason(const struct pod_worker *worker)
{
    if (worker->shared.isolation == NULL || worker->copy->spec.is_host_network ||
        worker->life.stage != POD_RUNNING) {
        return NULL;
    }
    return pod_isolation_wait_reason(worker->shared.isolation, worker->uid);
}

static void on_warning_due(void *data)
{
    const char *reason = wait_reason(data);
    char message[POD_MESSAGE_MAX];

    if (reason != NULL) {
        (void)snprintf(message, sizeof message,
            "Containers wait until NetworkPolicies are in force: %s", reason);
        pod_worker_tell(data, true, "NetworkNotReady", message);
    }
}

bool pod_worker_hold_container(struct pod_call *call, const struct pod_input *created)
{
    struct pod_worker *worker = call->worker;
    struct process_user *user;

    if (wait_reason(worker) == NULL) {
        return false;
    }
    arena_reset(&call->arena);
    call->held = arena_alloc(&call->arena, sizeof *call->held);
    user = arena_alloc(&call->arena, sizeof *user);
    CHECK(call->held != NULL);
    CHECK(user != NULL);
    *user = created->user != NULL ? *created->user : (struct process_user){0};
    *call->held = *created;
    call->held->user = user;
    call->held->id = c_string_of(&call->arena, bytes_of_string(created->id));
    env_timer_destroy(&call->patience);
    if (env_timer_create(worker->shared.env, on_warning_due, worker, &call->patience) == ERR_OK) {
        env_timer_start(call->patience, WARNING_FIRST_MS, WARNING_EVERY_MS);
    }
    return true;
}

void pod_worker_release_containers(struct pod_worker *worker)
{
    for (struct list *link = worker->calls.next; link != &worker->calls; link = link->next) {
        struct pod_call *call = LIST_ITEM(link, struct pod_call, link);

        if (call->held != NULL && !call->is_done && wait_reason(worker) == NULL) {
            call->is_done = true;
            pod_worker_step(worker, call->held);
        }
    }
}

void pod_worker_isolated(struct pod_worker *worker)
{
    for (struct list *link = worker->calls.next; link != &worker->calls; link = link->next) {
        if (LIST_ITEM(link, struct pod_call, link)->held != NULL) {
            pod_worker_wake(worker);
        }
    }
}
