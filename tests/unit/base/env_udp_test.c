/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>

#include "base/env_udp.h"
#include "support/posix_world.h"
#include "unit/unit.h"

enum { MANY = 100 };

struct echo {
    struct posix_world world;
    struct env_udp *server, *client;
    int asked, answered;
    struct bytes expected;
    bool ends_itself; /* The server's callback destroys its socket. */
};

static void on_asked(void *data, const struct env_peer *from, struct bytes datagram)
{
    struct echo *echo = data;

    echo->asked++;
    env_udp_send(echo->server, from, datagram);
    if (echo->ends_itself) {
        env_udp_destroy(&echo->server);
    }
}

static void on_answered(void *data, const struct env_peer *from, struct bytes datagram)
{
    struct echo *echo = data;

    (void)from;
    assert_true(bytes_are_equal(datagram, echo->expected));
    echo->answered++;
}

static void echo_init(struct echo *echo, const char *address)
{
    *echo = (struct echo){0};
    posix_world_init(&echo->world);
    assert_int_equal(
        env_udp_bind(echo->world.env, address, on_asked, echo, &echo->server, NULL), ERR_OK);
    assert_int_equal(env_udp_connect(echo->world.env, env_udp_address(echo->server), on_answered,
                         echo, &echo->client, NULL),
        ERR_OK);
}

static void echo_deinit(struct echo *echo)
{
    env_udp_destroy(&echo->client);
    env_udp_destroy(&echo->server);
    posix_world_deinit(&echo->world);
}

TEST(a_burst_is_answered_datagram_by_datagram)
{
    static const char *const addresses[] = {"127.0.0.1:0", "[::1]:0"};

    for (int i = 0; i < 2; i++) {
        struct echo echo;
        echo_init(&echo, addresses[i]);
        echo.expected = bytes_of_string("what is your name?");
        for (int k = 0; k < MANY; k++) {
            env_udp_send(echo.client, NULL, echo.expected);
        }
        posix_world_run_until(&echo.world, &echo.answered, MANY);
        assert_int_equal(echo.asked, MANY);
        echo_deinit(&echo);
    }
}

TEST(oversized_datagrams_are_dropped)
{
    static const uint8_t longest[ENV_DATAGRAM_MAX + 1] = {1};
    struct echo echo;

    echo_init(&echo, "127.0.0.1:0");
    echo.expected = bytes_of(longest, ENV_DATAGRAM_MAX);
    env_udp_send(echo.client, NULL, bytes_of(longest, sizeof longest));
    env_udp_send(echo.client, NULL, echo.expected);
    posix_world_run_until(&echo.world, &echo.answered, 1);
    assert_int_equal(echo.asked, 1);
    echo_deinit(&echo);
}

/* Its owner would take it for a closed port, and stop waiting for the real reply. */
TEST(a_connected_socket_drops_empty_datagrams)
{
    struct echo echo;

    echo_init(&echo, "127.0.0.1:0");
    echo.expected = bytes_of_string("real");
    env_udp_send(echo.client, NULL, bytes_of("", 0));
    env_udp_send(echo.client, NULL, echo.expected);
    posix_world_run_until(&echo.world, &echo.answered, 1);
    assert_int_equal(echo.asked, 2);
    echo_deinit(&echo);
}

TEST(a_socket_can_send_and_close_in_its_own_callback)
{
    struct echo echo;

    echo_init(&echo, "127.0.0.1:0");
    echo.ends_itself = true;
    echo.expected = bytes_of_string("bye");
    env_udp_send(echo.client, NULL, echo.expected);
    env_udp_send(echo.client, NULL, echo.expected);
    posix_world_run_until(&echo.world, &echo.answered, 1);
    posix_world_run_for(&echo.world, 20);
    assert_int_equal(echo.asked, 1);
    echo_deinit(&echo);
}

TEST(binding_needs_a_local_numeric_address)
{
    struct posix_world world;
    struct env_udp *udp = NULL;
    struct error error;

    posix_world_init(&world);
    assert_int_equal(
        env_udp_bind(world.env, "localhost:0", on_asked, NULL, &udp, &error), ERR_INVALID);
    assert_string_equal(error.text, "\"localhost\" is not an IP address");
    assert_int_not_equal(
        env_udp_bind(world.env, "192.0.2.1:0", on_asked, NULL, &udp, &error), ERR_OK);
    assert_non_null(strstr(error.text, "cannot receive at 192.0.2.1:0: "));
    assert_null(udp);
    posix_world_deinit(&world);
}
