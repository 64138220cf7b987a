/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/profile/quota_oracle.h"

#include "base/check.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "schema/field/field.h"
#include "schema/quantity.h"
#include "state/object_peek.h"

/* Amounts are in thousandths. */
enum { ONE = 1000 };

enum { GRACE_MS = 2000, GRACE_ENTRIES = 32 };

static int64_t millis_of(struct bytes text)
{
    struct quantity quantity = {0};

    CHECK(text.size == 0 || quantity_parse(text, &quantity) == ERR_OK);
    return quantity_millis(&quantity);
}

/* -- The usage of one object ------------------------------------------------------------------- */

static int64_t sum_requests(const struct doc *pod, const char *resource)
{
    int64_t sum = 0;

    FOR_EACH (container, GET_LIST(pod, Pod.spec.containers)) {
        sum += millis_of(tree_text(GET(container, Container.resources.requests), resource));
    }
    return sum;
}

static int64_t cpu_of(const struct doc *pod)
{
    return sum_requests(pod, "cpu");
}

static int64_t memory_of(const struct doc *pod)
{
    return sum_requests(pod, "memory");
}

static int64_t storage_of(const struct doc *claim)
{
    return millis_of(
        tree_text(GET(claim, PersistentVolumeClaim.spec.resources.requests), "storage"));
}

static int64_t node_ports_of(const struct doc *service)
{
    return TEXT_IS(service, Service.spec.type, "NodePort") ||
                   TEXT_IS(service, Service.spec.type, "LoadBalancer")
               ? ONE * (int64_t)GET_COUNT(service, Service.spec.ports)
               : 0;
}

static const struct counted_resource {
    const char *name;                               /* In spec.hard. */
    const char *plural;                             /* The objects that use it. */
    int64_t (*amount_of)(const struct doc *object); /* NULL: one for each object. */
} resources[] = {
    {"pods", "pods", NULL},
    {"requests.cpu", "pods", cpu_of},
    {"requests.memory", "pods", memory_of},
    {"services", "services", NULL},
    {"services.nodeports", "services", node_ports_of},
    {"configmaps", "configmaps", NULL},
    {"secrets", "secrets", NULL},
    {"persistentvolumeclaims", "persistentvolumeclaims", NULL},
    {"requests.storage", "persistentvolumeclaims", storage_of},
    {"count/deployments.apps", "deployments", NULL},
    {"count/replicasets.apps", "replicasets", NULL},
    {"count/jobs.batch", "jobs", NULL},
};

static const struct counted_resource *find_resource(struct cluster_queries *look, struct bytes name)
{
    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        if (text_is(name, resources[i].name)) {
            return &resources[i];
        }
    }
    kube_sim_report(look, "quota_oracle.c cannot count %.*s", TEXT_OF(name));
    return &resources[0];
}

/* A terminating pod counts at least until its deletionTimestamp. Without a grace period, that is
 * the time of the deletion by the leader's clock, which may be ahead of this one. */
static bool is_charged(struct cluster_queries *look, const struct object *pod)
{
    const struct bytes phase = object_peek_text(pod, "status", "phase");
    const struct bytes deletion = object_peek_text(pod, "metadata", "deletionTimestamp");
    struct doc doc;

    if (text_is(phase, "Succeeded") || text_is(phase, "Failed")) {
        return false;
    }
    if (deletion.size == 0) {
        return true;
    }
    doc = kube_sim_read(look, pod);
    return GET_INT(&doc, Pod.metadata.deletionGracePeriodSeconds) > 0 &&
           kube_sim_seconds_of(deletion) > kube_sim_wall_s(look->kube);
}

static int64_t usage_of(struct cluster_queries *look, const struct counted_resource *resource,
    struct bytes namespace, const struct object *object)
{
    struct doc doc;

    if (!kube_sim_is_of(object, resource->plural) ||
        !bytes_are_equal(lookup_key(object).namespace, namespace) ||
        (kube_sim_is_of(object, "pods") && !is_charged(look, object))) {
        return 0;
    }
    if (resource->amount_of == NULL) {
        return ONE;
    }
    doc = kube_sim_read(look, object);
    return resource->amount_of(&doc);
}

/* -- The usage of a namespace ------------------------------------------------------------------ */

static int64_t count_usage(
    struct cluster_queries *look, const struct counted_resource *resource, struct bytes namespace)
{
    const struct object *object;
    struct view_list list;
    int64_t sum = 0;

