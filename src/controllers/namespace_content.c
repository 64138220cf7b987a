/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The namespace reactor: a namespace that is deleted takes all that is in it along. It goes itself
 * when nothing is left, and says meanwhile what it waits for (Kubernetes, "Namespaces").
 */
#include "base/pack.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "controllers/status/finalizer_counts.h"
#include "controllers/status/status_condition.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/fork.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "state/value_index.h"
#include "state/view_deletion.h"

#define FINALIZER "kubernetes"

enum { DELETED_MAX = 200, KINDS_NAMED_MAX = 16, OBJECTS_READ_MAX = 100, DELAY_MS = 5000 };

/* One look at a namespace. */
struct emptying {
    const struct reactor_input *input;
    struct reaction *reaction;
    size_t size; /* Bytes of the objects that it deletes. */
    struct tree tree;
    struct doc namespace;
    struct bytes name;
    uint32_t left;                       /* Objects in it, those that are deleted now included. */
    uint32_t held;                       /* Of these by finalizers. */
    struct bytes kinds[KINDS_NAMED_MAX]; /* Such as "pods. has 3 resource instances"; sorted. */
    uint32_t kinds_count;
    struct finalizer_counts finalizers; /* Complete up to OBJECTS_READ_MAX objects. */
};

/* Before a cluster has its first namespaces none can be missing. */
static bool has_namespaces(const struct view *view)
{
    struct object_key key = object_key_of("", "namespaces", "", "default");

    return view_get(view, &key) != NULL;
}

static bool list_all(const struct view *view, enum builtin builtin, struct view_list *out_list)
{
    const struct schema_kind *kind = builtin_kind(builtin);
    struct object_key_range range;

    return object_key_range_of(bytes_of_string(kind->group), bytes_of_string(kind->plural),
               bytes_of(NULL, 0), &range) == ERR_OK &&
           view_list_init(out_list, view, &range, bytes_of(NULL, 0), 0) == ERR_OK;
}

static void count_finalizers(struct emptying *emptying, const struct object_key_range *range)
{
    const struct object *object;
    struct view_list list;

    if (emptying->held == 0 || emptying->left > OBJECTS_READ_MAX ||
        view_list_init(&list, emptying->input->view, range, bytes_of(NULL, 0), 0) != ERR_OK) {
        return;
    }
    while ((object = view_list_next(&list)) != NULL) {
        struct pack_reader reader;

        pack_reader_init(&reader, object_peek_value(object, "metadata", "finalizers"));
        for (uint32_t left = pack_read_array(&reader, UINT32_MAX); left > 0; left--) {
            finalizer_counts_add(&emptying->finalizers, pack_read_str(&reader, reader.size));
        }
    }
}

static struct bytes describe_finalizers(struct emptying *emptying)
{
    return emptying->left <= OBJECTS_READ_MAX
               ? finalizer_counts_describe(&emptying->finalizers, &emptying->tree)
               : text_format(emptying->input->arena, "%u resource instances", emptying->held);
}

