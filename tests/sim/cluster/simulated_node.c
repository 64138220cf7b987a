/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "sim/cluster/kube_sim.h"
#include "support/network_paper.h"
#include "support/volumes_paper.h"

enum { HARM_MS = 70000, DELAY_MS = 4000, WORK_MAX = 150 };

/* The runtime calls into which faults are injected. */
static const enum runtime_paper_call calls[] = {RUNTIME_PAPER_IMAGE, RUNTIME_PAPER_SANDBOX_START,
    RUNTIME_PAPER_CONTAINER_CREATE, RUNTIME_PAPER_CONTAINER_START};
enum { CALLS = sizeof calls / sizeof calls[0] };

/* Create the directories that exist before a real agent starts. */
static void make_folders(struct env *env)
{
    static const char *const folders[] = {"data", "data/logs"};

    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) {
        enum err err = env_dir_make(env, folders[i]);

        CHECK(err == ERR_OK || err == ERR_EXISTS);
    }
}

static void open_agent(struct simulated_node *node)
{
    struct env *env = env_sim_host_env(node->host);
    const struct api_client_options client = {.env = env,
        .agent = node->name,
        .addresses = sim_plane_addresses,
        .addresses_count = node->kube->options.servers_count};
    struct agent_options options = {.env = env,
        .data_dir = "data",
        .name = node->name,
        .address = node->address,
        .resolv_conf = "resolv.conf",
        .incarnation = node->kube->options.is_restore ? &node->kube->incarnation : NULL,
        .host = &node->facts};

    make_folders(env);
    CHECK(api_client_create(&client, &node->client) == ERR_OK);
    node->runtime = runtime_paper_open(node->paper, env);
    node->network = network_paper_create(env);
    node->volumes = volumes_paper_create(env);
    options.client = node->client;
    options.runtime = node->runtime;
    options.network = &node->network->network;
    options.volumes = &node->volumes->volumes;
    CHECK(agent_create(&options, &node->agent) == ERR_OK);
}

static void close_agent(struct simulated_node *node)
{
    if (node->agent == NULL) {
        return;
    }
    node->runtime->ops->destroy(node->runtime);
    node->network->network.ops->destroy(&node->network->network);
    node->volumes->volumes.ops->destroy(&node->volumes->volumes);
    agent_destroy(&node->agent);
    api_client_destroy(&node->client);
}

void simulated_node_create(struct kube_sim *kube, uint32_t place)
{
    struct simulated_node *node = &kube->nodes[place];

    *node = (struct simulated_node){.kube = kube,
        .facts = {.cpu_millis = 2000,
            .memory = INT64_C(4) << 30,
            .disk = INT64_C(10) << 30,
            .pods = 30,
            .architecture = "amd64"}};
    snprintf(node->name, sizeof node->name, "n%u", place % KUBE_SIM_NODES_MAX);
    snprintf(node->address, sizeof node->address, "192.0.2.%u", 1 + place % KUBE_SIM_NODES_MAX);
    node->host = env_sim_host_create(kube->plane->sim, node->name);
    node->paper = runtime_paper_create();
    open_agent(node);
}

void simulated_node_destroy(struct simulated_node *node)
{
    close_agent(node);
    runtime_paper_destroy(&node->paper);
}

/* -- Containers -------------------------------------------------------------------------------- */

/* Containers named "work" exit by themselves. Others exit only while faults are injected. */
static void on_container_found(void *data, const char *id, const char *path)
{
    struct simulated_node *node = data;
    struct kube_sim *kube = node->kube;
    bool is_work = strstr(path, "/work/") != NULL;
    int code = 0, killed = 0;

    if (kube_sim_random(kube, is_work ? 16 : 400) != 0 || (kube->is_calm && !is_work)) {
        return;
    }
    if (!kube->is_calm && kube_sim_random(kube, 3) == 0) {
        code = 1 + (int)kube_sim_random(kube, 3);
        killed = kube_sim_random(kube, 3) == 0 ? SIGKILL : 0;
    }
    kube->exits++;
    runtime_paper_exit(node->paper, id, killed != 0 ? 128 + killed : code, killed, false);
}

