/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/front_streams.h"
#include "base/memory_budget.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "support/node_paper.h"

enum { ANSWERS_MAX = 128, WATCHES = 60, TEXT_MAX = 8 << 20 };

/* What came on one stream. */
struct answer {
    unsigned code;
    char etag[80];
    struct buffer body;
    int is_closed;
};

/* A client of HTTP/2 whose other side is the rig's front, on virtual time: a busy machine changes
 * nothing, and bytes are cut anywhere. */
struct client {
    struct api_rig rig;
    struct env_stream *stream;
    nghttp2_session *session;
    struct answer *answers; /* By half the stream's id. */
    struct bytes upload;
    size_t upload_at;
    int writes;
    int is_closed;
    unsigned replied;
    int wanted_is_there;
    size_t wanted; /* Bytes that the streams are to have together. */
    size_t taken;
};

static struct answer *answer_of(struct client *client, int32_t id)
{
    assert_true(id > 0 && id / 2 < ANSWERS_MAX);
    return &client->answers[id / 2];
}

static int on_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
    size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags, void *data)
{
    struct client *client = data;
    char text[8] = "";
    (void)session;
    (void)flags;

    if (name_size == 4 && memcmp(name, "etag", 4) == 0) {
        snprintf(answer_of(client, frame->hd.stream_id)->etag, 80, "%.*s", (int)value_size,
            (const char *)value);
    }

    if (name_size == 7 && memcmp(name, ":status", 7) == 0 && value_size == 3) {
        memcpy(text, value, 3);
        answer_of(client, frame->hd.stream_id)->code = (unsigned)strtoul(text, NULL, 10);
    }
    return 0;
}

static int on_piece(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *base,
    size_t size, void *data)
{
    struct client *client = data;
    (void)session;
    (void)flags;

    assert_int_equal(buffer_append(&answer_of(client, id)->body, base, size), ERR_OK);
    client->taken += size;
    client->wanted_is_there = client->wanted > 0 && client->taken >= client->wanted;
    return 0;
}

static int on_stream_closed(nghttp2_session *session, int32_t id, uint32_t code, void *data)
{
    struct client *client = data;
    (void)session;
    (void)code;

    answer_of(client, id)->is_closed = 1;
    client->replied++;
    return 0;
}

static ssize_t on_upload(nghttp2_session *session, int32_t id, uint8_t *base, size_t size,
    uint32_t *flags, nghttp2_data_source *source, void *data)
{
    struct client *client = data;
    size_t left = client->upload.size - client->upload_at;
    (void)session;
    (void)id;
    (void)source;

    size = left < size ? left : size;
    memcpy(base, client->upload.base + client->upload_at, size);
    client->upload_at += size;
    *flags |= client->upload_at == client->upload.size ? NGHTTP2_DATA_FLAG_EOF : 0;
    return (ssize_t)size;
}

static void on_written(void *data, enum err result)
{
    (void)result;
    ((struct client *)data)->writes--;
}

static void client_send(struct client *client)
{
    const uint8_t *base;
    ssize_t size;

    while (!client->is_closed && (size = nghttp2_session_mem_send(client->session, &base)) > 0) {
        /* The world copies nothing: the bytes stay in the buffer of the write that is under way. */
        struct bytes bytes = bytes_of(base, (size_t)size);
        client->writes++;
        if (env_stream_write(client->stream, &bytes, 1, on_written, client) != ERR_OK) {
            client->writes--;
            client->is_closed = 1;
        }
        while (client->writes > 0 && !client->is_closed) {
            api_rig_run_for(&client->rig, 1);
        }
    }
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct client *client = data;

    if (result != ERR_OK || nghttp2_session_mem_recv(client->session, chunk.base, chunk.size) < 0) {
        client->is_closed = 1;
    }
}

static void on_connected(void *data, enum err result)
{
    (void)data;
    assert_int_equal(result, ERR_OK);
}

