/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_worker_impl.h"

#include <stdio.h>

#include "agent/pod_status.h"
#include "base/auto.h"
#include "base/backoff.h"
#include "base/text.h"
#include "base/trace.h"

enum { RETRY_FIRST_MS = 200, RETRY_MAX_MS = 10000, WATCH_LAG_MS = 10000, PATH_SIZE = 1024 };

static void make_path(const struct pod_worker *worker, const char *subresource, char *out_path)
{
    const struct pod_spec *spec = &worker->copy->spec;

    snprintf(out_path, PATH_SIZE, "/api/v1/namespaces/%.*s/pods/%.*s%s", TEXT_OF(spec->namespace),
        TEXT_OF(spec->name), subresource);
}

/* The API refuses a write to a pod that is gone or has a successor of the same name, and the watch
 * may tell us that only afterwards. So a refusal is a fault only if it lasts. */
static enum trace_level level_of_failure(
    struct pod_worker *worker, const struct api_outcome *outcome)
{
    uint64_t now_ms = env_now_ms(worker->shared.env);

    if (outcome->code != 403 && outcome->code != 409 && outcome->code != 422) {
        return TRACE_WARNING;
    }
    if (worker->refusal_warning_ms == 0) {
        worker->refusal_warning_ms = now_ms + WATCH_LAG_MS;
    }
    return now_ms < worker->refusal_warning_ms ? TRACE_DEBUG : TRACE_WARNING;
}

static uint64_t incarnation_of(const struct pod_worker *worker)
{
    return worker->shared.incarnation == NULL ? 0 : *worker->shared.incarnation;
}

/* -- Forgetting -------------------------------------------------------------------------------- */

static void on_forgotten(void *data, const struct api_outcome *outcome)
{
    struct pod_worker *worker = data;

    worker->forget_request = NULL;
    if (outcome->result == ERR_CONFLICT && worker->may_be_undeleted) {
        pod_worker_wake(worker);
        return; /* The watch tells what the restored Pod is. */
    }
    pod_worker_step(
        worker, &(struct pod_input){.kind = POD_INPUT_FORGOTTEN, .err = outcome->result});
    if (outcome->result == ERR_OK || outcome->result == ERR_NOT_FOUND ||
        outcome->result == ERR_CONFLICT) {
        return; /* The watch tells when it is gone. */
    }
    trace(level_of_failure(worker, outcome), "agent", "cannot delete pod %s: %s", worker->uid,
        outcome->text);
}

static void forget(struct pod_worker *worker)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc body = doc_object();
    struct doc preconditions = doc_object();
    struct error error = {.code = ERR_NO_MEMORY};
    char path[PATH_SIZE];
    struct api_ask ask = {.method = "DELETE",
        .target = path,
        .body = &body,
        .expires_on_restore = true,
        .on_answered = on_forgotten,
        .data = worker};
    struct tree tree;

    worker->is_forgetting = false;
    worker->may_be_undeleted |= incarnation_of(worker) != worker->incarnation;
    arena_init(&arena, 1 << 16);
    tree_init(&tree, &arena);
    make_path(worker, "", path);
    tree_set(&tree, &preconditions, "uid", doc_text(worker->uid));
    if (worker->may_be_undeleted) {
        tree_set(&tree, &preconditions, "resourceVersion",
            doc_string(tree_text(tree_at(&worker->copy->doc, "metadata"), "resourceVersion")));
    }
    tree_set(&tree, &body, "apiVersion", doc_text("v1"));
    tree_set(&tree, &body, "kind", doc_text("DeleteOptions"));
    tree_set(&tree, &body, "gracePeriodSeconds", doc_int(0));
    tree_set(&tree, &body, "preconditions", preconditions);
    if (tree.err != ERR_OK ||
        api_client_ask(worker->shared.client, &ask, &worker->forget_request) != ERR_OK) {
        pod_worker_fail_later(worker, POD_INPUT_FORGOTTEN, 0, &error, NULL);
    }
}

/* -- Status ------------------------------------------------------------------------------------ */

static uint64_t revision_of(const struct doc *pod)
{
    uint64_t revision = 0;

    (void)text_read_uint(tree_text(tree_at(pod, "metadata"), "resourceVersion"), &revision);
    return revision;
}

static void on_status_sent(void *data, const struct api_outcome *outcome)
{
    struct pod_worker *worker = data;

    worker->status_request = NULL;
    if (outcome->result == ERR_OK || outcome->result == ERR_NOT_FOUND) {
        worker->retry_ms = 0;
        worker->refusal_warning_ms = 0;
        worker->sent_revision = revision_of(outcome->doc);
        worker->is_status_due = true; /* Our copy may be as new already, and say something else. */
        pod_worker_wake(worker);
        return;
    }
    trace(level_of_failure(worker, outcome), "agent", "cannot update the status of pod %s: %s",
        worker->uid, outcome->text);
    if (outcome->code == 413 && worker->retry_ms == 0) {
        event_recorder_warn(worker->shared.recorder, (struct event_about){.kind = "Pod"},
            &worker->copy->doc, "FailedStatusUpdate", "with its status the pod exceeds 2 MiB");
    }
    worker->sent = doc_null();
    worker->incarnation = 0;
    worker->is_status_due = true;
    env_timer_start(worker->due,
        backoff_next(worker->shared.env, &worker->retry_ms, RETRY_FIRST_MS, RETRY_MAX_MS), 0);
    /* The status may never fit, and deleting the pod is what frees space. */
    if ((outcome->code == 507 || outcome->code == 413) && worker->is_forgetting) {
        forget(worker);
    }
}

