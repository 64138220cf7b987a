/* SPDX-License-Identifier: Apache-2.0 */
/* Pods that keep the old values of a restored ConfigMap or Secret until they restart, and pods
 * that keep a template which has already been set back. */
#include "history/rollback/rollback_impl.h"

#include "base/auto.h"
#include "base/map.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/replay/entries/redacted.h"
#include "history/rollback/execution/rollback_progress.h"
#include "history/rollback/kinds/rollback_former_values.h"
#include "history/rollback/kinds/rollback_pending_rollout.h"
#include "history/rollback/kinds/rollback_stuck_pods.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/pod/pod_references.h"
#include "state/mirror.h"
#include "state/object_doc.h"

/* The steps of one kind, which are adjacent and sorted by key. */
struct span {
    uint32_t begin, end;
};

/* What a pass over a pod's references notes in the steps that it reads. */
enum note { NOTE_NOTHING, NOTE_READER, NOTE_RESTART };

/* A pod or workload that has a step, or a workload that has a reader. */
struct subject {
    uint32_t step;   /* Its position; NO_STEP: it has none. */
    struct doc spec; /* Of a workload, after the plan. */
    bool is_restarted;
    bool is_pending; /* Its rollout began before the plan, and is reported. */
};

#define NO_STEP UINT32_MAX

struct search {
    struct rollback *rollback;
    const struct rollback_source *source;
    struct span maps, secrets;
    struct object_key pod;
    struct map subjects; /* struct subject, by encoded key. */
    const struct rollback_options *options;
    enum note note;
    bool has_started;   /* The pod is no longer Pending. */
    bool is_reader;     /* The pod reads a value that the plan changes or deletes. */
    bool needs_restart; /* That value's object stays, or is optional. */
    bool holds_former;  /* It may hold a value that has already been set back. */
    bool runs_once;     /* The container that is being visited has ended before the others start. */
    bool cannot_start;  /* The template that is being visited needs what the plan removes. */
    bool lacks_input;   /* It needs a key or object that is missing already. */
    struct rollback_former_values former;
};

static void search_deinit(struct search *search)
{
    map_deinit(&search->subjects);
}

static struct span span_of(const struct rollback *rollback, enum builtin kind)
{
    struct span span = {0};

    while (span.begin < rollback->count && rollback->steps[span.begin].kind->builtin != kind) {
        span.begin++;
    }
    span.end = span.begin;
    while (span.end < rollback->count && rollback->steps[span.end].kind->builtin == kind) {
        span.end++;
    }
    return span;
}

/* The step for this object; NULL: there is none. */
static struct rollback_step *find_step(
    const struct rollback *rollback, struct span span, struct bytes namespace, struct bytes name)
{
    while (span.begin < span.end) {
        uint32_t middle = span.begin + (span.end - span.begin) / 2;
        struct rollback_step *step = &rollback->steps[middle];
        int order = bytes_compare(namespace, step->key.namespace);
        order = order != 0 ? order : bytes_compare(name, step->key.name);
        if (order == 0) {
            return step->verb != ROLLBACK_REFUSE ? step : NULL;
        }
        span.begin = order > 0 ? middle + 1 : span.begin;
        span.end = order < 0 ? middle : span.end;
    }
    return NULL;
}

/* The version whose values a running pod may hold. Null if it does not matter, or is unknown. */
static struct doc loaded_version(const struct search *search, const struct rollback_step *step)
{
    const struct rollback_source *source = search->source;
    struct tree *tree = &search->rollback->tree;
    const struct object *last = step->replaced;
    struct doc doc = doc_null();

    if (step->verb == ROLLBACK_REPLACE && search->options->recreates) {
        return doc; /* The recreation lists the pods. */
    }
    if (step->verb != ROLLBACK_UNDELETE) {
        return step->old;
    }
    if (step->now != NULL || !search->has_started || tree->err != ERR_OK) {
        return doc;
    }
    last = last != NULL ? last : rollback_history_last(source->history, step->then);
    if (last != NULL && !redacted_is(last)) {
        const enum err err = source->open(source->data, step->kind, last, tree->arena, &doc);

        /* Its encryption key may be gone, which must not prevent the rollback. */
        tree->err = err == ERR_UNAVAILABLE ? ERR_OK : err;
    }
    return doc;
}

