/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns a tool's way back into a plan, and evaluates that like an undo: each update is validated,
 * and the controllers run on the result.
 *
 * The rollback planner cannot make this plan, because it spares claims, replicas and operators'
 * fields. A tool gives every field of its earlier manifest that value, and then prunes (helm,
 * update() in pkg/kube/client.go; argo-cd, gitops-engine/pkg/sync/sync_context.go).
 */
#include "history/incidents/result/incidents_result.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "history/releases/gitops_tracking_record.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/plan/rollback_merge.h"
#include "history/rollback/plan/rollback_replacement.h"
#include "history/rollback/scope/rollback_managers.h"
#include "schema/field/field.h"
#include "schema/field_set.h"
#include "schema/issues.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

enum { STEPS_MAX = 1024, PATH_SIZE_MAX = 256 };

struct reversal {
    struct incident_search *search;
    const struct incident_candidate *cause;
    struct release_undo *undo;
    struct release_reader reader;
    struct arena arena;
    struct object_map then, now; /* The release's objects at the target, and at present. */
    struct rollback plan;
    bool may_cascade; /* A step can make a controller delete a claim. */
    bool may_ignore;  /* Argo CD may leave a field as it is that a step changes. */
};

static void reversal_deinit(struct reversal *reversal)
{
    object_map_deinit(&reversal->then);
    object_map_deinit(&reversal->now);
    arena_deinit(&reversal->arena);
}

static void refuse(struct reversal *reversal, struct bytes why)
{
    reversal->undo->command.size = 0;
    reversal->undo->note = why;
}

static struct bytes name_of(const struct reversal *reversal, struct bytes key)
{
    struct incident_search *search = reversal->search;

    return incidents_may_read(search, key, reversal->reader.now)
               ? incidents_name(search, incidents_copy_text(search, key))
               : bytes_of_string("an object that you may not read");
}

/* -- The objects ------------------------------------------------------------------------------- */

static struct object *get(const struct reversal *reversal, struct bytes key, uint64_t revision)
{
    return reversal->reader.get(reversal->reader.data, key, revision);
}

static void add_object(struct reversal *reversal, struct bytes key, uint64_t revision)
{
    AUTO(object_release) struct object *then = get(reversal, key, revision);
    AUTO(object_release) struct object *now = get(reversal, key, reversal->reader.now);

    incidents_put(&reversal->then, key, then);
    incidents_put(&reversal->now, key, now);
}

/* A member that somebody deleted to make way for the release is still in the earlier manifest. */
static void add_changed(struct reversal *reversal, struct bytes key)
{
    const struct release_undo *undo = reversal->undo;
    struct tree *tree = &reversal->plan.tree;
    AUTO(object_release) struct object *earlier = NULL;
    const struct object *now;

    add_object(reversal, key, undo->target);
    now = object_map_get(&reversal->now, key);
    if (now == NULL || undo->deployed == 0 || object_map_get(&reversal->then, key) != NULL) {
        return;
    }
    earlier = get(reversal, key, undo->deployed);
    if (earlier != NULL && !release_undo_is_adopted(tree, undo->settings.tool, earlier, now)) {
        incidents_put(&reversal->then, key, earlier);
    }
}

/* The tool also resets what the reverted releases did not touch. That matters if somebody has
 * scaled up or resumed a workload, expanded a claim, or deleted a Service to free its node port.
 * The members are those that exist at `revision`. */
static void add_unchanged(struct reversal *reversal, enum builtin kind, uint64_t revision)
{
    const struct release_undo *undo = reversal->undo;
    const struct bytes key = reversal->cause->deployed_key;
    const struct bytes namespace = incidents_parts(key).namespace;
    struct tree *tree = &reversal->plan.tree;
    AUTO(object_map_deinit) struct object_map objects = {0};
    AUTO(object_release) struct object *member = get(reversal, key, reversal->reader.now);
    const struct object *object;
    struct incident_cursor cursor;
    struct bytes owner;

    member = member != NULL ? member : get(reversal, key, undo->target);
    owner = member != NULL ? release_undo_owner(tree, member) : bytes_of(NULL, 0);
    if (owner.size == 0) {
        return;
    }
    incidents_load(reversal->search, kind, namespace, revision, &objects);
    incidents_seek(&cursor, &objects, kind, namespace);
    while ((object = incidents_next(&cursor)) != NULL) {
        if (object_created_revision(object) <= undo->target &&
            bytes_are_equal(release_undo_owner(tree, object), owner)) {
            add_object(reversal, object_key_encoded(object),
                undo->deployed >= object_created_revision(object) ? undo->deployed : undo->target);
        }
    }
}

