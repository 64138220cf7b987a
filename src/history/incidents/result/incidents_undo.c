/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the commands that undo a cause, and checks them with the rollback planner. */
#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "controllers/pod_facts.h"
#include "history/incidents/result/incidents_result.h"
#include "history/rollback/rollback.h"
#include "state/mirror.h"
#include "state/registry/type_registry.h"

enum { PODS_MAX = 20 };

struct undo {
    struct incident_search *search;
    const struct incident_candidate *cause;
    const struct doc *failing;
    struct bytes keys[INCIDENTS_RELEASE_MAX];
    uint32_t count;
    uint64_t to, until;
    struct rollback_options options;
    /* The result of the last dry run. */
    bool reverts_cause, is_harmful, is_reapplied;
    struct bytes refusal, note;
};

struct bytes incidents_quote(struct bytes word, struct arena *arena)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@";
    struct bytes quoted = bytes_of_string("");
    size_t size = 0;

    while (size < word.size && strchr(plain, word.base[size]) != NULL) {
        size++;
    }
    if (size == word.size) {
        return word;
    }
    for (size_t i = 0; i < word.size; i++) {
        struct bytes part =
            word.base[i] == '\'' ? bytes_of_string("'\\''") : bytes_of(word.base + i, 1);

        quoted = text_format(arena, "%.*s%.*s", TEXT_OF(quoted), TEXT_OF(part));
    }
    return text_format(arena, "'%.*s'", TEXT_OF(quoted));
}

/* -- The dry run ------------------------------------------------------------------------------- */

/* Read the objects to undo at `revision`, plus the CRDs that the planner needs for custom
 * resources. */
static struct view *read_state(const struct undo *undo, uint64_t revision)
{
    const struct object_key_range range =
        incidents_range(KIND_CUSTOM_RESOURCE_DEFINITION, bytes_of(NULL, 0));
    const struct past_scope definitions = {.range = &range};
    struct past_scope scope = {.keys = undo->keys, .keys_count = undo->count};

    if (undo->count == 1) {
        scope = (struct past_scope){.key = undo->keys[0]};
    }
    for (uint32_t i = 0; i < undo->count; i++) {
        scope.also = incidents_kind(undo->keys[i]) == KIND_NONE ? &definitions : scope.also;
    }
    return incidents_state(undo->search, &scope, revision);
}

static void read_step(struct undo *undo, struct rollback *plan, const struct rollback_step *step)
{
    struct bytes key = object_key_encoded(step->now != NULL ? step->now : step->then);
    bool is_cause = bytes_are_equal(key, undo->cause->key);
    const char *harm = incidents_find_harm(undo->search, undo->cause, step);
    struct diff diff = {0};

    if (harm != NULL) {
        undo->refusal = bytes_of_string(harm);
        undo->is_harmful = true;
        return;
    }
    /* The real rollback of a Namespace includes its contents, which this dry run has not read. */
    if (step->verb == ROLLBACK_RESTORE && step->kind->builtin == KIND_NAMESPACE &&
        !undo->cause->is_deletion && undo->until > undo->to + 1) {
        undo->refusal = bytes_of_string("a rollback would also revert the contents of the "
                                        "namespace: edit the Namespace with kubectl");
        return;
    }
    if (step->verb == ROLLBACK_REFUSE) {
        /* Do not pass on the planner's reason, which may name objects that the user may not
         * read. */
        undo->refusal =
            bytes_of_string("a rollback would be refused: reckon rollback --dry-run says why");
        return;
    }
    if (is_cause && step->verb == ROLLBACK_RESTORE && !undo->cause->is_deletion &&
        undo->cause->field.size > 0) {
        diff_find(&plan->tree, step->kind, &step->old, &step->wanted, DIFF_LEAVES, &diff);
        is_cause = incidents_diff_has(&diff, undo->cause->field);
    }
    undo->reverts_cause |= is_cause;
    undo->options.replaces |= step->verb == ROLLBACK_REPLACE;
    undo->is_reapplied |= is_cause && step->is_reapplied;
}