/* Remember what was sent; it may share times with what was sent before. */
static void keep_sent(struct pod_worker *worker, const struct doc *status)
{
    struct arena arena;

    arena_init(&arena, POD_WORKER_DOC_MAX);
    if (doc_copy(status, &arena, &worker->sent) != ERR_OK) {
        worker->sent = doc_null();
    }
    arena_deinit(&worker->sent_arena);
    worker->sent_arena = arena;
}

/* What was sent, as long as it holds. Our copy of the Pod may be older: then it says nothing. */
static const struct doc *find_sent(const struct pod_worker *worker)
{
    const struct doc *pod = &worker->copy->doc;

    return worker->sent.type != DOC_OBJECT ||
                   (revision_of(pod) >= worker->sent_revision &&
                       pod_status_is_overruled(&worker->sent, tree_at(pod, "status")))
               ? NULL
               : &worker->sent;
}

static bool holds_an_exit(const struct pod_worker *worker)
{
    uint64_t now_ms = env_now_ms(worker->shared.env);

    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        if (worker->life.containers[i].held_until_ms > now_ms) {
            return worker->life.stage == POD_RUNNING;
        }
    }
    return false;
}

/* Send what differs from what was sent before, or from what the API has. */
static void send_status(struct pod_worker *worker)
{
    const struct doc *before = doc_lookup(&worker->copy->doc, "status");
    const struct doc *sent = find_sent(worker);
    uint64_t incarnation = incarnation_of(worker);
    struct pod_status_known known = {.before = before,
        .sent = sent,
        .resize = &worker->resize,
        .host_address = worker->shared.host_address,
        .host_address6 = worker->shared.host_address6,
        .wall_ms = env_wall_ms(worker->shared.env),
        .is_new_here = !worker->is_adopted,
        .has_deep_read_only =
            worker->shared.host != NULL && worker->shared.host->has_deep_read_only};
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc status, difference;
    struct doc metadata = doc_object();
    struct doc body = doc_object();
    char path[PATH_SIZE];
    struct api_ask ask = {.method = "PATCH",
        .target = path,
        .content_type = API_CLIENT_MERGE_PATCH,
        .body = &body,
        .expires_on_restore = worker->life.is_deleted,
        .on_answered = on_status_sent,
        .data = worker};
    struct tree tree;

    arena_init(&arena, POD_WORKER_DOC_MAX);
    tree_init(&tree, &arena);
    status = pod_status_make(&tree, &worker->life, &worker->copy->spec, &known);
    /* After a restore, neither our last report nor our copy of the Pod says what the API has. */
    difference = incarnation != worker->incarnation
                     ? status
                     : pod_status_difference(&tree, &status, sent != NULL ? sent : before);
    worker->is_status_due = false;
    if (tree.err != ERR_OK || difference.count == 0) {
        return;
    }
    tree_set(&tree, &metadata, "uid", doc_text(worker->uid));
    /* After an outage, a restore may have undone the deletion. The Pod must not fail then. */
    if (worker->life.is_deleted && (worker->retry_ms != 0 || incarnation != worker->incarnation)) {
        tree_set(&tree, &metadata, "resourceVersion",
            doc_string(tree_text(tree_at(&worker->copy->doc, "metadata"), "resourceVersion")));
    }
    tree_set(&tree, &body, "metadata", metadata);
    tree_set(&tree, &body, "status", difference);
    make_path(worker, "/status", path);
    if (tree.err != ERR_OK ||
        api_client_ask(worker->shared.client, &ask, &worker->status_request) != ERR_OK) {
        worker->is_status_due = true;
        env_timer_start(worker->due, RETRY_FIRST_MS, 0);
        return;
    }
    keep_sent(worker, &status);
    worker->incarnation = incarnation;
    pod_worker_hurry_probers(worker);
    if (holds_an_exit(worker)) {
        pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_REPORTED});
    }
}

/* The kubelet reports a new image only after its next relist. Clients, upstream's conformance test
 * among them, update the pod's status in that time and do not expect a conflict. */
void pod_worker_delay_report(struct pod_worker *worker, const struct doc *pod)
{
    enum { RELIST_MS = 1000 };
    const struct doc *now = tree_at(pod, "spec.containers");
    const struct doc *before = tree_at(&worker->copy->doc, "spec.containers");

    for (uint32_t i = 0; i < tree_count(now) && i < tree_count(before); i++) {
        if (!bytes_are_equal(
                tree_text(&now->elements[i], "image"), tree_text(&before->elements[i], "image"))) {
            worker->quiet_until_ms = env_now_ms(worker->shared.env) + RELIST_MS;
        }
    }
}

void pod_worker_report(struct pod_worker *worker)
{
    bool is_known = worker->is_started && !worker->life.was_over && !worker->life.is_vanished;
    uint64_t now_ms = env_now_ms(worker->shared.env);

    if (worker->status_request != NULL || worker->forget_request != NULL) {
        return; /* Its answer wakes us. */
    }
    if (now_ms < worker->quiet_until_ms) {
        env_timer_start(worker->due, worker->quiet_until_ms - now_ms, 0);
        return;
    }
    if (worker->is_status_due && is_known && worker->life.stage != POD_NEW) {
        send_status(worker);
    }
    if (worker->status_request == NULL && worker->is_forgetting) {
        forget(worker);
    }
}

bool pod_worker_is_reporting(const struct pod_worker *worker)
{
    return worker->status_request != NULL ||
           (worker->is_status_due && !worker->life.was_over && !worker->life.is_vanished);
}