static void client_connect(struct client *client, bool takes_by_hand)
{
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    struct error error = {0};

    client->answers = test_calloc(ANSWERS_MAX, sizeof *client->answers);
    for (unsigned i = 0; i < ANSWERS_MAX; i++) {
        buffer_init(&client->answers[i].body, TEXT_MAX);
    }
    assert_int_equal(nghttp2_session_callbacks_new(&callbacks), 0);
    assert_int_equal(nghttp2_option_new(&option), 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_field);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_piece);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
    nghttp2_option_set_no_auto_window_update(option, takes_by_hand);
    nghttp2_option_set_max_send_header_block_length(option, 1 << 20);
    assert_int_equal(nghttp2_session_client_new2(&client->session, callbacks, client, option), 0);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    assert_int_equal(nghttp2_submit_settings(client->session, NGHTTP2_FLAG_NONE, NULL, 0), 0);
    assert_int_equal(env_connect(client->rig.world.env, front_address(client->rig.front),
                         on_connected, client, &client->stream, &error),
        ERR_OK);
    env_stream_read_start(client->stream, on_read, client);
}

static void client_init(struct client *client, bool takes_by_hand)
{
    *client = (struct client){0};
    api_rig_init_simulated(&client->rig);
    client_connect(client, takes_by_hand);
}

static void client_deinit(struct client *client)
{
    env_stream_destroy(&client->stream);
    nghttp2_session_del(client->session);
    api_rig_run_for(&client->rig, 1);
    api_rig_deinit(&client->rig);
    for (unsigned i = 0; i < ANSWERS_MAX; i++) {
        buffer_deinit(&client->answers[i].body);
    }
    test_free(client->answers);
}

static void add_field(nghttp2_nv *field, char *name, char *value)
{
    *field = (nghttp2_nv){.name = (uint8_t *)name,
        .namelen = strlen(name),
        .value = (uint8_t *)value,
        .valuelen = strlen(value)};
}

/* Begin a request; `more` is the value of its authorization, NULL for none. */
static int32_t client_ask(
    struct client *client, const char *method, const char *path, char *more, struct bytes body)
{
    nghttp2_data_provider provider = {.read_callback = on_upload};
    static char names[][16] = {
        ":method", ":path", ":scheme", ":authority", "authorization", "http", "test"};
    char texts[2][512];
    nghttp2_nv fields[5];
    int32_t id;

    snprintf(texts[0], sizeof texts[0], "%s", method);
    snprintf(texts[1], sizeof texts[1], "%s", path);
    add_field(&fields[0], names[0], texts[0]);
    add_field(&fields[1], names[1], texts[1]);
    add_field(&fields[2], names[2], names[5]);
    add_field(&fields[3], names[3], names[6]);
    if (more != NULL) {
        add_field(&fields[4], names[4], more);
    }
    client->upload = body;
    client->upload_at = 0;
    id = nghttp2_submit_request(client->session, NULL, fields, more == NULL ? 4 : 5,
        body.size > 0 ? &provider : NULL, NULL);
    assert_true(id > 0);
    return id;
}

static void client_wait(struct client *client, const int *flag)
{
    for (unsigned i = 0; *flag == 0 && !client->is_closed; i++) {
        client_send(client);
        api_rig_run_for(&client->rig, 1);
        assert_true(i < 60000);
    }
}

static struct answer *client_request(
    struct client *client, const char *method, const char *path, const char *body)
{
    int32_t id = client_ask(client, method, path, NULL, bytes_of_string(body));
    struct answer *answer = answer_of(client, id);

    client_wait(client, &answer->is_closed);
    assert_true(answer->is_closed);
    return answer;
}

static bool holds(const struct answer *answer, const char *text)
{
    return answer->body.size > 0 &&
           memmem(answer->body.base, answer->body.size, text, strlen(text)) != NULL;
}

/* -- Tests ------------------------------------------------------------------------------------- */

