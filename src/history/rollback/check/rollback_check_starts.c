/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Edits of ConfigMaps and Secrets that the containers of the target had not loaded, because they
 * had started before. The target state has such an edit, so no plan undoes it. But a container that
 * has been replaced since, or will be, starts with it.
 */
#include "history/rollback/check/rollback_check_pods_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/plan/rollback_authors.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_history.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"

/* A key, or a whole object, that one container of a workload reads. */
struct input {
    const struct object *top, *object;     /* At the target. */
    bool is_missing;                       /* `object` only has the key. */
    bool is_same;                          /* In one of the target's pods, it has no such edit. */
    const char *unknown;                   /* Why a pod could not be compared; or NULL. */
    const struct rollback_value *compared; /* The value that was compared last. */
    uint64_t edit;                         /* The revision of the earliest such edit; or 0. */
    struct bytes key;                      /* A key that it has changed. */
    struct input *next;
};

struct starts {
    struct pods pods;    /* First, for starts_of(). */
    struct map replaced; /* The name_workload() of workloads, and name_container(), as a set. */
    struct map by_name;  /* struct input. */
    struct map reported; /* The lines, as a set. */
    struct object_map missing; /* From find_missing(). */
    struct input *inputs;
};

static void starts_deinit(struct starts *starts)
{
    map_deinit(&starts->replaced);
    map_deinit(&starts->by_name);
    map_deinit(&starts->reported);
    object_map_deinit(&starts->missing);
}

static struct starts *starts_of(struct pods *pods)
{
    return (struct starts *)pods;
}

static struct bytes name_workload(const struct pods *pods)
{
    const struct object_key top = lookup_key(pods->top);

    return text_format(&pods->check->scratch, "%.*s/%s/%.*s", TEXT_OF(top.namespace),
        pods->top_kind->plural, TEXT_OF(top.name));
}

static struct bytes name_container(const struct pods *pods)
{
    const struct bytes workload = name_workload(pods);
    const struct bytes name = GET_TEXT(pods->container, Container.name);

    return text_format(&pods->check->scratch, "%.*s/%.*s", TEXT_OF(workload), TEXT_OF(name));
}

static void put(struct check *check, struct map *map, struct bytes name, void *value)
{
    if (check->tree.err == ERR_OK && map_get(map, name) == NULL) {
        name = text_format(&check->arena, "%.*s", TEXT_OF(name));
        check->tree.err = name.size > 0 && value != NULL ? map_set(map, name, value) : ERR_TOO_BIG;
    }
}

/* -- The request ------------------------------------------------------------------------------- */

/* A revert, an undelete and an automatic rollback ask for less than the state of the target. */
static bool asks_for_state(const struct check *check)
{
    return check->source->after == NULL && !check->options->only_gone;
}

static bool is_in_scope(const struct check *check, const struct object_key *key)
{
    const struct object_key namespace = lookup_cluster_key(KIND_NAMESPACE, key->namespace);
    const struct rollback_scope *area = check_find(check, &namespace)->scope;
    const struct check_note *note = check_find(check, key);

    return note->is_restored || (asks_for_state(check) &&
                                    (check->scope->kind == NULL || note->scope != NULL ||
                                        (area != NULL && !area->omits_contents)) &&
                                    !rollback_filter_excludes(check->source, check->scope, key));
}

static bool is_excluded(const struct check *check, const struct object_key *key)
{
    return check->source->filter != NULL && rollback_filter_names(check->source, key);
}

/* Whether the author's edit is an allowed difference. */
static bool is_allowed(const struct check *check, struct rollback_author *author)
{
    bool is_operator;

    if (author == NULL || rollback_filter_has_author(check->source->filter, author->name)) {
        return true;
    }
    is_operator = rollback_authors_role(check->source, author).is_operator;
    check->source->history->is_awaited |= author->needs_profile && !author->has_profile;
    return is_operator;
}

/* -- Values ------------------------------------------------------------------------------------ */

/* The versions of an object, from that of the target back to the one that a container loaded. */
struct versions {
    struct doc docs[ROLLBACK_WRITERS_VALUES_MAX + 1], end;
    const struct rollback_value *values[ROLLBACK_WRITERS_VALUES_MAX]; /* Of docs[1] and later. */
    uint32_t count;                                                   /* Of `values`. */
};

/* Returns whether the key has an edit that is not allowed. */
static bool compare_key(
    struct check *check, struct input *input, const struct versions *versions, struct bytes key)
{
    const struct doc *loaded = &versions->docs[versions->count];
    uint64_t edit = 0;

