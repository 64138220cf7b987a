/* SPDX-License-Identifier: Apache-2.0 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/uuid.h"
#include "sim/cluster/cluster_queries.h"
#include "sim/cluster/profile/quota_oracle.h"
#include "sim/cluster/stalls/stall_detector.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

enum { STILL_MS = 20000, REVISIONS_MAX = 64, REASON_SIZE = 256 };

/* A convergence check; `reason` gets the first failure of the current object. */
struct rest {
    struct cluster_queries look;
    char reason[REASON_SIZE];
};

__attribute__((format(printf, 2, 3))) static void miss(struct rest *rest, const char *format, ...)
{
    va_list arguments;

    if (rest->reason[0] == '\0') {
        va_start(arguments, format);
        vsnprintf(rest->reason, sizeof rest->reason, format, arguments);
        va_end(arguments);
    }
}

static void look_at_deployment(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    const struct doc *spec = tree_at(&doc, "spec"), *status = tree_at(&doc, "status");
    struct bytes name = tree_text(tree_at(&doc, "metadata"), "name");
    int64_t replicas = tree_int(spec, "replicas"), sets = 0, empty = 0;
    struct index_walk walk;
    struct object *set;

    if (tree_int(status, "observedGeneration") !=
            tree_int(tree_at(&doc, "metadata"), "generation") ||
        tree_int(status, "replicas") != replicas ||
        tree_int(status, "availableReplicas") != replicas ||
        (!tree_is_true(spec, "paused") && tree_int(status, "updatedReplicas") != replicas)) {
        miss(rest, "the Deployment %.*s is not complete", TEXT_OF(name));
    }
    view_find_dependents(&walk, rest->look.view, object);
    while ((set = index_walk_next(&walk)) != NULL) {
        struct doc other = kube_sim_read(&rest->look, set);

        sets++;
        empty += tree_int(tree_at(&other, "spec"), "replicas") == 0;
    }
    if (!tree_is_true(spec, "paused") && empty > tree_int(spec, "revisionHistoryLimit") + 1) {
        miss(rest, "the Deployment %.*s keeps %" PRId64 " ReplicaSets, %" PRId64 " of them empty",
            TEXT_OF(name), sets, empty);
    }
}

static void look_at_set(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    struct kube_sim_counts counts = kube_sim_count(&rest->look, object);
    int64_t replicas = tree_int(tree_at(&doc, "spec"), "replicas");

    if (counts.active != replicas || counts.ready != replicas || counts.terminating > 0) {
        miss(rest,
            "the ReplicaSet %.*s has %" PRId64 " pods, %" PRId64 " ready, and wants %" PRId64,
            TEXT_OF(tree_text(tree_at(&doc, "metadata"), "name")), counts.active, counts.ready,
            replicas);
    }
}

static void look_at_job(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    const struct doc *spec = tree_at(&doc, "spec"), *status = tree_at(&doc, "status");
    struct bytes name = tree_text(tree_at(&doc, "metadata"), "name");
    struct kube_sim_counts counts = kube_sim_count(&rest->look, object);
    int64_t succeeded = tree_int(status, "succeeded"), completions = tree_int(spec, "completions");
    bool is_complete = kube_sim_job_is(&doc, "Complete"),
         is_failed = kube_sim_job_is(&doc, "Failed");

    if (counts.active > 0 || counts.terminating > 0) {
        miss(rest, "the Job %.*s has %" PRId64 " pods at work", TEXT_OF(name), counts.active);
    }
    if (!is_complete && !is_failed && !tree_is_true(spec, "suspend") &&
        tree_int(spec, "parallelism") > 0) {
        miss(rest, "the Job %.*s does not end", TEXT_OF(name));
    }
    if (succeeded > completions || (is_complete && succeeded != completions)) {
        miss(rest, "the Job %.*s counts %" PRId64 " pods of %" PRId64, TEXT_OF(name), succeeded,
            completions);
    }
}

