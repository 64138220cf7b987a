/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/env_sim.h"

enum { MESSAGE = 1024 * 1024, WRITES = 8 };

struct net {
    struct env_sim *sim;
    struct env_sim_host *hosts[2];
    struct env *envs[2];
    struct env_listener *listener; /* On host 1. */
    struct env_stream *client;
    struct env_stream *server;
    int connected;
    enum err connect_result;
    int answered;
    enum err write_result;
    uint64_t received;
    int ended;
    enum err end_result;
    const uint8_t *message;
};

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct net *net = data;

    if (result != ERR_OK) {
        net->ended++;
        net->end_result = result;
        return;
    }
    for (size_t i = 0, size; i < chunk.size; i += size) {
        const size_t at = (net->received + i) % MESSAGE;

        size = chunk.size - i < MESSAGE - at ? chunk.size - i : MESSAGE - at;
        if (memcmp(chunk.base + i, net->message + at, size) != 0) {
            fail_msg("wrong bytes after %llu", (unsigned long long)(net->received + i));
        }
    }
    net->received += chunk.size;
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct net *net = data;

    assert_null(net->server);
    net->server = stream;
}

static void on_connected(void *data, enum err result)
{
    struct net *net = data;

    net->connected++;
    net->connect_result = result;
}

static void on_written(void *data, enum err result)
{
    struct net *net = data;

    net->answered++;
    net->write_result = result;
}

static const uint8_t *shared_message(void)
{
    static uint8_t message[MESSAGE];
    static size_t filled;

    for (; filled < MESSAGE; filled++) {
        message[filled] = (uint8_t)(filled * 7 + filled / 251);
    }
    return message;
}

static void net_init(struct net *net, uint64_t seed)
{
    memset(net, 0, sizeof *net);
    assert_int_equal(env_sim_create(seed, &net->sim), ERR_OK);
    net->hosts[0] = env_sim_host_create(net->sim, "client");
    net->hosts[1] = env_sim_host_create(net->sim, "server");
    net->envs[0] = env_sim_host_env(net->hosts[0]);
    net->envs[1] = env_sim_host_env(net->hosts[1]);
    net->message = shared_message();
    assert_int_equal(
        env_listen(net->envs[1], "0.0.0.0:7000", on_accepted, net, &net->listener, NULL), ERR_OK);
    assert_string_equal(env_listener_address(net->listener), "server:7000");
}

static void net_deinit(struct net *net)
{
    env_stream_destroy(&net->client);
    env_stream_destroy(&net->server);
    env_listener_destroy(&net->listener);
    while (env_sim_step(net->sim)) {
    }
    env_sim_destroy(&net->sim);
}

static void net_connect(struct net *net, const char *address)
{
    assert_int_equal(
        env_connect(net->envs[0], address, on_connected, net, &net->client, NULL), ERR_OK);
    assert_int_equal(net->connected, 0);
}

static void net_pair(struct net *net, uint64_t seed)
{
    net_init(net, seed);
    net_connect(net, "server:7000");
    env_sim_run_until(net->sim, ENV_SIM_SECOND);
    assert_int_equal(net->connected, 1);
    assert_int_equal(net->connect_result, ERR_OK);
    assert_non_null(net->server);
}

static void net_write(struct net *net, struct env_stream *stream, int count)
{
    struct bytes parts[] = {bytes_of(net->message, 1000), bytes_of(NULL, 0),
        bytes_of(net->message + 1000, MESSAGE - 1000)};

    for (int i = 0; i < count; i++) {
        assert_int_equal(env_stream_write(stream, parts, 3, on_written, net), ERR_OK);
    }
}

static void run_for(struct net *net, uint64_t ns)
{
    env_sim_run_until(net->sim, env_sim_now_ns(net->sim) + ns);
}

