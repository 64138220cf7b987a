/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pruning by the ApplySet convention (KEP-3659). Members have a label with the set's ID, and the
 * annotations of a parent object say in which kinds and namespaces to look for them. A dry run
 * can instead prune the members of a release, as its tool would.
 */
#include "api/apply/exchange_batch_impl.h"

#include "api/apply/exchange_deadline.h"
#include "api/errors/exchange_errors.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/sha256.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "state/view_resource.h"

#define PART_OF "applyset.kubernetes.io/part-of"
#define SET_ID "applyset.kubernetes.io/id"
#define TOOLING "applyset.kubernetes.io/tooling"
#define KINDS "applyset.kubernetes.io/contains-group-kinds"
#define NAMESPACES "applyset.kubernetes.io/additional-namespaces"
#define PARENT_TYPE "applyset.kubernetes.io/is-parent-type"

enum { LISTS_MAX = 100000 /* Maximum (kind, namespace) pairs to search. */ };

/* Sets of kinds and namespaces, stored as JSON object keys. A kind is written as
 * "Deployment.apps". */
struct extent {
    struct doc kinds, namespaces;
};

/* The objects that a release's tool may treat otherwise than predicted, for one reason. */
struct doubt {
    struct bytes first; /* Its name. */
    uint32_t count;
};

struct pruning {
    struct exchange *exchange;
    struct exchange_batch *batch;
    struct tree *tree;
    const struct view *view;
    struct rollback_scope parent;
    struct bytes tooling;
    struct extent applied;  /* The kinds and namespaces of the documents. */
    struct extent searched; /* `applied` plus those listed in the parent's annotations. */
    bool has_members;       /* Of a release. */
    struct doubt unconfirmed, possible, waiting;
};

static bool refuse(struct exchange *exchange, const char *why)
{
    const struct exchange_batch *batch = exchange_batch_of(exchange);
    const bool is_set = batch->release.tool == GITOPS_NONE;
    const struct bytes name = is_set ? batch->set.name : batch->release.key.name;

    return exchange_bad_request(exchange, "nothing was changed: %s \"%.*s\": %s",
        is_set ? "ApplySet" : "release", TEXT_OF(name), why);
}

static bool check(struct exchange *exchange, enum err err)
{
    if (err != ERR_OK) {
        exchange_rollback_fail(exchange, err);
    }
    return err == ERR_OK;
}

/* -- Kinds ------------------------------------------------------------------------------------- */

/* A served version of the kind; NULL if there is none. */
static const struct schema_kind *find_kind(
    const struct view *view, struct bytes group, struct bytes name)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count), *found = NULL;
    const struct registry_entry *entry;
    struct registry_walk walk;

    for (size_t i = 0; i < count; i++) {
        if (kinds[i].list != NULL && text_is(name, kinds[i].kind) &&
            text_is(group, kinds[i].group)) {
            return &kinds[i];
        }
    }
    registry_walk_init(&walk, view, group);
    while (group.size > 0 && (entry = registry_walk_next(&walk)) != NULL) {
        for (uint32_t i = 0;
             found == NULL && i < entry->count && text_is(name, entry->storage->kind); i++) {
            found = registry_resource(view, group, bytes_of_string(entry->versions[i].version),
                bytes_of_string(entry->storage->plural));
        }
    }
    return found;
}

static bool may_be_parent(const struct view *view, const struct schema_kind *kind)
{
    struct bytes value;

    if (kind->custom == NULL) {
        return kind->builtin == KIND_SECRET || kind->builtin == KIND_CONFIG_MAP;
    }
    return object_peek_label(registry_definition(
                                 view, bytes_of_string(kind->group), bytes_of_string(kind->plural)),
               bytes_of_string(PARENT_TYPE), &value) &&
           text_is(value, "true");
}

/* -- The request ------------------------------------------------------------------------------- */

static struct bytes make_id(
    struct tree *tree, const struct schema_kind *kind, struct bytes namespace, struct bytes name)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = 2 * (size_t)SHA256_SIZE};
    uint8_t hash[SHA256_SIZE];
    struct doc id;

    namespace.size = kind->is_namespaced ? namespace.size : 0;
    sha256_of(text_format(tree->arena, "%.*s.%.*s.%s.%s", TEXT_OF(name), TEXT_OF(namespace),
                  kind->kind, kind->group),
        hash);
    tree->err = base64_encode_url(bytes_of(hash, sizeof hash), &encoded);
    id = tree_format(tree, "applyset-%.*s-v1", TEXT_OF(buffer_bytes(&encoded)));
    return tree->err == ERR_OK ? doc_bytes(&id) : bytes_of(NULL, 0);
}