static void touch_terminating(const struct view *view, struct reactor_touch *touch)
{
    const struct object *namespace;
    struct view_list list;

    if (!list_all(view, KIND_NAMESPACE, &list)) {
        return;
    }
    while ((namespace = view_list_next(&list)) != NULL) {
        if (object_peek_has(namespace, "metadata", "deletionTimestamp")) {
            reactor_touch(touch, object_key_encoded(namespace));
        }
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *object = change->after != NULL ? change->after : change->before;
    struct object_key key = lookup_key(object);
    const struct object *namespace;

    if (kind->builtin == KIND_NAMESPACE) {
        if (change->after != NULL &&
            object_peek_has(change->after, "metadata", "deletionTimestamp")) {
            lookup_touch(touch, &key);
        }
        return;
    }
    if (kind->builtin == KIND_API_SERVICE && change->after == NULL) {
        touch_terminating(view, touch);
    }
    if (key.namespace.size == 0) {
        return;
    }
    key = (struct object_key){.resource = bytes_of_string("namespaces"), .name = key.namespace};
    namespace = view_get(view, &key);
    /* What was created while its namespace went away goes as well. */
    if (namespace == NULL ? has_namespaces(view)
                          : object_peek_has(namespace, "metadata", "deletionTimestamp")) {
        lookup_touch(touch, &key);
    }
}

/* -- Its content ------------------------------------------------------------------------------- */

static bool may_delete_more(const struct emptying *emptying)
{
    return emptying->input->refusal.size == 0 &&
           emptying->reaction->decisions_count < DELETED_MAX &&
           emptying->size <= REACTION_BATCH_SIZE_MAX;
}

static enum err delete_object(
    struct emptying *emptying, const struct schema_kind *kind, const struct object *object)
{
    struct doc doc;
    enum err err;

    if (object_peek_has(object, "metadata", "deletionTimestamp")) {
        return ERR_OK;
    }
    emptying->size += object_body(object).size;
    err = object_doc_reference(object, emptying->input->arena, &doc);
    if (kind->custom != NULL) {
        struct object_key key = lookup_key(object);

        kind = registry_kind_of(emptying->input->view, &key); /* With its schema. */
    }
    return err == ERR_OK && kind != NULL
               ? reaction_decide(emptying->reaction, DECISION_DELETE, kind, doc)
               : err;
}

static void insert_kind(struct emptying *emptying, struct bytes text)
{
    uint32_t at = emptying->kinds_count++;

    for (; at > 0 && bytes_compare(emptying->kinds[at - 1], text) > 0; at--) {
        emptying->kinds[at] = emptying->kinds[at - 1];
    }
    emptying->kinds[at] = text;
}

static enum err delete_kind(struct emptying *emptying, const struct schema_kind *kind)
{
    const struct view *view = emptying->input->view;
    const struct object_key key = {.group = bytes_of_string(kind->group),
        .resource = bytes_of_string(kind->plural),
        .namespace = emptying->name};
    struct object_key_range range;
    struct view_list list;
    const struct object *object;
    uint32_t count;
    bool has_undeleted;
    enum err err = object_key_range_of(key.group, key.resource, key.namespace, &range);

    if (err == ERR_OK) {
        err = view_list_init(&list, view, &range, bytes_of(NULL, 0), 0);
    }
    if (err != ERR_OK || list.left == 0) {
        return err;
    }
    count = (uint32_t)list.left;
    emptying->left += count;
    emptying->held += (uint32_t)view_deletion_count(view, &key, VIEW_DELETION_FINALIZERS);
    count_finalizers(emptying, &range);
    has_undeleted = view_deletion_count(view, &key, VIEW_DELETION_TIMESTAMP) < count;
    while (err == ERR_OK && has_undeleted && may_delete_more(emptying) &&
           (object = view_list_next(&list)) != NULL) {
        err = delete_object(emptying, kind, object);
    }
    if (emptying->kinds_count < KINDS_NAMED_MAX) {
        insert_kind(emptying, text_format(emptying->input->arena, "%s.%s has %u resource instances",
                                  kind->plural, kind->group, count));
    }
    return err;
}

static bool makes_pods(const struct schema_kind *kind)
{
    return schema_field_at(kind->object, "spec.template.spec.containers") != NULL ||
           schema_field_at(kind->object, "spec.jobTemplate") != NULL;
}

/* Kind by kind, those of one group and version at a time that is the stored one: who makes pods, or
 * all others but the pods. */
static enum err delete_kinds(struct emptying *emptying, bool is_of_makers)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);
    enum err err = ERR_OK;

    for (size_t i = 0; i < count && err == ERR_OK; i++) {
        struct object_key key = object_key_of(kinds[i].group, kinds[i].plural, "", "");
        if (kinds[i].is_namespaced && kinds[i].plural[0] != '\0' && kinds[i].builtin != KIND_POD &&
            makes_pods(&kinds[i]) == is_of_makers && object_doc_kind(&key) == &kinds[i]) {
            err = delete_kind(emptying, &kinds[i]);
        }
    }
    return err;
}

static enum err delete_custom(struct emptying *emptying)
{
    const struct registry_entry *entry;
    struct registry_walk walk;
    enum err err = ERR_OK;

