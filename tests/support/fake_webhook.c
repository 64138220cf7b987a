/* SPDX-License-Identifier: Apache-2.0 */
#include "support/fake_webhook.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/http/http_head.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/tree.h"

enum { MEMORY_MAX = 16 << 20 };

struct connection {
    struct list link;
    struct fake_webhook *webhook;
    struct env_stream *stream;
    struct buffer input;
};

static void close_connection(struct connection *connection)
{
    list_remove(&connection->link);
    env_stream_destroy(&connection->stream);
    buffer_deinit(&connection->input);
    free(connection);
}

static void on_written(void *data, enum err result)
{
    (void)result;
    free(data);
}

static void respond(struct connection *connection, struct bytes request)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = MEMORY_MAX};
    const struct fake_webhook *webhook = connection->webhook;
    struct bytes body, text;
    struct doc review;
    char *copy;

    assert_int_equal(doc_json_decode(request, &arena, &review, NULL), ERR_OK);
    body = text_format(&arena,
        "{\"apiVersion\":\"%.*s\",\"kind\":\"%.*s\",\"response\":{\"uid\":\"%.*s\",%s}}",
        TEXT_OF(tree_text(&review, "apiVersion")), TEXT_OF(tree_text(&review, "kind")),
        TEXT_OF(tree_text(tree_at(&review, "request"), "uid")),
        webhook->build_response != NULL
            ? webhook->build_response(tree_at(&review, "request"), &arena)
            : webhook->response);
    text = text_format(
        &arena, "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n%.*s", body.size, TEXT_OF(body));
    copy = strdup((const char *)text.base);
    text = bytes_of_string(copy);
    assert_int_equal(env_stream_write(connection->stream, &text, 1, on_written, copy), ERR_OK);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct connection *connection = data;
    struct fake_webhook *webhook = connection->webhook;
    struct buffer *input = &connection->input;
    struct http_head head;
    size_t size;

    if (result != ERR_OK || webhook->drops_next) {
        webhook->drops_next = webhook->drops_next && result != ERR_OK;
        close_connection(connection);
        return;
    }
    assert_int_equal(buffer_append(input, chunk.base, chunk.size), ERR_OK);
    size = http_head_size(buffer_bytes(input));
    if (size == 0) {
        return;
    }
    assert_int_equal(http_head_decode(bytes_of(input->base, size), &head), ERR_OK);
    if (input->size < size + head.content_length) {
        return;
    }
    webhook->requests++;
    if (!text_begins(head.target, "/hang")) {
        respond(connection, buffer_rest(input, size, SIZE_MAX));
    }
    buffer_clear(input);
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct fake_webhook *webhook = data;
    struct connection *connection = calloc(1, sizeof *connection);

    assert_non_null(connection);
    connection->webhook = webhook;
    connection->stream = stream;
    buffer_init(&connection->input, MEMORY_MAX);
    list_push_back(&webhook->connections, &connection->link);
    webhook->accepted++;
    env_stream_read_start(stream, on_read, connection);
}

void fake_webhook_init(struct fake_webhook *webhook, struct env_sim *sim)
{
    *webhook = (struct fake_webhook){
        .host = env_sim_host_create(sim, "webhook"), .response = "\"allowed\":true"};
    list_init(&webhook->connections);
    assert_int_equal(env_listen(env_sim_host_env(webhook->host), "webhook:8443", on_accepted,
                         webhook, &webhook->listener, NULL),
        ERR_OK);
}

void fake_webhook_deinit(struct fake_webhook *webhook)
{
    struct list *link;

    while ((link = list_pop_front(&webhook->connections)) != NULL) {
        close_connection(LIST_ITEM(link, struct connection, link));
    }
    env_listener_destroy(&webhook->listener);
}
