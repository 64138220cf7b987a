/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and indexes the objects of one state for the checks. */
#include "history/breakage/breakage_impl.h"

#include "base/auto.h"
#include "base/base64.h"
#include "controllers/lookup/lookup_view.h"
#include "history/objects/object_text.h"
#include "history/objects/symptom.h"
#include "schema/label_selector.h"

enum { SUBJECT_FINDINGS_MAX = 256, ADDRESS_TRIES = 16 };

void *breakage_alloc(struct breakage *breakage, size_t size)
{
    void *memory = arena_alloc(&breakage->arena, size);

    if (memory == NULL) {
        breakage->tree.err = ERR_TOO_BIG;
        return NULL;
    }
    return memset(memory, 0, size);
}

struct bytes breakage_keep(struct breakage *breakage, struct bytes text)
{
    void *copy = text.size == 0 ? NULL : breakage_alloc(breakage, text.size);

    return copy == NULL ? BREAKAGE_NO_TEXT
                        : bytes_of(memcpy(copy, text.base, text.size), text.size);
}

void breakage_put(struct breakage *breakage, struct map *map, struct bytes key, void *value)
{
    if (breakage->tree.err == ERR_OK) {
        breakage->tree.err = map_set(map, key, value);
    }
}

/* -- Objects ----------------------------------------------------------------------------------- */

struct bytes breakage_key(
    struct breakage_state *state, enum builtin kind, struct bytes namespace, struct bytes name)
{
    return name.size == 0 ? name : objects_key(kind, namespace, name, &state->breakage->scratch);
}

const char *breakage_name(struct breakage_state *state, struct bytes key)
{
    struct object_key parts = objects_parts(key);
    enum builtin kind = key.size == 0 ? KIND_NONE : objects_kind(key);
    bool is_foreign =
        parts.namespace.size > 0 &&
        !bytes_are_equal(parts.namespace, objects_parts(state->breakage->subject).namespace);
    struct bytes type =
        kind == KIND_NONE ? parts.resource : bytes_of_string(builtin_kind(kind)->singular);
    struct bytes name = text_format(&state->breakage->scratch, "%.*s/%.*s%s%.*s", TEXT_OF(type),
        TEXT_OF(parts.name), is_foreign ? " -n " : "",
        TEXT_OF(is_foreign ? parts.namespace : bytes_of_string("")));

    return name.size > 0 ? (const char *)name.base : "";
}

struct doc breakage_peek(struct breakage_state *state, const struct object *object,
    const char *first, const char *second)
{
    return symptom_peek(object, first, second, &state->breakage->scratch);
}

static bool is_terminating(const struct object *object)
{
    return object != NULL && object_peek_has(object, "metadata", "deletionTimestamp");
}

static const struct object *find_namespace(struct breakage_state *state, struct bytes name)
{
    const struct object_key key = {.resource = bytes_of_string("namespaces"), .name = name};

    return name.size == 0 ? NULL : view_get(state->view, &key);
}

const struct object *breakage_get(struct breakage_state *state, struct bytes key)
{
    const struct object *object = key.size == 0 ? NULL : object_map_get(view_map(state->view), key);

    return object == NULL || is_terminating(object) ||
                   is_terminating(find_namespace(state, objects_parts(key).namespace))
               ? NULL
               : object;
}

bool breakage_existed(struct breakage_state *state, struct bytes key)
{
    return key.size > 0 && (state->breakage->request.before == NULL ||
                               breakage_get(&state->breakage->before, key) != NULL);
}

bool breakage_differs(
    const struct breakage *breakage, struct bytes key, const char *first, const char *second)
{
    const struct object *before = object_map_get(view_map(breakage->before.view), key);
    const struct object *after = object_map_get(view_map(breakage->after.view), key);

    return before == NULL || after == NULL ||
           (before != after && !bytes_are_equal(object_peek_value(before, first, second),
                                   object_peek_value(after, first, second)));
}