/* Whether the step changes the value of `key`, or any value if that is empty. */
static bool changes_value(
    const struct search *search, const struct rollback_step *step, struct bytes key)
{
    const struct arena_mark mark = arena_mark(search->rollback->tree.arena);
    const struct doc loaded = loaded_version(search, step);
    const bool differs =
        loaded.type != DOC_NULL && rollback_former_values_differ(&loaded, &step->wanted, key);

    arena_release(search->rollback->tree.arena, mark);
    return differs;
}

static struct rollback_step *find_referenced(
    const struct search *search, const struct pod_reference *reference)
{
    return find_step(search->rollback, reference->is_secret ? search->secrets : search->maps,
        search->pod.namespace, reference->name);
}

static void record_key_reader(
    struct search *search, const struct pod_reference *reference, struct bytes key)
{
    struct rollback_step *step = find_referenced(search, reference);
    const bool stays =
        step != NULL && (step->verb == ROLLBACK_RESTORE || step->verb == ROLLBACK_UNDELETE);
    /* The pod may have started without the object. */
    const bool may_lack = stays && step->now == NULL && reference->is_optional &&
                          search->has_started && step->then != NULL;
    const struct doc *last;

    if (step == NULL || !(may_lack || changes_value(search, step, key))) {
        search->holds_former |= search->note == NOTE_NOTHING && search->former.started_s > 0 &&
                                rollback_former_values_are_held(&search->former, reference, key);
        return;
    }
    if (step->verb == ROLLBACK_RESTORE &&
        rollback_former_values_began_later(&search->former, step->now)) {
        return;
    }
    search->is_reader = true;
    search->needs_restart |= stays || (step->verb == ROLLBACK_DELETE && reference->is_optional);
    step->causes_restarts |= search->note == NOTE_RESTART;
    if (search->note != NOTE_READER) {
        return;
    }
    if (step->readers.type != DOC_ARRAY) {
        step->readers = doc_array();
    }
    last = step->readers.count > 0 ? &step->readers.elements[step->readers.count - 1] : NULL;
    if (last == NULL || !bytes_are_equal(doc_bytes(last), search->pod.name)) {
        tree_append(&search->rollback->tree, &step->readers, doc_string(search->pod.name));
    }
}

/* The key that a volume source has at `path`. Empty if it may be any, as for a directory. */
static struct bytes key_at(const struct doc *items, struct bytes path)
{
    FOR_EACH (item, items) {
        if (bytes_are_equal(GET_TEXT(item, KeyToPath.path), path)) {
            return GET_TEXT(item, KeyToPath.key);
        }
    }
    return tree_count(items) > 0 || path.size == 0 || path.base[0] == '.' ||
                   memchr(path.base, '/', path.size) != NULL
               ? bytes_of(NULL, 0)
               : path;
}

/* A mounted file is updated under a running container, but most programs read it only at their
 * start. A fork's plan undoes nothing, so there only the files count that are not updated. */
static void on_reference_found(void *data, const struct pod_reference *reference)
{
    struct search *search = data;
    const struct bytes path = GET_TEXT(reference->mount, VolumeMount.subPath);
    const bool holds_files = search->runs_once || !search->source->is_fork;

    if (reference->mount == NULL || path.size > 0 ||
        GET_TEXT(reference->mount, VolumeMount.subPathExpr).size > 0) {
        record_key_reader(search, reference,
            reference->mount != NULL ? key_at(reference->items, path) : reference->key);
    } else if (holds_files && tree_count(reference->items) == 0) {
        record_key_reader(search, reference, bytes_of(NULL, 0));
    } else if (holds_files) {
        FOR_EACH (item, reference->items) {
            record_key_reader(search, reference, GET_TEXT(item, KeyToPath.key));
        }
    }
}

static void visit_references(struct search *search, const struct doc *pod, enum note note)
{
    static const field_id lists[] = {FIELD(Pod.spec.containers), FIELD(Pod.spec.initContainers)};

    search->note = note;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        FOR_EACH (container, field_get(pod, lists[i])) {
            search->runs_once = lists[i] == FIELD(Pod.spec.initContainers) &&
                                !TEXT_IS(container, Container.restartPolicy, "Always");
            pod_references_of_env(container, on_reference_found, search);
            pod_references_of_mounts(GET(pod, Pod.spec), container, on_reference_found, search);
        }
    }
}

static bool lacks_key(const struct doc *input, struct bytes key)
{
    return key.size > 0 && doc_get(GET(input, ConfigMap.data), key) == NULL &&
           doc_get(GET(input, ConfigMap.binaryData), key) == NULL;
}

