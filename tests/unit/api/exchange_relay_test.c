/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client and a node with the server between them, each of which may be slow or vanish.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#include "api/client/api_connection.h"
#include "base/text.h"
#include "support/credentials.h"
#include "support/node_paper.h"

#define POD "/api/v1/namespaces/one/pods/p"
#define UPGRADE "Connection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n"
#define SWITCHED "HTTP/1.1 101 Switching Protocols\r\nUpgrade: SPDY/3.1\r\n\r\n"

enum { LARGE = 48 << 20, PART = 64 << 10, BUFFERS_MAX = 32 << 20 };

struct place {
    struct api_rig rig;
    struct node_paper node;
    struct env_stream *client;
    struct buffer heard;
    int heard_size;
    int is_ended; /* By the server. */
    int unwritten;
    uint8_t part[PART];
};

static int set_up(void **cmocka_state)
{
    struct place *place = calloc(1, sizeof *place);
    struct api_answer answer;

    assert_non_null(place);
    api_rig_init(&place->rig, NULL);
    node_paper_init(&place->node, place->rig.world.env);
    node_paper_register(&place->rig, "n", node_paper_port(&place->node));
    api_rig_make_namespace(&place->rig, "one");
    api_rig_request(&place->rig, "POST", "/api/v1/namespaces/one/pods", "",
        bytes_of_string("{\"metadata\":{\"name\":\"p\"},\"spec\":{\"nodeName\":\"n\","
                        "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}"),
        &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
    buffer_init(&place->heard, 2 * LARGE);
    *cmocka_state = place;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct place *place = *cmocka_state;

    env_stream_destroy(&place->client);
    node_paper_deinit(&place->node);
    posix_world_run_for(&place->rig.world, 1);
    api_rig_deinit(&place->rig);
    buffer_deinit(&place->heard);
    free(place);
    return 0;
}

static void on_connected(void *data, enum err result)
{
    (void)data;
    assert_int_equal(result, ERR_OK);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct place *place = data;

    place->is_ended += result != ERR_OK;
    if (result == ERR_OK) {
        assert_int_equal(buffer_append(&place->heard, chunk.base, chunk.size), ERR_OK);
        place->heard_size = (int)place->heard.size;
    }
}

static void on_written(void *data, enum err result)
{
    struct place *place = data;

    (void)result;
    place->unwritten--;
}

static void say(struct place *place, struct bytes bytes)
{
    assert_int_equal(env_stream_write(place->client, &bytes, 1, on_written, place), ERR_OK);
    place->unwritten++;
}

/* Connect and send a request; nothing is read yet. */
static void begin(struct place *place, const char *request)
{
    struct error error = {0};

    assert_int_equal(env_connect(place->rig.world.env, front_address(place->rig.front),
                         on_connected, place, &place->client, &error),
        ERR_OK);
    say(place, bytes_of_string(request));
}

static void listen_to_it(struct place *place)
{
    env_stream_read_start(place->client, on_read, place);
}

static bool has_heard(const struct place *place, const char *text)
{
    return place->heard.size > 0 &&
           memmem(place->heard.base, place->heard.size, text, strlen(text)) != NULL;
}

/* An answer of LARGE bytes that a slow client leaves with the node. */
static void a_slow_client_slows_the_node_down(void **cmocka_state)
{
    static const char head[] = "HTTP/1.1 200 OK\r\nContent-Length: 50331648\r\n\r\n";
    struct place *place = *cmocka_state;
    uint8_t *answer = calloc(1, sizeof head - 1 + LARGE);
    int size;

    assert_non_null(answer);
    memcpy(answer, head, sizeof head - 1);
    place->node.answer = bytes_of(answer, sizeof head - 1 + LARGE);
    begin(place, "GET " POD "/log HTTP/1.1\r\nConnection: close\r\n\r\n");
    posix_world_run_until(&place->rig.world, &place->node.connections, 1);
    posix_world_run_for(&place->rig.world, 300);
    assert_int_equal(place->node.writes, 1); /* Still on its way. */
    assert_true(env_stream_queued(place->node.stream) > LARGE - BUFFERS_MAX);
    listen_to_it(place);
    posix_world_run_until(&place->rig.world, &place->is_ended, 1);
    size = (int)(place->heard.size - LARGE);
    assert_true(size > 0 && size < 1000);
    assert_true(has_heard(place, "\r\nContent-Length: 50331648\r\n"));
    free(answer);
}

static void what_is_said_after_an_upgrade_comes_back_whole(void **cmocka_state)
{
    struct place *place = *cmocka_state;
    int head = 0;

    place->node.answer = bytes_of_string(SWITCHED);
    place->node.manner = NODE_PAPER_ECHOES;
    for (size_t i = 0; i < sizeof place->part; i++) {
        place->part[i] = (uint8_t)(i * 31 + i / 251);
    }
    begin(place, "POST " POD "/exec?command=cat HTTP/1.1\r\n" UPGRADE "early");
    listen_to_it(place);
    posix_world_run_until(&place->rig.world, &place->heard_size, 1);
    for (int i = 0; i < LARGE / 8 / PART; i++) {
        say(place, bytes_of(place->part, sizeof place->part));
    }
    while (!has_heard(place, "\r\n\r\nearly")) {
        posix_world_run_for(&place->rig.world, 1);
    }
    head = (int)((const uint8_t *)memmem(place->heard.base, place->heard.size, "early", 5) -
                 place->heard.base) +
           5;
    posix_world_run_until(&place->rig.world, &place->heard_size, head + LARGE / 8);
    for (int i = 0; i < LARGE / 8 / PART; i++) {
        assert_memory_equal(
            place->heard.base + head + (size_t)i * PART, place->part, sizeof place->part);
    }
}

/* The node reads nothing: the client's bytes stay with the client. */
static void a_slow_node_slows_the_client_down(void **cmocka_state)
{
    struct place *place = *cmocka_state;

    place->node.answer = bytes_of_string(SWITCHED);
    begin(place, "POST " POD "/exec?command=cat HTTP/1.1\r\n" UPGRADE);
    listen_to_it(place);
    posix_world_run_until(&place->rig.world, &place->heard_size, 1);
    env_stream_read_stop(place->node.stream);
    for (int i = 0; i < LARGE / PART; i++) {
        say(place, bytes_of(place->part, sizeof place->part));
    }
    posix_world_run_for(&place->rig.world, 300);
    assert_true(env_stream_queued(place->client) > LARGE - BUFFERS_MAX);
    /* Once the node reads again, everything arrives. */
    buffer_clear(&place->heard);
    env_stream_read_start(place->node.stream, on_read, place);
    posix_world_run_until(&place->rig.world, &place->heard_size, LARGE);
}

static void a_client_that_vanishes_lets_the_node_go(void **cmocka_state)
{
    struct place *place = *cmocka_state;

    place->node.answer = bytes_of_string(SWITCHED);
    begin(place, "POST " POD "/exec?command=cat HTTP/1.1\r\n" UPGRADE);
    listen_to_it(place);
    posix_world_run_until(&place->rig.world, &place->heard_size, 1);
    env_stream_destroy(&place->client);
    posix_world_run_until(&place->rig.world, &place->node.ended, 1);
}

/* -- Last words -------------------------------------------------------------------------------- */

static struct tls_context *make_tls(
    const struct credentials *authority, struct credentials *own, unsigned accepts)
{
    struct tls_options options = {.authority = buffer_bytes(&authority->certificate),
        .certificate = buffer_bytes(&own->certificate),
        .key = buffer_bytes(&own->key),
        .cluster_id = CREDENTIALS_CLUSTER,
        .accepts = accepts};
    struct tls_context *tls = NULL;
    struct error error = {0};

    assert_int_equal(tls_context_create(&options, &tls, &error), ERR_OK);
    credentials_deinit(own);
    return tls;
}

static void on_switched(void *data, struct http_reply *reply, struct bytes head)
{
    (void)head;
    assert_int_equal(reply->code, 101);
    *(int *)data = 1;
}

static void on_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    (void)data;
    (void)reply;
    (void)body;
}