/* Label the object as a member. Returns false if it is labelled for another ApplySet. A malformed
 * document is rejected later, when it is applied. */
static bool add_label(struct tree *tree, struct doc *object, struct bytes id)
{
    struct doc *labels;

    if (GET_TEXT(object, Object.metadata.name).size == 0) {
        return true;
    }
    labels = tree_object_in(tree, tree_member(object, "metadata"), "labels");
    if (tree_text(labels, PART_OF).size > 0) {
        return bytes_are_equal(tree_text(labels, PART_OF), id);
    }
    if (labels != NULL && labels->type == DOC_OBJECT) {
        tree_set(tree, labels, PART_OF, doc_string(id));
    }
    return true;
}

bool exchange_batch_join_set(struct exchange *exchange, struct bytes parent, struct doc *items)
{
    struct exchange_batch *batch = exchange_batch_of(exchange);
    const struct view *view = exchange->shared->window.view;
    struct bytes type = bytes_of_string("secrets");
    const struct schema_kind *kind;
    struct tree tree = {.arena = &exchange->arena};

    if (parent.size > 0 && memchr(parent.base, '/', parent.size) != NULL) {
        (void)text_next(&parent, '/', &type);
    }
    batch->set.name = parent;
    kind = registry_kind_named(view, type);
    if (kind != NULL) {
        kind = find_kind(view, bytes_of_string(kind->group), bytes_of_string(kind->kind));
    }
    if (parent.size == 0 || kind == NULL || !may_be_parent(view, kind)) {
        return refuse(exchange, "expected [TYPE/]NAME of a Secret, a ConfigMap, or a custom "
                                "resource whose CRD has the label " PARENT_TYPE "=true");
    }
    batch->set.version = object_doc_version(kind, tree.arena);
    batch->set.kind = text_format(tree.arena, "%s", kind->kind);
    batch->set.id = make_id(&tree, kind, batch->namespace, parent);
    for (uint32_t i = 0; i < items->count; i++) {
        if (!add_label(&tree, &items->elements[i], batch->set.id)) {
            exchange_batch_refuse(exchange, &batch->documents[i], "BadRequest",
                bytes_of_string("its label " PART_OF " names another ApplySet"));
        }
    }
    if (batch->errors > 0) {
        exchange_batch_fail(exchange);
        return false;
    }
    return check(exchange, tree.err);
}

/* -- The parent -------------------------------------------------------------------------------- */

static void add_words(struct tree *tree, struct doc *set, struct bytes list)
{
    struct bytes word;

    while (text_next(&list, ',', &word)) {
        if (word.size > 0) {
            tree_set_bytes(tree, set, word, doc_null());
        }
    }
}

/* The sorted words of a set, with commas between them. */
static struct doc join_words(struct tree *tree, const struct doc *set)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = EXCHANGE_BODY_MAX};
    uint32_t *order = arena_alloc_array(tree->arena, set->count, sizeof *order);

    if (order == NULL) {
        tree->err = ERR_NO_MEMORY;
    }
    if (order == NULL || set->count == 0) {
        return doc_text("");
    }
    doc_members_sort(set->members, set->count, order);
    for (uint32_t i = 0; tree->err == ERR_OK && i < set->count; i++) {
        struct bytes word = doc_key(&set->members[order[i]]);

        tree->err = buffer_append(&text, ",", i > 0 ? 1 : 0);
        if (tree->err == ERR_OK) {
            tree->err = buffer_append(&text, word.base, word.size);
        }
    }
    return tree_copy_text(tree, buffer_bytes(&text));
}