static bool lacks_keys(const struct doc *input, const struct pod_reference *reference)
{
    bool lacks = lacks_key(input, reference->key);

    FOR_EACH (item, reference->items) {
        lacks |= lacks_key(input, GET_TEXT(item, KeyToPath.key));
    }
    return lacks;
}

static bool is_missing_now(const struct search *search, const struct pod_reference *reference)
{
    const struct rollback_source *source = search->source;
    const enum builtin kind = reference->is_secret ? KIND_SECRET : KIND_CONFIG_MAP;
    const struct object_key key = lookup_key_in(kind, search->pod.namespace, reference->name);
    const struct object *input = view_get(source->now, &key);
    const struct arena_mark mark = arena_mark(source->arena);
    struct doc doc;
    bool is_missing;

    if (input == NULL) { /* A mirror may record no Secrets. */
        return !view_is_mirror(source->now) || view_get(source->then, &key) != NULL;
    }
    is_missing =
        (reference->key.size > 0 || tree_count(reference->items) > 0) && !redacted_is(input) &&
        source->open(source->data, builtin_kind(kind), input, source->arena, &doc) == ERR_OK &&
        lacks_keys(&doc, reference);
    arena_release(source->arena, mark);
    return is_missing;
}

static void on_requirement_found(void *data, const struct pod_reference *reference)
{
    struct search *search = data;
    const struct rollback_step *step = find_referenced(search, reference);

    if (reference->is_optional) {
        return;
    }
    if (step == NULL) {
        search->lacks_input |= is_missing_now(search, reference);
    } else if (step->verb != ROLLBACK_REPLACE && !step->needs_token) {
        search->cannot_start |=
            step->verb == ROLLBACK_DELETE || lacks_keys(&step->wanted, reference);
    }
}

/* Whether the plan leaves all keys and objects that a pod of this template requires. */
static bool can_start(struct search *search, const struct doc *template)
{
    const struct doc *spec = GET(template, PodTemplateSpec.spec);

    search->cannot_start = search->lacks_input = false;
    FOR_EACH (container, GET_LIST(spec, PodSpec.containers)) {
        pod_references_of_env(container, on_requirement_found, search);
    }
    FOR_EACH (container, GET_LIST(spec, PodSpec.initContainers)) {
        pod_references_of_env(container, on_requirement_found, search);
    }
    pod_references_of_volumes(spec, on_requirement_found, search);
    return !search->cannot_start;
}

/* A workload that the request leaves out must not lose what it needs. */
static enum err examine_excluded(struct search *search, const struct object *excluded)
{
    const struct object_key key = lookup_key(excluded);
    const struct schema_kind *kind = object_doc_kind(&key);
    const struct object *object = view_get(search->source->now, &key);
    struct arena *arena = search->rollback->tree.arena;
    const struct arena_mark mark = arena_mark(arena);
    const struct doc *template;
    struct doc doc;
    bool is_broken;

    if (kind == NULL || object == NULL || !rollback_is_workload(kind) ||
        rollback_is_terminating(object)) {
        return ERR_OK;
    }
    TRY(object_doc_of(object, kind, 0, arena, &doc));
    template = doc_path_get(
        &doc, kind->builtin == KIND_CRON_JOB ? "spec jobTemplate spec template" : "spec template");
    search->pod.namespace = key.namespace;
    is_broken = !rollback_is_finished(kind, &doc) && !can_start(search, template);
    arena_release(arena, mark);
    return is_broken ? rollback_add_unmet(search->rollback, kind, &key,
                           bytes_of_string("it is excluded, but needs a key or object that the "
                                           "plan removes: exclude that too"))
                     : ERR_OK;
}

/* -- Workloads --------------------------------------------------------------------------------- */

static enum err add_subject(
    struct search *search, const struct object *object, uint32_t step, const struct doc *doc)
{
    struct subject *subject = arena_alloc(search->rollback->tree.arena, sizeof *subject);

    if (subject == NULL) {
        return ERR_NO_MEMORY;
    }
    *subject = (struct subject){
        .step = step, .spec = HAS(doc, Workload.spec) ? *GET(doc, Workload.spec) : doc_null()};
    return map_set(&search->subjects, object_key_encoded(object), subject);
}

