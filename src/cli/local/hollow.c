/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/hollow.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/platform.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/trace.h"
#include "base/try.h"
#include "base/uuid.h"
#include "schema/field/field.h"
#include "schema/pod/hollow_pod.h"

#define LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
#define DEPLOYMENTS "/apis/apps/v1/namespaces/default/deployments"
#define LONG_AGO "2026-01-01T00:00:00"

enum {
    BODY_MAX = 2048,
    TARGET_MAX = 700,
    ARENA_MAX = 1 << 20,
    EVENT_MAX = 32 << 20,
    STEPS = 3,         /* Requests per node: the Node, its Lease and its status. */
    BEAT_STEP_MS = 50, /* The interval between batches of heartbeats. */
    RETRY_MS = 500,
    REQUEST_TIMEOUT_MS = 60000,
    WATCH_TIMEOUT_MS = 3600000 /* The idle timeout of the pod watch. */
};

/* A queued status update or deletion of a pod. */
struct pod_request {
    struct list link;
    bool is_deleted;
    char target[TARGET_MAX]; /* The request path. */
    struct buffer body;
};

struct hollow {
    struct hollow_options options;
    struct env_timer *beat_timer, *retry_timer;
    uint32_t next;         /* The next setup request, counted across all nodes. */
    uint32_t busy;         /* Node setup requests in flight. */
    uint32_t client_index; /* The client that was used last. */
    bool is_ready;
    uint32_t next_beat, refused;
    uint32_t
        creations_due; /* A Lease is gone, so that many heartbeats first try to create theirs. */
    uint64_t beats_due_ms;
    struct list pods; /* The queue of struct pod_request. */
    uint32_t pods_busy, running;
};

static enum err send_to(struct hollow *hollow, const struct api_ask *request)
{
    hollow->client_index = (hollow->client_index + 1) % hollow->options.clients_count;
    return api_client_ask(hollow->options.clients[hollow->client_index], request, NULL);
}

__attribute__((format(printf, 6, 7))) static enum err send_json(struct hollow *hollow,
    const char *method, const char *target, const char *type, api_answered_fn on_answered,
    const char *format, ...)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    char body[BODY_MAX];
    struct doc doc;
    const struct api_ask request = {.method = method,
        .target = target,
        .content_type = type,
        .body = &doc,
        .timeout_ms = REQUEST_TIMEOUT_MS,
        .on_answered = on_answered,
        .data = hollow};
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(body, sizeof body, format, arguments);
    va_end(arguments);
    TRY(doc_json_decode(bytes_of_string(body), &arena, &doc, NULL));
    return send_to(hollow, &request);
}

/* -- Heartbeats -------------------------------------------------------------------------------- */

static void on_beat_answered(void *data, const struct api_outcome *outcome)
{
    struct hollow *hollow = data;

    hollow->refused += outcome->result != ERR_OK;
    if (outcome->result == ERR_NOT_FOUND) {
        hollow->creations_due = hollow->options.nodes;
    }
}

static enum err create_lease(struct hollow *hollow, uint32_t number, api_answered_fn on_answered)
{
    return send_json(hollow, "POST", LEASES, API_CLIENT_JSON, on_answered,
        "{\"metadata\":{\"name\":\"node-%05u\"},\"spec\":{\"holderIdentity\":\"node-%05u\","
        "\"leaseDurationSeconds\":40,\"renewTime\":\"" LONG_AGO ".000000Z\"}}",
        number, number);
}

static void on_lease_created(void *data, const struct api_outcome *outcome)
{
    (void)data;
    (void)outcome; /* After a failure, the next heartbeat finds the Lease missing again. */
}