static bool read_parent(struct pruning *pruning)
{
    struct exchange *exchange = pruning->exchange;
    const struct object_key key = rollback_scope_key(&pruning->parent);
    const struct object *object = view_get(pruning->view, &key);
    const struct doc *annotations;
    struct doc parent;

    if (!exchange_deadline_authorize(exchange, "get", &key)) {
        return false;
    }
    if (object == NULL) {
        return pruning->parent.kind->custom == NULL ||
               refuse(exchange, "a parent that is a custom resource must be created first");
    }
    if (!check(exchange, object_doc_of(object, pruning->parent.kind, OBJECT_DOC_METADATA,
                             pruning->tree->arena, &parent))) {
        return false;
    }
    annotations = GET(&parent, Object.metadata.annotations);
    pruning->tooling = tree_text(annotations, TOOLING);
    if (!bytes_are_equal(
            tree_text(GET(&parent, Object.metadata.labels), SET_ID), pruning->batch->set.id)) {
        return refuse(exchange, "the parent exists, but its label " SET_ID " is missing or wrong");
    }
    if (!text_begins(pruning->tooling, "kubectl/")) {
        return refuse(exchange, "another tool manages it: see the annotation " TOOLING);
    }
    if (doc_get(annotations, bytes_of_string(KINDS)) == NULL) {
        return refuse(exchange, "the parent lacks the annotation " KINDS);
    }
    add_words(pruning->tree, &pruning->searched.kinds, tree_text(annotations, KINDS));
    add_words(pruning->tree, &pruning->searched.namespaces, tree_text(annotations, NAMESPACES));
    return true;
}

/* Append a document for the object that `scope` names. Returns NULL after sending an error
 * response. */
static struct exchange_batch_document *add_document(struct pruning *pruning,
    const struct rollback_scope *scope, struct doc metadata, bool is_pruned)
{
    struct exchange_batch *batch = pruning->batch;
    struct tree *tree = pruning->tree;
    struct doc *object = arena_alloc(tree->arena, sizeof *object);

    if (object == NULL || batch->count == BATCH_DOCUMENTS_MAX) {
        (void)refuse(pruning->exchange, "with the parent and the pruned objects, there are more "
                                        "documents than one apply takes");
        return NULL;
    }
    *object = doc_object();
    tree_set_some(tree, &metadata, "name", scope->name);
    tree_set_some(tree, &metadata, "namespace", scope->namespace);
    tree_set_some(tree, object, "apiVersion", object_doc_version(scope->kind, tree->arena));
    SET_FIELD(tree, object, Object.kind, doc_text(scope->kind->kind));
    SET_FIELD(tree, object, Object.metadata, metadata);
    batch->documents[batch->count] = (struct exchange_batch_document){.object = object,
        .scope = *scope,
        .source = bytes_of_string(is_pruned ? "prune" : "ApplySet parent"),
        .is_pruned = is_pruned};
    return check(pruning->exchange, tree->err) ? &batch->documents[batch->count++] : NULL;
}

static bool add_parent(struct pruning *pruning)
{
    struct tree *tree = pruning->tree;
    struct doc metadata = doc_object(), labels = doc_object(), annotations = doc_object();

    (void)doc_object_remove(&pruning->applied.namespaces, pruning->parent.namespace);
    tree_set(tree, &labels, SET_ID, doc_string(pruning->batch->set.id));
    tree_set(tree, &annotations, TOOLING, doc_string(pruning->tooling));
    tree_set(tree, &annotations, KINDS, join_words(tree, &pruning->applied.kinds));
    tree_set(tree, &annotations, NAMESPACES, join_words(tree, &pruning->applied.namespaces));
    SET_FIELD(tree, &metadata, ObjectMeta.labels, labels);
    SET_FIELD(tree, &metadata, ObjectMeta.annotations, annotations);
    return add_document(pruning, &pruning->parent, metadata, false) != NULL;
}

/* -- The members ------------------------------------------------------------------------------- */

static struct bytes group_kind(struct arena *arena, const struct schema_kind *kind)
{
    return text_format(arena, "%s%s%s", kind->kind, kind->group[0] != '\0' ? "." : "", kind->group);
}

/* Whether deleting a Namespace or CRD would delete objects that are being applied. */
static bool holds_documents(
    const struct pruning *pruning, const struct rollback_scope *scope, struct object *object)
{
    const struct registry_entry *entry;

    if (scope->kind->builtin != KIND_CUSTOM_RESOURCE_DEFINITION) {
        return scope->kind->builtin == KIND_NAMESPACE &&
               doc_get(&pruning->applied.namespaces, scope->name) != NULL;
    }
    entry = registry_entry_of(object);
    return entry->is_established && doc_get(&pruning->applied.kinds,
                                        group_kind(pruning->tree->arena, entry->storage)) != NULL;
}

static bool prune_object(
    struct pruning *pruning, const struct schema_kind *kind, struct object *object)
{
    struct rollback_scope scope = {.kind = kind};
    struct exchange_batch_document *document;
    const char *why_kept;
    struct doc doc;

