/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/agent.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/schema_default.h"
#include "support/api_rig.h"
#include "support/network_paper.h"
#include "support/repeated.h"
#include "support/runtime_paper.h"
#include "support/volumes_paper.h"
#include "writer/writing.h"

/* An agent on paper over a real API. */
struct rig {
    struct api_rig api;
    struct api_client *client;
    struct runtime_paper *paper;
    struct runtime *runtime;
    struct network_paper *network;
    struct volumes_paper *volumes;
    struct host_facts machine;
    struct host_load load;
    struct agent *agent;
    uint64_t incarnation;
    char dir[64];
    struct api_answer answer;
};

static struct rig rig;

static void read_load(void *data, struct host_load *out_load)
{
    (void)data;
    *out_load = rig.load;
}

static void open_agent(void)
{
    const char *address = front_address(rig.api.front);
    struct api_client_options client = {
        .env = rig.api.world.env, .agent = "test", .addresses = &address, .addresses_count = 1};
    struct agent_options options = {.env = rig.api.world.env,
        .data_dir = rig.dir,
        .name = "n1",
        .address = "192.0.2.1",
        .pod_cidr = "10.244.1.0/24",
        .resolv_conf = "/dev/null",
        .host = &rig.machine,
        .incarnation = &rig.incarnation,
        .on_load_read = read_load};

    assert_int_equal(api_client_create(&client, &rig.client), ERR_OK);
    rig.runtime = runtime_paper_open(rig.paper, rig.api.world.env);
    rig.network = network_paper_create(rig.api.world.env);
    rig.volumes = volumes_paper_create(rig.api.world.env);
    options.client = rig.client;
    options.runtime = rig.runtime;
    options.network = &rig.network->network;
    options.volumes = &rig.volumes->volumes;
    assert_int_equal(agent_create(&options, &rig.agent), ERR_OK);
}

static void close_agent(void)
{
    rig.runtime->ops->destroy(rig.runtime);
    rig.network->network.ops->destroy(&rig.network->network);
    rig.volumes->volumes.ops->destroy(&rig.volumes->volumes);
    agent_destroy(&rig.agent);
    api_client_destroy(&rig.client);
    posix_world_run_for(&rig.api.world, 1);
}

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    rig = (struct rig){.machine = {.cpu_millis = 2000,
                           .memory = INT64_C(4) << 30,
                           .disk = INT64_C(10) << 30,
                           .pods = 110,
                           .lacks_apparmor = true,
                           .architecture = "amd64"}};
    snprintf(rig.dir, sizeof rig.dir, "/tmp/reckon-agent-XXXXXX");
    assert_non_null(mkdtemp(rig.dir));
    api_rig_init(&rig.api, NULL);
    api_rig_make_namespace(&rig.api, "one");
    api_rig_make_namespace(&rig.api, "kube-node-lease");
    rig.paper = runtime_paper_create();
    open_agent();
    return 0;
}

static int teardown(void **cmocka_state)
{
    char path[96];

    (void)cmocka_state;
    close_agent();
    runtime_paper_destroy(&rig.paper);
    api_rig_deinit(&rig.api);
    snprintf(path, sizeof path, "rm -rf %s", rig.dir);
    return system(path);
}

static void request(const char *method, const char *path, const char *body, unsigned code)
{
    api_rig_request(&rig.api, method, path, "Content-Type: application/json\r\n",
        bytes_of_string(body), &rig.answer);
    if (rig.answer.code != code) {
        fail_msg("%s %s: %.*s", method, path, (int)rig.answer.text.size,
            (const char *)rig.answer.text.base);
    }
}

static void make_pod(const char *name, const char *spec)
{
    char body[2048];

    snprintf(body, sizeof body,
        "{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"nodeName\":\"n1\",%s}}", name, spec);
    request("POST", "/api/v1/namespaces/one/pods", body, 201);
    api_answer_deinit(&rig.answer);
}

