/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_parts.h"

#include "base/auto.h"
#include "base/map.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/apply/kind_order.h"
#include "schema/builtin.h"
#include "state/object_peek.h"
#include "state/size_quota.h"

/* The order of the parts. */
enum phase {
    PHASE_NAMESPACES,
    PHASE_DATA, /* What workloads use. A StatefulSet would create an empty claim for a missing one.
                 */
    PHASE_ALLOCATIONS, /* Services that must not take an address that another one gets back. */
    PHASE_OWNED_CLAIMS,
    PHASE_WORKLOADS,
    PHASE_RULES,       /* What could refuse or alter the other steps. */
    PHASE_AFTER_RULES, /* What admission accepts only once the earlier phases have taken effect. */
    PHASE_FINALIZERS,  /* Deletions that need an operator, which a later part deletes. */
    PHASE_DELETIONS,
    PHASE_REPLACEMENTS, /* A new plan would recreate these objects before they are gone. */
    PHASE_RECREATIONS,  /* Workloads that use a replaced object. The next plan recreates it. */
    PHASES
};

/* One step. The steps of a part that cannot be separated form a tree, whose root has the totals. */
struct member {
    struct member *parent; /* NULL for a root. */
    enum phase phase;      /* The latest of the tree. */
    bool has_namespace, has_claim;
    size_t size;
    uint32_t part;
};

struct grouping {
    const struct rollback *plan;
    const struct rollback_parts_options *options;
    struct member *members;
    struct map owners;       /* Recreated objects, by uid. */
    struct map namespaces;   /* Recreated Namespaces, by name. */
    struct map definitions;  /* Recreated CRDs, by name. */
    struct map read;         /* A step that causes restarts, or a stuck pod, by namespace. */
    struct map late_claims;  /* A recreated claim that awaits admission, by namespace. */
    struct map late_configs; /* The same for a ConfigMap or Secret, also an existing one. */
    struct map inputs;       /* What pods read when they start, by input_name(). */
    struct map deleted;      /* By key. */
    bool awaits_admission, needs_operator; /* Whether any step does. */
};

static void grouping_deinit(struct grouping *grouping)
{
    map_deinit(&grouping->owners);
    map_deinit(&grouping->namespaces);
    map_deinit(&grouping->definitions);
    map_deinit(&grouping->read);
    map_deinit(&grouping->late_claims);
    map_deinit(&grouping->late_configs);
    map_deinit(&grouping->inputs);
    map_deinit(&grouping->deleted);
}

static bool is_config(const struct rollback_step *step)
{
    return step->kind->builtin == KIND_CONFIG_MAP || step->kind->builtin == KIND_SECRET;
}

static bool may_serve_webhook(const struct grouping *grouping, const struct rollback_step *step)
{
    const struct doc namespace = doc_string(step->key.namespace);

    return tree_has(&grouping->options->webhook_namespaces, &namespace);
}

/* Whether the step must wait for a postponed object in its namespace. Its controller would create
 * an empty claim, and an operator may start pods that read any ConfigMap or Secret. */
static bool awaits_data(const struct grouping *grouping, const struct rollback_step *step)
{
    const bool is_custom = step->kind->custom != NULL;

    if ((step->verb != ROLLBACK_RESTORE && step->verb != ROLLBACK_UNDELETE) ||
        step->key.namespace.size == 0) {
        return false;
    }
    if (map_get(&grouping->late_claims, step->key.namespace) != NULL) {
        return is_custom || step->kind->builtin == KIND_STATEFUL_SET;
    }
    return is_custom && map_get(&grouping->late_configs, step->key.namespace) != NULL &&
           !may_serve_webhook(grouping, step);
}

