/* SPDX-License-Identifier: Apache-2.0 */
#include "server/kubelet/kubelet_scraper.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/backend/backend.h"
#include "api/client/api_connection.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/map.h"
#include "base/timestamp.h"
#include "base/trace.h"
#include "base/try.h"
#include "base/uuid.h"
#include "schema/field/field.h"
#include "server/kubelet/resource_usage.h"
#include "state/view_resource.h"

#define MEASUREMENTS "/apis/reckon.dev/v1/measurements"

enum {
    ARENA_MAX = 32 << 20,
    REQUEST_MAX = 2 * ENV_ADDRESS_MAX,
    FAILURES_REPORTED = 2,
    FAILURES_PER_EVENT = 120 /* Events expire, so a lasting failure is reported again. */
};

struct target {
    struct api_connection *connection;
    struct resource_usage usage;
    struct error failure; /* The error of the last scrape. */
    bool is_scraping, has_result;
    unsigned failures; /* Consecutive failures. */
    unsigned turn;     /* The node is scraped when the scraper's `step` equals this. */
    struct tls_context *tls;
    char address[ENV_ADDRESS_MAX];
    char name[];
};

struct kubelet_scraper {
    struct env *env;
    struct api_client *client;
    const struct kubelet_settings *settings;
    struct map targets; /* Keyed by node name. */
    unsigned step, added;
};

/* -- Scraping ---------------------------------------------------------------------------------- */

static void disconnect(struct target *target)
{
    api_connection_destroy(&target->connection);
    tls_context_destroy(&target->tls);
}

static void end_scrape(struct target *target)
{
    target->is_scraping = false;
    target->has_result = true;
    if (target->failure.code != ERR_OK) {
        disconnect(target);
    }
}

static void on_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    struct target *target = data;

    (void)reply;
    if (body->size > RESOURCE_USAGE_TEXT_MAX) {
        error_set(&target->failure, ERR_TOO_BIG, "the response is larger than %u bytes",
            RESOURCE_USAGE_TEXT_MAX);
        end_scrape(target);
    }
}

static void on_ended(void *data, enum err result, const char *text, bool is_sent)
{
    struct target *target = data;
    struct buffer *body = api_connection_body(target->connection);
    unsigned code = api_connection_reply(target->connection)->code;

    (void)is_sent;
    if (result != ERR_OK) {
        error_set(&target->failure, result, "%s", text);
    } else if (code != 200) {
        error_set(&target->failure, ERR_UNAVAILABLE, "the kubelet responded with status %u", code);
    } else if (resource_usage_parse(buffer_bytes(body), &target->usage) != ERR_OK) {
        error_set(&target->failure, ERR_MALFORMED, "the response has no usage of the node");
    }
    end_scrape(target);
}

static enum err connect_to(
    struct kubelet_scraper *scraper, struct target *target, const struct object *node)
{
    static const struct api_connection_hooks hooks = {
        .on_progress = on_progress, .on_ended = on_ended};
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct api_connection_options options = {
        .env = scraper->env, .address = target->address, .hooks = &hooks};
    const char *address;

    TRY(kubelet_endpoint_address(scraper->settings, node, &arena, &address, &target->failure));
    if (target->connection != NULL && api_connection_is_idle(target->connection) &&
        strcmp(address, target->address) == 0) {
        return ERR_OK;
    }
    disconnect(target);
    snprintf(target->address, sizeof target->address, "%s", address);
    TRY(kubelet_endpoint_tls(scraper->settings, address, &target->tls, &target->failure));
    options.tls = target->tls;
    return backend_connect(
        &options, !scraper->settings->skips_verification, &target->connection, &target->failure);
}

static void scrape(
    struct kubelet_scraper *scraper, struct target *target, const struct object *node)
{
    char text[REQUEST_MAX];
    struct bytes request;
    enum err err;

    target->failure = (struct error){0};
    if (connect_to(scraper, target, node) != ERR_OK) {
        end_scrape(target);
        return;
    }
    snprintf(
        text, sizeof text, "GET /metrics/resource HTTP/1.1\r\nHost: %s\r\n\r\n", target->address);
    request = bytes_of_string(text);
    target->is_scraping = true;
    err = api_connection_ask(target->connection, &request, 1, false, target);
    if (err != ERR_OK) {
        error_set(&target->failure, err, "%s", err_text(err));
        end_scrape(target);
    }
}

/* -- Reporting --------------------------------------------------------------------------------- */