/* Renew the Leases that are due. `beats_due_ms` is scaled by the node count to avoid fractions. */
static void on_beat_due(void *data)
{
    struct hollow *hollow = data;
    uint32_t nodes = hollow->options.nodes;
    uint64_t now_ms = env_now_ms(hollow->options.env);
    char target[TARGET_MAX], now[TIMESTAMP_SIZE + 1];

    timestamp_write(env_wall_ms(hollow->options.env), now);
    while (hollow->beats_due_ms <= now_ms * nodes) {
        if (hollow->creations_due > 0) {
            hollow->creations_due--;
            hollow->refused += create_lease(hollow, hollow->next_beat, on_lease_created) != ERR_OK;
        }
        snprintf(target, sizeof target, LEASES "/node-%05u", hollow->next_beat);
        hollow->refused += send_json(hollow, "PATCH", target, API_CLIENT_MERGE_PATCH,
                               on_beat_answered, "{\"spec\":{\"renewTime\":\"%.19s.%06uZ\"}}", now,
                               (unsigned)(now_ms % 1000) * 1000) != ERR_OK;
        hollow->next_beat = (hollow->next_beat + 1) % nodes;
        hollow->beats_due_ms += HOLLOW_HEARTBEAT_MS;
    }
}

/* -- Pods -------------------------------------------------------------------------------------- */

static void send_pod_requests(struct hollow *hollow);

static void on_pod_answered(void *data, const struct api_outcome *outcome)
{
    struct hollow *hollow = data;

    (void)outcome; /* A failure means that the pod changed, which the watch will report. */
    hollow->pods_busy--;
    send_pod_requests(hollow);
}

static void send_pod_requests(struct hollow *hollow)
{
    while (hollow->pods_busy < HOLLOW_REQUESTS && !list_is_empty(&hollow->pods)) {
        struct pod_request *queued =
            LIST_ITEM(list_pop_front(&hollow->pods), struct pod_request, link);
        AUTO(arena_deinit) struct arena arena = {.size_max = EVENT_MAX};
        struct doc doc;
        const struct api_ask request = {.method = queued->is_deleted ? "DELETE" : "PATCH",
            .target = queued->target,
            .content_type = queued->is_deleted ? API_CLIENT_JSON : API_CLIENT_STRATEGIC_PATCH,
            .body = &doc,
            .timeout_ms = REQUEST_TIMEOUT_MS,
            .on_answered = on_pod_answered,
            .data = hollow};

        if (doc_json_decode(buffer_bytes(&queued->body), &arena, &doc, NULL) == ERR_OK &&
            send_to(hollow, &request) == ERR_OK) {
            hollow->pods_busy++;
            hollow->running += !queued->is_deleted;
        }
        buffer_deinit(&queued->body);
        free(queued);
    }
}

static struct doc status_of(struct tree *tree, const struct doc *pod, const char *now)
{
    struct doc updated = tree_shallow(tree, pod), patch = doc_object();
    struct hollow_pod simulated = {.now = bytes_of_string(now)};
    const struct doc *status;
    uint8_t uid[UUID_SIZE];

    if (uuid_read(GET_TEXT(pod, Pod.metadata.uid), uid)) {
        simulated.address = hollow_pod_address(tree, uid);
    }
    hollow_pod_set_status(tree, &updated, &simulated);
    status = GET(&updated, Pod.status);
    if (status != NULL) {
        SET_FIELD(tree, &patch, Pod.status, *status);
    }
    return patch;
}

static void queue_pod_request(struct hollow *hollow, struct tree *tree, const struct doc *pod)
{
    const struct doc *metadata = GET(pod, Pod.metadata);
    struct pod_request *queued = calloc(1, sizeof *queued);
    char now[TIMESTAMP_SIZE + 1] = "", text[32];
    struct doc body = doc_object();

    if (queued == NULL) {
        return;
    }
    timestamp_write(env_wall_ms(hollow->options.env), now);
    snprintf(text, sizeof text, "%.19sZ", now);
    queued->is_deleted = HAS(metadata, ObjectMeta.deletionTimestamp);
    snprintf(queued->target, sizeof queued->target, "/api/v1/namespaces/%.*s/pods/%.*s%s",
        TEXT_OF(GET_TEXT(metadata, ObjectMeta.namespace)),
        TEXT_OF(GET_TEXT(metadata, ObjectMeta.name)), queued->is_deleted ? "" : "/status");
    if (queued->is_deleted) {
        SET_FIELD(tree, &body, DeleteOptions.gracePeriodSeconds, doc_int(0));
    } else {
        body = status_of(tree, pod, text);
    }
    buffer_init(&queued->body, EVENT_MAX);
    if (tree->err != ERR_OK || doc_json_encode(&body, DOC_JSON_COMPACT, &queued->body) != ERR_OK) {
        buffer_deinit(&queued->body);
        free(queued);
        return;
    }
    list_push_back(&hollow->pods, &queued->link);
}

