/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "support/stats_rig.h"

#include "base/text.h"
#include "support/network_paper.h"
#include "support/volumes_paper.h"

void stats_rig_init(struct stats_rig *rig)
{
    const char *address;

    api_rig_init_simulated(&rig->api);
    assert_int_equal(env_dir_make(rig->api.world.env, "/data"), ERR_OK);
    api_rig_make_namespace(&rig->api, "one");
    api_rig_make_namespace(&rig->api, "kube-node-lease");
    address = front_address(rig->api.front);
    assert_int_equal(api_client_create(&(struct api_client_options){.env = rig->api.world.env,
                                           .agent = "test",
                                           .addresses = &address,
                                           .addresses_count = 1},
                         &rig->client),
        ERR_OK);
    rig->paper = runtime_paper_create();
    stats_rig_start_agent(rig);
}

void stats_rig_start_agent(struct stats_rig *rig)
{
    static const struct host_facts host = {
        .cpu_millis = 2000, .memory = INT64_C(4) << 30, .pods = 110, .architecture = "amd64"};
    struct agent_options options = {.data_dir = "/data",
        .name = "n1",
        .address = "192.0.2.1",
        .pod_cidr = "10.244.1.0/24",
        .resolv_conf = "/dev/null",
        .host = &host};

    rig->runtime = runtime_paper_open(rig->paper, rig->api.world.env);
    rig->network = network_paper_create(rig->api.world.env);
    rig->volumes = volumes_paper_create(rig->api.world.env);
    options.env = rig->api.world.env;
    options.client = rig->client;
    options.runtime = rig->runtime;
    options.network = &rig->network->network;
    options.volumes = &rig->volumes->volumes;
    assert_int_equal(agent_create(&options, &rig->agent), ERR_OK);
}

void stats_rig_end_agent(struct stats_rig *rig)
{
    if (rig->agent != NULL) {
        rig->runtime->ops->destroy(rig->runtime);
        rig->network->network.ops->destroy(&rig->network->network);
        rig->volumes->volumes.ops->destroy(&rig->volumes->volumes);
        agent_destroy(&rig->agent);
    }
}

void stats_rig_deinit(struct stats_rig *rig)
{
    stats_rig_end_agent(rig);
    api_client_destroy(&rig->client);
    api_rig_deinit(&rig->api);
    runtime_paper_destroy(&rig->paper);
}

void stats_rig_make_pod(struct stats_rig *rig, const char *name)
{
    struct api_answer answer;
    char body[400];

    snprintf(body, sizeof body,
        "{\"metadata\":{\"name\":\"%s\",\"labels\":{\"app\":\"%s\"}},\"spec\":{\"nodeName\":\"n1\","
        "\"containers\":[{\"name\":\"web\",\"image\":\"web:1\"},{\"name\":\"side\",\"image\":"
        "\"web:1\"}]}}",
        name, name);
    api_rig_request(&rig->api, "POST", "/api/v1/namespaces/one/pods",
        "Content-Type: application/json\r\n", bytes_of_string(body), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
}