/* Returns whether the rollback is possible and reverts the cause. */
static bool dry_run(struct undo *undo)
{
    struct incident_search *search = undo->search;
    const struct incidents_request *request = search->request;
    AUTO(view_release) struct view *then = read_state(undo, undo->to);
    AUTO(view_release) struct view *after = read_state(undo, undo->until);
    AUTO(view_release)
    struct view *now = request->state != NULL ? NULL : read_state(undo, request->to.revision);
    AUTO(arena_deinit) struct arena arena = {.size_max = INCIDENTS_SCRATCH_MAX};
    struct rollback_scope scopes[INCIDENTS_RELEASE_MAX] = {{0}};
    char time[TIMESTAMP_SIZE + 1];
    struct rollback_source source = {.then = then,
        .after = after,
        .now = request->state != NULL ? request->state : now,
        .arena = &arena,
        .open = search->query->open,
        .data = search->query->data};
    const struct view *types = search->query->types;
    struct rollback plan;

    timestamp_write(
        request->to.time_ms < TIMESTAMP_MS_MAX ? request->to.time_ms : TIMESTAMP_MS_MAX, time);
    source.now_text = bytes_of_string(time);
    for (uint32_t i = 0; i < undo->count; i++) {
        struct object_key key = incidents_parts(undo->keys[i]);

        scopes[i] =
            (struct rollback_scope){registry_kind_of(search->query->types, &key), key.namespace,
                key.name, i + 1 < undo->count ? &scopes[i + 1] : NULL, .omits_contents = true};
    }
    undo->reverts_cause = undo->is_harmful = undo->options.replaces = false;
    undo->refusal = bytes_of(NULL, 0);
    arena_reset(&search->scratch);
    if (then == NULL || after == NULL || source.now == NULL ||
        rollback_plan(&plan, &source, scopes,
            &(struct rollback_options){.replaces = true,
                .recreates = types == NULL || !view_is_mirror(types)}) != ERR_OK) {
        undo->refusal = bytes_of_string("a rollback cannot be planned");
        return false;
    }
    for (uint32_t i = 0; i < plan.count; i++) {
        read_step(undo, &plan, &plan.steps[i]);
    }
    return undo->reverts_cause && undo->refusal.size == 0;
}

/* -- Commands ---------------------------------------------------------------------------------- */

static struct doc describe(const struct undo *undo)
{
    struct tree *tree = &undo->search->tree;
    struct arena *scratch = &undo->search->scratch;
    struct doc result = doc_object(), request = doc_object(), objects = doc_array();
    struct bytes words = bytes_of_string(""), namespace = words;

