/* SPDX-License-Identifier: Apache-2.0 */
#include "ui/ui_http.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/buffer.h"
#include "support/posix_world.h"
#include "unit/unit.h"

/* The server under test, between a fake API and a fake browser. */
static struct {
    struct posix_world world;
    struct ui_http *http;
    struct env_stream *api, *browser;
    struct buffer asked, answer;
    char host[64], token[64];
    int api_ended, answered, connected, asked_count;
    bool is_gone; /* Simulates a kubectl proxy that has exited. */
} rig;

static void on_written(void *data, enum err result)
{
    (void)data;
    (void)result;
}

static void say(struct env_stream *stream, const char *text)
{
    struct bytes part = bytes_of_string(text);

    assert_int_equal(env_stream_write(stream, &part, 1, on_written, NULL), ERR_OK);
}

static void on_asked(void *data, enum err result, struct bytes chunk)
{
    (void)data;
    if (result != ERR_OK) {
        rig.api_ended++;
        return;
    }
    assert_int_equal(buffer_append(&rig.asked, chunk.base, chunk.size), ERR_OK);
    rig.asked_count++;
}

static enum err on_connect(void *data, struct env_stream **out_stream)
{
    int pair[2];

    (void)data;
    if (rig.is_gone) {
        return ERR_CONNECTION;
    }
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    assert_int_equal(env_adopt(rig.world.env, pair[0], &rig.api), ERR_OK);
    env_stream_read_start(rig.api, on_asked, NULL);
    return env_adopt(rig.world.env, pair[1], out_stream);
}

static int setup(void **cmocka_state)
{
    struct ui_http_options options = {.address = "127.0.0.1:0", .connect = on_connect};
    struct error error = {0};

    (void)cmocka_state;
    memset(&rig, 0, sizeof rig);
    posix_world_init(&rig.world);
    options.env = rig.world.env;
    buffer_init(&rig.asked, 1 << 20);
    buffer_init(&rig.answer, 64 << 20);
    assert_int_equal(ui_http_create(&options, &rig.http, &error), ERR_OK);
    assert_int_equal(
        sscanf(ui_http_url(rig.http), "http://%63[^/]/?token=%63s", rig.host, rig.token), 2);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    ui_http_destroy(&rig.http);
    env_stream_destroy(&rig.api);
    env_stream_destroy(&rig.browser);
    posix_world_deinit(&rig.world);
    buffer_deinit(&rig.asked);
    buffer_deinit(&rig.answer);
    return 0;
}

static void on_connected(void *data, enum err result)
{
    (void)data;
    assert_int_equal(result, ERR_OK);
    rig.connected++;
}

static void on_answered(void *data, enum err result, struct bytes chunk)
{
    (void)data;
    if (result != ERR_OK) {
        rig.answered++;
        return;
    }
    assert_int_equal(buffer_append(&rig.answer, chunk.base, chunk.size), ERR_OK);
}

/* Send a request with a valid Host header and, if `is_known`, the access token. */
static void request(const char *line, const char *more, bool is_known)
{
    char text[1024], token[128] = "";

    if (is_known) {
        (void)snprintf(token, sizeof token, "X-Reckon-Token: %s\r\n", rig.token);
    }
    (void)snprintf(
        text, sizeof text, "%s HTTP/1.1\r\nHost: %s\r\n%s%s", line, rig.host, token, more);
    env_stream_destroy(&rig.browser);
    rig.connected = rig.answered = 0;
    buffer_clear(&rig.answer);
    assert_int_equal(
        env_connect(rig.world.env, rig.host, on_connected, NULL, &rig.browser, NULL), ERR_OK);
    posix_world_run_until(&rig.world, &rig.connected, 1);
    env_stream_read_start(rig.browser, on_answered, NULL);
    say(rig.browser, text);
}

static void assert_answer(const char *text)
{
    posix_world_run_until(&rig.world, &rig.answered, 1);
    assert_non_null(memmem(rig.answer.base, rig.answer.size, text, strlen(text)));
}