static enum err list_planned(struct search *search)
{
    uint8_t seed[SIPHASH_KEY_SIZE];

    /* The digest covers random UIDs, so users cannot predict it. */
    memcpy(seed, &view_stat(search->source->now)->digest, sizeof seed);
    map_init(&search->subjects, seed, MAP_COUNT_MAX);
    for (uint32_t i = 0; i < search->rollback->count; i++) {
        const struct rollback_step *step = &search->rollback->steps[i];

        if (step->now != NULL && rollback_is_workload(step->kind)) {
            TRY(add_subject(search, step->now, i, &step->wanted));
        }
    }
    return ERR_OK;
}

static struct rollback_step *step_of(const struct search *search, const struct object *object)
{
    const struct subject *subject = map_get(&search->subjects, object_key_encoded(object));

    return subject != NULL && subject->step != NO_STEP ? &search->rollback->steps[subject->step]
                                                       : NULL;
}

/* Whether the object goes away, or would but for a refusal. */
static bool is_leaving(const struct search *search, const struct object *object)
{
    const struct rollback_step *step = step_of(search, object);

    return rollback_is_terminating(object) || (step != NULL && step->wanted.type == DOC_NULL);
}

/* The ReplicaSet or ControllerRevision with the template that the pod was made from; or NULL. */
static const struct object *record_of(
    const struct search *search, const struct object *pod, const struct object *workload)
{
    const struct object_key top = lookup_key(workload);
    const enum builtin kind = object_doc_kind(&top)->builtin;
    const struct schema_kind *record_kind =
        builtin_kind(kind == KIND_DEPLOYMENT ? KIND_REPLICA_SET : KIND_CONTROLLER_REVISION);
    struct object_key key = object_key_of("apps", record_kind->plural, "", "");
    struct arena *arena = search->rollback->tree.arena;
    struct object_owner owner;

    key.namespace = search->pod.namespace;
    if (kind == KIND_DEPLOYMENT && object_peek_controller(pod, &owner)) {
        key.name = owner.name;
    } else if (object_peek_label(pod, bytes_of_string("controller-revision-hash"), &key.name) &&
               kind == KIND_DAEMON_SET) {
        key.name = text_format(arena, "%.*s-%.*s", TEXT_OF(top.name), TEXT_OF(key.name));
    }
    return key.name.size > 0 ? view_get(search->source->now, &key) : NULL;
}

/* The template of a workload or of such a record, which may be NULL. */
static const struct doc *template_of(
    const struct search *search, const struct object *object, struct doc *out_doc)
{
    const struct schema_kind *kind;
    struct object_key key;

    if (object == NULL) {
        return NULL;
    }
    key = lookup_key(object);
    kind = object_doc_kind(&key);
    if (object_doc_of(object, kind, 0, search->rollback->tree.arena, out_doc) != ERR_OK) {
        return NULL;
    }
    return doc_path_get(out_doc,
        kind->builtin == KIND_CONTROLLER_REVISION ? "data spec template" : "spec template");
}

/* Controllers add labels to their copy of a template, so those are not compared. */
static bool is_same_template(const struct doc *a, const struct doc *b)
{
    return doc_is_equal(GET(a, PodTemplateSpec.spec), GET(b, PodTemplateSpec.spec)) &&
           doc_is_equal(GET(a, PodTemplateSpec.metadata.annotations),
               GET(b, PodTemplateSpec.metadata.annotations));
}

static bool has_template(const struct search *search, const struct object *pod,
    const struct object *workload, const struct doc *template)
{
    const struct arena_mark mark = arena_mark(search->rollback->tree.arena);
    struct doc record;
    const bool has_it =
        is_same_template(template, template_of(search, record_of(search, pod, workload), &record));

    arena_release(search->rollback->tree.arena, mark);
    return has_it;
}

/* Whether the plan reverts the template that the pod has. Another pod may have the restored one. */
static bool has_reverted_template(
    const struct search *search, const struct object *pod, const struct rollback_step *workload)
{
    const struct doc *old = workload != NULL ? GET(&workload->old, Workload.spec.template) : NULL;

    return old != NULL && workload->verb == ROLLBACK_RESTORE &&
           !is_same_template(old, GET(&workload->wanted, Workload.spec.template)) &&
           has_template(search, pod, workload->now, old);
}

/* Pods restart only if the annotation changes. If the last restart was in the same second, the
 * workload's revision serves as the fraction of that second. */