    for (uint32_t i = 0; i < undo->count; i++) {
        struct doc object = query_object(undo->search->query, tree, undo->keys[i]);
        struct bytes word =
            incidents_quote(text_format(scratch, "%.*s/%.*s", TEXT_OF(tree_text(&object, "type")),
                                TEXT_OF(tree_text(&object, "name"))),
                scratch);

        words = text_format(scratch, "%.*s %.*s", TEXT_OF(words), TEXT_OF(word));
        if (tree_text(&object, "namespace").size > 0) {
            namespace = tree_text(&object, "namespace");
        }
        (void)doc_object_remove(&object, bytes_of_string("type"));
        tree_append(tree, &objects, object);
    }
    tree_set(tree, &request, "objects", objects);
    tree_set(tree, &request, "to", doc_uint(undo->to));
    tree_set(tree, &request, "until", doc_uint(undo->until));
    if (undo->options.restarts) {
        tree_set(tree, &request, "restart", doc_bool(true));
    }
    if (undo->options.replaces) {
        tree_set(tree, &request, "replace", doc_bool(true));
    }
    tree_set(tree, &result, "command",
        tree_format(tree, "reckon rollback%.*s%s%.*s --to %llu --until %llu%s%s", TEXT_OF(words),
            namespace.size > 0 ? " -n " : "", TEXT_OF(namespace), (unsigned long long)undo->to,
            (unsigned long long)undo->until, undo->options.restarts ? " --restart" : "",
            undo->options.replaces ? " --replace" : ""));
    tree_set(tree, &result, "request", request);
    tree_set_some(tree, &result, "note",
        undo->note.size == 0 && undo->is_reapplied
            ? bytes_of_string("a GitOps tool manages the object: suspend it first")
            : undo->note);
    return result;
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* Also restore what the release changed in the failing pod and its callers, because the outage
 * hides whether those changes work. */
static bool is_untested(const struct undo *undo, struct bytes key)
{
    const struct doc wanted = doc_string(key);

    for (uint32_t i = 0; i < undo->failing->count; i++) {
        if (doc_is_equal(&undo->failing->members[i].value, &wanted)) {
            return true;
        }
    }
    return tree_has(&undo->cause->rivals, &wanted);
}

/* Select the cause, plus the whole release if `is_whole`, or else its deleted and untested
 * objects. Other roles and bindings stay as they are. */
static void choose_objects(struct undo *undo, const struct incident_release *release, bool is_whole)
{
    const struct incident_candidate *cause = undo->cause;
    uint64_t first = cause->first;

    undo->count = 0;
    undo->until = cause->last;
    undo->options.restarts = cause->needs_restart && cause->written.size == 0;
    undo->keys[undo->count++] = cause->key;
    for (uint32_t i = 0; release != NULL && release->objects.count <= INCIDENTS_RELEASE_MAX &&
                         i < release->objects.count;
         i++) {
        const struct doc_member *member = &release->objects.members[i];

        if ((is_whole || member->value.boolean || is_untested(undo, doc_key(member))) &&
            !incidents_is_rbac(doc_key(member)) && !bytes_are_equal(doc_key(member), cause->key)) {
            undo->keys[undo->count++] = doc_key(member);
            undo->options.restarts |= incidents_kind(doc_key(member)) == KIND_CONFIG_MAP ||
                                      incidents_kind(doc_key(member)) == KIND_SECRET;
            first = release->first < first ? release->first : first;
            undo->until = release->last > undo->until ? release->last : undo->until;
        }
    }
    undo->to = incidents_before_entry(undo->search, first);
    qsort(undo->keys, undo->count, sizeof undo->keys[0], compare_keys);
}

/* Extend the undo to the object's latest revision and repeat the dry run. A rollback leaves a list
 * unchanged if it was edited again, unless those edits are reverted too. */
static bool include_later_changes(struct undo *undo)
{
    struct incident_search *search = undo->search;
    AUTO(object_release)
    struct object *now = incidents_get(search, undo->cause->key, search->request->to.revision);

    if (now == NULL || object_revision(now) <= undo->until) {
        return false;
    }
    undo->until = object_revision(now);
    undo->note = bytes_of_string("this also reverts the later changes of the object");
    return dry_run(undo);
}

static struct doc plan_rollback(
    struct undo *undo, const struct incident_release *release, bool is_ongoing)
{
    choose_objects(undo, release, undo->cause->needs_release);
    if (undo->count > 1 && dry_run(undo)) {
        return describe(undo);
    }
    choose_objects(undo, NULL, false);
    return dry_run(undo) || (is_ongoing && include_later_changes(undo)) ? describe(undo)
                                                                        : doc_null();
}

/* -- Pods that do not recover by themselves ---------------------------------------------------- */

/* A rollback keeps the new address of a recreated Service, and callers may have cached the old. */
static bool is_new_address(const struct incident_candidate *cause)
{
    return text_begins(cause->field, "spec.clusterIP");
}

static bool needs_deletion(const struct undo *undo, const struct incident *origin,
    const struct object *pod, struct bytes workload)
{
    const struct incident_candidate *cause = undo->cause;
    bool is_origin = bytes_are_equal(workload, origin->workload);
    bool is_restarted = undo->reverts_cause && cause->needs_restart && cause->written.size == 0 &&
                        !undo->options.replaces;
    bool is_rolled = bytes_are_equal(workload, cause->key) ||
                     bytes_are_equal(workload, cause->written) || (is_origin && is_restarted);
    enum symptom symptom = symptom_read(pod, &undo->search->scratch).symptom;
    struct pod_facts info;

    pod_facts_read(pod, &info);
    if (info.is_ready || !pod_facts_is_active(&info) || incidents_kind(workload) == KIND_POD ||
        incidents_kind(workload) == KIND_JOB) {
        return false;
    }
    if (is_origin && is_new_address(cause)) {
        return object_created_revision(pod) < cause->last;
    }
    /* As in Kubernetes, a StatefulSet waits for its broken pod instead of replacing it. */
    if (is_rolled) {
        return incidents_kind(workload) == KIND_STATEFUL_SET;
    }
    if ((bytes_are_equal(workload, cause->reader) || (is_origin && cause->needs_restart)) &&
        (object_created_revision(pod) > cause->first || info.restarts > 0)) {
        return true;
    }
    /* Replace a pod in back-off, because its next retry may be five minutes away. */
    return undo->reverts_cause &&
           (symptom == SYMPTOM_IMAGE_PULL || symptom >= SYMPTOM_CRASH_LOOP || info.restarts > 1);
}

/* The key in `failing` that is not a Service; empty unless there is exactly one. */
static struct bytes only_workload(const struct doc *failing)
{
    struct bytes found = bytes_of(NULL, 0);

