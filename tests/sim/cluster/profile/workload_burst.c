/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/profile/workload_burst.h"

#include <inttypes.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "sim/cluster/profile/blocking_request.h"
#include "sim/cluster/profile/quota_oracle.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

#define APPLY "/record/apply"
#define PODS "/api/v1/namespaces/default/pods?labelSelector=burst"
#define DEPLOYMENTS "/apis/apps/v1/namespaces/default/deployments?labelSelector=burst"
#define TIGHT_QUOTA "/api/v1/namespaces/default/resourcequotas/tight"

enum {
    WORKLOADS = 16,
    STEP_MS = 100,
    /* A pod starts within a second, and may wait for the grace period of the one that it replaces.
     */
    READY_MS = 5000,
    /* After a refusal, a controller's back-off is at most as long as it has been refused. */
    REFUSED_MS = 2 * READY_MS,
    ACT_EVERY = 16, /* Of the users' requests. */
    ARENA_MAX = 1 << 20
};

/* -- Requests ---------------------------------------------------------------------------------- */

static struct doc make_apply_request(struct arena *arena)
{
    struct tree tree = {.arena = arena};
    struct doc request = doc_object(), items = doc_array();

    for (int i = 0; i < WORKLOADS; i++) {
        const struct bytes text = text_format(arena,
            "{apiVersion: apps/v1, kind: Deployment, metadata: {name: burst%02d, labels: {burst: "
            "a}},"
            " spec: {selector: {matchLabels: {app: burst%02d}}, template: {"
            "metadata: {labels: {app: burst%02d, burst: a}}, spec: {"
            "terminationGracePeriodSeconds: 1, containers: [{name: web, image: 'example.org/it:1',"
            " resources: {requests: {cpu: 1m}}}]}}}}",
            i, i, i);
        struct doc item;

        CHECK(doc_yaml_decode(text, arena, &item, NULL) == ERR_OK);
        tree_append(&tree, &items, item);
    }
    tree_set(&tree, &request, "items", items);
    CHECK(tree.err == ERR_OK);
    return request;
}

static bool has_started(const struct view *view)
{
    const struct object_key key = object_key_of("apps", "deployments", "default", "burst00");

    return view_get(view, &key) != NULL;
}

void workload_burst_act(struct kube_sim *kube, const struct view *view)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct api_ask ask = {.method = "DELETE", .target = PODS};
    struct doc body;

    if (!kube->profile.has_early_burst || kube_sim_random(kube, ACT_EVERY) != 0) {
        return;
    }
    if (!has_started(view)) {
        body = make_apply_request(&arena);
        ask = (struct api_ask){.method = "POST", .target = APPLY, .body = &body};
    }
    kube->requests++;
    CHECK(api_client_ask(kube->user, &ask, NULL) == ERR_OK);
}

/* -- Waiting ----------------------------------------------------------------------------------- */

struct census {
    uint64_t revision;
    int ready; /* The burst's pods that are ready and newer than a given revision. */
    int stale; /* Its other pods. */
    int total; /* All unfinished pods of the namespace. */
};

static struct census count_pods(struct kube_sim *kube, uint64_t after_revision)
{
    AUTO(view_release) struct view *view = sim_plane_view(kube->plane);
    struct census census = {.revision = view_stat(view)->revision};
    const struct object *pod;
    struct view_list pods;

    CHECK(view_list_resource(&pods, view, bytes_of(NULL, 0), bytes_of_string("pods"),
              bytes_of_string("default")) == ERR_OK);
    while ((pod = view_list_next(&pods)) != NULL) {
        struct pod_facts facts;
        struct bytes label;

        pod_facts_read(pod, &facts);
        census.total += !facts.is_finished;
        if (object_peek_label(pod, bytes_of_string("burst"), &label)) {
            const bool is_ready =
                kube_sim_is_serving(pod) && object_created_revision(pod) > after_revision;

            census.ready += is_ready;
            census.stale += !is_ready;
        }
    }
    return census;
}

struct goal {
    const char *event;
    uint64_t after_revision;
    int ready;      /* The goal is this many ready pods, */
    int quota_pods; /* or a namespace with this many; 0: there is no such limit. */
    uint64_t within_ms;
};

