/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the commands that undo a cause, and checks them with the rollback planner. */
#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "controllers/pod_facts.h"
#include "history/incidents/incidents_analysis.h"
#include "history/rollback/rollback.h"
#include "state/registry/type_registry.h"

enum { PODS_MAX = 20 };

struct undo {
    struct incident_search *search;
    const struct incident_candidate *cause;
    struct bytes keys[INCIDENTS_RELEASE_MAX];
    uint32_t count;
    uint64_t to, until;
    struct rollback_options options;
    /* The result of the last dry run. */
    bool reverts_cause;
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
    struct diff diff = {0};

    if (step->verb == ROLLBACK_REFUSE) {
        /* Do not pass on the planner's reason, which may name objects that the user may not
         * read. */
        undo->refusal = bytes_of_string("a rollback would be refused");
        return;
    }
    if (is_cause && step->verb == ROLLBACK_RESTORE && !undo->cause->is_deletion &&
        undo->cause->field.size > 0) {
        diff_find(&plan->tree, step->kind, &step->old, &step->wanted, DIFF_LEAVES, &diff);
        is_cause = incidents_diff_has(&diff, undo->cause->field);
    }
    undo->reverts_cause |= is_cause;
    undo->options.replaces |= step->verb == ROLLBACK_REPLACE;
    if (is_cause && symptom_mentions(step->why, "will apply it again")) {
        undo->note = bytes_of_string("a GitOps tool manages the object: suspend it first");
    }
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
    struct rollback_scope scopes[INCIDENTS_RELEASE_MAX] = {{0}};
    char time[TIMESTAMP_SIZE + 1];
    struct rollback_source source = {.then = then,
        .after = after,
        .now = request->state != NULL ? request->state : now,
        .arena = &search->scratch,
        .open = search->query->open,
        .data = search->query->data};
    struct rollback plan;

    timestamp_write(
        request->to.time_ms < TIMESTAMP_MS_MAX ? request->to.time_ms : TIMESTAMP_MS_MAX, time);
    source.now_text = bytes_of_string(time);
    for (uint32_t i = 0; i < undo->count; i++) {
        struct object_key key = incidents_parts(undo->keys[i]);

        scopes[i] = (struct rollback_scope){registry_kind_of(search->query->types, &key),
            key.namespace, key.name, i + 1 < undo->count ? &scopes[i + 1] : NULL};
    }
    undo->reverts_cause = undo->options.replaces = false;
    undo->refusal = bytes_of(NULL, 0);
    arena_reset(&search->scratch);
    if (then == NULL || after == NULL || source.now == NULL ||
        rollback_plan(&plan, &source, scopes, &(struct rollback_options){.replaces = true}) !=
            ERR_OK) {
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
    tree_set_some(tree, &result, "note", undo->note);
    return result;
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* Also restore what the release changed in failing callers, because the outage hides whether those
 * changes work. */
static void mark_untested(struct incident_release *release, const struct doc *failing)
{
    for (uint32_t i = 0; i < failing->count; i++) {
        const struct doc *key = &failing->members[i].value;
        struct doc *mark =
            key->type == DOC_STRING ? tree_member_bytes(&release->objects, doc_bytes(key)) : NULL;

        if (mark != NULL) {
            *mark = doc_bool(true);
        }
    }
}

/* Select the cause, plus the whole release if `is_whole`, or else its deleted and untested
 * objects. */
static void choose_objects(struct undo *undo, const struct incident_release *release, bool is_whole)
{
    const struct incident_candidate *cause = undo->cause;
    uint64_t first = cause->first;

    undo->count = 0;
    undo->until = cause->last;
    undo->options.restarts = cause->needs_restart;
    undo->keys[undo->count++] = cause->key;
    for (uint32_t i = 0; release != NULL && release->objects.count <= INCIDENTS_RELEASE_MAX &&
                         i < release->objects.count;
         i++) {
        const struct doc_member *member = &release->objects.members[i];

        if ((is_whole || member->value.boolean) && !bytes_are_equal(doc_key(member), cause->key)) {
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

static bool needs_deletion(const struct undo *undo, const struct incident *origin,
    const struct object *pod, struct bytes workload)
{
    const struct incident_candidate *cause = undo->cause;
    bool is_origin = bytes_are_equal(workload, origin->workload);
    bool is_restarted = undo->reverts_cause && cause->needs_restart && !undo->options.replaces;
    bool is_rolled = bytes_are_equal(workload, cause->key) || (is_origin && is_restarted);
    enum symptom symptom = symptom_read(pod, &undo->search->scratch).symptom;
    struct pod_facts info;

    pod_facts_read(pod, &info);
    if (info.is_ready || !pod_facts_is_active(&info) || incidents_kind(workload) == KIND_POD ||
        incidents_kind(workload) == KIND_JOB) {
        return false;
    }
    /* As in Kubernetes, a StatefulSet waits for its broken pod instead of replacing it. */
    if (is_rolled) {
        return incidents_kind(workload) == KIND_STATEFUL_SET;
    }
    if (bytes_are_equal(workload, cause->reader) || (is_origin && cause->needs_restart)) {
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
    if (!bytes_are_equal(reader, origin->workload) &&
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

    for (uint32_t i = 0; i < release->objects.count; i++) {
        tree_append(tree, &objects,
            query_object(undo.search->query, tree, doc_key(&release->objects.members[i])));
    }
    tree_set(tree, &result, "tool", doc_string(release->tool));
    tree_set(tree, &result, "who", *tree_at(&undo.cause->item, "who"));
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

void incidents_offer_undo(struct incident_search *search, const struct incident *origin,
    const struct doc *failing, struct doc *item)
{
    struct tree *tree = &search->tree;
    const struct incident_candidate *cause = &origin->diagnosis->cause;
    struct bytes namespace = incidents_parts(cause->key).namespace;
    bool is_in_effect = incidents_is_in_effect(search, cause, search->request->to.revision);
    struct undo undo = {.search = search, .cause = cause};
    struct doc change = tree_shallow(tree, &cause->item), offer = doc_null(), then = doc_null();
    struct incident_release release;

    if (cause->command.size > 0) {
        offer = is_in_effect || failing->count > 0 ? command_of(tree, doc_string(cause->command))
                                                   : offer;
    } else if (cause->has_controller || tree_text(tree_at(&change, "who"), "reactor").size > 0) {
        undo.refusal = bytes_of_string("a controller manages the object");
    } else {
        release = incidents_find_release(search, cause,
            namespace.size > 0 ? namespace : incidents_parts(origin->workload).namespace);
        if (release.objects.count > 1) {
            tree_set(tree, item, "release", describe_release(undo, &release));
        }
        mark_untested(&release, failing);
        offer = plan_rollback(&undo, &release, failing->count > 0);
        then = failing->count > 0 ? plan_restart(&undo, origin, failing) : then;
    }
    if (then.type != DOC_NULL && offer.type != DOC_NULL) {
        tree_set(tree, &offer, "then", then);
    } else if (then.type != DOC_NULL && !is_in_effect) {
        offer = command_of(tree, then);
        tree_set(tree, &offer, "note",
            doc_text("the change has been undone, but pods may still have its value"));
    }
    if (offer.type != DOC_NULL) {
        tree_set(tree, &change, "undo", offer);
    } else {
        tree_set(tree, &change, "noUndo",
            undo.refusal.size > 0 ? doc_string(undo.refusal)
            : is_in_effect        ? doc_text("a rollback would not restore it")
                                  : doc_text("the change has been undone or overwritten"));
    }
    tree_set(tree, item, "cause", change);
}
