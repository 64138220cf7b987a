/* SPDX-License-Identifier: Apache-2.0 */
/* Runs in simulated time, against an adapter that responds as the request's path says. */
#include "server/autoscaler/metric_adapter.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/env_sim.h"
#include "base/text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define NAME "v1beta1.external.metrics.k8s.io"
#define RESPONSE(code, size, body) "HTTP/1.1 " code " -\r\nContent-Length: " size "\r\n\r\n" body
#define THROTTLED(seconds) "HTTP/1.1 429 -\r\nRetry-After: " seconds "\r\nContent-Length: 0\r\n\r\n"

enum { PEERS_MAX = 4096, REQUESTS_MAX = 1024, TICK_MS = 50 };

static struct peer {
    struct env_stream *stream;
    char head[1024];
    size_t size;
} peers[PEERS_MAX];

static struct call {
    struct metric_request request;
    bool is_done;
    char error[METRIC_ADAPTER_ERROR_MAX + 1];
} calls[REQUESTS_MAX];

static struct crew_rig rig;
static struct env_sim *sim;
static struct env_listener *listener;
static struct metric_adapter *adapter;
static unsigned peers_count, calls_count, open_count, requests_count, throttled_count;
static bool closes_next;
static char huge[METRIC_ADAPTER_RESPONSE_MAX + 100];

static void on_written(void *data, enum err result)
{
    (void)data;
    (void)result;
}

static void respond(struct peer *peer, struct bytes text)
{
    assert_int_equal(env_stream_write(peer->stream, &text, 1, on_written, NULL), ERR_OK);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    static const char *const responses[][2] = {{"GET /quick ", RESPONSE("200", "2", "{}")},
        {"GET /status ", RESPONSE("500", "18", "{\"message\":\"down\"}")},
        {"GET /moved ", RESPONSE("302", "0", "")}, {"GET /text ", RESPONSE("200", "1", "x")},
        {"GET /huge ", RESPONSE("200", "99999999", "")}, {"GET /busy ", THROTTLED("2")},
        {"GET /closed ", THROTTLED("61")}, {"GET /refused ", RESPONSE("429", "0", "")}};
    struct peer *peer = data;

    if (result != ERR_OK || closes_next) {
        closes_next = closes_next && result != ERR_OK;
        open_count--;
        env_stream_destroy(&peer->stream);
        return;
    }
    memcpy(peer->head + peer->size, chunk.base, chunk.size);
    peer->size += chunk.size;
    if (memmem(peer->head, peer->size, "\r\n\r\n", 4) == NULL) {
        return;
    }
    peer->size = 0;
    if (requests_count++ < throttled_count) {
        respond(peer, bytes_of_string(THROTTLED("2")));
        return;
    }
    for (size_t i = 0; i < sizeof responses / sizeof responses[0]; i++) {
        if (text_begins(bytes_of_string(peer->head), responses[i][0])) {
            respond(peer, bytes_of_string(responses[i][1]));
        }
    }
    if (text_begins(bytes_of_string(peer->head), "GET /huge ")) {
        respond(peer, bytes_of(huge, sizeof huge));
    }
}

static void on_accepted(void *data, struct env_stream *stream)
{
    (void)data;
    assert_true(peers_count < PEERS_MAX);
    peers[peers_count] = (struct peer){.stream = stream};
    env_stream_read_start(stream, on_read, &peers[peers_count++]);
    open_count++;
}

static void register_adapter(const char *service)
{
    crew_rig_put(&rig,
        (const char *)text_format(&rig.arena,
            "{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: " NAME "}, "
            "spec: {service: {namespace: default, name: %s, port: 443}}}",
            service)
            .base);
}

static int setup(void **cmocka_state)
{
    struct metric_adapter_options options = {.server_id = 7};

    (void)cmocka_state;
    peers_count = calls_count = open_count = requests_count = throttled_count = 0;
    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: "
                       "ExternalName, externalName: adapter}}");
    register_adapter("a");
    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    assert_int_equal(env_listen(env_sim_host_env(env_sim_host_create(sim, "adapter")),
                         "adapter:443", on_accepted, NULL, &listener, &(struct error){0}),
        ERR_OK);
    options.env = env_sim_host_env(env_sim_host_create(sim, "server"));
    assert_int_equal(metric_adapter_create(&options, NAME, &adapter), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    for (unsigned i = 0; i < calls_count; i++) {
        metric_adapter_cancel(&calls[i].request);
    }
    metric_adapter_destroy(&adapter);
    for (unsigned i = 0; i < peers_count; i++) {
        env_stream_destroy(&peers[i].stream);
    }
    env_listener_destroy(&listener);
    env_sim_destroy(&sim);
    crew_rig_deinit(&rig);
    return 0;
}

