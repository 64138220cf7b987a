/* SPDX-License-Identifier: Apache-2.0 */
/* Invariants on how many pods one entry may create, bind or delete. */
#include <inttypes.h>

#include "base/check.h"
#include "base/text.h"
#include "schema/quantity.h"
#include "sim/cluster/cluster_queries.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

static bool is_owned_by(const struct object *object, const struct object *owner)
{
    struct object_owner of;

    return object_peek_controller(object, &of) &&
           memcmp(of.uid, object_uid(owner), OBJECT_UID_SIZE) == 0;
}

/* Whether the change deletes a ready pod. */
static bool is_taken(const struct change *change)
{
    struct pod_facts facts = {.is_terminating = true};

    if (!kube_sim_is_of(change->before, "pods") || !kube_sim_is_serving(change->before)) {
        return false;
    }
    if (change->after != NULL) {
        pod_facts_read(change->after, &facts);
    }
    return facts.is_terminating;
}

/* -- Updates ----------------------------------------------------------------------------------- */

/* A DaemonSet or StatefulSet and its desired state. */
struct roster_look {
    const struct object *object;
    struct doc doc;
    bool is_daemon;
    int64_t first, wanted; /* A StatefulSet's first ordinal; desired pods. */
    int64_t least;         /* Pods that must stay ready during an update. */
};

static struct roster_look roster_of(struct cluster_queries *look, const struct object *object)
{
    struct roster_look roster = {.object = object,
        .doc = kube_sim_read(look, object),
        .is_daemon = kube_sim_is_of(object, "daemonsets")};
    const struct doc *rolling = tree_at(&roster.doc, "spec.updateStrategy.rollingUpdate");
    bool is_surging = roster.is_daemon && tree_int(rolling, "maxSurge") > 0;
    int64_t fewer = tree_at(rolling, "maxUnavailable") == NULL
                        ? !is_surging
                        : tree_int(rolling, "maxUnavailable");

    roster.first = tree_int(tree_at(&roster.doc, "spec.ordinals"), "start");
    roster.wanted = roster.is_daemon
                        ? tree_int(tree_at(&roster.doc, "status"), "desiredNumberScheduled")
                        : tree_int(tree_at(&roster.doc, "spec"), "replicas");
    roster.least = roster.wanted - fewer;
    return roster;
}

/* Whether the pod belongs to a DaemonSet, or has an ordinal in its StatefulSet's range. */
static bool is_rostered(
    struct cluster_queries *look, const struct roster_look *roster, const struct object *pod)
{
    struct doc doc = kube_sim_read(look, pod);
    uint64_t number = 0;

    return roster->is_daemon ||
           (text_read_uint(kube_sim_label(&doc, "apps.kubernetes.io/pod-index"), &number) &&
               (int64_t)number >= roster->first &&
               (int64_t)number < roster->first + roster->wanted);
}

/* Whether the DaemonSet has another active pod on the deleted pod's node. */
static bool is_taken_over(
    struct cluster_queries *look, const struct roster_look *roster, const struct object *gone)
{
    struct doc pod = kube_sim_read(look, gone);
    struct index_walk walk;
    struct object *object;
    bool is_found = false;

    view_find_dependents(&walk, look->view, roster->object);
    while (!is_found && (object = kube_sim_next_pod(&walk)) != NULL) {
        struct doc other = kube_sim_read(look, object);
        struct pod_facts facts;

        pod_facts_read(object, &facts);
        is_found = pod_facts_is_active(&facts) &&
                   bytes_are_equal(kube_sim_node_of(&other), kube_sim_node_of(&pod));
    }
    return is_found;
}

/* Check that a rolling update leaves enough ready pods. An entry that both changes a DaemonSet or
 * StatefulSet and deletes its pods comes from its controller. */
static void check_update(
    struct cluster_queries *look, const struct object *object, const struct change_list *changes)
{
    struct roster_look roster = roster_of(look, object);
    int64_t taken = 0, left = kube_sim_count_fallen(look, object);
    struct index_walk walk;
    struct object *pod;

    for (uint32_t i = 0; i < changes->count; i++) {
        const struct object *gone = changes->items[i].before;

        taken += is_taken(&changes->items[i]) && is_owned_by(gone, object) &&
                 is_rostered(look, &roster, gone) &&
                 !(roster.is_daemon && is_taken_over(look, &roster, gone));
    }
    if (taken == 0) {
        return;
    }
    view_find_dependents(&walk, look->view, object);
    while ((pod = kube_sim_next_pod(&walk)) != NULL) {
        left += kube_sim_is_serving(pod) && is_rostered(look, &roster, pod);
    }
    if (left < roster.least) {
        kube_sim_report(look,
            "%.*s gives up %" PRId64 " ready pods and keeps %" PRId64 ", at least %" PRId64,
            TEXT_OF(tree_text(tree_at(&roster.doc, "metadata"), "name")), taken, left,
            roster.least);
    }
}

/* With OrderedReady, an entry may create at most one pod of the StatefulSet. */
static void check_order(
    struct cluster_queries *look, const struct object *object, const struct change_list *changes)
{
    struct doc set = kube_sim_read(look, object);
    int count = 0;

    if (!text_is(tree_text(tree_at(&set, "spec"), "podManagementPolicy"), "OrderedReady")) {
        return;
    }
    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];

        count += change->before == NULL && kube_sim_is_of(change->after, "pods") &&
                 is_owned_by(change->after, object);
    }
    if (count > 1) {
        kube_sim_report(look, "%d pods of the StatefulSet %.*s are made at once", count,
            TEXT_OF(tree_text(tree_at(&set, "metadata"), "name")));
    }
}

