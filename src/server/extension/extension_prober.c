/* SPDX-License-Identifier: Apache-2.0 */
#include "server/extension/extension_prober.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/list.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/pod/pod_condition.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

enum { ARENA_MAX = 32 << 20, CAUSE_MAX = 512 };

struct extension_prober {
    struct env *env;
    struct api_client *client;
    struct list probes;      /* In the order of their turns. */
    struct object_map known; /* The APIServices of `probes`. */
    unsigned running;
};

/* The probes of one revision of an APIService. */
struct probe {
    struct list link;
    struct extension_prober *prober;
    struct object *service;
    struct api_request *request;
    uint64_t due_ms;
    unsigned failures;
};

static bool read_service(const struct object *service, struct arena *arena, struct doc *out_doc)
{
    return object_doc_of(service, builtin_kind(KIND_API_SERVICE), 0, arena, out_doc) == ERR_OK;
}

static void send_condition(
    const struct probe *probe, struct tree *tree, struct doc *service, struct bytes failure)
{
    const struct bytes target = text_format(tree->arena,
        "/apis/apiregistration.k8s.io/v1/apiservices/%.*s/status?"
        "fieldValidation=Ignore",
        TEXT_OF(GET_TEXT(service, APIService.metadata.name)));
    char now[TIMESTAMP_SIZE + 1];

    timestamp_write(env_wall_ms(probe->prober->env), now);
    pod_condition_set(tree, service,
        &(struct pod_condition){.type = "Available",
            .is_true = failure.size == 0,
            .reason = failure.size == 0 ? "Passed" : "FailedDiscoveryCheck",
            .message = failure.size == 0 ? bytes_of_string("all checks passed") : failure,
            .now = bytes_of_string(now)});
    /* The probed revision is the precondition. After a failure, the next probe sends it again. */
    if (tree->err == ERR_OK && target.size > 0) {
        (void)!api_client_ask(probe->prober->client,
            &(struct api_ask){
                .method = "PUT", .target = (const char *)target.base, .body = service},
            NULL);
    }
}

static void report(const struct probe *probe, const struct api_outcome *outcome)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct tree tree = {.arena = &arena};
    char summary[64] = "no response to the discovery request";
    struct bytes failure;
    struct doc doc;

    if (!read_service(probe->service, &arena, &doc) ||
        (condition_is_true(&doc, "Available") && probe->failures < EXTENSION_PROBER_FAILURES_MAX)) {
        return;
    }
    if (probe->failures == 0) {
        send_condition(probe, &tree, &doc, bytes_of(NULL, 0));
        return;
    }
    if (outcome->code != 0) {
        (void)snprintf(
            summary, sizeof summary, "status %u for the discovery request", outcome->code);
    }
    /* The cause may differ in each response, which must not give a log entry each time. */
    failure = strlen(outcome->text) > CAUSE_MAX
                  ? bytes_of_string(summary)
                  : text_format(&arena, "%s: %s", summary, outcome->text);
    if (failure.size > 0 &&
        !text_begins(GET_TEXT(condition_find(&doc, "Available"), Condition.message), summary)) {
        send_condition(probe, &tree, &doc, failure);
    }
}

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct probe *probe = data;

    probe->request = NULL;
    probe->prober->running--;
    probe->failures = outcome->code / 100 == 2 ? 0 : probe->failures + 1;
    probe->due_ms =
        env_now_ms(probe->prober->env) +
        (probe->failures == 0 ? EXTENSION_PROBER_INTERVAL_MS : EXTENSION_PROBER_RETRY_MS);
    report(probe, outcome);
}

