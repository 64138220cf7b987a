/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/custom/crd_status.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/try.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_custom.h"
#include "state/registry/type_registry.h"
#include "state/view_resource.h"
#include "writer/admission/name_epoch.h"

#define APPROVAL "api-approved.kubernetes.io"

/* -- Conditions -------------------------------------------------------------------------------- */

struct condition {
    const char *type, *reason;
    struct bytes message;
    bool is_true;
};

/* Unlike condition_build(), this omits an empty lastTransitionTime or message. */
static void set_condition(struct writing *writing, struct doc *status, struct condition condition)
{
    struct tree *tree = &writing->tree;
    const char *value = condition.is_true ? "True" : "False";
    const struct doc *before = GET(status, CustomResourceDefinitionStatus.conditions);
    const struct doc *old = condition_find_in(before, condition.type);
    struct doc updated = doc_object();

    SET_FIELD(tree, &updated, Condition.type, doc_text(condition.type));
    SET_FIELD(tree, &updated, Condition.status, doc_text(value));
    tree_set_some(tree, &updated, "lastTransitionTime",
        text_is(GET_TEXT(old, Condition.status), value)
            ? GET_TEXT(old, Condition.lastTransitionTime)
            : writing->now);
    SET_FIELD(tree, &updated, Condition.reason, doc_text(condition.reason));
    tree_set_some(tree, &updated, "message", condition.message);
    SET_FIELD(tree, status, CustomResourceDefinitionStatus.conditions,
        condition_replace(tree, before, old, &updated));
}

/* Set the approval condition for CRDs in Kubernetes' own groups, which must link to their API
 * review. */
static void set_approval(struct writing *writing, const struct doc *object, struct doc *status)
{
    struct bytes value =
        tree_text(GET(object, CustomResourceDefinition.metadata.annotations), APPROVAL);
    struct bytes group = text_format(writing->source.arena, ".%.*s",
        TEXT_OF(GET_TEXT(object, CustomResourceDefinition.spec.group)));
    bool is_approved = !text_begins(value, "unapproved");

    if (value.size == 0 || group.size == 0 ||
        !(text_ends_with(group, ".k8s.io") || text_ends_with(group, ".kubernetes.io"))) {
        return;
    }
    set_condition(writing, status,
        (struct condition){.type = "KubernetesAPIApprovalPolicyConformant",
            .reason = is_approved ? "ApprovedAnnotation" : "UnapprovedAnnotation",
            .message =
                is_approved
                    ? text_format(writing->source.arena, "approved in %.*s", TEXT_OF(value))
                    : text_format(writing->source.arena, "not approved: \"%.*s\"", TEXT_OF(value)),
            .is_true = is_approved});
}

/* -- Names ------------------------------------------------------------------------------------- */

static bool uses_kind_name(const struct schema_kind *other, struct bytes name)
{
    return text_is(name, other->kind) || text_is(name, other->custom->list_kind);
}

static bool uses_resource_name(const struct schema_kind *other, struct bytes name)
{
    return text_is(name, other->plural) || text_is(name, other->singular) ||
           schema_list_has(other->short_names, name);
}

/* Collect the other CRDs of the group that use one of the requested names, as an array of pointers
 * to their kinds. One pass serves all names, because a group can have hundreds of CRDs. */
static enum err find_rivals(const struct admission *admission, struct buffer *out_rivals)
{
    const struct doc *spec = GET(admission->object, CustomResourceDefinition.spec);
    const struct doc *names = GET(spec, CustomResourceDefinitionSpec.names);
    const struct doc *short_names = GET_LIST(names, CustomResourceDefinitionNames.shortNames);
    struct bytes plural = GET_TEXT(names, CustomResourceDefinitionNames.plural);
    struct bytes singular = GET_TEXT(names, CustomResourceDefinitionNames.singular);
    struct bytes kind = GET_TEXT(names, CustomResourceDefinitionNames.kind);
    struct bytes list_kind = GET_TEXT(names, CustomResourceDefinitionNames.listKind);
    const struct registry_entry *entry;
    struct registry_walk walk;

    registry_walk_init(
        &walk, admission->writing->source.view, GET_TEXT(spec, CustomResourceDefinitionSpec.group));
    while ((entry = registry_walk_next(&walk)) != NULL) {
        const struct schema_kind *other = entry->storage;
        bool is_rival = uses_resource_name(other, plural) || uses_resource_name(other, singular) ||
                        uses_kind_name(other, kind) || uses_kind_name(other, list_kind);

        FOR_EACH (name, short_names) {
            is_rival = is_rival || uses_resource_name(other, doc_bytes(name));
        }
        if (is_rival && !text_is(plural, other->plural)) {
            TRY(buffer_append(out_rivals, &other, sizeof(const struct schema_kind *)));
        }
    }
    return ERR_OK;
}

