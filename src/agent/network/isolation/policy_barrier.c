/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/isolation/policy_barrier.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/list.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { RETRY_FIRST_MS = 5, RETRY_MAX_MS = 1000, PATH_SIZE = 256 };

struct policy_barrier {
    struct policy_barrier_options options;
    struct list pending;
    uint64_t requests;
};

/* A namespace with requests that have not passed. */
struct pending {
    struct list link;
    struct policy_barrier *barrier;
    struct env_timer *timer;
    struct list_watch *list;
    uint64_t passed, covered, requested; /* Request numbers; `covered` by the running list. */
    uint64_t revision;                   /* Of the running list. */
    uint32_t equal_count; /* Listed policies that the reflector has in the same version. */
    bool is_behind;
    uint64_t retry_ms;
    char namespace[];
};

static uint64_t revision_of(const struct doc *policy)
{
    uint64_t revision;

    return text_read_uint(GET_TEXT(policy, Object.metadata.resourceVersion), &revision) ? revision
                                                                                        : 0;
}

static void on_list_begun(void *data, struct bytes revision)
{
    struct pending *pending = data;

    pending->equal_count = 0;
    pending->is_behind = !text_read_uint(revision, &pending->revision);
}

static enum err on_policy_listed(void *data, enum list_watch_event event, const struct doc *policy)
{
    struct pending *pending = data;
    char key[REFLECTOR_KEY_MAX];
    uint64_t known;

    (void)event;
    (void)snprintf(key, sizeof key, "%s/%.*s", pending->namespace,
        TEXT_OF(GET_TEXT(policy, Object.metadata.name)));
    known = revision_of(reflector_get(pending->barrier->options.policies, key));
    pending->equal_count += known == revision_of(policy);
    pending->is_behind = pending->is_behind || known < revision_of(policy);
    return ERR_OK;
}

/* A deleted policy matters too: it may have allowed something. */
static bool has_deleted_policy(const struct pending *pending)
{
    const struct doc *policy;
    struct bytes key;
    uint32_t cursor = 0, count = 0;

    while (reflector_next(pending->barrier->options.policies, &cursor, &key, &policy)) {
        count += TEXT_IS(policy, Object.metadata.namespace, pending->namespace) &&
                 revision_of(policy) <= pending->revision;
    }
    return count > pending->equal_count;
}

static enum err on_listed(void *data)
{
    struct pending *pending = data;
    const struct policy_barrier_options *options = &pending->barrier->options;

    if (pending->is_behind || has_deleted_policy(pending)) {
        env_timer_start(pending->timer,
            backoff_next(options->env, &pending->retry_ms, RETRY_FIRST_MS, RETRY_MAX_MS), 0);
        return ERR_OK;
    }
    pending->passed = pending->covered;
    env_timer_start(pending->timer, 0, 0);
    options->on_passed(options->data);
    return ERR_OK;
}

static void free_pending(struct pending *pending)
{
    list_remove(&pending->link);
    list_watch_destroy(&pending->list);
    env_timer_destroy(&pending->timer);
    free(pending);
}

static void on_timer_expired(void *data)
{
    static const struct list_watch_hooks hooks = {
        .on_list_begun = on_list_begun, .on_object = on_policy_listed, .on_listed = on_listed};
    struct pending *pending = data;
    char path[PATH_SIZE];
    const struct list_watch_options options = {.env = pending->barrier->options.env,
        .client = pending->barrier->options.client,
        .path = path,
        .is_once = true,
        .hooks = &hooks,
        .data = pending};

    if (pending->passed == pending->requested) {
        free_pending(pending);
        return;
    }
    (void)snprintf(path, sizeof path, "/apis/networking.k8s.io/v1/namespaces/%s/networkpolicies",
        pending->namespace);
    pending->covered = pending->requested;
    list_watch_destroy(&pending->list);
    if (list_watch_create(&options, &pending->list) != ERR_OK) {
        env_timer_start(pending->timer, RETRY_MAX_MS, 0);
    }
}

enum err policy_barrier_create(
    const struct policy_barrier_options *options, struct policy_barrier **out_barrier)
{
    struct policy_barrier *barrier = calloc(1, sizeof *barrier);

    if (barrier == NULL) {
        return ERR_NO_MEMORY;
    }
    barrier->options = *options;
    list_init(&barrier->pending);
    *out_barrier = barrier;
    return ERR_OK;
}

void policy_barrier_destroy(struct policy_barrier **pointer)
{
    struct policy_barrier *barrier = *pointer;
    struct list *next;

    *pointer = NULL;
    if (barrier == NULL) {
        return;
    }
    for (struct list *link = barrier->pending.next; link != &barrier->pending; link = next) {
        next = link->next;
        free_pending(LIST_ITEM(link, struct pending, link));
    }
    free(barrier);
}

static struct pending *find_pending(const struct policy_barrier *barrier, struct bytes namespace)
{
    for (struct list *link = barrier->pending.next; link != &barrier->pending; link = link->next) {
        struct pending *pending = LIST_ITEM(link, struct pending, link);

        if (text_is(namespace, pending->namespace)) {
            return pending;
        }
    }
    return NULL;
}

uint64_t policy_barrier_request(struct policy_barrier *barrier, struct bytes namespace)
{
    struct pending *pending = find_pending(barrier, namespace);
    enum err err;

    if (pending == NULL) {
        pending = calloc(1, sizeof *pending + namespace.size + 1);
        CHECK(pending != NULL);
        pending->barrier = barrier;
        pending->passed = barrier->requests;
        memcpy(pending->namespace, namespace.base, namespace.size);
        err = env_timer_create(barrier->options.env, on_timer_expired, pending, &pending->timer);
        CHECK(err == ERR_OK);
        env_timer_start(pending->timer, 0, 0);
        list_push_back(&barrier->pending, &pending->link);
    }
    pending->requested = ++barrier->requests;
    return pending->requested;
}

bool policy_barrier_has_passed(
    const struct policy_barrier *barrier, struct bytes namespace, uint64_t request)
{
    const struct pending *pending = find_pending(barrier, namespace);

    return pending == NULL || pending->passed >= request;
}
