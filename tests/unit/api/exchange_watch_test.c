/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches of clients that take what they are sent when they like.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/front_impl.h"
#include "base/text.h"
#include "support/api_rig.h"

#define MAPS "/api/v1/namespaces/one/configmaps"

enum { COUNT = 60, SIZE = 100000, LARGEST = 2 * SIZE };

struct client {
    struct api_rig rig;
    struct exchange *watch;
    struct buffer got;
    size_t queued; /* Of it, what the client has not taken. */
    bool has_ended;
};

static void on_replied(void *data)
{
    (void)data;
    fail_msg("a watch streams");
}

static void on_streamed(void *data, struct bytes chunk)
{
    struct client *client = data;

    client->queued += chunk.size;
    if (chunk.size > 0) {
        assert_int_equal(buffer_append(&client->got, chunk.base, chunk.size), ERR_OK);
    }
}

static void on_ended(void *data)
{
    ((struct client *)data)->has_ended = true;
}

static size_t queued(void *data)
{
    return ((struct client *)data)->queued;
}

static void on_wanted(void *data)
{
    (void)data;
}

static const struct exchange_sink sink = {.on_replied = on_replied,
    .on_streamed = on_streamed,
    .on_ended = on_ended,
    .queued = queued,
    .on_wanted = on_wanted};

static void make_map(struct client *client, int number, int size)
{
    static char body[SIZE + 200];
    struct api_answer answer;

    snprintf(body, sizeof body, "{\"metadata\":{\"name\":\"m%d\"},\"data\":{\"a\":\"%0*d\"}}",
        number, size, number);
    api_rig_request(&client->rig, "POST", MAPS, "", bytes_of_string(body), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
}

static void client_init(struct client *client)
{
    *client = (struct client){0};
    api_rig_init_simulated(&client->rig);
    client->rig.is_alone = true;
    api_rig_make_namespace(&client->rig, "one");
    buffer_init(&client->got, 64 << 20);
}

static void client_deinit(struct client *client)
{
    exchange_destroy(&client->watch);
    buffer_deinit(&client->got);
    api_rig_deinit(&client->rig);
}

static void begin(struct client *client, const char *target)
{
    static const struct bytes masters = {(const uint8_t *)"system:masters", 14};
    struct http_head *head;

    client->watch = exchange_create(&client->rig.front->shared, &sink, client);
    assert_non_null(client->watch);
    head = exchange_head(client->watch);
    head->method = bytes_of_string("GET");
    head->target = bytes_of_string(target);
    exchange_actor(client->watch)->user = bytes_of_string("system:admin");
    exchange_actor(client->watch)->groups = &masters;
    exchange_actor(client->watch)->groups_count = 1;
    exchange_start(client->watch);
}

static size_t count(const struct client *client, const char *text)
{
    struct bytes rest = buffer_bytes(&client->got);
    size_t found = 0;
    const uint8_t *at;

    while (rest.size > 0 && (at = memmem(rest.base, rest.size, text, strlen(text))) != NULL) {
        found++;
        rest = bytes_of(at + 1, (size_t)(rest.base + rest.size - at - 1));
    }
    return found;
}

static void the_state_is_told_as_the_client_takes_it(void **cmocka_state)
{
    struct client client;
    (void)cmocka_state;

    client_init(&client);
    for (int i = 0; i < COUNT; i++) {
        make_map(&client, i, SIZE);
    }
    begin(&client, MAPS "?watch=true&sendInitialEvents=true&allowWatchBookmarks=true"
                        "&resourceVersionMatch=NotOlderThan");
    make_map(&client, COUNT, 1);
    while (client.queued > 0) {
        assert_true(client.queued < EXCHANGE_QUEUE_MAX + LARGEST);
        client.queued = 0;
        exchange_resume(client.watch);
        api_rig_run_for(&client.rig, 1); /* It may have to wait for its turn. */
    }
    assert_int_equal(count(&client, "\"type\":\"ADDED\""), COUNT + 1);
    assert_int_equal(count(&client, "initial-events-end"), 1);
    assert_false(client.has_ended);
    client_deinit(&client);
}

/* A client that went on from a bookmark would miss what it was not told yet. */
static void a_bookmark_passes_no_change_that_waits(void **cmocka_state)
{
    struct client client;
    (void)cmocka_state;

    client_init(&client);
    begin(&client, MAPS "?watch=true&allowWatchBookmarks=true&resourceVersion=1");
    make_map(&client, 0, 1);
    assert_int_equal(count(&client, "\"type\":\"ADDED\""), 1);
    client.queued = EXCHANGE_QUEUE_MAX;
    make_map(&client, 1, 1);
    buffer_clear(&client.got);
    env_sim_run_until(client.rig.sim, env_sim_now_ns(client.rig.sim) + 70 * ENV_SIM_SECOND);
    assert_int_equal(count(&client, "\"type\":\"BOOKMARK\""), 1);
    assert_int_equal(count(&client, "\"resourceVersion\":\"3\""), 0);
    client.queued = 0;
    exchange_resume(client.watch);
    assert_int_equal(count(&client, "\"type\":\"ADDED\""), 1);
    assert_int_equal(count(&client, "\"resourceVersion\":\"3\""), 1);
    client_deinit(&client);
}

/* The server is behind the client, as after a restart, and then loads a snapshot. */
static void a_server_that_catches_up_repeats_no_change(void **cmocka_state)
{
    struct client client;
    char target[128];

    (void)cmocka_state;
    client_init(&client);
    client.rig.has_log = true;
    snprintf(target, sizeof target, MAPS "?watch=true&resourceVersion=%llu",
        (unsigned long long)state_stat(client.rig.state).revision + 3);
    begin(&client, target);
    make_map(&client, 1, 1);
    api_rig_run_for(&client.rig, 10);
    core_reset(client.rig.core);
    api_rig_run_for(&client.rig, 10);
    for (int number = 2; number <= 4; number++) {
        make_map(&client, number, 1);
    }
    api_rig_run_for(&client.rig, 10);
    assert_int_equal(count(&client, "\"ADDED\""), 1);
    assert_int_equal(count(&client, "\"m4\""), 1);
    client_deinit(&client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_state_is_told_as_the_client_takes_it),
        cmocka_unit_test(a_bookmark_passes_no_change_that_waits),
        cmocka_unit_test(a_server_that_catches_up_repeats_no_change),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
