/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/conversation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "support/pipe_rig.h"
#include "support/stream_vector.h"

/* Channels over a pipe; the client's first byte asks for them. */
struct rig {
    struct pipe_rig pipe;
    struct conversation conversation;
    struct stream_vector_notes notes;
    enum err result; /* Of the negotiation. */
    int inputs;
    bool is_echoing;
    const char *protocol;
};

static void on_data(void *data, uint32_t id, struct bytes piece)
{
    struct rig *rig = data;

    stream_vector_hooks.on_data(&rig->notes, id, piece);
    if (rig->is_echoing) {
        conversation_send(&rig->conversation, CHANNEL_STDOUT, piece);
        conversation_end(&rig->conversation);
        conversation_send(&rig->conversation, CHANNEL_STDOUT, piece); /* Behind the end. */
    }
}

static void on_channel_opened(void *data, const struct channel *channel)
{
    stream_vector_hooks.on_opened(&((struct rig *)data)->notes, channel);
}

static void on_finished(void *data, uint32_t id)
{
    stream_vector_hooks.on_finished(&((struct rig *)data)->notes, id);
}

static const struct channels_hooks hooks = {.on_opened = on_channel_opened,
    .on_data = on_data,
    .on_finished = on_finished,
    .on_reset = on_finished};

/* The first byte asks for the upgrade; the headers are here. */
static void on_input(void *data, struct bytes chunk)
{
    struct rig *rig = data;
    struct http_head head = {.method = bytes_of_string("GET"),
        .headers = {{bytes_of_string("Connection"), bytes_of_string("Upgrade")},
            {bytes_of_string("Upgrade"), bytes_of_string("websocket")},
            {bytes_of_string("Sec-WebSocket-Version"), bytes_of_string("13")},
            {bytes_of_string("Sec-WebSocket-Key"), bytes_of_string("dGhlIHNhbXBsZSBub25jZQ==")},
            {bytes_of_string("Sec-WebSocket-Protocol"), bytes_of_string(rig->protocol)}},
        .headers_count = 5};
    const struct node_request request = {
        .kind = NODE_REQUEST_EXEC, .has_stdin = true, .has_stdout = true};
    struct session_shared shared = {.env = rig->pipe.world.env};
    const struct session_options options = {
        .shared = &shared, .head = &head, .request = &request, .pipe = rig->pipe.pipe};
    struct error error = {0};

    rig->inputs++;
    if (rig->conversation.channels == NULL) {
        rig->result = conversation_init(&rig->conversation, &options, &hooks, rig, &error);
    } else {
        conversation_feed(&rig->conversation, chunk);
    }
}

static void pass(void *data)
{
    (void)data;
}

static void on_closed(void *data, enum err result)
{
    (void)data;
    (void)result;
}

static const struct tls_pipe_hooks pipe_hooks = {
    .on_opened = pass, .on_input = on_input, .on_drained = pass, .on_closed = on_closed};

static void say(struct rig *rig, struct bytes bytes)
{
    pipe_rig_say(&rig->pipe, bytes);
    posix_world_run_until(&rig->pipe.world, &rig->inputs, rig->inputs + 1);
    posix_world_run_for(&rig->pipe.world, 10);
}

static void await_output(struct rig *rig, size_t size)
{
    while (rig->pipe.got.size < size) {
        posix_world_run_until(&rig->pipe.world, &rig->pipe.size, rig->pipe.size + 1);
    }
}

static struct rig *rig_create(const char *protocol)
{
    struct rig *rig = calloc(1, sizeof *rig);

    rig->protocol = protocol;
    pipe_rig_init(&rig->pipe, &pipe_hooks, rig);
    pipe_rig_read(&rig->pipe);
    say(rig, bytes_of_string("?"));
    if (rig->result == ERR_OK) {
        await_output(rig, 1);
    }
    return rig;
}

static void rig_destroy(struct rig *rig)
{
    conversation_deinit(&rig->conversation);
    pipe_rig_deinit(&rig->pipe);
    free(rig);
}

static void what_is_said_while_feeding_follows_and_nothing_behind_the_end(void **cmocka_state)
{
    struct rig *rig = rig_create("v5.channel.k8s.io");
    struct buffer input;
    (void)cmocka_state;

    assert_int_equal(rig->result, ERR_OK);
    assert_memory_equal(rig->pipe.got.base, "HTTP/1.1 101 ", 13);
    buffer_clear(&rig->pipe.got);
    buffer_init(&input, 4096);
    stream_vector_mask(2, bytes_of("\x00hi", 3), &input);
    rig->is_echoing = true;
    say(rig, buffer_bytes(&input));
    await_output(rig, 9);
    assert_int_equal(rig->pipe.got.size, 9);
    assert_memory_equal(rig->pipe.got.base, "\x82\x03\x01hi\x88\x02\x03\xe8", 9);
    buffer_deinit(&input);
    rig_destroy(rig);
}

static void a_client_is_asked_for_a_sign_of_life(void **cmocka_state)
{
    struct rig *rig = rig_create("v5.channel.k8s.io");
    (void)cmocka_state;

    buffer_clear(&rig->pipe.got);
    posix_world_run_for(&rig->pipe.world, CONVERSATION_PING_MS + 500);
    await_output(rig, 2);
    assert_int_equal(rig->pipe.got.size, 2);
    assert_memory_equal(rig->pipe.got.base, "\x89\x00", 2);
    rig_destroy(rig);
}

static void who_breaks_the_rules_is_cut_off(void **cmocka_state)
{
    struct rig *rig = rig_create("v5.channel.k8s.io");
    (void)cmocka_state;

    say(rig, bytes_of("\x82\x01\x61", 3));
    posix_world_run_until(&rig->pipe.world, &rig->pipe.ended, 1);
    conversation_send(&rig->conversation, CHANNEL_STDOUT, bytes_of_string("late"));
    rig_destroy(rig);
}

static void a_refusal_says_nothing_by_itself(void **cmocka_state)
{
    struct rig *rig = rig_create("v9.channel.k8s.io");
    (void)cmocka_state;

    assert_int_equal(rig->result, ERR_FORBIDDEN);
    assert_int_equal(rig->pipe.got.size, 0);
    rig_destroy(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_said_while_feeding_follows_and_nothing_behind_the_end),
        cmocka_unit_test(a_client_is_asked_for_a_sign_of_life),
        cmocka_unit_test(who_breaks_the_rules_is_cut_off),
        cmocka_unit_test(a_refusal_says_nothing_by_itself),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