static void add_objects(struct reversal *reversal)
{
    struct incident_search *search = reversal->search;
    const struct release_undo *undo = reversal->undo;

    for (uint32_t i = 0; i < undo->count; i++) {
        struct release_changes changes = {0};

        incidents_fail(
            search, release_finder_changes(&search->finder, undo->releases[i], &changes));
        for (uint32_t j = 0;
             j < changes.count && reversal->then.count + reversal->now.count <= 2 * STEPS_MAX;
             j++) {
            if (changes.items[j].role == RELEASE_MEMBER) {
                add_changed(reversal, changes.items[j].key);
            }
        }
    }
    add_unchanged(reversal, KIND_DEPLOYMENT, reversal->reader.now);
    add_unchanged(reversal, KIND_STATEFUL_SET, reversal->reader.now);
    add_unchanged(reversal, KIND_CRON_JOB, reversal->reader.now);
    add_unchanged(reversal, KIND_PERSISTENT_VOLUME_CLAIM, reversal->reader.now);
    add_unchanged(reversal, KIND_SERVICE, undo->deployed != 0 ? undo->deployed : undo->target);
}

/* -- Fields that Argo CD ignores --------------------------------------------------------------- */

/* argo-cd, docs/user-guide/diffing.md. Of the patterns, only "*" is understood. */
static bool is_selected(const struct doc *rule, const struct rollback_step *step)
{
    const struct bytes group = tree_text(rule, "group"), kind = tree_text(rule, "kind");
    const struct bytes name = tree_text(rule, "name"), namespace = tree_text(rule, "namespace");

    return (text_is(group, "*") || bytes_are_equal(group, step->key.group)) &&
           (text_is(kind, "*") || text_is(kind, step->kind->kind)) &&
           (name.size == 0 || bytes_are_equal(name, step->key.name)) &&
           (namespace.size == 0 || bytes_are_equal(namespace, step->key.namespace));
}

/* Keep the live value at a JSON pointer or jq path. False unless that leads through objects to a
 * value. */
static bool keep_field(
    struct tree *tree, struct rollback_step *step, struct bytes text, uint8_t separator)
{
    char path[PATH_SIZE_MAX] = {0};
    const struct doc *live;

    if (text.size < 2 || text.size > sizeof path || text.base[0] != separator) {
        return false;
    }
    for (size_t i = 1; i < text.size; i++) {
        path[i - 1] = (char)(text.base[i] == separator ? ' ' : text.base[i]);
    }
    live = doc_path_get(&step->old, path);
    if (live != NULL) {
        doc_path_set(tree, &step->wanted, path, live);
    }
    return live != NULL;
}

/* Returns whether a rule for this object is not understood. */
static bool keep_ignored(struct reversal *reversal, struct rollback_step *step)
{
    struct tree *tree = &reversal->plan.tree;
    bool has_unknown = false;

    FOR_EACH (rule, &reversal->undo->ignored) {
        if (!is_selected(rule, step)) {
            continue;
        }
        has_unknown |= tree_count(tree_at(rule, "managedFieldsManagers")) > 0;
        FOR_EACH (path, tree_at(rule, "jsonPointers")) {
            has_unknown |=
                path->type != DOC_STRING || !keep_field(tree, step, doc_bytes(path), '/');
        }
        FOR_EACH (path, tree_at(rule, "jqPathExpressions")) {
            has_unknown |=
                path->type != DOC_STRING || !keep_field(tree, step, doc_bytes(path), '.');
        }
    }
    return has_unknown;
}

/* -- The plan ---------------------------------------------------------------------------------- */

