/* SPDX-License-Identifier: Apache-2.0 */
/* What the containers of the end state have started with: configuration, template and image. */
#include "history/rollback/check/rollback_check_pods_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/kinds/rollback_pending_rollout.h"
#include "history/rollback/scope/rollback_history.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_doc.h"

#define WHY(...) text_format(&pods->check->scratch, __VA_ARGS__)

/* One image that a name has stood for. */
struct image {
    struct bytes id;
    int64_t started_s;
    const struct image *next;
};

static void pods_deinit(struct pods *pods)
{
    map_deinit(&pods->former);
    map_deinit(&pods->latest);
    map_deinit(&pods->held);
}

void check_visit_containers(struct pods *pods, void (*visit)(struct pods *pods))
{
    static const field_id lists[][2] = {
        {FIELD(Pod.spec.containers), FIELD(Pod.status.containerStatuses)},
        {FIELD(Pod.spec.initContainers), FIELD(Pod.status.initContainerStatuses)}};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        FOR_EACH (container, field_get(&pods->doc, lists[i][0])) {
            pods->container = container;
            pods->status = NULL;
            FOR_EACH (status, field_get(&pods->doc, lists[i][1])) {
                if (doc_is_equal(
                        GET(status, ContainerStatus.name), GET(container, Container.name))) {
                    pods->status = status;
                }
            }
            /* What a finished init container has prepared is still in use. */
            pods->started_s = lookup_seconds(
                i == 0 || HAS(pods->status, ContainerStatus.state.running)
                    ? GET_TEXT(pods->status, ContainerStatus.state.running.startedAt)
                    : GET_TEXT(pods->status, ContainerStatus.state.terminated.startedAt));
            visit(pods);
        }
    }
}

static bool is_running(const struct pods *pods)
{
    FOR_EACH (status, GET_LIST(&pods->doc, Pod.status.containerStatuses)) {
        if (HAS(status, ContainerStatus.state.running)) {
            return true;
        }
    }
    return false;
}

/* Times have a resolution of one second. */
bool check_had_started(const struct pods *pods, uint64_t revision, uint64_t time_ms)
{
    return object_created_revision(pods->pod) <= revision &&
           (object_revision(pods->pod) <= revision || pods->started_s < (int64_t)(time_ms / 1000));
}

/* -- ConfigMaps and Secrets -------------------------------------------------------------------- */

bool check_have_same_value(const struct doc *a, const struct doc *b, struct bytes key)
{
    static const field_id maps[] = {FIELD(ConfigMap.data), FIELD(ConfigMap.binaryData)};

    for (size_t i = 0; i < sizeof maps / sizeof maps[0]; i++) {
        const struct doc *left = field_get(a, maps[i]), *right = field_get(b, maps[i]);

        if (key.size > 0 ? !doc_is_equal(doc_get(left, key), doc_get(right, key))
                         : tree_count(left) + tree_count(right) > 0 && !doc_is_equal(left, right)) {
            return false;
        }
    }
    return true;
}

/* The version that the container has loaded; NULL if that is none of those to revert. */
static const struct object *find_loaded(const struct pods *pods, const struct object *now)
{
    struct rollback_history *history = pods->check->source->history;
    const struct rollback_value *value =
        rollback_writers_find(&history->writers, object_key_encoded(now))->values;
    const struct rollback_value *loaded = NULL;

    for (; value != NULL && check_had_started(pods, value->until, value->until_ms + 1000);
         value = value->next) {
        loaded = value;
    }
    if (loaded == NULL) {
        return now;
    }
    return loaded->since == 0 || (history->until != 0 && loaded->since > history->until)
               ? NULL
               : loaded->version;
}

static void compare_value(
    struct pods *pods, const struct pod_reference *reference, struct bytes key)
{
    struct check *check = pods->check;
    const struct schema_kind *kind =
        builtin_kind(reference->is_secret ? KIND_SECRET : KIND_CONFIG_MAP);
    const struct object_key name =
        lookup_key_in(kind->builtin, lookup_key(pods->pod).namespace, reference->name);
    const struct object *now = view_get(check->source->now, &name), *loaded;
    const struct object *end = view_get(check->end, &name);
    const struct arena_mark mark = arena_mark(&check->scratch);
    struct doc has, wanted, current, target;
    bool is_stale;

