/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_service_linux.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/network/health/health_relay.h"
#include "agent/network/health/health_service.h"
#include "agent/probes/probe_relay.h"
#include "agent/probes/probe_service.h"
#include "support/confinement/confined_process.h"
#include "support/own_network.h"
#include "support/posix_world.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

enum { PRIVILEGED_PORT = 80 };

static int ended, alive;
static enum err result;

static void on_ended(void *data, enum err err, const char *text)
{
    (void)data;
    print_message("%s\n", text);
    result = err;
    ended++;
}

static void on_alive(void *data, const char *name)
{
    (void)data, (void)name;
    alive++;
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    return own_network_enter();
}

/* One real child probes the other. */
TEST_WITH(confined_children_resolve_a_host_name_and_serve_a_privileged_port, set_up, NULL)
{
    struct arena arena = {.size_max = 1 << 16};
    struct doc doc = wire_vector_json("{\"httpGet\":{}}", &arena);
    struct child_service_launcher prober, server;
    struct health_relay *health;
    struct probe_relay *probes;
    struct probe_call *call;
    struct posix_world world;
    char address[32];

    confined_process_require_root();
    posix_world_init(&world);
    child_service_launcher_init(&prober, PROBE_SERVICE_NAME, &probe_service_confinement);
    child_service_launcher_init(&server, HEALTH_SERVICE_NAME, &health_service_confinement);
    assert_int_equal(health_relay_create(world.env, &server.launcher,
                         (struct child_observer){.on_alive = on_alive}, &health),
        ERR_OK);
    health_relay_set(health, bytes_of_string("one/web"), PRIVILEGED_PORT, 1);
    posix_world_run_until(&world, &alive, 1);
    assert_int_equal(
        probe_relay_create(world.env, &prober.launcher, (struct child_observer){0}, &probes),
        ERR_OK);
    (void)snprintf(address, sizeof address, "localhost:%d", PRIVILEGED_PORT);
    assert_int_equal(
        probe_call_create(probes,
            &(struct network_probe_request){.doc = &doc, .address = address, .timeout_ms = 60000},
            on_ended, NULL, &call),
        ERR_OK);
    posix_world_run_until(&world, &ended, 1);
    assert_int_equal(result, ERR_OK);
    confined_process_inspect(prober.child.pid, &probe_service_confinement, "/etc/passwd");
    confined_process_inspect(server.child.pid, &health_service_confinement, "/etc/passwd");
    probe_call_destroy(&call);
    probe_relay_destroy(&probes);
    health_relay_destroy(&health);
    child_service_launcher_deinit(&prober);
    child_service_launcher_deinit(&server);
    arena_deinit(&arena);
    posix_world_run_for(&world, 1);
    posix_world_deinit(&world);
}

TEST(a_child_is_outdated_when_one_of_its_files_is_replaced)
{
    char path[] = "/tmp/reckon-child-XXXXXX";
    const struct confinement confinement = {
        .paths = &(struct confinement_path){.path = path}, .path_count = 1};
    struct child_service_launcher launcher;
    struct env_stream *stream;
    struct posix_world world;
    int file = mkstemp(path);

    posix_world_init(&world);
    child_service_launcher_init(&launcher, HEALTH_SERVICE_NAME, &confinement);
    assert_int_equal(launcher.launcher.start(&launcher.launcher, world.env, &stream, NULL), ERR_OK);
    assert_false(launcher.launcher.is_outdated(&launcher.launcher));
    assert_int_equal(folder_write(path, bytes_of_string("new"), 0600, false, NULL), ERR_OK);
    assert_true(launcher.launcher.is_outdated(&launcher.launcher));
    child_service_launcher_deinit(&launcher);
    env_stream_destroy(&stream);
    posix_world_deinit(&world);
    folder_close(&file);
    assert_int_equal(unlink(path), 0);
}

int main(int argc, char **argv)
{
    child_dispatch(argc, argv);
    return unit_run(NULL, NULL);
}
