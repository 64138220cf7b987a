/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the objects to plan: those in the scope, and the dependents recreated with them.
 */
#include "history/rollback/scope/rollback_scope.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "history/rollback/kinds/rollback_replicas.h"
#include "history/rollback/kinds/rollback_stuck_pods.h"
#include "history/rollback/kinds/rollback_swap.h"
#include "history/rollback/kinds/rollback_tracked.h"
#include "history/rollback/plan/rollback_retired.h"
#include "history/rollback/rollback_impl.h"
#include "history/rollback/scope/rollback_managers.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"
#include "state/view_resource.h"

enum { RANKS = 3 };

struct object_key rollback_scope_key(const struct rollback_scope *scope)
{
    return (struct object_key){.group = bytes_of_string(scope->kind->stored_group),
        .resource = bytes_of_string(scope->kind->plural),
        .namespace = scope->namespace,
        .name = scope->name};
}

/* Plan all objects of a kind; an empty `namespace` means all namespaces. */
static enum err plan_kind(
    struct rollback_planner *planner, const struct schema_kind *kind, struct bytes namespace)
{
    const struct rollback_source *source = planner->source;
    struct bytes first = bytes_of(NULL, 0);
    struct object_key_range range;
    struct view_list then, now;
    const struct object *was, *is;
    enum err err = ERR_OK;

    TRY(object_key_range_of(
        bytes_of_string(kind->stored_group), bytes_of_string(kind->plural), namespace, &range));
    TRY(view_list_init(&then, source->then, &range, first, 0));
    TRY(view_list_init(&now, source->now, &range, first, 0));
    was = view_list_next(&then);
    is = view_list_next(&now);
    while (err == ERR_OK && (was != NULL || is != NULL)) {
        int order = rollback_managers_compare_keys(was, is);
        struct rollback_subject subject = {
            .kind = kind, .then = order <= 0 ? was : NULL, .now = order >= 0 ? is : NULL};
        struct object_key key;
        if (source->after != NULL) {
            TRY(object_key_decode(
                object_key_encoded(subject.now != NULL ? subject.now : subject.then), &key));
            subject.after = view_get(source->after, &key);
        }
        err = rollback_plan_subject(planner, &subject);
        was = order <= 0 ? view_list_next(&then) : was;
        is = order >= 0 ? view_list_next(&now) : is;
    }
    return err;
}

/* Whether this is the storage version of a kind that users can write. */
static bool is_stored(const struct schema_kind *kind)
{
    struct object_key key = {.group = bytes_of_string(kind->stored_group),
        .resource = bytes_of_string(kind->plural),
        .name = bytes_of_string("any")};

    return key.resource.size > 0 && !text_is(key.group, "reckon.dev") && kind->list != NULL &&
           object_doc_kind(&key) == kind;
}

/* Whether `view` has objects of the key's resource and namespace. Callers use this to avoid
 * compiling the schemas of unused CRDs. */
static bool has_objects(const struct view *view, const struct object_key *key)
{
    struct view_list list;

    return view_list_resource(&list, view, key->group, key->resource, key->namespace) == ERR_OK &&
           list.left > 0;
}

/* Plan the custom kinds that exist now, and then those that only the target state has. */
static enum err plan_custom_kinds(struct rollback_planner *planner, struct bytes namespace)
{
    const struct rollback_source *source = planner->source;
    const struct view *views[] = {source->now, source->then};
    const struct registry_entry *entry;
    struct registry_walk walk;
    enum err err = ERR_OK;