    if (pods->why.size > 0 || !check_find(check, &name)->is_restored ||
        (end == NULL && !reference->is_optional)) {
        return;
    }
    if (now == NULL && end != NULL) {
        now = object_map_get(&check->source->history->last, object_key_encoded(end));
    }
    if (now == NULL || (loaded = find_loaded(pods, now)) == NULL) {
        return;
    }
    has = check_open(check, kind, loaded);
    wanted = check_open(check, kind, end);
    is_stale = has.type != DOC_NULL && !check_have_same_value(&has, &wanted, key);
    if (is_stale && loaded != now) { /* A value that an operator has renewed is not reverted. */
        current = check_open(check, kind, now);
        target = check_open(check, kind, view_get(check->source->then, &name));
        is_stale = !check_have_same_value(&current, &wanted, key) ||
                   check_have_same_value(&target, &wanted, key);
    }
    arena_release(&check->scratch, mark);
    if (is_stale) {
        pods->why = WHY("it started with reverted values of %s/%.*s, and would keep running",
            kind->singular, TEXT_OF(name.name));
    }
}

static void on_reference_found(void *data, const struct pod_reference *reference)
{
    const struct bytes path = GET_TEXT(reference->mount, VolumeMount.subPath);
    struct pods *pods = data;

    if (reference->use == POD_USE_OTHER) {
        return;
    }
    if (tree_count(reference->items) == 0) {
        pods->on_key(pods, reference, reference->mount != NULL ? path : reference->key);
    }
    FOR_EACH (item, reference->items) {
        if (path.size == 0 || bytes_are_equal(path, GET_TEXT(item, KeyToPath.path))) {
            pods->on_key(pods, reference, GET_TEXT(item, KeyToPath.key));
        }
    }
}

void check_visit_keys(struct pods *pods, check_key_fn on_key)
{
    pods->on_key = on_key;
    pod_references_of_env(pods->container, on_reference_found, pods);
    pod_references_of_mounts(GET(&pods->doc, Pod.spec), pods->container, on_reference_found, pods);
}

static void compare_values(struct pods *pods)
{
    const struct rollback_source *source = pods->check->source;

    if (pods->started_s > 0 &&
        !check_had_started(pods, view_stat(source->then)->revision, source->then_ms)) {
        check_visit_keys(pods, compare_value);
    }
}

/* -- Templates --------------------------------------------------------------------------------- */

struct doc check_template_in(
    const struct pods *pods, const struct view *view, const struct object_key *key)
{
    const struct schema_kind *kind = object_doc_kind(key);
    const struct doc doc = check_open(pods->check, kind, view_get(view, key));
    const struct doc *template =
        kind->builtin == KIND_CONTROLLER_REVISION
            ? GET(GET(&doc, ControllerRevision.data), Workload.spec.template)
            : GET(&doc, Workload.spec.template);

    return template != NULL ? *template : doc_null();
}

static bool have_same_spec(const struct doc *a, const struct doc *b)
{
    return doc_is_equal(GET(a, PodTemplateSpec.spec), GET(b, PodTemplateSpec.spec));
}

struct object_key check_find_origin(const struct pods *pods)
{
    const struct object_key top = lookup_key(pods->top);
    struct object_owner owner;
    struct bytes hash;

    if (pods->top_kind->builtin == KIND_DEPLOYMENT && object_peek_controller(pods->pod, &owner)) {
        return lookup_key_in(KIND_REPLICA_SET, top.namespace, owner.name);
    }
    if (!object_peek_label(pods->pod, bytes_of_string("controller-revision-hash"), &hash)) {
        return top;
    }
    return lookup_key_in(KIND_CONTROLLER_REVISION, top.namespace,
        pods->top_kind->builtin == KIND_DAEMON_SET
            ? WHY("%.*s-%.*s", TEXT_OF(top.name), TEXT_OF(hash))
            : hash);
}