    for (uint32_t i = 0; i < failing->count; i++) {
        struct bytes key = doc_key(&failing->members[i]);

        if (incidents_kind(key) != KIND_SERVICE) {
            if (found.size > 0) {
                return bytes_of(NULL, 0);
            }
            found = key;
        }
    }
    return found;
}

static struct doc plan_restart(
    const struct undo *undo, const struct incident *origin, const struct doc *failing)
{
    struct incident_search *search = undo->search;
    struct bytes reader = undo->cause->reader, names = bytes_of_string("");
    struct bytes namespace = incidents_parts(origin->workload).namespace;
    uint64_t now = search->request->to.revision;
    enum builtin kind = reader.size == 0 ? KIND_NONE : incidents_kind(reader);
    AUTO(view_release) struct view *read = NULL;
    const struct view *state;
    struct incident_pods pods;
    const struct object *pod;

    /* A callee is still serving, so use a rolling restart instead of deleting its pods. */
    if ((!bytes_are_equal(reader, origin->workload) ||
            origin->report.symptom == SYMPTOM_REPORTED) &&
        (kind == KIND_DEPLOYMENT || kind == KIND_STATEFUL_SET || kind == KIND_DAEMON_SET)) {
        return tree_format(&search->tree, "kubectl rollout restart %s/%.*s -n %.*s",
            builtin_kind(kind)->singular, TEXT_OF(incidents_parts(reader).name),
            TEXT_OF(incidents_parts(reader).namespace));
    }
    state = incidents_view(search, KIND_POD, namespace, now, &read);
    if (state == NULL) {
        return doc_null();
    }
    incidents_pods_init(&pods, search, state, namespace, only_workload(failing));
    for (uint32_t count = 0; count < PODS_MAX && (pod = incidents_pods_next(&pods)) != NULL;) {
        struct bytes key = object_key_encoded(pod), workload;

        arena_reset(&search->scratch);
        workload = incidents_workload(pod, &search->scratch);
        if (doc_get(failing, workload) != NULL && needs_deletion(undo, origin, pod, workload) &&
            incidents_may_read(search, key, now)) {
            names = text_format(search->tree.arena, "%.*s %.*s", TEXT_OF(names),
                TEXT_OF(incidents_parts(key).name));
            count++;
        }
    }
    return names.size == 0
               ? doc_null()
               : tree_format(&search->tree, "kubectl delete pod%.*s -n %.*s --ignore-not-found",
                     TEXT_OF(names), TEXT_OF(namespace));
}

/* -- The suggested undo ------------------------------------------------------------------------ */

static struct doc describe_release(struct undo undo, const struct incident_release *release)
{
    struct tree *tree = &undo.search->tree;
    struct doc result = doc_object(), objects = doc_array();

    for (uint32_t i = 0; i < release->objects.count && i < INCIDENTS_RELEASE_MAX; i++) {
        tree_append(tree, &objects,
            query_object(undo.search->query, tree, doc_key(&release->objects.members[i])));
    }
    tree_set(tree, &result, "tool", doc_string(release->tool));
    tree_set(tree, &result, "who", *tree_at(&undo.cause->item, "who"));
    tree_set(tree, &result, "count", doc_uint(release->objects.count));
    tree_set(tree, &result, "objects", objects);
    choose_objects(&undo, release, true);
    if (undo.count > 1 && dry_run(&undo)) {
        tree_set(tree, &result, "undo", describe(&undo));
    }
    return result;
}

static struct doc command_of(struct tree *tree, struct doc text)
{
    struct doc offer = doc_object();