    kube_sim_list(look, resource->plural, &list);
    while ((object = view_list_next(&list)) != NULL) {
        sum += usage_of(look, resource, namespace, object);
    }
    return sum;
}

static bool takes_more(struct cluster_queries *look, const struct counted_resource *resource,
    struct bytes namespace, const struct change_list *changes)
{
    for (uint32_t i = 0; i < changes->count; i++) {
        if (usage_of(look, resource, namespace, changes->items[i].after) >
            usage_of(look, resource, namespace, changes->items[i].before)) {
            return true;
        }
    }
    return false;
}

static void check_limits(
    struct cluster_queries *look, const struct object *quota, const struct change_list *changes)
{
    const struct doc doc = kube_sim_read(look, quota);
    const struct doc *hard = GET(&doc, ResourceQuota.spec.hard);
    const struct object_key key = lookup_key(quota);

    for (uint32_t i = 0; i < tree_count(hard); i++) {
        const struct counted_resource *resource = find_resource(look, doc_key(&hard->members[i]));
        const struct bytes limit = tree_text(hard, resource->name);
        const int64_t used = takes_more(look, resource, key.namespace, changes)
                                 ? count_usage(look, resource, key.namespace)
                                 : 0;

        if (used > millis_of(limit)) {
            kube_sim_report(look, "%g %s are in use, and the quota %.*s allows %.*s",
                (double)used / ONE, resource->name, TEXT_OF(key.name), TEXT_OF(limit));
        }
    }
}

/* Only claims and Services grow after their creation: no pod is resized here. */
static bool may_take_more(const struct change_list *changes)
{
    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];

        if ((change->before == NULL && !kube_sim_is_of(change->after, "events")) ||
            kube_sim_is_of(change->after, "persistentvolumeclaims") ||
            kube_sim_is_of(change->after, "services")) {
            return true;
        }
    }
    return false;
}

/* As in Kubernetes, an object that was admitted before a quota's creation may be stored after it,
 * and after its first status. The grace period counts entries too, because a server can pause. */
static void follow_new_quotas(struct cluster_queries *look, const struct change_list *changes)
{
    struct kube_sim *kube = look->kube;

    for (uint32_t i = 0; i < changes->count; i++) {
        if (changes->items[i].before == NULL &&
            kube_sim_is_of(changes->items[i].after, "resourcequotas")) {
            kube->new_quota.until_ms = kube_sim_now_ms(kube) + GRACE_MS;
            kube->new_quota.entries = GRACE_ENTRIES;
        }
    }
    if (kube->new_quota.entries > 0) {
        kube->new_quota.entries--;
    } else if (kube_sim_now_ms(kube) >= kube->new_quota.until_ms) {
        kube->new_quota.settled_revision = view_stat(look->view)->revision;
    }
}

void quota_oracle_check_entry(struct cluster_queries *look, const struct change_list *changes)
{
    const struct object *quota;
    struct view_list quotas;

    follow_new_quotas(look, changes);
    if (!may_take_more(changes)) {
        return;
    }
    kube_sim_list(look, "resourcequotas", &quotas);
    while ((quota = view_list_next(&quotas)) != NULL) {
        if (object_created_revision(quota) <= look->kube->new_quota.settled_revision) {
            check_limits(look, quota, changes);
        }
    }
}

const char *quota_oracle_find_drift(struct cluster_queries *look, const struct object *quota)
{
    const struct doc doc = kube_sim_read(look, quota);
    const struct doc *hard = GET(&doc, ResourceQuota.spec.hard);
    const struct object_key key = lookup_key(quota);

    for (uint32_t i = 0; i < tree_count(hard); i++) {
        const struct counted_resource *resource = find_resource(look, doc_key(&hard->members[i]));
        const struct bytes used = tree_text(GET(&doc, ResourceQuota.status.used), resource->name);
        const int64_t counted = count_usage(look, resource, key.namespace);

        if (used.size == 0 || millis_of(used) != counted) {
            const struct bytes text = text_format(&look->arena,
                "the quota %.*s/%.*s reports \"%.*s\" for %g %s", TEXT_OF(key.namespace),
                TEXT_OF(key.name), TEXT_OF(used), (double)counted / ONE, resource->name);

            CHECK(text.size > 0);
            return (const char *)text.base;
        }
    }
    return NULL;
}
