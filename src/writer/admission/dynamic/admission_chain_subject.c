/* SPDX-License-Identifier: Apache-2.0 */
/* Converts a request to the version that a policy or webhook matched, and converts mutated objects
 * back. */
#include "writer/admission/dynamic/admission_chain.h"

#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/meter.h"
#include "base/text.h"
#include "base/try.h"
#include "base/uuid.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/form.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "state/object_doc.h"
#include "writer/webhook/webhook_conversion.h"

/* -- Objects ----------------------------------------------------------------------------------- */

/* Convert `object` between two versions of one resource. */
static enum err convert(struct admission_chain *chain, const struct schema_kind *from,
    const struct schema_kind *to, struct doc *object)
{
    struct arena *arena = chain->writing->source.arena;
    struct doc stored;

    if (from != to && webhook_conversion_is_used(chain->writing, from) &&
        !secret_is_in_doc(object)) {
        return webhook_conversion_apply(chain->writing, from, to, object);
    }
    if (from == to || from->custom != NULL) {
        return ERR_OK;
    }
    TRY(form_to_stored(from, object, arena, &stored));
    return form_from_stored(to, &stored, arena, object);
}

static bool is_untyped_member(const struct doc_member *member, void *context)
{
    (void)context;
    return !text_is(doc_key(member), "kind") && !text_is(doc_key(member), "apiVersion");
}

static struct doc with_type(
    struct tree *tree, const struct doc *object, struct bytes version, const char *kind)
{
    struct doc typed = doc_object();

    SET_FIELD(tree, &typed, Object.kind, doc_text(kind));
    SET_FIELD(tree, &typed, Object.apiVersion, doc_string(version));
    for (uint32_t i = 0; i < tree_count(object); i++) {
        if (is_untyped_member(&object->members[i], NULL)) {
            tree_set_bytes(tree, &typed, doc_key(&object->members[i]), object->members[i].value);
        }
    }
    return typed;
}

static enum err to_subject(struct admission_chain *chain, const struct schema_kind *kind,
    const struct doc *object, struct doc *out_object)
{
    struct writing *writing = chain->writing;
    struct arena *arena = writing->source.arena;
    uint8_t uid[UUID_SIZE];
    enum err err = ERR_OK;

    *out_object = object == NULL ? doc_null() : *object;
    if (object == NULL) {
        return ERR_OK;
    }
    if (kind == NULL) {
        *out_object = with_type(
            &writing->tree, object, bytes_of_string("v1"), chain->request.subresource->kind);
        return writing->tree.err;
    }
    if ((secret_has(kind) || (secret_is_optional(kind) && secret_is_in_doc(object))) &&
        writing->source.secret_keys.find != NULL &&
        uuid_read(GET_TEXT(object, Object.metadata.uid), uid)) {
        err = secret_open(&writing->source.secret_keys, uid, out_object, arena, out_object);
    }
    if (err == ERR_OK) {
        err = convert(chain, chain->request.kind, kind, out_object);
    }
    *out_object =
        with_type(&writing->tree, out_object, object_doc_version(kind, arena), kind->kind);
    TRY(err);
    return writing->tree.err;
}

bool admission_chain_is_encrypted(const struct admission_chain *chain)
{
    const struct schema_kind *kind = chain->request.resource;

    return secret_is_required(chain->writing->source.view, kind) ||
           (secret_is_optional(kind) && secret_is_in_doc(chain->request.old));
}

/* -- The request ------------------------------------------------------------------------------- */

static struct doc name_of(struct tree *tree, const struct schema_kind *kind, const char *field)
{
    struct doc name = doc_object();

    tree_set(tree, &name, "group", doc_text(kind->group));
    tree_set(tree, &name, "version", doc_text(kind->version));
    tree_set(tree, &name, field, doc_text(field[0] == 'k' ? kind->kind : kind->plural));
    return name;
}