TEST_WITH(files_have_a_content_security_policy, setup, teardown)
{
    char target[128];

    (void)snprintf(target, sizeof target, "GET /?token=%s", rig.token);
    request(target, "\r\n", false);
    assert_answer("HTTP/1.1 200 OK\r\nContent-Type: text/html; charset=utf-8\r\n");
    assert_answer("Content-Security-Policy: default-src 'none'; script-src 'self';");
    assert_null(memmem(rig.answer.base, rig.answer.size, "Set-Cookie", strlen("Set-Cookie")));
    assert_answer("<script type=\"module\" src=\"app.js\">");
    request("GET /nothing.js", "\r\n", false);
    assert_answer("HTTP/1.1 404 ");
}

TEST_WITH(a_request_is_forwarded_without_browser_headers, setup, teardown)
{
    request("GET /record/history?limit=2",
        "Accept: application/json\r\nAuthorization: Basic eDp5\r\nImpersonate-User: x\r\n\r\n",
        true);
    posix_world_run_until(&rig.world, &rig.asked_count, 1);
    assert_int_equal(buffer_append(&rig.asked, "", 1), ERR_OK);
    assert_non_null(strstr((char *)rig.asked.base, "GET /record/history?limit=2 HTTP/1.1\r\n"));
    assert_non_null(strstr((char *)rig.asked.base, "\r\nAccept: application/json\r\n"));
    assert_null(strstr((char *)rig.asked.base, "Token"));
    assert_null(strstr((char *)rig.asked.base, "Authorization"));
    assert_null(strstr((char *)rig.asked.base, "Impersonate"));
    say(rig.api, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"items\":[]}");
    env_stream_end(rig.api);
    assert_answer("\r\n\r\n{\"items\":[]}");
}

TEST_WITH(a_body_is_forwarded_in_one_piece, setup, teardown)
{
    char more[256];

    (void)snprintf(more, sizeof more,
        "Origin: http://%s\r\nTransfer-Encoding: "
        "chunked\r\n\r\n3\r\n{\"a\r\n4\r\n\":1}\r\n0\r\n\r\n",
        rig.host);
    request("POST /record/rollback", more, true);
    posix_world_run_until(&rig.world, &rig.asked_count, 1);
    assert_int_equal(buffer_append(&rig.asked, "", 1), ERR_OK);
    assert_non_null(strstr((char *)rig.asked.base, "Content-Length: 7\r\n\r\n{\"a\":1}"));
}

TEST_WITH(a_long_response_waits_for_a_slow_browser, setup, teardown)
{
    enum { SIZE = 16 << 20 };
    char *text = malloc(SIZE + 1);

    assert_non_null(text);
    memset(text, 'x', SIZE);
    text[SIZE] = '\0';
    request("GET /record/history", "\r\n", true);
    posix_world_run_until(&rig.world, &rig.asked_count, 1);
    env_stream_read_stop(rig.browser);
    say(rig.api, text);
    env_stream_end(rig.api);
    posix_world_run_for(&rig.world, 50);
    assert_true(env_stream_queued(rig.api) > 0);
    env_stream_read_start(rig.browser, on_answered, NULL);
    posix_world_run_until(&rig.world, &rig.answered, 1);
    assert_int_equal(rig.answer.size, SIZE);
    free(text);
}

TEST_WITH(a_disconnect_cancels_the_request, setup, teardown)
{
    request("GET /record/history", "\r\n", true);
    posix_world_run_until(&rig.world, &rig.asked_count, 1);
    env_stream_destroy(&rig.browser);
    posix_world_run_until(&rig.world, &rig.api_ended, 1);
}

TEST_WITH(a_request_that_cannot_be_forwarded_reports_why, setup, teardown)
{
    request("GET /record/history", "\r\n", false);
    assert_answer("\"code\":401}");
    request("GET /record/history", "Content-Length: 1\r\nContent-Length: 2\r\n\r\n", true);
    assert_answer("HTTP/1.1 400 ");
    request("GET /record/%zz", "\r\n", true);
    assert_answer("HTTP/1.1 400 ");
    rig.is_gone = true;
    request("GET /record/history", "\r\n", true);
    assert_answer("HTTP/1.1 502 ");
    assert_int_equal(rig.asked.size, 0);
}