static enum err open_object(struct reversal *reversal, const struct schema_kind *kind,
    const struct object *object, struct doc *out_doc)
{
    const struct history_query *query = reversal->search->query;

    return query->open != NULL ? query->open(query->data, kind, object, &reversal->arena, out_doc)
                               : object_doc_of(object, kind, 0, &reversal->arena, out_doc);
}

static void add_tool_fields(struct reversal *reversal, const struct doc *object, struct doc *set)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        if (rollback_managers_fields(entry) != NULL &&
            gitops_tracking_is_manager(
                reversal->undo->settings.tool, GET_TEXT(entry, ManagedFieldsEntry.manager))) {
            *set = field_set_union(&reversal->plan.tree, set, rollback_managers_fields(entry));
        }
    }
}

/* The fields that the tool owns stand for its manifests. If it has an unusual field manager, all
 * fields count. */
static struct doc find_wanted(
    struct reversal *reversal, const struct rollback_step *step, const struct doc *then)
{
    struct tree *tree = &reversal->plan.tree;
    struct doc fields = doc_object(), wanted;

    add_tool_fields(reversal, then, &fields);
    add_tool_fields(reversal, &step->old, &fields);
    if (fields.count > 0) {
        return rollback_merge_fields(tree, step->kind, &fields, then, &step->old);
    }
    wanted = tree_shallow(tree, then);
    SET_FIELD(tree, &wanted, Object.metadata, *GET(&step->old, Object.metadata));
    if (HAS(&step->old, Object.status)) {
        SET_FIELD(tree, &wanted, Object.status, *GET(&step->old, Object.status));
    }
    return wanted;
}

/* Whether the tool deletes and recreates the object if an immutable field differs. */
static bool is_recreated(struct reversal *reversal, const struct rollback_step *step)
{
    struct tree *tree = &reversal->plan.tree;
    struct doc manifest;

    if (tree->err == ERR_OK) {
        tree->err = doc_copy(&step->wanted, tree->arena, &manifest);
    }
    return tree->err == ERR_OK &&
           gitops_tracking_deploy(&reversal->undo->settings, tree, &manifest, &step->old).recreates;
}

/* The message of the validation is left out, because it can quote a Secret. */
static enum err validate(struct reversal *reversal, const struct rollback_step *step)
{
    const struct rollback_source source = {.arena = &reversal->arena};
    const bool has_data = step->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM ||
                          step->kind->builtin == KIND_PERSISTENT_VOLUME;
    struct issue issue;

    TRY(rollback_replacement_issue(&source, step->kind, &step->old, &step->wanted, &issue));
    if (issue.message.size > 0 && (has_data || !is_recreated(reversal, step))) {
        refuse(reversal,
            text_format(reversal->search->tree.arena,
                "reverting the release would fail, because %.*s of %.*s cannot be "
                "changed back",
                TEXT_OF(issue.field), TEXT_OF(name_of(reversal, object_key_encoded(step->now)))));
    }
    return ERR_OK;
}

static bool is_server_side(const struct reversal *reversal, const struct doc *object)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        if (TEXT_IS(entry, ManagedFieldsEntry.operation, "Apply") &&
            gitops_tracking_is_manager(
                reversal->undo->settings.tool, GET_TEXT(entry, ManagedFieldsEntry.manager))) {
            return true;
        }
    }
    return false;
}

/* Server-side apply does not remove a default, because nobody owns it, and the strategy Recreate
 * forbids this one. */
static void check_strategy(
    struct reversal *reversal, const struct rollback_step *step, const struct doc *then)
{
    struct doc fields = doc_object();

    if (step->kind->builtin != KIND_DEPLOYMENT ||
        !TEXT_IS(&step->wanted, Deployment.spec.strategy.type, "Recreate") ||
        !HAS(&step->wanted, Deployment.spec.strategy.rollingUpdate) ||
        !is_server_side(reversal, then)) {
        return;
    }
    add_tool_fields(reversal, &step->old, &fields);
    if (doc_path_get(&fields, "f:spec f:strategy f:rollingUpdate") == NULL &&
        !is_recreated(reversal, step)) {
        refuse(reversal, text_format(reversal->search->tree.arena,
                             "reverting the release would fail, because %.*s would keep "
                             "spec.strategy.rollingUpdate, which the strategy Recreate forbids",
                             TEXT_OF(name_of(reversal, object_key_encoded(step->now)))));
    }
}

