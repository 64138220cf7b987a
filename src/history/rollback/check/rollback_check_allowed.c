/* SPDX-License-Identifier: Apache-2.0 */
/* The differences that a full success may have. This file is the table "Allowed differences" of
 * docs/reference/rollback-rules.md: change both together. */
#include "history/rollback/check/rollback_check_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/text_match.h"
#include "history/releases/release_summary.h"
#include "history/releases/undo/release_undo.h"
#include "history/rollback/plan/rollback_authors.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_history.h"
#include "history/rollback/scope/rollback_managers.h"
#include "history/rollback/scope/rollback_mirror.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/quantity.h"
#include "schema/serving_bundle_name.h"
#include "writer/secret.h"

#define ANNOTATION "metadata.annotations["
#define TOKEN_VOLUME "kube-api-access-"

/* -- Objects ----------------------------------------------------------------------------------- */

static bool is_generated(const struct object *object)
{
    struct bytes value;

    if (object_peek_label(object, bytes_of_string("endpoints.kubernetes.io/managed-by"), &value) ||
        object_peek_label(
            object, bytes_of_string("endpointslice.kubernetes.io/managed-by"), &value)) {
        return authorship_is_endpoints_controller(value);
    }
    return object_peek_label(
        object, bytes_of_string("kube-aggregator.kubernetes.io/automanaged"), &value);
}

/* A StatefulSet would create its claim again, but without the data. */
static bool is_controlled(const struct check_subject *subject, const struct object *object)
{
    struct object_owner owner;

    return object != NULL && object_peek_controller(object, &owner) &&
           !(subject->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM &&
               text_is(owner.kind, "StatefulSet"));
}

bool check_allows_kind(const struct check_subject *subject)
{
    const struct object *object = subject->before != NULL ? subject->before : subject->then;

    if (subject->is_named || object == NULL) {
        return object == NULL;
    }
    switch (subject->kind->builtin) {
    case KIND_CERTIFICATE_SIGNING_REQUEST:
    case KIND_CSI_NODE:
    case KIND_EVENT:
    case KIND_IP_ADDRESS:
    case KIND_LEASE:
    case KIND_NODE:
    case KIND_PERSISTENT_VOLUME:
    case KIND_POD_CERTIFICATE_REQUEST:
    case KIND_RESOURCE_SLICE:
    case KIND_STORAGE_VERSION_MIGRATION:
        return true;
    case KIND_CLUSTER_TRUST_BUNDLE:
        return text_begins(subject->key.name, SERVING_BUNDLE_NAME_PREFIX) ||
               is_controlled(subject, object);
    default:
        break;
    }
    return is_controlled(subject, object) || text_is(subject->key.group, "reckon.dev") ||
           (subject->kind->custom == NULL &&
               !schema_list_has(subject->kind->verbs, bytes_of_string("update"))) ||
           (subject->kind->builtin == KIND_CONFIG_MAP &&
               text_is(subject->key.name, "kube-root-ca.crt")) ||
           is_generated(object);
}

/* NULL stands for an earlier rollback to the same target. */
static bool keeps_changes_of(
    const struct check *check, const struct check_subject *subject, struct rollback_author *author)
{
    return author == NULL || rollback_filter_has_author(check->source->filter, author->name) ||
           (!subject->is_named && rollback_authors_role(check->source, author).is_operator);
}

/* NULL if the log was not read for this object. */
static const struct rollback_record *record_of(
    const struct check *check, const struct check_subject *subject)
{
    struct rollback_history *history = check->source->history;

    return object_map_get(&history->authors.answered, subject->encoded) != NULL ||
                   object_map_get(&history->deleters.answered, subject->encoded) != NULL
               ? rollback_writers_find(&history->writers, subject->encoded)
               : NULL;
}

/* The cluster's own writes are not recorded. But it also deletes objects on behalf of users. */
static bool has_only_kept_changes(const struct check *check, const struct check_subject *subject)
{
    const struct rollback_record *record = record_of(check, subject);
    const uint64_t until = check->source->history->until;

    if (record == NULL) {
        return false;
    }
    /* A mirror without audit events knows no deleter, and goes by who had written the object. */
    if (subject->end == NULL && record->deleter != NULL &&
        record->deleter->kind == AUTHORSHIP_UNKNOWN) {
        return object_map_get(&check->source->history->retired, subject->encoded) != NULL;
    }
    if (subject->end == NULL) {
        return record->deleter != NULL && keeps_changes_of(check, subject, record->deleter);
    }
    for (const struct rollback_writes *writes = record->writes; writes != NULL;
         writes = writes->next) {
        if ((until == 0 || writes->first <= until) &&
            !keeps_changes_of(check, subject, writes->author)) {
            return false;
        }
    }
    return subject->before != NULL && (record->writes != NULL || !subject->is_named);
}