/* Ask until the text at `at` of the object is `expected`. */
static void await_text(const char *path, const char *at, const char *expected)
{
    struct bytes text = bytes_of(NULL, 0);

    for (int i = 0; i < 3000; i++) {
        bool is_there;
        api_rig_request(&rig.api, "GET", path, "", bytes_of(NULL, 0), &rig.answer);
        text = api_answer_text(&rig.answer, at);
        is_there = text_is(text, expected);
        if (!is_there && i == 2999) {
            fail_msg("%s of %s is %.*s, not %s; %s; %.*s", at, path, TEXT_OF(text), expected,
                runtime_paper_notes(rig.paper), (int)rig.answer.text.size,
                (const char *)rig.answer.text.base);
        }
        api_answer_deinit(&rig.answer);
        if (is_there) {
            return;
        }
        posix_world_run_for(&rig.api.world, 5);
    }
}

#define POD "/api/v1/namespaces/one/pods/p"
#define WEB "\"containers\":[{\"name\":\"web\",\"image\":\"127.0.0.1/web:1\"}]"

static void await_gone(const char *path)
{
    for (int i = 0; i < 3000; i++) {
        unsigned code;
        api_rig_request(&rig.api, "GET", path, "", bytes_of(NULL, 0), &rig.answer);
        code = rig.answer.code;
        api_answer_deinit(&rig.answer);
        if (code == 404) {
            return;
        }
        posix_world_run_for(&rig.api.world, 5);
    }
    fail_msg("%s does not go", path);
}

static const char *uid_of_pod(void)
{
    static char uid[37];

    request("GET", POD, "", 200);
    snprintf(uid, sizeof uid, "%.*s", TEXT_OF(api_answer_text(&rig.answer, "metadata.uid")));
    api_answer_deinit(&rig.answer);
    return uid;
}

static void the_node_is_registered_and_ready(void **cmocka_state)
{
    (void)cmocka_state;
    await_text("/api/v1/nodes/n1", "status.conditions.3.status", "True");
    await_text("/api/v1/nodes/n1", "status.addresses.0.address", "192.0.2.1");
    await_text("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/n1",
        "spec.holderIdentity", "n1");
}

static void the_ways_to_other_nodes_are_followed(void **cmocka_state)
{
    (void)cmocka_state;
    await_text("/api/v1/nodes/n1", "status.conditions.3.status", "True");
    request("POST", "/apis/reckon.dev/v1/noderoutes",
        "{\"metadata\":{\"name\":\"n1\"},\"podCIDR\":\"10.244.0.0/24\",\"address\":"
        "\"192.0.2.1\"}",
        201);
    api_answer_deinit(&rig.answer);
    request("POST", "/apis/reckon.dev/v1/noderoutes",
        "{\"metadata\":{\"name\":\"n2\"},\"podCIDR\":\"10.244.1.0/24\",\"address\":"
        "\"192.0.2.2\"}",
        201);
    api_answer_deinit(&rig.answer);
    for (int i = 0; i < 3000 && rig.network->routes_count != 1; i++) {
        posix_world_run_for(&rig.api.world, 5);
    }
    assert_int_equal(rig.network->routes_count, 1);
}

static void a_node_short_of_memory_lets_pods_go(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", WEB);
    await_text(POD, "status.phase", "Running");
    rig.load.memory = (struct host_room){.size = INT64_C(4) << 30, .free = 50 << 20};
    await_text("/api/v1/nodes/n1", "status.conditions.0.status", "True");
    await_text(POD, "status.reason", "Evicted");
    await_text(POD, "status.conditions.5.type", "DisruptionTarget");
    await_text(POD, "status.phase", "Failed");
    make_pod("q", WEB); /* Another one without a request would be the next to go. */
    await_text("/api/v1/namespaces/one/pods/q", "status.message",
        "Pod was rejected: The node had condition: [MemoryPressure]. ");
    rig.load.memory.free = INT64_C(2) << 30;
    await_text("/api/v1/nodes/n1", "status.conditions.0.status", "False");
}

static void a_pod_runs_and_goes_when_it_is_deleted(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", WEB);
    await_text(POD, "status.phase", "Running");
    await_text(POD, "status.podIP", "10.244.1.2");
    await_text(POD, "status.qosClass", "BestEffort");
    assert_int_equal(runtime_paper_containers_count(rig.paper), 1);
    request("DELETE", POD, "", 200);
    api_answer_deinit(&rig.answer);
    await_gone(POD);
    while (agent_pods_count(rig.agent) > 0) {
        posix_world_run_for(&rig.api.world, 5);
    }
    assert_int_equal(runtime_paper_sandboxes_count(rig.paper), 0);
    assert_true(list_is_empty(&rig.network->pods));
    assert_true(list_is_empty(&rig.volumes->pods));
}

