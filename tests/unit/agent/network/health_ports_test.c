/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/health_ports.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/env_sim.h"
#include "support/posix_world.h"
#include "unit/unit.h"

struct rig {
    struct posix_world world;
    struct health_ports *ports;
    uint16_t port;
    struct buffer answer;
    int ended;
};

/* Find a free port. */
static uint16_t find_port(void)
{
    struct sockaddr_in here = {.sin_family = AF_INET};
    socklen_t size = sizeof here;
    int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(probe, (struct sockaddr *)&here, size), 0);
    assert_int_equal(getsockname(probe, (struct sockaddr *)&here, &size), 0);
    close(probe);
    return ntohs(here.sin_port);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct rig *rig = data;

    if (result == ERR_OK) {
        assert_int_equal(buffer_append(&rig->answer, chunk.base, chunk.size), ERR_OK);
    } else {
        rig->ended = 1;
    }
}

static void on_connected(void *data, enum err result)
{
    (void)data;
    assert_int_equal(result, ERR_OK);
}

static void on_written(void *data, enum err result)
{
    (void)data;
    (void)result;
}

static const char *ask(struct rig *rig)
{
    struct bytes request = bytes_of_string("GET /healthz HTTP/1.1\r\n\r\n");
    struct env_stream *stream;
    struct error error;
    char address[32];

    rig->ended = 0;
    buffer_clear(&rig->answer);
    snprintf(address, sizeof address, "127.0.0.1:%u", rig->port);
    assert_int_equal(
        env_connect(rig->world.env, address, on_connected, rig, &stream, &error), ERR_OK);
    env_stream_read_start(stream, on_read, rig);
    assert_int_equal(env_stream_write(stream, &request, 1, on_written, rig), ERR_OK);
    posix_world_run_until(&rig->world, &rig->ended, 1);
    env_stream_destroy(&stream);
    assert_int_equal(buffer_append(&rig->answer, "", 1), ERR_OK);
    return (const char *)rig->answer.base;
}

TEST(a_node_reports_whether_it_has_endpoints)
{
    struct rig rig = {.port = find_port()};
    struct bytes service = bytes_of_string("one/web");

    posix_world_init(&rig.world);
    buffer_init(&rig.answer, 1 << 12);
    assert_int_equal(health_ports_create(rig.world.env, &rig.ports), ERR_OK);
    health_ports_set(rig.ports, service, rig.port, 2);
    assert_non_null(strstr(ask(&rig), "HTTP/1.1 200 OK\r\n"));
    assert_non_null(
        strstr(ask(&rig), "\"namespace\":\"one\",\"name\":\"web\"},\"localEndpoints\":2"));
    health_ports_set(rig.ports, service, rig.port, 0);
    assert_non_null(strstr(ask(&rig), "HTTP/1.1 503 Service Unavailable\r\n"));
    /* The port is free again. */
    health_ports_set(rig.ports, service, 0, 0);
    health_ports_set(rig.ports, bytes_of_string("one/other"), rig.port, 1);
    assert_non_null(strstr(ask(&rig), "\"name\":\"other\""));
    health_ports_destroy(&rig.ports);
    buffer_deinit(&rig.answer);
    posix_world_deinit(&rig.world);
}

static bool is_healthy(void *data)
{
    return *(bool *)data;
}

TEST(the_proxy_reports_failures_and_a_node_that_leaves)
{
    struct rig rig = {.port = find_port()};
    bool has_rules = true;
    struct health_ports_node node = {
        .port = rig.port, .is_healthy = is_healthy, .data = &has_rules};

    posix_world_init(&rig.world);
    buffer_init(&rig.answer, 1 << 12);
    assert_int_equal(health_ports_create(rig.world.env, &rig.ports), ERR_OK);
    health_ports_set_node(rig.ports, &node);
    assert_non_null(strstr(ask(&rig), "200 OK"));
    has_rules = false;
    assert_non_null(strstr(ask(&rig), "503 Service"));
    has_rules = node.is_leaving = true;
    health_ports_set_node(rig.ports, &node);
    assert_non_null(strstr(ask(&rig), "503 Service"));
    health_ports_destroy(&rig.ports);
    buffer_deinit(&rig.answer);
    posix_world_deinit(&rig.world);
}

TEST(a_client_that_sends_nothing_is_disconnected_at_the_deadline)
{
    const uint64_t deadline_ns = HEALTH_PORTS_DEADLINE_MS * UINT64_C(1000000);
    const struct health_ports_node node = {.port = 10256, .is_healthy = is_healthy};
    struct rig rig = {0};
    struct env_stream *stream;
    struct env_sim *sim;
    struct env *env;
    uint64_t start_ns;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    env = env_sim_host_env(env_sim_host_create(sim, "node"));
    assert_int_equal(health_ports_create(env, &rig.ports), ERR_OK);
    health_ports_set_node(rig.ports, &node);
    start_ns = env_sim_now_ns(sim);
    assert_int_equal(env_connect(env, "node:10256", on_connected, &rig, &stream, NULL), ERR_OK);
    env_stream_read_start(stream, on_read, &rig);
    env_sim_run_until(sim, start_ns + deadline_ns / 2);
    assert_false(rig.ended);
    env_sim_run_until(sim, start_ns + 2 * deadline_ns);
    assert_true(rig.ended);
    env_stream_destroy(&stream);
    health_ports_destroy(&rig.ports);
    env_sim_destroy(&sim);
}
