/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/orphans.h"

#include <stdio.h>

#include "base/env_ops.h"
#include "base/text.h"
#include "support/alloc_fault.h"
#include "support/api_rig.h"
#include "support/trace_record.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

/* A fake node with leftovers of the pods "a" and "b". It completes requests immediately. */
static struct {
    runtime_listed_fn on_container;
    network_listed_fn on_network;
    volumes_listed_fn on_volumes;
    void *data;
    int lists; /* Calls of on_listed. */
    char removed[128];
    const struct error *result;
    runtime_done_fn on_killed; /* The test completes these requests. */
    void *killed;
} node;

static void note_removal(const char *part, const char *pod_uid)
{
    size_t size = strlen(node.removed);

    snprintf(node.removed + size, sizeof node.removed - size, "%s %s;", part, pod_uid);
}

static void list_containers(struct runtime *runtime, runtime_listed_fn on_listed, void *data)
{
    (void)runtime;
    node.on_container = on_listed;
    node.data = data;
}

static void remove_sandbox(
    struct runtime *runtime, const char *pod_uid, runtime_done_fn on_done, void *data)
{
    (void)runtime;
    note_removal("sandbox", pod_uid);
    on_done(data, node.result);
}

static void list_networks(struct network *network, network_listed_fn on_listed, void *data)
{
    (void)network;
    (void)data;
    node.on_network = on_listed;
}

static void stop_network(
    struct network *network, const char *pod_uid, network_done_fn on_done, void *data)
{
    (void)network;
    note_removal("network", pod_uid);
    on_done(data, node.result);
}

static void list_volumes(struct volumes *volumes, volumes_listed_fn on_listed, void *data)
{
    (void)volumes;
    (void)data;
    node.on_volumes = on_listed;
}

static void remove_volumes(
    struct volumes *volumes, const char *pod_uid, volumes_done_fn on_done, void *data)
{
    (void)volumes;
    note_removal("volumes", pod_uid);
    on_done(data, node.result);
}

static void on_listed(void *data)
{
    (void)data;
    node.lists++;
}

static bool is_known(void *data, const char *pod_uid)
{
    return strcmp(pod_uid, data) == 0;
}

static void kill_container(
    struct runtime *runtime, const char *id, int signal, runtime_done_fn on_done, void *data)
{
    (void)runtime;
    (void)signal;
    note_removal("kill", id);
    node.on_killed = on_done;
    node.killed = data;
}

static struct orphans *create(struct env *env)
{
    static const struct runtime_ops runtime_ops = {.list = list_containers,
        .sandbox_remove = remove_sandbox,
        .container_kill = kill_container};
    static const struct network_ops network_ops = {.list = list_networks, .pod_stop = stop_network};
    static const struct volumes_ops volumes_ops = {.list = list_volumes, .remove = remove_volumes};
    static struct runtime runtime = {.ops = &runtime_ops};
    static struct network network = {.ops = &network_ops};
    static struct volumes volumes = {.ops = &volumes_ops};
    struct orphans *orphans;

    memset(&node, 0, sizeof node);
    assert_int_equal(
        orphans_create(env, &runtime, &network, &volumes, on_listed, NULL, &orphans), ERR_OK);
    return orphans;
}

TEST(orphans_are_removed_completely)
{
    char known[] = "a";
    struct orphans *orphans = create(NULL);

    node.on_container(node.data, &(struct runtime_status){.pod_uid = "a", .id = "1"});
    node.on_container(node.data, NULL);
    node.on_network(node.data, &(struct network_status){.pod_uid = "b"});
    node.on_network(node.data, NULL);
    assert_false(orphans_are_listed(orphans));
    node.on_volumes(node.data, "a");
    node.on_volumes(node.data, "b");
    assert_int_equal(node.lists, 0);
    node.on_volumes(node.data, NULL);
    assert_int_equal(node.lists, 1);
    assert_true(orphans_has(orphans, bytes_of_string("b")));
    assert_false(orphans_has(orphans, bytes_of_string("c")));
    orphans_release_addresses(orphans); /* As for a new podCIDR: the volumes stay. */
    assert_string_equal(node.removed, "sandbox b;network b;");
    assert_true(orphans_has(orphans, bytes_of_string("b")));
    node.removed[0] = '\0';
    orphans_clean(orphans, is_known, known);
    assert_string_equal(node.removed, "sandbox b;network b;volumes b;");
    assert_true(orphans_are_gone(orphans));
    assert_int_equal(orphans_failures(orphans), 0);
    orphans_destroy(&orphans);
}

/* Pod "a" runs the containers 1 to 3, and pod "b" runs 4. Both have an address. */
static struct orphans *create_running(struct env *env)
{
    struct orphans *orphans = create(env);

    for (int i = 1; i <= 4; i++) {
        node.on_container(node.data,
            &(struct runtime_status){
                .pod_uid = {i < 4 ? 'a' : 'b'}, .id = {(char)('0' + i)}, .phase = RUNTIME_RUNNING});
    }
    node.on_container(node.data, NULL);
    node.on_network(node.data, &(struct network_status){.pod_uid = "a"});
    node.on_network(node.data, &(struct network_status){.pod_uid = "b"});
    node.on_network(node.data, NULL);
    orphans_release_addresses(orphans); /* Too early to have an effect. */
    node.on_volumes(node.data, NULL);
    return orphans;
}

