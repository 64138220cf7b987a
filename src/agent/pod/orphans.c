/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/orphans.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/text.h"
#include "base/trace.h"

enum { RESOURCE_LISTS = 3, UID_MAX = 37, GRACE_MS = 2000, KILLED_CODE = 137 };

/* A container that an earlier agent left. */
struct found {
    struct list link;
    struct runtime_status status;
    char image_id[256];
    char message[RUNTIME_MESSAGE_MAX];
};

/* A pod with resources left by an earlier agent. */
struct orphan {
    struct list link;
    struct orphans *orphans;
    char uid[UID_MAX];
    struct env_timer *grace;
    unsigned signals_due;
    bool has_address;
    bool is_kept; /* Only its sandbox and network are being removed. */
};

struct orphans {
    struct env *env;
    struct runtime *runtime;
    struct network *network;
    struct volumes *volumes;
    struct list found;     /* Holds struct found. */
    struct list pods;      /* Holds struct orphan. */
    struct list cleanings; /* Orphans that are being removed. */
    int lists_due;         /* Number of listings still pending. */
    unsigned failures;     /* Pods that could not be removed. */
    void (*on_listed)(void *data);
    void (*on_removed)(void *data, const char *pod_uid); /* May be NULL. */
    void *data;
};

/* -- Listing ----------------------------------------------------------------------------------- */

static struct orphan *add_orphan(struct orphans *orphans, const char *uid)
{
    struct orphan *orphan;

    for (struct list *link = orphans->pods.next; link != &orphans->pods; link = link->next) {
        if (strcmp(LIST_ITEM(link, struct orphan, link)->uid, uid) == 0) {
            return LIST_ITEM(link, struct orphan, link);
        }
    }
    orphan = calloc(1, sizeof *orphan);
    if (orphan != NULL) {
        orphan->orphans = orphans;
        snprintf(orphan->uid, sizeof orphan->uid, "%s", uid);
        list_push_back(&orphans->pods, &orphan->link);
    }
    return orphan;
}

static void end_list(struct orphans *orphans)
{
    orphans->lists_due--;
    if (orphans->lists_due == 0) {
        orphans->on_listed(orphans->data);
    }
}

/* Copy the status, whose strings are valid only during the callback. */
static void keep_status(struct found *found, const struct runtime_status *status)
{
    if (status->image_id != NULL) {
        snprintf(found->image_id, sizeof found->image_id, "%s", status->image_id);
    }
    if (status->message != NULL) {
        snprintf(found->message, sizeof found->message, "%s", status->message);
    }
    found->status = *status;
    found->status.image_id = found->image_id;
    found->status.message = found->message;
}

static void on_container_listed(void *data, const struct runtime_status *status)
{
    struct orphans *orphans = data;
    struct found *found;

    if (status == NULL) {
        end_list(orphans);
        return;
    }
    add_orphan(orphans, status->pod_uid);
    found = calloc(1, sizeof *found);
    if (found == NULL) {
        return;
    }
    keep_status(found, status);
    list_push_back(&orphans->found, &found->link);
}

static void on_network_listed(void *data, const struct network_status *status)
{
    if (status == NULL) {
        end_list(data);
    } else {
        struct orphan *orphan = add_orphan(data, status->pod_uid);

        if (orphan != NULL) {
            orphan->has_address = true;
        }
    }
}

static void on_volumes_listed(void *data, const char *pod_uid)
{
    if (pod_uid == NULL) {
        end_list(data);
    } else {
        add_orphan(data, pod_uid);
    }
}

/* -- Taking over ------------------------------------------------------------------------------- */

bool orphans_are_listed(const struct orphans *orphans)
{
    return orphans->lists_due == 0;
}

bool orphans_has(const struct orphans *orphans, struct bytes pod_uid)
{
    for (struct list *link = orphans->pods.next; link != &orphans->pods; link = link->next) {
        if (text_is(pod_uid, LIST_ITEM(link, struct orphan, link)->uid)) {
            return true;
        }
    }
    return false;
}