static bool has_reverted_template(const struct pods *pods)
{
    const struct rollback_source *source = pods->check->source;
    const struct object_key top = lookup_key(pods->top), key = check_find_origin(pods);
    const struct object *origin = view_get(source->now, &key);
    const uint64_t revision = view_stat(source->then)->revision;
    struct doc has, wanted, now, then;

    if (origin == NULL || object_created_revision(pods->pod) <= revision) {
        return false;
    }
    has = check_template_in(pods, source->now, &key);
    wanted = check_template_in(pods, pods->check->end, &top);
    if (have_same_spec(&has, &wanted)) {
        return false;
    }
    now = check_template_in(pods, source->now, &top);
    then = check_template_in(pods, source->then, &top);
    return have_same_spec(&has, &now) ||
           (object_created_revision(origin) > revision && have_same_spec(&then, &wanted));
}

/* Whether the workload, as it is in `view`, would not roll its template out to the pod. */
static bool is_held(const struct pods *pods, const struct view *view)
{
    const struct object_key top = lookup_key(pods->top);
    const struct doc workload = check_open(pods->check, pods->top_kind, view_get(view, &top));

    return workload.type != DOC_NULL &&
           rollback_pending_rollout_obstacle(pods->top_kind->builtin, GET(&workload, Workload.spec),
               lookup_key(pods->pod).name) != NULL;
}

/* Only the pods of a StatefulSet are not interchangeable. */
static struct bytes name_place(const struct pods *pods, struct arena *arena)
{
    const struct object_key top = lookup_key(pods->top);
    const struct bytes place =
        pods->top_kind->builtin == KIND_STATEFUL_SET ? lookup_key(pods->pod).name : top.name;

    return text_format(
        arena, "%.*s/%s/%.*s", TEXT_OF(top.namespace), pods->top_kind->plural, TEXT_OF(place));
}

/* Whether the pod has the template that its workload has at the target. */
static bool has_target_template(const struct pods *pods, const struct view *view)
{
    const struct object_key top = lookup_key(pods->top), origin = check_find_origin(pods);
    const struct doc has = check_template_in(pods, view, &origin);
    const struct doc wanted = check_template_in(pods, pods->check->source->then, &top);

    return has.type == DOC_NULL || have_same_spec(&has, &wanted);
}

static void add_held(struct pods *pods)
{
    struct check *check = pods->check;
    const struct view *then = check->source->then;

    if (is_held(pods, then) && !has_target_template(pods, then) && check->tree.err == ERR_OK) {
        const struct bytes name = name_place(pods, &check->arena);

        check->tree.err = name.size > 0 ? map_set(&pods->held, name, pods) : ERR_TOO_BIG;
    }
}

/* Whether the plan pauses a rollout again that has reached the pod since the target. The
 * workload's fields are then as at the target, but its pods are not. */
static bool has_passed_hold(const struct pods *pods)
{
    struct check *check = pods->check;

    return map_get(&pods->held, name_place(pods, &check->scratch)) != NULL &&
           object_created_revision(pods->pod) > view_stat(check->source->then)->revision &&
           !is_held(pods, check->source->now) && is_held(pods, check->end) &&
           has_target_template(pods, check->source->now);
}

/* -- Images ------------------------------------------------------------------------------------ */

static struct bytes name_image(const struct pods *pods, struct arena *arena, bool by_workload)
{
    const struct object_key top = lookup_key(pods->top);
    const struct bytes image = GET_TEXT(pods->container, Container.image),
                       none = {top.name.base, 0};

    return text_format(arena, "%.*s/%s/%.*s/%.*s", TEXT_OF(top.namespace),
        by_workload ? pods->top_kind->plural : "", TEXT_OF(by_workload ? top.name : none),
        TEXT_OF(image));
}

/* "REPOSITORY@DIGEST", or only the ID of an image that came from no registry. */
static struct bytes id_of(const struct pods *pods)
{
    const struct bytes id = GET_TEXT(pods->status, ContainerStatus.imageID);
    const uint8_t *scheme = id.size > 0 ? memmem(id.base, id.size, "://", 3) : NULL;

    return scheme != NULL ? bytes_of(scheme + 3, id.size - (size_t)(scheme + 3 - id.base)) : id;
}