static void on_done(struct metric_request *request, const struct doc *response, struct bytes error)
{
    struct call *call = LIST_ITEM(request, struct call, request);

    assert_false(call->is_done);
    assert_true((response == NULL) == (error.size > 0));
    call->is_done = true;
    (void)snprintf(call->error, sizeof call->error, "%.*s", TEXT_OF(error));
}

static struct call *send_request(const char *path)
{
    struct call *call = &calls[calls_count++];

    *call = (struct call){.request = {.path = bytes_of_string(path), .on_done = on_done}};
    metric_adapter_send(adapter, &call->request);
    return call;
}

static void tick(void)
{
    AUTO(view_release) struct view *view = state_view(rig.state);

    (void)metric_adapter_tick(adapter, view);
    env_sim_run_until(sim, env_sim_now_ns(sim) + TICK_MS * ENV_SIM_MS);
    assert_true(open_count <= METRIC_ADAPTER_QUICK_MAX + METRIC_ADAPTER_SLOW_MAX);
}

/* Returns the simulated milliseconds that it took. */
static uint64_t await(const struct call *call)
{
    uint64_t waited_ms = 0;

    for (; !call->is_done; waited_ms += TICK_MS) {
        tick();
    }
    return waited_ms;
}

static const char *error_of(const char *path)
{
    struct call *call = send_request(path);

    (void)await(call);
    return call->error;
}

TEST_WITH(a_connection_is_reused_until_it_is_closed_or_outdated, setup, teardown)
{
    assert_string_equal(error_of("/quick"), "");
    assert_string_equal(error_of("/quick"), "");
    assert_int_equal(peers_count, 1);
    assert_non_null(strstr(peers[0].head, "\r\nX-Remote-User: server:7\r\n"));
    closes_next = true;
    assert_string_equal(error_of("/quick"), "");
    assert_int_equal(peers_count, 2);
    register_adapter("gone");
    assert_non_null(strstr(error_of("/quick"), "the APIService " NAME " is unavailable: "));
    register_adapter("a");
    closes_next = true;
    assert_string_not_equal(error_of("/quick"), ""); /* A new connection gets no second attempt. */
    assert_int_equal(peers_count, 3);
}

TEST_WITH(failures_are_described, setup, teardown)
{
    assert_string_equal(error_of("/status"), "down");
    assert_string_equal(error_of("/moved"), "the adapter responded with status 302");
    assert_string_equal(error_of("/text"), "the response is not JSON");
    assert_string_equal(error_of("/huge"), "the response exceeds 8 MiB");
    assert_string_equal(error_of("/hang"), "the adapter did not respond within 60 s");
    env_listener_destroy(&listener);
    assert_string_not_equal(error_of("/quick"), "");
}

TEST_WITH(requests_that_hang_do_not_hold_up_the_others, setup, teardown)
{
    enum { HANGING = 500 };

    for (int i = 0; i < HANGING; i++) {
        (void)send_request("/hang");
    }
    assert_in_range(await(send_request("/quick")), 0, 10000);
    assert_in_range(await(send_request("/quick")), 0, TICK_MS);
    /* The time in the queue does not count, so each one is sent and gets its full timeout. */
    for (int i = 0; i < HANGING; i++) {
        (void)await(&calls[i]);
        assert_string_equal(calls[i].error, "the adapter did not respond within 60 s");
    }
    for (int i = 0; i < HANGING; i++) {
        calls[i].is_done = false;
        metric_adapter_send(adapter, &calls[i].request);
    }
    assert_in_range(await(send_request("/quick")), 0, TICK_MS);
}

/* The limits are those of client-go, rest/with_retry.go. */
TEST_WITH(a_throttled_request_is_repeated_when_the_adapter_asks_for_it, setup, teardown)
{
    static const struct {
        const char *path;
        unsigned requests;
    } failures[] = {{"/busy", 11}, {"/closed", 1}, {"/refused", 1}};
    struct call *call;

    throttled_count = 2;
    call = send_request("/quick");
    assert_in_range(await(call), 4000, 5000);
    assert_string_equal(call->error, "");
    throttled_count = 0;
    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        requests_count = 0;
        assert_string_equal(error_of(failures[i].path), "the adapter responded with status 429");
        assert_int_equal(requests_count, failures[i].requests);
    }
    (void)send_request("/busy"); /* The teardown cancels it while it waits. */
    tick();
}