/* Handle one event of the pod watch. */
static void on_pod_event(void *data, struct bytes line)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = EVENT_MAX};
    struct hollow *hollow = data;
    struct tree tree = {.arena = &arena};
    const struct doc *pod;
    struct doc event;

    if (doc_json_decode(line, &arena, &event, NULL) != ERR_OK ||
        text_is(tree_text(&event, "type"), "DELETED")) {
        return;
    }
    pod = tree_at(&event, "object");
    if (GET_TEXT(pod, Pod.spec.nodeName).size > 0 &&
        (HAS(pod, Pod.metadata.deletionTimestamp) || TEXT_IS(pod, Pod.status.phase, "Pending"))) {
        queue_pod_request(hollow, &tree, pod);
        send_pod_requests(hollow);
    }
}

static void on_watch_ended(void *data, const struct api_outcome *outcome)
{
    struct hollow *hollow = data;

    (void)outcome;
    env_timer_start(hollow->retry_timer, RETRY_MS, 0);
}

/* The watch has no resourceVersion, so it starts with all existing pods. */
static void watch_pods(struct hollow *hollow)
{
    const struct api_ask request = {.method = "GET",
        .target = "/api/v1/pods?watch=1",
        .timeout_ms = WATCH_TIMEOUT_MS,
        .on_line = on_pod_event,
        .on_answered = on_watch_ended,
        .data = hollow};

    if (send_to(hollow, &request) != ERR_OK) {
        env_timer_start(hollow->retry_timer, RETRY_MS, 0);
    }
}

/* -- Nodes ------------------------------------------------------------------------------------- */

static void set_up_nodes(struct hollow *hollow);

static void on_setup_done(void *data, const struct api_outcome *outcome)
{
    struct hollow *hollow = data;

    hollow->busy--;
    if (outcome->result != ERR_OK && outcome->result != ERR_EXISTS) {
        trace(TRACE_WARNING, "hollow", "%s", outcome->text);
    }
    set_up_nodes(hollow);
}

static enum err send_setup_request(struct hollow *hollow, uint32_t step)
{
    uint32_t number = step % hollow->options.nodes;
    char target[TARGET_MAX];

    switch (step / hollow->options.nodes) {
    case 0:
        return send_json(hollow, "POST", "/api/v1/nodes", API_CLIENT_JSON, on_setup_done,
            "{\"metadata\":{\"name\":\"node-%05u\",\"labels\":{\"kubernetes.io/hostname\":"
            "\"node-%05u\",\"topology.kubernetes.io/zone\":\"z%u\","
            "\"kubernetes.io/os\":\"linux\",\"beta.kubernetes.io/os\":\"linux\","
            "\"kubernetes.io/arch\":\"" PLATFORM_ARCHITECTURE "\","
            "\"beta.kubernetes.io/arch\":\"" PLATFORM_ARCHITECTURE "\"}}}",
            number, number, number % 3);
    case 1:
        return create_lease(hollow, number, on_setup_done);
    default:
        snprintf(target, sizeof target, "/api/v1/nodes/node-%05u/status", number);
        return send_json(hollow, "PATCH", target, API_CLIENT_MERGE_PATCH, on_setup_done,
            "{\"status\":{\"capacity\":{\"cpu\":\"64\",\"memory\":\"512Gi\",\"pods\":\"2000\"},"
            "\"allocatable\":{\"cpu\":\"64\",\"memory\":\"512Gi\",\"pods\":\"2000\"},"
            "\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\",\"reason\":\"Hollow\","
            "\"lastTransitionTime\":\"" LONG_AGO "Z\",\"lastHeartbeatTime\":\"" LONG_AGO "Z\"}]}}");
    }
}