static struct doc kind_of(
    struct tree *tree, const struct admission_request *request, const struct schema_kind *kind)
{
    struct doc name = name_of(tree, kind != NULL ? kind : request->resource, "kind");

    if (kind == NULL) {
        tree_set(tree, &name, "kind", doc_text(request->subresource->kind));
    }
    return name;
}

static struct doc user_of(struct tree *tree, const struct admission_caller *caller)
{
    struct doc user = doc_object(), groups = doc_array();

    for (unsigned i = 0; i < caller->groups_count; i++) {
        tree_append(tree, &groups, doc_string(caller->groups[i]));
    }
    tree_set_some(tree, &user, "username", caller->user);
    tree_set_some(tree, &user, "uid", caller->uid);
    if (groups.count > 0) {
        SET_FIELD(tree, &user, UserInfo.groups, groups);
    }
    if (tree_count(&caller->extra) > 0) {
        SET_FIELD(tree, &user, UserInfo.extra, caller->extra);
    }
    return user;
}

static const char *propagation_name(const struct removal_options *removal)
{
    switch (removal->propagation) {
    case REMOVAL_ORPHAN:
        return "Orphan";
    case REMOVAL_FOREGROUND:
        return "Foreground";
    case REMOVAL_BACKGROUND:
        return "Background";
    default:
        return "";
    }
}

static struct doc options_of(const struct admission_chain *chain)
{
    static const char *const kinds[] = {"CreateOptions", "UpdateOptions", "DeleteOptions"};
    static const char *const all[] = {"All", NULL};
    const struct admission_caller *caller = &chain->writing->source.caller;
    const struct removal_options *removal = chain->request.removal;
    struct tree *tree = &chain->writing->tree;
    struct doc options;

    if (chain->request.operation == ADMISSION_CONNECT) {
        return doc_null();
    }
    options = with_type(tree, removal != NULL ? caller->delete_options : NULL,
        bytes_of_string("meta.k8s.io/v1"), kinds[chain->request.operation]);
    if (caller->is_dry_run) {
        SET_FIELD(tree, &options, DeleteOptions.dryRun, tree_strings(tree, all));
    }
    if (removal == NULL) {
        tree_set_some(tree, &options, "fieldManager", caller->field_manager);
        tree_set_some(tree, &options, "fieldValidation", caller->field_validation);
        return options;
    }
    if (removal->grace_seconds != REMOVAL_GRACE_DEFAULT) {
        SET_FIELD(
            tree, &options, DeleteOptions.gracePeriodSeconds, doc_int(removal->grace_seconds));
    }
    if (!HAS(&options, DeleteOptions.orphanDependents)) {
        tree_set_some(
            tree, &options, "propagationPolicy", bytes_of_string(propagation_name(removal)));
    }
    return options;
}

static struct doc describe(
    const struct admission_chain *chain, const struct admission_subject *subject)
{
    static const char *const operations[] = {"CREATE", "UPDATE", "DELETE", "CONNECT"};
    const struct admission_caller *caller = &chain->writing->source.caller;
    const struct admission_request *request = &chain->request;
    struct bytes part =
        bytes_of_string(request->subresource != NULL ? request->subresource->name : "");
    struct tree *tree = &chain->writing->tree;
    struct doc doc = doc_object();

    tree_set(tree, &doc, "kind", kind_of(tree, request, subject->kind));
    tree_set(tree, &doc, "resource", name_of(tree, subject->resource, "resource"));
    tree_set_some(tree, &doc, "subResource", part);
    tree_set(tree, &doc, "requestKind", kind_of(tree, request, request->kind));
    tree_set(tree, &doc, "requestResource", name_of(tree, request->resource, "resource"));
    tree_set_some(tree, &doc, "requestSubResource", part);
    tree_set_some(tree, &doc, "name", request->name);
    /* As in Kubernetes, a request for a Namespace has that name as its namespace. */
    tree_set_some(tree, &doc, "namespace",
        request->resource->builtin == KIND_NAMESPACE ? request->name : request->namespace);
    tree_set(tree, &doc, "operation", doc_text(operations[request->operation]));
    tree_set(tree, &doc, "userInfo", user_of(tree, caller));
    tree_set(tree, &doc, "dryRun", doc_bool(caller->is_dry_run));
    tree_set(tree, &doc, "options", options_of(chain));
    return doc;
}