/* -- Evictions --------------------------------------------------------------------------------- */

/* An eviction must decrement disruptionsAllowed. If the budget's status was current, enough ready
 * pods must remain. */
static void check_eviction(
    struct cluster_queries *look, const struct change *budget, const struct change_list *changes)
{
    struct doc before = kube_sim_read(look, budget->before),
               after = kube_sim_read(look, budget->after);
    const struct doc *spec = tree_at(&after, "spec"), *status = tree_at(&before, "status");
    struct bytes name = tree_text(tree_at(&after, "metadata"), "name");
    int64_t allowed = tree_int(tree_at(&after, "status"), "disruptionsAllowed");
    int64_t least = tree_at(spec, "minAvailable") != NULL
                        ? tree_int(spec, "minAvailable")
                        : tree_int(status, "expectedPods") - tree_int(spec, "maxUnavailable");
    int64_t taken = 0, ready;

    for (uint32_t i = 0; i < changes->count; i++) {
        taken += is_taken(&changes->items[i]);
    }
    if (taken == 0) {
        return;
    }
    ready = kube_sim_count_healthy(look, &after);
    if (allowed != tree_int(status, "disruptionsAllowed") - taken || allowed < 0) {
        kube_sim_report(look, "the budget %.*s allows %" PRId64 " evictions after one of %" PRId64,
            TEXT_OF(name), allowed, tree_int(status, "disruptionsAllowed"));
    }
    if (ready + taken == tree_int(status, "currentHealthy") && ready < least) {
        kube_sim_report(look,
            "an eviction leaves %" PRId64 " ready pods of %.*s, at least %" PRId64, ready,
            TEXT_OF(name), least);
    }
}

/* -- Nodes ------------------------------------------------------------------------------------- */

static int64_t cpu_of(const struct doc *value)
{
    struct quantity quantity = {0};

    CHECK(value != NULL && quantity_parse(doc_bytes(value), &quantity) == ERR_OK);
    return quantity_millis(&quantity);
}

/* Check that no pod changes its node, and that CPU requests fit the node. */
static void check_place(struct cluster_queries *look, const struct change *change)
{
    struct object_key key = object_key_of("", "nodes", "", "");
    struct pod_facts before = {0}, after;
    struct index_walk walk;
    struct object *object;
    struct doc node;
    int64_t used = 0, all;

    if (change->before != NULL) {
        pod_facts_read(change->before, &before);
    }
    pod_facts_read(change->after, &after);
    if (before.node.size > 0 && !bytes_are_equal(before.node, after.node)) {
        kube_sim_report(look, "the pod %.*s moves from %.*s to %.*s", TEXT_OF(after.name),
            TEXT_OF(before.node), TEXT_OF(after.node));
    }
    key.name = after.node;
    object = before.node.size > 0 || after.node.size == 0 ? NULL : view_get(look->view, &key);
    if (object == NULL) {
        return;
    }
    node = kube_sim_read(look, object);
    all = cpu_of(tree_at(&node, "status.allocatable.cpu"));
    view_find(&walk, look->view, INDEX_BY_NODE, after.node);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct doc pod = kube_sim_read(look, object);
        struct pod_facts facts;

        pod_facts_read(object, &facts);
        used += facts.is_finished
                    ? 0
                    : cpu_of(tree_at(&pod, "spec.containers.0.resources.requests.cpu"));
    }
    if (used > all) {
        kube_sim_report(look, "the node %.*s has %" PRId64 "m and gives %" PRId64 "m",
            TEXT_OF(after.node), all, used);
    }
}

/* A preempted pod must have a lower priority than the preemptor. */
static void check_preemption(
    struct cluster_queries *look, const struct object *pod, const struct change_list *changes)
{
    struct doc favoured = kube_sim_read(look, pod);

    if (tree_text(tree_at(&favoured, "status"), "nominatedNodeName").size == 0) {
        return;
    }
    for (uint32_t i = 0; i < changes->count; i++) {
        struct doc other;

        if (!is_taken(&changes->items[i])) {
            continue;
        }
        other = kube_sim_read(look, changes->items[i].before);
        if (tree_int(tree_at(&other, "spec"), "priority") >=
            tree_int(tree_at(&favoured, "spec"), "priority")) {
            kube_sim_report(look, "the pod %.*s has to go for %.*s, which is not more important",
                TEXT_OF(tree_text(tree_at(&other, "metadata"), "name")),
                TEXT_OF(tree_text(tree_at(&favoured, "metadata"), "name")));
        }
    }
}

/* -- An entry ---------------------------------------------------------------------------------- */

void kube_sim_check_bounds(struct cluster_queries *look, const struct change_list *changes)
{
    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];

        if (change->after == NULL) {
            continue;
        }
        if (kube_sim_is_of(change->after, "pods")) {
            check_place(look, change);
            check_preemption(look, change->after, changes);
        } else if (change->before != NULL && (kube_sim_is_of(change->after, "daemonsets") ||
                                                 kube_sim_is_of(change->after, "statefulsets"))) {
            check_update(look, change->after, changes);
            check_order(look, change->after, changes);
        } else if (change->before != NULL &&
                   kube_sim_is_of(change->after, "poddisruptionbudgets")) {
            check_eviction(look, change, changes);
        }
    }
}