static void on_reply_ended(void *data, enum err result, const char *text, bool is_sent)
{
    (void)data;
    (void)result;
    (void)text;
    (void)is_sent;
}

/* What is said last and the goodbye of TLS arrive together. */
static void a_node_gets_all_that_a_client_sent_before_it_left(void **cmocka_state)
{
    static const struct api_connection_hooks hooks = {
        .on_begun = on_switched, .on_progress = on_progress, .on_ended = on_reply_ended};
    struct bytes request =
        bytes_of_string("POST " POD "/exec?command=cat HTTP/1.1\r\nHost: a\r\n" UPGRADE);
    struct place *place = *cmocka_state;
    struct api_connection_options options = {.env = place->rig.world.env, .hooks = &hooks};
    struct credentials authority = {0}, own = {0};
    struct tls_context *server_tls, *client_tls;
    struct api_connection *client;
    struct error error = {0};
    int is_switched = 0;
    size_t before;

    credentials_make_authority(&authority);
    credentials_make_server(&own, &authority, 1);
    server_tls = make_tls(&authority, &own, (1u << PKI_ROLE_COUNT) - 1);
    credentials_make_admin(&own, &authority);
    client_tls = make_tls(&authority, &own, TLS_ACCEPT(PKI_ROLE_SERVER));
    api_rig_restart(&place->rig, server_tls);
    place->node.answer = bytes_of_string(SWITCHED);
    options.tls = client_tls;
    options.address = front_address(place->rig.front);
    assert_int_equal(api_connection_create(&options, &client, &error), ERR_OK);
    assert_int_equal(api_connection_ask(client, &request, 1, false, &is_switched), ERR_OK);
    posix_world_run_until(&place->rig.world, &is_switched, 1);
    before = place->node.heard.size;
    assert_int_equal(api_connection_send(client, bytes_of(place->part, 10000)), ERR_OK);
    api_connection_finish(client);
    posix_world_run_until(&place->rig.world, &place->node.ended, 1);
    assert_int_equal(place->node.heard.size - before, 10000);
    api_connection_destroy(&client);
    posix_world_run_for(&place->rig.world, 1);
    api_rig_restart(&place->rig, NULL);
    tls_context_destroy(&client_tls);
    tls_context_destroy(&server_tls);
    credentials_deinit(&authority);
}

