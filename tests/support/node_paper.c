/* SPDX-License-Identifier: Apache-2.0 */
#include "support/node_paper.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/http/http_head.h"
#include "base/auto.h"
#include "log/entry.h"
#include "state/command.h"
#include "state/object_doc.h"
#include "support/wire_vector.h"

enum { HEARD_MAX = 128 << 20 };

struct write {
    struct node_paper *node;
    uint8_t *copy;
};

static void on_written(void *data, enum err result)
{
    struct write *write = data;
    struct node_paper *node = write->node;

    (void)result;
    node->writes--;
    free(write->copy);
    free(write);
    if (node->manner == NODE_PAPER_ENDS && node->stream != NULL) {
        env_stream_destroy(&node->stream);
    }
}

static void send_bytes(struct node_paper *node, struct bytes bytes)
{
    struct write *write = malloc(sizeof *write);

    assert_non_null(write);
    *write = (struct write){.node = node, .copy = malloc(bytes.size + 1)};
    assert_non_null(write->copy);
    memcpy(write->copy, bytes.base, bytes.size);
    bytes.base = write->copy;
    assert_int_equal(env_stream_write(node->stream, &bytes, 1, on_written, write), ERR_OK);
    node->writes++;
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct node_paper *node = data;

    if (result != ERR_OK) {
        node->ended++;
        env_stream_destroy(&node->stream);
        return;
    }
    assert_int_equal(buffer_append(&node->heard, chunk.base, chunk.size), ERR_OK);
    if (!node->is_answered) {
        node->echoed = http_head_size(buffer_bytes(&node->heard));
        node->is_answered = node->echoed > 0;
        if (node->is_answered) {
            send_bytes(node, node->answer);
        }
    }
    if (node->is_answered && node->manner == NODE_PAPER_ECHOES && node->heard.size > node->echoed) {
        send_bytes(
            node, bytes_of(node->heard.base + node->echoed, node->heard.size - node->echoed));
        node->echoed = node->heard.size;
    }
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct node_paper *node = data;

    if (node->stream != NULL) {
        env_stream_destroy(&node->stream);
    }
    node->stream = stream;
    node->connections++;
    node->is_answered = false;
    buffer_clear(&node->heard);
    env_stream_read_start(stream, on_read, node);
}

void node_paper_init(struct node_paper *node, struct env *env)
{
    struct error error = {0};

    *node = (struct node_paper){.env = env,
        .answer = bytes_of_string("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n"
                                  "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n")};
    buffer_init(&node->heard, HEARD_MAX);
    assert_int_equal(
        env_listen(env, "127.0.0.1:0", on_accepted, node, &node->listener, &error), ERR_OK);
}

void node_paper_deinit(struct node_paper *node)
{
    env_stream_destroy(&node->stream);
    env_listener_destroy(&node->listener);
    buffer_deinit(&node->heard);
}

unsigned node_paper_port(const struct node_paper *node)
{
    return (unsigned)strtoul(strrchr(env_listener_address(node->listener), ':') + 1, NULL, 10);
}

void node_paper_register(struct api_rig *rig, const char *name, unsigned port)
{
    struct api_answer answer;
    char path[256];
    char body[512];

    snprintf(body, sizeof body, "{\"metadata\":{\"name\":\"%s\"}}", name);
    api_rig_request(rig, "POST", "/api/v1/nodes", "", bytes_of_string(body), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
    snprintf(path, sizeof path, "/api/v1/nodes/%s/status", name);
    snprintf(body, sizeof body,
        "{\"status\":{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"127.0.0.1\"}],"
        "\"daemonEndpoints\":{\"kubeletEndpoint\":{\"Port\":%u}}}}",
        port);
    api_rig_request(rig, "PATCH", path, "Content-Type: application/merge-patch+json\r\n",
        bytes_of_string(body), &answer);
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
}

void node_paper_stand_behind(
    struct api_rig *rig, const char *name, const char *port_name, unsigned port)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer payload = {.size_max = 1 << 16};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1 << 16};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of("", "endpoints", "one", name),
        .uid = (const uint8_t *)"0123456789abcdef"};
    char json[256];
    struct doc doc;

    arena_init(&arena, 1 << 20);
    (void)snprintf(json, sizeof json,
        "{\"subsets\":[{\"addresses\":[{\"ip\":\"127.0.0.1\",\"targetRef\":{\"kind\":\"Pod\","
        "\"namespace\":\"one\",\"name\":\"p\"}}],\"ports\":[{\"name\":\"%s\","
        "\"port\":%u}]}]}",
        port_name, port);
    doc = wire_vector_json(json, &arena);
    assert_int_equal(object_doc_pack(&doc, &arena, &payload), ERR_OK);
    operation.payload = buffer_bytes(&payload);
    assert_int_equal(buffer_append(&body, "0123456789abcdef", ENTRY_SALT_SIZE), ERR_OK);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    api_rig_apply(rig, buffer_bytes(&body));
}
