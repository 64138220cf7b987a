/* SPDX-License-Identifier: Apache-2.0 */
/* UDP behaviour that is specific to env_posix. env_udp_test.c covers all implementations. */
#include <stdio.h>

#include "base/env_udp.h"
#include "support/posix_world.h"
#include "unit/unit.h"

enum { CLIENTS = 3, EACH = 50 /* More than one batch holds. */ };

struct client {
    struct env_udp *udp;
    char name;
    int next; /* Number of the answer that comes next. */
    int *answers;
};

static struct posix_world world;
static struct env_udp *server;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    posix_world_init(&world);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    env_udp_destroy(&server);
    posix_world_deinit(&world);
    return 0;
}

/* These replies are queued until the end of the receive batch. */
static void on_asked(void *data, const struct env_peer *from, struct bytes datagram)
{
    char text[32];
    int size = snprintf(text, sizeof text, "re: %.*s", (int)datagram.size, datagram.base);

    (void)data;
    env_udp_send(server, from, bytes_of(text, (size_t)size));
}

static void on_answered(void *data, const struct env_peer *from, struct bytes datagram)
{
    struct client *client = data;
    char expected[32];

    (void)from;
    snprintf(expected, sizeof expected, "re: %c%d", client->name, client->next++);
    assert_int_equal(datagram.size, strlen(expected));
    assert_memory_equal(datagram.base, expected, datagram.size);
    (*client->answers)++;
}

TEST_WITH(each_reply_in_a_batch_reaches_its_own_client, setup, teardown)
{
    struct client clients[CLIENTS];
    int answers = 0;

    assert_int_equal(env_udp_bind(world.env, "127.0.0.1:0", on_asked, NULL, &server, NULL), ERR_OK);
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = (struct client){.name = (char)('a' + i), .answers = &answers};
        assert_int_equal(env_udp_connect(world.env, env_udp_address(server), on_answered,
                             &clients[i], &clients[i].udp, NULL),
            ERR_OK);
    }
    for (int number = 0; number < EACH; number++) {
        for (int i = 0; i < CLIENTS; i++) {
            char text[16];
            int size = snprintf(text, sizeof text, "%c%d", clients[i].name, number);
            env_udp_send(clients[i].udp, NULL, bytes_of(text, (size_t)size));
        }
    }
    posix_world_run_until(&world, &answers, CLIENTS * EACH);
    for (int i = 0; i < CLIENTS; i++) {
        assert_int_equal(clients[i].next, EACH);
        env_udp_destroy(&clients[i].udp);
    }
}

static void count(void *data, const struct env_peer *from, struct bytes datagram)
{
    (void)from;
    (void)datagram;
    (*(int *)data)++;
}

static void on_refused(void *data, const struct env_peer *from, struct bytes datagram)
{
    assert_int_equal(datagram.size, 0);
    count(data, from, datagram);
}

/* The first datagram is refused. The socket must still reach a server that starts later. */
TEST_WITH(a_refused_datagram_is_reported_and_does_not_end_the_socket, setup, teardown)
{
    struct env_udp *client;
    char address[ENV_ADDRESS_MAX];
    int heard = 0, refused = 0;

    assert_int_equal(env_udp_bind(world.env, "127.0.0.1:0", count, &heard, &server, NULL), ERR_OK);
    snprintf(address, sizeof address, "%s", env_udp_address(server));
    assert_int_equal(
        env_udp_connect(world.env, address, on_refused, &refused, &client, NULL), ERR_OK);
    env_udp_destroy(&server);
    env_udp_send(client, NULL, bytes_of_string("lost"));
    posix_world_run_until(&world, &refused, 1);
    assert_int_equal(heard, 0);
    assert_int_equal(env_udp_bind(world.env, address, count, &heard, &server, NULL), ERR_OK);
    env_udp_send(client, NULL, bytes_of_string("heard"));
    posix_world_run_until(&world, &heard, 1);
    env_udp_destroy(&client);
}
