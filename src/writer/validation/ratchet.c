/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/validation/ratchet.h"

#include "base/text.h"
#include "base/try.h"
#include "crd/crd_validate.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/form.h"
#include "schema/groups/autoscaling/form_autoscaler.h"
#include "schema/schema_default.h"
#include "schema/schema_validate.h"
#include "schema/validation/transition.h"
#include "state/object_doc.h"

/* How a field error is matched with one that the stored object has. */
enum likeness {
    SAME_FIELD, /* Same field and error type, with any value. Used for controllers. */
    /* Same message and field name. Indexes are ignored, because list elements may move. */
    SAME_MESSAGE,
};

static enum err outcome(const struct issues *issues)
{
    TRY(issues->err);
    return issues->count > 0 ? ERR_INVALID : ERR_OK;
}

static struct issues no_issues(const struct writing *writing)
{
    struct issues issues;

    issues_init(&issues, writing->source.arena);
    issues.meter = writing->issues.meter;
    return issues;
}

/* autoscaling/v1 has most fields of an autoscaler in annotations, so the stored form is checked. */
static void find_issues_as_stored(
    const struct schema_kind *kind, const struct doc *object, struct issues *issues)
{
    const struct schema_kind *stored_kind = builtin_kind(kind->builtin);
    struct doc stored;

    /* The write repeats the conversion, and reports its failure. */
    if (form_to_stored(kind, object, issues->arena, &stored) == ERR_OK &&
        schema_default(stored_kind->object, &stored, issues->arena) == ERR_OK) {
        schema_validate(stored_kind, &stored, NULL, issues);
    }
}

static void find_issues(const struct schema_kind *kind, const struct doc *object,
    const struct doc *old, bool is_of_client, struct issues *issues)
{
    schema_validate(kind, object, old, issues);
    if (form_autoscaler_is(kind) && issues->count == 0) {
        find_issues_as_stored(kind, object, issues);
    }
    if (kind->builtin == KIND_CUSTOM_RESOURCE_DEFINITION) {
        crd_validate(object, old, issues);
    }
    if (is_of_client) {
        transition_check(kind, object, old, issues);
    }
}

/* Return the last name of a field path, without its index: "volumes" for "spec.volumes[1]". */
static struct bytes last_name(struct bytes field)
{
    const uint8_t *dot = field.size == 0 ? NULL : memrchr(field.base, '.', field.size);
    struct bytes rest =
        dot == NULL ? field : bytes_of(dot + 1, field.size - (size_t)(dot + 1 - field.base));
    struct bytes name = rest;

    (void)text_next(&rest, '[', &name);
    return name;
}

static bool is_alike(const struct issue *a, const struct issue *b, enum likeness likeness)
{
    return likeness == SAME_FIELD ? a->type == b->type && bytes_are_equal(a->field, b->field)
                                  : bytes_are_equal(a->message, b->message) &&
                                        bytes_are_equal(last_name(a->field), last_name(b->field));
}

/* Remove one matching error from `issues` for each error in `known`. */
static void excuse(struct issues *issues, const struct issues *known, enum likeness likeness)
{
    for (uint32_t k = 0; k < known->count; k++) {
        uint32_t i = 0;

        while (i < issues->count && !is_alike(&issues->items[i], &known->items[k], likeness)) {
            i++;
        }
        if (i < issues->count) {
            issues->count--;
            memmove(&issues->items[i], &issues->items[i + 1],
                (issues->count - i) * sizeof *issues->items);
        }
    }
    if (issues->err == ERR_OK) {
        issues->err = known->err;
    }
}

/* Copy the object and apply this release's defaults. */
static enum err fill(const struct schema_kind *kind, const struct doc *object, struct arena *arena,
    struct doc *out_filled)
{
    TRY(doc_copy(object, arena, out_filled));
    return schema_default(kind->object, out_filled, arena);
}

/* Whether ratcheting applies. Custom resources are ratcheted by their own schema validation, and a
 * full issue list may hide further errors. */
static bool is_excusable(const struct schema_kind *kind, const struct issues *issues)
{
    return kind->custom == NULL && issues->count > 0 && issues->count < ISSUES_MAX;
}

/* Tolerate the errors that `stored`, which may be NULL, would have as a new object. */
static enum err excuse_stored(
    struct writing *writing, const struct schema_kind *kind, const struct object *stored)
{
    struct arena *arena = writing->source.arena;
    struct issues known;
    struct doc doc, filled;

    if (stored == NULL || !is_excusable(kind, &writing->issues)) {
        return ERR_OK;
    }
    TRY(object_doc_of(stored, kind, 0, arena, &doc));
    TRY(fill(kind, &doc, arena, &filled));
    known = no_issues(writing);
    find_issues(kind, &filled, NULL, false, &known);
    excuse(&writing->issues, &known, SAME_MESSAGE);
    return ERR_OK;
}