static enum phase phase_of(const struct rollback_step *step)
{
    if (step->needs_operator) {
        return PHASE_FINALIZERS;
    }
    if (step->replaces_pods) {
        return step->awaits_admission ? PHASE_AFTER_RULES : PHASE_WORKLOADS;
    }
    if (step->awaits_admission && step->verb != ROLLBACK_DELETE && step->verb != ROLLBACK_REPLACE) {
        return PHASE_AFTER_RULES;
    }
    if (step->verb == ROLLBACK_DELETE || step->verb == ROLLBACK_REPLACE) {
        return step->verb == ROLLBACK_DELETE ? PHASE_DELETIONS : PHASE_REPLACEMENTS;
    }
    if (kind_order_of(step->kind) >= KIND_ORDER_LIMITS) {
        return PHASE_RULES;
    }
    if (text_is(step->key.group, "rbac.authorization.k8s.io")) {
        return step->verb == ROLLBACK_RESTORE ? PHASE_RULES : PHASE_DATA;
    }
    if (step->kind->custom != NULL || rollback_is_workload(step->kind)) {
        return PHASE_WORKLOADS;
    }
    if (step->kind->builtin == KIND_NAMESPACE) {
        return PHASE_NAMESPACES;
    }
    return step->allocates ? PHASE_ALLOCATIONS : PHASE_DATA;
}

/* -- Steps that stay together ------------------------------------------------------------------ */

static struct member *root_of(struct member *member)
{
    while (member->parent != NULL) {
        if (member->parent->parent != NULL) {
            member->parent = member->parent->parent;
        }
        member = member->parent;
    }
    return member;
}

/* Returns whether they were apart. `other` may be NULL. */
static bool join(struct member *one, struct member *other)
{
    if (other == NULL) {
        return false;
    }
    one = root_of(one);
    other = root_of(other);
    if (one == other) {
        return false;
    }
    one->parent = other;
    other->phase = one->phase > other->phase ? one->phase : other->phase;
    other->has_namespace |= one->has_namespace;
    other->has_claim |= one->has_claim;
    other->size += one->size;
    return true;
}

static bool causes_restarts(const struct rollback_step *step)
{
    return step->causes_restarts || (step->replaces_pods && step->verb == ROLLBACK_DELETE);
}

static enum err add_member(struct grouping *grouping, uint32_t index)
{
    const struct rollback_step *step = &grouping->plan->steps[index];
    struct member *member = &grouping->members[index];
    const enum builtin kind = step->kind->builtin;
    const bool is_recreated = step->verb == ROLLBACK_UNDELETE && step->then != NULL;

    *member =
        (struct member){.phase = awaits_data(grouping, step) ? PHASE_AFTER_RULES : phase_of(step),
            .has_namespace = is_recreated && kind == KIND_NAMESPACE,
            .has_claim = is_recreated && kind == KIND_PERSISTENT_VOLUME_CLAIM,
            .size = grouping->options->sizes[index]};
    if (grouping->awaits_admission && step->verb == ROLLBACK_DELETE &&
        rollback_is_admission_rule(step->kind)) {
        member->phase = PHASE_RULES;
    }
    if (is_recreated) {
        TRY(map_set(&grouping->owners, bytes_of(object_uid(step->then), OBJECT_UID_SIZE), member));
    }
    if (member->has_namespace) {
        return map_set(&grouping->namespaces, step->key.name, member);
    }
    if (is_recreated && kind == KIND_CUSTOM_RESOURCE_DEFINITION) {
        return map_set(&grouping->definitions, step->key.name, member);
    }
    return grouping->options->restarts && causes_restarts(step)
               ? map_set(&grouping->read, step->key.namespace, member)
               : ERR_OK;
}

static void join_owners(
    struct grouping *grouping, struct member *member, const struct object *object)
{
    struct object_owners owners =
        object == NULL ? (struct object_owners){0} : object_peek_owners(object);
    struct object_owner owner;

    while (object_peek_next_owner(&owners, &owner)) {
        (void)join(member, map_get(&grouping->owners, bytes_of(owner.uid, OBJECT_UID_SIZE)));
    }
}

static enum err join_related(struct grouping *grouping, uint32_t index)
{
    const struct rollback_step *step = &grouping->plan->steps[index];
    struct member *member = &grouping->members[index];
    struct arena *arena = grouping->plan->tree.arena;
    bool may_restart = step->verb == ROLLBACK_RESTART ||
                       (step->verb == ROLLBACK_RESTORE && phase_of(step) == PHASE_WORKLOADS);