void orphans_hand_over(struct orphans *orphans, struct pod_worker *worker)
{
    struct list *next;

    for (struct list *link = orphans->found.next; link != &orphans->found; link = next) {
        struct found *found = LIST_ITEM(link, struct found, link);
        next = link->next;
        if (strcmp(found->status.pod_uid, pod_worker_uid(worker)) == 0) {
            pod_worker_found(worker, &found->status);
            list_remove(link);
            free(found);
        }
    }
}

void orphans_exited(struct orphans *orphans, const struct runtime_status *status)
{
    for (struct list *link = orphans->found.next; link != &orphans->found; link = link->next) {
        struct found *found = LIST_ITEM(link, struct found, link);
        if (strcmp(found->status.id, status->id) == 0 && found->status.phase != RUNTIME_EXITED) {
            keep_status(found, status);
        }
    }
}

/* -- Removing ---------------------------------------------------------------------------------- */

static void on_volumes_removed(void *data, const struct error *error)
{
    struct orphan *orphan = data;

    if (error != NULL && error->code != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot clean up orphaned pod %s: %s", orphan->uid,
            error->text);
        orphan->orphans->failures++;
    }
    list_remove(&orphan->link);
    env_timer_destroy(&orphan->grace);
    if (orphan->is_kept) {
        orphan->is_kept = false;
        list_push_back(&orphan->orphans->pods, &orphan->link);
        return;
    }
    if (orphan->orphans->on_removed != NULL) {
        orphan->orphans->on_removed(orphan->orphans->data, orphan->uid);
    }
    free(orphan);
}

static void on_network_stopped(void *data, const struct error *error)
{
    struct orphan *orphan = data;
    struct volumes *volumes = orphan->orphans->volumes;

    if (orphan->is_kept || (error != NULL && error->code != ERR_OK)) {
        on_volumes_removed(orphan, error);
        return;
    }
    volumes->ops->remove(volumes, orphan->uid, on_volumes_removed, orphan);
}

static void on_sandbox_removed(void *data, const struct error *error)
{
    struct orphan *orphan = data;
    struct network *network = orphan->orphans->network;

    if (error != NULL && error->code != ERR_OK) {
        on_volumes_removed(orphan, error);
        return;
    }
    network->ops->pod_stop(network, orphan->uid, on_network_stopped, orphan);
}

static void remove_sandbox(void *data)
{
    struct orphan *orphan = data;
    struct runtime *runtime = orphan->orphans->runtime;

    runtime->ops->sandbox_remove(runtime, orphan->uid, on_sandbox_removed, orphan);
}

/* The grace period begins when the last signal has been sent. */
static void on_signalled(void *data, const struct error *error)
{
    struct orphan *orphan = data;

    if (error != NULL && error->code != ERR_OK && error->code != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "agent", "cannot signal pod %s: %s", orphan->uid, error->text);
    }
    if (--orphan->signals_due > 0) {
        return;
    }
    if (env_timer_create(orphan->orphans->env, remove_sandbox, orphan, &orphan->grace) == ERR_OK) {
        env_timer_start(orphan->grace, GRACE_MS, 0);
    } else {
        remove_sandbox(orphan);
    }
}

/* An interrupted container counts as killed, whatever it exits with. */
static void stop(struct orphan *orphan)
{
    struct orphans *orphans = orphan->orphans;

    list_push_back(&orphans->cleanings, &orphan->link);
    for (struct list *link = orphans->found.next; link != &orphans->found; link = link->next) {
        struct runtime_status *status = &LIST_ITEM(link, struct found, link)->status;

        if (strcmp(status->pod_uid, orphan->uid) != 0) {
            continue;
        }
        if (status->id[0] == '\0') {
            status->phase = RUNTIME_EXITED;
        } else if (status->phase == RUNTIME_RUNNING && orphans->env != NULL) {
            orphan->signals_due++;
            status->phase = RUNTIME_EXITED;
            status->exit_code = KILLED_CODE;
            orphans->runtime->ops->container_kill(
                orphans->runtime, status->id, 0, on_signalled, orphan);
        }
    }
    if (orphan->signals_due == 0) {
        remove_sandbox(orphan);
    }
}