/* Whether an owner that the object had at the target is missing in the end. */
static bool has_lost_owner(const struct check *check, const struct check_subject *subject)
{
    struct object_owners owners =
        subject->then != NULL ? object_peek_owners(subject->then) : (struct object_owners){0};
    struct object_owner reference;

    while (object_peek_next_owner(&owners, &reference)) {
        struct object_key key;
        const struct object *owner =
            rollback_owner_key(check->source, subject->key.namespace, &reference, &key)
                ? view_get(check->end, &key)
                : NULL;

        if (owner == NULL || memcmp(object_uid(owner), reference.uid, OBJECT_UID_SIZE) != 0) {
            return true;
        }
    }
    return false;
}

static bool is_token(const struct check_subject *subject, const struct doc *object)
{
    return subject->kind->builtin == KIND_SECRET &&
           (TEXT_IS(object, Secret.type, SECRET_OF_ACCOUNT) ||
               TEXT_IS(object, Secret.type, "bootstrap.kubernetes.io/token"));
}

/* An automatic rollback also spares the namespace or CRD of objects that it does not delete. */
static bool allows_new(const struct check *check, const struct check_subject *subject)
{
    const enum builtin kind = subject->kind->builtin;

    if (check->options->is_exact) {
        return kind == KIND_PERSISTENT_VOLUME_CLAIM || kind == KIND_PERSISTENT_VOLUME ||
               kind == KIND_NAMESPACE || kind == KIND_CUSTOM_RESOURCE_DEFINITION;
    }
    return check->options->keeps_new ||
           rollback_mirror_had_missed(check->source, subject->before) ||
           (!subject->is_named &&
               (kind == KIND_PERSISTENT_VOLUME_CLAIM ||
                   (kind == KIND_SERVICE_ACCOUNT && text_is(subject->key.name, "default"))));
}

/* The pods of a workload are interchangeable. Those of the end state are compared separately. */
static bool is_replaced_pod(const struct check *check, const struct check_subject *subject)
{
    const struct object *top;

    if (subject->kind->builtin != KIND_POD || check_is_same(subject->then, subject->end)) {
        return false;
    }
    top = rollback_owner_top(check->source->then, subject->then);
    return top != subject->then &&
           check_is_same(top, object_map_get(view_map(check->end), object_key_encoded(top)));
}

bool check_allows_object(struct check *check, const struct check_subject *subject)
{
    const struct object_map *finished = check->source->finished;
    struct doc then;

    /* The plan may also undo what the cluster has written, such as an autoscaler's count. */
    if (!check_find(check, &subject->key)->has_restore && has_only_kept_changes(check, subject)) {
        return true;
    }
    if (subject->then == NULL) {
        return allows_new(check, subject);
    }
    if (is_replaced_pod(check, subject)) {
        return true;
    }
    if (subject->is_named || check_is_same(subject->then, subject->end)) {
        return false;
    }
    then = check_open(check, subject->kind, subject->then);
    return rollback_is_finished(subject->kind, &then) ||
           (subject->end == NULL &&
               (is_token(subject, &then) || has_lost_owner(check, subject) ||
                   (finished != NULL && object_map_get(finished, subject->encoded) != NULL)));
}

/* Whether a tool is suspended in the present, and would no longer be in the end. */
static bool is_resumed(struct check *check, const struct check_subject *subject)
{
    struct doc before, end;

    if (subject->is_named || check->source->after != NULL || subject->before == NULL ||
        subject->end == NULL || object_revision(subject->before) == object_revision(subject->end)) {
        return false;
    }
    before = check_open(check, subject->kind, subject->before);
    end = check_open(check, subject->kind, subject->end);
    return release_undo_next_switch(NULL, &subject->key, &end, &before) != NULL;
}

const char *check_find_revived(struct check *check, const struct check_subject *subject)
{
    const enum builtin kind = subject->kind->builtin;
    struct doc then, before, end;

    if (is_resumed(check, subject)) {
        return "a GitOps tool would resume, and apply the bad change again";
    }
    if (subject->then == NULL || subject->end == NULL ||
        (kind != KIND_SECRET && kind != KIND_JOB && kind != KIND_POD &&
            kind != KIND_PERSISTENT_VOLUME) ||
        !check_find(check, &subject->key)->has_step) {
        return NULL;
    }
    then = check_open(check, subject->kind, subject->then);
    before = check_open(check, subject->kind, subject->before);
    end = check_open(check, subject->kind, subject->end);
    if (kind == KIND_PERSISTENT_VOLUME) {
        return HAS(&before, PersistentVolume.spec.claimRef.uid) &&
                       !doc_is_equal(GET(&before, PersistentVolume.spec.claimRef.uid),
                           GET(&end, PersistentVolume.spec.claimRef.uid))
                   ? "it would be taken from its claim"
                   : NULL;
    }
    if (kind != KIND_SECRET) {
        return subject->before == NULL && rollback_is_finished(subject->kind, &then) &&
                       !rollback_is_finished(subject->kind, &end)
                   ? "it had finished, and would run again"
                   : NULL;
    }
    return is_token(subject, &end) && (!subject->is_named || check->source->after != NULL) &&
                   doc_is_equal(GET(&then, Secret.data), GET(&end, Secret.data)) &&
                   !doc_is_equal(GET(&before, Secret.data), GET(&end, Secret.data))
               ? "its revoked token would be valid again"
               : NULL;
}