    tree_set(tree, &offer, "command", text);
    return offer;
}

/* Why undoing the change may not be enough; NULL if nothing is known. */
static const char *find_warning(const struct undo *undo)
{
    const struct incident_candidate *cause = undo->cause;
    const struct doc *who = tree_at(&cause->item, "who");
    enum builtin kind = incidents_kind(cause->key);
    struct bytes namespace;

    if (undo->is_reapplied || tree_at(&cause->item, "gitops") != NULL) {
        return "a GitOps tool will apply the change again: revert it in the repository, or suspend "
               "the tool first";
    }
    if (cause->is_deletion && (kind == KIND_PERSISTENT_VOLUME_CLAIM ||
                                  kind == KIND_PERSISTENT_VOLUME || kind == KIND_NAMESPACE)) {
        return "a rollback does not restore the data of deleted volumes, unless they are still in "
               "the trash";
    }
    if (kind == KIND_JOB && !cause->is_deletion) {
        return "an undo does not restore data that the Job has already changed";
    }
    return incidents_account(tree_text(who, "user"), &namespace).size > 0 &&
                   !text_begins(tree_text(who, "with"), "kubectl")
               ? "a program made this change, and may make it again: correct it at its source"
               : NULL;
}

static struct doc plan_undo(struct undo *undo, const struct incident *origin, struct doc *item)
{
    struct incident_search *search = undo->search;
    const struct incident_candidate *cause = undo->cause;
    struct bytes namespace = incidents_parts(cause->key).namespace;
    struct incident_release *release;
    struct doc offer;

    if (cause->has_controller || tree_text(tree_at(&cause->item, "who"), "reactor").size > 0) {
        undo->refusal = bytes_of_string(
            "a controller manages the object: change its owner, or the controller's settings");
        return doc_null();
    }
    release = incidents_find_release(search, cause,
        namespace.size > 0 ? namespace : incidents_parts(origin->workload).namespace);
    if (release != NULL && release->objects.count > 1) {
        if (release->description.type == DOC_NULL) {
            release->description = describe_release(*undo, release);
        }
        tree_set(&search->tree, item, "release", release->description);
    }
    offer = plan_rollback(undo, release, undo->failing->count > 0);
    /* Stopping the failing workload itself would repair nothing. */
    if (undo->is_harmful && undo->failing->count > 0 &&
        !bytes_are_equal(cause->key, origin->workload)) {
        offer = incidents_kubectl_undo(search, cause);
        undo->reverts_cause = offer.type != DOC_NULL;
    }
    return offer;
}

/* Say what the user can do instead. */
static struct doc explain_no_undo(const struct undo *undo, bool is_in_effect)
{
    const struct incident_candidate *cause = undo->cause;
    struct tree *tree = &undo->search->tree;

    if (undo->refusal.size > 0) {
        return doc_string(undo->refusal);
    }
    if (!is_in_effect) {
        return doc_text("the change has been undone or overwritten");
    }
    if (cause->is_deletion || cause->field.size == 0) {
        return tree_format(tree, "rollbacks leave this object alone: %s it with kubectl",
            cause->is_deletion ? "recreate" : "correct or delete");
    }
    return tree_format(tree,
        "rollbacks leave this field alone: give %.*s its earlier value with kubectl edit",
        TEXT_OF(cause->field));
}

void incidents_offer_undo(struct incident_search *search, const struct incident *origin,
    const struct doc *failing, struct doc *item)
{
    struct tree *tree = &search->tree;
    const struct incident_candidate *cause = &origin->diagnosis->cause;
    bool is_in_effect = incidents_is_in_effect(search, cause, search->request->to.revision);
    struct undo undo = {.search = search, .cause = cause, .failing = failing};
    struct doc change = tree_shallow(tree, &cause->item), offer = doc_null(), then = doc_null();
    const char *warning;

    if (incidents_kind(cause->key) != KIND_NODE) {
        offer = plan_undo(&undo, origin, item);
    } else if (is_in_effect || failing->count > 0) {
        offer = incidents_kubectl_undo(search, cause);
    }
    then = failing->count > 0 ? plan_restart(&undo, origin, failing) : then;
    if (then.type != DOC_NULL && offer.type != DOC_NULL) {
        tree_set(tree, &offer, "then", then);
    } else if (then.type != DOC_NULL && (!is_in_effect || is_new_address(cause))) {
        offer = command_of(tree, then);
        tree_set(tree, &offer, "note",
            doc_text(is_in_effect
                         ? "the pods may still call the former address of the Service"
                         : "the change has been undone, but pods may still have its value"));
    }
    if (offer.type != DOC_NULL) {
        tree_set(tree, &change, "undo", offer);
    } else {
        tree_set(tree, &change, "noUndo", explain_no_undo(&undo, is_in_effect));
    }
    warning = is_in_effect ? find_warning(&undo) : NULL;
    if (warning != NULL) {
        tree_set(tree, &change, "warning", doc_text(warning));
    }
    tree_set(tree, item, "cause", change);
}
