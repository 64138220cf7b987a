/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange.h"
#include "api/front.h"
#include "base/memory_budget.h"
#include "base/text.h"
#include "support/node_paper.h"
#include "unit/unit.h"

/* The key and its accept value are the example of RFC 6455, 1.3. */
#define ASKS "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
#define UPGRADE ASKS "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
#define ACCEPT "\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"
#define WATCH "/api/v1/namespaces?watch=1&resourceVersion=0&timeoutSeconds=1"
#define CLOSE "\x88\x02\x03\xe8"
#define LOG "/api/v1/namespaces/one/pods/p/log"

static struct api_rig rig;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    return 0;
}

static void ask(const char *path, const char *headers, unsigned code, struct api_answer *out_answer)
{
    api_rig_request(&rig, "GET", path, headers, bytes_of(NULL, 0), out_answer);
    if (out_answer->code != code) {
        fail_msg("no %u but %.*s", code, TEXT_OF(buffer_bytes(&out_answer->text)));
    }
}

static void ask_only(const char *path, const char *headers, unsigned code)
{
    struct api_answer answer;

    ask(path, headers, code, &answer);
    api_answer_deinit(&answer);
}

static struct bytes body_of(const struct api_answer *answer)
{
    return bytes_of(answer->text.base + answer->body_at, answer->text.size - answer->body_at);
}

/* Take a message off the front of `rest`. */
static struct bytes next_message(struct bytes *rest, uint8_t kind)
{
    size_t size, head = 2;

    assert_true(rest->size >= 4);
    assert_int_equal(rest->base[0], 0x80 | kind);
    size = rest->base[1];
    if (size == 126) {
        size = (size_t)(rest->base[2] << 8 | rest->base[3]);
        head = 4;
    }
    assert_true(size < 1 << 16 && head + size <= rest->size);
    *rest = bytes_of(rest->base + head + size, rest->size - head - size);
    return bytes_of(rest->base - size, size);
}

TEST_WITH(each_event_of_a_watch_is_a_message, set_up, tear_down)
{
    struct api_answer answer;
    struct bytes rest, message;

    api_rig_make_namespace(&rig, "two");
    ask(WATCH, UPGRADE, 101, &answer);
    assert_non_null(memmem(answer.text.base, answer.body_at, ACCEPT, strlen(ACCEPT)));
    rest = body_of(&answer);
    for (unsigned i = 0; i < 2; i++) {
        message = next_message(&rest, 1);
        assert_true(text_begins(message, "{\"type\":\"ADDED\",\"object\":{"));
        assert_int_equal(message.base[message.size - 1], '\n');
    }
    assert_true(bytes_are_equal(rest, bytes_of_string(CLOSE)));
    api_answer_deinit(&answer);
    ask(WATCH, UPGRADE "Accept: application/vnd.kubernetes.protobuf\r\n", 101, &answer);
    rest = body_of(&answer);
    for (unsigned i = 0; i < 2; i++) {
        message = next_message(&rest, 2);
        assert_non_null(memmem(message.base, message.size, "ADDED", 5));
    }
    assert_true(bytes_are_equal(rest, bytes_of_string(CLOSE)));
    api_answer_deinit(&answer);
}

/* A client that keeps sending after the handshake. */
struct talker {
    struct env_stream *stream;
    struct buffer heard;
    int heard_size;
    int written, is_closed;
};

static void on_connected(void *data, enum err result)
{
    (void)data;
    assert_int_equal(result, ERR_OK);
}

static void on_written(void *data, enum err result)
{
    (void)result;
    ((struct talker *)data)->written++;
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct talker *talker = data;

    talker->is_closed = result != ERR_OK;
    if (result == ERR_OK) {
        assert_int_equal(buffer_append(&talker->heard, chunk.base, chunk.size), ERR_OK);
        talker->heard_size = (int)talker->heard.size;
    }
}

static void say(struct talker *talker, struct bytes bytes)
{
    int before = talker->written;

    assert_int_equal(env_stream_write(talker->stream, &bytes, 1, on_written, talker), ERR_OK);
    posix_world_run_until(&rig.world, &talker->written, before + 1);
}

/* Start a watch and wait for the response headers. */
static void begin_talking(struct talker *talker)
{
    struct error error = {0};

    *talker = (struct talker){0};
    buffer_init(&talker->heard, 1 << 16);
    assert_int_equal(env_connect(rig.world.env, front_address(rig.front), on_connected, talker,
                         &talker->stream, &error),
        ERR_OK);
    env_stream_read_start(talker->stream, on_read, talker);
    say(talker, bytes_of_string("GET /api/v1/nodes?watch=1 HTTP/1.1\r\n" UPGRADE "\r\n"));
    posix_world_run_until(&rig.world, &talker->heard_size, 1);
    while (memmem(talker->heard.base, talker->heard.size, "\r\n\r\n", 4) == NULL) {
        api_rig_run_for(&rig, 1);
    }
    assert_true(text_begins(buffer_bytes(&talker->heard), "HTTP/1.1 101 "));
}