/* Send setup requests. Each step finishes for all nodes before the next step starts. */
static void set_up_nodes(struct hollow *hollow)
{
    uint32_t nodes = hollow->options.nodes;

    while (hollow->busy < HOLLOW_REQUESTS && hollow->next < STEPS * nodes &&
           (hollow->next % nodes != 0 || hollow->busy == 0)) {
        if (send_setup_request(hollow, hollow->next) != ERR_OK) {
            env_timer_start(hollow->retry_timer, RETRY_MS, 0);
            return;
        }
        hollow->next++;
        hollow->busy++;
    }
    if (hollow->busy == 0 && hollow->next == STEPS * nodes && !hollow->is_ready) {
        hollow->is_ready = true;
        hollow->beats_due_ms = env_now_ms(hollow->options.env) * nodes;
        env_timer_start(hollow->beat_timer, BEAT_STEP_MS, BEAT_STEP_MS);
        if (hollow->options.has_pods) {
            watch_pods(hollow);
        }
        hollow->options.on_ready(hollow->options.data);
    }
}

static void on_retry(void *data)
{
    struct hollow *hollow = data;

    if (hollow->is_ready) {
        watch_pods(hollow);
    } else {
        set_up_nodes(hollow);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void on_deployed(void *data, const struct api_outcome *outcome)
{
    (void)data;
    if (outcome->result != ERR_OK && outcome->result != ERR_EXISTS) {
        trace(TRACE_WARNING, "hollow", "%s", outcome->text);
    }
}

enum err hollow_deploy(struct hollow *hollow, const char *name, uint32_t replicas)
{
    return send_json(hollow, "POST", DEPLOYMENTS, API_CLIENT_JSON, on_deployed,
        "{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"replicas\":%u,\"selector\":{\"matchLabels\":{"
        "\"app\":\"%s\"}},\"template\":{\"metadata\":{\"labels\":{\"app\":\"%s\"}},\"spec\":{"
        "\"containers\":[{\"name\":\"c\",\"image\":\"example.org/hollow:1\",\"resources\":{"
        "\"requests\":{\"cpu\":\"10m\",\"memory\":\"16Mi\"}}}]}}}}",
        name, replicas, name, name);
}

enum err hollow_create(const struct hollow_options *options, struct hollow **out_hollow)
{
    struct hollow *hollow;
    enum err err;

    if (options->nodes == 0 || options->nodes > HOLLOW_NODES_MAX || options->clients_count == 0 ||
        options->clients_count > HOLLOW_CLIENTS_MAX) {
        return ERR_INVALID;
    }
    hollow = calloc(1, sizeof *hollow);
    if (hollow == NULL) {
        return ERR_NO_MEMORY;
    }
    hollow->options = *options;
    list_init(&hollow->pods);
    err = env_timer_create(options->env, on_beat_due, hollow, &hollow->beat_timer);
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_retry, hollow, &hollow->retry_timer);
    }
    if (err != ERR_OK) {
        hollow_destroy(&hollow);
        return err;
    }
    env_timer_start(hollow->retry_timer, 0, 0);
    *out_hollow = hollow;
    return ERR_OK;
}

void hollow_destroy(struct hollow **pointer)
{
    struct hollow *hollow = *pointer;
    struct list *link;

    *pointer = NULL;
    if (hollow == NULL) {
        return;
    }
    env_timer_destroy(&hollow->beat_timer);
    env_timer_destroy(&hollow->retry_timer);
    while ((link = list_pop_front(&hollow->pods)) != NULL) {
        struct pod_request *queued = LIST_ITEM(link, struct pod_request, link);

        buffer_deinit(&queued->body);
        free(queued);
    }
    free(hollow);
}

uint32_t hollow_running(const struct hollow *hollow)
{
    return hollow->running;
}

uint32_t hollow_refused(const struct hollow *hollow)
{
    return hollow->refused;
}
