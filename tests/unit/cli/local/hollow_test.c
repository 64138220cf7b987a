/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/hollow.h"

#include <stdio.h>

#include "base/text.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define PODS "/api/v1/namespaces/default/pods"

enum { NODES = 3, TRIES = 1000, MINUTES_MS = 120000 };

struct scene {
    struct api_rig api;
    struct api_client *client;
    struct hollow *hollow;
    int readies;
};

static struct scene scene;

static void on_ready(void *data)
{
    ((struct scene *)data)->readies++;
}

static int setup(void **cmocka_state)
{
    const char *address;
    struct api_client_options client = {
        .agent = "test", .addresses = &address, .addresses_count = 1};
    struct hollow_options options = {.clients = &scene.client,
        .clients_count = 1,
        .nodes = NODES,
        .has_pods = true,
        .on_ready = on_ready,
        .data = &scene};

    (void)cmocka_state;
    scene = (struct scene){0};
    api_rig_init_simulated(&scene.api);
    api_rig_make_namespace(&scene.api, "default");
    api_rig_make_namespace(&scene.api, "kube-node-lease");
    address = front_address(scene.api.front);
    client.env = options.env = scene.api.world.env;
    assert_int_equal(api_client_create(&client, &scene.client), ERR_OK);
    assert_int_equal(hollow_create(&options, &scene.hollow), ERR_OK);
    for (int i = 0; i < TRIES && scene.readies == 0; i++) {
        api_rig_run_for(&scene.api, 10);
    }
    assert_int_equal(scene.readies, 1);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_client_destroy(&scene.client);
    hollow_destroy(&scene.hollow);
    api_rig_deinit(&scene.api);
    return 0;
}

static unsigned ask(
    const char *method, const char *path, const char *body, const char *at, const char *expected)
{
    struct api_answer answer;
    unsigned code;

    api_rig_request(&scene.api, method, path, "Content-Type: application/json\r\n",
        bytes_of_string(body), &answer);
    code = answer.code;
    if (at != NULL && !text_is(api_answer_text(&answer, at), expected)) {
        code = 0;
    }
    api_answer_deinit(&answer);
    return code;
}

TEST_WITH(nodes_are_ready_and_their_heartbeats_fill_no_log, setup, teardown)
{
    unsigned writes = scene.api.writes;

    assert_int_equal(
        ask("GET", "/api/v1/nodes/node-00002", "", "status.conditions.0.status", "True"), 200);
    api_rig_run_for(&scene.api, MINUTES_MS);
    assert_int_equal(scene.api.writes, writes);
    assert_true(scene.api.heartbeats >= NODES * (MINUTES_MS / HOLLOW_HEARTBEAT_MS - 1));
    assert_int_equal(hollow_refused(scene.hollow), 0);
}

TEST_WITH(simulated_pods_report_running_and_can_be_deleted, setup, teardown)
{
    unsigned code = 0;

    assert_int_equal(ask("POST", PODS,
                         "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"nodeName\":\"node-00001\","
                         "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}",
                         NULL, NULL),
        201);
    for (int i = 0; i < TRIES && code != 200; i++) {
        api_rig_run_for(&scene.api, 10);
        code = ask("GET", PODS "/p", "", "status.phase", "Running");
    }
    assert_int_equal(code, 200);
    assert_int_equal(ask("GET", PODS "/p", "", "status.containerStatuses.0.name", "c"), 200);
    assert_int_not_equal(ask("GET", PODS "/p", "", "status.podIP", ""), 200);
    assert_int_equal(hollow_running(scene.hollow), 1);
    assert_int_equal(ask("DELETE", PODS "/p", "", NULL, NULL), 200);
    for (int i = 0; i < TRIES && code != 404; i++) {
        api_rig_run_for(&scene.api, 10);
        code = ask("GET", PODS "/p", "", NULL, NULL);
    }
    assert_int_equal(code, 404);
}