static void look_at_cron_job(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    const struct doc *spec = tree_at(&doc, "spec");
    struct bytes name = tree_text(tree_at(&doc, "metadata"), "name");
    int64_t most =
        tree_int(spec, "successfulJobsHistoryLimit") + tree_int(spec, "failedJobsHistoryLimit");
    int64_t count = 0;
    struct index_walk walk;

    view_find_dependents(&walk, rest->look.view, object);
    while (index_walk_next(&walk) != NULL) {
        count++;
    }
    if (count > most || tree_count(tree_at(&doc, "status.active")) > 0) {
        miss(rest, "the CronJob %.*s has %" PRId64 " Jobs and keeps %" PRId64, TEXT_OF(name), count,
            most);
    }
}

static void look_at_daemon_set(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    const struct doc *status = tree_at(&doc, "status");
    int64_t nodes = rest->look.kube->options.nodes_count;
    struct kube_sim_counts counts = kube_sim_count(&rest->look, object);

    if (tree_int(status, "observedGeneration") !=
            tree_int(tree_at(&doc, "metadata"), "generation") ||
        tree_int(status, "desiredNumberScheduled") != nodes ||
        tree_int(status, "currentNumberScheduled") != nodes ||
        tree_int(status, "numberAvailable") != nodes ||
        tree_int(status, "numberMisscheduled") != 0 || counts.ready != nodes ||
        counts.active != nodes ||
        (!text_is(tree_text(tree_at(&doc, "spec.updateStrategy"), "type"), "OnDelete") &&
            tree_int(status, "updatedNumberScheduled") != nodes)) {
        miss(rest,
            "the DaemonSet %.*s has %" PRId64 " pods, %" PRId64 " ready, on %" PRId64 " nodes",
            TEXT_OF(tree_text(tree_at(&doc, "metadata"), "name")), counts.active, counts.ready,
            nodes);
    }
}

static void look_at_stateful_set(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    const struct doc *spec = tree_at(&doc, "spec"), *status = tree_at(&doc, "status");
    const struct doc *strategy = tree_at(spec, "updateStrategy");
    struct kube_sim_counts counts = kube_sim_count(&rest->look, object);
    int64_t replicas = tree_int(spec, "replicas");
    int64_t partition = tree_int(tree_at(strategy, "rollingUpdate"), "partition");
    int64_t updated = text_is(tree_text(strategy, "type"), "OnDelete") ? 0 : replicas - partition;

    if (tree_int(status, "observedGeneration") !=
            tree_int(tree_at(&doc, "metadata"), "generation") ||
        tree_int(status, "replicas") != replicas ||
        tree_int(status, "availableReplicas") != replicas || counts.ready != replicas ||
        counts.active != replicas || tree_int(status, "updatedReplicas") < updated) {
        miss(rest,
            "the StatefulSet %.*s has %" PRId64 " pods, %" PRId64 " ready, and wants %" PRId64,
            TEXT_OF(tree_text(tree_at(&doc, "metadata"), "name")), counts.active, counts.ready,
            replicas);
    }
}

/* The revisions that are in use. */
struct revisions {
    struct bytes names[REVISIONS_MAX];
    int64_t count;
};

/* Add the name unless it is already listed. */
static void note(struct revisions *revisions, struct bytes name)
{
    for (int64_t i = 0; i < revisions->count; i++) {
        if (bytes_are_equal(revisions->names[i], name)) {
            return;
        }
    }
    CHECK(revisions->count < REVISIONS_MAX);
    revisions->names[revisions->count++] = name;
}

/* Check revisionHistoryLimit. It exempts the newest revision, those that pods still use, and a
 * StatefulSet's currentRevision, which may be neither of those with OnDelete. */