static void end_talking(struct talker *talker)
{
    env_stream_destroy(&talker->stream);
    api_rig_run_for(&rig, 1);
    buffer_deinit(&talker->heard);
}

TEST_WITH(a_watch_ends_when_its_client_says_so, set_up, tear_down)
{
    static const char ping[] = "\x89\x81\x00\x00\x00\x00p", end[] = "\x88\x80\x00\x00\x00\x00";
    struct talker talker;
    int head_size;

    begin_talking(&talker);
    head_size = talker.heard_size;
    say(&talker, bytes_of(ping, sizeof ping - 1));
    posix_world_run_until(&rig.world, &talker.heard_size, head_size + 3);
    assert_memory_equal(talker.heard.base + talker.heard.size - 3, "\x8a\x01p", 3);
    say(&talker, bytes_of(end, sizeof end - 1));
    posix_world_run_until(&rig.world, &talker.is_closed, 1);
    assert_memory_equal(talker.heard.base + talker.heard.size - 2, "\x88\x00", 2);
    end_talking(&talker);
}

/* Otherwise a client could exhaust the server's memory with pongs that it never reads. */
TEST_WITH(a_client_that_reads_no_pongs_gets_no_more, set_up, tear_down)
{
    enum { PING_SIZE = 6 + 125, PINGS = 8000, TIMES = 24 };
    static uint8_t pings[PINGS * PING_SIZE];
    struct talker talker;

    for (size_t i = 0; i < PINGS; i++) {
        memcpy(pings + i * PING_SIZE, "\x89\xfd", 2);
    }
    begin_talking(&talker);
    env_stream_read_stop(talker.stream);
    for (int i = 0; i < TIMES; i++) {
        say(&talker, bytes_of(pings, sizeof pings));
    }
    assert_true(memory_budget_used() < 4 * EXCHANGE_QUEUE_MAX);
    end_talking(&talker);
}

TEST_WITH(errors_are_returned_over_http, set_up, tear_down)
{
    ask_only(WATCH, ASKS, 400);
    ask_only("/api/v1/nothing?watch=1", UPGRADE, 404);
    ask_only(LOG, UPGRADE, 404);
}

TEST_WITH(a_log_comes_in_pieces, set_up, tear_down)
{
    struct api_answer answer;
    struct node_paper node;

    node_paper_init(&node, rig.world.env);
    node_paper_register(&rig, "n", node_paper_port(&node));
    api_rig_request(&rig, "POST", "/api/v1/namespaces/one/pods", "",
        bytes_of_string("{\"metadata\":{\"name\":\"p\"},\"spec\":{\"nodeName\":\"n\","
                        "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}"),
        &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
    ask(LOG, UPGRADE, 101, &answer);
    assert_true(bytes_are_equal(body_of(&answer), bytes_of("\x82\x00\x82\x02ok" CLOSE, 10)));
    api_answer_deinit(&answer);
    ask(LOG, UPGRADE "Sec-WebSocket-Protocol: other, base64.binary.k8s.io\r\n", 101, &answer);
    assert_non_null(memmem(answer.text.base, answer.body_at,
        "\r\nSec-WebSocket-Protocol: base64.binary.k8s.io\r\n", 48));
    assert_true(bytes_are_equal(body_of(&answer), bytes_of("\x81\x00\x81\x04"
                                                           "b2s=" CLOSE,
                                                      12)));
    api_answer_deinit(&answer);
    ask_only(LOG, UPGRADE "Sec-WebSocket-Protocol: other\r\n", 403);
    node_paper_deinit(&node);
}

TEST_WITH(a_browser_sends_its_token_as_a_subprotocol, set_up, tear_down)
{
#define SHOWS "Sec-WebSocket-Protocol: base64url.bearer.authorization.k8s.io."
    struct user_tokens *tokens = NULL;
    struct api_answer answer;

    assert_int_equal(
        user_tokens_parse(bytes_of_string("abc,ann,u7,system:masters\n"), &tokens, NULL), ERR_OK);
    front_set_user_tokens(rig.front, tokens);
    ask(WATCH, UPGRADE SHOWS "YWJj, json\r\n", 101, &answer);
    assert_non_null(
        memmem(answer.text.base, answer.body_at, "\r\nSec-WebSocket-Protocol: json\r\n", 32));
    api_answer_deinit(&answer);
    ask_only(WATCH, UPGRADE SHOWS "YWJk, json\r\n", 401);
    front_set_user_tokens(rig.front, NULL);
    user_tokens_destroy(&tokens);
}