struct doc breakage_values(struct breakage_state *state, struct bytes key)
{
    const struct secret_decrypter *decrypter = &state->breakage->request.decrypter;
    const struct object *object = breakage_get(state, key);
    struct tree tree = {.arena = &state->breakage->scratch};
    struct doc doc = objects_doc(object, tree.arena), values = doc_object();
    const struct doc *data;

    if (object == NULL ||
        (secret_is_in_object(builtin_kind(objects_kind(key)), object) && decrypter->open != NULL &&
            decrypter->open(decrypter->data, state->view, object_uid(object), tree.arena, &doc) !=
                ERR_OK)) {
        return values;
    }
    data = GET(&doc, ConfigMap.data);
    if (data != NULL && data->type == DOC_OBJECT) {
        values = tree_shallow(&tree, data);
    }
    for (uint32_t i = 0; i < tree_count(&values); i++) {
        AUTO(buffer_deinit) struct buffer plain = {.size_max = OBJECT_BODY_MAX};
        struct doc *value = &values.members[i].value;

        if (value->type == DOC_STRING && objects_kind(key) == KIND_SECRET &&
            base64_decode(doc_bytes(value), &plain) == ERR_OK) {
            *value = tree_copy_text(&tree, buffer_bytes(&plain));
        }
        *value = value->type == DOC_STRING ? *value : doc_text("");
    }
    return values;
}

void breakage_seek(struct objects_cursor *cursor, const struct view *view, struct object_key where)
{
    if (object_key_range_of(where.group, where.resource, where.namespace, &cursor->range) !=
        ERR_OK) {
        cursor->range = (struct object_key_range){0};
    }
    object_map_seek(&cursor->cursor, view_map(view), object_key_bytes_of(&cursor->range.begin));
}

const struct rbac *breakage_rbac(struct breakage_state *state)
{
    struct breakage *breakage = state->breakage;

    if (state->rbac == NULL && breakage->tree.err == ERR_OK) {
        state->rbac = rbac_create();
        breakage->tree.err = state->rbac == NULL
                                 ? ERR_NO_MEMORY
                                 : view_rbac_compile(state->view, &breakage->arena, state->rbac);
    }
    return breakage->tree.err == ERR_OK ? state->rbac : NULL;
}

bool breakage_has_plugin_policies(struct breakage_state *state, struct bytes namespace)
{
    static const char *const plugins[][3] = {
        {"cilium.io", "ciliumnetworkpolicies", "ciliumclusterwidenetworkpolicies"},
        {"crd.projectcalico.org", "networkpolicies", "globalnetworkpolicies"}};

    for (size_t i = 0; i < sizeof plugins / sizeof plugins[0]; i++) {
        struct object_key where = object_key_of(plugins[i][0], plugins[i][1], "", "");
        struct objects_cursor local, global;

        where.namespace = namespace;
        breakage_seek(&local, state->view, where);
        breakage_seek(&global, state->view, object_key_of(plugins[i][0], plugins[i][2], "", ""));
        if (objects_next(&local) != NULL || objects_next(&global) != NULL) {
            return true;
        }
    }
    return false;
}

/* -- Workloads --------------------------------------------------------------------------------- */

static struct breakage_namespace *load_namespace(struct breakage_state *state, struct bytes name)
{
    struct breakage *breakage = state->breakage;
    struct breakage_namespace *namespace = map_get(&state->namespaces, name);
    struct objects_cursor cursor;
    const struct object *pod;

    if (namespace != NULL) {
        return namespace;
    }
    namespace = breakage_alloc(breakage, sizeof *namespace);
    if (namespace == NULL) {
        return NULL;
    }
    name = breakage_keep(breakage, name);
    namespace->network = objects_network_of(view_map(state->view), name, &breakage->tree);
    objects_seek(&cursor, view_map(breakage->before.view), KIND_POD, name);
    for (int i = 0;
         i < ADDRESS_TRIES && namespace->address.size == 0 && (pod = objects_next(&cursor)) != NULL;
         i++) {
        if (!object_peek_has(pod, "spec", "hostNetwork")) {
            namespace->address = object_peek_text(pod, "status", "podIP");
        }
    }
    breakage_put(breakage, &state->namespaces, name, namespace);
    return namespace;
}