    if (check_have_same_value(loaded, &versions->docs[0], key) ||
        check_have_same_value(loaded, &versions->end, key)) {
        return false;
    }
    for (uint32_t i = 0; i < versions->count; i++) {
        if (check_have_same_value(&versions->docs[i], &versions->docs[i + 1], key)) {
            continue;
        }
        if (!is_allowed(check, versions->values[i]->author)) {
            edit = versions->values[i]->until;
        } else if (edit == 0) { /* The value of the target is an operator's. */
            return false;
        }
    }
    if (input->edit == 0 || edit < input->edit) {
        input->edit = edit;
        input->key = text_format(&check->arena, "%.*s", TEXT_OF(key));
    }
    return true;
}

static bool compare_all_keys(
    struct check *check, struct input *input, const struct versions *versions)
{
    const struct doc *target = &versions->docs[0], *loaded = &versions->docs[versions->count];
    const struct doc *maps[] = {GET(target, ConfigMap.data), GET(target, ConfigMap.binaryData),
        GET(loaded, ConfigMap.data), GET(loaded, ConfigMap.binaryData)};
    bool differs = false;

    for (size_t i = 0; i < sizeof maps / sizeof maps[0]; i++) {
        for (uint32_t k = 0; k < tree_count(maps[i]); k++) {
            const struct doc_member *member = &maps[i]->members[k];

            differs |= compare_key(check, input, versions, bytes_of(member->key, member->key_size));
        }
    }
    return differs;
}

static void compare_versions(
    struct check *check, struct input *input, struct versions *versions, struct bytes key)
{
    const struct object_key name = lookup_key(input->object);
    const struct schema_kind *kind = object_doc_kind(&name);
    const struct object *target = input->is_missing ? NULL : input->object;

    versions->end = check_open(check, kind, view_get(check->end, &name));
    for (uint32_t i = 0; i <= versions->count; i++) {
        const struct object *version = i == 0 ? target : versions->values[i - 1]->version;

        versions->docs[i] = check_open(check, kind, version);
        if (version != NULL && versions->docs[i].type == DOC_NULL) {
            input->unknown = "an earlier version cannot be read";
            return;
        }
    }
    input->is_same = key.size > 0 ? !compare_key(check, input, versions, key)
                                  : !compare_all_keys(check, input, versions);
}

/* Whether the oldest version is only the absence of an object that did exist when the container
 * started. A mirror or an import adds objects to the log long after their creation. */
static bool is_recorded_late(
    const struct pods *pods, const struct input *input, const struct versions *versions)
{
    const uint32_t count = versions->count;
    const struct object *created = count > 1 ? versions->values[count - 2]->version : input->object;

    return count > 0 && versions->values[count - 1]->version == NULL && created != NULL &&
           lookup_seconds(object_peek_text(created, "metadata", "creationTimestamp")) <=
               pods->started_s;
}

static void compare_input(struct pods *pods, struct input *input, struct bytes key)
{
    struct check *check = pods->check;
    struct rollback_history *history = check->source->history;
    const uint64_t created = object_created_revision(pods->pod);
    const struct rollback_record *record;
    const struct rollback_value *value;
    struct versions versions = {0};

    if (!check->may_read(check->source->data, object_key_encoded(input->object), created)) {
        input->unknown = "you may not read its history";
        return;
    }
    record = rollback_history_earlier(history, input->object);
    if (record == NULL) {
        history->is_awaited = true;
        return;
    }
    for (value = record->earlier;
         value != NULL && check_had_started(pods, value->until, value->until_ms);
         value = value->next) {
        versions.values[versions.count++] = value;
    }
    versions.count -= is_recorded_late(pods, input, &versions);
    if (value == NULL && created < history->earliest) {
        input->unknown = "that history has expired";
    } else if (value == NULL && created < record->dropped) {
        input->unknown = "it has changed too often";
    } else if (versions.count == 0) {
        input->is_same = true;
    } else if (input->compared != versions.values[versions.count - 1]) {
        const struct arena_mark mark = arena_mark(&check->scratch);

        input->compared = versions.values[versions.count - 1];
        compare_versions(check, input, &versions, key);
        arena_release(&check->scratch, mark);
    }
}

/* An empty object that stands for one that the target lacks; NULL if the name is invalid. */
static const struct object *find_missing(struct starts *starts, const struct object_key *key)
{
    static const uint8_t uid[OBJECT_UID_SIZE];
    struct object_key_bytes encoded;

    if (object_key_encode(key, &encoded) != ERR_OK) {
        return NULL;
    }
    if (object_map_get(&starts->missing, object_key_bytes_of(&encoded)) == NULL) {
        object_unref(object_map_put(&starts->missing,
            object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
                .uid = uid,
                .created_revision = 1,
                .revision = 1,
                .body = bytes_of_string("\x80")})));
    }
    return object_map_get(&starts->missing, object_key_bytes_of(&encoded));
}