static bool has_node_port(const struct doc *service, int64_t number)
{
    FOR_EACH (port, GET_LIST(service, Service.spec.ports)) {
        if (GET_INT(port, ServicePort.nodePort) == number) {
            return true;
        }
    }
    return GET_INT(service, Service.spec.healthCheckNodePort) == number;
}

/* Helm and Flux prune last, so a Service that they would delete still has its port. Argo CD prunes
 * first. Between two Services that both stay, the order of the updates decides. */
static void check_node_port(struct reversal *reversal, int64_t number)
{
    struct incident_search *search = reversal->search;
    const struct release_undo *undo = reversal->undo;
    const struct bytes everywhere = {0};
    AUTO(object_map_deinit) struct object_map services = {0};
    struct incident_cursor cursor;
    const struct object *object;

    incidents_load(search, KIND_SERVICE, everywhere, reversal->reader.now, &services);
    incidents_seek(&cursor, &services, KIND_SERVICE, everywhere);
    while ((object = incidents_next(&cursor)) != NULL) {
        const struct bytes key = object_key_encoded(object);
        const bool stays = object_map_get(&reversal->then, key) != NULL;
        const bool is_pruned =
            !stays && undo->settings.prunes && object_map_get(&reversal->now, key) != NULL;
        struct doc service;

        arena_reset(&search->scratch);
        service = incidents_doc(object, &search->scratch);
        if (has_node_port(&service, number) &&
            incidents_may_read(search, key, reversal->reader.now) &&
            !(is_pruned && undo->settings.tool == GITOPS_ARGO_CD)) {
            refuse(reversal,
                text_format(search->tree.arena,
                    "reverting the release %s fail, because %.*s has the node port %lld",
                    stays ? "may" : "would", TEXT_OF(name_of(reversal, key)), (long long)number));
            return;
        }
    }
}

/* A node port that the tool did not own was allocated, and is not in the manifest. */
static void check_node_ports(
    struct reversal *reversal, const struct rollback_step *step, const struct doc *then)
{
    struct doc fields = doc_object();
    const struct doc *ports;

    if (step->kind->builtin != KIND_SERVICE) {
        return;
    }
    add_tool_fields(reversal, then, &fields);
    ports = doc_path_get(&fields, "f:spec f:ports");
    FOR_EACH (port, ports != NULL ? GET_LIST(then, Service.spec.ports) : NULL) {
        const int64_t number = GET_INT(port, ServicePort.nodePort);
        const struct bytes item = text_format(&reversal->arena,
            "k:{\"port\":%lld,\"protocol\":\"%.*s\"}", (long long)GET_INT(port, ServicePort.port),
            TEXT_OF(GET_TEXT(port, ServicePort.protocol)));

        if (number != 0 && doc_path_get(doc_get(ports, item), "f:nodePort") != NULL &&
            (step->now == NULL || !has_node_port(&step->old, number))) {
            check_node_port(reversal, number);
        }
    }
}

static bool is_stopped(const struct rollback_step *step, const struct doc *object)
{
    switch (step->kind->builtin) {
    case KIND_DEPLOYMENT:
        return GET_INT(object, Deployment.spec.replicas) == 0;
    case KIND_STATEFUL_SET:
        return GET_INT(object, StatefulSet.spec.replicas) == 0;
    case KIND_CRON_JOB:
        return tree_is_true(GET(object, CronJob.spec), "suspend");
    default:
        return false;
    }
}

/* A workload that ran before the reverted releases must keep running. One that has only been
 * started since may stop. */
static void check_stop(struct reversal *reversal, const struct rollback_step *step)
{
    struct incident_search *search = reversal->search;
    const struct bytes key = object_key_encoded(step->now);
    const char *verb = reversal->may_ignore ? "may" : "would";
    AUTO(object_release) struct object *before = NULL;

    if (!is_stopped(step, &step->wanted) || is_stopped(step, &step->old) ||
        reversal->undo->command.size == 0) {
        return;
    }
    before = get(reversal, key, reversal->undo->target);
    if (incidents_would_stop(search, before, step->then)) {
        refuse(
            reversal, text_format(search->tree.arena,
                          "reverting the release %s stop %.*s, which was started outside the tool",
                          verb, TEXT_OF(name_of(reversal, key))));
    } else {
        release_undo_note(&search->tree, reversal->undo,
            text_format(
                search->tree.arena, "this %s stop %.*s", verb, TEXT_OF(name_of(reversal, key))));
    }
}