    join_owners(grouping, member, step->then);
    join_owners(grouping, member, step->now);
    /* A controller would create the default ServiceAccount in between. */
    if (step->kind->builtin == KIND_SERVICE_ACCOUNT) {
        (void)join(member, map_get(&grouping->namespaces, step->key.namespace));
    }
    if (may_restart || causes_restarts(step)) {
        (void)join(member, map_get(&grouping->read, step->key.namespace));
    }
    if (step->kind->custom != NULL && grouping->definitions.count > 0 &&
        !((step->awaits_admission || awaits_data(grouping, step)) &&
            grouping->options->is_cluster)) {
        const struct arena_mark mark = arena_mark(arena);
        const struct bytes name =
            text_format(arena, "%.*s.%.*s", TEXT_OF(step->key.resource), TEXT_OF(step->key.group));

        if (name.size == 0) {
            return ERR_NO_MEMORY;
        }
        (void)join(member, map_get(&grouping->definitions, name));
        arena_release(arena, mark);
    }
    return ERR_OK;
}

/* A tree with a Namespace goes first, so it needs the namespaces of all its steps. */
static bool join_namespaces(struct grouping *grouping)
{
    bool has_joined = false;

    for (uint32_t i = 0; i < grouping->plan->count; i++) {
        struct member *member = &grouping->members[i];

        if (root_of(member)->has_namespace) {
            has_joined |= join(
                member, map_get(&grouping->namespaces, grouping->plan->steps[i].key.namespace));
        }
    }
    return has_joined;
}

static enum err find_groups(struct grouping *grouping)
{
    const struct rollback *plan = grouping->plan;
    struct member *replaced = NULL, *service = NULL;
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < plan->count; i++) {
        struct rollback_step *step = &plan->steps[i];

        grouping->awaits_admission |= step->awaits_admission;
        grouping->needs_operator |= step->needs_operator;
        if (step->awaits_admission && step->now == NULL &&
            step->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM) {
            err = map_set(&grouping->late_claims, step->key.namespace, step);
        } else if (step->awaits_admission && is_config(step)) {
            err = map_set(&grouping->late_configs, step->key.namespace, step);
        }
    }
    TRY(err);
    for (uint32_t i = 0; err == ERR_OK && i < plan->count; i++) {
        err = add_member(grouping, i);
    }
    TRY(err);
    for (uint32_t i = 0; err == ERR_OK && i < plan->count; i++) {
        err = join_related(grouping, i);
        if (plan->moves_allocations && plan->steps[i].kind->builtin == KIND_SERVICE &&
            !grouping->awaits_admission) {
            (void)join(&grouping->members[i], service);
            service = &grouping->members[i];
        }
        if (plan->steps[i].verb == ROLLBACK_REPLACE) {
            (void)join(&grouping->members[i], replaced);
            replaced = &grouping->members[i];
        }
    }
    while (err == ERR_OK && join_namespaces(grouping)) {
    }
    return err;
}

/* -- Workloads that wait for their configuration ----------------------------------------------- */

/* Empty if there is no memory. */
static struct bytes input_name(
    struct arena *arena, enum builtin kind, struct bytes namespace, struct bytes name)
{
    return text_format(arena, "%d/%.*s/%.*s", (int)kind, TEXT_OF(namespace), TEXT_OF(name));
}

/* The kind of object that this field of a pod spec refers to; otherwise KIND_NONE. */
static enum builtin referenced_kind(struct bytes field)
{
    if (text_begins(field, "configMap")) {
        return KIND_CONFIG_MAP;
    }
    if (text_begins(field, "secret") || text_is(field, "imagePullSecrets")) {
        return KIND_SECRET;
    }
    return text_is(field, "serviceAccountName") ? KIND_SERVICE_ACCOUNT : KIND_NONE;
}