/* Whether a CRD in `rivals` uses `name` as a kind name (`is_kind`) or as a resource name. */
static bool is_taken(const struct buffer *rivals, struct bytes name, bool is_kind)
{
    const struct schema_kind *const *others = (const void *)rivals->base;

    for (size_t i = 0; i < rivals->size / sizeof(const struct schema_kind *); i++) {
        if (is_kind ? uses_kind_name(others[i], name) : uses_resource_name(others[i], name)) {
            return true;
        }
    }
    return false;
}

/* Return the first newly requested name that is taken, or empty. `requested` is a string or a
 * list. */
static struct bytes find_conflict(const struct buffer *rivals, const struct doc *requested,
    const struct doc *accepted, bool is_kind)
{
    bool is_list = requested != NULL && requested->type == DOC_ARRAY;

    for (uint32_t i = 0; i < (is_list ? requested->count : requested != NULL); i++) {
        const struct doc *name = is_list ? &requested->elements[i] : requested;

        if (!(is_list ? tree_has(accepted, name) : doc_is_equal(accepted, name)) &&
            is_taken(rivals, doc_bytes(name), is_kind)) {
            return doc_bytes(name);
        }
    }
    return bytes_of(NULL, 0);
}

/* Make the command fail if another one takes one of these names first. */
static enum err reserve_names(const struct admission *admission, const struct doc *requested)
{
    bool is_list = requested->type == DOC_ARRAY;

    for (uint32_t i = 0; i < (is_list ? requested->count : 1); i++) {
        const struct bytes parts[] = {
            GET_TEXT(admission->object, CustomResourceDefinition.spec.group),
            doc_bytes(is_list ? &requested->elements[i] : requested)};

        TRY(name_epoch_advance(admission->writing, parts, sizeof parts / sizeof parts[0]));
    }
    return ERR_OK;
}

/* Accept each name that is free. Returns whether all are. */
static bool accept_names(const struct admission *admission, struct doc *status)
{
    static const struct {
        const char *field, *conflict;
        bool is_kind, is_always_set;
    } names[] = {{"plural", "PluralConflict", false, true}, {"singular", "SingularConflict"},
        {"shortNames", "ShortNamesConflict"}, {"kind", "KindConflict", true, true},
        {"listKind", "ListKindConflict", true}, {"categories"}};
    struct writing *writing = admission->writing;
    const struct doc *requested = GET(admission->object, CustomResourceDefinition.spec.names);
    /* Only an established CRD holds its names. */
    const struct doc *before =
        condition_is_true(admission->old, "Established")
            ? GET(admission->old, CustomResourceDefinition.status.acceptedNames)
            : NULL;
    struct condition condition = {.type = "NamesAccepted",
        .reason = "NoConflicts",
        .message = bytes_of_string("no conflicts found"),
        .is_true = true};
    struct doc accepted = doc_object();
    AUTO(buffer_deinit) struct buffer rivals = {.size_max = OBJECT_BODY_MAX};

    if (writing->tree.err == ERR_OK && !doc_is_equal(requested, before)) {
        writing->tree.err = find_rivals(admission, &rivals);
    }
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct doc *name = tree_at(requested, names[i].field),
                         *old = tree_at(before, names[i].field);
        struct bytes conflict = names[i].conflict == NULL
                                    ? bytes_of(NULL, 0)
                                    : find_conflict(&rivals, name, old, names[i].is_kind);

        if (conflict.size > 0) {
            condition.is_true = false;
            condition.reason = names[i].conflict;
            condition.message =
                text_format(writing->source.arena, "\"%.*s\" is already in use", TEXT_OF(conflict));
            name = old;
        } else if (names[i].conflict != NULL && name != NULL && !doc_is_equal(name, old) &&
                   writing->tree.err == ERR_OK) {
            writing->tree.err = reserve_names(admission, name);
        }
        if (name != NULL || names[i].is_always_set) {
            tree_set(
                &writing->tree, &accepted, names[i].field, name != NULL ? *name : doc_text(""));
        }
    }
    SET_FIELD(&writing->tree, status, CustomResourceDefinitionStatus.acceptedNames, accepted);
    set_condition(writing, status, condition);
    return condition.is_true;
}

/* -- Stored versions --------------------------------------------------------------------------- */

static const struct doc *find_version(const struct doc *object, const struct doc *name)
{
    FOR_EACH (version, GET_LIST(object, CustomResourceDefinition.spec.versions)) {
        if (name != NULL ? doc_is_equal(GET(version, CustomResourceDefinitionVersion.name), name)
                         : GET_BOOL(version, CustomResourceDefinitionVersion.storage)) {
            return version;
        }
    }
    return NULL;
}