/* As the API does when a node says nothing for a while. */
static void a_condition_that_somebody_else_has_changed_is_set_right(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", WEB);
    await_text(POD, "status.conditions.2.type", "Ready");
    await_text(POD, "status.conditions.2.status", "True");
    for (int i = 0; i < 3; i++) {
        api_rig_request(&rig.api, "PATCH", POD "/status",
            "Content-Type: application/merge-patch+json\r\n",
            bytes_of_string(
                "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"False\"}]}}"),
            &rig.answer);
        assert_int_equal(rig.answer.code, 200);
        api_answer_deinit(&rig.answer);
        await_text(POD, "status.conditions.2.status", "True");
    }
    api_rig_request(&rig.api, "PATCH", POD "/status",
        "Content-Type: application/merge-patch+json\r\n",
        bytes_of_string("{\"status\":{\"phase\":\"Pending\"}}"), &rig.answer);
    assert_int_equal(rig.answer.code, 200);
    api_answer_deinit(&rig.answer);
    posix_world_run_for(&rig.api.world, 100);
    rig.incarnation++; /* A restore can take back a status whose watch event never came. */
    await_text(POD, "status.phase", "Running");
}

static void an_image_that_is_missing_is_told(void **cmocka_state)
{
    (void)cmocka_state;
    runtime_paper_refuse(
        rig.paper, RUNTIME_PAPER_IMAGE, 1000, ERR_IO, "manifest unknown: no such image");
    make_pod("p", WEB);
    await_text(POD, "status.containerStatuses.0.state.waiting.reason", "ErrImagePull");
    await_text(POD, "status.containerStatuses.0.state.waiting.reason", "ImagePullBackOff");
    await_text(POD, "status.phase", "Pending");
}

static void a_container_that_ends_is_started_again(void **cmocka_state)
{
    const char *uid;

    (void)cmocka_state;
    make_pod("p", WEB);
    await_text(POD, "status.phase", "Running");
    uid = uid_of_pod();
    runtime_paper_exit(
        rig.paper, runtime_paper_container(rig.paper, uid, "web")->status.id, 3, 0, false);
    await_text(POD, "status.containerStatuses.0.lastState.terminated.reason", "Error");
    await_text(POD, "status.phase", "Running");
    while (runtime_paper_container(rig.paper, uid, "web")->status.phase != RUNTIME_RUNNING) {
        posix_world_run_for(&rig.api.world, 5);
    }
    runtime_paper_exit(
        rig.paper, runtime_paper_container(rig.paper, uid, "web")->status.id, 137, 9, true);
    await_text(POD, "status.containerStatuses.0.state.waiting.reason", "CrashLoopBackOff");
    await_text(POD, "status.containerStatuses.0.lastState.terminated.reason", "OOMKilled");
}

static void a_pod_that_is_not_restarted_succeeds(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", "\"restartPolicy\":\"Never\"," WEB);
    await_text(POD, "status.phase", "Running");
    runtime_paper_exit(
        rig.paper, runtime_paper_container(rig.paper, uid_of_pod(), "web")->status.id, 0, 0, false);
    await_text(POD, "status.phase", "Succeeded");
    await_text(POD, "status.containerStatuses.0.state.terminated.reason", "Completed");
}

static void a_starting_agent_does_not_report_an_empty_node(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};

    (void)cmocka_state;
    make_pod("p", WEB);
    await_text(POD, "status.phase", "Running");
    close_agent();
    open_agent();
    assert_int_equal(agent_write_pods(rig.agent, &text), ERR_UNAVAILABLE);
    while (agent_is_starting(rig.agent)) {
        posix_world_run_for(&rig.api.world, 5);
    }
    assert_non_null(agent_find(rig.agent, bytes_of_string("one"), bytes_of_string("p")));
    assert_int_equal(agent_write_pods(rig.agent, &text), ERR_OK);
}