    if (!check(pruning->exchange,
            object_doc_of(object, kind, OBJECT_DOC_METADATA, pruning->tree->arena, &doc))) {
        return false;
    }
    scope.name = GET_TEXT(&doc, Object.metadata.name);
    scope.namespace = GET_TEXT(&doc, Object.metadata.namespace);
    why_kept = gitops_tracking_why_kept(&pruning->batch->release, &doc);
    if (why_kept != NULL) {
        tree_append(pruning->tree, &pruning->batch->warnings,
            tree_format(pruning->tree, "%s/%.*s is not pruned: %s", kind->singular,
                TEXT_OF(scope.name), why_kept));
        return true;
    }
    document = add_document(pruning, &scope, doc_object(), true);
    if (document != NULL && holds_documents(pruning, &scope, object)) {
        exchange_batch_refuse(pruning->exchange, document, "BadRequest",
            text_format(pruning->tree->arena, "other objects of the %s would be deleted with it",
                pruning->batch->set.id.size > 0 ? "ApplySet" : "release"));
        exchange_batch_fail(pruning->exchange);
        return false;
    }
    return document != NULL;
}

/* Whether the object should be pruned. Objects with a controller are skipped, because they may have
 * inherited the label from their owner. */
static bool is_obsolete(const struct exchange_batch *batch, const struct object *object)
{
    struct object_owner owner;
    struct bytes id;

    return object_peek_label(object, bytes_of_string(PART_OF), &id) &&
           bytes_are_equal(id, batch->set.id) &&
           map_get(&batch->keys, object_key_encoded(object)) == NULL &&
           !object_peek_has(object, "metadata", "deletionTimestamp") &&
           !object_peek_controller(object, &owner) &&
           !object_peek_label(object, bytes_of_string("endpoints.kubernetes.io/managed-by"), &id);
}

static bool prune_list(
    struct pruning *pruning, const struct schema_kind *kind, struct bytes namespace)
{
    const struct object_key key =
        rollback_scope_key(&(struct rollback_scope){.kind = kind, .namespace = namespace});
    struct view_list list;
    struct object *object;

    if (!exchange_deadline_authorize(pruning->exchange, "list", &key)) {
        return false;
    }
    if (view_list_resource(&list, pruning->view, key.group, key.resource, namespace) != ERR_OK) {
        return refuse(pruning->exchange, "the annotation " NAMESPACES " is invalid");
    }
    while ((object = view_list_next(&list)) != NULL) {
        if (is_obsolete(pruning->batch, object) && !prune_object(pruning, kind, object)) {
            return false;
        }
    }
    return true;
}

static bool prune_kinds(struct pruning *pruning, bool is_namespaced)
{
    const struct doc *kinds = &pruning->searched.kinds, *namespaces = &pruning->searched.namespaces;

    if ((uint64_t)kinds->count * namespaces->count > LISTS_MAX) {
        return refuse(pruning->exchange, "it has more than 100000 pairs of kind and namespace");
    }
    for (uint32_t i = 0; i < kinds->count; i++) {
        struct bytes group = doc_key(&kinds->members[i]), name = {0};
        const struct schema_kind *kind;

        (void)text_next(&group, '.', &name);
        kind = find_kind(pruning->view, group, name);
        if (kind == NULL || kind->is_namespaced != is_namespaced) {
            continue;
        }
        for (uint32_t j = 0; j < (is_namespaced ? namespaces->count : 1); j++) {
            if (!prune_list(pruning, kind,
                    is_namespaced ? doc_key(&namespaces->members[j]) : bytes_of(NULL, 0))) {
                return false;
            }
        }
    }
    return true;
}

/* -- Releases ---------------------------------------------------------------------------------- */

static void add_doubt(
    struct pruning *pruning, struct doubt *doubt, const struct rollback_scope *scope)
{
    if (doubt->count++ == 0) {
        doubt->first = text_format(pruning->tree->arena, "%s/%.*s%s%.*s", scope->kind->singular,
            TEXT_OF(scope->name), scope->namespace.size > 0 ? " -n " : "",
            TEXT_OF(scope->namespace));
    }
}

static void report_doubt(struct pruning *pruning, const struct doubt *doubt, const char *text)
{
    struct arena *arena = pruning->tree->arena;
    const struct bytes more = doubt->count > 1
                                  ? text_format(arena, " and %u more", doubt->count - 1)
                                  : bytes_of_string("");

    if (doubt->count > 0) {
        exchange_batch_add_unchecked(pruning->exchange, "release",
            text_format(arena, "%.*s%.*s: %s", TEXT_OF(doubt->first), TEXT_OF(more), text));
    }
}

