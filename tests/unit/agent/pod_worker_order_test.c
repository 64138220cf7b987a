/* SPDX-License-Identifier: Apache-2.0 */
/* Tests hooks, probes and /etc/hosts on a simulated machine without an API server. */
#include "agent/pod_worker_impl.h"
#include "agent/probes/handler.h"
#include "base/auto.h"
#include "support/confinement/child_rig.h"
#include "support/network_paper.h"
#include "support/runtime_paper.h"
#include "support/volumes_paper.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define POD(metadata, container)                                                                   \
    "{\"metadata\":{" metadata "\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"one\"},\"spec\":{"    \
    "\"containers\":[{\"name\":\"c\",\"image\":\"127.0.0.1/c:1\"," container "}]}}"
#define EXEC "{\"exec\":{\"command\":[\"a\"]}}"
#define DELETED                                                                                    \
    "\"deletionTimestamp\":\"2026-01-01T00:00:00Z\",\"deletionGracePeriodSeconds\":7200,"

static struct child_rig rig;
static struct runtime_paper *paper;
static struct list orphans, commands;
static struct pod_worker_shared shared;
static struct pod_worker *worker;
static struct arena arena;
static int exit_code;

static int on_exec(void *data, const struct runtime_exec *exec, struct runtime_exec_io *io)
{
    (void)data;
    (void)exec;
    (void)io;
    return exit_code;
}

static void on_exited(void *data, const struct runtime_status *status)
{
    (void)data;
    pod_worker_exited(worker, status);
}

static void on_gone(void *data, struct pod_worker *who)
{
    (void)data;
    (void)who;
}

static int setup(void **cmocka_state)
{
    static const struct resolver_facts resolver;
    static const struct pod_admission gate;
    static const char *const address = "node:6443";
    struct network_paper *network;

    (void)cmocka_state;
    rig = (struct child_rig){0};
    child_rig_init(&rig, INLINE_SCRIPTED);
    paper = runtime_paper_create();
    runtime_paper_on_exec(paper, on_exec, NULL);
    network = network_paper_create(rig.env);
    strcpy(network->cidr, "10.244.1.0/24");
    assert_int_equal(env_dir_make(rig.env, "/data"), ERR_OK);
    list_init(&orphans);
    list_init(&commands);
    arena_init(&arena, 1 << 16);
    shared = (struct pod_worker_shared){.env = rig.env,
        .runtime = runtime_paper_open(paper, rig.env),
        .network = &network->network,
        .volumes = &volumes_paper_create(rig.env)->volumes,
        .data_dir = "/data",
        .host_address = "192.0.2.1",
        .resolver = &resolver,
        .gate = &gate,
        .orphans = &orphans,
        .commands = &commands,
        .on_gone = on_gone};
    shared.runtime->on_exited = on_exited;
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &shared.client),
        ERR_OK);
    assert_int_equal(
        event_recorder_create(rig.env, shared.client, "kubelet", "n1", &shared.recorder), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    pod_worker_destroy(&worker);
    shared.runtime->ops->destroy(shared.runtime);
    shared.network->ops->destroy(shared.network);
    shared.volumes->ops->destroy(shared.volumes);
    pod_worker_drop_orphans(&orphans);
    handler_commands_free(&commands);
    event_recorder_destroy(&shared.recorder);
    runtime_paper_destroy(&paper);
    arena_deinit(&arena);
    api_client_destroy(&shared.client);
    child_rig_run(&rig, 100);
    child_rig_deinit(&rig);
    return 0;
}

static void start(const char *json)
{
    struct doc pod = wire_vector_json(json, &arena);

    assert_int_equal(pod_worker_create(&shared, &pod, &worker), ERR_OK);
    pod_worker_start(worker, false);
    child_rig_run(&rig, 100);
    if (*runtime_paper_calls(paper, RUNTIME_PAPER_CONTAINER_START) != 1) {
        fail_msg("%s%s", runtime_paper_notes(paper),
            pod_worker_life(worker)->containers[0].waiting_message);
    }
}