static void a_new_agent_finds_what_runs(void **cmocka_state)
{
    char id[RUNTIME_ID_MAX + 1];
    const char *uid;

    (void)cmocka_state;
    make_pod("p", WEB);
    await_text(POD, "status.phase", "Running");
    uid = uid_of_pod();
    snprintf(id, sizeof id, "%s", runtime_paper_container(rig.paper, uid, "web")->status.id);
    close_agent();
    open_agent();
    while (agent_find(rig.agent, bytes_of_string("one"), bytes_of_string("p")) == NULL ||
           pod_worker_life(agent_find(rig.agent, bytes_of_string("one"), bytes_of_string("p")))
                   ->stage != POD_RUNNING) {
        posix_world_run_for(&rig.api.world, 5);
    }
    assert_string_equal(runtime_paper_container(rig.paper, uid, "web")->status.id, id);
    request("DELETE", POD "?gracePeriodSeconds=0", "", 200);
    api_answer_deinit(&rig.answer);
    while (agent_pods_count(rig.agent) > 0) {
        posix_world_run_for(&rig.api.world, 5);
    }
    assert_int_equal(runtime_paper_containers_count(rig.paper), 0);
}

/* Have it run, and then end. */
static void end_container(const char *uid, const char *name, int exit_code)
{
    while (runtime_paper_container(rig.paper, uid, name) == NULL ||
           runtime_paper_container(rig.paper, uid, name)->status.phase != RUNTIME_RUNNING) {
        posix_world_run_for(&rig.api.world, 5);
    }
    runtime_paper_exit(
        rig.paper, runtime_paper_container(rig.paper, uid, name)->status.id, exit_code, 0, false);
}

static void an_agent_that_restarts_changes_nothing_of_its_pods(void **cmocka_state)
{
    char before[32];
    const char *uid;

    (void)cmocka_state;
    make_pod("p", "\"initContainers\":[{\"name\":\"a\",\"image\":\"i\"}]," WEB);
    uid = uid_of_pod();
    end_container(uid, "a", 0);
    await_text(POD, "status.conditions.2.status", "True");
    end_container(uid, "web", 1);
    await_text(POD, "status.containerStatuses.0.lastState.terminated.reason", "Error");
    await_text(POD, "status.conditions.2.status", "True");
    posix_world_run_for(&rig.api.world, 50);
    request("GET", POD, "", 200);
    snprintf(before, sizeof before, "%.*s",
        TEXT_OF(api_answer_text(&rig.answer, "metadata.resourceVersion")));
    api_answer_deinit(&rig.answer);
    close_agent();
    open_agent();
    while (agent_find(rig.agent, bytes_of_string("one"), bytes_of_string("p")) == NULL) {
        posix_world_run_for(&rig.api.world, 5);
    }
    posix_world_run_for(&rig.api.world, 100);
    request("GET", POD, "", 200);
    assert_true(text_is(api_answer_text(&rig.answer, "metadata.resourceVersion"), before));
    api_answer_deinit(&rig.answer);
}

static void init_containers_run_again_after_the_node_has_restarted(void **cmocka_state)
{
    const char *uid;

    (void)cmocka_state;
    make_pod("p", "\"initContainers\":[{\"name\":\"a\",\"image\":\"i\"}]," WEB);
    uid = uid_of_pod();
    end_container(uid, "a", 0);
    await_text(POD, "status.phase", "Running");
    close_agent();
    runtime_paper_restart(rig.paper);
    open_agent();
    await_text(POD, "status.conditions.1.reason", "ContainersNotInitialized");
    end_container(uid, "a", 0);
    await_text(POD, "status.conditions.2.status", "True");
    assert_int_equal(runtime_paper_container(rig.paper, uid, "a")->status.attempt, 1);
    assert_int_equal(runtime_paper_container(rig.paper, uid, "web")->status.attempt, 1);
}

static void on_shut_down(void *data)
{
    (*(int *)data)++;
}