bool breakage_has_workload_owner(const struct object *object)
{
    static const char *const builtin[] = {"apps/v1", "batch/v1", "v1", NULL};
    struct object_owner owner;

    return object_peek_controller(object, &owner) && schema_list_has(builtin, owner.version) &&
           !text_is(owner.kind, "Node");
}

static bool is_active(struct breakage_state *state, const struct object *object, enum builtin kind)
{
    struct doc suspend;

    if (breakage_has_workload_owner(object)) {
        return false;
    }
    if (kind == KIND_POD) {
        return !lookup_is_finished(object);
    }
    if (kind != KIND_JOB && kind != KIND_CRON_JOB) {
        return kind == KIND_DAEMON_SET || object_peek_int(object, "spec", "replicas") > 0;
    }
    suspend = breakage_peek(state, object, "spec", "suspend");
    return !(suspend.type == DOC_BOOL && suspend.boolean) &&
           !object_peek_has(object, "status", "completionTime") &&
           symptom_read(object, &state->breakage->scratch).symptom == SYMPTOM_NONE;
}

const struct breakage_workload *breakage_workload(struct breakage_state *state, struct bytes key)
{
    struct breakage *breakage = state->breakage;
    struct breakage_workload *workload = map_get(&state->workloads, key);
    const struct object *object = workload == NULL ? breakage_get(state, key) : NULL;
    enum builtin kind = object == NULL ? KIND_NONE : objects_kind(key);
    const struct breakage_namespace *namespace;
    struct doc doc;

    if (object == NULL || !is_active(state, object, kind)) {
        return workload;
    }
    namespace = load_namespace(state, objects_parts(key).namespace);
    workload = breakage_alloc(breakage, sizeof *workload);
    if (namespace == NULL || workload == NULL) {
        return NULL;
    }
    doc = kind == KIND_POD
              ? objects_doc(object, &breakage->arena)
              : symptom_peek(object, "spec", kind == KIND_CRON_JOB ? "jobTemplate" : "template",
                    &breakage->arena);
    if (kind == KIND_CRON_JOB) {
        doc = tree_shallow(&breakage->tree, GET(&doc, Workload.spec.template));
    }
    *workload = (struct breakage_workload){.object = object,
        .kind = kind,
        .template = doc,
        .pod = {.namespace = &namespace->network,
            .address = namespace->address,
            .labels = tree_shallow(&breakage->tree, GET(&doc, PodTemplateSpec.metadata.labels)),
            .spec = tree_shallow(&breakage->tree, GET(&doc, PodTemplateSpec.spec))}};
    breakage_put(breakage, &state->workloads, object_key_encoded(object), workload);
    return workload;
}

static struct breakage_list *prepend(
    struct arena *arena, const struct breakage_workload *workload, const struct breakage_list *rest)
{
    struct breakage_list *list = arena_alloc(arena, sizeof *list);

    if (list != NULL) {
        *list = (struct breakage_list){workload, rest != NULL ? rest->count + 1 : 1, rest};
    }
    return list;
}

static struct bytes label_name(
    struct bytes namespace, const struct doc_member *label, struct arena *arena)
{
    return text_format(arena, "%.*s %.*s=%.*s", TEXT_OF(namespace), TEXT_OF(doc_key(label)),
        TEXT_OF(object_text_of(&label->value, arena)));
}

static void index_labels(struct breakage_state *state, const struct breakage_workload *workload)
{
    struct arena *arena = &state->breakage->arena;

    for (uint32_t i = 0; i < tree_count(&workload->pod.labels); i++) {
        struct bytes name =
            label_name(workload->pod.namespace->name, &workload->pod.labels.members[i], arena);
        struct breakage_list *list = prepend(arena, workload, map_get(&state->labels, name));

        if (list != NULL) {
            breakage_put(state->breakage, &state->labels, name, list);
        }
    }
}