static bool is_killed_after(uint64_t seconds)
{
    child_rig_run(&rig, seconds * 1000);
    return *runtime_paper_calls(paper, RUNTIME_PAPER_CONTAINER_KILL) > 0;
}

TEST_WITH(a_pre_stop_hook_has_the_whole_grace_period, setup, teardown)
{
    struct doc pod = wire_vector_json(POD(DELETED, "\"lifecycle\":{\"preStop\":" EXEC "}"), &arena);

    exit_code = RUNTIME_PAPER_RUNS_ON;
    start(POD("", "\"lifecycle\":{\"preStop\":" EXEC "}"));
    assert_false(is_killed_after(1));
    pod_worker_update(worker, &pod);
    assert_false(is_killed_after(7190));
    assert_true(is_killed_after(20));
}

TEST_WITH(a_post_start_hook_has_no_time_limit, setup, teardown)
{
    exit_code = RUNTIME_PAPER_RUNS_ON;
    start(POD("", "\"lifecycle\":{\"postStart\":" EXEC "}"));
    assert_false(is_killed_after(7200));
    assert_int_equal(*runtime_paper_calls(paper, RUNTIME_PAPER_EXEC), 1);
}

TEST_WITH(hooks_of_earlier_attempts_do_not_pile_up, setup, teardown)
{
    unsigned hooks = 0;

    start(POD("", "\"lifecycle\":{\"postStart\":{\"sleep\":{\"seconds\":9999}}}"));
    for (int i = 0; i < 3; i++) {
        runtime_paper_exit(paper, pod_worker_life(worker)->containers[0].id, 1, 0, false);
        child_rig_run(&rig, 100000);
    }
    assert_int_equal(*runtime_paper_calls(paper, RUNTIME_PAPER_CONTAINER_START), 4);
    for (struct list *link = worker->calls.next; link != &worker->calls; link = link->next) {
        hooks += LIST_ITEM(link, struct pod_call, link)->handler != NULL;
    }
    assert_int_equal(hooks, 1);
}

TEST_WITH(a_default_liveness_probe_kills_after_30_seconds, setup, teardown)
{
    exit_code = 1;
    start(POD("", "\"livenessProbe\":" EXEC));
    assert_false(is_killed_after(29));
    assert_true(is_killed_after(2));
}

TEST_WITH(a_default_startup_probe_kills_after_30_seconds, setup, teardown)
{
    exit_code = 1;
    start(POD("", "\"startupProbe\":" EXEC));
    assert_false(is_killed_after(29));
    assert_true(is_killed_after(2));
}

/* The node's file gets `text` at `offset`, and ends there. */
static void write_hosts(uint64_t offset, const char *text)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    const struct bytes part = bytes_of_string(text);

    assert_int_equal(env_file_open(rig.env, "/etc/hosts", ENV_FILE_CREATE, &file, NULL), ERR_OK);
    assert_int_equal(env_file_truncate(file, offset), ERR_OK);
    assert_int_equal(env_file_write(file, offset, &part, 1), ERR_OK);
}

TEST_WITH(a_pod_in_the_hosts_network_gets_the_present_hosts_file, setup, teardown)
{
    struct doc pod = wire_vector_json(
        "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"one\"},\"spec\":{"
        "\"hostNetwork\":true,\"containers\":[{\"name\":\"c\",\"image\":\"127.0.0.1/c:1\"}]}}",
        &arena);

    assert_int_equal(env_dir_make(rig.env, "/etc"), ERR_OK);
    write_hosts(8 << 20, "\n");
    assert_int_equal(pod_worker_create(&shared, &pod, &worker), ERR_OK);
    pod_worker_start(worker, false);
    child_rig_run(&rig, 5000);
    assert_null(runtime_paper_sandbox(paper, "u"));
    write_hosts(0, "192.0.2.2 new.test\n");
    child_rig_run(&rig, 70000);
    assert_non_null(runtime_paper_sandbox(paper, "u"));
    assert_non_null(strstr(runtime_paper_sandbox(paper, "u")->asked.hosts, "192.0.2.2 new.test\n"));
}