    registry_walk_init(&walk, emptying->input->view, bytes_of(NULL, 0));
    while (err == ERR_OK && (entry = registry_walk_next(&walk)) != NULL) {
        err = entry->storage->is_namespaced ? delete_kind(emptying, entry->storage) : ERR_OK;
    }
    return err;
}

/* Until the pods have ended they use the rest, and network policies hold for them. */
static enum err delete_content(struct emptying *emptying)
{
    enum err err = delete_kinds(emptying, true);
    uint32_t before = emptying->left;

    if (err == ERR_OK) {
        err = delete_kind(emptying, builtin_kind(KIND_POD));
    }
    if (err != ERR_OK || emptying->left > before) {
        return err;
    }
    err = delete_custom(emptying);
    return err == ERR_OK ? delete_kinds(emptying, false) : err;
}

/* -- What it says ------------------------------------------------------------------------------ */

static void set_condition(struct emptying *emptying, struct doc *conditions, const char *type,
    bool is_true, const char *reason, struct bytes message)
{
    struct tree *tree = &emptying->tree;
    struct doc condition = doc_object();
    const char *status = is_true ? "True" : "False";
    const struct doc *old = NULL;
    uint32_t at = 0;

    while (at < conditions->count && !text_is(tree_text(&conditions->elements[at], "type"), type)) {
        at++;
    }
    if (at < conditions->count) {
        old = &conditions->elements[at];
    }
    tree_set(tree, &condition, "type", doc_text(type));
    tree_set(tree, &condition, "status", doc_text(status));
    tree_set(tree, &condition, "lastTransitionTime",
        old != NULL && text_is(tree_text(old, "status"), status)
            ? doc_string(tree_text(old, "lastTransitionTime"))
            : lookup_now(emptying->input, tree));
    tree_set(tree, &condition, "reason", doc_text(reason));
    tree_set(tree, &condition, "message", doc_string(message));
    if (old != NULL) {
        conditions->elements[at] = condition;
    } else {
        tree_append(tree, conditions, condition);
    }
}

static struct bytes describe_kinds(const struct emptying *emptying)
{
    struct bytes text = bytes_of_string("Some resources are remaining:");

    for (uint32_t i = 0; i < emptying->kinds_count; i++) {
        text = text_format(emptying->input->arena, "%.*s%s %.*s", TEXT_OF(text), i > 0 ? "," : "",
            TEXT_OF(emptying->kinds[i]));
    }
    return text;
}

static void set_conditions(struct emptying *emptying)
{
    struct doc *status = tree_object_in(&emptying->tree, &emptying->namespace, "status");
    const struct doc *old = status == NULL ? NULL : tree_at(status, "conditions");
    struct doc conditions = old != NULL ? tree_shallow(&emptying->tree, old) : doc_array();
    struct arena *arena = emptying->input->arena;
    struct bytes refusal = emptying->input->refusal;

    set_condition(emptying, &conditions, "NamespaceDeletionDiscoveryFailure", false,
        "ResourcesDiscovered", bytes_of_string("All resources successfully discovered"));
    set_condition(emptying, &conditions, "NamespaceDeletionGroupVersionParsingFailure", false,
        "ParsedGroupVersions", bytes_of_string("All legacy kube types successfully parsed"));
    set_condition(emptying, &conditions, "NamespaceDeletionContentFailure", refusal.size > 0,
        refusal.size > 0 ? "ContentDeletionFailed" : "ContentDeleted",
        refusal.size > 0
            ? text_format(arena, "Failed to delete all resource types: %.*s", TEXT_OF(refusal))
            : bytes_of_string("All content successfully deleted, may be waiting on finalization"));
    set_condition(emptying, &conditions, "NamespaceContentRemaining", emptying->left > 0,
        emptying->left > 0 ? "SomeResourcesRemain" : "ContentRemoved",
        emptying->left > 0 ? describe_kinds(emptying)
                           : bytes_of_string("All content successfully removed"));
    set_condition(emptying, &conditions, "NamespaceFinalizersRemaining", emptying->held > 0,
        emptying->held > 0 ? "SomeFinalizersRemain" : "ContentHasNoFinalizers",
        emptying->held > 0
            ? text_format(arena, "Some content in the namespace has finalizers remaining: %.*s",
                  TEXT_OF(describe_finalizers(emptying)))
            : bytes_of_string("All content-preserving finalizers finished"));
    if (status != NULL) {
        tree_set(&emptying->tree, status, "phase", doc_text("Terminating"));
        tree_set(&emptying->tree, status, "conditions", conditions);
    }
}