static void on_key(struct pods *pods, const struct pod_reference *reference, struct bytes key)
{
    struct starts *starts = starts_of(pods);
    struct check *check = pods->check;
    const struct object_key top = lookup_key(pods->top);
    const struct object_key wanted = lookup_key_in(
        reference->is_secret ? KIND_SECRET : KIND_CONFIG_MAP, top.namespace, reference->name);
    const struct object *target = view_get(check->source->then, &wanted);
    const struct object *object = target != NULL ? target : find_missing(starts, &wanted);
    struct bytes name = name_container(pods);
    struct input *input;

    if (object == NULL || is_excluded(check, &wanted) || is_excluded(check, &top) ||
        (!is_in_scope(check, &wanted) && !is_in_scope(check, &top))) {
        return;
    }
    name = text_format(&check->scratch, "%.*s/%.*s/%.*s/%.*s", TEXT_OF(name),
        TEXT_OF(wanted.resource), TEXT_OF(wanted.name), TEXT_OF(key));
    input = map_get(&starts->by_name, name);
    if (input == NULL) {
        input = arena_alloc(&check->arena, sizeof *input);
        put(check, &starts->by_name, name, input);
        if (input == NULL) {
            return;
        }
        *input = (struct input){.top = pods->top,
            .object = object,
            .is_missing = target == NULL,
            .next = starts->inputs};
        starts->inputs = input;
    }
    input->is_same |=
        target != NULL && object_revision(target) <= object_created_revision(pods->pod);
    if (!input->is_same) {
        compare_input(pods, input, key);
    }
}

/* -- Pods -------------------------------------------------------------------------------------- */

static void add_replaced(struct pods *pods)
{
    const struct rollback_source *source = pods->check->source;
    const uint64_t target = view_stat(source->then)->revision;

    if (pods->started_s == 0 || !check_had_started(pods, target, source->then_ms + 1000)) {
        put(pods->check, &starts_of(pods)->replaced, name_workload(pods), pods);
        put(pods->check, &starts_of(pods)->replaced, name_container(pods), pods);
    }
}

static void compare_container(struct pods *pods)
{
    if (pods->started_s > 0 && map_get(&starts_of(pods)->replaced, name_container(pods)) != NULL) {
        check_visit_keys(pods, on_key);
    }
}

/* A pod that a rollout was about to replace does not show what the target stands for. */
static bool is_outdated(const struct pods *pods)
{
    const struct object_key top = lookup_key(pods->top), origin = check_find_origin(pods);
    const struct doc has = check_template_in(pods, pods->check->source->then, &origin);
    const struct doc wanted = check_template_in(pods, pods->check->source->then, &top);

    return has.type != DOC_NULL &&
           (!doc_is_equal(GET(&has, PodTemplateSpec.spec), GET(&wanted, PodTemplateSpec.spec)) ||
               !doc_is_equal(GET(&has, PodTemplateSpec.metadata.annotations),
                   GET(&wanted, PodTemplateSpec.metadata.annotations)));
}

/* Go to the next pod that can matter, without opening it. A Job's pod ends by itself. */
static bool next_pod(struct pods *pods, struct view_list *list, const struct view *view)
{
    struct check *check = pods->check;

    while (check->tree.err == ERR_OK && (pods->pod = view_list_next(list)) != NULL) {
        const struct object_key namespace =
            lookup_cluster_key(KIND_NAMESPACE, lookup_key(pods->pod).namespace);
        const struct check_note *note = check_find(check, &namespace);
        struct object_key top;

        if ((!note->has_restored &&
                !(asks_for_state(check) && (note->has_scope || check->scope->kind == NULL))) ||
            object_peek_has(pods->pod, "metadata", "deletionTimestamp")) {
            continue;
        }
        pods->top = rollback_owner_top(view, pods->pod);
        top = lookup_key(pods->top);
        pods->top_kind = object_doc_kind(&top);
        if (pods->top_kind != NULL && !text_is(top.group, "batch")) {
            arena_reset(&check->scratch);
            return true;
        }
    }
    return false;
}