static void set_restart_time(const struct search *search, struct rollback_step *step)
{
    struct tree *tree = &search->rollback->tree;
    const struct doc *last = doc_path_get(&step->old, ROLLBACK_RESTARTED);
    struct doc now = doc_string(search->source->now_text);
    const struct bytes second = bytes_of(now.text, now.count > 0 ? now.count - 1 : 0); /* No "Z". */

    if (last != NULL && last->type == DOC_STRING && last->count > second.size &&
        bytes_are_equal(bytes_of(last->text, second.size), second)) {
        now = tree_format(
            tree, "%.*s.%09lluZ", TEXT_OF(second), (unsigned long long)object_revision(step->now));
    }
    doc_path_set(tree, &step->wanted, ROLLBACK_RESTARTED, &now);
}

/* A workload that has a step anyway gets no second one. */
static enum err restart(struct search *search, const struct object *object, struct subject *subject)
{
    struct rollback *rollback = search->rollback;
    struct rollback_step step = {
        .verb = ROLLBACK_RESTART, .replaces_pods = true, .key = lookup_key(object), .now = object};

    if (subject->is_restarted) {
        return ERR_OK;
    }
    subject->is_restarted = true;
    if (subject->step != NO_STEP) {
        set_restart_time(search, &rollback->steps[subject->step]);
        return ERR_OK;
    }
    step.kind = object_doc_kind(&step.key);
    TRY(object_doc_of(object, step.kind, 0, rollback->tree.arena, &step.old));
    step.wanted = tree_shallow(&rollback->tree, &step.old);
    set_restart_time(search, &step);
    return rollback_add(rollback, &step);
}

/* -- Pods -------------------------------------------------------------------------------------- */

/* Whether all containers have been running since the target state, and so never loaded a value
 * that the rollback reverts. */
static bool predates_target(const struct search *search, const struct object *pod)
{
    const struct rollback_source *source = search->source;

    return source->then_ms != 0 && !source->is_fork &&
           object_created_revision(pod) <= view_stat(source->then)->revision &&
           rollback_former_values_started_by(
               &search->former, view_stat(source->then)->revision, source->then_ms);
}

/* Any other container reads the restored values when it starts. */
static bool has_running_container(const struct doc *pod)
{
    static const field_id lists[] = {
        FIELD(Pod.status.containerStatuses), FIELD(Pod.status.initContainerStatuses)};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        FOR_EACH (status, field_get(pod, lists[i])) {
            if (HAS(status, ContainerStatus.state.running)) {
                return true;
            }
        }
    }
    return false;
}

/* List a pod that the plan leaves. A Job's pod ends by itself. */
static enum err keep_reader(
    struct search *search, const struct doc *pod, enum builtin owner, const char *obstacle)
{
    visit_references(search, pod, NOTE_READER);
    if (!search->options->restarts || !search->needs_restart || !has_running_container(pod) ||
        owner == KIND_JOB || owner == KIND_CRON_JOB) {
        return ERR_OK;
    }
    return rollback_add_unmet(search->rollback, builtin_kind(KIND_POD), &search->pod,
        text_format(search->rollback->tree.arena,
            "keeps the reverted values until you replace it, because %s", obstacle));
}

static enum err find_subject(
    struct search *search, const struct object *workload, struct subject **out_subject)
{
    const struct object_key key = lookup_key(workload);
    struct doc doc;

    if (map_get(&search->subjects, object_key_encoded(workload)) == NULL) {
        TRY(object_doc_of(workload, object_doc_kind(&key), 0, search->rollback->tree.arena, &doc));
        TRY(add_subject(search, workload, NO_STEP, &doc));
    }
    *out_subject = map_get(&search->subjects, object_key_encoded(workload));
    return ERR_OK;
}

static enum err report_pending(struct search *search, const struct object *workload,
    struct subject *subject, const struct doc *pod)
{
    if (subject->is_pending || subject->is_restarted || !has_running_container(pod)) {
        return ERR_OK;
    }
    subject->is_pending = true;
    return rollback_pending_rollout_report(search->rollback, search->source->now, workload, pod);
}

static enum err plan_reader(
    struct search *search, const struct object *object, const struct doc *pod)
{
    const struct object *top = rollback_owner_top(search->source->now, object);
    const struct object_key key = lookup_key(top);
    const struct schema_kind *kind = object_doc_kind(&key);
    struct subject *subject;
    const char *obstacle;