    for (int i = 0; i < 2; i++) {
        registry_walk_init(&walk, views[i], bytes_of(NULL, 0));
        while (err == ERR_OK && (entry = registry_walk_next(&walk)) != NULL) {
            struct object_key key =
                object_key_of(entry->storage->group, entry->storage->plural, "", "");
            struct rollback_planner own = *planner;
            const struct schema_kind *kind;

            key.namespace = namespace;
            if ((i == 1 && registry_definition(source->now, key.group, key.resource) != NULL) ||
                !(has_objects(source->then, &key) || has_objects(source->now, &key))) {
                continue;
            }
            own.has_definition = !planner->has_only_owned &&
                                 rollback_custom_needs_definition(source, &key) &&
                                 rollback_custom_covers_definition(source, planner->scope, &key);
            kind = rollback_custom_kind(&own, entry->storage);
            err = kind == NULL ? ERR_CORRUPT : plan_kind(&own, kind, namespace);
        }
    }
    return err;
}

enum err rollback_plan_namespace(struct rollback_planner *planner, struct bytes namespace)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    for (int rank = 0; rank < RANKS; rank++) {
        for (size_t i = 0; i < count; i++) {
            if (rollback_rank(&kinds[i]) == rank && is_stored(&kinds[i]) &&
                (kinds[i].is_namespaced || namespace.size == 0)) {
                TRY(plan_kind(planner, &kinds[i], namespace));
            }
        }
    }
    return plan_custom_kinds(planner, namespace);
}

/* Plan the dependents of a recreated CRD or custom resource, which may be of any kind. */
static enum err plan_custom_dependents(
    struct rollback_planner *planner, const struct rollback_scope *scope, const struct doc *wanted)
{
    const struct doc *spec = GET(wanted, CustomResourceDefinition.spec);
    struct object_key key = {.group = GET_TEXT(spec, CustomResourceDefinitionSpec.group),
        .resource = GET_TEXT(spec, CustomResourceDefinitionSpec.names.plural)};
    const struct schema_kind *kind =
        scope->kind->custom == NULL &&
                registry_definition(planner->source->then, key.group, key.resource) != NULL
            ? registry_kind_of(planner->source->then, &key)
            : NULL;
    struct rollback_planner own = *planner;

    if (kind != NULL) {
        own.has_definition = true;
        TRY(plan_kind(&own, kind, bytes_of(NULL, 0)));
    }
    own.has_definition = false;
    own.has_only_owned = true;
    return rollback_plan_namespace(&own, scope->namespace);
}

/* Plan the dependents that come back with a recreated owner. */
static enum err plan_dependents(struct rollback_planner *planner, struct bytes namespace)
{
    static const enum builtin kinds[] = {
        KIND_PERSISTENT_VOLUME_CLAIM, KIND_CONTROLLER_REVISION, KIND_JOB, KIND_REPLICA_SET};
    enum err err = ERR_OK;

    planner->has_only_owned = true;
    for (size_t i = 0; err == ERR_OK && i < sizeof kinds / sizeof kinds[0]; i++) {
        err = plan_kind(planner, builtin_kind(kinds[i]), namespace);
    }
    planner->has_only_owned = false;
    return err;
}

static bool is_custom(const struct schema_kind *kind)
{
    return kind != NULL &&
           (kind->custom != NULL || kind->builtin == KIND_CUSTOM_RESOURCE_DEFINITION);
}

/* One search of a namespace finds the dependents of all its recreated owners. This returns whether
 * the search for this kind of owner is still to be done, and records it in `searched`. */
static bool begin_search(struct rollback_planner *planner, struct doc searched[2],
    const struct schema_kind *kind, struct bytes namespace)
{
    struct doc *namespaces = &searched[kind->custom != NULL];
    const struct doc name = doc_string(namespace);

    if (tree_has(namespaces, &name)) {
        return false;
    }
    tree_append(planner->tree, namespaces, name);
    return true;
}

static bool includes_contents(
    const struct rollback_source *source, const struct rollback_scope *scope)
{
    const struct object_key key = rollback_scope_key(scope);
    const struct object *after = source->after != NULL ? view_get(source->after, &key) : NULL;

    return scope->kind->builtin == KIND_NAMESPACE && !source->is_fork &&
           (!scope->omits_contents ||
               (source->after != NULL && (after == NULL || rollback_is_terminating(after))));
}