static bool may_cascade(const struct rollback_step *step)
{
    if (step->verb == ROLLBACK_DELETE) {
        return step->kind->custom != NULL || step->kind->builtin == KIND_STATEFUL_SET;
    }
    return step->kind->builtin == KIND_STATEFUL_SET &&
           TEXT_IS(&step->wanted, StatefulSet.spec.persistentVolumeClaimRetentionPolicy.whenScaled,
               "Delete");
}

static enum err add_step(
    struct reversal *reversal, const struct object *then, const struct object *now)
{
    const struct view *types = reversal->search->query->types;
    struct rollback_step step = {.then = then,
        .now = now,
        .key = incidents_parts(object_key_encoded(now != NULL ? now : then))};
    struct doc was;

    step.kind = types != NULL ? registry_kind_of(types, &step.key) : object_doc_kind(&step.key);
    if (step.kind == NULL ||
        (now != NULL && object_peek_has(now, "metadata", "deletionTimestamp"))) {
        return ERR_OK;
    }
    if (now == NULL) {
        step.verb = ROLLBACK_UNDELETE;
        TRY(open_object(reversal, step.kind, then, &step.wanted));
        check_node_ports(reversal, &step, &step.wanted);
    } else if (then == NULL) {
        step.verb = ROLLBACK_DELETE;
        TRY(open_object(reversal, step.kind, now, &step.old));
        if (gitops_tracking_why_kept(&reversal->undo->settings, &step.old) != NULL) {
            return ERR_OK;
        }
    } else {
        bool may_ignore;

        TRY(open_object(reversal, step.kind, now, &step.old));
        TRY(open_object(reversal, step.kind, then, &was));
        step.wanted = find_wanted(reversal, &step, &was);
        may_ignore = keep_ignored(reversal, &step);
        if (doc_is_equal(&step.wanted, &step.old)) {
            return reversal->plan.tree.err;
        }
        reversal->may_ignore |= may_ignore;
        TRY(validate(reversal, &step));
        check_strategy(reversal, &step, &was);
        check_node_ports(reversal, &step, &was);
        check_stop(reversal, &step);
    }
    reversal->may_cascade |= may_cascade(&step);
    reversal->plan.steps[reversal->plan.count++] = step;
    return reversal->plan.tree.err;
}

static enum err make_plan(struct reversal *reversal)
{
    const size_t count = reversal->then.count + reversal->now.count;
    struct object_map_cursor cursor;
    const struct object *object;

    if (count > 2 * (size_t)STEPS_MAX) {
        return ERR_TOO_MANY;
    }
    reversal->plan.steps = arena_alloc_array(&reversal->arena, count, sizeof(struct rollback_step));
    if (reversal->plan.steps == NULL) {
        return ERR_NO_MEMORY;
    }
    object_map_seek(&cursor, &reversal->then, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        TRY(add_step(reversal, object, object_map_get(&reversal->now, object_key_encoded(object))));
    }
    object_map_seek(&cursor, &reversal->now, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        if (object_map_get(&reversal->then, object_key_encoded(object)) == NULL) {
            TRY(add_step(reversal, NULL, object));
        }
    }
    return ERR_OK;
}

/* -- Consequences ------------------------------------------------------------------------------ */

/* An object with a controller only follows its owner, which is judged itself. */
static bool is_harmful(const struct reversal *reversal,
    const struct rollback_consequence *consequence, const struct object *object)
{
    const struct rollback_step step = {.verb = ROLLBACK_DELETE, .now = object};
    const enum builtin kind = incidents_kind(object_key_encoded(object));
    struct object_owner owner;

    if (consequence->effect != ROLLBACK_COLLECTS) {
        return consequence->effect == ROLLBACK_DELETES_DATA;
    }
    return !object_peek_controller(object, &owner) &&
           (incidents_has_pods(kind) || kind == KIND_PERSISTENT_VOLUME_CLAIM ||
               kind == KIND_NAMESPACE || kind == KIND_NONE) &&
           incidents_find_harm(reversal->search, reversal->cause, &step) != NULL;
}