enum err admission_chain_subject(struct admission_chain *chain, const struct schema_kind *resource,
    struct admission_subject *out_subject)
{
    const struct admission_request *request = &chain->request;
    struct admission_subject subject = {.resource = resource,
        .kind = request->kind == request->resource ? resource : request->kind};
    enum err err;

    /* No webhook may see an object that lacks the mutations of an interrupted rule. */
    if (meter_is_stopped(chain->writing->source.meter)) {
        return ERR_CANCELED;
    }
    CHECK(resource != NULL); /* NULL would match an invalidated cache. */
    if (chain->subject.resource != resource) {
        err = to_subject(chain, subject.kind, request->object, &subject.object);
        if (err == ERR_OK) {
            err = to_subject(chain, subject.kind, request->old, &subject.old);
        }
        subject.request = describe(chain, &subject);
        TRY(err);
        TRY(chain->writing->tree.err);
        chain->subject = subject;
    }
    *out_subject = chain->subject;
    return ERR_OK;
}

/* Find a Namespace that the same command creates, as an undelete does. */
static enum err find_created(const struct writing *writing, struct bytes name, struct doc *out_doc)
{
    for (uint32_t i = 0; i < writing->count; i++) {
        const struct operation *operation = &writing->operations[i];
        struct doc *metadata;
        enum err err;

        if (operation->kind == OPERATION_PUT && operation->key.group.size == 0 &&
            text_is(operation->key.resource, "namespaces") &&
            bytes_are_equal(operation->key.name, name)) {
            err = doc_msgpack_decode(operation->payload, writing->source.arena, out_doc, NULL);
            metadata = err == ERR_OK ? tree_member(out_doc, "metadata") : NULL;
            return metadata == NULL ? err
                                    : doc_object_set(metadata, writing->source.arena,
                                          bytes_of_string("name"), doc_string(name));
        }
    }
    return ERR_OK;
}

enum err admission_chain_namespace(struct admission_chain *chain, const struct doc **out_namespace)
{
    const struct writing *writing = chain->writing;
    const struct object_key key = {
        .resource = bytes_of_string("namespaces"), .name = chain->request.namespace};
    const struct object *object;
    enum err err = ERR_OK;

    if (!chain->has_namespace && key.name.size > 0) {
        object = view_get(writing->source.view, &key);
        if (object != NULL) {
            err = object_doc_of(
                object, builtin_kind(KIND_NAMESPACE), 0, writing->source.arena, &chain->namespace);
        } else {
            err = find_created(writing, key.name, &chain->namespace);
        }
    }
    chain->has_namespace = err == ERR_OK;
    *out_namespace = &chain->namespace;
    return err;
}

/* -- Changes ----------------------------------------------------------------------------------- */

/* Whether the object is a pod with a generated name. Admission may rename such a pod, because its
 * controller finds it by owner reference. */
static bool has_random_name(enum builtin kind, const struct doc *object)
{
    return kind == KIND_POD && HAS(object, Object.metadata.generateName) &&
           doc_get(GET(object, Object.metadata.labels),
               bytes_of_string("statefulset.kubernetes.io/pod-name")) == NULL;
}