    if (is_leaving(search, object) || is_leaving(search, top)) {
        return ERR_OK;
    }
    TRY(find_subject(search, top, &subject));
    obstacle = rollback_pending_rollout_obstacle(kind->builtin, &subject->spec, search->pod.name);
    if (obstacle == NULL && has_reverted_template(search, object, step_of(search, top))) {
        visit_references(search, pod, NOTE_RESTART);
        return ERR_OK;
    }
    if (search->source->filter != NULL && rollback_filter_names(search->source, &key)) {
        obstacle = "its workload is excluded";
    }
    if (obstacle == NULL && !can_start(search, GET(&subject->spec, WorkloadSpec.template))) {
        obstacle =
            "a new pod needs a key or object that the plan removes: roll back its workload too";
    } else if (obstacle == NULL && search->lacks_input && has_running_container(pod)) {
        obstacle = "a new pod needs a key or object that does not exist";
    }
    /* The restart of an earlier rollback may be under way. */
    if (obstacle == NULL && !search->is_reader &&
        !has_template(search, object, top, GET(&subject->spec, WorkloadSpec.template))) {
        return report_pending(search, top, subject, pod);
    }
    if (obstacle != NULL || !search->options->restarts || !search->needs_restart) {
        return keep_reader(search, pod, kind->builtin, obstacle);
    }
    visit_references(search, pod, NOTE_RESTART);
    TRY(restart(search, top, subject));
    return kind->builtin == KIND_STATEFUL_SET && HAS(pod, Pod.spec.nodeName) &&
                   !condition_is_true(pod, "Ready") && step_of(search, object) == NULL
               ? rollback_stuck_pods_delete(search->rollback, object)
               : ERR_OK;
}

/* Restarts do not count. */
static bool is_same_content(struct search *search, const struct object *a, const struct object *b)
{
    const struct object *objects[] = {a, b};
    struct tree *tree = &search->rollback->tree;
    const struct arena_mark mark = arena_mark(tree->arena);
    struct doc docs[2], workloads[2] = {doc_object(), doc_object()};
    const struct doc none = doc_string(bytes_of_string("none"));
    bool is_same;

    for (size_t i = 0; i < 2; i++) {
        doc_path_set(
            tree, &workloads[i], "spec template", template_of(search, objects[i], &docs[i]));
        doc_path_set(tree, &workloads[i], ROLLBACK_RESTARTED, &none);
    }
    is_same = is_same_template(
        GET(&workloads[0], Workload.spec.template), GET(&workloads[1], Workload.spec.template));
    arena_release(tree->arena, mark);
    return is_same;
}

/* Whether the pod has a template from after the target, although its workload has that of the
 * target again. */
static bool has_former_template(
    struct search *search, const struct object *pod, const struct object *top)
{
    const struct rollback_source *source = search->source;
    const struct object_key key = lookup_key(top);
    const struct object *then = view_get(source->then, &key), *record;

    if (!text_is(key.group, "apps") || !rollback_is_same_uid(then, top) ||
        object_revision(then) == object_revision(top) ||
        !rollback_scope_covers(search->former.scope, &key) || is_leaving(search, pod) ||
        is_leaving(search, top)) {
        return false;
    }
    record = record_of(search, pod, top);
    return record != NULL && object_created_revision(record) > view_stat(source->then)->revision &&
           !rollback_filter_excludes(source, search->former.scope, &key) &&
           is_same_content(search, then, top) && !is_same_content(search, record, top);
}

static enum err scan_template(struct search *search, const struct object *object)
{
    const struct object *top = rollback_owner_top(search->source->now, object);
    const struct object_key key = lookup_key(top);
    struct arena *arena = search->rollback->tree.arena;
    const struct rollback_step *step;
    struct subject *subject;
    const char *obstacle;
    struct doc pod;

    search->pod = lookup_key(object);
    if (!has_former_template(search, object, top)) {
        return ERR_OK;
    }
    TRY(find_subject(search, top, &subject));
    step = step_of(search, top);
    /* The prediction covers a StatefulSet that has a step, and any change of a template. */
    if (subject->is_pending ||
        (step != NULL && (step->kind->builtin == KIND_STATEFUL_SET ||
                             !doc_is_equal(GET(&step->old, Workload.spec.template),
                                 GET(&step->wanted, Workload.spec.template))))) {
        return ERR_OK;
    }
    TRY(object_doc_of(object, builtin_kind(KIND_POD), 0, arena, &pod));
    obstacle = rollback_pending_rollout_obstacle(
        object_doc_kind(&key)->builtin, &subject->spec, search->pod.name);
    if (obstacle == NULL || rollback_is_finished(builtin_kind(KIND_POD), &pod)) {
        return report_pending(search, top, subject, &pod);
    }
    return rollback_add_unmet(search->rollback, builtin_kind(KIND_POD), &search->pod,
        text_format(arena, "keeps the newer template, because %s", obstacle));
}