static const uint8_t *find_digest(struct bytes id)
{
    return id.size > 0 ? memchr(id.base, '@', id.size) : NULL;
}

/* Whether the list has IDs of the same form as `id`, and all of them are of other images. */
static bool is_other_image(const struct image *images, struct bytes id)
{
    const uint8_t *digest = find_digest(id);
    const size_t size = digest != NULL ? (size_t)(id.base + id.size - digest) : id.size;
    bool is_comparable = false;

    for (; images != NULL; images = images->next) {
        if (images->id.size >= size &&
            memcmp(images->id.base + images->id.size - size, id.base + id.size - size, size) == 0) {
            return false;
        }
        is_comparable |= (find_digest(images->id) != NULL) == (digest != NULL);
    }
    return is_comparable;
}

static void add_image(struct pods *pods, struct map *map)
{
    struct check *check = pods->check;
    const bool is_former = map == &pods->former;
    const struct image *known = map_get(map, name_image(pods, &check->scratch, is_former));
    const struct bytes id = id_of(pods);
    struct image *image;
    struct bytes name;

    if (id.size == 0 || check->tree.err != ERR_OK ||
        (known != NULL && (bytes_are_equal(known->id, id) ||
                              (!is_former && known->started_s > pods->started_s)))) {
        return;
    }
    image = arena_alloc(&check->arena, sizeof *image);
    name = name_image(pods, &check->arena, is_former);
    if (image == NULL || name.size == 0) {
        check->tree.err = ERR_TOO_BIG;
        return;
    }
    *image =
        (struct image){text_format(&check->arena, "%.*s", TEXT_OF(id)), pods->started_s, known};
    check->tree.err = image->id.size > 0 ? map_set(map, name, image) : ERR_TOO_BIG;
}

static void add_former(struct pods *pods)
{
    add_image(pods, &pods->former);
}

static void add_latest(struct pods *pods)
{
    add_image(pods, &pods->latest);
}

/* A pod that the rollback creates gets the image that its tag has last stood for. */
static void compare_image(struct pods *pods)
{
    struct check *check = pods->check;
    const struct image *former = map_get(&pods->former, name_image(pods, &check->scratch, true));
    const struct image *latest = map_get(&pods->latest, name_image(pods, &check->scratch, false));
    const struct bytes image = GET_TEXT(pods->container, Container.image);
    const struct bytes name = GET_TEXT(pods->container, Container.name);
    const struct object_key top = lookup_key(pods->top);
    struct bytes id = id_of(pods), advice;

    if (object_created_revision(pods->pod) > view_stat(check->source->now)->revision) {
        id = latest != NULL ? latest->id : bytes_of(NULL, 0);
    }
    if (id.size == 0 || find_digest(image) != NULL || !is_other_image(former, id)) {
        return;
    }
    advice = find_digest(former->id) == NULL
                 ? WHY("import the image %.*s again, and restart the pods", TEXT_OF(former->id))
                 : WHY("to pin the former one afterwards, run: kubectl set image %s/%.*s -n %.*s "
                       "%.*s=%.*s",
                       pods->top_kind->singular, TEXT_OF(top.name), TEXT_OF(top.namespace),
                       TEXT_OF(name), TEXT_OF(former->id));
    check_report(check, pods->top_kind, &top,
        WHY("the tag %.*s has moved to another image; %.*s", TEXT_OF(image), TEXT_OF(advice)));
}

/* -- Pods -------------------------------------------------------------------------------------- */

/* Whether the request is for the workload's pods. A revert may concern only other fields. */
static bool is_restored(const struct pods *pods)
{
    const struct rollback_source *source = pods->check->source;
    const struct object_key top = lookup_key(pods->top);
    struct doc then, after;

    if (!check_find(pods->check, &top)->is_restored || source->after == NULL) {
        return check_find(pods->check, &top)->is_restored;
    }
    then = check_template_in(pods, source->then, &top);
    after = check_template_in(pods, source->after, &top);
    return !doc_is_equal(&then, &after);
}

