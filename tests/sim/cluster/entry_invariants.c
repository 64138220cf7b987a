/* SPDX-License-Identifier: Apache-2.0 */
#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/ip.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/uuid.h"
#include "sim/cluster/cluster_queries.h"
#include "sim/cluster/rollback_sim.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

/* -- Pod uniqueness ---------------------------------------------------------------------------- */

static bool has_surge(const struct doc *owner)
{
    const struct doc *surge = tree_at(owner, "spec.updateStrategy.rollingUpdate.maxSurge");

    return surge != NULL && surge->type == DOC_INT && surge->integer > 0;
}

/* Returns what must be unique among a controller's pods: the completion index, or the node. With
 * maxSurge, two revisions of a DaemonSet may share a node. */
static struct bytes slot_of(
    struct cluster_queries *look, const struct doc *pod, struct bytes kind, const struct doc *owner)
{
    if (text_is(kind, "DaemonSet")) {
        return text_format(&look->arena, "node %.*s %.*s", TEXT_OF(kube_sim_node_of(pod)),
            TEXT_OF(has_surge(owner) ? kube_sim_label(pod, "controller-revision-hash")
                                     : bytes_of(NULL, 0)));
    }
    return text_format(&look->arena, "index %.*s",
        TEXT_OF(kube_sim_label(pod, "batch.kubernetes.io/job-completion-index")));
}

static void check_slot(struct cluster_queries *look, const struct object *controller,
    const struct doc *owner, const struct doc *pod, struct bytes kind)
{
    struct bytes slot = slot_of(look, pod, kind, owner);
    /* Without maxSurge, a node's old pod must be gone before the new one is created. */
    bool is_held = text_is(kind, "DaemonSet") && !has_surge(owner);
    struct index_walk walk;
    struct object *object;
    int64_t count = 0;

    view_find_dependents(&walk, look->view, controller);
    while ((object = kube_sim_next_pod(&walk)) != NULL) {
        struct pod_facts facts;

        pod_facts_read(object, &facts);
        if (pod_facts_is_active(&facts) || (is_held && facts.is_terminating)) {
            struct doc other = kube_sim_read(look, object);

            count += bytes_are_equal(slot_of(look, &other, kind, owner), slot);
        }
    }
    if (count > 1) {
        kube_sim_report(look, "%" PRId64 " pods of %.*s have the %.*s", count,
            TEXT_OF(tree_text(tree_at(owner, "metadata"), "name")), TEXT_OF(slot));
    }
}

static void check_ordinal(struct cluster_queries *look, const struct doc *owner, struct bytes name)
{
    const struct doc *spec = tree_at(owner, "spec");
    int64_t first = tree_int(tree_at(spec, "ordinals"), "start");
    int64_t end = first + tree_int(spec, "replicas");
    struct bytes word = tree_text(tree_at(owner, "metadata"), "name");
    int64_t ordinal = -1;

    for (int64_t i = first; i < end; i++) {
        if (bytes_are_equal(name, text_format(&look->arena, "%.*s-%" PRId64, TEXT_OF(word), i))) {
            ordinal = i;
        }
    }
    if (ordinal < 0) {
        kube_sim_report(look, "the pod %.*s is none of those from %" PRId64 " to %" PRId64,
            TEXT_OF(name), first, end - 1);
    }
}

/* A StatefulSet's pod must not be removed while its container still runs. */
static void check_gone_pod(struct cluster_queries *look, const struct object *object)
{
    struct doc pod = kube_sim_read(look, object);
    char uid[UUID_TEXT_SIZE + 1];

    if (!text_is(tree_text(tree_at(&pod, "spec.containers.0"), "name"), "db")) {
        return;
    }
    snprintf(uid, sizeof uid, "%.*s", TEXT_OF(tree_text(tree_at(&pod, "metadata"), "uid")));
    for (uint32_t i = 0; i < look->kube->options.nodes_count; i++) {
        if (simulated_node_runs(&look->kube->nodes[i], uid, "db")) {
            kube_sim_report(look, "the pod %.*s is gone and still runs on %s",
                TEXT_OF(tree_text(tree_at(&pod, "metadata"), "name")), look->kube->nodes[i].name);
        }
    }
}

/* A CronJob with concurrencyPolicy Forbid has at most one active Job. */
static void check_new_job(struct cluster_queries *look, const struct object *object)
{
    struct doc job = kube_sim_read(look, object), owner;
    struct bytes kind;
    const struct object *controller = kube_sim_controller(look, &job, &kind);
    struct index_walk walk;
    struct object *other;
    int count = 0;

    if (controller == NULL) {
        return;
    }
    owner = kube_sim_read(look, controller);
    view_find_dependents(&walk, look->view, controller);
    while ((other = index_walk_next(&walk)) != NULL) {
        struct doc doc = kube_sim_read(look, other);

        count += !kube_sim_job_is(&doc, "Complete") && !kube_sim_job_is(&doc, "Failed") &&
                 tree_at(&doc, "metadata.deletionTimestamp") == NULL;
    }
    if (count > 1 && text_is(tree_text(tree_at(&owner, "spec"), "concurrencyPolicy"), "Forbid")) {
        kube_sim_report(look, "%d Jobs of the CronJob %.*s are at work", count,
            TEXT_OF(tree_text(tree_at(&owner, "metadata"), "name")));
    }
}

