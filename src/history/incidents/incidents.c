/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/incidents.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "history/incidents/incidents_impl.h"
#include "state/object_peek.h"

static void search_deinit(struct incident_search *search)
{
    size_t count;
    struct incident **list = incidents_list(search, &count);

    for (size_t i = 0; i < count; i++) {
        object_release(&list[i]->latest);
    }
    buffer_deinit(&search->list);
    arena_deinit(&search->scratch);
}

/* -- Analysis ---------------------------------------------------------------------------------- */

static void analysis_deinit(struct incident_analysis *analysis)
{
    view_release(&analysis->state);
    object_release(&analysis->pod);
    arena_deinit(&analysis->arena);
}

static struct incident_analysis analysis_of(
    struct incident_search *search, struct incident *incident)
{
    struct object_key key = {0};

    incidents_fail(search, object_key_decode(incident->key, &key));
    return (struct incident_analysis){.search = search,
        .incident = incident,
        .arena.size_max = INCIDENTS_SCRATCH_MAX,
        .namespace = key.namespace,
        .seen = incident->onset,
        .report = incident->report,
        .nodes = doc_object()};
}

static void analyse_workload(struct incident_search *search, struct incident *incident)
{
    AUTO(analysis_deinit) struct incident_analysis analysis = analysis_of(search, incident);
    enum symptom symptom;

    incidents_gather(&analysis);
    symptom = analysis.report.symptom;
    if (analysis.state != NULL) {
        incidents_examine_template(&analysis);
        if (symptom == SYMPTOM_CREATE_FAILED) {
            incidents_examine_admission(&analysis);
        } else {
            incidents_examine_config(&analysis);
        }
        if (symptom == SYMPTOM_UNAVAILABLE || symptom == SYMPTOM_ROLLOUT_STUCK ||
            symptom == SYMPTOM_UNSCHEDULABLE) {
            incidents_examine_nodes(&analysis);
        }
        if (symptom == SYMPTOM_UNAVAILABLE &&
            (analysis.count == 0 || analysis.candidates[0].weight == WEIGHT_RELATED)) {
            incidents_examine_evictions(&analysis);
        }
    }
    incidents_conclude(&analysis);
}

static void analyse_service(struct incident_search *search, struct incident *incident)
{
    AUTO(analysis_deinit) struct incident_analysis analysis = analysis_of(search, incident);
    struct incident *behind = incidents_examine_service(&analysis);

    if (behind == NULL) {
        incidents_conclude(&analysis);
        return;
    }
    if (behind->finding.type == DOC_NULL) {
        analyse_workload(search, behind);
    }
    incident->finding = tree_shallow(&search->tree, &behind->finding);
    if (incidents_may_read(search, behind->workload, behind->onset.revision)) {
        tree_set(&search->tree, &incident->finding, "through",
            query_object(search->query, &search->tree, behind->workload));
    }
}

/* -- The result -------------------------------------------------------------------------------- */

static struct doc describe_time(struct tree *tree, uint64_t revision, uint64_t time_ms)
{
    char text[TIMESTAMP_SIZE + 1];
    struct doc doc = doc_object();

    timestamp_write(time_ms < TIMESTAMP_MS_MAX ? time_ms : TIMESTAMP_MS_MAX, text);
    tree_set(tree, &doc, "revision", doc_uint(revision));
    tree_set(tree, &doc, "time", tree_copy_text(tree, bytes_of_string(text)));
    return doc;
}

static struct doc describe(struct incident_search *search, const struct incident *incident)
{
    struct tree *tree = &search->tree;
    struct doc item = doc_object();
    struct object_key key;

    tree_set(tree, &item, "workload", query_object(search->query, tree, incident->workload));
    tree_set(tree, &item, "symptom", doc_text(symptom_name(incident->report.symptom)));
    tree_set_some(tree, &item, "message", incident->report.message);
    if (incident->template.size > 0 && object_key_decode(incident->key, &key) == ERR_OK) {
        tree_set(tree, &item, "pod", doc_string(key.name));
    }
    tree_set(tree, &item, "start",
        describe_time(tree, incident->start.revision, incident->start.time_ms));
    if (incident->end.revision != 0) {
        tree_set(
            tree, &item, "end", describe_time(tree, incident->end.revision, incident->end.time_ms));
    }
    for (uint32_t i = 0; i < tree_count(&incident->finding); i++) {
        const struct doc_member *member = &incident->finding.members[i];

        tree_set_bytes(tree, &item, doc_key(member), member->value);
    }
    return item;
}

