/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Defines the objects that a rollback skips, and the fields that keep their current value.
 *
 * Replica counts are in rollback_replicas.c, what operators maintain in rollback_authors.c, and
 * objects with a controller in rollback.c.
 */
#include "history/rollback/rollback_impl.h"

#include "base/text.h"
#include "history/rollback/kinds/rollback_suspension.h"
#include "history/rollback/plan/doc_path.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/flowcontrol/flowcontrol_defaults.h"
#include "schema/serving_bundle_name.h"

/* -- Objects ----------------------------------------------------------------------------------- */

bool rollback_is_read_only(const struct schema_kind *kind)
{
    return kind->custom == NULL && !schema_list_has(kind->verbs, bytes_of_string("update"));
}

static bool has_generated_endpoints(const struct rollback_subject *subject)
{
    const enum builtin kind = subject->kind->builtin;
    const char *label = kind == KIND_ENDPOINTS ? "endpoints.kubernetes.io/managed-by"
                                               : "endpointslice.kubernetes.io/managed-by";
    struct bytes manager;

    return (kind == KIND_ENDPOINTS || kind == KIND_ENDPOINT_SLICE) &&
           object_peek_label(subject->now != NULL ? subject->now : subject->then,
               bytes_of_string(label), &manager) &&
           authorship_is_endpoints_controller(manager);
}

static const char *exclusion_by_kind(const struct rollback_subject *subject)
{
    const bool is_changed = subject->then != NULL && subject->now != NULL;
    struct bytes value;

    if (rollback_is_read_only(subject->kind)) {
        return "only the server writes this kind";
    }
    if (has_generated_endpoints(subject)) {
        return "a controller derives it from its Service";
    }
    switch (subject->kind->builtin) {
    case KIND_CERTIFICATE_SIGNING_REQUEST:
    case KIND_EVENT:
    case KIND_IP_ADDRESS:
    case KIND_LEASE:
    case KIND_POD_CERTIFICATE_REQUEST:
    case KIND_RESOURCE_SLICE:
    case KIND_STORAGE_VERSION_MIGRATION:
        return "this kind is never rolled back: use kubectl";
    case KIND_CLUSTER_TRUST_BUNDLE:
        return text_begins(subject->key.name, SERVING_BUNDLE_NAME_PREFIX)
                   ? "the server maintains it"
                   : NULL;
    case KIND_API_SERVICE: /* kube-apiserver registers one for each group version that it serves. */
        return object_peek_label(subject->now != NULL ? subject->now : subject->then,
                   bytes_of_string("kube-aggregator.kubernetes.io/automanaged"), &value)
                   ? "the server maintains it"
                   : NULL;
    case KIND_CSI_NODE:
        return "its node reports the drivers that run there";
    case KIND_NODE:
        if (is_changed) {
            return "a Node is rolled back only if you name it";
        }
        if (subject->now == NULL) {
            return "a Node returns when its machine joins again";
        }
        return "a rollback removes no Node: use kubectl delete";
    case KIND_PERSISTENT_VOLUME:
        return "a PersistentVolume is rolled back only if you name it";
    case KIND_CONFIG_MAP:
        return text_is(subject->key.name, "kube-root-ca.crt") ||
                       (text_is(subject->key.namespace, "kube-system") &&
                           text_is(subject->key.name, "extension-apiserver-authentication"))
                   ? "the server maintains it"
                   : NULL;
    default:
        /* An upgrade added this default object, and the leader would recreate it. */
        return subject->then == NULL &&
                       flowcontrol_defaults_find(subject->kind->builtin, subject->key.name) != NULL
                   ? "the server maintains it"
                   : NULL;
    }
}

bool rollback_excludes_object(const struct rollback_subject *subject)
{
    return exclusion_by_kind(subject) != NULL;
}

bool rollback_is_by_product(const struct rollback_subject *subject)
{
    struct bytes manager;

    return (subject->kind->builtin == KIND_EVENT && !subject->is_named) ||
           (subject->kind->builtin == KIND_IP_ADDRESS &&
               object_peek_label(subject->now != NULL ? subject->now : subject->then,
                   bytes_of_string("ipaddress.kubernetes.io/managed-by"), &manager));
}

bool rollback_is_deleted_with_namespace(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const struct object_key key = {
        .resource = bytes_of_string("namespaces"), .name = subject->key.namespace};
    const struct object *after =
        subject->now == NULL && key.name.size > 0 ? view_get(planner->source->after, &key) : NULL;
    const struct object *then = after != NULL ? view_get(planner->source->then, &key) : NULL;

    return then != NULL && !rollback_is_terminating(then) && rollback_is_terminating(after);
}