/* Whether an earlier entry of this rollback may have deleted the object, which no view has. */
static bool may_be_removed(const struct rollback_planner *planner, const struct object_key *key)
{
    struct rollback_history *history = planner->source->history;
    struct object_key_bytes encoded;

    if (planner->options->is_split) {
        return true;
    }
    return history != NULL && object_key_encode(key, &encoded) == ERR_OK &&
           (rollback_history_removed(history, object_key_bytes_of(&encoded)) != NULL ||
               rollback_history_is_pending(history));
}

/* Plan a named object and its contents or dependents. */
static enum err plan_named(
    struct rollback_planner *planner, const struct rollback_scope *scope, struct doc searched[2])
{
    struct object_key key = rollback_scope_key(scope);
    const struct rollback *rollback = planner->rollback;
    uint32_t count = rollback->count, refused = rollback->refused;
    struct rollback_source whole = *planner->source;
    struct rollback_planner rest = *planner;
    const struct schema_kind *kind = rollback_custom_kind(planner, scope->kind);
    enum err err = kind == NULL ? ERR_NOT_FOUND : rollback_plan_object(planner, kind, &key);

    if (err == ERR_NOT_FOUND && planner->scope->also != NULL && may_be_removed(planner, &key)) {
        return ERR_OK;
    }
    if (err != ERR_OK || planner->options->is_exact ||
        (rollback->count > count && rollback->steps[count].is_swap)) {
        return err;
    }
    if (rollback->count == count || rollback->steps[count].verb != ROLLBACK_UNDELETE) {
        return includes_contents(planner->source, scope) && rollback->refused == refused
                   ? rollback_plan_namespace(planner, scope->name)
                   : ERR_OK;
    }
    if (rollback_rank(kind) > 0 && !begin_search(planner, searched, kind, scope->namespace)) {
        return ERR_OK;
    }
    /* Ignore `after` for the dependents, because controllers deleted them after that state. */
    whole.after = NULL;
    rest.source = &whole;
    if (is_custom(kind)) {
        const struct doc wanted = rollback->steps[count].wanted;

        return plan_custom_dependents(&rest, scope, &wanted);
    }
    return scope->kind->builtin == KIND_NAMESPACE ? rollback_plan_namespace(&rest, scope->name)
                                                  : plan_dependents(&rest, scope->namespace);
}

static enum err plan_scope(struct rollback_planner *planner)
{
    struct doc searched[] = {doc_array(), doc_array()};

    if (planner->scope->kind == NULL) {
        return rollback_plan_namespace(planner, bytes_of(NULL, 0));
    }
    for (int rank = 0; rank < RANKS; rank++) {
        for (const struct rollback_scope *scope = planner->scope; scope != NULL;
             scope = scope->also) {
            if (rollback_rank(scope->kind) == rank) {
                TRY(plan_named(planner, scope, searched));
            }
        }
    }
    return rollback_tracked_plan(planner);
}

static enum err open_stored(void *data, const struct schema_kind *kind, const struct object *object,
    struct arena *arena, struct doc *out_doc)
{
    (void)data;
    return object_doc_of(object, kind, 0, arena, out_doc);
}

/* Plan the scope. Plan again if it recreates objects that operators have retired. If Services
 * compete for a port or address, plan again with the knowledge of what the first plan frees. */
static enum err plan_steps(struct rollback_planner *planner)
{
    AUTO(view_release) struct view *services = NULL;
    struct rollback *rollback = planner->rollback;
    struct arena *arena = planner->source->arena;
    const struct arena_mark mark = arena_mark(arena);
    enum err err;

    rollback_retired_clear(planner);
    TRY(plan_scope(planner));
    if (rollback_retired_find(planner)) {
        arena_release(arena, mark);
        *rollback = (struct rollback){.tree = rollback->tree};
        TRY(plan_scope(planner));
    }
    TRY(rollback->tree.err);
    if (!rollback->moves_allocations) {
        return ERR_OK;
    }
    TRY(rollback_planned_services(rollback, planner->source->now, &services));
    arena_release(arena, mark);
    *rollback = (struct rollback){.tree = rollback->tree, .moves_allocations = true};
    planner->services = services;
    err = plan_scope(planner);
    planner->services = NULL;
    return err;
}