static void a_shutdown_stops_pods_and_fails_those_that_do_not_restart(void **cmocka_state)
{
    int done = 0;

    (void)cmocka_state;
    make_pod("p", WEB);
    make_pod("p2", "\"restartPolicy\":\"OnFailure\"," WEB);
    await_text(POD, "status.phase", "Running");
    await_text(POD "2", "status.phase", "Running");
    assert_int_equal(
        agent_shut_down(rig.agent, AGENT_SHUTDOWN_NORMAL, on_shut_down, &done), ERR_OK);
    posix_world_run_until(&rig.api.world, &done, 1);
    await_text(POD "2", "status.reason", "Terminated");
    await_text(POD, "status.containerStatuses.0.state.terminated.reason", "Error");
    await_text(POD, "status.phase", "Running");
    close_agent();
    runtime_paper_restart(rig.paper);
    open_agent();
    await_text(POD, "status.conditions.2.status", "True");
    await_text(POD "2", "status.phase", "Failed");
}

static void a_container_that_restarts_gets_its_files_as_they_are_now(void **cmocka_state)
{
    const char *uid;

    (void)cmocka_state;
    make_pod("p", WEB);
    uid = uid_of_pod();
    end_container(uid, "web", 0);
    assert_int_equal(rig.volumes->refreshes, 0);
    await_text(POD, "status.containerStatuses.0.lastState.terminated.reason", "Completed");
    await_text(POD, "status.conditions.2.status", "True");
    assert_int_equal(rig.volumes->refreshes, 1);
}

static void files_that_grow_old_while_a_pod_begins_are_made_anew(void **cmocka_state)
{
    (void)cmocka_state;
    rig.volumes->refresh_at_ms = 1;
    error_set(&rig.network->start_error, ERR_IO, "no address yet");
    make_pod("p", WEB);
    for (int i = 0; i < 3000 && rig.network->starts == 0; i++) {
        posix_world_run_for(&rig.api.world, 5);
    }
    posix_world_run_for(&rig.api.world, 5);
    assert_int_equal(rig.volumes->refreshes, 0);
    rig.volumes->refresh_at_ms = 0;
    rig.network->start_error = (struct error){0};
    await_text(POD, "status.phase", "Running");
    for (int i = 0; i < 3000 && rig.volumes->refreshes == 0; i++) {
        posix_world_run_for(&rig.api.world, 5);
    }
    assert_int_equal(rig.volumes->refreshes, 1);
}

/* The servers are away. */
static void a_container_restarts_with_the_files_that_are_there(void **cmocka_state)
{
    const char *uid;

    (void)cmocka_state;
    make_pod("p", WEB);
    uid = uid_of_pod();
    rig.volumes->is_silent = true;
    end_container(uid, "web", 0);
    await_text(POD, "status.containerStatuses.0.lastState.terminated.reason", "Completed");
    await_text(POD, "status.conditions.2.status", "True");
}

/* Fails until it has been asked `*data` times. */
static int become_ready(void *data, const struct runtime_exec *exec, struct runtime_exec_io *io)
{
    int *left = data;

    (void)exec;
    (void)io;
    return --*left >= 0;
}

static void a_pod_is_ready_soon_after_its_program_is(void **cmocka_state)
{
    int left = 2;

    (void)cmocka_state;
    runtime_paper_on_exec(rig.paper, become_ready, &left);
    make_pod("p", "\"containers\":[{\"name\":\"web\",\"image\":\"127.0.0.1/web:1\","
                  "\"readinessProbe\":{\"exec\":{\"command\":[\"look\"]},\"periodSeconds\":600}}]");
    await_text(POD, "status.conditions.2.type", "Ready");
    await_text(POD, "status.conditions.2.status", "True");
}

static void what_is_left_of_unknown_pods_is_removed(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", WEB);
    await_text(POD, "status.phase", "Running");
    close_agent();
    request("DELETE", POD "?gracePeriodSeconds=0", "", 200);
    api_answer_deinit(&rig.answer);
    assert_int_equal(runtime_paper_sandboxes_count(rig.paper), 1);
    open_agent();
    while (runtime_paper_sandboxes_count(rig.paper) > 0) {
        posix_world_run_for(&rig.api.world, 5);
    }
}