static void look_at_history(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    struct bytes last = tree_text(tree_at(&doc, "status"), "currentRevision");
    int64_t most = tree_int(tree_at(&doc, "spec"), "revisionHistoryLimit"), count = 0;
    struct revisions used = {.count = 0};
    struct index_walk walk;
    struct object *other;

    if (last.size > 0) {
        note(&used, last);
        note(&used, tree_text(tree_at(&doc, "status"), "updateRevision"));
    } else {
        most++; /* A DaemonSet's status does not name its newest revision. */
    }
    view_find_dependents(&walk, rest->look.view, object);
    while ((other = index_walk_next(&walk)) != NULL) {
        struct object_key key;
        struct bytes name;

        if (object_key_decode(object_key_encoded(other), &key) != ERR_OK) {
            continue;
        }
        count += text_is(key.resource, "controllerrevisions");
        if (text_is(key.resource, "pods") &&
            object_peek_label(other, bytes_of_string("controller-revision-hash"), &name)) {
            note(&used, name);
        }
    }
    most += used.count;
    if (count > most) {
        miss(rest, "%.*s keeps %" PRId64 " revisions, at most %" PRId64,
            TEXT_OF(tree_text(tree_at(&doc, "metadata"), "name")), count, most);
    }
}

static void look_at_budget(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    const struct doc *status = tree_at(&doc, "status");
    struct bytes name = tree_text(tree_at(&doc, "metadata"), "name");
    int64_t ready = kube_sim_count_healthy(&rest->look, &doc);

    if (tree_int(status, "currentHealthy") != ready ||
        tree_int(status, "observedGeneration") !=
            tree_int(tree_at(&doc, "metadata"), "generation")) {
        miss(rest, "the budget %.*s counts %" PRId64 " healthy pods of %" PRId64, TEXT_OF(name),
            tree_int(status, "currentHealthy"), ready);
    }
}

/* A Service's EndpointSlices must have one endpoint per ready pod. */
static void look_at_service(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    struct bytes name = tree_text(tree_at(&doc, "spec.selector"), "app");
    int64_t ready = kube_sim_count_ready(&rest->look, bytes_of_string("default"), name), count = 0;
    struct index_walk walk;
    struct object *slice;

    view_find_dependents(&walk, rest->look.view, object);
    while ((slice = index_walk_next(&walk)) != NULL) {
        struct doc other = kube_sim_read(&rest->look, slice);

        count += tree_count(tree_at(&other, "endpoints"));
    }
    if (name.size > 0 && count != ready) {
        miss(rest, "the Service %.*s leads to %" PRId64 " pods of %" PRId64, TEXT_OF(name), count,
            ready);
    }
}

/* Whether the StatefulSet pod that the claim was created for exists. */
static bool has_pod(const struct rest *rest, const struct doc *claim)
{
    static const char before[] = "data-";
    const struct doc *metadata = tree_at(claim, "metadata");
    struct bytes name = tree_text(metadata, "name");
    struct object_key key = {
        .resource = bytes_of_string("pods"), .namespace = tree_text(metadata, "namespace")};

    CHECK(text_begins(name, before));
    key.name = bytes_of(name.base + strlen(before), name.size - strlen(before));
    return view_get(rest->look.view, &key) != NULL;
}

/* A claim must be bound to its own volume. It may stay unbound only if its pod was deleted before
 * being scheduled. */
static void look_at_claim(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object), volume;
    struct bytes name = tree_text(tree_at(&doc, "metadata"), "name");
    struct object_key key = {.resource = bytes_of_string("persistentvolumes"),
        .name = tree_text(tree_at(&doc, "spec"), "volumeName")};
    const struct object *found = key.name.size == 0 ? NULL : view_get(rest->look.view, &key);

    if (found == NULL) {
        if (key.name.size > 0 || has_pod(rest, &doc)) {
            miss(rest, "the claim %.*s has no volume", TEXT_OF(name));
        }
        return;
    }
    volume = kube_sim_read(&rest->look, found);
    if (!text_is(tree_text(tree_at(&doc, "status"), "phase"), "Bound") ||
        !bytes_are_equal(tree_text(tree_at(&volume, "spec.claimRef"), "uid"),
            tree_text(tree_at(&doc, "metadata"), "uid"))) {
        miss(rest, "the claim %.*s and its volume do not know each other", TEXT_OF(name));
    }
}

static void look_at_quota(struct rest *rest, const struct object *object)
{
    const char *drift = quota_oracle_find_drift(&rest->look, object);

    if (drift != NULL) {
        miss(rest, "%s", drift);
    }
}