/* Prune `object` if it is a member that the input lacks, and the user may list and get it. */
static bool prune_member(
    struct pruning *pruning, struct object *object, const struct object_key *key)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = EXCHANGE_MEMORY_MAX};
    struct exchange_batch *batch = pruning->batch;
    struct rollback_scope scope = {.kind = registry_kind_of(pruning->view, key),
        .namespace = key->namespace,
        .name = key->name};
    enum gitops_membership membership;
    const struct schema_kind *served;
    struct doc live;

    if (scope.kind == NULL || !exchange_batch_may(pruning->exchange, "get", &scope) ||
        !exchange_batch_may(pruning->exchange, "list", &scope)) {
        return true;
    }
    if (!check(pruning->exchange,
            object_doc_of(object, scope.kind, OBJECT_DOC_METADATA, &scratch, &live))) {
        return false;
    }
    membership =
        gitops_record_membership(&batch->record, &batch->release, pruning->view, object, &live);
    pruning->has_members |= membership == GITOPS_MEMBER || membership == GITOPS_PROBABLE;
    if (membership == GITOPS_OUTSIDE || map_get(&batch->keys, object_key_encoded(object)) != NULL) {
        return true;
    }
    if (gitops_tracking_why_kept(&batch->release, &live) == NULL) {
        batch->prunes_last |= gitops_record_prunes_last(batch->release.tool, NULL, &live);
        if (membership == GITOPS_POSSIBLE) {
            add_doubt(pruning, &pruning->possible, &scope);
        } else if (membership == GITOPS_PROBABLE) {
            add_doubt(pruning, &pruning->unconfirmed, &scope);
        } else if (gitops_tracking_needs_confirmation(&batch->release, &live)) {
            add_doubt(pruning, &pruning->waiting, &scope);
        }
    }
    served = find_kind(
        pruning->view, bytes_of_string(scope.kind->group), bytes_of_string(scope.kind->kind));
    return membership == GITOPS_POSSIBLE || served == NULL || prune_object(pruning, served, object);
}

static bool prune_members(struct pruning *pruning, bool is_namespaced)
{
    const struct exchange_batch *batch = pruning->batch;
    struct object_map_cursor cursor;
    struct object *object;

    object_map_seek(&cursor, view_map(pruning->exchange->past.back.then), bytes_of_string(""));
    while ((object = object_map_next(&cursor)) != NULL) {
        struct object_key key;

        if (object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
            (key.namespace.size > 0) == is_namespaced &&
            gitops_record_may_have(&batch->record, &batch->release, object) &&
            !object_peek_has(object, "metadata", "deletionTimestamp") &&
            !prune_member(pruning, object, &key)) {
            return false;
        }
    }
    return check(pruning->exchange, pruning->tree->err);
}

/* Whether the user can see that a namespaced object of the input already exists. */
static bool is_deployed(const struct pruning *pruning)
{
    for (uint32_t i = 0; i < pruning->batch->sent; i++) {
        const struct rollback_scope *scope = &pruning->batch->documents[i].scope;

        if (scope->kind != NULL && scope->kind->is_namespaced && scope->name.size > 0) {
            const struct object_key key = rollback_scope_key(scope);

            if (view_get(pruning->exchange->past.back.then, &key) != NULL &&
                exchange_batch_may(pruning->exchange, "get", scope)) {
                return true;
            }
        }
    }
    return false;
}

static void add_if_unlisted(
    struct pruning *pruning, const struct schema_kind *kind, struct doc *names)
{
    const struct rollback_scope scope = {.kind = kind};
    const struct doc name = doc_text(kind->plural);

    if (!(exchange_batch_may(pruning->exchange, "list", &scope) &&
            exchange_batch_may(pruning->exchange, "get", &scope)) &&
        !tree_has(names, &name)) {
        tree_append(pruning->tree, names, name);
    }
}