void orphans_release_addresses(struct orphans *orphans)
{
    struct list *next;

    if (!orphans_are_listed(orphans) || !orphans_are_gone(orphans)) {
        return;
    }
    for (struct list *link = orphans->pods.next; link != &orphans->pods; link = next) {
        struct orphan *orphan = LIST_ITEM(link, struct orphan, link);

        next = link->next;
        if (orphan->has_address) {
            trace(TRACE_WARNING, "agent", "stopping pod %s: it needs a new address", orphan->uid);
            orphan->is_kept = true;
            list_remove(link);
            stop(orphan);
        }
    }
}

static void free_found(struct orphans *orphans)
{
    struct list *link;

    while ((link = list_pop_front(&orphans->found)) != NULL) {
        free(LIST_ITEM(link, struct found, link));
    }
}

void orphans_clean(
    struct orphans *orphans, bool (*is_known)(void *data, const char *pod_uid), void *data)
{
    struct list *link;

    while ((link = list_pop_front(&orphans->pods)) != NULL) {
        struct orphan *orphan = LIST_ITEM(link, struct orphan, link);
        if (is_known(data, orphan->uid)) {
            free(orphan);
            continue;
        }
        trace(
            TRACE_INFO, "agent", "pod %s no longer exists: cleaning up its resources", orphan->uid);
        stop(orphan);
    }
    free_found(orphans);
}

bool orphans_is_removing(const struct orphans *orphans, struct bytes pod_uid)
{
    const struct list *cleanings = &orphans->cleanings;

    for (struct list *link = cleanings->next; link != cleanings; link = link->next) {
        const struct orphan *orphan = LIST_ITEM(link, struct orphan, link);

        if (!orphan->is_kept && text_is(pod_uid, orphan->uid)) {
            return true;
        }
    }
    return false;
}

void orphans_set_on_removed(
    struct orphans *orphans, void (*on_removed)(void *data, const char *pod_uid))
{
    orphans->on_removed = on_removed;
}

bool orphans_are_gone(const struct orphans *orphans)
{
    return list_is_empty(&orphans->cleanings);
}

unsigned orphans_failures(const struct orphans *orphans)
{
    return orphans->failures;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err orphans_create(struct env *env, struct runtime *runtime, struct network *network,
    struct volumes *volumes, void (*on_listed)(void *data), void *data,
    struct orphans **out_orphans)
{
    struct orphans *orphans = calloc(1, sizeof *orphans);

    if (orphans == NULL) {
        return ERR_NO_MEMORY;
    }
    *orphans = (struct orphans){.env = env,
        .runtime = runtime,
        .network = network,
        .volumes = volumes,
        .lists_due = RESOURCE_LISTS,
        .on_listed = on_listed,
        .data = data};
    list_init(&orphans->found);
    list_init(&orphans->pods);
    list_init(&orphans->cleanings);
    runtime->ops->list(runtime, on_container_listed, orphans);
    network->ops->list(network, on_network_listed, orphans);
    volumes->ops->list(volumes, on_volumes_listed, orphans);
    *out_orphans = orphans;
    return ERR_OK;
}

static void free_pods(struct list *pods)
{
    struct list *link;

    while ((link = list_pop_front(pods)) != NULL) {
        env_timer_destroy(&LIST_ITEM(link, struct orphan, link)->grace);
        free(LIST_ITEM(link, struct orphan, link));
    }
}

void orphans_destroy(struct orphans **pointer)
{
    struct orphans *orphans = *pointer;

    *pointer = NULL;
    if (orphans == NULL) {
        return;
    }
    free_found(orphans);
    free_pods(&orphans->pods);
    free_pods(&orphans->cleanings);
    free(orphans);
}
