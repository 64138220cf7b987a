/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/pod_drain.h"

#include "base/doc_json.h"
#include "base/env_sim.h"
#include "base/text.h"
#include "unit/unit.h"

#define DELETED(grace)                                                                             \
    "{\"metadata\":{\"deletionTimestamp\":\"2027-01-15T08:00:00Z\","                               \
    "\"deletionGracePeriodSeconds\":" grace "},\"status\":{\"podIP\":\"10.244.1.5\",\"podIPs\":"   \
    "[{\"ip\":\"10.244.1.5\"},{\"ip\":\"fd00::5\"}]}}"

struct rig {
    struct env_sim *sim;
    struct env *env;
    struct pod_drain *pod_drain;
    struct arena arena;
    const char *served, *asked; /* Addresses; "": none. */
    int due;
    uint64_t start_ms;
};

static bool is_served(void *data, struct bytes address)
{
    return text_is(address, ((struct rig *)data)->served);
}

static bool is_asked(void *data, struct bytes address)
{
    return text_is(address, ((struct rig *)data)->asked);
}

static void on_due(void *data, struct bytes key)
{
    assert_true(text_is(key, "one/web"));
    ((struct rig *)data)->due++;
}

static int set_up(void **cmocka_state)
{
    static struct rig rig;

    rig = (struct rig){.served = "10.244.1.5", .asked = ""};
    assert_int_equal(env_sim_create(1, &rig.sim), ERR_OK);
    rig.env = env_sim_host_env(env_sim_host_create(rig.sim, "node"));
    arena_init(&rig.arena, 1 << 16);
    assert_int_equal(pod_drain_create(&(struct pod_drain_options){.env = rig.env,
                                          .is_served = is_served,
                                          .is_asked = is_asked,
                                          .on_due = on_due,
                                          .data = &rig},
                         &rig.pod_drain),
        ERR_OK);
    rig.start_ms = env_now_ms(rig.env);
    *cmocka_state = &rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    pod_drain_destroy(&rig->pod_drain);
    arena_deinit(&rig->arena);
    env_sim_destroy(&rig->sim);
    return 0;
}

static bool hold(struct rig *rig, const char *json)
{
    struct doc pod;

    assert_int_equal(doc_json_decode(bytes_of_string(json), &rig->arena, &pod, NULL), ERR_OK);
    return pod_drain_hold(rig->pod_drain, bytes_of_string("one/web"), &pod);
}

static uint64_t passed_ms(const struct rig *rig)
{
    return env_now_ms(rig->env) - rig->start_ms;
}

static void run_for(struct rig *rig, uint64_t delay_ms)
{
    env_sim_run_until(rig->sim, env_sim_now_ns(rig->sim) + delay_ms * ENV_SIM_MS);
}

static void run_until_due(struct rig *rig)
{
    while (rig->due == 0) {
        assert_true(passed_ms(rig) < POD_DRAIN_TOTAL_MAX_MS + 1000);
        run_for(rig, 1);
    }
}

TEST_WITH(a_pod_is_stopped_once_no_service_routes_to_it, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    assert_true(hold(rig, DELETED("30")));
    assert_true(hold(rig, DELETED("30")));
    run_for(rig, 100);
    assert_int_equal(rig->due, 0);
    rig->served = "";
    run_until_due(rig);
    assert_true(passed_ms(rig) >= 100 + POD_DRAIN_SPREAD_MS);
    assert_false(hold(rig, DELETED("30")));
    assert_int_equal(rig->due, 1);
}

TEST_WITH(a_late_endpoint_update_extends_the_drain, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    assert_true(hold(rig, DELETED("30")));
    run_for(rig, 200);
    rig->served = "";
    run_until_due(rig);
    assert_true(passed_ms(rig) >= 200 + POD_DRAIN_SPREAD_TIMES * 200);
}

TEST_WITH(a_pod_is_not_stopped_while_other_nodes_send_clients, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    rig->served = "fd00::5";
    rig->asked = "fd00::5";
    assert_true(hold(rig, DELETED("30")));
    rig->served = "";
    run_for(rig, POD_DRAIN_WAIT_MAX_MS + 100);
    assert_int_equal(rig->due, 0);
    rig->asked = "";
    run_until_due(rig);
    assert_true(passed_ms(rig) >= POD_DRAIN_WAIT_MAX_MS + 100);
}

TEST_WITH(endless_traffic_does_not_keep_a_pod_running, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    rig->asked = "10.244.1.5";
    assert_true(hold(rig, DELETED("30")));
    rig->served = "";
    run_until_due(rig);
    assert_true(passed_ms(rig) >= POD_DRAIN_TOTAL_MAX_MS);
}

TEST_WITH(other_nodes_are_awaited_although_this_node_cannot_update_its_rules, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    rig->asked = "10.244.1.5";
    assert_true(hold(rig, DELETED("30")));
    run_until_due(rig);
    assert_true(passed_ms(rig) >= POD_DRAIN_TOTAL_MAX_MS);
}

TEST_WITH(draining_has_a_timeout, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    assert_true(hold(rig, DELETED("30")));
    run_until_due(rig);
    assert_true(passed_ms(rig) >= POD_DRAIN_WAIT_MAX_MS);
}

TEST_WITH(only_deleted_pods_with_a_grace_period_are_drained, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    assert_false(hold(rig, DELETED("0")));
    assert_false(hold(rig, "{\"status\":{\"podIP\":\"10.244.1.5\"}}"));
}