static void check_new_pod(struct cluster_queries *look, const struct object *object)
{
    struct doc pod = kube_sim_read(look, object), owner;
    struct bytes kind, name = tree_text(tree_at(&pod, "metadata"), "name");
    const struct object *controller = kube_sim_controller(look, &pod, &kind);
    struct kube_sim_counts counts;
    int64_t wanted = INT64_MAX;

    if (controller == NULL) {
        if (kind.size > 0) {
            kube_sim_report(
                look, "the pod %.*s is made for a %.*s that is gone", TEXT_OF(name), TEXT_OF(kind));
        }
        return;
    }
    owner = kube_sim_read(look, controller);
    counts = kube_sim_count(look, controller);
    if (text_is(kind, "ReplicaSet")) {
        wanted = tree_int(tree_at(&owner, "spec"), "replicas");
    } else if (text_is(kind, "Job")) {
        wanted = tree_int(tree_at(&owner, "spec"), "parallelism");
        if (text_is(tree_text(tree_at(&owner, "spec"), "completionMode"), "Indexed")) {
            check_slot(look, controller, &owner, &pod, kind);
        }
    } else if (text_is(kind, "DaemonSet")) {
        check_slot(look, controller, &owner, &pod, kind);
    } else if (text_is(kind, "StatefulSet")) {
        check_ordinal(look, &owner, name);
    }
    if (counts.active > wanted) {
        kube_sim_report(look, "the %.*s of %.*s has %" PRId64 " pods and wants %" PRId64,
            TEXT_OF(kind), TEXT_OF(name), counts.active, wanted);
    }
}

/* -- Rollouts ---------------------------------------------------------------------------------- */

/* Whether the Deployment was scaled during a rollout. Its ReplicaSets then shrink proportionally,
 * regardless of which pods are ready. */
static bool is_scaled(const struct doc *set, const struct doc *deployment)
{
    struct bytes before = tree_text(
        tree_at(set, "metadata.annotations"), "deployment.kubernetes.io/desired-replicas");
    uint64_t replicas = 0;

    return !text_read_uint(before, &replicas) ||
           (int64_t)replicas != tree_int(tree_at(deployment, "spec"), "replicas");
}

/* When a ReplicaSet is scaled, its Deployment must respect maxSurge and maxUnavailable. Pods that
 * were already unready do not count as lost. */
static void check_sized(struct cluster_queries *look, const struct change *change)
{
    struct doc set = kube_sim_read(look, change->after), before = {0}, deployment;
    struct bytes kind, name;
    const struct object *owner = kube_sim_controller(look, &set, &kind);
    int64_t now = tree_int(tree_at(&set, "spec"), "replicas"), was = 0;
    struct kube_sim_rollout rollout;

    if (change->before != NULL) {
        before = kube_sim_read(look, change->before);
        was = tree_int(tree_at(&before, "spec"), "replicas");
    }
    if (owner == NULL || now == was) {
        return;
    }
    deployment = kube_sim_read(look, owner);
    name = tree_text(tree_at(&deployment, "metadata"), "name");
    rollout = kube_sim_rollout_of(look, owner, &deployment);
    /* A rollback restores ReplicaSets at their former size, but their Deployment at no more than
     * its autoscaler's maximum. As after any scaling, the controller then shrinks them. */
    if (change->before == NULL && is_scaled(&set, &deployment)) {
        return;
    }
    if (now > was && rollout.wanted > rollout.most) {
        kube_sim_report(look, "the ReplicaSets of %.*s want %" PRId64 " pods, at most %" PRId64,
            TEXT_OF(name), rollout.wanted, rollout.most);
    }
    if (now < was && !rollout.is_recreated && rollout.left < rollout.least &&
        !is_scaled(&before, &deployment)) {
        struct kube_sim_counts counts = kube_sim_count(look, change->after);
        int64_t lost =
            (counts.ready < was ? counts.ready : was) - (counts.ready < now ? counts.ready : now);

        if (lost > 0) {
            kube_sim_report(look,
                "%.*s gives up %" PRId64 " ready pods and keeps %" PRId64 ", at least %" PRId64,
                TEXT_OF(name), lost, rollout.left, rollout.least);
        }
    }
}

/* -- Addresses --------------------------------------------------------------------------------- */