static void start(struct probe *probe)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct api_ask ask = {.method = "GET",
        .timeout_ms = EXTENSION_PROBER_TIMEOUT_MS,
        .on_answered = on_answered,
        .data = probe};
    struct bytes reason, group;
    struct doc doc;

    if (!read_service(probe->service, &arena, &doc)) {
        return;
    }
    reason = GET_TEXT(condition_find(&doc, "Available"), Condition.reason);
    if (!text_is(reason, "Passed") && !text_is(reason, "FailedDiscoveryCheck")) {
        probe->due_ms = UINT64_MAX;
        return;
    }
    /* Without the parameter, the built-in resource metrics would respond. */
    group = GET_TEXT(&doc, APIService.spec.group);
    ask.target = (const char *)text_format(&arena, "/apis/%.*s/%.*s%s", TEXT_OF(group),
        TEXT_OF(GET_TEXT(&doc, APIService.spec.version)),
        text_is(group, "metrics.k8s.io") ? "?extension=true" : "")
                     .base;
    if (ask.target != NULL &&
        api_client_ask(probe->prober->client, &ask, &probe->request) == ERR_OK) {
        probe->prober->running++;
    }
}

static void drop(struct probe *probe)
{
    struct extension_prober *prober = probe->prober;

    prober->running -= probe->request != NULL;
    api_client_cancel(prober->client, &probe->request);
    list_remove(&probe->link);
    object_unref(object_map_delete(&prober->known, object_key_encoded(probe->service)));
    free(probe);
}

/* Drop the probes of APIServices that `view`, which may be NULL, does not have at that revision. */
static void drop_outdated(struct extension_prober *prober, const struct view *view)
{
    for (struct list *link = prober->probes.next, *next; link != &prober->probes; link = next) {
        struct probe *probe = LIST_ITEM(link, struct probe, link);

        next = link->next;
        if (view == NULL ||
            object_map_get(view_map(view), object_key_encoded(probe->service)) != probe->service) {
            drop(probe);
        }
    }
}

static void add_new(struct extension_prober *prober, const struct view *view)
{
    struct object *service;
    struct view_list list;

    if (view_list_kind(&list, view, builtin_kind(KIND_API_SERVICE), VIEW_ALL_NAMESPACES) !=
        ERR_OK) {
        return;
    }
    while ((service = view_list_next(&list)) != NULL) {
        if (object_peek_has(service, "spec", "service") &&
            object_map_get(&prober->known, object_key_encoded(service)) == NULL) {
            struct probe *probe = calloc(1, sizeof *probe);

            CHECK(probe != NULL);
            *probe = (struct probe){.prober = prober, .service = service};
            object_unref(object_map_put(&prober->known, object_ref(service)));
            list_push_back(&prober->probes, &probe->link);
        }
    }
}

enum err extension_prober_create(
    const struct api_client_options *client, struct extension_prober **out_prober)
{
    AUTO(extension_prober_destroy) struct extension_prober *prober = calloc(1, sizeof *prober);

    if (prober == NULL) {
        return ERR_NO_MEMORY;
    }
    prober->env = client->env;
    list_init(&prober->probes);
    TRY(api_client_create(client, &prober->client));
    *out_prober = prober;
    prober = NULL;
    return ERR_OK;
}

void extension_prober_destroy(struct extension_prober **prober)
{
    if (*prober != NULL) {
        drop_outdated(*prober, NULL);
        object_map_deinit(&(*prober)->known);
        api_client_destroy(&(*prober)->client);
        free(*prober);
        *prober = NULL;
    }
}

void extension_prober_tick(struct extension_prober *prober, const struct view *view)
{
    uint64_t now_ms = env_now_ms(prober->env);

    drop_outdated(prober, view);
    if (view != NULL) {
        add_new(prober, view);
    }
    /* A probe that waited for a connection would time out although its server responds. */
    for (uint64_t left = prober->known.count; left > 0 && prober->running < API_CLIENT_CALLS_MAX;
         left--) {
        struct probe *probe = LIST_ITEM(list_pop_front(&prober->probes), struct probe, link);

        list_push_back(&prober->probes, &probe->link);
        if (probe->request == NULL && probe->due_ms <= now_ms) {
            start(probe);
        }
    }
}