const struct breakage_list *breakage_workloads(struct breakage_state *state, struct bytes namespace)
{
    static const enum builtin kinds[] = {KIND_POD, KIND_JOB, KIND_CRON_JOB,
        KIND_REPLICATION_CONTROLLER, KIND_REPLICA_SET, KIND_DAEMON_SET, KIND_STATEFUL_SET,
        KIND_DEPLOYMENT};
    struct breakage_namespace *loaded =
        namespace.size == 0 ? NULL : load_namespace(state, namespace);

    if (loaded == NULL) {
        return NULL;
    }
    for (size_t i = 0; !loaded->has_workloads && i < sizeof kinds / sizeof kinds[0]; i++) {
        struct objects_cursor cursor;
        const struct object *object;

        objects_seek(&cursor, view_map(state->view), kinds[i], namespace);
        while ((object = objects_next(&cursor)) != NULL) {
            const struct breakage_workload *workload =
                breakage_has_workload_owner(object)
                    ? NULL
                    : breakage_workload(state, object_key_encoded(object));

            if (workload != NULL) {
                loaded->workloads = prepend(&state->breakage->arena, workload, loaded->workloads);
                index_labels(state, workload);
            }
        }
    }
    loaded->has_workloads = true;
    return loaded->workloads;
}

static void index_pod_labels(struct breakage *breakage, struct bytes namespace)
{
    struct objects_cursor cursor;
    const struct object *pod;

    objects_seek(&cursor, view_map(breakage->before.view), KIND_POD, namespace);
    while ((pod = objects_next(&cursor)) != NULL) {
        struct arena_mark mark = arena_mark(&breakage->scratch);
        struct doc labels = symptom_peek(pod, "metadata", "labels", &breakage->scratch);

        for (uint32_t i = 0; labels.type == DOC_OBJECT && i < labels.count; i++) {
            struct bytes name = label_name(namespace, &labels.members[i], &breakage->scratch);

            if (map_get(&breakage->pod_labels, name) == NULL) {
                breakage_put(
                    breakage, &breakage->pod_labels, breakage_keep(breakage, name), breakage);
            }
        }
        arena_release(&breakage->scratch, mark);
    }
}

/* False if no pod has one of the labels. The index pays only if many Services have no workload. */
static bool may_match_pod(
    struct breakage *breakage, struct bytes namespace, const struct doc *labels)
{
    enum { UNINDEXED_SCANS = 8 };
    struct breakage_namespace *loaded = load_namespace(&breakage->after, namespace);

    if (loaded == NULL || ++loaded->pod_scans < UNINDEXED_SCANS) {
        return true;
    }
    if (loaded->pod_scans == UNINDEXED_SCANS) {
        index_pod_labels(breakage, namespace);
    }
    for (uint32_t i = 0; i < labels->count; i++) {
        if (map_get(&breakage->pod_labels,
                label_name(namespace, &labels->members[i], &breakage->scratch)) == NULL) {
            return false;
        }
    }
    return true;
}

/* Controllers and operators give pods labels that their template lacks, such as role=primary. */
static const struct breakage_list *select_by_pod(
    struct breakage_state *state, struct bytes namespace, const struct label_selector *selector)
{
    struct breakage *breakage = state->breakage;
    struct objects_cursor cursor;
    const struct object *pod;

    objects_seek(&cursor, view_map(breakage->before.view), KIND_POD, namespace);
    while ((pod = objects_next(&cursor)) != NULL) {
        struct bytes key;
        const struct breakage_workload *then, *now;

        if (!label_selector_matches_packed(
                selector, object_peek_value(pod, "metadata", "labels"))) {
            continue;
        }
        key = objects_workload(pod, &breakage->scratch);
        then = breakage_workload(&breakage->before, key);
        now = breakage_workload(state, key);
        if (then != NULL && now != NULL && !label_selector_matches(selector, &then->pod.labels)) {
            return prepend(&breakage->scratch, now, NULL);
        }
    }
    return NULL;
}

const struct breakage_list *breakage_backends(
    struct breakage_state *state, const struct object *service)
{
    struct arena *scratch = &state->breakage->scratch;
    struct doc labels = breakage_peek(state, service, "spec", "selector");
    const struct breakage_list *fewest, *selected = NULL;
    struct label_selector selector;
    struct bytes namespace;