enum err rollback_plan(struct rollback *rollback, const struct rollback_source *given,
    const struct rollback_scope *scope, const struct rollback_options *options)
{
    struct rollback_source source = *given;
    struct rollback_planner planner = {.rollback = rollback,
        .source = &source,
        .scope = scope,
        .options = options,
        .tree = &rollback->tree};

    *rollback = (struct rollback){0};
    tree_init(&rollback->tree, source.arena);
    source.open = source.open != NULL ? source.open : open_stored;
    TRY(plan_steps(&planner));
    TRY(rollback_claim_plan_newer(&planner));
    TRY(rollback_claim_plan_templates(&planner));
    TRY(rollback_swap_plan_pods(&planner));
    if (scope->also != NULL || is_custom(scope->kind)) {
        rollback_order(rollback);
    }
    TRY(rollback_definitions_review(&planner));
    TRY(rollback_releases_review(&planner));
    TRY(rollback_replicas_review(&planner));
    rollback_service_note_contested(rollback);
    rollback->spares_pods = !options->restarts;
    TRY(rollback_stuck_pods_find(rollback, &source));
    /* Pods can also keep a change that somebody has already undone. */
    if (!options->restarts || options->only_gone || options->is_exact || source.is_fork) {
        return rollback_find_stale_pods(rollback, &source, NULL, options);
    }
    TRY(rollback_stuck_pods_find_remaining(rollback, &source, scope));
    return rollback_find_stale_pods(rollback, &source, scope, options);
}

static enum err describe(struct rollback *rollback, const struct rollback_source *source,
    const struct rollback_scope *scope)
{
    struct rollback_step step = {.kind = scope->kind, .key = rollback_scope_key(scope)};

    step.then = view_get(source->then, &step.key);
    step.now = view_get(source->now, &step.key);
    if (step.now == NULL) {
        step.verb = ROLLBACK_UNDELETE;
    } else if (!rollback_is_same_uid(step.then, step.now)) {
        step.verb = ROLLBACK_DELETE;
    } else {
        step.verb = ROLLBACK_RESTORE;
    }
    if (step.verb == ROLLBACK_RESTORE && rollback_is_terminating(step.then) &&
        !rollback_is_terminating(step.now)) {
        step.verb = ROLLBACK_DELETE;
    }
    if (step.verb == ROLLBACK_RESTORE) {
        TRY(source->open(source->data, step.kind, step.now, source->arena, &step.old));
    }
    if (step.verb == ROLLBACK_RESTORE) {
        TRY(source->open(source->data, step.kind, step.then, source->arena, &step.wanted));
    }
    return rollback_add(rollback, &step);
}

enum err rollback_plan_describe(struct rollback *rollback, const struct rollback_source *source,
    const struct rollback_scope *scope)
{
    struct rollback_source future = *source;
    enum err err = ERR_OK;

    future.is_fork = true; /* Its target, too, has never existed. */
    *rollback = (struct rollback){0};
    tree_init(&rollback->tree, source->arena);
    for (; err == ERR_OK && scope != NULL; scope = scope->also) {
        err = describe(rollback, source, scope);
    }
    rollback_order(rollback);
    TRY(err);
    for (uint32_t i = 0, count = rollback->count; i < count; i++) {
        struct rollback_step step = rollback->steps[i];

        if (step.verb == ROLLBACK_DELETE && step.then != NULL &&
            !rollback_is_same_uid(step.then, step.now)) { /* It is created again. */
            rollback->steps[i].then = step.now = NULL;
            step.verb = ROLLBACK_UNDELETE;
            TRY(rollback_add(rollback, &step));
        }
    }
    return rollback_find_stale_pods(rollback, &future, NULL, &(struct rollback_options){0});
}
