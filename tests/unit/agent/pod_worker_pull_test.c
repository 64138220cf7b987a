/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a pod's image pulls, including responses that arrive after the pod is gone. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/pod_worker_impl.h"
#include "agent/probes/handler.h"
#include "support/api_rig.h"
#include "support/network_paper.h"
#include "support/runtime_paper.h"
#include "support/volumes_paper.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define POD(spec)                                                                                  \
    "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"one\"},\"spec\":{"                \
    "\"terminationGracePeriodSeconds\":0," spec "}}"
#define CONTAINER(name, policy)                                                                    \
    "{\"name\":\"" name "\",\"image\":\"127.0.0.1/" name ":1\",\"imagePullPolicy\":\"" policy "\"" \
    "}"

static struct api_rig rig;
static struct api_client *client;
static struct runtime_paper *paper;
static struct network_paper *network;
static struct volumes_paper *volumes;
static struct event_recorder *recorder;
static struct list orphans, commands;
static struct pod_worker_shared shared;
static struct pod_worker *worker;
static struct arena arena;
static char dir[64];
static int gone;

/* The pending Secret fetch. */
static int fetches;
static volumes_answer_fn on_secret;
static void *secret_data;

static void fetch(
    void *data, const struct volumes_ask *ask, volumes_answer_fn on_answered, void *answer_data)
{
    (void)data;
    assert_string_equal(ask->name, "slow");
    on_secret = on_answered;
    secret_data = answer_data;
    fetches++;
}

static void on_gone(void *data, struct pod_worker *who)
{
    (void)data;
    assert_ptr_equal(who, worker);
    pod_worker_destroy(&worker);
    gone++;
}

static void on_exited(void *data, const struct runtime_status *status)
{
    (void)data;
    if (worker != NULL) {
        pod_worker_exited(worker, status);
    }
}

static int setup(void **cmocka_state)
{
    static const struct resolver_facts resolver;
    static const struct pod_admission gate;
    const char *address;

    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.world.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &client),
        ERR_OK);
    assert_int_equal(
        event_recorder_create(rig.world.env, client, "kubelet", "n1", &recorder), ERR_OK);
    paper = runtime_paper_create();
    network = network_paper_create(rig.world.env);
    snprintf(network->cidr, sizeof network->cidr, "10.244.1.0/24");
    volumes = volumes_paper_create(rig.world.env);
    volumes->volumes.source.fetch = fetch;
    list_init(&orphans);
    list_init(&commands);
    arena_init(&arena, 1 << 16);
    snprintf(dir, sizeof dir, "/tmp/reckon-pull-XXXXXX");
    assert_non_null(mkdtemp(dir));
    shared = (struct pod_worker_shared){.env = rig.world.env,
        .client = client,
        .runtime = runtime_paper_open(paper, rig.world.env),
        .network = &network->network,
        .volumes = &volumes->volumes,
        .recorder = recorder,
        .data_dir = dir,
        .host_address = "192.0.2.1",
        .resolver = &resolver,
        .gate = &gate,
        .orphans = &orphans,
        .commands = &commands,
        .on_gone = on_gone};
    shared.runtime->on_exited = on_exited;
    gone = 0;
    fetches = 0;
    return 0;
}

static int teardown(void **cmocka_state)
{
    char command[96];

    (void)cmocka_state;
    shared.runtime->ops->destroy(shared.runtime);
    network->network.ops->destroy(&network->network);
    volumes->volumes.ops->destroy(&volumes->volumes);
    pod_worker_drop_orphans(&orphans);
    handler_commands_free(&commands);
    event_recorder_destroy(&recorder);
    runtime_paper_destroy(&paper);
    arena_deinit(&arena);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    snprintf(command, sizeof command, "rm -rf %s", dir);
    return system(command);
}

static void start(const char *json)
{
    struct doc pod = wire_vector_json(json, &arena);

    assert_int_equal(pod_worker_create(&shared, &pod, &worker), ERR_OK);
    pod_worker_start(worker, false);
}

static void vanish(void)
{
    pod_worker_vanish(worker);
    posix_world_run_until(&rig.world, &gone, 1);
}

TEST_WITH(images_are_pulled_by_the_pull_policy_of_each_container, setup, teardown)
{
    char expected[64];

    start(POD("\"containers\":[" CONTAINER("a", "Always") "," CONTAINER(
        "b", "IfNotPresent") "," CONTAINER("c", "Never") "]"));
    posix_world_run_until(&rig.world, runtime_paper_calls(paper, RUNTIME_PAPER_IMAGE), 3);
    for (int i = 0; i < 3; i++) {
        static const enum runtime_pull pulls[] = {
            RUNTIME_PULL_ALWAYS, RUNTIME_PULL_MISSING, RUNTIME_PULL_NEVER};
        snprintf(expected, sizeof expected, "image 127.0.0.1/%c:1 %d\n", 'a' + i, (int)pulls[i]);
        assert_non_null(strstr(runtime_paper_notes(paper), expected));
    }
    assert_int_equal(fetches, 0); /* No secret is named. */
    vanish();
}