/* A node gets no range that another node has, or in which another node's pod has an address. */
static void check_range(
    struct cluster_queries *look, const struct change *change, struct bytes name)
{
    struct bytes text = object_peek_text(change->after, "spec", "podCIDR");
    struct ip_network range;
    struct view_list list;
    struct object *other;

    if (!ip_network_read(text, &range) ||
        (change->before != NULL && object_peek_has(change->before, "spec", "podCIDR"))) {
        return;
    }
    kube_sim_list(look, "nodes", &list);
    while ((other = view_list_next(&list)) != NULL) {
        if (!bytes_are_equal(object_key_encoded(other), change_key(change)) &&
            bytes_are_equal(object_peek_text(other, "spec", "podCIDR"), text)) {
            kube_sim_report(look, "two nodes have the range %.*s", TEXT_OF(text));
        }
    }
    kube_sim_list(look, "pods", &list);
    while ((other = view_list_next(&list)) != NULL) {
        struct bytes address = object_peek_text(other, "status", "podIP");
        struct bytes node = object_peek_text(other, "spec", "nodeName");
        struct bytes phase = object_peek_text(other, "status", "phase");
        struct ip ip;

        if (!text_is(phase, "Succeeded") && !text_is(phase, "Failed") &&
            !bytes_are_equal(node, name) && ip_read(address, &ip) &&
            ip_network_contains(&range, &ip)) {
            kube_sim_report(look, "%.*s gets the range %.*s while a pod of %.*s has %.*s",
                TEXT_OF(name), TEXT_OF(text), TEXT_OF(node), TEXT_OF(address));
        }
    }
}

/* Whether two Services have the same ClusterIP or NodePort. */
static bool share_address(const struct doc *one, const struct doc *other)
{
    const struct doc *ports = tree_at(one, "ports"), *others = tree_at(other, "ports");
    struct bytes address = tree_text(one, "clusterIP");
    struct ip ip;
    bool is_shared =
        ip_read(address, &ip) && bytes_are_equal(address, tree_text(other, "clusterIP"));

    for (uint32_t i = 0; i < tree_count(ports); i++) {
        int64_t port = tree_int(&ports->elements[i], "nodePort");

        for (uint32_t k = 0; port != 0 && k < tree_count(others); k++) {
            is_shared = is_shared || port == tree_int(&others->elements[k], "nodePort");
        }
    }
    return is_shared;
}

static void check_service(
    struct cluster_queries *look, const struct change *change, struct bytes name)
{
    struct doc service = kube_sim_read(look, change->after);
    struct view_list list;
    struct object *object;

    kube_sim_list(look, "services", &list);
    while ((object = view_list_next(&list)) != NULL) {
        struct doc other = kube_sim_read(look, object);

        if (!bytes_are_equal(object_key_encoded(object), change_key(change)) &&
            share_address(tree_at(&service, "spec"), tree_at(&other, "spec"))) {
            kube_sim_report(look, "the Services %.*s and %.*s share a ClusterIP or NodePort",
                TEXT_OF(name), TEXT_OF(tree_text(tree_at(&other, "metadata"), "name")));
        }
    }
}

/* -- An entry ---------------------------------------------------------------------------------- */

static const char *verb_of(const struct change *change)
{
    if (change->before == NULL) {
        return "create";
    }
    return change->after == NULL ? "remove" : "change";
}

void kube_sim_check(
    struct kube_sim *kube, const struct view *view, const struct change_list *changes)
{
    struct cluster_queries look;

    cluster_queries_init(&look, kube, view);
    kube_sim_note_falls(&look, changes);
    kube_sim_check_bounds(&look, changes);
    rollback_client_look(&look, changes->count);
    if (kube->rollback != NULL) {
        rollback_sim_observe(kube->rollback, &look, changes);
    }
    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];
        struct object_key key;

        if (object_key_decode(change_key(change), &key) != ERR_OK) {
            continue;
        }
        trace(TRACE_DEBUG, "entry", "%" PRIu64 ": %s %.*s %.*s", view_stat(view)->index,
            verb_of(change), TEXT_OF(key.resource), TEXT_OF(key.name));
        if (change->after == NULL) {
            if (text_is(key.resource, "pods")) {
                check_gone_pod(&look, change->before);
            }
        } else if (change->before == NULL && text_is(key.resource, "pods")) {
            check_new_pod(&look, change->after);
        } else if (change->before == NULL && text_is(key.resource, "jobs")) {
            check_new_job(&look, change->after);
        } else if (text_is(key.resource, "replicasets")) {
            check_sized(&look, change);
        } else if (text_is(key.resource, "nodes")) {
            check_range(&look, change, key.name);
        } else if (text_is(key.resource, "services")) {
            check_service(&look, change, key.name);
        }
    }
    cluster_queries_deinit(&look);
}