static void on_reported(void *data, const struct api_outcome *outcome)
{
    (void)data;
    if (outcome->result != ERR_OK) {
        trace(TRACE_WARNING, "kubelets", "cannot report resource metrics: %s", outcome->text);
    }
}

static void submit(struct kubelet_scraper *scraper, const struct tree *tree, struct api_ask ask)
{
    enum err err;

    ask.on_answered = on_reported;
    err = tree->err;
    if (err == ERR_OK) {
        err = api_client_ask(scraper->client, &ask, NULL);
    }
    on_reported(NULL, &(struct api_outcome){.result = err, .text = err_text(err)});
}

static struct doc reference_to(
    struct tree *tree, const struct target *target, const struct object *node)
{
    struct doc reference = doc_object();
    char uid[UUID_TEXT_SIZE + 1];

    uuid_write(object_uid(node), uid);
    SET_FIELD(tree, &reference, ObjectReference.apiVersion, doc_text("v1"));
    SET_FIELD(tree, &reference, ObjectReference.kind, doc_text("Node"));
    SET_FIELD(tree, &reference, ObjectReference.name, doc_text(target->name));
    SET_FIELD(tree, &reference, ObjectReference.uid, tree_copy_text(tree, bytes_of_string(uid)));
    return reference;
}

static void report_failure(struct kubelet_scraper *scraper, struct tree *tree,
    const struct target *target, const struct object *node)
{
    struct doc event = doc_object(), metadata = doc_object(), source = doc_object();
    char now[TIMESTAMP_SIZE + 1];

    timestamp_write(env_wall_ms(scraper->env), now);
    SET_FIELD(tree, &metadata, ObjectMeta.generateName, doc_text("resource-metrics-"));
    SET_FIELD(tree, &source, EventSource.component, doc_text("reckon"));
    SET_FIELD(tree, &event, Event.metadata, metadata);
    SET_FIELD(tree, &event, Event.source, source);
    SET_FIELD(tree, &event, Event.involvedObject, reference_to(tree, target, node));
    SET_FIELD(tree, &event, Event.type, doc_text("Warning"));
    SET_FIELD(tree, &event, Event.reason, doc_text("FailedScrape"));
    SET_FIELD(tree, &event, Event.message,
        tree_format(tree, "cannot read the kubelet's resource metrics: %s", target->failure.text));
    SET_FIELD(tree, &event, Event.firstTimestamp, doc_text(now));
    SET_FIELD(tree, &event, Event.lastTimestamp, doc_text(now));
    submit(scraper, tree,
        (struct api_ask){
            .method = "POST", .target = "/api/v1/namespaces/default/events", .body = &event});
}

/* After a failure an empty measurement is reported, so that autoscalers do not use stale values. */
static struct doc status_of(struct tree *tree, const struct target *target, const struct view *view)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = MEASUREMENT_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 2 * MEASUREMENT_SIZE_MAX};
    const struct resource_usage none = {
        .samples = &(struct resource_sample){.taken_ms = 0}, .count = 1};
    struct doc status = doc_object();

    tree->err = resource_usage_write(target->failures == 0 ? &target->usage : &none, view,
        bytes_of_string(target->name), &encoded);
    if (tree->err == ERR_OK) {
        tree->err = base64_encode(buffer_bytes(&encoded), &text);
    }
    SET_FIELD(tree, &status, MeasurementStatus.figures, tree_copy_text(tree, buffer_bytes(&text)));
    return status;
}

/* Only the creation is a log entry. Updates are handled as heartbeats, which bypass the log. */
static void report_usage(struct kubelet_scraper *scraper, struct tree *tree,
    const struct target *target, const struct view *view, const struct object *node)
{
    const struct object_key key = object_key_of("reckon.dev", "measurements", "", target->name);
    struct doc measurement = doc_object(), metadata = doc_object(), owners = doc_array();
    struct api_ask ask = {.method = "POST", .target = MEASUREMENTS, .body = &measurement};
    char path[REQUEST_MAX];

    SET_FIELD(tree, &measurement, Measurement.status, status_of(tree, target, view));
    if (view_get(view, &key) != NULL) {
        snprintf(path, sizeof path, MEASUREMENTS "/%s", target->name);
        ask.method = "PATCH";
        ask.target = path;
        ask.content_type = API_CLIENT_MERGE_PATCH;
    } else if (target->failures == 0) {
        tree_append(tree, &owners, reference_to(tree, target, node));
        SET_FIELD(tree, &metadata, ObjectMeta.name, doc_text(target->name));
        SET_FIELD(tree, &metadata, ObjectMeta.ownerReferences, owners);
        SET_FIELD(tree, &measurement, Measurement.metadata, metadata);
    } else {
        return;
    }
    submit(scraper, tree, ask);
}