/* The pod is deleted while the API is asked for its secret. */
TEST_WITH(no_image_is_pulled_if_the_pod_is_gone_when_its_secret_arrives, setup, teardown)
{
    struct error none = {0};
    struct doc secret = wire_vector_json("{\"type\":\"Opaque\"}", &arena);

    start(POD("\"imagePullSecrets\":[{\"name\":\"slow\"}],\"containers\":[" CONTAINER(
        "a", "Always") "]"));
    posix_world_run_until(&rig.world, &fetches, 1);
    vanish();
    on_secret(secret_data, &none, &secret);
    posix_world_run_for(&rig.world, 5);
    assert_int_equal(*runtime_paper_calls(paper, RUNTIME_PAPER_IMAGE), 0);
}

#define MAIN(fields) "\"containers\":[{\"name\":\"c\",\"image\":\"127.0.0.1/c:1\"" fields "}]"

static const struct pod_life_container *await_waiting(void)
{
    const struct pod_life_container *container = &pod_worker_life(worker)->containers[0];

    while (container->waiting_reason == NULL) {
        assert_int_equal(*runtime_paper_calls(paper, RUNTIME_PAPER_CONTAINER_CREATE), 0);
        posix_world_run_for(&rig.world, 1);
    }
    return container;
}

TEST_WITH(an_image_name_with_a_nul_is_invalid_and_backs_off, setup, teardown)
{
    const struct pod_life_container *container;
    uint64_t retry_at_ms;

    start(POD("\"restartPolicy\":\"Never\",\"containers\":[{\"name\":\"c\","
              "\"image\":\"127.0.0.1/c:1\\u0000@sha256:00\"}]"));
    container = await_waiting();
    assert_string_equal(container->waiting_reason, "InvalidImageName");
    assert_non_null(strstr(container->waiting_message, "the image name contains a NUL byte"));
    retry_at_ms = container->not_before_ms;
    pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_TICK});
    assert_int_equal(container->stage, CONTAINER_WAITING);
    assert_int_equal(container->not_before_ms, retry_at_ms);
    assert_int_equal(*runtime_paper_calls(paper, RUNTIME_PAPER_IMAGE), 0);
    vanish();
}

TEST_WITH(a_container_with_a_nul_in_any_field_is_not_created, setup, teardown)
{
    static const char *const cases[][2] = {
        {POD(MAIN(",\"securityContext\":{\"capabilities\":{\"add\":[\"SYS_NICE\\u0000\"]}}")),
            "securityContext.capabilities.add[0]"},
        {POD(MAIN(",\"command\":[\"a\",\"b\\u0000c\"]")), "command[1]"},
        {POD(MAIN(",\"workingDir\":\"/a\\u0000\"")), "workingDir"},
        {POD(MAIN(",\"env\":[{\"name\":\"A\\u0000\"}]")), "env[0].name"},
        {POD(MAIN(",\"lifecycle\":{\"preStop\":{\"exec\":{\"command\":[\"\\u0000\"]}}}")),
            "lifecycle.preStop.exec.command[0]"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct pod_life_container *container;
        char expected[128];

        gone = 0;
        start(cases[i][0]);
        container = await_waiting();
        (void)snprintf(expected, sizeof expected, "%s contains a NUL byte", cases[i][1]);
        assert_string_equal(container->waiting_reason, "CreateContainerConfigError");
        assert_string_equal(container->waiting_message, expected);
        vanish();
    }
}

TEST_WITH(a_pod_with_a_nul_in_its_own_fields_gets_no_sandbox, setup, teardown)
{
    static const char *const pods[] = {
        POD("\"securityContext\":{\"sysctls\":[{\"name\":\"kernel.shm_rmid_forced\","
            "\"value\":\"1\\u0000\"}]}," MAIN("")),
        POD("\"imagePullSecrets\":[{\"name\":\"slow\\u0000\"}]," MAIN("")),
        POD(MAIN(",\"ports\":[{\"containerPort\":1,\"hostPort\":1,\"hostIP\":\"\\u0000\"}]"))};

    for (size_t i = 0; i < sizeof pods / sizeof *pods; i++) {
        gone = 0;
        start(pods[i]);
        while (pod_worker_life(worker)->failures == 0) {
            assert_int_equal(*runtime_paper_calls(paper, RUNTIME_PAPER_SANDBOX_START), 0);
            posix_world_run_for(&rig.world, 1);
        }
        vanish();
    }
}