static void requests_of_one_connection_are_answered_each_on_its_stream(void **cmocka_state)
{
    struct client client;
    struct answer *first, *second, *third;
    (void)cmocka_state;

    client_init(&client, false);
    first = answer_of(&client, client_ask(&client, "GET", "/healthz", NULL, bytes_of(NULL, 0)));
    second = answer_of(&client, client_ask(&client, "GET", "/version", NULL, bytes_of(NULL, 0)));
    third = answer_of(&client, client_ask(&client, "HEAD", "/version", NULL, bytes_of(NULL, 0)));
    client_wait(&client, &first->is_closed);
    client_wait(&client, &second->is_closed);
    client_wait(&client, &third->is_closed);
    assert_int_equal(first->code, 200);
    assert_true(holds(first, "ok"));
    assert_int_equal(second->code, 200);
    assert_true(holds(second, "gitVersion"));
    assert_int_equal(third->code, 200);
    assert_int_equal(third->body.size, 0);
    client_deinit(&client);
}

static void a_revoked_token_ends_its_streams_and_no_other(void **cmocka_state)
{
    static const char path[] = "/api/v1/namespaces?watch=1";
    char word[] = "Bearer abc";
    struct user_tokens *tokens = NULL;
    struct answer *lost, *kept;
    struct client client;
    (void)cmocka_state;

    client_init(&client, false);
    assert_int_equal(
        user_tokens_parse(bytes_of_string("abc,ann,u7,system:masters\n"), &tokens, NULL), ERR_OK);
    front_set_user_tokens(client.rig.front, tokens);
    lost = answer_of(&client, client_ask(&client, "GET", path, word, bytes_of(NULL, 0)));
    kept = answer_of(&client, client_ask(&client, "GET", path, NULL, bytes_of(NULL, 0)));
    assert_int_equal(
        client_request(&client, "POST", "/api/v1/namespaces", "{\"metadata\":{\"name\":\"one\"}}")
            ->code,
        201);
    assert_int_equal(lost->code, 200);
    assert_int_equal(lost->is_closed, 0);
    assert_int_equal(client_request(&client, "POST", "/apis/reckon.dev/v1/revocations",
                         "{\"metadata\":{\"name\":\"ba7816bf8f01cfea414140de5dae2223\"}}")
                         ->code,
        201);
    client_wait(&client, &lost->is_closed);
    assert_int_equal(lost->is_closed, 1);
    assert_int_equal(kept->is_closed, 0);
    lost = answer_of(&client, client_ask(&client, "GET", "/version", word, bytes_of(NULL, 0)));
    client_wait(&client, &lost->is_closed);
    assert_int_equal(lost->code, 401);
    front_set_user_tokens(client.rig.front, NULL);
    client_deinit(&client);
    user_tokens_destroy(&tokens);
}

static void blanks_around_a_value_are_no_part_of_it(void **cmocka_state)
{
    char known[] = "Bearer abc ", unknown[] = "Bearer abd ";
    struct user_tokens *tokens = NULL;
    struct answer *first, *second;
    struct client client;
    (void)cmocka_state;

    client_init(&client, false);
    assert_int_equal(
        user_tokens_parse(bytes_of_string("abc,ann,u7,system:masters\n"), &tokens, NULL), ERR_OK);
    front_set_user_tokens(client.rig.front, tokens);
    first = answer_of(&client, client_ask(&client, "GET", "/version", known, bytes_of(NULL, 0)));
    second = answer_of(&client, client_ask(&client, "GET", "/version", unknown, bytes_of(NULL, 0)));
    client_wait(&client, &first->is_closed);
    client_wait(&client, &second->is_closed);
    assert_int_equal(first->code, 200);
    assert_int_equal(second->code, 401);
    front_set_user_tokens(client.rig.front, NULL);
    client_deinit(&client);
    user_tokens_destroy(&tokens);
}