static void init_containers_run_one_after_the_other(void **cmocka_state)
{
    const char *uid;

    (void)cmocka_state;
    make_pod("p", "\"initContainers\":[{\"name\":\"a\",\"image\":\"i\"},{\"name\":\"b\","
                  "\"image\":\"i\"}]," WEB);
    await_text(POD, "status.conditions.1.reason", "ContainersNotInitialized");
    uid = uid_of_pod();
    for (const char *name = "a"; name != NULL; name = *name == 'a' ? "b" : NULL) {
        assert_null(runtime_paper_container(rig.paper, uid, "web"));
        end_container(uid, name, 0);
    }
    await_text(POD, "status.phase", "Running");
}

static void fill_chance(void *data, void *base, size_t size)
{
    (void)data;
    memset(base, 7, size);
}

/* As an earlier release stored it: the API refuses such a pod now. */
static void store_pod(const char *pattern)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    AUTO(arena_deinit) struct arena arena = {.size_max = 16 << 20};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1 << 20};
    AUTO(view_release) struct view *view = state_view(rig.api.state);
    const struct schema_kind *kind = builtin_kind(KIND_POD);
    struct writing writing;
    struct doc pod;

    assert_int_equal(
        doc_json_decode(bytes_of_string(repeated_text(&arena, pattern)), &arena, &pod, NULL),
        ERR_OK);
    assert_int_equal(schema_default(kind->object, &pod, &arena), ERR_OK);
    writing_init(&writing,
        &(struct writing_source){.view = view, .on_chance_wanted = fill_chance, .arena = &arena});
    assert_int_equal(writing_put(&writing, kind, NULL, uid, &pod), ERR_OK);
    assert_int_equal(writing_encode(&writing, &body), ERR_OK);
    api_rig_apply(&rig.api, buffer_bytes(&body));
}

static void a_stored_pod_with_too_many_containers_fails_and_can_be_deleted(void **cmocka_state)
{
    (void)cmocka_state;
    store_pod("{'metadata':{'namespace':'one','name':'p'},'spec':{'nodeName':'n1','containers':"
              "[<257:{'name':'c#','image':'web'}>]},'status':{'phase':'Pending'}}");
    await_text(POD, "status.reason", "TooManyContainers");
    await_text(POD, "status.phase", "Failed");
    request("DELETE", POD, "", 200);
    api_answer_deinit(&rig.answer);
    await_gone(POD);
}

#define ALL_CPUS "\"resources\":{\"requests\":{\"cpu\":\"2\"}}"
#define OTHER "/api/v1/namespaces/one/pods/q"
#define WEB_WITH(fields)                                                                           \
    "\"containers\":[{\"name\":\"web\",\"image\":\"127.0.0.1/web:1\"," fields "}]"

static void await_calls(enum runtime_paper_call call, int count)
{
    posix_world_run_until(&rig.api.world, runtime_paper_calls(rig.paper, call), count);
}

static void exit_web(const char *uid, int code)
{
    runtime_paper_exit(
        rig.paper, runtime_paper_container(rig.paper, uid, "web")->status.id, code, 0, false);
}

static void a_result_outlasts_an_outage_and_a_restart(void **cmocka_state)
{
    const char *uid;

    (void)cmocka_state;
    make_pod("p", "\"restartPolicy\":\"Never\"," WEB);
    await_text(POD, "status.phase", "Running");
    uid = uid_of_pod();
    rig.api.read_refusal = rig.api.propose_refusal = ERR_QUOTA;
    exit_web(uid, 0);
    posix_world_run_for(&rig.api.world, 50);
    close_agent();
    rig.api.read_refusal = rig.api.propose_refusal = ERR_OK;
    open_agent();
    await_text(POD, "status.phase", "Succeeded");
    await_calls(RUNTIME_PAPER_SANDBOX_REMOVE, 1);
    assert_int_equal(*runtime_paper_calls(rig.paper, RUNTIME_PAPER_CONTAINER_START), 1);
}

static void a_pod_whose_records_are_lost_does_not_run_again(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", "\"restartPolicy\":\"Never\"," WEB);
    await_text(POD, "status.phase", "Running");
    close_agent();
    runtime_paper_destroy(&rig.paper);
    rig.paper = runtime_paper_create();
    open_agent();
    await_text(POD, "status.phase", "Failed");
    await_text(POD, "status.containerStatuses.0.state.terminated.reason", "ContainerStatusUnknown");
    assert_int_equal(*runtime_paper_calls(rig.paper, RUNTIME_PAPER_CONTAINER_START), 0);
}