static void bytes_arrive_intact_within_a_window(void **cmocka_state)
{
    struct net net;

    (void)cmocka_state;
    net_pair(&net, 1);
    assert_string_equal(env_stream_peer(net.client), "server:7000");
    net_write(&net, net.client, WRITES);
    assert_int_equal(net.answered, 0);
    run_for(&net, ENV_SIM_SECOND);
    /* Nobody reads: the writer is stuck with all but a window of its bytes. */
    assert_int_equal(net.answered, 0);
    assert_in_range(env_stream_queued(net.client), (WRITES - 1) * MESSAGE, WRITES * MESSAGE - 1000);
    env_stream_read_start(net.server, on_read, &net);
    run_for(&net, ENV_SIM_MS);
    env_stream_read_stop(net.server);
    assert_in_range(net.received, 1, (WRITES - 1) * MESSAGE);
    env_stream_read_start(net.server, on_read, &net);
    run_for(&net, 10 * ENV_SIM_SECOND);
    assert_int_equal(net.received, WRITES * MESSAGE);
    assert_int_equal(net.answered, WRITES);
    assert_int_equal(net.write_result, ERR_OK);
    assert_int_equal(env_stream_queued(net.client), 0);
    /* Closing one end is the end of the other's reading, after everything that was sent. */
    net_write(&net, net.client, 0);
    env_stream_destroy(&net.client);
    run_for(&net, ENV_SIM_SECOND);
    assert_int_equal(net.ended, 1);
    assert_int_equal(net.end_result, ERR_CLOSED);
    net_deinit(&net);
}

static void what_is_sent_at_once_keeps_its_place_in_the_order(void **cmocka_state)
{
    struct bytes rest;
    struct net net;
    size_t sent;

    (void)cmocka_state;
    net_init(&net, 4);
    net_connect(&net, "server:7000");
    assert_int_equal(env_stream_try_write(net.client, bytes_of(net.message, MESSAGE)), 0);
    env_sim_run_until(net.sim, env_sim_now_ns(net.sim) + 100 * ENV_SIM_MS);
    sent = env_stream_try_write(net.client, bytes_of(net.message, MESSAGE));
    assert_in_range(sent, 1, MESSAGE - 1);
    rest = bytes_of(net.message + sent, MESSAGE - sent);
    assert_int_equal(env_stream_write(net.client, &rest, 1, on_written, &net), ERR_OK);
    assert_int_equal(env_stream_try_write(net.client, bytes_of(net.message, 1)), 0);
    env_stream_read_start(net.server, on_read, &net);
    env_sim_run_until(net.sim, env_sim_now_ns(net.sim) + 10000 * ENV_SIM_MS);
    assert_int_equal(net.received, MESSAGE);
    assert_int_equal(net.answered, 1);
    net_deinit(&net);
}

static void what_is_written_before_the_connection_stands_follows_it(void **cmocka_state)
{
    struct net net;

    (void)cmocka_state;
    net_init(&net, 2);
    net_connect(&net, "server:7000");
    net_write(&net, net.client, 1);
    assert_int_equal(env_stream_queued(net.client), MESSAGE);
    run_for(&net, ENV_SIM_SECOND);
    env_stream_read_start(net.server, on_read, &net);
    run_for(&net, ENV_SIM_SECOND);
    assert_int_equal(net.received, MESSAGE);
    net_deinit(&net);
}

static void connecting_is_refused_unknown_or_times_out(void **cmocka_state)
{
    struct net net;

    (void)cmocka_state;
    net_init(&net, 3);
    net_connect(&net, "server:7001");
    run_for(&net, ENV_SIM_SECOND);
    assert_int_equal(net.connect_result, ERR_REFUSED);
    env_stream_destroy(&net.client);

    net.connected = 0;
    net_connect(&net, "nobody:7000");
    run_for(&net, ENV_SIM_SECOND);
    assert_int_equal(net.connect_result, ERR_NOT_FOUND);
    env_stream_destroy(&net.client);

    net.connected = 0;
    env_sim_set_cut(net.sim, net.hosts[1], net.hosts[0], true);
    net_connect(&net, "server:7000");
    run_for(&net, 100 * ENV_SIM_SECOND);
    assert_int_equal(net.connected, 0);
    run_for(&net, 100 * ENV_SIM_SECOND);
    assert_int_equal(net.connect_result, ERR_TIMEOUT);
    env_stream_destroy(&net.client);

    net.connected = 0;
    net_connect(&net, "server:7000");
    run_for(&net, 10 * ENV_SIM_SECOND);
    env_sim_set_cut(net.sim, net.hosts[1], net.hosts[0], false);
    run_for(&net, 10 * ENV_SIM_SECOND);
    assert_int_equal(net.connected, 1);
    assert_int_equal(net.connect_result, ERR_OK);
    env_stream_destroy(&net.client);

    net.connected = 0;
    env_listener_destroy(&net.listener);
    env_stream_destroy(&net.server);
    env_sim_host_crash(net.hosts[1], ENV_SIM_POWER_LOST);
    net_connect(&net, "server:7000");
    run_for(&net, ENV_SIM_SECOND);
    assert_int_equal(net.connect_result, ERR_REFUSED);
    net_deinit(&net);
}