/* Keep the group of a workload from going before `input`, which may be NULL. */
static void wait_for(const struct grouping *grouping, struct member *root, struct member *input)
{
    if (input == NULL) {
        return;
    }
    if (!grouping->options->recreates || root_of(input)->phase != PHASE_REPLACEMENTS) {
        (void)join(root, input);
    } else if (root->phase != PHASE_REPLACEMENTS) {
        root->phase = PHASE_RECREATIONS;
    }
}

/* Join step `index` with the late inputs that `value` names. `kind` is what the enclosing field
 * refers to. DOC_DEPTH_MAX bounds the recursion. */
static enum err join_inputs(
    struct grouping *grouping, uint32_t index, const struct doc *value, enum builtin kind)
{
    struct arena *arena = grouping->plan->tree.arena;

    if (value->type == DOC_STRING && kind != KIND_NONE) {
        const struct bytes name =
            input_name(arena, kind, grouping->plan->steps[index].key.namespace, doc_bytes(value));

        if (name.size == 0) {
            return ERR_NO_MEMORY;
        }
        wait_for(grouping, root_of(&grouping->members[index]), map_get(&grouping->inputs, name));
    }
    for (uint32_t i = 0; i < tree_count(value); i++) {
        if (value->type == DOC_ARRAY) {
            TRY(join_inputs(grouping, index, &value->elements[i], kind));
        } else {
            const struct bytes field = doc_key(&value->members[i]);

            TRY(join_inputs(grouping, index, &value->members[i].value,
                text_is(field, "name") ? kind : referenced_kind(field)));
        }
    }
    return ERR_OK;
}

/* A pod keeps the values that it started with. If a ConfigMap, Secret or ServiceAccount is not
 * written before the workloads, those that use it move to its part. */
static enum err delay_workloads(struct grouping *grouping)
{
    const struct rollback *plan = grouping->plan;

    for (uint32_t i = 0; i < plan->count; i++) {
        const struct rollback_step *step = &plan->steps[i];
        struct member *root = root_of(&grouping->members[i]);

        if ((is_config(step) || step->kind->builtin == KIND_SERVICE_ACCOUNT) &&
            root->phase >= PHASE_WORKLOADS && !root->has_namespace) {
            const struct bytes name = input_name(
                plan->tree.arena, step->kind->builtin, step->key.namespace, step->key.name);

            if (name.size == 0) {
                return ERR_NO_MEMORY;
            }
            TRY(map_set(&grouping->inputs, name, root));
        }
    }
    for (uint32_t i = 0; grouping->inputs.count > 0 && i < plan->count; i++) {
        const struct rollback_step *step = &plan->steps[i];
        const struct member *root = root_of(&grouping->members[i]);

        /* The input may itself be waiting for a Namespace, an admission rule or a webhook. */
        if (rollback_is_workload(step->kind) && !root->has_namespace &&
            root->phase != PHASE_RULES && !may_serve_webhook(grouping, step)) {
            TRY(join_inputs(grouping, i, &step->wanted, KIND_NONE));
        }
    }
    return ERR_OK;
}

/* -- Autoscalers ------------------------------------------------------------------------------- */

/* The deletion moves up to the workload, unless it may have to wait for admission or an operator.
 * The workload then waits too, but not if other steps may wait for its webhook. */
static void join_scaler(struct grouping *grouping, struct member *scaler, struct member *workload)
{
    const struct rollback_step *step = &grouping->plan->steps[workload - grouping->members];

    scaler = root_of(scaler);
    if (scaler->phase == PHASE_DELETIONS && !grouping->awaits_admission) {
        scaler->phase = PHASE_WORKLOADS;
    }
    if (scaler->phase == PHASE_WORKLOADS || !may_serve_webhook(grouping, step)) {
        (void)join(workload, scaler);
    }
}

/* An autoscaler is deleted in the entry that restores the count of its workload. */
static enum err join_scalers(struct grouping *grouping)
{
    const struct rollback *plan = grouping->plan;

    for (uint32_t i = 0; i < plan->count; i++) {
        if (plan->steps[i].verb == ROLLBACK_DELETE) {
            TRY(map_set(
                &grouping->deleted, object_key_encoded(plan->steps[i].now), &grouping->members[i]));
        }
    }
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct object *scaler = plan->steps[i].scaler;
        struct member *deletion =
            scaler != NULL ? map_get(&grouping->deleted, object_key_encoded(scaler)) : NULL;