/* The server deletes what extension API servers keep in the namespace, and reports that in a
 * condition (server/extension/extension_collector.h). */
static bool waits_for_extensions(const struct emptying *emptying)
{
    const struct doc *condition =
        status_condition_find(&emptying->namespace, "NamespaceExtensionContentRemaining");
    struct index_walk walk;

    if (text_is(tree_text(condition, "status"), "False") ||
        view_is_fork(emptying->input->view, NULL)) {
        return false;
    }
    value_index_walk(&walk, emptying->input->view, VALUE_INDEX_API_SERVICES_BY_SERVICE,
        VALUE_INDEX_NONE, VALUE_INDEX_NONE);
    return index_walk_next(&walk) != NULL;
}

/* Nothing is left: take our finalizer out, and the namespace goes unless another holds it. */
static void release(struct emptying *emptying)
{
    struct doc *spec = tree_object_in(&emptying->tree, &emptying->namespace, "spec");
    const struct doc *old = spec == NULL ? NULL : tree_at(spec, "finalizers");
    struct doc finalizers = doc_array();

    for (uint32_t i = 0; i < tree_count(old); i++) {
        if (!text_is(doc_bytes(&old->elements[i]), FINALIZER)) {
            tree_append(&emptying->tree, &finalizers, old->elements[i]);
        }
    }
    if (spec != NULL && finalizers.count > 0) {
        tree_set(&emptying->tree, spec, "finalizers", finalizers);
    } else if (spec != NULL) {
        (void)doc_object_remove(spec, bytes_of_string("finalizers"));
    }
}

/* When to start emptying the namespace; 0 means now. `kubectl delete -f` deletes a manifest's
 * namespace first, and fails if the other objects are then gone. Kubernetes waits as long. */
static uint64_t delayed_until(const struct doc *namespace, uint64_t now_ms)
{
    const uint64_t start_ms =
        (uint64_t)lookup_seconds(GET_TEXT(namespace, Object.metadata.deletionTimestamp)) * 1000 +
        DELAY_MS;

    /* A timestamp from a clock that is far ahead must not hold up the deletion. */
    return start_ms > now_ms && start_ms - now_ms <= 2 * (uint64_t)DELAY_MS ? start_ms : 0;
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct emptying emptying = {.input = input, .reaction = out_reaction};
    struct object_key key;
    const struct object *object;
    enum err err = object_key_decode(input->key, &key);

    tree_init(&emptying.tree, input->arena);
    if (err == ERR_OK) {
        err = lookup_object(input, &key, &emptying.namespace, &object);
    }
    if (err != ERR_OK ||
        (object != NULL && tree_at(&emptying.namespace, "metadata.deletionTimestamp") == NULL)) {
        return err;
    }
    if (object == NULL && !has_namespaces(input->view)) {
        return ERR_OK;
    }
    out_reaction->again_ms = object != NULL ? delayed_until(&emptying.namespace, input->now_ms) : 0;
    if (out_reaction->again_ms != 0) {
        return ERR_OK;
    }
    emptying.name = key.name;
    err = delete_content(&emptying);
    if (err != ERR_OK || object == NULL) {
        return err;
    }
    set_conditions(&emptying);
    if (emptying.left == 0 && !waits_for_extensions(&emptying)) {
        release(&emptying);
    }
    if (emptying.tree.err != ERR_OK) {
        return emptying.tree.err;
    }
    return reaction_decide(
        out_reaction, DECISION_UPDATE, builtin_kind(KIND_NAMESPACE), emptying.namespace);
}

const struct reactor namespace_content_reactor = {.name = "namespace-controller",
    .version = 8,
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .react = react};
