/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/incidents.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "history/coverage/coverage.h"
#include "history/incidents/reads/node_changes.h"
#include "history/incidents/result/incidents_result.h"
#include "history/incidents/symptoms/incidents_paths.h"
#include "history/rollback/execution/rollback_health.h"
#include "schema/history/history_field.h"
#include "state/mirror.h"
#include "state/object_peek.h"

static void search_deinit(struct incident_search *search)
{
    incidents_release(&search->list);
    incidents_release(&search->others);
    incidents_nodes_deinit(search);
    incidents_tail_deinit(search);
    release_finder_deinit(&search->finder);
    map_deinit(&search->workloads);
    map_deinit(&search->mentions);
    rbac_destroy(&search->rbac);
    view_release(&search->roles);
    arena_deinit(&search->scratch);
}

static void add_health(
    struct incident_search *search, const struct object *object, struct doc *item)
{
    struct bytes why;

    arena_reset(&search->scratch);
    if (rollback_health_of(object, &search->scratch, &why) != ROLLBACK_HEALTHY) {
        SET_FIELD(
            &search->tree, item, IncidentWorkload.problem, tree_copy_text(&search->tree, why));
    }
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
            SET_FIELD(&search->tree, &item, IncidentWorkload.created,
                tree_copy_text(
                    &search->tree, object_peek_text(object, "metadata", "creationTimestamp")));
            if (request->lists_health && rollback_health_applies(schema)) {
                add_health(search, object, &item);
            }
            tree_append(&search->tree, workloads, item);
        }
    }
}

/* One statement names all limits. It follows that of the list's own limit. */
static void add_limits(struct incident_search *search)
{
    struct bytes text = bytes_of_string("not examined, because of a limit");

    FOR_EACH (limit, &search->limits) {
        text = text_format(search->tree.arena, "%.*s%s%.*s", TEXT_OF(text),
            INDEX_OF(limit) == 0 ? ": " : "; ", TEXT_OF(doc_bytes(limit)));
    }
    if (search->limits.count > 0) {
        coverage_add(search->query->coverage, COVERAGE_LIMIT, text);
    }
}

enum err incidents_find(const struct history_query *history_query,
    const struct incidents_request *request, struct arena *arena, struct doc *out_result,
    struct error *error)
{
    static const enum builtin kinds[] = {
        KIND_DEPLOYMENT, KIND_STATEFUL_SET, KIND_DAEMON_SET, KIND_JOB, KIND_SERVICE};
    AUTO(search_deinit)
    struct incident_search search = {.query = history_query,
        .request = request,
        .finder.query = history_query,
        .scratch.size_max = INCIDENTS_SCRATCH_MAX,
        .scanned = doc_array(),
        .limits = doc_array(),
        .callees = doc_object(),
        .others.size_max = INCIDENTS_INTERVALS_MAX * sizeof(struct incident *),
        .list.size_max = INCIDENTS_INTERVALS_MAX * sizeof(struct incident *)};
    struct tree *tree = &search.tree;
    struct doc answer = doc_object(), workloads = doc_array();

    tree_init(tree, arena);
    incidents_fail(&search, past_oldest(history_query->log, &search.oldest));
    incidents_tail_init(&search);
    TRY(tree->err);
    incidents_collect(&search);
    incidents_scan_volumes(&search);
    if (!incidents_scan_paths(&search)) {
        SET_FIELD(tree, &answer, IncidentsResult.incomplete, doc_bool(true));
    }
    if (tree->err == ERR_TOO_MANY) {
        return error_set(error, ERR_TOO_MANY,
            "more than %u objects were unhealthy: choose a namespace or a shorter period",
            INCIDENTS_INTERVALS_MAX);
    }
    SET_FIELD(tree, &answer, IncidentsResult.from,
        incidents_describe_time(tree, request->from.revision, request->from.time_ms));
    SET_FIELD(tree, &answer, IncidentsResult.to,
        incidents_describe_time(tree, request->to.revision, request->to.time_ms));
    if (history_query->types != NULL && view_is_mirror(history_query->types)) {
        SET_FIELD(tree, &answer, IncidentsResult.mirror, doc_bool(true));
    }
    incidents_report(&search, &answer);
    add_limits(&search);
    incidents_describe_access(&search, &answer);
    coverage_add_all(history_query->coverage, GET(&answer, IncidentsResult.notChecked));
    CHECK(search.depth == 0);
    if (request->lists_workloads || request->lists_health) {
        for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
            add_workloads(&search, kinds[i], &workloads);
        }
        SET_FIELD(tree, &answer, IncidentsResult.workloads, workloads);
    }
    if (tree->err == ERR_OK) {
        *out_result = answer;
    }
    return tree->err;
}