static void a_preempted_pod_fails_only_when_it_has_stopped(void **cmocka_state)
{
    (void)cmocka_state;
    request("POST", "/apis/scheduling.k8s.io/v1/priorityclasses",
        "{\"metadata\":{\"name\":\"system-node-critical\"},\"value\":2000001000}", 201);
    api_answer_deinit(&rig.answer);
    runtime_paper_ignore_term(rig.paper, true);
    make_pod("p", "\"terminationGracePeriodSeconds\":600," WEB_WITH(
                      "\"resources\":{\"requests\":{\"cpu\":\"2\"}}"));
    await_text(POD, "status.conditions.2.status", "True");
    make_pod("q", "\"priorityClassName\":\"system-node-critical\"," WEB_WITH(
                      "\"resources\":{\"requests\":{\"cpu\":\"1\"}}"));
    await_text(POD, "status.conditions.2.status", "False");
    await_text(POD, "status.phase", "Running");
    assert_int_equal(runtime_paper_sandboxes_count(rig.paper), 1);
    exit_web(uid_of_pod(), 0);
    await_text(POD, "status.phase", "Failed");
    await_text(POD, "status.reason", "Preempting");
    await_text(OTHER, "status.phase", "Running");
}

static void pods_for_other_nodes_are_rejected(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", "\"nodeSelector\":{\"disk\":\"ssd\"}," WEB_WITH(ALL_CPUS));
    make_pod("q", "\"securityContext\":{\"appArmorProfile\":{\"type\":\"RuntimeDefault\"}}," WEB);
    make_pod("r", "\"nodeSelector\":{\"kubernetes.io/hostname\":\"n1\"}," WEB_WITH(ALL_CPUS));
    await_text(POD, "status.reason", "NodeAffinity");
    await_text(OTHER, "status.reason", "AppArmor");
    await_text("/api/v1/namespaces/one/pods/r", "status.phase", "Running");
}

static void a_container_restarts_with_its_secret_while_the_api_is_away(void **cmocka_state)
{
    const char *uid;
    bool has_value = false;

    (void)cmocka_state;
    request("POST", "/api/v1/namespaces/one/secrets",
        "{\"metadata\":{\"name\":\"s\"},\"data\":{\"A\":\"Yg==\"}}", 201);
    api_answer_deinit(&rig.answer);
    make_pod("p", WEB_WITH("\"envFrom\":[{\"secretRef\":{\"name\":\"s\"}}]"));
    await_text(POD, "status.phase", "Running");
    uid = uid_of_pod();
    rig.api.read_refusal = rig.api.propose_refusal = ERR_QUOTA;
    exit_web(uid, 1);
    await_calls(RUNTIME_PAPER_CONTAINER_START, 2);
    for (const char *const *at = runtime_paper_container(rig.paper, uid, "web")->asked.env;
         *at != NULL; at++) {
        has_value = has_value || strcmp(*at, "A=b") == 0;
    }
    assert_true(has_value);
}

static void a_broken_runtime_makes_the_node_not_ready(void **cmocka_state)
{
    (void)cmocka_state;
    await_text("/api/v1/nodes/n1", "status.conditions.3.status", "True");
    rig.runtime->on_health_changed(rig.runtime->data, "no runc");
    await_text(
        "/api/v1/nodes/n1", "status.conditions.3.message", "container runtime is down: no runc");
    await_text("/api/v1/nodes/n1", "status.conditions.3.status", "False");
    rig.runtime->on_health_changed(rig.runtime->data, "");
    await_text("/api/v1/nodes/n1", "status.conditions.3.status", "True");
}

static bool has_logs(const char *uid)
{
    char path[160];

    snprintf(path, sizeof path, "%s/logs/one_p_%s", rig.dir, uid);
    return access(path, F_OK) == 0;
}