static void read_consequences(struct reversal *reversal)
{
    struct incident_search *search = reversal->search;
    const struct rollback *plan = &reversal->plan;
    const struct object *lost = NULL, *at_risk = NULL;

    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        const struct rollback_consequence *consequence = &plan->consequences[i];
        const struct object *object = view_get(search->request->state, &consequence->key);

        if (object == NULL) {
            continue;
        }
        if ((lost == NULL || consequence->effect == ROLLBACK_DELETES_DATA) &&
            is_harmful(reversal, consequence, object)) {
            lost = object;
        } else if (consequence->effect == ROLLBACK_HAS_OPERATOR && consequence->volume.size > 0) {
            at_risk = object;
        }
    }
    if (lost != NULL) {
        refuse(reversal,
            text_format(search->tree.arena, "reverting the release %s delete %.*s, which is in use",
                plan->is_incomplete || reversal->may_ignore ? "may" : "would",
                TEXT_OF(name_of(reversal, object_key_encoded(lost)))));
    } else if (at_risk != NULL) {
        release_undo_note(&search->tree, reversal->undo,
            text_format(search->tree.arena, "an operator may then delete %.*s with its data",
                TEXT_OF(name_of(reversal, object_key_encoded(at_risk)))));
    }
}

/* The simulation sees neither other clusters nor deletion hooks. */
static void note_sources(struct reversal *reversal)
{
    for (uint32_t i = 0; i < reversal->plan.count; i++) {
        const struct rollback_step *step = &reversal->plan.steps[i];

        if (step->verb == ROLLBACK_DELETE && gitops_record_is_source(&step->key)) {
            release_undo_note(&reversal->search->tree, reversal->undo,
                text_format(reversal->search->tree.arena,
                    "this deletes %.*s, and may delete what that has deployed",
                    TEXT_OF(name_of(reversal, object_key_encoded(step->now)))));
            return;
        }
    }
}

/* This depends only on the permissions, and so says nothing about hidden objects. */
static void note_unreadable(struct reversal *reversal)
{
    struct incident_search *search = reversal->search;
    const struct bytes namespace = incidents_parts(reversal->cause->deployed_key).namespace;
    const uint64_t target = reversal->undo->target;

    if (!incidents_may_list(search, KIND_STATEFUL_SET, namespace, target) ||
        !incidents_may_list(search, KIND_PERSISTENT_VOLUME_CLAIM, namespace, target)) {
        release_undo_note(&search->tree, reversal->undo,
            bytes_of_string("could not tell whether this deletes data, because you may not read "
                            "all StatefulSets and claims"));
    }
}

void incidents_evaluate_fix(struct incident_search *search, const struct incident_candidate *cause,
    struct release_undo *undo)
{
    AUTO(reversal_deinit)
    struct reversal reversal = {.search = search,
        .cause = cause,
        .undo = undo,
        .reader = incidents_reader(search),
        .arena.size_max = INCIDENTS_SCRATCH_MAX};
    const bool can_simulate =
        search->request->state != NULL && search->checks[true] <= INCIDENTS_CHECKED_MAX;
    struct incident_breakage breakage = {0};
    bool is_simulated;
    enum err err;

    tree_init(&reversal.plan.tree, &reversal.arena);
    note_unreadable(&reversal);
    add_objects(&reversal);
    err = make_plan(&reversal);
    if (undo->command.size == 0 || (err == ERR_OK && reversal.plan.count == 0)) {
        return;
    }
    is_simulated = err == ERR_OK && can_simulate &&
                   incidents_predict(search, &reversal.plan, &breakage) == ERR_OK;
    if (err != ERR_OK || (!is_simulated && reversal.may_cascade)) {
        refuse(&reversal,
            bytes_of_string("could not tell whether reverting the release would delete data"));
        return;
    }
    note_sources(&reversal);
    if (breakage.why.size > 0) {
        release_undo_note(&search->tree, undo, breakage.why);
    }
    read_consequences(&reversal);
}