static void a_cut_in_one_direction_holds_bytes_back_until_it_is_mended(void **cmocka_state)
{
    struct net net;

    (void)cmocka_state;
    net_pair(&net, 4);
    env_stream_read_start(net.server, on_read, &net);
    env_sim_set_cut(net.sim, net.hosts[0], net.hosts[1], true);
    net_write(&net, net.client, 1);
    run_for(&net, 30 * ENV_SIM_SECOND);
    assert_int_equal(net.received, 0);
    env_stream_read_start(net.client, on_read, &net);
    net_write(&net, net.server, 1);
    run_for(&net, 30 * ENV_SIM_SECOND);
    assert_int_equal(net.received, MESSAGE);
    env_sim_set_cut(net.sim, net.hosts[0], net.hosts[1], false);
    run_for(&net, 30 * ENV_SIM_SECOND);
    assert_int_equal(net.received, 2 * MESSAGE);
    env_sim_set_cut(net.sim, net.hosts[0], net.hosts[1], true);
    net_write(&net, net.client, 1);
    run_for(&net, 2000 * ENV_SIM_SECOND);
    assert_int_equal(net.ended, 2);
    assert_int_equal(net.end_result, ERR_TIMEOUT);
    net_deinit(&net);
}

static void connections_break_at_any_byte_and_writes_are_answered_once(void **cmocka_state)
{
    struct env_sim_link link = {
        .latency_min_us = 10, .latency_max_us = 900, .breaks_per_million = 50000};
    int partial = 0;

    (void)cmocka_state;
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct net net;

        net_pair(&net, seed);
        env_sim_set_link(net.sim, NULL, NULL, &link);
        env_stream_read_start(net.server, on_read, &net);
        net_write(&net, net.client, WRITES);
        run_for(&net, 10 * ENV_SIM_SECOND);
        if (net.ended > 0) {
            assert_int_equal(net.end_result, ERR_CONNECTION);
            assert_int_equal(env_stream_write(net.client, NULL, 0, on_written, &net), ERR_CLOSED);
            partial += net.received % MESSAGE != 0;
        } else {
            assert_int_equal(net.received, WRITES * MESSAGE);
        }
        assert_int_equal(net.answered, WRITES);
        net_deinit(&net);
    }
    assert_in_range(partial, 50, 100);
}

static void a_killed_process_resets_and_a_lost_machine_is_silent(void **cmocka_state)
{
    struct net net;

    (void)cmocka_state;
    net_pair(&net, 5);
    env_stream_read_start(net.client, on_read, &net);
    env_sim_host_crash(net.hosts[1], ENV_SIM_KILLED);
    run_for(&net, ENV_SIM_SECOND);
    assert_int_equal(net.ended, 1);
    net_deinit(&net);

    net_pair(&net, 6);
    env_stream_read_start(net.client, on_read, &net);
    env_sim_host_crash(net.hosts[1], ENV_SIM_POWER_LOST);
    net_write(&net, net.client, 1);
    run_for(&net, 60 * ENV_SIM_SECOND);
    assert_int_equal(net.ended, 0);
    env_sim_host_reboot(net.hosts[1]);
    run_for(&net, ENV_SIM_SECOND);
    assert_int_equal(net.ended, 1);
    assert_int_equal(net.end_result, ERR_CONNECTION);
    net_deinit(&net);
}

static void what_a_crashed_machine_was_writing_is_answered_when_the_simulation_goes(
    void **cmocka_state)
{
    enum env_sim_crash crashes[] = {ENV_SIM_KILLED, ENV_SIM_POWER_LOST};

    (void)cmocka_state;
    for (size_t i = 0; i < 2; i++) {
        struct net net;

        net_pair(&net, 9);
        net_write(&net, net.client, WRITES);
        run_for(&net, ENV_SIM_SECOND);
        assert_int_equal(net.answered, 0); /* Nobody reads. */
        env_sim_host_crash(net.hosts[0], crashes[i]);
        env_stream_destroy(&net.client);
        run_for(&net, ENV_SIM_SECOND);
        assert_int_equal(net.answered, 0);
        net_deinit(&net);
        assert_int_equal(net.answered, WRITES);
        assert_int_equal(net.write_result, ERR_CANCELED);
    }
}