static void an_object_is_made_and_read(void **cmocka_state)
{
    struct client client;
    (void)cmocka_state;

    client_init(&client, false);
    assert_int_equal(
        client_request(&client, "POST", "/api/v1/namespaces", "{\"metadata\":{\"name\":\"one\"}}")
            ->code,
        201);
    assert_true(holds(client_request(&client, "GET", "/api/v1/namespaces/one", ""), "Active"));
    assert_int_equal(client_request(&client, "GET", "/api/v1/namespaces/two", "")->code, 404);
    client_deinit(&client);
}

static void a_long_list_arrives_whole(void **cmocka_state)
{
    enum { COUNT = 50, VALUE = 10000 };
    static char body[VALUE + 200];
    const struct answer *answer;
    struct client client;
    (void)cmocka_state;

    client_init(&client, false);
    for (int i = 0; i < COUNT; i++) {
        int size = snprintf(
            body, sizeof body, "{\"metadata\":{\"name\":\"n%02d\",\"annotations\":{\"a\":\"", i);
        memset(body + size, 'a', VALUE);
        memcpy(body + size + VALUE, "\"}}}", 5);
        assert_int_equal(client_request(&client, "POST", "/api/v1/namespaces", body)->code, 201);
    }
    answer = client_request(&client, "GET", "/api/v1/namespaces", "");
    assert_int_equal(answer->code, 200);
    assert_true(answer->body.size > COUNT * VALUE);
    assert_true(holds(answer, "\"name\":\"n00\""));
    assert_true(holds(answer, "\"name\":\"n49\""));
    assert_memory_equal(answer->body.base + answer->body.size - 3, "]}\n", 3);
    client_deinit(&client);
}

static void the_further_fields_of_an_answer_arrive(void **cmocka_state)
{
    struct client client;
    const char *etag;
    (void)cmocka_state;

    client_init(&client, false);
    etag = client_request(&client, "GET", "/openapi/v2", "")->etag;
    assert_true(strlen(etag) > 2);
    assert_int_equal(etag[0], '"');
    assert_int_equal(etag[strlen(etag) - 1], '"');
    client_deinit(&client);
}

static void what_is_too_large_is_refused_and_the_connection_goes_on(void **cmocka_state)
{
    struct client client;
    char *text = test_malloc(EXCHANGE_BODY_MAX + 2);
    char *more = test_malloc(HTTP_HEAD_SIZE_MAX);
    struct answer *answer;
    (void)cmocka_state;

    client_init(&client, false);
    memset(text, 'a', EXCHANGE_BODY_MAX + 1);
    text[EXCHANGE_BODY_MAX + 1] = '\0';
    answer = client_request(&client, "POST", "/api/v1/namespaces", text);
    assert_int_equal(answer->code, 413);
    assert_true(holds(answer, "limit is 3145728"));
    memset(more, 'a', HTTP_HEAD_SIZE_MAX);
    more[HTTP_HEAD_SIZE_MAX - 20] = '\0';
    answer = answer_of(&client, client_ask(&client, "GET", "/healthz", more, bytes_of(NULL, 0)));
    client_wait(&client, &answer->is_closed);
    assert_int_equal(answer->code, 431);
    assert_int_equal(client_request(&client, "GET", "/healthz", "")->code, 200);
    assert_false(client.is_closed);
    client_deinit(&client);
    test_free(more);
    test_free(text);
}

static void a_joining_server_serves_nothing_from_its_empty_state(void **cmocka_state)
{
    static const char *const pods = "/api/v1/pods?resourceVersion=0";
    struct client client;
    (void)cmocka_state;

    client_init(&client, false);
    core_set_joined(client.rig.core);
    assert_int_equal(client_request(&client, "GET", pods, "")->code, 503);
    assert_int_equal(client_request(&client, "GET", "/apis/example.org/v1/things", "")->code, 503);
    assert_int_equal(client_request(&client, "GET", "/livez", "")->code, 200);
    api_rig_make_cluster(&client.rig);
    assert_int_equal(client_request(&client, "GET", pods, "")->code, 200);
    client_deinit(&client);
}