    if (tree_count(&labels) == 0 ||
        label_selector_read_map(&labels, scratch, &selector) != ERR_OK) {
        return NULL;
    }
    namespace = objects_parts(object_key_encoded(service)).namespace;
    fewest = breakage_workloads(state, namespace);
    for (uint32_t i = 0; i < labels.count && fewest != NULL; i++) {
        const struct breakage_list *list =
            map_get(&state->labels, label_name(namespace, &labels.members[i], scratch));

        fewest = list == NULL || list->count < fewest->count ? list : fewest;
    }
    for (; fewest != NULL; fewest = fewest->next) {
        if (fewest->workload->kind != KIND_CRON_JOB &&
            label_selector_matches(&selector, &fewest->workload->pod.labels)) {
            selected = prepend(scratch, fewest->workload, selected);
        }
    }
    return selected != NULL || !may_match_pod(state->breakage, namespace, &labels)
               ? selected
               : select_by_pod(state, namespace, &selector);
}

/* -- Findings ---------------------------------------------------------------------------------- */

bool breakage_is_check(const struct breakage_finding *finding, const char *check)
{
    return strcmp(finding->check, check) == 0;
}

bool breakage_is_same(const struct breakage_finding *a, const struct breakage_finding *b)
{
    return strcmp(a->check, b->check) == 0 && bytes_are_equal(a->target, b->target) &&
           bytes_are_equal(a->detail, b->detail);
}

void breakage_note_limit(struct breakage *breakage, const char *what)
{
    const struct doc text = doc_text(what);

    if (!tree_has(&breakage->limits, &text)) {
        tree_append(&breakage->tree, &breakage->limits, text);
    }
}

bool breakage_is_at_limit(struct breakage *breakage, bool is_reached, const char *what)
{
    if (is_reached) {
        breakage_note_limit(breakage, what);
        breakage->is_cut |=
            map_get(&breakage->touched, objects_parts(breakage->subject).namespace) != NULL;
    }
    return is_reached;
}

bool breakage_cut(struct breakage *breakage, bool is_reached, const char *what)
{
    breakage->is_cut |= is_reached;
    return breakage_is_at_limit(breakage, is_reached, what);
}

void breakage_report(
    struct breakage_state *state, struct breakage_finding finding, const char *format, ...)
{
    struct breakage *breakage = state->breakage;
    struct breakage_finding **link = &state->found;
    va_list arguments;
    enum err err;

    if (finding.is_uncertain && !breakage->request.is_dry_run) {
        return;
    }
    for (; *link != NULL; link = &(*link)->next) {
        if (breakage_is_same(*link, &finding) && (finding.is_uncertain || !(*link)->is_uncertain)) {
            return;
        }
    }
    va_start(arguments, format);
    err = text_vformat(&breakage->scratch, &finding.why, format, arguments);
    va_end(arguments);
    if (err == ERR_OK && state->found_count++ < SUBJECT_FINDINGS_MAX) {
        *link = arena_alloc(&breakage->scratch, sizeof finding);
    }
    if (breakage_cut(breakage, *link == NULL, "findings of one object beyond 256")) {
        return;
    }
    finding.subject = breakage->subject;
    **link = finding;
}

void breakage_check_readable(struct breakage_state *state, struct bytes key, struct bytes part)
{
    struct breakage *breakage = state->breakage;
    const char *name;

    if (!breakage->request.is_dry_run || key.size == 0 ||
        breakage_get(&breakage->before, breakage->subject) ==
            breakage_get(&breakage->after, breakage->subject) ||
        breakage->request.may_read_keys(breakage->request.data, key)) {
        return;
    }
    name = breakage_name(state, key);
    breakage_report(state,
        (struct breakage_finding){.check = BREAKAGE_UNREADABLE_CHECK,
            .detail = text_format(
                &breakage->scratch, "%s%s%.*s", name, part.size > 0 ? "/" : "", TEXT_OF(part)),
            .is_latent = true,
            .is_uncertain = true},
        "it refers to %s, which you may not get", name);
}
