/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/eviction/eviction_manager.h"

#include <stdio.h>

#include "base/env_sim.h"
#include "support/api_rig.h"
#include "support/network_paper.h"
#include "support/runtime_paper.h"
#include "support/volumes_paper.h"
#include "support/wire_vector.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define GI (INT64_C(1) << 30)

static struct host_load load;
static int changes;

static void read_load(void *data, struct host_load *out_load)
{
    (void)data;
    *out_load = load;
}

static struct pod_worker *next_pod(void *data, uint32_t *cursor)
{
    (void)data;
    (void)cursor;
    return NULL;
}

static void on_pressure_changed(void *data)
{
    (void)data;
    changes++;
}

TEST(unused_images_go_before_the_disk_is_full)
{
    struct runtime_paper *paper = runtime_paper_create();
    struct event_recorder *recorder;
    struct api_client *client;
    struct pressure pressure = {0};
    struct eviction_manager *eviction_manager;
    struct api_rig rig;
    struct eviction_manager_options options = {.node = "n1",
        .pressure = &pressure,
        .on_load_read = read_load,
        .on_pod_wanted = next_pod,
        .on_pressure_changed = on_pressure_changed};
    const char *address;

    load = (struct host_load){.disk = {.size = 100 * GI, .free = 9 * GI}};
    api_rig_init(&rig, NULL);
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.world.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &client),
        ERR_OK);
    assert_int_equal(
        event_recorder_create(rig.world.env, client, "kubelet", "n1", &recorder), ERR_OK);
    options.env = rig.world.env;
    options.runtime = runtime_paper_open(paper, rig.world.env);
    options.recorder = recorder;
    changes = 0;
    assert_int_equal(eviction_manager_create(&options, &eviction_manager), ERR_OK);
    posix_world_run_until(&rig.world, runtime_paper_calls(paper, RUNTIME_PAPER_PRUNE), 1);
    assert_int_equal(changes, 0); /* The pressure begins only if pruning does not help. */
    posix_world_run_until(&rig.world, &changes, 1);
    assert_true(pressure.is_short[PRESSURE_DISK]);
    assert_non_null(strstr(runtime_paper_notes(paper), "images_prune 21474836480\n"));
    options.runtime->ops->destroy(options.runtime);
    eviction_manager_destroy(&eviction_manager);
    event_recorder_destroy(&recorder);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    runtime_paper_destroy(&paper);
}

/* -- Pods -------------------------------------------------------------------------------------- */

enum { PODS = 2 };

static struct pod_worker *workers[PODS];

static struct pod_worker *next_worker(void *data, uint32_t *cursor)
{
    (void)data;
    return *cursor < PODS ? workers[(*cursor)++] : NULL;
}

static void on_gone(void *data, struct pod_worker *worker)
{
    (void)data;
    (void)worker;
    fail();
}

static int count_evicted(void)
{
    int count = 0;

    for (int i = 0; i < PODS; i++) {
        count += pod_worker_life(workers[i])->end_reason != NULL;
    }
    return count;
}

/* A fake node on simulated time. There is no API server, so reports go nowhere. */
struct site {
    struct env_sim *sim;
    struct runtime_paper *paper;
    struct network_paper *network;
    struct volumes_paper *volumes;
    struct list orphans, commands;
    struct pod_worker_shared shared;
    struct arena arena;
};

static void site_init(struct site *site)
{
    static const char *const address = "nowhere:1";
    static const struct resolver_facts resolver;
    static const struct pod_admission gate;
    struct api_client_options client = {
        .agent = "test", .addresses = &address, .addresses_count = 1};

    *site = (struct site){.paper = runtime_paper_create()};
    arena_init(&site->arena, 1 << 20);
    list_init(&site->orphans);
    list_init(&site->commands);
    assert_int_equal(env_sim_create(1, &site->sim), ERR_OK);
    client.env = env_sim_host_env(env_sim_host_create(site->sim, "n1"));
    site->network = network_paper_create(client.env);
    site->volumes = volumes_paper_create(client.env);
    snprintf(site->network->cidr, sizeof site->network->cidr, "10.244.1.0/24");
    site->shared = (struct pod_worker_shared){.env = client.env,
        .runtime = runtime_paper_open(site->paper, client.env),
        .network = &site->network->network,
        .volumes = &site->volumes->volumes,
        .data_dir = "data",
        .host_address = "192.0.2.1",
        .resolver = &resolver,
        .gate = &gate,
        .orphans = &site->orphans,
        .commands = &site->commands,
        .on_gone = on_gone};
    assert_int_equal(api_client_create(&client, &site->shared.client), ERR_OK);
    assert_int_equal(event_recorder_create(
                         client.env, site->shared.client, "kubelet", "n1", &site->shared.recorder),
        ERR_OK);
}