static void compare_pod(struct pods *pods)
{
    struct check *check = pods->check;
    const struct object_key key = lookup_key(pods->pod), top = lookup_key(pods->top);
    const struct check_note *note = check_find(check, &top);
    const bool is_of_restored = is_restored(pods);

    if (is_of_restored) {
        check_visit_containers(pods, compare_image);
    }
    /* The warning is of a rollout that is under way, which the prediction does not follow. */
    if (!check->options->restarts || note->is_unmet || note->has_warning || !is_running(pods) ||
        object_created_revision(pods->pod) > view_stat(check->source->now)->revision) {
        return;
    }
    pods->why = bytes_of_string(is_of_restored && has_reverted_template(pods)
                                    ? "it has the reverted template, and would keep running"
                                    : "");
    if (pods->why.size == 0 && has_passed_hold(pods)) {
        pods->why = bytes_of_string("it keeps a template that was rolled out after the target; "
                                    "revert the change of the template instead");
    }
    check_visit_containers(pods, compare_values);
    if (pods->why.size > 0) {
        check_report(check, builtin_kind(KIND_POD), &key, pods->why);
    }
}

/* The simulation lets every pod become ready. One that has the reverted template may never do so,
 * and its StatefulSet would wait for it. */
static void compare_unready(struct pods *pods)
{
    struct check *check = pods->check;
    const struct object_key key = lookup_key(pods->pod), top = lookup_key(pods->top);
    const struct object *end = view_get(check->end, &top);

    if (pods->top_kind->builtin == KIND_STATEFUL_SET && check->options->restarts && end != NULL &&
        object_created_revision(end) == object_created_revision(pods->top) &&
        !condition_is_true(&pods->doc, "Ready") && !check_find(check, &key)->has_step &&
        !check_find(check, &top)->is_unmet && is_restored(pods) && has_reverted_template(pods)) {
        check_report(check, builtin_kind(KIND_POD), &key,
            bytes_of_string("it is not ready, so its StatefulSet would not replace it"));
    }
}

/* Open the next pod that can matter. A Job's pod ends by itself. */
static bool next_pod(struct pods *pods, struct view_list *list, const struct view *view)
{
    struct check *check = pods->check;
    const bool is_target = view == check->source->then;

    while (check->tree.err == ERR_OK && (pods->pod = view_list_next(list)) != NULL) {
        const struct object_key own = lookup_key(pods->pod);
        const struct object_key namespace = lookup_cluster_key(KIND_NAMESPACE, own.namespace);
        const struct object *now;
        struct object_key top;

        if (!check_find(check, &namespace)->has_restored ||
            object_peek_has(pods->pod, "metadata", "deletionTimestamp") ||
            (!is_target &&
                object_revision(pods->pod) <= view_stat(check->source->then)->revision)) {
            continue;
        }
        pods->top = rollback_owner_top(view, pods->pod);
        top = lookup_key(pods->top);
        pods->top_kind = object_doc_kind(&top);
        if (pods->top_kind == NULL || text_is(top.group, "batch") ||
            (is_target && !check_find(check, &top)->is_restored)) {
            continue;
        }
        /* The simulation invents the status of a pod that it changes. */
        now = view == check->end ? view_get(check->source->now, &own) : NULL;
        pods->pod = check_is_same(now, pods->pod) ? now : pods->pod;
        arena_reset(&check->scratch);
        pods->doc = check_open(check, builtin_kind(KIND_POD), pods->pod);
        return true;
    }
    return false;
}

void check_pods(struct check *check)
{
    AUTO(pods_deinit) struct pods pods = {.check = check};
    const struct rollback_source *source = check->source;
    struct view_list list;

    check_init_map(check, &pods.former);
    check_init_map(check, &pods.latest);
    check_init_map(check, &pods.held);
    for (lookup_list_all(&list, source->then, KIND_POD); next_pod(&pods, &list, source->then);) {
        check_visit_containers(&pods, add_former);
        add_held(&pods);
    }
    for (lookup_list_all(&list, source->now, KIND_POD); next_pod(&pods, &list, source->now);) {
        check_visit_containers(&pods, add_latest);
        compare_unready(&pods);
    }
    for (lookup_list_all(&list, check->end, KIND_POD); next_pod(&pods, &list, check->end);) {
        compare_pod(&pods);
    }
}