static void await(struct kube_sim *kube, struct goal goal)
{
    const uint64_t end_ms = kube_sim_now_ms(kube) + goal.within_ms;

    while (sim_plane_fault(kube->plane) == NULL) {
        const struct census census = count_pods(kube, goal.after_revision);

        if (census.stale == 0 && (census.ready == goal.ready ||
                                     (goal.quota_pods > 0 && census.total == goal.quota_pods))) {
            return;
        }
        if (kube_sim_now_ms(kube) > end_ms) {
            oracle_report(kube->plane->oracle,
                "%" PRIu64
                " s after %d Deployments %s, %d pods are ready instead of %d, and %d are "
                "starting or terminating",
                goal.within_ms / 1000, WORKLOADS, goal.event, census.ready, goal.ready,
                census.stale);
        }
        kube_sim_run(kube, STEP_MS, true);
    }
}

/* -- Steps ------------------------------------------------------------------------------------- */

static void start(struct kube_sim *kube)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct doc request = make_apply_request(&arena);

    blocking_request_send(kube, "POST", APPLY, &request);
    await(kube, (struct goal){.event = "started", .ready = WORKLOADS, .within_ms = READY_MS});
}

static void lose_pods(struct kube_sim *kube)
{
    const struct census before = count_pods(kube, 0);

    blocking_request_send(kube, "DELETE", PODS, NULL);
    await(kube, (struct goal){.event = "lost their pods",
                    .after_revision = before.revision,
                    .ready = WORKLOADS,
                    .within_ms = READY_MS});
}

/* The Deployments compete for a quota that has room for half of their pods. */
static void lose_pods_under_tight_quota(struct kube_sim *kube)
{
    const struct census before = count_pods(kube, 0);
    const int limit = before.total - WORKLOADS / 2;

    blocking_request_format(kube, "PATCH", TIGHT_QUOTA, "spec: {hard: {pods: '%d'}}", limit);
    blocking_request_send(kube, "DELETE", PODS, NULL);
    await(kube, (struct goal){.event = "lost their pods under a tight quota",
                    .after_revision = before.revision,
                    .ready = WORKLOADS / 2,
                    .quota_pods = limit,
                    .within_ms = REFUSED_MS});
    blocking_request_format(kube, "PATCH", TIGHT_QUOTA, "spec: {hard: {pods: 1k}}");
    await(kube, (struct goal){.event = "got room in their quota",
                    .after_revision = before.revision,
                    .ready = WORKLOADS,
                    .within_ms = REFUSED_MS + READY_MS});
}

static void delete_and_roll_back(struct kube_sim *kube)
{
    const struct census before = count_pods(kube, 0);

    blocking_request_send(kube, "DELETE", DEPLOYMENTS, NULL);
    await(kube, (struct goal){.event = "were deleted", .within_ms = READY_MS});
    blocking_request_format(kube, "POST", "/record/rollback",
        "{to: %" PRIu64 ", objects: [{resource: namespaces, name: default}]}", before.revision);
    await(kube,
        (struct goal){.event = "were rolled back", .ready = WORKLOADS, .within_ms = READY_MS});
}

static void check_quotas(struct kube_sim *kube)
{
    AUTO(view_release) struct view *view = sim_plane_view(kube->plane);
    AUTO(cluster_queries_deinit) struct cluster_queries look = {0};
    const struct object *quota;
    struct view_list quotas;

    cluster_queries_init(&look, kube, view);
    kube_sim_list(&look, "resourcequotas", &quotas);
    while ((quota = view_list_next(&quotas)) != NULL) {
        const struct object_key home = {
            .resource = bytes_of_string("namespaces"), .name = lookup_key(quota).namespace};
        const struct object *namespace = view_get(view, &home);
        const char *drift = quota_oracle_find_drift(&look, quota);

        /* A terminating namespace admits nothing, so writes no longer update its quotas. */
        if (drift != NULL &&
            (namespace == NULL || !object_peek_has(namespace, "metadata", "deletionTimestamp"))) {
            kube_sim_report(&look, "after the burst, %s", drift);
        }
    }
}

void workload_burst_check(struct kube_sim *kube)
{
    if (!kube->profile.has_burst || sim_plane_fault(kube->plane) != NULL) {
        return;
    }
    kube->are_users_paused = true;
    start(kube);
    if (kube->options.is_rollback) {
        delete_and_roll_back(kube);
    } else if (kube->profile.has_tight_quota) {
        lose_pods_under_tight_quota(kube);
    } else {
        lose_pods(kube);
    }
    check_quotas(kube);
    kube->are_users_paused = false;
}