bool simulated_node_runs(
    const struct simulated_node *node, const char *pod_uid, const char *container)
{
    const struct runtime_paper_container *found =
        runtime_paper_container(node->paper, pod_uid, container);

    return found != NULL && found->status.phase == RUNTIME_RUNNING;
}

/* -- Machines ---------------------------------------------------------------------------------- */

void simulated_node_set_silent(struct simulated_node *node, bool is_silent)
{
    struct sim_plane *plane = node->kube->plane;

    for (uint32_t i = 0; i < plane->servers_count; i++) {
        env_sim_set_cut(plane->sim, node->host, plane->fronts[i], is_silent);
        env_sim_set_cut(plane->sim, plane->fronts[i], node->host, is_silent);
    }
}

/* Kill the agent, which leaves its containers running, or cut the machine's power. */
static void crash(struct simulated_node *node)
{
    bool is_alone = kube_sim_random(node->kube, 2) == 0;

    env_sim_host_crash(node->host, is_alone ? ENV_SIM_KILLED : ENV_SIM_POWER_LOST);
    close_agent(node);
    if (!is_alone) {
        node->power_cuts++;
        runtime_paper_restart(node->paper);
    }
}

static void heal(struct simulated_node *node)
{
    simulated_node_set_silent(node, false);
    if (node->agent == NULL) {
        (void)env_sim_host_reboot(node->host);
        open_agent(node);
    }
    node->is_harmed = false;
}

/* Like a kubelet, an agent registers a deleted Node only when it starts. */
static void register_again(struct simulated_node *node)
{
    node->is_deleted = false;
    if (node->agent != NULL) {
        env_sim_host_crash(node->host, ENV_SIM_KILLED);
        close_agent(node);
    }
    heal(node);
}

static void harm(struct simulated_node *node)
{
    struct kube_sim *kube = node->kube;

    node->is_harmed = true;
    node->heals_ms = kube_sim_now_ms(kube) + 1 + kube_sim_random(kube, HARM_MS);
    kube->harms++;
    if (kube_sim_random(kube, 2) == 0) {
        simulated_node_set_silent(node, true);
    } else {
        crash(node);
    }
}

/* Inject runtime faults: calls fail or are slow, and containers ignore SIGTERM. */
static void upset(struct simulated_node *node)
{
    struct kube_sim *kube = node->kube;
    enum runtime_paper_call call = calls[kube_sim_random(kube, CALLS)];

    runtime_paper_ignore_term(node->paper, kube_sim_random(kube, 4) == 0);
    runtime_paper_work(node->paper, (unsigned)kube_sim_random(kube, WORK_MAX));
    if (kube_sim_random(kube, 2) == 0) {
        runtime_paper_refuse(node->paper, call, 1, ERR_IO, "the disk is tired");
    } else {
        runtime_paper_delay(node->paper, call, kube_sim_random(kube, DELAY_MS));
    }
}

static void soothe(struct simulated_node *node)
{
    runtime_paper_ignore_term(node->paper, false);
    for (size_t i = 0; i < CALLS; i++) {
        runtime_paper_delay(node->paper, calls[i], 0);
        runtime_paper_refuse(node->paper, calls[i], 0, ERR_IO, "");
    }
}

void simulated_node_act(struct simulated_node *node)
{
    struct kube_sim *kube = node->kube;

    if (node->is_deleted) {
        register_again(node);
    } else if (node->is_harmed && (kube->is_calm || kube_sim_now_ms(kube) >= node->heals_ms)) {
        heal(node);
    } else if (!kube->is_calm && !node->is_harmed && kube_sim_random(kube, 400) == 0) {
        harm(node);
    } else if (kube->is_calm) {
        soothe(node);
    } else if (kube_sim_random(kube, 50) == 0) {
        upset(node);
    }
    if (node->agent != NULL) {
        agent_outputs(node->agent, on_container_found, node);
    }
}
