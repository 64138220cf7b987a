/* SPDX-License-Identifier: Apache-2.0 */
/* Pods that keep the old values of a restored ConfigMap or Secret until they restart. */
#include "history/rollback/rollback_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/replay/entries/redacted.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/pod/pod_references.h"
#include "state/object_doc.h"

/* The steps of one kind, which are adjacent and sorted by key. */
struct span {
    uint32_t begin, end;
};

struct search {
    struct rollback *rollback;
    const struct rollback_source *source;
    struct span maps, secrets;
    struct object_key pod;
    struct object_map planned;   /* The current versions of the objects that have a step. */
    struct object_map restarted; /* The workloads of pods that read a restored object. */
    const struct rollback_options *options;
    bool has_started;   /* The pod is no longer Pending. */
    bool is_reader;     /* The pod reads a value that the plan changes or deletes. */
    bool needs_restart; /* The object of such a value stays, so a new pod can start. */
};

static void search_deinit(struct search *search)
{
    object_map_deinit(&search->planned);
    object_map_deinit(&search->restarted);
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
    static const field_id maps[] = {FIELD(ConfigMap.data), FIELD(ConfigMap.binaryData)};
    const struct doc loaded = loaded_version(search, step);
    bool differs = false;

    for (size_t i = 0; loaded.type != DOC_NULL && i < sizeof maps / sizeof maps[0]; i++) {
        const struct doc *old = field_get(&loaded, maps[i]);
        const struct doc *wanted = field_get(&step->wanted, maps[i]);

        differs |= key.size == 0 ? !doc_is_equal(old, wanted)
                                 : !doc_is_equal(doc_get(old, key), doc_get(wanted, key));
    }
    return differs;
}

static void record_key_reader(
    struct search *search, struct span span, struct bytes name, struct bytes key)
{
    struct rollback_step *step =
        name.size == 0 ? NULL : find_step(search->rollback, span, search->pod.namespace, name);
    const struct doc *last;