static enum err excuse_owners(struct writing *writing, const struct doc *object)
{
    const struct doc *owners = GET(object, Object.metadata.ownerReferences);

    for (uint32_t i = 0; i < tree_count(owners); i++) {
        const struct doc *owner = &owners->elements[i];
        const struct schema_kind *kind = schema_kind_typed(
            GET_TEXT(owner, OwnerReference.apiVersion), GET_TEXT(owner, OwnerReference.kind));

        if (kind != NULL && kind->is_namespaced && GET_BOOL(owner, OwnerReference.controller)) {
            struct object_key key = {.group = bytes_of_string(kind->stored_group),
                .resource = bytes_of_string(kind->plural),
                .namespace = GET_TEXT(object, Object.metadata.namespace),
                .name = GET_TEXT(owner, OwnerReference.name)};

            TRY(excuse_stored(writing, kind, view_get(writing->source.view, &key)));
        }
    }
    return ERR_OK;
}

const struct object *ratchet_restored_version(const struct writing *writing)
{
    const struct object *restored = writing->restored;

    return restored != NULL &&
                   object_revision(restored) <= view_stat(writing->source.view)->revision
               ? restored
               : NULL;
}

enum err ratchet_validate_new(
    struct writing *writing, const struct schema_kind *kind, const struct doc *object)
{
    find_issues(kind, object, NULL, false, &writing->issues);
    TRY(excuse_stored(writing, kind, ratchet_restored_version(writing)));
    if (writing->issues.count > 0 && writing->source.caller.is_controller) {
        TRY(excuse_owners(writing, object));
    }
    return outcome(&writing->issues);
}

/* Whether the rules for clients' updates apply. Agents are exempt for their CSINode, which they
 * correct in place when a driver registers again. */
static bool is_client(const struct writing *writing, const struct writing_change *change)
{
    return !change->is_whole && ratchet_restored_version(writing) == NULL &&
           !(change->kind->builtin == KIND_CSI_NODE &&
               text_begins(writing->source.caller.user, "system:node:"));
}

/* Whether the objects are equal apart from the members `ignored`, which both have. */
static bool are_equal_except(const struct doc *a, const struct doc *b, const char *const *ignored)
{
    for (uint32_t i = 0; i < tree_count(a); i++) {
        struct bytes key = doc_key(&a->members[i]);
        const struct doc *other = doc_get(b, key);

        if (other == NULL ||
            (!schema_list_has(ignored, key) && !doc_is_equal(&a->members[i].value, other))) {
            return false;
        }
    }
    return tree_count(a) == tree_count(b);
}

/* Whether the write changes only a pod's status, and is valid. The spec is not validated: its rules
 * do not read the status, so the stored pod has the same errors, which are tolerated. */
static bool is_valid_pod_status(
    const struct writing *writing, const struct writing_change *change, const struct doc *object)
{
    static const char *const parts[] = {"metadata", "status", NULL};
    static const char *const managers[] = {"managedFields", NULL};
    struct issues issues = no_issues(writing);

    if (change->kind != builtin_kind(KIND_POD) || !are_equal_except(object, change->old, parts) ||
        !are_equal_except(GET(object, Pod.metadata), GET(change->old, Pod.metadata), managers)) {
        return false;
    }
    schema_validate_without_spec(change->kind, object, change->old, &issues);
    if (is_client(writing, change)) {
        transition_check(change->kind, object, change->old, &issues);
    }
    return outcome(&issues) == ERR_OK;
}

enum err ratchet_validate_change(struct writing *writing, const struct writing_change *change,
    const struct doc *held, const struct doc *object)
{
    const struct schema_kind *kind = change->kind;
    struct arena *arena = writing->source.arena;
    bool is_of_client = is_client(writing, change);
    uint32_t of_admission = writing->issues.count;
    struct issues known;
    struct doc old, filled, stored;

    if (outcome(&writing->issues) == ERR_OK && is_valid_pod_status(writing, change, object)) {
        return ERR_OK;
    }
    find_issues(kind, object, held, is_of_client, &writing->issues);
    if (outcome(&writing->issues) != ERR_INVALID || of_admission > 0) {
        return outcome(&writing->issues);
    }
    /* Apply the current defaults, because the object may have been stored before they existed. */
    TRY(fill(kind, held, arena, &old));
    TRY(fill(kind, object, arena, &filled));
    TRY(fill(kind, change->old, arena, &stored));
    writing->issues = no_issues(writing);
    find_issues(kind, &filled, &old, is_of_client, &writing->issues);
    if (change->is_whole || is_excusable(kind, &writing->issues)) {
        known = no_issues(writing);
        find_issues(kind, &stored, &stored, is_of_client, &known);
        excuse(&writing->issues, &known, change->is_whole ? SAME_FIELD : SAME_MESSAGE);
    }
    TRY(excuse_stored(writing, kind, ratchet_restored_version(writing)));
    return outcome(&writing->issues);
}