static void site_close(struct site *site)
{
    site->shared.runtime->ops->destroy(site->shared.runtime);
    site->network->network.ops->destroy(&site->network->network);
    site->volumes->volumes.ops->destroy(&site->volumes->volumes);
}

static void site_deinit(struct site *site)
{
    for (int i = 0; i < PODS; i++) {
        pod_worker_destroy(&workers[i]);
    }
    pod_worker_drop_orphans(&site->orphans);
    event_recorder_destroy(&site->shared.recorder);
    api_client_destroy(&site->shared.client);
    env_sim_destroy(&site->sim);
    runtime_paper_destroy(&site->paper);
    arena_deinit(&site->arena);
}

static void site_run_for(struct site *site, uint64_t seconds)
{
    env_sim_run_until(site->sim, env_sim_now_ns(site->sim) + seconds * ENV_SIM_SECOND);
}

static void begin_pods(struct site *site)
{
    for (int i = 0; i < PODS; i++) {
        char text[256];
        struct doc pod;

        snprintf(text, sizeof text,
            "{\"metadata\":{\"uid\":\"u%d\",\"name\":\"p%d\",\"namespace\":\"one\"},\"spec\":{"
            "\"containers\":[{\"name\":\"c\",\"image\":\"127.0.0.1/web:1\"}]}}",
            i, i);
        pod = wire_vector_json(text, &site->arena);
        assert_int_equal(pod_worker_create(&site->shared, &pod, &workers[i]), ERR_OK);
        pod_worker_start(workers[i], false);
    }
    site_run_for(site, 5);
    assert_int_equal(pod_worker_life(workers[0])->stage, POD_RUNNING);
}

TEST(a_stuck_pod_does_not_block_other_evictions)
{
    struct pressure pressure = {0};
    struct eviction_manager *eviction_manager;
    struct site site;

    site_init(&site);
    const struct eviction_manager_options options = {.env = site.shared.env,
        .runtime = site.shared.runtime,
        .recorder = site.shared.recorder,
        .node = "n1",
        .pressure = &pressure,
        .on_load_read = read_load,
        .on_pod_wanted = next_worker,
        .on_pressure_changed = on_pressure_changed};
    begin_pods(&site);
    runtime_paper_refuse(site.paper, RUNTIME_PAPER_SANDBOX_REMOVE, 1000, ERR_IO, "it is stuck");
    load = (struct host_load){.memory = {.size = 4 * GI, .free = 1}};
    assert_int_equal(eviction_manager_create(&options, &eviction_manager), ERR_OK);
    site_run_for(&site, 20);
    assert_int_equal(count_evicted(), 1);
    site_run_for(&site, 40);
    assert_int_equal(count_evicted(), 2);
    site_close(&site);
    eviction_manager_destroy(&eviction_manager);
    site_deinit(&site);
}

TEST(a_critical_pod_may_exceed_its_storage_limit)
{
    struct site site;

    site_init(&site);
    site.volumes->bytes = 2 << 20;
    for (int i = 0; i < PODS; i++) {
        const struct doc *pod =
            yaml_doc("{metadata: {uid: u%d, name: p, namespace: one}, "
                     "spec: {priority: %d, containers: [{name: c, image: web}], "
                     "volumes: [{name: e, emptyDir: {sizeLimit: 1Mi}}]}}",
                i, i * 2000000000);

        assert_int_equal(pod_worker_create(&site.shared, pod, &workers[i]), ERR_OK);
        pod_worker_start(workers[i], false);
    }
    site_run_for(&site, 30);
    assert_non_null(pod_worker_life(workers[0])->end_reason);
    assert_null(pod_worker_life(workers[1])->end_reason);
    site_close(&site);
    site_deinit(&site);
}