static void a_watch_from_before_the_log_ends_once(void **cmocka_state)
{
    struct client client;
    struct answer *answer;
    (void)cmocka_state;

    client = (struct client){0};
    api_rig_init_simulated(&client.rig);
    api_rig_make_cluster(&client.rig);
    api_rig_restart(&client.rig, NULL);
    client.rig.has_log = true;
    client_connect(&client, false);
    answer = client_request(&client, "GET", "/api/v1/namespaces?watch=1&resourceVersion=1", "");
    assert_true(holds(answer, "too old resource version"));
    assert_ptr_equal(memchr(answer->body.base, '\n', answer->body.size),
        answer->body.base + answer->body.size - 1);
    client_deinit(&client);
}

static void a_watch_that_is_not_read_holds_up_no_other(void **cmocka_state)
{
    static const char *const path = "/api/v1/namespaces/one/configmaps?watch=1&resourceVersion=1";
    char *body = test_malloc(1 << 20);
    struct client client;
    int32_t slow;
    int32_t ids[WATCHES];
    size_t before;
    (void)cmocka_state;

    client_init(&client, true);
    api_rig_make_namespace(&client.rig, "one");
    slow = client_ask(&client, "GET", path, NULL, bytes_of(NULL, 0));
    for (unsigned i = 0; i < WATCHES; i++) {
        ids[i] = client_ask(&client, "GET", path, NULL, bytes_of(NULL, 0));
    }
    client_send(&client);
    /* More than a stream's window: the rest of it is never asked for. */
    before = (size_t)snprintf(body, 1 << 20, "{\"metadata\":{\"name\":\"big\"},\"data\":{\"a\":\"");
    memset(body + before, 'b', 100000);
    snprintf(body + before + 100000, 64, "\"}}");
    (void)client_ask(
        &client, "POST", "/api/v1/namespaces/one/configmaps", NULL, bytes_of_string(body));
    for (unsigned i = 0, done = 0; done < WATCHES; i++) {
        assert_true(i < 60000 && !client.is_closed);
        done = 0;
        for (unsigned k = 0; k < WATCHES; k++) {
            struct answer *answer = answer_of(&client, ids[k]);
            size_t size = answer->body.size;
            /* What has come is taken, of all but the slow one. */
            int32_t taken =
                nghttp2_session_get_stream_effective_recv_data_length(client.session, ids[k]);
            if (taken > 0) {
                assert_int_equal(
                    nghttp2_session_consume_stream(client.session, ids[k], (size_t)taken), 0);
            }
            done += size > 100000 && answer->body.base[size - 1] == '\n';
        }
        before = (size_t)nghttp2_session_get_effective_recv_data_length(client.session);
        if (before > 0) {
            assert_int_equal(nghttp2_session_consume_connection(client.session, before), 0);
        }
        client_send(&client);
        api_rig_run_for(&client.rig, 1);
    }
    api_rig_run_for(&client.rig, 1000);
    assert_int_equal(answer_of(&client, slow)->body.size, 65535);
    assert_int_equal(answer_of(&client, slow)->code, 200);
    client_deinit(&client);
    test_free(body);
}

static void node_say(struct client *client, struct node_paper *node, struct bytes text)
{
    client->writes++;
    assert_int_equal(env_stream_write(node->stream, &text, 1, on_written, client), ERR_OK);
}