/* Whether only an upgrade has added or changed a default role or binding. */
static bool is_upgraded_default(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    if (subject->now == NULL || !authorship_is_default(&subject->is)) {
        return false;
    }
    if (subject->then != NULL && subject->is_named) {
        return false;
    }
    for (const struct rollback_writes *writes = rollback_writes_of(planner, subject);
         writes != NULL; writes = writes->next) {
        if (writes->author->kind != AUTHORSHIP_UNKNOWN) {
            return false;
        }
    }
    return true;
}

/* A terminating namespace counts as deleted, so its remaining contents have nowhere to return to.
 */
static bool was_in_terminating_namespace(
    const struct rollback_source *source, const struct rollback_subject *subject)
{
    const struct object_key key = {
        .resource = bytes_of_string("namespaces"), .name = subject->key.namespace};
    const struct object *then =
        subject->now == NULL && key.name.size > 0 ? view_get(source->then, &key) : NULL;

    return then != NULL && rollback_is_terminating(then) && view_get(source->now, &key) == NULL;
}

const char *rollback_exclusion(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const enum builtin kind = subject->kind->builtin;
    const bool is_named = subject->is_named && !planner->source->is_fork;

    if (planner->options->is_exact && !rollback_is_read_only(subject->kind)) {
        return NULL;
    }
    if (!subject->is_named && was_in_terminating_namespace(planner->source, subject)) {
        return "its namespace was already being deleted at that revision";
    }
    if (kind == KIND_PERSISTENT_VOLUME && subject->then == NULL &&
        GET_TEXT(&subject->is, PersistentVolume.spec.claimRef.uid).size > 0) {
        return "it holds the data of a claim";
    }
    if (is_named && (kind == KIND_PERSISTENT_VOLUME ||
                        (kind == KIND_NODE && subject->then != NULL && subject->now != NULL))) {
        return NULL;
    }
    return is_upgraded_default(planner, subject) ? "the server maintains it"
                                                 : exclusion_by_kind(subject);
}

/* -- Metadata and status ----------------------------------------------------------------------- */

void rollback_copy_controller_annotations(
    struct tree *tree, const struct doc *from, struct doc *object)
{
    static const char *const paths[] = {"metadata annotations deployment.kubernetes.io/revision",
        "metadata annotations deprecated.daemonset.template.generation",
        /* Releases up to 0.3.0 wrote these. */
        "metadata annotations reckon.dev/autoscaler",
        "metadata annotations reckon.dev/balanced-by"};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        doc_path_set(tree, object, paths[i], doc_path_get(from, paths[i]));
    }
}

/* An empty map is the same as a missing one. */
static void drop_empty(struct tree *tree, struct doc *object, const char *path)
{
    const struct doc *value = doc_path_get(object, path);

    if (value != NULL && (value->type == DOC_NULL || value->type == DOC_OBJECT) &&
        tree_count(value) == 0) {
        doc_path_set(tree, object, path, NULL);
    }
}

struct doc rollback_restorable_fields(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object)
{
    static const char *const restored[] = {"labels", "annotations", "ownerReferences"};
    struct doc fields = tree_shallow(tree, object);
    struct doc metadata = doc_object();

    (void)kind;
    for (size_t i = 0; i < sizeof restored / sizeof restored[0]; i++) {
        const struct doc *value =
            doc_get(doc_get(object, bytes_of_string("metadata")), bytes_of_string(restored[i]));
        if (value != NULL) {
            tree_set(tree, &metadata, restored[i], *value);
        }
    }
    SET_FIELD(tree, &fields, Object.metadata, metadata);
    doc_path_set(tree, &fields, "status", NULL);
    doc_path_set(tree, &fields, "kind", NULL);
    doc_path_set(tree, &fields, "apiVersion", NULL);
    rollback_copy_controller_annotations(tree, NULL, &fields);
    doc_path_set(tree, &fields, ROLLBACK_RESTARTED, NULL);
    drop_empty(tree, &fields, "metadata labels");
    drop_empty(tree, &fields, "metadata annotations");
    drop_empty(tree, &fields, "spec template metadata annotations");
    return fields;
}

/* -- Fields ------------------------------------------------------------------------------------ */

static bool differs(
    const struct rollback_subject *subject, const struct doc *target, const char *path)
{
    return !doc_is_equal(doc_path_get(target, path), doc_path_get(&subject->is, path));
}

static void keep_field(
    struct tree *tree, const struct rollback_subject *subject, struct doc *target, const char *path)
{
    doc_path_set(tree, target, path, doc_path_get(&subject->is, path));
}

/* Keep the pod fields that Kubernetes does not allow to be reverted. */
static void keep_pod_fields(struct tree *tree, const struct rollback_subject *subject,
    struct doc *pod, struct rollback_step *step)
{
    if (differs(subject, pod, "spec ephemeralContainers")) {
        rollback_add_note(tree, step, bytes_of_string("debug containers are left unchanged"));
    }
    keep_field(tree, subject, pod, "spec ephemeralContainers");
    keep_field(tree, subject, pod, "spec nodeName");
    keep_field(tree, subject, pod, "spec schedulingGates");
}