TEST(volumes_stay_if_the_sandbox_cannot_be_removed)
{
    static const struct error results[] = {{.code = ERR_OK}, {.code = ERR_IO}};
    char known[] = "b";

    for (unsigned fails = 0; fails < 2; fails++) {
        struct orphans *orphans = create_running(NULL);

        node.result = &results[fails];
        orphans_clean(orphans, is_known, known);
        assert_string_equal(node.removed, fails ? "sandbox a;" : "sandbox a;network a;volumes a;");
        assert_int_equal(orphans_failures(orphans), fails);
        orphans_destroy(&orphans);
        orphans_destroy(&orphans);
    }
}

TEST(the_grace_period_follows_the_last_signal_to_a_running_container)
{
    static struct api_rig rig;
    struct orphans *orphans;
    char known[] = "b";

    api_rig_init_simulated(&rig);
    orphans = create_running(rig.world.env);
    orphans_exited(
        orphans, &(struct runtime_status){.pod_uid = "a", .id = "2", .phase = RUNTIME_EXITED});
    orphans_clean(orphans, is_known, known);
    node.on_killed(node.killed, NULL);
    api_rig_run_for(&rig, 3000);
    node.on_killed(node.killed, NULL);
    api_rig_run_for(&rig, 1500);
    assert_string_equal(node.removed, "kill 1;kill 3;");
    api_rig_run_for(&rig, 1500);
    assert_string_equal(node.removed, "kill 1;kill 3;sandbox a;network a;volumes a;");
    orphans_destroy(&orphans);
    api_rig_deinit(&rig);
}

TEST(only_a_signal_that_fails_for_an_existing_container_is_reported)
{
    static const struct error results[] = {
        {.code = ERR_OK}, {.code = ERR_NOT_FOUND}, {.code = ERR_IO}};
    static struct api_rig rig;
    struct orphans *orphans;
    struct buffer lines;
    char known[] = "b";

    api_rig_init_simulated(&rig);
    trace_record_start(&lines);
    orphans = create_running(rig.world.env);
    orphans_clean(orphans, is_known, known);
    for (size_t i = 0; i < 3; i++) {
        node.on_killed(node.killed, &results[i]);
        assert_int_equal(trace_record_count(&lines, "cannot signal"), results[i].code == ERR_IO);
    }
    trace_record_stop(&lines);
    orphans_destroy(&orphans);
    api_rig_deinit(&rig);
}

static enum err refuse_timer(
    struct env *env, env_timer_fn on_time, void *data, struct env_timer **out_timer)
{
    (void)env;
    (void)on_time;
    (void)data;
    (void)out_timer;
    return ERR_NO_MEMORY;
}

TEST(a_release_without_a_timer_has_no_grace_period_and_does_not_overlap_another)
{
    static const struct env_ops ops = {.timer_create = refuse_timer};
    struct env env = {.ops = &ops};
    struct orphans *orphans = create_running(&env);

    orphans_release_addresses(orphans);
    node.on_killed(node.killed, NULL);
    orphans_release_addresses(orphans); /* Pod "a" is still stopping. */
    assert_string_equal(node.removed, "kill 1;kill 2;kill 3;kill 4;sandbox b;network b;");
    orphans_destroy(&orphans);
}

TEST(a_pod_that_cannot_be_recorded_does_not_stop_the_listing)
{
    struct orphans *orphans = create(NULL);

    alloc_fault_after(0);
    node.on_network(node.data, &(struct network_status){.pod_uid = "a"});
    assert_true(alloc_fault_end());
    node.on_network(node.data, &(struct network_status){.pod_uid = "b"});
    assert_true(orphans_has(orphans, bytes_of_string("b")));
    orphans_destroy(&orphans);
}

TEST(a_worker_gets_the_first_exit_of_its_own_containers)
{
    static struct api_rig rig;
    const struct runtime_status statuses[] = {{.pod_uid = "a",
                                                  .id = "1",
                                                  .name = "c",
                                                  .phase = RUNTIME_EXITED,
                                                  .image_id = "sha256:1",
                                                  .message = "last words"},
        {.pod_uid = "a", .id = "2", .name = "d", .phase = RUNTIME_EXITED},
        {.pod_uid = "b", .id = "3", .name = "e", .phase = RUNTIME_EXITED}};
    struct runtime_status repeated = statuses[0];
    const struct pod_life_container *containers;
    struct orphans *orphans = create(NULL);
    struct pod_worker *worker;

    api_rig_init_simulated(&rig);
    for (size_t i = 0; i < 3; i++) {
        node.on_container(node.data, &statuses[i]);
    }
    repeated.message = "again";
    orphans_exited(orphans, &repeated);
    assert_int_equal(
        pod_worker_create(&(struct pod_worker_shared){.env = rig.world.env, .data_dir = "/data"},
            yaml_doc(
                "{metadata: {uid: a, name: p, namespace: shop}, spec: {restartPolicy: Never, "
                "containers: [{name: c, image: i}, {name: d, image: i}, {name: e, image: i}]}}"),
            &worker),
        ERR_OK);
    orphans_hand_over(orphans, worker);
    containers = pod_worker_life(worker)->containers;
    assert_string_equal(containers[0].image_id, "sha256:1");
    assert_string_equal(containers[0].end.message, "last words");
    assert_string_equal(containers[1].image_id, "");
    assert_string_equal(containers[1].end.message, "");
    assert_string_equal(containers[2].id, "");
    pod_worker_destroy(&worker);
    orphans_destroy(&orphans);
    api_rig_deinit(&rig);
}
