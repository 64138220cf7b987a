/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/isolation/policy_barrier.h"

#include "unit/agent/network/isolation/isolation_rig.h"

static void on_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    (void)data;
    (void)key;
    (void)before;
    (void)now;
}

static void on_passed(void *data)
{
    ++*(int *)data;
}

/* The watch has an event loop of its own, and so lags for as long as the test does not run that. */
static void check_change(
    struct isolation_rig *rig, const char *method, const char *path, const char *json)
{
    static const struct reflector_hooks hooks = {.on_changed = on_changed};
    const struct bytes one = bytes_of_string("one"), other = bytes_of_string("other");
    const char *address = front_address(rig->api.front);
    struct api_client_options client = {
        .agent = "test", .addresses = &address, .addresses_count = 1};
    struct reflector_options watch = {.path = RIG_POLICIES, .hooks = &hooks};
    int passes = 0;
    struct policy_barrier_options options = {
        .env = rig->env, .client = rig->client, .on_passed = on_passed, .data = &passes};
    struct policy_barrier *barrier;
    struct reflector *policies;
    struct posix_world slow;
    uint64_t earlier, request;

    posix_world_init(&slow);
    client.env = watch.env = slow.env;
    assert_int_equal(api_client_create(&client, &watch.client), ERR_OK);
    assert_int_equal(reflector_create(&watch, &policies), ERR_OK);
    RIG_RUN_UNTIL(rig, (posix_world_run_for(&slow, 1), reflector_is_synced(policies)));
    options.policies = policies;
    assert_int_equal(policy_barrier_create(&options, &barrier), ERR_OK);
    earlier = policy_barrier_request(barrier, one);
    assert_false(policy_barrier_has_passed(barrier, one, earlier));
    posix_world_run_until(&rig->api.world, &passes, 1);
    isolation_rig_request(rig, method, path, json);
    request = policy_barrier_request(barrier, one);
    for (int i = 0; i < 5; i++) {
        uint64_t unrelated = policy_barrier_request(barrier, other);

        RIG_RUN_UNTIL(rig, policy_barrier_has_passed(barrier, other, unrelated));
    }
    assert_true(policy_barrier_has_passed(barrier, one, earlier));
    assert_false(policy_barrier_has_passed(barrier, one, request));
    RIG_RUN_UNTIL(
        rig, (posix_world_run_for(&slow, 1), policy_barrier_has_passed(barrier, one, request)));
    policy_barrier_destroy(&barrier);
    reflector_destroy(&policies);
    api_client_destroy(&watch.client);
    posix_world_deinit(&slow);
}

RIG_TEST(a_request_waits_for_a_created_a_changed_and_a_deleted_policy)
{
    check_change(*cmocka_state, "POST", RIG_POLICIES, "{'metadata':{'name':'a'},'spec':{}}");
    check_change(*cmocka_state, "PATCH", RIG_POLICIES "/a", "{'spec':{'ingress':[{}]}}");
    check_change(*cmocka_state, "DELETE", RIG_POLICIES "/a", "{}");
}

RIG_TEST(a_current_policy_does_not_hide_a_missing_one)
{
    isolation_rig_request(
        *cmocka_state, "POST", RIG_POLICIES, "{'metadata':{'name':'z'},'spec':{}}");
    check_change(*cmocka_state, "POST", RIG_POLICIES, "{'metadata':{'name':'a'},'spec':{}}");
}

RIG_TEST(each_namespace_waits_for_its_own_list)
{
    const struct isolation_rig *rig = *cmocka_state;
    const struct bytes one = bytes_of_string("one"), two = bytes_of_string("two");
    struct policy_barrier *barrier;

    assert_int_equal(
        policy_barrier_create(&(struct policy_barrier_options){.env = rig->env}, &barrier), ERR_OK);
    assert_false(policy_barrier_has_passed(barrier, one, policy_barrier_request(barrier, one)));
    assert_false(policy_barrier_has_passed(barrier, two, policy_barrier_request(barrier, two)));
    policy_barrier_destroy(&barrier);
    policy_barrier_destroy(&barrier);
}