static void report(struct kubelet_scraper *scraper, struct target *target, const struct view *view,
    const struct object *node)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct tree tree = {.arena = &arena};

    target->has_result = false;
    target->failures = target->failure.code == ERR_OK ? 0 : target->failures + 1;
    if (target->failures % FAILURES_PER_EVENT == FAILURES_REPORTED) {
        report_failure(scraper, &tree, target, node);
    }
    if (target->failures == 0 || target->failures >= FAILURES_REPORTED) {
        report_usage(scraper, &tree, target, view, node);
    }
}

/* -- Targets ----------------------------------------------------------------------------------- */

static void add_target(struct kubelet_scraper *scraper, struct bytes name)
{
    struct target *target = calloc(1, sizeof *target + name.size + 1);

    if (target == NULL) {
        return; /* Adding the node is retried in the next scrape interval. */
    }
    memcpy(target->name, name.base, name.size);
    target->turn = scraper->added++ % KUBELET_SCRAPER_STEPS;
    if (map_set(&scraper->targets, bytes_of_string(target->name), target) != ERR_OK) {
        free(target);
    }
}

static void add_targets(struct kubelet_scraper *scraper, const struct view *view)
{
    const struct object *node;
    struct object_key key;
    struct view_list list;

    if (view_list_resource(&list, view, bytes_of(NULL, 0), bytes_of_string("nodes"),
            VIEW_ALL_NAMESPACES) != ERR_OK) {
        return;
    }
    while ((node = view_list_next(&list)) != NULL) {
        if (kubelet_endpoint_exists(node) &&
            object_key_decode(object_key_encoded(node), &key) == ERR_OK &&
            map_get(&scraper->targets, key.name) == NULL) {
            add_target(scraper, key.name);
        }
    }
}

static void step_target(
    struct kubelet_scraper *scraper, struct target *target, const struct view *view)
{
    const struct object_key key = object_key_of("", "nodes", "", target->name);
    const struct object *node = view == NULL ? NULL : view_get(view, &key);
    bool is_due = target->turn == scraper->step;

    if (node == NULL || (is_due && !kubelet_endpoint_exists(node))) {
        (void)map_remove(&scraper->targets, key.name);
        disconnect(target);
        resource_usage_deinit(&target->usage);
        free(target);
        return;
    }
    if (is_due && target->is_scraping) {
        error_set(&target->failure, ERR_UNAVAILABLE, "%s is not responding", target->address);
        end_scrape(target);
    }
    if (target->has_result) {
        report(scraper, target, view, node);
    }
    if (is_due) {
        scrape(scraper, target, node);
    }
}

enum err kubelet_scraper_create(struct env *env, struct api_client *client,
    const struct kubelet_settings *settings, struct kubelet_scraper **out_scraper)
{
    struct kubelet_scraper *scraper = calloc(1, sizeof *scraper);
    uint8_t seed[SIPHASH_KEY_SIZE];

    if (scraper == NULL) {
        return ERR_NO_MEMORY;
    }
    *scraper = (struct kubelet_scraper){.env = env, .client = client, .settings = settings};
    env_random(env, seed, sizeof seed);
    map_init(&scraper->targets, seed, MAP_COUNT_MAX);
    *out_scraper = scraper;
    return ERR_OK;
}

void kubelet_scraper_step(struct kubelet_scraper *scraper, const struct view *view)
{
    uint32_t cursor = 0;
    struct bytes name;
    void *target;

    if (view != NULL && scraper->step == 0) {
        add_targets(scraper, view);
    }
    while (map_next(&scraper->targets, &cursor, &name, &target)) {
        step_target(scraper, target, view);
    }
    scraper->step = view == NULL ? 0 : (scraper->step + 1) % KUBELET_SCRAPER_STEPS;
}

void kubelet_scraper_destroy(struct kubelet_scraper **scraper)
{
    if (*scraper != NULL) {
        kubelet_scraper_step(*scraper, NULL);
        map_deinit(&(*scraper)->targets);
    }
    free(*scraper);
    *scraper = NULL;
}
