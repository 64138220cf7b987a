/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/cluster_queries.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/rolling.h"
#include "schema/moment.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

enum { ARENA_MAX = 64 << 20, TEXT_MAX = 512, FALL_MS = 2000 };

void cluster_queries_init(
    struct cluster_queries *look, struct kube_sim *kube, const struct view *view)
{
    *look = (struct cluster_queries){.kube = kube, .view = view};
    arena_init(&look->arena, ARENA_MAX);
}

void cluster_queries_deinit(struct cluster_queries *look)
{
    arena_deinit(&look->arena);
}

struct doc kube_sim_read(struct cluster_queries *look, const struct object *object)
{
    struct object_key key;
    struct doc doc;

    CHECK(object_key_decode(object_key_encoded(object), &key) == ERR_OK);
    CHECK(object_doc_of(object, object_doc_kind(&key), 0, &look->arena, &doc) == ERR_OK);
    return doc;
}

bool kube_sim_is_of(const struct object *object, const char *resource)
{
    struct object_key key;

    return object != NULL && object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
           text_is(key.resource, resource);
}

void kube_sim_report(struct cluster_queries *look, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    oracle_report(look->kube->plane->oracle, "entry %llu: %s",
        (unsigned long long)view_stat(look->view)->index, text);
}

struct bytes kube_sim_label(const struct doc *doc, const char *key)
{
    return tree_text(tree_at(doc, "metadata.labels"), key);
}

const struct object *kube_sim_controller(
    struct cluster_queries *look, const struct doc *doc, struct bytes *out_kind)
{
    const struct doc *references = tree_at(doc, "metadata.ownerReferences");

    *out_kind = bytes_of(NULL, 0);
    for (uint32_t i = 0; i < tree_count(references); i++) {
        const struct doc *reference = &references->elements[i];
        struct bytes version = tree_text(reference, "apiVersion"), group = {0};
        const uint8_t *slash = memchr(version.base, '/', version.size);
        const struct schema_kind *kind;
        struct object_key key;
        struct object *object;
        uint8_t uid[UUID_SIZE];

        if (!tree_is_true(reference, "controller")) {
            continue;
        }
        if (slash != NULL) {
            group = bytes_of(version.base, (size_t)(slash - version.base));
            version = bytes_of(slash + 1, version.size - group.size - 1);
        }
        *out_kind = tree_text(reference, "kind");
        kind = schema_kind_find(group, version, *out_kind);
        CHECK(kind != NULL);
        key = (struct object_key){.group = group,
            .resource = bytes_of_string(kind->plural),
            .namespace = tree_text(tree_at(doc, "metadata"), "namespace"),
            .name = tree_text(reference, "name")};
        object = view_get(look->view, &key);
        CHECK(uuid_read(tree_text(reference, "uid"), uid));
        return object != NULL && memcmp(object_uid(object), uid, sizeof uid) == 0 ? object : NULL;
    }
    return NULL;
}

bool kube_sim_job_is(const struct doc *job, const char *condition)
{
    const struct doc *conditions = tree_at(job, "status.conditions");

    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        if (text_is(tree_text(&conditions->elements[i], "type"), condition)) {
            return text_is(tree_text(&conditions->elements[i], "status"), "True");
        }
    }
    return false;
}

struct bytes kube_sim_node_of(const struct doc *pod)
{
    const struct doc *fields =
        tree_at(pod, "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
                     "nodeSelectorTerms.0.matchFields.0.values.0");
    struct bytes node = tree_text(tree_at(pod, "spec"), "nodeName");

    return node.size == 0 && fields != NULL ? doc_bytes(fields) : node;
}

int64_t kube_sim_seconds_of(struct bytes timestamp)
{
    struct moment moment = {0};

    CHECK(moment_parse(timestamp, &moment) == ERR_OK);
    return moment.seconds;
}

int64_t kube_sim_count_ready(
    struct cluster_queries *look, struct bytes namespace, struct bytes name)
{
    struct view_list list;
    struct object *object;
    int64_t count = 0;

    kube_sim_list(look, "pods", &list);
    while ((object = view_list_next(&list)) != NULL) {
        struct pod_facts facts;

        pod_facts_read(object, &facts);
        if (facts.is_ready && pod_facts_is_active(&facts)) {
            struct doc pod = kube_sim_read(look, object);

            count +=
                bytes_are_equal(tree_text(tree_at(&pod, "metadata"), "namespace"), namespace) &&
                (name.size == 0 || bytes_are_equal(kube_sim_label(&pod, "app"), name));
        }
    }
    return count;
}

int64_t kube_sim_count_healthy(struct cluster_queries *look, const struct doc *budget)
{
    return kube_sim_count_ready(look, tree_text(tree_at(budget, "metadata"), "namespace"),
        tree_text(tree_at(budget, "spec.selector.matchLabels"), "app"));
}

struct object *kube_sim_next_pod(struct index_walk *walk)
{
    struct object *object;

    do {
        object = index_walk_next(walk);
    } while (object != NULL && !kube_sim_is_of(object, "pods"));
    return object;
}

bool kube_sim_is_serving(const struct object *pod)
{
    struct pod_facts facts;

    pod_facts_read(pod, &facts);
    return facts.is_ready && pod_facts_is_active(&facts);
}