static void destroy_in_read(void *data, enum err result, struct bytes chunk)
{
    struct net *net = data;

    (void)result;
    (void)chunk;
    net->ended++;
    env_stream_destroy(&net->server);
}

static void destroy_in_written(void *data, enum err result)
{
    struct net *net = data;

    net->answered++;
    net->write_result = result;
    env_stream_destroy(&net->client);
}

static void destroy_in_accepted(void *data, struct env_stream *stream)
{
    struct net *net = data;

    net->server = stream;
    env_listener_destroy(&net->listener);
}

static void destroy_in_connected(void *data, enum err result)
{
    struct net *net = data;

    assert_int_equal(result, ERR_OK);
    net->connected++;
    env_stream_destroy(&net->client);
}

static void every_handle_may_be_destroyed_in_its_own_callback(void **cmocka_state)
{
    struct bytes part = bytes_of_string("x");
    struct net net;

    (void)cmocka_state;
    net_pair(&net, 7);
    env_stream_read_start(net.server, destroy_in_read, &net);
    assert_int_equal(env_stream_write(net.client, &part, 1, destroy_in_written, &net), ERR_OK);
    net_write(&net, net.client, 2);
    run_for(&net, ENV_SIM_SECOND);
    assert_int_equal(net.answered, 3);
    assert_int_equal(net.write_result, ERR_CANCELED);
    assert_null(net.client);
    assert_null(net.server);
    env_listener_destroy(&net.listener);
    assert_int_equal(
        env_listen(net.envs[1], "server:0", destroy_in_accepted, &net, &net.listener, NULL),
        ERR_OK);
    net.connected = 0;
    assert_int_equal(env_connect(net.envs[0], env_listener_address(net.listener),
                         destroy_in_connected, &net, &net.client, NULL),
        ERR_OK);
    run_for(&net, ENV_SIM_SECOND);
    assert_null(net.listener);
    assert_int_equal(net.connected, 1);
    assert_non_null(net.server);
    net_deinit(&net);
}

static void addresses_in_use_or_of_others_cannot_be_listened_on(void **cmocka_state)
{
    struct env_listener *listener = NULL;
    struct error error = {0};
    struct net net;

    (void)cmocka_state;
    net_init(&net, 8);
    assert_int_equal(env_listen(net.envs[1], "server:7000", on_accepted, &net, &listener, &error),
        ERR_CONNECTION);
    assert_int_equal(env_listen(net.envs[1], "client:7001", on_accepted, &net, &listener, &error),
        ERR_CONNECTION);
    assert_int_equal(
        env_listen(net.envs[1], "server", on_accepted, &net, &listener, &error), ERR_INVALID);
    net_deinit(&net);
}

static uint64_t play(uint64_t seed)
{
    struct net net;
    uint64_t hash;

    net_pair(&net, seed);
    env_stream_read_start(net.server, on_read, &net);
    net_write(&net, net.client, 3);
    run_for(&net, ENV_SIM_SECOND);
    hash = env_sim_hash(net.sim);
    net_deinit(&net);
    return hash;
}

static void the_same_seed_gives_the_same_traffic(void **cmocka_state)
{
    (void)cmocka_state;
    for (uint64_t seed = 0; seed < 10; seed++) {
        assert_true(play(seed) == play(seed));
        assert_true(play(seed) != play(seed + 1));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_arrive_intact_within_a_window),
        cmocka_unit_test(what_is_sent_at_once_keeps_its_place_in_the_order),
        cmocka_unit_test(what_is_written_before_the_connection_stands_follows_it),
        cmocka_unit_test(connecting_is_refused_unknown_or_times_out),
        cmocka_unit_test(a_cut_in_one_direction_holds_bytes_back_until_it_is_mended),
        cmocka_unit_test(connections_break_at_any_byte_and_writes_are_answered_once),
        cmocka_unit_test(a_killed_process_resets_and_a_lost_machine_is_silent),
        cmocka_unit_test(what_a_crashed_machine_was_writing_is_answered_when_the_simulation_goes),
        cmocka_unit_test(every_handle_may_be_destroyed_in_its_own_callback),
        cmocka_unit_test(addresses_in_use_or_of_others_cannot_be_listened_on),
        cmocka_unit_test(the_same_seed_gives_the_same_traffic),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
