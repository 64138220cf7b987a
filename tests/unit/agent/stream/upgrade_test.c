/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "agent/stream/upgrade.h"
#include "base/text.h"
#include "schema/tree.h"
#include "support/stream_vector.h"

#define KEY "dGhlIHNhbXBsZSBub25jZQ==" /* RFC 6455, 1.3. */

static struct http_head head;

static void begin(const char *upgrade)
{
    head = (struct http_head){.method = bytes_of_string("GET")};
    head.headers[head.headers_count++] =
        (struct http_header){bytes_of_string("Connection"), bytes_of_string("keep-alive, Upgrade")};
    head.headers[head.headers_count++] =
        (struct http_header){bytes_of_string("Upgrade"), bytes_of_string(upgrade)};
}

static void add(const char *name, const char *value)
{
    head.headers[head.headers_count++] =
        (struct http_header){bytes_of_string(name), bytes_of_string(value)};
}

static void begin_socket(const char *protocols)
{
    begin("websocket");
    add("sec-websocket-key", KEY);
    add("Sec-WebSocket-Version", "13");
    if (protocols != NULL) {
        add("Sec-WebSocket-Protocol", protocols);
    }
}

static void assert_chosen(
    enum node_request_kind kind, enum upgrade_transport transport, const char *reply)
{
    const struct node_request request = {.kind = kind, .ports_count = 1};
    struct upgrade upgrade;
    struct error error = {0};
    struct buffer out;

    if (upgrade_choose(&head, &request, &upgrade, &error) != ERR_OK) {
        fail_msg("%s", error.text);
    }
    assert_int_equal(upgrade.transport, transport);
    buffer_init(&out, UPGRADE_REPLY_MAX);
    assert_int_equal(upgrade_reply(&upgrade, &out), ERR_OK);
    assert_int_equal(buffer_append(&out, "", 1), ERR_OK);
    assert_string_equal((const char *)out.base, reply);
    buffer_deinit(&out);
}

#define SOCKET                                                                                     \
    "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"            \
    "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"
#define SPDY "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n"

static void the_best_protocol_of_those_offered_is_taken(void **cmocka_state)
{
    (void)cmocka_state;
    begin_socket("v3.channel.k8s.io, v4.channel.k8s.io,v5.channel.k8s.io");
    assert_chosen(NODE_REQUEST_EXEC, UPGRADE_WEB_SOCKET,
        SOCKET "Sec-WebSocket-Protocol: v5.channel.k8s.io\r\n\r\n");
    assert_chosen(NODE_REQUEST_FORWARD, UPGRADE_WEB_SOCKET,
        SOCKET "Sec-WebSocket-Protocol: v4.channel.k8s.io\r\n\r\n");
    begin_socket("SPDY/3.1+portforward.k8s.io");
    assert_chosen(NODE_REQUEST_FORWARD, UPGRADE_TUNNEL,
        SOCKET "Sec-WebSocket-Protocol: SPDY/3.1+portforward.k8s.io\r\n\r\n");
    begin_socket(NULL);
    assert_chosen(NODE_REQUEST_ATTACH, UPGRADE_WEB_SOCKET, SOCKET "\r\n");
    begin("SPDY/3.1");
    add("X-Stream-Protocol-Version", "v5.channel.k8s.io");
    add("X-Stream-Protocol-Version", "v4.channel.k8s.io");
    assert_chosen(NODE_REQUEST_EXEC, UPGRADE_SPDY,
        SPDY "X-Stream-Protocol-Version: v4.channel.k8s.io\r\n\r\n");
    begin("SPDY/3.1");
    add("X-Stream-Protocol-Version", "portforward.k8s.io");
    assert_chosen(NODE_REQUEST_FORWARD, UPGRADE_SPDY,
        SPDY "X-Stream-Protocol-Version: portforward.k8s.io\r\n\r\n");
}

static void assert_refused(enum node_request_kind kind, enum err err, const char *text)
{
    const struct node_request request = {.kind = kind};
    struct upgrade upgrade;
    struct error error = {0};

    assert_int_equal(upgrade_choose(&head, &request, &upgrade, &error), err);
    if (strstr(error.text, text) == NULL) {
        fail_msg("%s", error.text);
    }
}

static void what_we_do_not_speak_is_refused(void **cmocka_state)
{
    (void)cmocka_state;
    begin("h2c");
    assert_refused(NODE_REQUEST_EXEC, ERR_INVALID, "Upgrade request required");
    head = (struct http_head){.method = bytes_of_string("GET")};
    assert_refused(NODE_REQUEST_EXEC, ERR_INVALID, "Upgrade request required");
    begin("websocket");
    assert_refused(NODE_REQUEST_EXEC, ERR_INVALID, "not a valid WebSocket version 13 request");
    begin_socket("v9.channel.k8s.io");
    assert_refused(
        NODE_REQUEST_EXEC, ERR_FORBIDDEN, "none of the protocols in Sec-WebSocket-Protocol");
    begin_socket("v4.channel.k8s.io");
    assert_refused(NODE_REQUEST_FORWARD, ERR_INVALID, "query parameter \"port\" is required");
    begin("SPDY/3.1");
    add("X-Stream-Protocol-Version", "v4.channel.k8s.io");
    assert_refused(
        NODE_REQUEST_FORWARD, ERR_FORBIDDEN, "none of the protocols in X-Stream-Protocol-Version");
}

/* The recorded server did not know version 5 yet; ours gives the same to whoever is ahead of it. */
static void newer_clients_get_the_refusal_after_which_they_try_older_ways(void **cmocka_state)
{
    struct stream_vector *vector = calloc(1, sizeof *vector);
    struct upgrade upgrade;
    struct error error = {0};
    (void)cmocka_state;

    assert_non_null(vector);
    stream_vector_init(vector, "182-ws5-refused-403");
    assert_int_equal(vector->upgrade.version, 5);
    for (unsigned i = 0; i < vector->head.headers_count; i++) {
        struct http_header *header = &vector->head.headers[i];
        if (text_is(header->value, "v5.channel.k8s.io")) {
            header->value = bytes_of_string("v6.channel.k8s.io");
        }
    }
    assert_int_equal(
        err_http_code(upgrade_choose(&vector->head, &vector->request, &upgrade, &error)),
        tree_int(doc_lookup(&vector->doc, "response"), "status"));
    stream_vector_deinit(vector);
    free(vector);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_best_protocol_of_those_offered_is_taken),
        cmocka_unit_test(what_we_do_not_speak_is_refused),
        cmocka_unit_test(newer_clients_get_the_refusal_after_which_they_try_older_ways),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
