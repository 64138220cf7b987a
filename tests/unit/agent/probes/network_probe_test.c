/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/network_probe.h"

#include "support/confinement/child_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

static void on_ended(void *data, enum err result, const char *text)
{
    assert_string_equal(text, "the probe's httpHeaders cannot be sent");
    *(enum err *)data = result;
}

/* handler_test.c has the responses. */
TEST(a_header_with_a_line_break_is_refused_in_a_later_turn)
{
    struct arena arena = {.size_max = 1 << 16};
    struct doc doc = wire_vector_json(
        "{\"httpGet\":{\"httpHeaders\":[{\"name\":\"A\",\"value\":\"1\\r\\nB: 2\"}]}}", &arena);
    struct network_probe *probe;
    enum err result = ERR_OK;
    struct child_rig rig;

    child_rig_init(&rig, INLINE_SCRIPTED);
    assert_int_equal(network_probe_create(&(struct network_probe_options){.env = rig.env,
                                              .request = {&doc, "node:80", false, 1000},
                                              .on_ended = on_ended,
                                              .data = &result},
                         &probe),
        ERR_OK);
    assert_int_equal(result, ERR_OK);
    child_rig_run(&rig, 10);
    assert_int_equal(result, ERR_INVALID);
    network_probe_destroy(&probe);
    child_rig_deinit(&rig);
    arena_deinit(&arena);
}

/* A server that gives each client the same answer, `delay_ms` after its request. */
static struct {
    struct env_stream *stream;
    struct env_timer *timer;
    const char *answer;
    uint64_t delay_ms;
    int requests;
} web;

static void on_written(void *data, enum err result)
{
    (void)data;
    (void)result;
}

static void on_answer_due(void *data)
{
    const struct bytes answer = bytes_of_string(web.answer);

    assert_int_equal(env_stream_write(web.stream, &answer, 1, on_written, data), ERR_OK);
}

static void on_request(void *data, enum err result, struct bytes chunk)
{
    (void)data;
    if (result == ERR_OK && memmem(chunk.base, chunk.size, "GET ", 4) != NULL) {
        web.requests++;
        env_timer_start(web.timer, web.delay_ms, 0);
    }
}

static void on_accepted(void *data, struct env_stream *stream)
{
    env_stream_destroy(&web.stream);
    web.stream = stream;
    env_stream_read_start(stream, on_request, data);
}

static void on_judged(void *data, enum err result, const char *text)
{
    (void)text;
    *(enum err *)data = result;
}

/* ERR_BUSY if the probe or hook has not ended. The server never closes a connection. */
static enum err judge(const char *answer, bool is_hook, uint64_t delay_ms)
{
    struct arena arena = {.size_max = 1 << 16};
    struct doc doc = wire_vector_json("{\"httpGet\":{}}", &arena);
    struct env_listener *listener;
    struct network_probe *probe;
    enum err result = ERR_BUSY;
    struct child_rig rig = {0};

    child_rig_init(&rig, INLINE_SCRIPTED);
    web.answer = answer;
    web.delay_ms = delay_ms;
    web.requests = 0;
    assert_int_equal(env_timer_create(rig.env, on_answer_due, NULL, &web.timer), ERR_OK);
    assert_int_equal(
        env_listen(rig.env, "node:80", on_accepted, NULL, &listener, &(struct error){0}), ERR_OK);
    assert_int_equal(
        network_probe_create(&(struct network_probe_options){.env = rig.env,
                                 .request = {&doc, "node:80", is_hook, is_hook ? 0 : 1000},
                                 .on_ended = on_judged,
                                 .data = &result},
            &probe),
        ERR_OK);
    child_rig_run(&rig, delay_ms + 5000);
    network_probe_destroy(&probe);
    env_stream_destroy(&web.stream);
    env_timer_destroy(&web.timer);
    env_listener_destroy(&listener);
    child_rig_run(&rig, 10);
    child_rig_deinit(&rig);
    arena_deinit(&arena);
    return result;
}

#define OK "HTTP/1.1 200 OK\r\n"
#define BODY "Content-Length: 2\r\n\r\nok"
#define CHUNKED "Transfer-Encoding: chunked\r\n"

/* The expectations follow Go's net/http, and twin/pods gives a kubelet some of these answers. */
TEST(an_answer_is_judged_as_by_the_kubelet)
{
    static const struct {
        const char *answer;
        enum err result;
    } cases[] = {{OK BODY, ERR_OK}, {OK "A: b\r\n c\r\n\td\r\n" BODY, ERR_OK},
        {OK "Content-Length:\r\n 2\r\n\r\nok", ERR_OK}, {OK "A : b\r\nC D: e\r\n" BODY, ERR_OK},
        {OK "Content-Length : 9\r\n" BODY, ERR_OK},
        {OK CHUNKED "Content-Length: 99\r\n\r\n2\r\nok\r\n0\r\n\r\n", ERR_OK},
        {OK CHUNKED "\r\n2 \r\nok\r\n0\r\n\r\n", ERR_OK},
        {"HTTP/1.0 200 OK\r\n" CHUNKED BODY, ERR_OK}, {"HTTP/2.0  200\r\n" BODY, ERR_OK},
        {"HTTP/1.1 103 Hints\r\n\r\n" OK "A : b\r\n" BODY, ERR_OK},
        {"HTTP/1.1 101 Other\r\n\r\n", ERR_INVALID}, {"HTTP/1.1 999 Odd\r\n" BODY, ERR_INVALID},
        {"\r\n" OK BODY, ERR_PROTOCOL}, {"HTTP/1.1 20 OK\r\n" BODY, ERR_PROTOCOL},
        {"HTTP/11 200 OK\r\n" BODY, ERR_PROTOCOL}, {OK " A: b\r\n" BODY, ERR_PROTOCOL},
        {OK "A\r\n" BODY, ERR_PROTOCOL}, {OK ": b\r\n" BODY, ERR_PROTOCOL},
        {OK "A@: b\r\n" BODY, ERR_PROTOCOL}, {OK "A: \001\r\n" BODY, ERR_PROTOCOL},
        {OK "Content-Length: 3\r\n" BODY, ERR_PROTOCOL},
        {OK "Transfer-Encoding: gzip\r\n\r\n", ERR_PROTOCOL},
        {OK CHUNKED "\r\nzz\r\n", ERR_CANCELED}, {OK "\r\nok", ERR_CANCELED}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const enum err result = judge(cases[i].answer, false, 0);

        if (result != cases[i].result) {
            fail_msg("%s: %s", cases[i].answer, err_text(result));
        }
    }
}

TEST(a_body_that_never_comes_is_tried_three_times_and_decides_nothing)
{
    assert_int_equal(judge(OK "Content-Length: 2\r\n\r\n", false, 0), ERR_CANCELED);
    assert_int_equal(web.requests, 3);
}

TEST(only_the_start_of_an_endless_body_is_read)
{
    char answer[11 << 10] = OK "\r\n";

    memset(answer + strlen(answer), 'a', 10 << 10);
    assert_int_equal(judge(answer, false, 0), ERR_OK);
}

TEST(a_hook_waits_for_its_answer_and_for_the_body)
{
    assert_int_equal(judge(OK BODY, true, UINT64_C(7) * 24 * 3600 * 1000), ERR_OK);
    assert_int_equal(judge(OK "Content-Length: 2\r\n\r\n", true, 0), ERR_BUSY);
    assert_int_equal(judge(OK CHUNKED "\r\nzz\r\n", true, 0), ERR_OK);
}