static void find_replaced(struct pods *pods)
{
    struct check *check = pods->check;
    struct view_list list;

    for (lookup_list_all(&list, check->end, KIND_POD); next_pod(pods, &list, check->end);) {
        const struct object_key key = lookup_key(pods->pod);
        const struct object *now = view_get(check->source->now, &key);

        /* The simulation invents the status of a pod that it changes. */
        pods->pod = check_is_same(now, pods->pod) ? now : pods->pod;
        if (object_revision(pods->pod) > view_stat(check->source->then)->revision) {
            pods->doc = check_open(check, builtin_kind(KIND_POD), pods->pod);
            check_visit_containers(pods, add_replaced);
        }
    }
}

/* The creation of the target's oldest pod. It is the same for each attempt of a request. */
static uint64_t find_earliest(const struct view *then)
{
    uint64_t earliest = view_stat(then)->revision;
    const struct object *pod;
    struct view_list list;

    for (lookup_list_all(&list, then, KIND_POD); (pod = view_list_next(&list)) != NULL;) {
        const uint64_t created = object_created_revision(pod);

        earliest = created < earliest ? created : earliest;
    }
    return earliest;
}

/* -- Lines ------------------------------------------------------------------------------------- */

#define WHY(...) text_format(&check->scratch, __VA_ARGS__)

/* Several containers of a workload may have the same reason. */
static void add_once(struct starts *starts, struct rollback_consequence line)
{
    struct check *check = starts->pods.check;
    const struct bytes name = WHY("%.*s/%s/%.*s/%.*s", TEXT_OF(line.key.namespace),
        line.kind->plural, TEXT_OF(line.key.name), TEXT_OF(line.why));

    if (map_get(&starts->reported, name) == NULL) {
        put(check, &starts->reported, name, starts);
        check_add_line(check, line);
    }
}

static void report(struct starts *starts, const struct input *input)
{
    struct check *check = starts->pods.check;
    const struct object_key top = lookup_key(input->top), name = lookup_key(input->object);
    const struct object_key namespace = lookup_cluster_key(KIND_NAMESPACE, top.namespace);
    const struct bytes object =
        WHY("%s/%.*s", object_doc_kind(&name)->singular, TEXT_OF(name.name));
    struct rollback_consequence line = {
        .effect = ROLLBACK_WARNS, .kind = object_doc_kind(&top), .key = top};
    struct bytes scope = WHY("%s/%.*s %.*s -n %.*s", line.kind->singular, TEXT_OF(top.name),
        TEXT_OF(object), TEXT_OF(top.namespace));

    if (input->unknown != NULL) {
        line.why = WHY("not checked whether its containers had started with older values of %.*s "
                       "than the target has, because %s",
            TEXT_OF(object), input->unknown);
        add_once(starts, line);
        return;
    }
    if (asks_for_state(check) && check->options->restarts) {
        line.effect = ROLLBACK_KEEPS;
        line.keep = ROLLBACK_KEEP_UNMET;
    }
    if (asks_for_state(check) && check->source->filter == NULL &&
        check_find(check, &namespace)->scope != NULL) {
        scope = WHY("ns/%.*s", TEXT_OF(top.namespace));
    }
    line.why = WHY("its containers at the target had started before revision %llu changed the key "
                   "%.*s of %.*s, and newer ones start with that change; to undo it too, run: "
                   "reckon rollback %.*s --to %llu",
        (unsigned long long)input->edit, TEXT_OF(input->key), TEXT_OF(object), TEXT_OF(scope),
        (unsigned long long)input->edit - 1);
    add_once(starts, line);
}

void check_starts(struct check *check)
{
    AUTO(starts_deinit) struct starts starts = {.pods.check = check};
    const struct view *then = check->source->then;
    struct rollback_history *history = check->source->history;
    struct pods *pods = &starts.pods;
    struct view_list list;

    check_init_map(check, &starts.replaced);
    check_init_map(check, &starts.by_name);
    check_init_map(check, &starts.reported);
    find_replaced(pods);
    if (starts.replaced.count == 0) {
        return;
    }
    history->earliest = history->earliest > 0 ? history->earliest : find_earliest(then);
    for (lookup_list_all(&list, then, KIND_POD); next_pod(pods, &list, then);) {
        if (map_get(&starts.replaced, name_workload(pods)) != NULL && !is_outdated(pods)) {
            pods->doc = check_open(check, builtin_kind(KIND_POD), pods->pod);
            check_visit_containers(pods, compare_container);
        }
    }
    for (const struct input *input = starts.inputs; input != NULL; input = input->next) {
        if (!input->is_same && !history->is_awaited && check->tree.err == ERR_OK) {
            report(&starts, input);
            arena_reset(&check->scratch);
        }
    }
}