static bool is_in_use(const struct admission *admission, struct bytes version)
{
    const struct doc *spec = GET(admission->object, CustomResourceDefinition.spec);
    const struct object *object;
    struct view_list list;

    if (view_list_resource(&list, admission->writing->source.view,
            GET_TEXT(spec, CustomResourceDefinitionSpec.group),
            GET_TEXT(spec, CustomResourceDefinitionSpec.names.plural),
            VIEW_ALL_NAMESPACES) != ERR_OK) {
        return true;
    }
    while ((object = view_list_next(&list)) != NULL) {
        if (bytes_are_equal(object_custom_version(object), version)) {
            return true;
        }
    }
    return false;
}

/* Add a new storage version to status.storedVersions. Unlike in Kubernetes, a version that is
 * removed from the spec is dropped from the list automatically if no object is stored in it. */
static void set_stored_versions(const struct admission *admission, struct doc *status)
{
    struct tree *tree = &admission->writing->tree;
    const struct doc *storage =
        GET(find_version(admission->object, NULL), CustomResourceDefinitionVersion.name);
    const struct doc *was_storage =
        GET(find_version(admission->old, NULL), CustomResourceDefinitionVersion.name);
    struct doc stored = doc_array();

    FOR_EACH (name, GET_LIST(status, CustomResourceDefinitionStatus.storedVersions)) {
        if (find_version(admission->object, name) != NULL ||
            find_version(admission->old, name) == NULL || is_in_use(admission, doc_bytes(name))) {
            tree_append(tree, &stored, *name);
        }
    }
    if (storage != NULL && !doc_is_equal(storage, was_storage) && !tree_has(&stored, storage)) {
        tree_append(tree, &stored, *storage);
    }
    SET_FIELD(tree, status, CustomResourceDefinitionStatus.storedVersions, stored);
}

/* -- The whole status -------------------------------------------------------------------------- */

enum err crd_status_admit(const struct admission *admission)
{
    struct writing *writing = admission->writing;
    const struct doc *spec = GET(admission->object, CustomResourceDefinition.spec);
    struct bytes group = GET_TEXT(spec, CustomResourceDefinitionSpec.group),
                 plural = GET_TEXT(spec, CustomResourceDefinitionSpec.names.plural);
    struct doc status =
        tree_shallow(&writing->tree, GET(admission->object, CustomResourceDefinition.status));
    bool is_established = condition_is_true(admission->old, "Established");
    struct doc finalizer = doc_text(CRD_STATUS_FINALIZER);

    if (group.size > 0 && plural.size > 0 && registry_entry_is_reserved(group, plural)) {
        writing->failure = failure_forbidden(writing->source.arena, admission->kind,
            GET_TEXT(admission->object, CustomResourceDefinition.metadata.name),
            bytes_of_string("this resource is built in, or its group is reserved"));
        return ERR_FORBIDDEN;
    }
    set_approval(writing, admission->object, &status);
    is_established = accept_names(admission, &status) || is_established;
    set_condition(writing, &status,
        (struct condition){.type = "Established",
            .reason = is_established ? "InitialNamesAccepted" : "NotAccepted",
            .message = bytes_of_string(is_established ? "the initial names have been accepted"
                                                      : "not all names are accepted"),
            .is_true = is_established});
    if (condition_is_true(admission->object, "Terminating") &&
        writing->source.caller.is_controller &&
        !tree_has(GET(admission->object, Object.metadata.finalizers), &finalizer)) {
        set_condition(writing, &status,
            (struct condition){.type = "Terminating",
                .reason = "InstanceDeletionCompleted",
                .message = bytes_of_string("removed all instances")});
    }
    set_stored_versions(admission, &status);
    SET_FIELD(&writing->tree, admission->object, CustomResourceDefinition.status, status);
    return writing->tree.err;
}

void crd_status_begin_deletion(struct writing *writing, struct doc *object)
{
    struct tree *tree = &writing->tree;
    const struct doc *old = GET(object, Object.metadata.finalizers);
    struct doc finalizers = old != NULL ? tree_shallow(tree, old) : doc_array();
    struct doc metadata = tree_shallow(tree, GET(object, Object.metadata));
    struct doc status = tree_shallow(tree, GET(object, CustomResourceDefinition.status));
    struct doc finalizer = doc_text(CRD_STATUS_FINALIZER);

    if (HAS(&metadata, ObjectMeta.deletionTimestamp)) {
        return;
    }
    if (!tree_has(&finalizers, &finalizer)) {
        tree_append(tree, &finalizers, finalizer);
    }
    SET_FIELD(tree, &metadata, ObjectMeta.finalizers, finalizers);
    set_condition(writing, &status,
        (struct condition){.type = "Terminating",
            .reason = "InstanceDeletionInProgress",
            .message = bytes_of_string("CustomResource deletion is in progress"),
            .is_true = true});
    *object = tree_shallow(tree, object);
    SET_FIELD(tree, object, Object.metadata, metadata);
    SET_FIELD(tree, object, CustomResourceDefinition.status, status);
}