        if (deletion != NULL) {
            join_scaler(grouping, deletion, &grouping->members[i]);
        }
    }
    return ERR_OK;
}

/* -- Parts ------------------------------------------------------------------------------------- */

static enum phase phase_of_group(const struct member *root)
{
    if (root->has_namespace) {
        return PHASE_NAMESPACES;
    }
    return root->has_claim && root->phase == PHASE_WORKLOADS ? PHASE_OWNED_CLAIMS : root->phase;
}

/* Returns the number of parts. */
static uint32_t fill_parts(struct grouping *grouping)
{
    uint32_t part = 0;
    size_t size = 0;
    bool must_wait = false;

    for (enum phase phase = 0; phase < PHASES; phase++) {
        must_wait |= (phase == PHASE_AFTER_RULES && grouping->awaits_admission) ||
                     (phase == PHASE_DELETIONS && grouping->needs_operator) ||
                     phase == PHASE_RECREATIONS;
        for (uint32_t i = 0; i < grouping->plan->count; i++) {
            struct member *root = &grouping->members[i];

            if (root->parent != NULL || phase_of_group(root) != phase) {
                continue;
            }
            if (size > 0 && (must_wait || size + root->size > grouping->options->size_max)) {
                part++;
                size = 0;
            }
            must_wait = false;
            root->part = part;
            size += root->size;
        }
    }
    return part + 1;
}

const char *rollback_parts_wait(const struct rollback *plan)
{
    const char *wait = NULL;

    for (uint32_t i = 0; i < plan->count; i++) {
        if (plan->steps[i].awaits_admission) {
            return "an admission webhook or policy that the plan itself repairs";
        }
        if (plan->steps[i].needs_operator) {
            wait = "an operator to clean up before it is deleted";
        }
    }
    return wait;
}

enum err rollback_parts_assign(const struct rollback *plan,
    const struct rollback_parts_options *options, uint32_t *out_parts, uint32_t *out_count)
{
    /* The number of steps is bounded, so keys that collide cost little. */
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    AUTO(grouping_deinit)
    struct grouping grouping = {.plan = plan,
        .options = options,
        .members = arena_alloc_array(plan->tree.arena, plan->count, sizeof(struct member))};

    if (grouping.members == NULL) {
        return ERR_NO_MEMORY;
    }
    map_init(&grouping.owners, seed, ROLLBACK_STEPS_MAX);
    map_init(&grouping.namespaces, seed, ROLLBACK_STEPS_MAX);
    map_init(&grouping.definitions, seed, ROLLBACK_STEPS_MAX);
    map_init(&grouping.read, seed, ROLLBACK_STEPS_MAX);
    map_init(&grouping.late_claims, seed, ROLLBACK_STEPS_MAX);
    map_init(&grouping.late_configs, seed, ROLLBACK_STEPS_MAX);
    map_init(&grouping.inputs, seed, ROLLBACK_STEPS_MAX);
    map_init(&grouping.deleted, seed, ROLLBACK_STEPS_MAX);
    TRY(find_groups(&grouping));
    TRY(join_scalers(&grouping));
    TRY(delay_workloads(&grouping));
    *out_count = fill_parts(&grouping);
    for (uint32_t i = 0; i < plan->count; i++) {
        out_parts[i] = root_of(&grouping.members[i])->part;
    }
    return ERR_OK;
}

enum err rollback_parts_check_quota(
    const struct view *view, uint64_t limit, uint64_t pending, struct bytes operations)
{
    struct size_quota quota = {.limit = limit};
    struct command_reader reader;
    uint64_t growth;

    if (limit == 0 || size_quota_has_room(&quota, view_map(view), pending)) {
        return ERR_OK;
    }
    command_reader_init(&reader, operations);
    return pending > 0 ? ERR_QUOTA : size_quota_admit(&quota, view_map(view), 0, &reader, &growth);
}