/* Which of a Burstable pod with 1 CPU and a Guaranteed pod with 3 make room on a node with 4. */
static void expect_preemption(int cpus, bool of_burstable, bool of_guaranteed)
{
    static const struct host_facts host = {.cpu_millis = 4000, .memory = 4 * GI, .pods = 110};
    struct pod_worker *critical;
    struct site site;

    site_init(&site);
    site.shared.host = &host;
    site.shared.next_worker = next_worker;
    for (int i = 0; i <= PODS; i++) {
        struct pod_worker **worker = i < PODS ? &workers[i] : &critical;
        const struct doc *pod =
            yaml_doc("{metadata: {uid: u%d, name: p, namespace: one}, "
                     "spec: {priority: %d, containers: [{name: c, image: web, resources: "
                     "{requests: {cpu: '%d', memory: 1Gi}, limits: {cpu: '%d', memory: 1Gi}}}]}}",
                i, i < PODS ? 0 : 2000000000, i < PODS ? 1 + 2 * i : cpus, i == 1 ? 3 : 4);

        assert_int_equal(pod_worker_create(&site.shared, pod, worker), ERR_OK);
        pod_worker_start(*worker, false);
        site_run_for(&site, 5);
    }
    assert_int_equal(pod_worker_life(critical)->stage, POD_RUNNING);
    assert_int_equal(pod_worker_life(workers[0])->is_disrupted, of_burstable);
    assert_int_equal(pod_worker_life(workers[1])->is_disrupted, of_guaranteed);
    site_close(&site);
    pod_worker_destroy(&critical);
    site_deinit(&site);
}

TEST(a_critical_pod_preempts_no_more_pods_than_it_needs)
{
    expect_preemption(1, true, false);
    expect_preemption(2, false, true);
    expect_preemption(4, true, true);
}

/* -- Pulls and the trash ----------------------------------------------------------------------- */

/* When the node turns to the trash, in seconds, while a pull holds half of the disk. 0: never. */
static int seconds_until_purge(void (*on_load_read)(void *data, struct host_load *out_load))
{
    struct pressure pressure = {0};
    struct eviction_manager *eviction_manager;
    struct site site;
    int seconds = 0;

    site_init(&site);
    struct trash_purge trash = {
        .env = site.shared.env, .client = site.shared.client, .node = "n1", .data_dir = "data"};
    const struct eviction_manager_options options = {.env = site.shared.env,
        .runtime = site.shared.runtime,
        .recorder = site.shared.recorder,
        .node = "n1",
        .pressure = &pressure,
        .trash = &trash,
        .on_load_read = on_load_read,
        .load_data = &site,
        .on_pod_wanted = next_pod,
        .on_pressure_changed = on_pressure_changed};
    assert_int_equal(reclaim_create(trash.env, trash.client, "data", &trash.reclaim), ERR_OK);
    beacon_show(&options.runtime->budget.pulled_bytes, 50 * GI);
    assert_int_equal(eviction_manager_create(&options, &eviction_manager), ERR_OK);
    for (int i = 1; i < 100 && seconds == 0; i++) {
        site_run_for(&site, 1);
        seconds = trash.wait_until_ms != 0 ? i : 0;
    }
    assert_false(pressure.is_short[PRESSURE_DISK]);
    site_close(&site);
    eviction_manager_destroy(&eviction_manager);
    trash_purge_deinit(&trash);
    reclaim_destroy(&trash.reclaim);
    site_deinit(&site);
    return seconds;
}

TEST(a_running_pull_costs_the_trash_only_shortly_before_an_eviction)
{
    load = (struct host_load){.disk = {.size = 100 * GI, .free = 12 * GI}};
    assert_int_equal(seconds_until_purge(read_load), 0);
    load.disk.free = 9 * GI;
    assert_in_range(seconds_until_purge(read_load), 30, 34);
}

/* The pull ends during the first pruning, so only the second removes its data. */
static void read_load_of_failing_pull(void *data, struct host_load *out_load)
{
    struct site *site = data;
    int prunings = *runtime_paper_calls(site->paper, RUNTIME_PAPER_PRUNE);

    if (prunings > 0) {
        beacon_show(&site->shared.runtime->budget.pulled_bytes, 0);
    }
    *out_load =
        (struct host_load){.disk = {.size = 100 * GI, .free = (prunings < 2 ? 12 : 62) * GI}};
}

TEST(the_data_of_a_pull_that_fails_during_pruning_goes_before_the_trash)
{
    assert_int_equal(seconds_until_purge(read_load_of_failing_pull), 0);
}