/* More than the windows hold, and more than a request to the API itself may have. */
static void a_body_goes_on_to_a_node_while_it_comes(void **cmocka_state)
{
    enum { SIZE = 6 << 20 };
    struct client client;
    struct node_paper node;
    uint8_t *body = calloc(1, SIZE);
    struct answer *answer;
    (void)cmocka_state;

    assert_non_null(body);
    client_init(&client, false);
    node_paper_init(&node, client.rig.world.env);
    node_paper_register(&client.rig, "n", node_paper_port(&node));
    node.answer = bytes_of_string("");
    answer = answer_of(&client,
        client_ask(&client, "PUT", "/api/v1/nodes/n/proxy/file", NULL, bytes_of(body, SIZE)));
    while (node.heard.size < SIZE ||
           memcmp(node.heard.base + node.heard.size - 7, "\r\n0\r\n\r\n", 7) != 0) {
        client_send(&client);
        api_rig_run_for(&client.rig, 1);
        assert_false(client.is_closed);
    }
    node_say(&client, &node,
        bytes_of_string("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n"));
    while (!holds(answer, "ok")) {
        api_rig_run_for(&client.rig, 1);
    }
    assert_false(answer->is_closed); /* More may come. */
    node_say(&client, &node, bytes_of_string("0\r\n\r\n"));
    client_wait(&client, &answer->is_closed);
    assert_int_equal(answer->code, 200);
    node_paper_deinit(&node);
    client_deinit(&client);
    free(body);
}

/* How fast they come is measured by nghttp2, and by the machine's clock: the slowest would have to
 * take minutes to forgive so many. */
static void a_client_that_resets_without_end_loses_its_connection(void **cmocka_state)
{
    enum { RESETS = 20000 };
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
    /* The head of "GET /" whose body does not come, and that nobody wants it any more. */
    uint8_t frames[] = "\0\0\6\1\4\0\0\0\0\x82\x84\x86\x41\1a\0\0\4\3\0\0\0\0\0\0\0\0\x8";
    static const char goodbye[] = "\0\0\x8\7\0\0\0\0\0";
    struct api_rig rig;
    struct buffer text, answer;
    const uint8_t *end;
    uint32_t last; /* Stream that was looked at. */
    (void)cmocka_state;

    api_rig_init_simulated(&rig);
    buffer_init(&text, TEXT_MAX);
    buffer_init(&answer, TEXT_MAX);
    assert_int_equal(buffer_append(&text, preface, sizeof preface - 1), ERR_OK);
    for (uint32_t id = 1; id < 2 * RESETS; id += 2) {
        uint32_t wire = htonl(id);
        memcpy(frames + 5, &wire, 4);
        memcpy(frames + 20, &wire, 4);
        assert_int_equal(buffer_append(&text, frames, sizeof frames - 1), ERR_OK);
    }
    api_rig_exchange(&rig, buffer_bytes(&text), &answer);
    end = memmem(answer.base, answer.size, goodbye, sizeof goodbye - 1);
    assert_non_null(end);
    memcpy(&last, end + 9, 4);
    assert_in_range(ntohl(last) / 2, FRONT_RESETS_BURST, RESETS - 1);
    buffer_deinit(&answer);
    buffer_deinit(&text);
    api_rig_deinit(&rig);
}

static void what_is_no_http2_behind_the_preface_ends_the_connection(void **cmocka_state)
{
    struct api_rig rig;
    struct buffer answer;
    (void)cmocka_state;

    api_rig_init_simulated(&rig);
    buffer_init(&answer, 1 << 20);
    api_rig_exchange(&rig,
        bytes_of_string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n"),
        &answer);
    /* The server's settings, and why it goes away. */
    assert_true(answer.size > 9);
    assert_int_equal(answer.base[3], NGHTTP2_SETTINGS);
    buffer_deinit(&answer);
    api_rig_deinit(&rig);
}

static void a_stalled_watch_is_reset_early_when_memory_is_low(void **cmocka_state)
{
    static const char *const path = "/api/v1/namespaces/one/configmaps";
    static char body[200000];
    struct api_answer created;
    struct client client;
    size_t others = 0;
    int32_t id;
    (void)cmocka_state;

    client_init(&client, true);
    api_rig_make_namespace(&client.rig, "one");
    snprintf(
        body, sizeof body, "{\"metadata\":{\"name\":\"a\"},\"data\":{\"a\":\"%0*d\"}}", 190000, 0);
    api_rig_request(&client.rig, "POST", path, "", bytes_of_string(body), &created);
    api_answer_deinit(&created);
    id = client_ask(&client, "GET", "/api/v1/configmaps?watch=1", NULL, bytes_of(NULL, 0));
    client_send(&client);
    api_rig_run_for(&client.rig, 10000);
    assert_false(answer_of(&client, id)->is_closed);
    assert_true(memory_budget_used() > 300000);
    memory_budget_set(64 << 20);
    memory_budget_hold(&others, 62 << 20);
    api_rig_run_for(&client.rig, 3000);
    memory_budget_hold(&others, 0);
    memory_budget_set(SIZE_MAX);
    assert_true(answer_of(&client, id)->is_closed);
    assert_false(client.is_closed);
    assert_true(memory_budget_used() < 200000);
    client_deinit(&client);
    assert_int_equal(memory_budget_used(), 0);
}