static enum err check_kept(const struct admission_chain *chain,
    const struct admission_subject *subject, const struct doc *after, struct error *error)
{
    bool is_controller = chain->writing->source.caller.is_controller;
    bool is_new =
        chain->request.operation == ADMISSION_CREATE && chain->request.subresource == NULL;
    enum builtin kind = subject->kind == NULL ? KIND_NONE : subject->kind->builtin;
    const char *const paths[] = {"apiVersion", "kind", "metadata.namespace",
        is_new && (!is_controller || has_random_name(kind, &subject->object)) ? NULL
                                                                              : "metadata.name",
        is_new ? NULL : "metadata.uid", is_controller && kind == KIND_SECRET ? "data" : NULL,
        is_controller && kind == KIND_BINDING ? "target" : NULL};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        if (paths[i] != NULL &&
            !doc_is_equal(tree_at(&subject->object, paths[i]), tree_at(after, paths[i]))) {
            return error_set(error, ERR_MALFORMED, "%s must not be changed", paths[i]);
        }
    }
    return ERR_OK;
}

/* As in Kubernetes, unknown fields are dropped from a webhook's patch and refused in a policy's. */
static enum err decode(struct admission_chain *chain, const struct schema_kind *kind,
    bool is_strict, struct doc *object, struct error *error)
{
    struct arena *arena = chain->writing->source.arena;
    struct doc given = *object;
    struct issues unknown;
    enum err err;

    issues_init(&unknown, arena);
    err = schema_decode(kind->object, &given, arena, object, &unknown, error);
    if (err == ERR_OK && is_strict && kind->custom == NULL && unknown.count > 0) {
        return error_set(error, ERR_MALFORMED, "strict decoding error: unknown field \"%.*s\"",
            TEXT_OF(unknown.items[0].field));
    }
    if (err == ERR_OK) {
        err = schema_default(kind->object, object, arena);
    }
    *object = with_type(&chain->writing->tree, object, object_doc_version(kind, arena), kind->kind);
    return err;
}

static enum err report(
    struct admission_chain *chain, bool is_webhook, struct bytes by, struct doc paths)
{
    struct admission_report *report = chain->writing->source.report;
    struct admission_mutation *mutation;

    if (report == NULL) {
        return ERR_OK;
    }
    mutation = arena_alloc(chain->writing->source.arena, sizeof *mutation);
    if (mutation == NULL) {
        return ERR_NO_MEMORY;
    }
    *mutation = (struct admission_mutation){.is_webhook = is_webhook,
        .by = by,
        .resource = chain->request.resource,
        .namespace = chain->request.namespace,
        .name = chain->request.name,
        .paths = paths};
    *(report->last_mutation == NULL ? &report->first_mutation : &report->last_mutation->next) =
        mutation;
    report->last_mutation = mutation;
    chain->first_mutation = chain->first_mutation == NULL ? mutation : chain->first_mutation;
    return ERR_OK;
}

enum err admission_chain_replace(struct admission_chain *chain,
    const struct admission_subject *subject, const struct doc *patched, bool is_webhook,
    struct bytes by, struct error *error)
{
    struct admission_request *request = &chain->request;
    struct tree *tree = &chain->writing->tree;
    struct doc after = *patched, paths;

    if (request->object == NULL) {
        return error_set(error, ERR_MALFORMED, "the request has no object to change");
    }
    TRY(check_kept(chain, subject, patched, error));
    if (subject->kind != NULL) {
        TRY(decode(chain, subject->kind, !is_webhook, &after, error));
    }
    if (doc_is_equal(&after, &subject->object)) {
        return ERR_OK;
    }
    paths = admission_chain_paths(tree, &subject->object, &after);
    after = tree_filter(tree, &after, is_untyped_member, NULL);
    if (subject->kind != NULL) {
        TRY(convert(chain, subject->kind, request->kind, &after));
    }
    if (request->kind != NULL && HAS(request->object, Object.kind)) {
        after = with_type(
            tree, &after, object_doc_version(request->kind, tree->arena), request->kind->kind);
    }
    *request->object = after;
    chain->changes++;
    chain->subject.resource = NULL;
    TRY(report(chain, is_webhook, by, paths));
    return tree->err;
}