static void a_client_that_vanishes_before_the_answer_lets_the_node_go(void **cmocka_state)
{
    struct place *place = *cmocka_state;

    place->node.answer = bytes_of_string("HTTP/1.1 200 OK\r\n");
    begin(place, "GET " POD "/log?follow=1 HTTP/1.1\r\n\r\n");
    posix_world_run_until(&place->rig.world, &place->node.connections, 1);
    posix_world_run_for(&place->rig.world, 20);
    env_stream_destroy(&place->client);
    posix_world_run_until(&place->rig.world, &place->node.ended, 1);
}

static void an_answer_that_breaks_off_does_so_for_the_client(void **cmocka_state)
{
    struct place *place = *cmocka_state;

    place->node.answer =
        bytes_of_string("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n");
    place->node.manner = NODE_PAPER_ENDS;
    begin(place, "GET " POD "/log?follow=1 HTTP/1.1\r\n\r\n");
    listen_to_it(place);
    posix_world_run_until(&place->rig.world, &place->is_ended, 1);
    assert_true(has_heard(place, "\r\n5\r\nhello\r\n"));
    assert_false(has_heard(place, "\r\n0\r\n"));
}

static void a_node_that_is_not_there_is_named(void **cmocka_state)
{
    struct place *place = *cmocka_state;

    env_listener_destroy(&place->node.listener);
    begin(place, "GET " POD "/log HTTP/1.1\r\nConnection: close\r\n\r\n");
    listen_to_it(place);
    posix_world_run_until(&place->rig.world, &place->is_ended, 1);
    assert_true(has_heard(place, "HTTP/1.1 500 "));
    assert_true(has_heard(place, "error dialing backend: 127.0.0.1:"));
    assert_true(has_heard(place, "connection refused"));
}

static void failures_of_the_node_are_handed_on(void **cmocka_state)
{
    static const char answer[] =
        "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: 14\r\n"
        "Connection: close\r\nDate: then\r\n\r\n{\"code\": 400}\n";
    struct place *place = *cmocka_state;

    place->node.answer = bytes_of_string(answer);
    begin(place, "POST " POD "/exec?command=cat HTTP/1.1\r\n" UPGRADE);
    listen_to_it(place);
    while (!has_heard(place, "{\"code\": 400}\n")) {
        posix_world_run_for(&place->rig.world, 1);
    }
    assert_true(has_heard(place, "HTTP/1.1 400 Bad Request\r\n"));
    assert_true(has_heard(place, "Content-Type: application/json\r\n"));
    assert_false(has_heard(place, "then"));
    assert_int_equal(place->is_ended, 0); /* The next request may follow. */
}