/* -- Fields ------------------------------------------------------------------------------------ */

/* Values that the cluster assigns or maintains, by a part of their path. */
static const struct assigned_field {
    const char *resource; /* NULL: any. */
    const char *path;
} assigned_fields[] = {
    {NULL, "metadata.finalizers"},
    {NULL, ANNOTATION "deployment.kubernetes.io/revision]"},
    {NULL, ANNOTATION "reckon.dev/autoscaler]"},
    {NULL, ANNOTATION "reckon.dev/balanced-by]"},
    {"jobs", "controller-uid"},
    {"namespaces", "spec.finalizers"},
    {"nodes", "metadata.annotations"},
    {"nodes", "spec.podCIDR"},
    {"nodes", "spec.providerID"},
    {"persistentvolumeclaims", ANNOTATION "pv.kubernetes.io/"},
    {"persistentvolumeclaims", ANNOTATION "volume.beta.kubernetes.io/storage-provisioner]"},
    {"persistentvolumeclaims", ANNOTATION "volume.kubernetes.io/"},
    {"persistentvolumeclaims", "spec.volumeName"}, /* It has a comparison of its own. */
    {"persistentvolumes", ANNOTATION "pv.kubernetes.io/"},
    {"persistentvolumes", "spec.claimRef"},
    {"pods", "spec.ephemeralContainers"},
    {"pods", "spec.nodeName"},
    {"pods", "spec.schedulingGates"},
    {"pods", "spec.volumes[" TOKEN_VOLUME},
    {"serviceaccounts", ANNOTATION ACCOUNT_PROFILE_ANNOTATION "]"},
    {"services", ".nodePort"},
    {"services", "spec.healthCheckNodePort"},
};

static bool is_text(const struct doc *value, const char *prefix)
{
    return value != NULL && value->type == DOC_STRING && text_begins(doc_bytes(value), prefix);
}

/* Whether `others` has all of `taints`, apart from those that describe a node's condition. */
static bool has_taints(const struct doc *others, const struct doc *taints)
{
    FOR_EACH (taint, taints) {
        const struct doc *key = GET(taint, Taint.key);

        if (!is_text(key, "node.kubernetes.io/") &&
            !is_text(key, "node.cloudprovider.kubernetes.io/") && !tree_has(others, taint)) {
            return false;
        }
    }
    return true;
}

static bool is_enlarged(const struct diff_field *field)
{
    struct quantity asked, given;

    return text_is(field->path, "spec.resources.requests.storage") && is_text(field->before, "") &&
           is_text(field->after, "") &&
           quantity_parse(doc_bytes(field->before), &asked) == ERR_OK &&
           quantity_parse(doc_bytes(field->after), &given) == ERR_OK &&
           quantity_compare(&given, &asked) >= 0;
}

static bool is_assigned(
    const struct check_subject *subject, const struct doc *end, const struct diff_field *field)
{
    for (size_t i = 0; i < sizeof assigned_fields / sizeof assigned_fields[0]; i++) {
        const struct assigned_field *row = &assigned_fields[i];

        if ((row->resource == NULL ||
                (subject->kind->custom == NULL && text_is(subject->key.resource, row->resource))) &&
            text_contains(field->path, row->path)) {
            return true;
        }
    }
    switch (subject->kind->builtin) {
    case KIND_CLUSTER_ROLE:
        return text_is(field->path, "rules") && HAS(end, ClusterRole.aggregationRule);
    case KIND_NODE:
        return text_is(field->path, "spec.taints") && has_taints(field->before, field->after) &&
               has_taints(field->after, field->before);
    case KIND_PERSISTENT_VOLUME_CLAIM:
        return is_enlarged(field);
    case KIND_POD:
        return is_text(field->before, TOKEN_VOLUME);
    case KIND_SERVICE:
        return text_begins(field->path, "spec.clusterIP") && !is_text(field->before, "None") &&
               !is_text(field->after, "None");
    default:
        return is_token(subject, end) &&
               (text_begins(field->path, "data") || text_contains(field->path, "[kubernetes.io/"));
    }
}

