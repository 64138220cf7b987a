/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/cluster_queries.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/rolling.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum { ARENA_MAX = 64 << 20, TEXT_MAX = 512, FALL_MS = 2000 };

void realm_look_init(struct realm_look *look, struct realm *realm, const struct view *view)
{
    *look = (struct realm_look){.realm = realm, .view = view};
    arena_init(&look->arena, ARENA_MAX);
}

void realm_look_deinit(struct realm_look *look)
{
    arena_deinit(&look->arena);
}

struct doc realm_read(struct realm_look *look, const struct object *object)
{
    struct object_key key;
    struct doc doc;

    CHECK(object_key_decode(object_key_encoded(object), &key) == ERR_OK);
    CHECK(object_doc_of(object, object_doc_kind(&key), 0, &look->arena, &doc) == ERR_OK);
    return doc;
}

bool realm_is_of(const struct object *object, const char *resource)
{
    struct object_key key;

    return object != NULL && object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
           text_is(key.resource, resource);
}

void realm_report(struct realm_look *look, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    oracle_report(look->realm->plane->oracle, "entry %llu: %s",
        (unsigned long long)view_stat(look->view)->index, text);
}

struct bytes realm_label(const struct doc *doc, const char *key)
{
    return tree_text(tree_at(doc, "metadata.labels"), key);
}

const struct object *realm_controller(
    struct realm_look *look, const struct doc *doc, struct bytes *out_kind)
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

bool realm_job_is(const struct doc *job, const char *condition)
{
    const struct doc *conditions = tree_at(job, "status.conditions");

    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        if (text_is(tree_text(&conditions->elements[i], "type"), condition)) {
            return text_is(tree_text(&conditions->elements[i], "status"), "True");
        }
    }
    return false;
}

struct bytes realm_node_of(const struct doc *pod)
{
    const struct doc *fields =
        tree_at(pod, "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
                     "nodeSelectorTerms.0.matchFields.0.values.0");
    struct bytes node = tree_text(tree_at(pod, "spec"), "nodeName");

    return node.size == 0 && fields != NULL ? doc_bytes(fields) : node;
}

int64_t realm_count_ready(struct realm_look *look, struct bytes name)
{
    struct view_list list;
    struct object *object;
    int64_t count = 0;

    realm_list(look, "pods", &list);
    while ((object = view_list_next(&list)) != NULL) {
        struct pod_facts facts;

        pod_facts_read(object, &facts);
        if (facts.is_ready && pod_facts_is_active(&facts)) {
            struct doc pod = realm_read(look, object);

            count += bytes_are_equal(realm_label(&pod, "app"), name);
        }
    }
    return count;
}

struct object *realm_next_pod(struct index_walk *walk)
{
    struct object *object;

    do {
        object = index_walk_next(walk);
    } while (object != NULL && !realm_is_of(object, "pods"));
    return object;
}

bool realm_is_serving(const struct object *pod)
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
            if (realm_is_of(changes->items[i].after, resources[k])) {
                return true;
            }
        }
    }
    return false;
}

void realm_note_falls(struct realm_look *look, const struct change_list *changes)
{
    struct realm *realm = look->realm;

    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];
        struct pod_facts facts;
        struct object_owner owner;

        if (change->after == NULL || !realm_is_of(change->before, "pods") ||
            !realm_is_serving(change->before) || realm_is_serving(change->after) ||
            !object_peek_controller(change->after, &owner)) {
            continue;
        }
        pod_facts_read(change->after, &facts);
        if (!facts.is_terminating || !changes_a_workload(changes)) {
            struct realm_fall *fall = &realm->falls[realm->falls_next++ % REALM_FALLS_MAX];

            memcpy(fall->owner, owner.uid, sizeof fall->owner);
            fall->at_ms = realm_now_ms(realm);
        }
    }
}

int64_t realm_count_fallen(struct realm_look *look, const struct object *owner)
{
    const struct realm *realm = look->realm;
    int64_t count = 0;

    for (uint32_t i = 0; i < REALM_FALLS_MAX; i++) {
        const struct realm_fall *fall = &realm->falls[i];

        count += fall->at_ms > 0 && fall->at_ms + FALL_MS > realm_now_ms(realm) &&
                 memcmp(fall->owner, object_uid(owner), sizeof fall->owner) == 0;
    }
    return count;
}

struct realm_counts realm_count(struct realm_look *look, const struct object *owner)
{
    struct realm_counts counts = {0};
    struct index_walk walk;
    struct object *object;

    view_find(&walk, look->view, INDEX_BY_OWNER, bytes_of(object_uid(owner), OBJECT_UID_SIZE));
    while ((object = realm_next_pod(&walk)) != NULL) {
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

struct realm_rollout realm_rollout_of(
    struct realm_look *look, const struct object *owner, const struct doc *deployment)
{
    const struct doc *strategy = tree_at(deployment, "spec.strategy");
    int64_t replicas = tree_int(tree_at(deployment, "spec"), "replicas");
    struct realm_rollout rollout = {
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
    view_find(&walk, look->view, INDEX_BY_OWNER, bytes_of(object_uid(owner), OBJECT_UID_SIZE));
    while ((object = index_walk_next(&walk)) != NULL) {
        struct doc set = realm_read(look, object);
        struct realm_counts counts = realm_count(look, object);
        int64_t wanted = tree_int(tree_at(&set, "spec"), "replicas");
        int64_t ready = counts.ready + realm_count_fallen(look, object);

        rollout.wanted += wanted;
        rollout.left += ready < wanted ? ready : wanted;
    }
    return rollout;
}

void realm_list(struct realm_look *look, const char *resource, struct view_list *out_list)
{
    const struct schema_kind *kind = schema_kind_named(bytes_of_string(resource));
    struct object_key_range range;

    CHECK(kind != NULL);
    CHECK(object_key_range_of(bytes_of_string(kind->group), bytes_of_string(kind->plural),
              bytes_of(NULL, 0), &range) == ERR_OK);
    CHECK(view_list_init(out_list, look->view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
}
