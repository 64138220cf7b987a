/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Defines the objects that a rollback skips, and the fields that keep their current value.
 *
 * Replica counts are in rollback_replicas.c. Two more rules are in rollback.c: objects with a
 * controller in their ownerReferences are left to that controller, and a PersistentVolumeClaim
 * created since is deleted only if it is named.
 */
#include "history/rollback/rollback_impl.h"

#include "base/text.h"
#include "history/rollback/doc_path.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/flowcontrol/flowcontrol_defaults.h"

/* -- Objects ----------------------------------------------------------------------------------- */

bool rollback_is_read_only(const struct schema_kind *kind)
{
    return kind->custom == NULL && !schema_list_has(kind->verbs, bytes_of_string("update"));
}

bool rollback_excludes_object(const struct rollback_subject *subject)
{
    static const enum builtin kinds[] = {KIND_CERTIFICATE_SIGNING_REQUEST, KIND_EVENT,
        KIND_IP_ADDRESS, KIND_LEASE, KIND_NODE, KIND_PERSISTENT_VOLUME, KIND_RESOURCE_SLICE};
    static const char *const labels[] = {
        "endpoints.kubernetes.io/managed-by", "endpointslice.kubernetes.io/managed-by"};
    const struct object *object = subject->now != NULL ? subject->now : subject->then;
    struct bytes value;

    if (rollback_is_read_only(subject->kind)) {
        return true;
    }
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (subject->kind->builtin == kinds[i]) {
            return true;
        }
    }
    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        if (object_peek_label(object, bytes_of_string(labels[i]), &value)) {
            return true;
        }
    }
    if (subject->then == NULL &&
        flowcontrol_defaults_find(subject->kind->builtin, subject->key.name) != NULL) {
        return true; /* An upgrade added this default object, and the leader would recreate it. */
    }
    /* The server maintains the default RBAC objects, but a deleted one may be recreated. */
    return (subject->kind->builtin == KIND_CONFIG_MAP &&
               text_is(subject->key.name, "kube-root-ca.crt")) ||
           (subject->now != NULL && object_peek_label(subject->now,
                                        bytes_of_string("kubernetes.io/bootstrapping"), &value));
}

/* -- Metadata and status ----------------------------------------------------------------------- */

void rollback_copy_controller_annotations(
    struct tree *tree, const struct doc *from, struct doc *object)
{
    static const char *const paths[] = {"metadata annotations deployment.kubernetes.io/revision",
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
 * set. */
static void keep_addresses(
    struct tree *tree, const struct rollback_subject *subject, struct doc *service)
{
    static const char *const paths[] = {
        "spec clusterIP", "spec clusterIPs", "spec healthCheckNodePort"};
    bool is_recreated = !rollback_is_same_uid(subject->then, subject->now);
    bool has_other_address = doc_path_get(service, paths[0]) != NULL &&
                             doc_path_get(&subject->is, paths[0]) != NULL &&
                             differs(subject, service, paths[0]);

    if (is_recreated || has_other_address) {
        keep_field(tree, subject, service, paths[0]);
        keep_field(tree, subject, service, paths[1]);
    }
    if (is_recreated ||
        (doc_path_get(service, paths[2]) != NULL && doc_path_get(&subject->is, paths[2]) != NULL)) {
        keep_field(tree, subject, service, paths[2]);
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
    case KIND_POD:
        keep_pod_fields(tree, subject, target, step);
        break;
    case KIND_SECRET:
        (void)rollback_token_review(planner, subject, target, step);
        break;
    case KIND_SERVICE:
        keep_addresses(tree, subject, target);
        rollback_service_reallocate(planner, subject, target, step);
        break;
    default:
        break;
    }
    if (HAS(&subject->is, ClusterRole.aggregationRule)) { /* A controller computes the rules. */
        keep_field(tree, subject, target, "rules");
    }
}