static void on_drained(void *data)
{
    *(bool *)data = true;
}

static void a_drain_does_not_wait_for_a_stream_that_is_not_read(void **cmocka_state)
{
    static const char *const path = "/api/v1/namespaces/one/configmaps";
    static char body[200000];
    struct api_answer created;
    struct client client;
    bool is_drained = false;
    (void)cmocka_state;

    client_init(&client, true);
    api_rig_make_namespace(&client.rig, "one");
    snprintf(
        body, sizeof body, "{\"metadata\":{\"name\":\"a\"},\"data\":{\"a\":\"%0*d\"}}", 190000, 0);
    api_rig_request(&client.rig, "POST", path, "", bytes_of_string(body), &created);
    api_answer_deinit(&created);
    (void)client_ask(&client, "GET", "/api/v1/configmaps?watch=1", NULL, bytes_of(NULL, 0));
    client_send(&client);
    api_rig_run_for(&client.rig, 100);
    front_drain(client.rig.front, client.rig.world.env, on_drained, &is_drained);
    api_rig_run_for(&client.rig, 1000);
    assert_false(is_drained);
    api_rig_run_for(&client.rig, FRONT_DRAIN_STALL_MS);
    assert_true(is_drained);
    client_deinit(&client);
}

static void an_unhealthy_server_ends_the_watches_and_the_connection(void **cmocka_state)
{
    struct client client;
    int32_t id;
    (void)cmocka_state;

    client_init(&client, false);
    id = client_ask(&client, "GET", "/api/v1/configmaps?watch=1", NULL, bytes_of(NULL, 0));
    client_send(&client);
    api_rig_run_for(&client.rig, 3000);
    assert_int_equal(answer_of(&client, id)->code, 200);
    client.rig.is_unhealthy = true;
    api_rig_run_for(&client.rig, 3000);
    assert_true(answer_of(&client, id)->is_closed);
    assert_false(nghttp2_session_check_request_allowed(client.session));
    client_deinit(&client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_of_one_connection_are_answered_each_on_its_stream),
        cmocka_unit_test(a_revoked_token_ends_its_streams_and_no_other),
        cmocka_unit_test(blanks_around_a_value_are_no_part_of_it),
        cmocka_unit_test(an_object_is_made_and_read),
        cmocka_unit_test(a_long_list_arrives_whole),
        cmocka_unit_test(the_further_fields_of_an_answer_arrive),
        cmocka_unit_test(what_is_too_large_is_refused_and_the_connection_goes_on),
        cmocka_unit_test(a_joining_server_serves_nothing_from_its_empty_state),
        cmocka_unit_test(a_watch_from_before_the_log_ends_once),
        cmocka_unit_test(a_watch_that_is_not_read_holds_up_no_other),
        cmocka_unit_test(a_stalled_watch_is_reset_early_when_memory_is_low),
        cmocka_unit_test(a_drain_does_not_wait_for_a_stream_that_is_not_read),
        cmocka_unit_test(an_unhealthy_server_ends_the_watches_and_the_connection),
        cmocka_unit_test(a_body_goes_on_to_a_node_while_it_comes),
        cmocka_unit_test(a_client_that_resets_without_end_loses_its_connection),
        cmocka_unit_test(what_is_no_http2_behind_the_preface_ends_the_connection),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