/* Much more than a request to the API itself may have. */
static void a_body_goes_on_while_it_comes(void **cmocka_state)
{
    static const char *const heads[] = {"Transfer-Encoding: chunked\r\n\r\n600000\r\n",
        "Content-Length: 6291456\r\nExpect: 100-continue\r\n\r\n"};
    struct place *place = *cmocka_state;
    const char *text = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
    char request[512];

    place->node.answer = bytes_of_string("");
    for (size_t i = 0; i < sizeof heads / sizeof heads[0]; i++) {
        snprintf(
            request, sizeof request, "PUT /api/v1/nodes/n/proxy/file HTTP/1.1\r\n%s", heads[i]);
        env_stream_destroy(&place->client);
        buffer_clear(&place->heard);
        begin(place, request);
        listen_to_it(place);
        for (int part = 0; part < 6291456 / PART; part++) {
            say(place, bytes_of(place->part, PART));
        }
        if (i == 0) {
            say(place, bytes_of_string("\r\n0\r\n\r\n"));
        }
        posix_world_run_until(&place->rig.world, &place->node.connections, (int)i + 1);
        while (place->node.heard.size < 6291456 || place->unwritten > 0) {
            posix_world_run_for(&place->rig.world, 1);
        }
        posix_world_run_for(&place->rig.world, 20);
        assert_true(place->node.heard.size < 6291456 + 20000);
        assert_memory_equal(place->node.heard.base, "PUT /file HTTP/1.1\r\n", 20);
        if (i == 0) {
            assert_memory_equal(
                place->node.heard.base + place->node.heard.size - 7, "\r\n0\r\n\r\n", 7);
        }
        assert_int_equal(
            env_stream_write(place->node.stream,
                &(struct bytes){(const uint8_t *)text, strlen(text)}, 1, on_written, place),
            ERR_OK);
        place->unwritten++;
        while (!has_heard(place, "\r\n\r\nok")) {
            posix_world_run_for(&place->rig.world, 1);
        }
        assert_int_equal(has_heard(place, "100 Continue"), i == 1);
        assert_false(has_heard(place, "Connection: close"));
    }
}

/* The rest of the body is not wanted then. */
static void an_answer_may_come_before_the_body_is_whole(void **cmocka_state)
{
    struct place *place = *cmocka_state;

    place->node.answer = bytes_of_string("HTTP/1.1 507 Full\r\nContent-Length: 2\r\n\r\nno");
    begin(place, "PUT /api/v1/nodes/n/proxy/file HTTP/1.1\r\nContent-Length: 999999999\r\n\r\nabc");
    listen_to_it(place);
    posix_world_run_until(&place->rig.world, &place->is_ended, 1);
    assert_true(has_heard(place, "HTTP/1.1 507 "));
    assert_true(has_heard(place, "Connection: close\r\n"));
    assert_true(has_heard(place, "\r\n\r\nno"));
}

static void the_server_stops_while_streams_are_open(void **cmocka_state)
{
    struct place *place = *cmocka_state;

    place->node.answer = bytes_of_string(SWITCHED);
    begin(place, "POST " POD "/exec?command=cat HTTP/1.1\r\n" UPGRADE);
    listen_to_it(place);
    posix_world_run_until(&place->rig.world, &place->heard_size, 1);
}

/* CVE-2020-8559 */
static void a_node_cannot_redirect_logs_or_upgrades(void **cmocka_state)
{
    static const char upgrade[] = "Connection: Upgrade\r\nUpgrade: SPDY/3.1\r\n";
    static const char *const requests[][3] = {{"GET", POD "/log", ""},
        {"POST", POD "/exec?command=cat", upgrade},
        {"POST", "/api/v1/nodes/n/proxy/exec/one/p/c", upgrade}};
    struct place *place = *cmocka_state;
    struct api_answer answer;

    place->node.answer = bytes_of_string(
        "HTTP/1.1 307 Temporary Redirect\r\nContent-Length: 0\r\nLocation: /api\r\n\r\n");
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        api_rig_request(&place->rig, requests[i][0], requests[i][1], requests[i][2],
            bytes_of_string(""), &answer);
        assert_int_equal(answer.code, 502);
        api_answer_deinit(&answer);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_slow_client_slows_the_node_down, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            what_is_said_after_an_upgrade_comes_back_whole, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_slow_node_slows_the_client_down, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_client_that_vanishes_lets_the_node_go, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_node_gets_all_that_a_client_sent_before_it_left, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_client_that_vanishes_before_the_answer_lets_the_node_go, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            an_answer_that_breaks_off_does_so_for_the_client, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_that_is_not_there_is_named, set_up, tear_down),
        cmocka_unit_test_setup_teardown(failures_of_the_node_are_handed_on, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_cannot_redirect_logs_or_upgrades, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_body_goes_on_while_it_comes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            an_answer_may_come_before_the_body_is_whole, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_server_stops_while_streams_are_open, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