static bool is_wanted(const struct incident_search *search, const struct incident *incident)
{
    const struct incidents_request *request = search->request;

    return !incident->is_dropped &&
           (incident->end.revision == 0 || incident->end.revision > request->from.revision) &&
           past_scope_has(&request->scope, incident->workload) &&
           incidents_may_read(search, incident->workload, incident->onset.revision);
}

static void add_items(struct incident_search *search, struct doc *answer)
{
    size_t count;
    struct incident **list = incidents_list(search, &count);
    struct doc items = doc_array();

    for (size_t i = 0; i < count && search->tree.err == ERR_OK; i++) {
        if (!is_wanted(search, list[i])) {
            continue;
        }
        if (items.count >= search->request->count_max && list[i]->end.revision != 0) {
            tree_set(&search->tree, answer, "more", doc_bool(true));
            continue;
        }
        if (items.count >= INCIDENTS_MAX) {
            list[i]->finding = doc_object();
            tree_set(&search->tree, &list[i]->finding, "explanation",
                tree_format(&search->tree, "not analysed: there are more than %u newer incidents",
                    INCIDENTS_MAX));
        } else if (list[i]->report.symptom == SYMPTOM_NO_ENDPOINTS) {
            analyse_service(search, list[i]);
        } else if (list[i]->finding.type == DOC_NULL) {
            analyse_workload(search, list[i]);
        }
        if (!list[i]->is_dropped) {
            tree_append(&search->tree, &items, describe(search, list[i]));
        }
    }
    tree_set(&search->tree, answer, "items", items);
}

static void add_workloads(struct incident_search *search, enum builtin kind, struct doc *workloads)
{
    const struct incidents_request *request = search->request;
    const struct schema_kind *schema = builtin_kind(kind);
    const struct view *state = request->state;
    AUTO(view_release) struct view *read = NULL;
    const struct object *object;
    struct object_key_range range;
    struct view_list list;

    if (object_key_range_of(bytes_of_string(schema->stored_group), bytes_of_string(schema->plural),
            request->namespace, &range) != ERR_OK) {
        return;
    }
    if (state == NULL) {
        read = incidents_state(search, &(struct past_scope){.range = &range}, request->to.revision);
        state = read;
    }
    if (state == NULL || view_list_init(&list, state, &range, bytes_of(NULL, 0), 0) != ERR_OK) {
        return;
    }
    while ((object = view_list_next(&list)) != NULL) {
        struct bytes key = object_key_encoded(object);
        struct doc item;

        if (past_scope_has(&request->scope, key) &&
            incidents_may_read(search, key, object_revision(object))) {
            item = query_object(search->query, &search->tree, key);
            tree_set(&search->tree, &item, "created",
                tree_copy_text(
                    &search->tree, object_peek_text(object, "metadata", "creationTimestamp")));
            tree_append(&search->tree, workloads, item);
        }
    }
}

enum err incidents_find(const struct history_query *history_query,
    const struct incidents_request *request, struct arena *arena, struct doc *out_answer,
    struct error *error)
{
    static const enum builtin kinds[] = {
        KIND_DEPLOYMENT, KIND_STATEFUL_SET, KIND_DAEMON_SET, KIND_JOB, KIND_SERVICE};
    AUTO(search_deinit)
    struct incident_search search = {.query = history_query,
        .request = request,
        .scratch.size_max = INCIDENTS_SCRATCH_MAX,
        .list.size_max = INCIDENTS_INTERVALS_MAX * sizeof(struct incident *)};
    struct tree *tree = &search.tree;
    struct doc answer = doc_object(), workloads = doc_array();

    tree_init(tree, arena);
    incidents_fail(&search, past_oldest(history_query->log, &search.oldest));
    incidents_scan(&search);
    if (tree->err == ERR_TOO_MANY) {
        return error_set(error, ERR_TOO_MANY,
            "more than %u objects were unhealthy: choose a namespace or a shorter period",
            INCIDENTS_INTERVALS_MAX);
    }
    incidents_merge(&search);
    tree_set(
        tree, &answer, "from", describe_time(tree, request->from.revision, request->from.time_ms));
    tree_set(tree, &answer, "to", describe_time(tree, request->to.revision, request->to.time_ms));
    add_items(&search, &answer);
    if (request->lists_workloads) {
        for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
            add_workloads(&search, kinds[i], &workloads);
        }
        tree_set(tree, &answer, "workloads", workloads);
    }
    if (tree->err == ERR_OK) {
        *out_answer = answer;
    }
    return tree->err;
}