    if (step == NULL || !changes_value(search, step, key)) {
        return;
    }
    search->is_reader = true;
    search->needs_restart |= step->verb == ROLLBACK_RESTORE || step->verb == ROLLBACK_UNDELETE;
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

/* Variables and subPath mounts are not updated after the container has started. */
static void on_reference_found(void *data, const struct pod_reference *reference)
{
    struct search *search = data;
    const struct bytes path = GET_TEXT(reference->mount, VolumeMount.subPath);

    if (reference->mount == NULL || path.size > 0 ||
        GET_TEXT(reference->mount, VolumeMount.subPathExpr).size > 0) {
        record_key_reader(search, reference->is_secret ? search->secrets : search->maps,
            reference->name,
            reference->mount != NULL ? key_at(reference->items, path) : reference->key);
    }
}

/* -- Restarts ---------------------------------------------------------------------------------- */

static bool has(const struct object_map *set, const struct object *object)
{
    return object != NULL && object_map_get(set, object_key_encoded(object)) != NULL;
}

static void add(struct object_map *set, const struct view *view, const struct object *object)
{
    object_unref(object_map_put(set, object_ref(view_logged(view, object))));
}

static void list_planned(struct search *search)
{
    for (uint32_t i = 0; i < search->rollback->count; i++) {
        if (search->rollback->steps[i].now != NULL) {
            add(&search->planned, search->source->now, search->rollback->steps[i].now);
        }
    }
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

/* A workload that is restored anyway gets no second step. */
static void restart_restored(const struct search *search)
{
    struct rollback *rollback = search->rollback;

    for (uint32_t i = 0; i < rollback->count; i++) {
        struct rollback_step *step = &rollback->steps[i];

        if (step->verb == ROLLBACK_RESTORE && has(&search->restarted, step->now)) {
            set_restart_time(search, step);
        }
    }
}

static enum err restart(struct search *search, const struct object *object)
{
    struct rollback *rollback = search->rollback;
    struct rollback_step step = {.verb = ROLLBACK_RESTART, .now = object};
    enum err err = object_key_decode(object_key_encoded(object), &step.key);

    if (has(&search->restarted, object)) {
        return err;
    }
    add(&search->restarted, search->source->now, object);
    if (has(&search->planned, object)) {
        return err;
    }
    step.kind = object_doc_kind(&step.key);
    if (step.kind == NULL) {
        return err; /* A custom resource has no known way to restart its pods. */
    }
    TRY(err);
    TRY(search->source->open(
        search->source->data, step.kind, object, rollback->tree.arena, &step.old));
    step.wanted = tree_shallow(&rollback->tree, &step.old);
    set_restart_time(search, &step);
    return rollback_add(rollback, &step);
}

/* Only workloads with rolling updates can be restarted. Other pods are just listed. */
static enum err restart_owner(struct search *search, const struct object *pod)
{
    const struct object *top = rollback_owner_top(search->source->now, pod);
    struct object_key key;

    if (object_key_decode(object_key_encoded(top), &key) != ERR_OK) {
        return ERR_CORRUPT;
    }
    return text_is(key.resource, "deployments") || text_is(key.resource, "statefulsets") ||
                   text_is(key.resource, "daemonsets")
               ? restart(search, top)
               : ERR_OK;
}

/* -- Pods -------------------------------------------------------------------------------------- */

/* Whether all containers have been running since the target state, and so never loaded a value
 * that the rollback reverts. */
static bool predates_target(
    const struct rollback_source *source, const struct object *object, const struct doc *pod)
{
    static const field_id lists[] = {
        FIELD(Pod.status.containerStatuses), FIELD(Pod.status.initContainerStatuses)};
    uint64_t revision = view_stat(source->then)->revision;

    if (source->then_ms == 0 || source->is_fork || object_created_revision(object) > revision ||
        GET_COUNT(pod, Pod.status.containerStatuses) == 0) {
        return false;
    }
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        FOR_EACH (status, field_get(pod, lists[i])) {
            int64_t started_s =
                lookup_seconds(HAS(status, ContainerStatus.state.running)
                                   ? GET_TEXT(status, ContainerStatus.state.running.startedAt)
                                   : GET_TEXT(status, ContainerStatus.state.terminated.startedAt));

            if (started_s <= 0 || (object_revision(object) > revision &&
                                      (uint64_t)started_s >= source->then_ms / 1000)) {
                return false;
            }
        }
    }
    return true;
}

static enum err scan_pod(struct search *search, const struct object *object)
{
    static const field_id lists[] = {FIELD(PodSpec.containers), FIELD(PodSpec.initContainers)};
    struct doc pod;
    const struct doc *spec;

    TRY(object_key_decode(object_key_encoded(object), &search->pod));
    TRY(object_doc_of(object, builtin_kind(KIND_POD), 0, search->rollback->tree.arena, &pod));
    search->is_reader = search->needs_restart = false;
    if (predates_target(search->source, object, &pod)) {
        return ERR_OK;
    }
    search->has_started = !TEXT_IS(&pod, Pod.status.phase, "Pending");
    spec = GET(&pod, Pod.spec);
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const struct doc *containers = field_get(spec, lists[i]);
        FOR_EACH (container, containers) {
            pod_references_of_env(container, on_reference_found, search);
            pod_references_of_mounts(spec, container, on_reference_found, search);
        }
    }
    return search->needs_restart && search->options->restarts ? restart_owner(search, object)
                                                              : ERR_OK;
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
    const struct rollback_options *options)
{
    AUTO(search_deinit)
    struct search search = {.rollback = rollback,
        .source = source,
        .maps = span_of(rollback, KIND_CONFIG_MAP),
        .secrets = span_of(rollback, KIND_SECRET),
        .options = options};
    struct view_list pods;
    const struct object *pod;

    if (search.maps.begin == search.maps.end && search.secrets.begin == search.secrets.end) {
        return ERR_OK;
    }
    lookup_list(
        &pods, source->now, KIND_POD, common_namespace(rollback, search.maps, search.secrets));
    if (options->restarts) {
        list_planned(&search);
    }
    while ((pod = view_list_next(&pods)) != NULL) {
        struct arena_mark mark = arena_mark(rollback->tree.arena);

        TRY(scan_pod(&search, pod));
        if (!search.is_reader) {
            arena_release(rollback->tree.arena, mark);
        }
    }
    restart_restored(&search);
    return rollback->tree.err;
}