static void disk_pressure_removes_the_logs_of_finished_pods(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", "\"restartPolicy\":\"Never\"," WEB);
    await_text(POD, "status.phase", "Running");
    exit_web(uid_of_pod(), 0);
    await_text(POD, "status.phase", "Succeeded");
    assert_true(has_logs(uid_of_pod()));
    rig.load.disk = (struct host_room){.size = 1000, .free = 1};
    await_text("/api/v1/nodes/n1", "status.conditions.1.status", "True");
    assert_false(has_logs(uid_of_pod()));
}

static void an_orphan_gets_its_stop_signal_and_loses_its_logs(void **cmocka_state)
{
    const char *uid;

    (void)cmocka_state;
    make_pod("p", WEB);
    await_text(POD, "status.phase", "Running");
    uid = uid_of_pod();
    close_agent();
    request("DELETE", POD "?gracePeriodSeconds=0", "", 200);
    api_answer_deinit(&rig.answer);
    open_agent();
    await_calls(RUNTIME_PAPER_CONTAINER_KILL, 1);
    assert_false(has_logs(uid));
}

static void a_container_that_never_ran_is_terminated_with_its_pod(void **cmocka_state)
{
    (void)cmocka_state;
    runtime_paper_hide_images(rig.paper, "web");
    make_pod("p", "\"activeDeadlineSeconds\":1," WEB);
    await_text(POD, "status.containerStatuses.0.state.terminated.reason", "ContainerStatusUnknown");
}

static void a_relative_message_path_starts_at_the_root(void **cmocka_state)
{
    (void)cmocka_state;
    make_pod("p", WEB_WITH("\"terminationMessagePath\":\"log\""));
    await_text(POD, "status.phase", "Running");
    assert_string_equal(
        runtime_paper_container(rig.paper, uid_of_pod(), "web")->asked.message_path, "/log");
}

#define WITH_AGENT(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_AGENT(a_shutdown_stops_pods_and_fails_those_that_do_not_restart),
        WITH_AGENT(the_node_is_registered_and_ready),
        WITH_AGENT(the_ways_to_other_nodes_are_followed),
        WITH_AGENT(a_pod_runs_and_goes_when_it_is_deleted),
        WITH_AGENT(a_node_short_of_memory_lets_pods_go),
        WITH_AGENT(a_condition_that_somebody_else_has_changed_is_set_right),
        WITH_AGENT(an_image_that_is_missing_is_told),
        WITH_AGENT(a_container_that_ends_is_started_again),
        WITH_AGENT(a_pod_that_is_not_restarted_succeeds),
        WITH_AGENT(a_starting_agent_does_not_report_an_empty_node),
        WITH_AGENT(a_new_agent_finds_what_runs),
        WITH_AGENT(what_is_left_of_unknown_pods_is_removed),
        WITH_AGENT(an_agent_that_restarts_changes_nothing_of_its_pods),
        WITH_AGENT(init_containers_run_again_after_the_node_has_restarted),
        WITH_AGENT(a_container_that_restarts_gets_its_files_as_they_are_now),
        WITH_AGENT(a_container_restarts_with_the_files_that_are_there),
        WITH_AGENT(files_that_grow_old_while_a_pod_begins_are_made_anew),
        WITH_AGENT(a_pod_is_ready_soon_after_its_program_is),
        WITH_AGENT(init_containers_run_one_after_the_other),
        WITH_AGENT(a_stored_pod_with_too_many_containers_fails_and_can_be_deleted),
        WITH_AGENT(a_result_outlasts_an_outage_and_a_restart),
        WITH_AGENT(a_pod_whose_records_are_lost_does_not_run_again),
        WITH_AGENT(a_preempted_pod_fails_only_when_it_has_stopped),
        WITH_AGENT(pods_for_other_nodes_are_rejected),
        WITH_AGENT(a_container_restarts_with_its_secret_while_the_api_is_away),
        WITH_AGENT(a_broken_runtime_makes_the_node_not_ready),
        WITH_AGENT(disk_pressure_removes_the_logs_of_finished_pods),
        WITH_AGENT(an_orphan_gets_its_stop_signal_and_loses_its_logs),
        WITH_AGENT(a_container_that_never_ran_is_terminated_with_its_pod),
        WITH_AGENT(a_relative_message_path_starts_at_the_root),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