/* An autoscaled Deployment must be between minReplicas and maxReplicas, or at zero. */
static void look_at_autoscaler(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object), deployment;
    const struct doc *spec = tree_at(&doc, "spec");
    struct object_key key = object_key_of("apps", "deployments", "default", "");
    int64_t replicas;

    key.name = tree_text(tree_at(&doc, "metadata"), "name");
    object = view_get(rest->look.view, &key);
    if (object == NULL) {
        return;
    }
    deployment = kube_sim_read(&rest->look, object);
    replicas = tree_int(tree_at(&deployment, "spec"), "replicas");
    if (replicas > 0 &&
        (replicas < tree_int(spec, "minReplicas") || replicas > tree_int(spec, "maxReplicas"))) {
        miss(rest, "%.*s is scaled to %" PRId64, TEXT_OF(key.name), replicas);
    }
}

/* The object must not be terminating, and its controller, if any, must exist. */
static void look_at_owned(struct rest *rest, const struct object *object)
{
    struct doc doc = kube_sim_read(&rest->look, object);
    const struct doc *metadata = tree_at(&doc, "metadata");
    struct bytes kind;

    if (kube_sim_controller(&rest->look, &doc, &kind) == NULL && kind.size > 0) {
        miss(rest, "%.*s is left of a %.*s that is gone", TEXT_OF(tree_text(metadata, "name")),
            TEXT_OF(kind));
    }
    if (tree_at(metadata, "deletionTimestamp") != NULL) {
        miss(rest, "%.*s is still being deleted", TEXT_OF(tree_text(metadata, "name")));
    }
}

static const struct {
    const char *resource;
    void (*look_at)(struct rest *rest, const struct object *object);
} looks[] = {
    {"deployments", look_at_deployment},
    {"deployments", look_at_owned},
    {"replicasets", look_at_set},
    {"replicasets", look_at_owned},
    {"jobs", look_at_job},
    {"cronjobs", look_at_cron_job},
    {"daemonsets", look_at_daemon_set},
    {"daemonsets", look_at_history},
    {"statefulsets", look_at_stateful_set},
    {"statefulsets", look_at_history},
    {"poddisruptionbudgets", look_at_budget},
    {"services", look_at_service},
    {"persistentvolumeclaims", look_at_claim},
    {"resourcequotas", look_at_quota},
    {"horizontalpodautoscalers", look_at_autoscaler},
    {"controllerrevisions", look_at_owned},
    {"endpointslices", look_at_owned},
    {"jobs", look_at_owned},
    {"pods", look_at_owned},
};

bool kube_sim_has_converged(struct kube_sim *kube, struct stall_detector *stalls)
{
    AUTO(view_release) struct view *view = sim_plane_view(kube->plane);
    struct rest rest = {0};
    char first_reason[REASON_SIZE] = "something is still being written";
    const bool is_still = kube->last_entry_ms + STILL_MS <= kube_sim_now_ms(kube);
    bool has_converged = true;

    if (!is_still && kube_sim_wall_s(kube) < stalls->recovered_s) {
        return false; /* No deadline runs yet. */
    }
    if (view == NULL) {
        stall_detector_note_cluster(stalls, kube, "no server is up");
        return false;
    }
    cluster_queries_init(&rest.look, kube, view);
    stall_detector_begin_round(stalls, &rest.look);
    for (size_t i = 0; i < sizeof looks / sizeof looks[0]; i++) {
        struct view_list list;
        struct object *object;

        kube_sim_list(&rest.look, looks[i].resource, &list);
        while ((object = view_list_next(&list)) != NULL) {
            rest.reason[0] = '\0';
            looks[i].look_at(&rest, object);
            if (rest.reason[0] == '\0') {
                continue;
            }
            stall_detector_note_object(stalls, &rest.look, object, rest.reason);
            if (has_converged) {
                memcpy(first_reason, rest.reason, sizeof first_reason);
            }
            has_converged = false;
        }
    }
    cluster_queries_deinit(&rest.look);
    if (has_converged && is_still) {
        return true;
    }
    stall_detector_note_cluster(stalls, kube, first_reason);
    return false;
}