/* This depends only on permissions, so that it does not reveal whether such members exist. */
static void report_unlisted(struct pruning *pruning)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);
    const struct registry_entry *entry;
    struct doc names = doc_array();
    struct registry_walk walk;

    registry_walk_init(&walk, pruning->view, bytes_of(NULL, 0));
    while ((entry = registry_walk_next(&walk)) != NULL) {
        add_if_unlisted(pruning, entry->storage, &names);
    }
    for (size_t i = 0; i < count; i++) {
        if (kinds[i].list != NULL && strcmp(kinds[i].group, "reckon.dev") != 0 &&
            strcmp(kinds[i].group, "metrics.k8s.io") != 0) {
            add_if_unlisted(pruning, &kinds[i], &names);
        }
    }
    if (names.count > 0) {
        exchange_batch_add_unchecked(pruning->exchange, "permissions",
            text_format(pruning->tree->arena,
                "deletions may be missing, because you may not list and get all %.*s%s",
                TEXT_OF(doc_bytes(&names.elements[0])),
                names.count > 1 ? ", among other resources" : ""));
    }
}

static bool prune_release(struct pruning *pruning)
{
    if (!prune_members(pruning, true) || !prune_members(pruning, false)) {
        return false;
    }
    if (pruning->batch->prunes_last) { /* Until then, the members keep their ports and quota. */
        pruning->batch->pruning_index = pruning->batch->sent;
    }
    report_unlisted(pruning);
    report_doubt(pruning, &pruning->unconfirmed,
        "the deletion is inferred from labels and annotations, because no record of the release "
        "that can be read here confirms it");
    report_doubt(pruning, &pruning->possible,
        "may be deleted too, because the tool may still count it as part of the release");
    report_doubt(pruning, &pruning->waiting,
        "the sync waits until somebody confirms the deletion (Prune=confirm)");
    if (!pruning->has_members && is_deployed(pruning)) {
        exchange_batch_add_unchecked(pruning->exchange, "release",
            bytes_of_string("deletions are not checked, because no object that you may list "
                            "belongs to the release: check its name, namespace and field manager"));
    } else if (pruning->has_members && pruning->batch->release.tool == GITOPS_HELM &&
               pruning->batch->record.helm == NULL) {
        exchange_batch_add_unchecked(pruning->exchange, "release",
            bytes_of_string("deletions may be missing, because Helm has no record of the release "
                            "that you may read"));
    } else if (!pruning->has_members) {
        tree_append(pruning->tree, &pruning->batch->warnings,
            doc_text("no object that you may list belongs to the release: check its name and "
                     "namespace, unless it is new"));
    }
    return true;
}

/* -- The plan ---------------------------------------------------------------------------------- */

static bool prune_set(struct pruning *pruning)
{
    const struct exchange_batch *batch = pruning->batch;
    struct tree *tree = pruning->tree;
    const struct schema_kind *kind =
        registry_kind_typed(pruning->view, batch->set.version, batch->set.kind);

    if (kind == NULL) {
        return refuse(pruning->exchange, "the kind of the parent is no longer served");
    }
    pruning->parent = (struct rollback_scope){.kind = kind,
        .name = batch->set.name,
        .namespace = kind->is_namespaced ? batch->namespace : bytes_of_string("")};
    add_words(tree, &pruning->applied.namespaces, pruning->parent.namespace);
    pruning->searched = (struct extent){tree_shallow(tree, &pruning->applied.kinds),
        tree_shallow(tree, &pruning->applied.namespaces)};
    return read_parent(pruning) && prune_kinds(pruning, true) && prune_kinds(pruning, false) &&
           add_parent(pruning);
}

bool exchange_batch_plan_pruning(struct exchange *exchange)
{
    struct exchange_batch *batch = exchange_batch_of(exchange);
    struct tree *tree = &exchange->past.back.rollback->writing.tree;
    /* The tooling name starts with "kubectl/" because kubectl rejects the ApplySets of other tools,
     * and users alternate between kubectl and reckon. */
    struct pruning pruning = {.exchange = exchange,
        .batch = batch,
        .tree = tree,
        .view = batch->stage.commands.view,
        .tooling = bytes_of_string("kubectl/reckon"),
        .applied = {doc_object(), doc_object()}};

    for (uint32_t i = 0; i < batch->sent; i++) {
        struct exchange_batch_document *document = &batch->documents[i];

        if (batch->errors > 0 || exchange_batch_resolve(exchange, document).size > 0) {
            return true; /* Skip pruning; the document errors will fail the apply. */
        }
        if (document->scope.kind == NULL) { /* A skipped hook. */
            continue;
        }
        add_words(tree, &pruning.applied.kinds, group_kind(tree->arena, document->scope.kind));
        add_words(tree, &pruning.applied.namespaces, document->scope.namespace);
    }
    return batch->release.tool != GITOPS_NONE ? prune_release(&pruning) : prune_set(&pruning);
}