static bool is_stopped_by_hand(
    struct check *check, const struct check_subject *subject, const struct view *view)
{
    const struct doc workload = check_open(check, subject->kind, view_get(view, &subject->key));

    return HAS(&workload, Workload.spec.replicas) &&
           GET_INT(&workload, Workload.spec.replicas) == 0 &&
           rollback_managers_is_switched_off(view, subject->kind, &subject->key, &check->scratch);
}

static bool has_custom_autoscaler(
    struct check *check, const struct check_subject *subject, const struct view *view)
{
    AUTO(object_map_deinit)
    struct object_map scalers =
        rollback_managers_custom_autoscalers(view, &subject->key, &check->scratch);

    return scalers.count > 0;
}

/* A program's count stays if its autoscaler does, or with a warning. An automatic rollback does
 * not stop for it. */
static bool is_scaled_by_program(struct check *check, const struct check_subject *subject)
{
    const struct doc before = check_open(check, subject->kind, subject->before);

    return rollback_managers_scaler(&before).size > 0 &&
           (check->options->is_exact || check_find(check, &subject->key)->has_warning ||
               has_custom_autoscaler(check, subject, check->end));
}

static bool is_autoscaled(struct check *check, const struct check_subject *subject)
{
    return is_controlled(subject, subject->end) || is_scaled_by_program(check, subject) ||
           (rollback_managers_autoscaler(check->end, subject->kind, &subject->key, &check->scratch)
                       .size > 0 &&
               !is_stopped_by_hand(check, subject, check->end) &&
               !is_stopped_by_hand(check, subject, check->source->then));
}

/* Whether a revert returns to the target's count, which an autoscaler had changed. */
static bool is_former_count(
    struct check *check, const struct check_subject *subject, const struct doc *end)
{
    const struct doc then = check_open(check, subject->kind, subject->then);

    return check->source->after != NULL && !subject->is_excluded &&
           doc_is_equal(GET(&then, Workload.spec.replicas), GET(end, Workload.spec.replicas)) &&
           (rollback_managers_autoscaler(
                check->source->now, subject->kind, &subject->key, &check->scratch)
                       .size > 0 ||
               has_custom_autoscaler(check, subject, check->source->now));
}

static bool is_suspension(struct check *check, const struct check_subject *subject,
    const struct doc *end, const struct diff_field *field)
{
    const struct doc then = check_open(check, subject->kind, subject->then);
    const struct release_switch *found = NULL;

    do {
        found = release_undo_next_switch(found, &subject->key, &then, end);
    } while (found != NULL && !text_begins(field->path, found->diff_path));
    return found != NULL && check->source->after == NULL && !subject->is_excluded;
}

bool check_allows_field(struct check *check, const struct check_subject *subject,
    const struct doc *end, const struct diff_field *field)
{
    if (text_ends_with(field->path, ANNOTATION "kubectl.kubernetes.io/restartedAt]")) {
        return !subject->is_excluded;
    }
    return is_assigned(subject, end, field) ||
           (text_is(field->path, "spec.replicas") &&
               (is_autoscaled(check, subject) || is_former_count(check, subject, end))) ||
           (text_begins(field->path, "metadata.ownerReferences") &&
               has_lost_owner(check, subject)) ||
           (check->source->history->release.is_found &&
               release_summary_part_of(field) >= RELEASE_SUMMARY_VERSION_LABELS) ||
           is_suspension(check, subject, end, field);
}

static void add_change(struct check *check, const struct check_subject *subject,
    const struct object *before, const struct object *after, struct diff *fields)
{
    const struct doc old = check_open(check, subject->kind, before ? before : subject->then);
    const struct doc new = check_open(check, subject->kind, after);

    if (old.type != DOC_NULL && new.type != DOC_NULL) {
        diff_find(&check->tree, subject->kind, &old, &new, DIFF_LEAVES | DIFF_SECRETS, fields);
    }
}

void check_add_kept_fields(
    struct check *check, const struct check_subject *subject, struct diff *fields)
{
    const struct change_list *others = &check->source->history->by_others;
    const struct rollback_record *record = record_of(check, subject);

    for (const struct rollback_edit *edit = record != NULL ? record->edits : NULL; edit != NULL;
         edit = edit->next) {
        if (keeps_changes_of(check, subject, edit->author)) {
            add_change(check, subject, edit->before, edit->after, fields);
        }
    }
    for (uint32_t i = 0; i < others->count; i++) {
        if (bytes_are_equal(change_key(&others->items[i]), subject->encoded)) {
            add_change(check, subject, others->items[i].before, others->items[i].after, fields);
        }
    }
}