static enum err scan_templates(struct search *search)
{
    const struct object *pod;
    struct view_list pods;

    lookup_list_all(&pods, search->source->now, KIND_POD);
    while (search->former.scope != NULL && (pod = view_list_next(&pods)) != NULL) {
        if (object_created_revision(pod) > view_stat(search->source->then)->revision &&
            !rollback_progress_omits(search->source->focus, pod)) {
            TRY(scan_template(search, pod));
        }
    }
    return search->rollback->tree.err;
}

static enum err scan_pod(struct search *search, const struct object *object)
{
    struct doc pod;

    TRY(object_key_decode(object_key_encoded(object), &search->pod));
    TRY(object_doc_of(object, builtin_kind(KIND_POD), 0, search->rollback->tree.arena, &pod));
    search->is_reader = search->needs_restart = search->holds_former = false;
    rollback_former_values_set_pod(&search->former, object, &pod);
    if (predates_target(search, object) || rollback_is_finished(builtin_kind(KIND_POD), &pod)) {
        return ERR_OK;
    }
    search->has_started = !TEXT_IS(&pod, Pod.status.phase, "Pending");
    visit_references(search, &pod, NOTE_NOTHING);
    search->needs_restart |= search->holds_former;
    return search->is_reader || search->holds_former ? plan_reader(search, object, &pod) : ERR_OK;
}

/* The namespace of all these steps; empty if there are several. */
static struct bytes common_namespace(const struct rollback *rollback, struct span a, struct span b)
{
    const struct rollback_step *steps = rollback->steps;
    struct bytes first = steps[a.begin < a.end ? a.begin : b.begin].key.namespace;
    bool is_common =
        (a.begin == a.end || bytes_are_equal(first, steps[a.end - 1].key.namespace)) &&
        (b.begin == b.end || (bytes_are_equal(first, steps[b.begin].key.namespace) &&
                                 bytes_are_equal(first, steps[b.end - 1].key.namespace)));

    return is_common ? first : bytes_of(NULL, 0);
}

enum err rollback_find_stale_pods(struct rollback *rollback, const struct rollback_source *source,
    const struct rollback_scope *scope, const struct rollback_options *options)
{
    AUTO(search_deinit)
    struct search search = {.rollback = rollback,
        .source = source,
        .maps = span_of(rollback, KIND_CONFIG_MAP),
        .secrets = span_of(rollback, KIND_SECRET),
        .options = options,
        .former = {.source = source, .scope = scope, .tree = &rollback->tree}};
    struct bytes namespace = bytes_of(NULL, 0);
    const bool has_former = rollback_former_values_exist(&search.former, &namespace);
    struct object_map_cursor cursor;
    const struct object *pod, *excluded;
    struct view_list pods;

    if (source->history != NULL) {
        object_map_seek(&cursor, &source->history->excluded, bytes_of(NULL, 0));
        while ((excluded = object_map_next(&cursor)) != NULL) {
            TRY(examine_excluded(&search, excluded));
        }
    }
    TRY(list_planned(&search));
    if (search.maps.begin < search.maps.end || search.secrets.begin < search.secrets.end) {
        const struct bytes common = common_namespace(rollback, search.maps, search.secrets);

        namespace = !has_former || bytes_are_equal(common, namespace) ? common : bytes_of(NULL, 0);
    } else if (!has_former) {
        return scan_templates(&search);
    }
    lookup_list(&pods, source->now, KIND_POD, namespace);
    while ((pod = view_list_next(&pods)) != NULL) {
        struct arena_mark mark = arena_mark(rollback->tree.arena);

        if (rollback_progress_omits(source->focus, pod)) {
            continue;
        }
        TRY(scan_pod(&search, pod));
        if (!search.is_reader && !search.holds_former) {
            arena_release(rollback->tree.arena, mark);
        }
    }
    return scan_templates(&search);
}