/* A controller deletes its pods in an entry that also changes the workload. */
static bool changes_a_workload(const struct change_list *changes)
{
    static const char *const resources[] = {
        "deployments", "replicasets", "daemonsets", "statefulsets"};

    for (uint32_t i = 0; i < changes->count; i++) {
        for (size_t k = 0; k < sizeof resources / sizeof resources[0]; k++) {
            if (kube_sim_is_of(changes->items[i].after, resources[k])) {
                return true;
            }
        }
    }
    return false;
}

static void note_fall(struct kube_sim *kube, const struct object_owner *owner)
{
    struct kube_sim_fall *fall = &kube->falls[kube->falls_next++ % KUBE_SIM_FALLS_MAX];

    memcpy(fall->owner, owner->uid, sizeof fall->owner);
    fall->at_ms = kube_sim_now_ms(kube);
}

/* A Deployment loses the ready pods of a ReplicaSet that a user deletes. As in Kubernetes, its
 * controller may have counted on them for a decision that is still on its way. */
static void note_deleted_set(struct cluster_queries *look, const struct object *set)
{
    const int64_t wanted = object_peek_int(set, "spec", "replicas");
    const int64_t ready = kube_sim_count(look, set).ready;
    struct object_owner owner;

    for (int64_t i = 0; i < ready && i < wanted && object_peek_controller(set, &owner); i++) {
        note_fall(look->kube, &owner);
    }
}

void kube_sim_note_falls(struct cluster_queries *look, const struct change_list *changes)
{
    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];
        struct pod_facts facts;
        struct object_owner owner;

        if (change->after == NULL && kube_sim_is_of(change->before, "replicasets")) {
            note_deleted_set(look, change->before);
        }
        if (change->after == NULL || !kube_sim_is_of(change->before, "pods") ||
            !kube_sim_is_serving(change->before) || kube_sim_is_serving(change->after) ||
            !object_peek_controller(change->after, &owner)) {
            continue;
        }
        pod_facts_read(change->after, &facts);
        if (!facts.is_terminating || !changes_a_workload(changes)) {
            note_fall(look->kube, &owner);
        }
    }
}

int64_t kube_sim_count_fallen(struct cluster_queries *look, const struct object *owner)
{
    const struct kube_sim *kube = look->kube;
    int64_t count = 0;

    for (uint32_t i = 0; i < KUBE_SIM_FALLS_MAX; i++) {
        const struct kube_sim_fall *fall = &kube->falls[i];

        count += fall->at_ms > 0 && fall->at_ms + FALL_MS > kube_sim_now_ms(kube) &&
                 memcmp(fall->owner, object_uid(owner), sizeof fall->owner) == 0;
    }
    return count;
}

struct kube_sim_counts kube_sim_count(struct cluster_queries *look, const struct object *owner)
{
    struct kube_sim_counts counts = {0};
    struct index_walk walk;
    struct object *object;

    view_find_dependents(&walk, look->view, owner);
    while ((object = kube_sim_next_pod(&walk)) != NULL) {
        struct pod_facts facts;

        pod_facts_read(object, &facts);
        counts.terminating += facts.is_terminating;
        counts.finished += facts.is_finished;
        if (pod_facts_is_active(&facts)) {
            counts.active++;
            counts.ready += facts.is_ready;
        }
    }
    return counts;
}

static struct rolling_amount amount_of(const struct doc *value)
{
    struct rolling_amount amount = {0};

    if (value != NULL && value->type == DOC_INT) {
        amount.value = (int32_t)value->integer;
    } else if (value != NULL) {
        amount = (struct rolling_amount){.value = 25, .is_percent = true};
    }
    return amount;
}

struct kube_sim_rollout kube_sim_rollout_of(
    struct cluster_queries *look, const struct object *owner, const struct doc *deployment)
{
    const struct doc *strategy = tree_at(deployment, "spec.strategy");
    int64_t replicas = tree_int(tree_at(deployment, "spec"), "replicas");
    struct kube_sim_rollout rollout = {
        .is_recreated = text_is(tree_text(strategy, "type"), "Recreate"), .most = replicas};
    struct index_walk walk;
    struct object *object;

    if (!rollout.is_recreated) {
        struct rolling rolling = {0};

        rolling_resolve(&rolling, amount_of(tree_at(strategy, "rollingUpdate.maxSurge")),
            amount_of(tree_at(strategy, "rollingUpdate.maxUnavailable")), (int32_t)replicas);
        rollout.most = replicas + rolling.surge;
        rollout.least = replicas - rolling.unavailable;
    }
    rollout.left = kube_sim_count_fallen(look, owner);
    view_find_dependents(&walk, look->view, owner);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct doc set = kube_sim_read(look, object);
        struct kube_sim_counts counts = kube_sim_count(look, object);
        int64_t wanted = tree_int(tree_at(&set, "spec"), "replicas");
        int64_t ready = counts.ready + kube_sim_count_fallen(look, object);

        rollout.wanted += wanted;
        rollout.left += ready < wanted ? ready : wanted;
    }
    return rollout;
}

void kube_sim_list(struct cluster_queries *look, const char *resource, struct view_list *out_list)
{
    const struct schema_kind *kind = schema_kind_named(bytes_of_string(resource));
    struct object_key_range range;

    CHECK(kind != NULL);
    CHECK(object_key_range_of(bytes_of_string(kind->group), bytes_of_string(kind->plural),
              bytes_of(NULL, 0), &range) == ERR_OK);
    CHECK(view_list_init(out_list, look->view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
}