/* Keep the Service's current ClusterIPs and health check node port, which are immutable once
 * set. Whether it is headless is the user's choice, and takes a replacement. */
static void keep_addresses(
    struct tree *tree, const struct rollback_subject *subject, struct doc *service)
{
    static const char *const paths[] = {
        "spec clusterIP", "spec clusterIPs", "spec healthCheckNodePort"};
    bool has_other_address = doc_path_get(service, paths[0]) != NULL &&
                             doc_path_get(&subject->is, paths[0]) != NULL &&
                             differs(subject, service, paths[0]);

    if (TEXT_IS(service, Service.spec.clusterIP, "None") !=
        TEXT_IS(&subject->is, Service.spec.clusterIP, "None")) {
        return;
    }
    if (has_other_address) {
        keep_field(tree, subject, service, paths[0]);
        keep_field(tree, subject, service, paths[1]);
    }
    if (doc_path_get(service, paths[2]) != NULL && doc_path_get(&subject->is, paths[2]) != NULL) {
        keep_field(tree, subject, service, paths[2]);
    }
}

/* The annotation decides what a plan does, so it must outlast the plan's first entry. */
static void keep_operator_annotation(struct tree *tree, const struct rollback_subject *subject,
    struct doc *account, struct rollback_step *step)
{
    static const char path[] = "metadata annotations " ACCOUNT_PROFILE_ANNOTATION;

    if (!subject->is_named && differs(subject, account, path)) {
        keep_field(tree, subject, account, path);
        drop_empty(tree, account, "metadata annotations");
        rollback_add_note(tree, step,
            bytes_of_string(ACCOUNT_PROFILE_ANNOTATION " is rolled back only if you name it"));
    }
}

void rollback_exclude_fields(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *target, struct rollback_step *step)
{
    struct tree *tree = planner->tree;

    switch (subject->kind->builtin) {
    case KIND_NAMESPACE:
        keep_field(tree, subject, target, "spec");
        break;
    case KIND_PERSISTENT_VOLUME_CLAIM:
        rollback_claim_restore(planner, subject, target, step);
        break;
    case KIND_NODE:
        if (!planner->options->is_exact) {
            rollback_node_restore(tree, subject, target);
        }
        break;
    case KIND_PERSISTENT_VOLUME:
        if (!planner->options->is_exact) {
            rollback_volume_restore(tree, &subject->is, target, step);
        }
        break;
    case KIND_JOB:
        rollback_job_keep_generated(tree, subject, target);
        break;
    case KIND_POD:
        rollback_job_keep_generated(tree, subject, target);
        keep_pod_fields(tree, subject, target, step);
        break;
    case KIND_SECRET:
        (void)rollback_token_review(planner, subject, target, step);
        break;
    case KIND_SERVICE_ACCOUNT:
        keep_operator_annotation(tree, subject, target, step);
        break;
    case KIND_SERVICE:
        keep_addresses(tree, subject, target);
        rollback_service_keep_assigned(tree, subject, &subject->is, target);
        rollback_service_reallocate(planner, subject, target, step);
        break;
    default:
        break;
    }
    rollback_suspension_keep(planner, subject, target);
    /* A controller computes the rules of an aggregated role. */
    if (HAS(&subject->is, ClusterRole.aggregationRule) &&
        HAS(target, ClusterRole.aggregationRule)) {
        keep_field(tree, subject, target, "rules");
    }
}

struct doc rollback_desired_object(struct tree *tree, const struct doc *was, const struct doc *is,
    const struct doc *current, const struct doc *target)
{
    static const char *const restored[] = {"labels", "annotations", "ownerReferences"};
    const struct doc *restarted =
        doc_is_equal(doc_path_get(current, "spec template"), doc_path_get(target, "spec template"))
            ? is
            : was;
    struct doc desired = tree_shallow(tree, target);
    struct doc metadata = tree_shallow(tree, doc_path_get(is, "metadata"));

    for (size_t i = 0; i < sizeof restored / sizeof restored[0]; i++) {
        doc_path_set(tree, &metadata, restored[i],
            doc_path_get(doc_path_get(target, "metadata"), restored[i]));
    }
    SET_FIELD(tree, &desired, Object.metadata, metadata);
    rollback_copy_controller_annotations(tree, is, &desired);
    doc_path_set(tree, &desired, ROLLBACK_RESTARTED, doc_path_get(restarted, ROLLBACK_RESTARTED));
    doc_path_set(tree, &desired, "status", doc_path_get(is, "status"));
    return desired;
}
