/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/isolation/pod_isolation.h"

#include "unit/agent/network/isolation/isolation_rig.h"

#define ADDRESS "10.244.1.5"
#define POD(uid, app, phase)                                                                       \
    isolation_rig_doc(rig, "{'metadata':{'namespace':'one','uid':'" uid "','labels':{'app':'" app  \
                           "'}},'status':{'phase':'" phase "'}}")

static int ready_count;

static void on_ready(void *data, struct bytes pod_uid)
{
    (void)data;
    assert_int_equal(pod_uid.size, 1);
    ready_count++;
}

static struct isolation_rig *start(void **cmocka_state, bool has_policy)
{
    struct isolation_rig *rig = *cmocka_state;
    const struct pod_isolation_options options = {.env = rig->env,
        .client = rig->client,
        .filter = &rig->paper->filter,
        .tables = rig->tables,
        .node = "n1",
        .on_ready = on_ready};

    if (has_policy) {
        isolation_rig_request(rig, "POST", RIG_POLICIES,
            "{'metadata':{'name':'a'},'spec':{'podSelector':{'matchLabels':{'app':'closed'}}}}");
    }
    assert_int_equal(pod_isolation_create(&options, &rig->isolation), ERR_OK);
    return rig;
}

static void add_sandbox(
    struct isolation_rig *rig, const char *uid, const char *address, const struct doc *pod)
{
    pod_isolation_take_pod(rig->isolation, NULL, pod);
    pod_isolation_take_addresses(
        rig->isolation, uid, &(struct network_status){.address = address, .address6 = ""});
}

static bool is_ready(const struct isolation_rig *rig, const char *uid)
{
    return pod_isolation_wait_reason(rig->isolation, uid) == NULL;
}

static bool waits_for(const struct isolation_rig *rig, const char *text)
{
    const char *reason = pod_isolation_wait_reason(rig->isolation, "a");

    assert_non_null(reason);
    return reason != NULL && strstr(reason, text) != NULL;
}

RIG_TEST(a_new_sandbox_waits_for_the_policies_the_rules_and_conntrack)
{
    struct isolation_rig *rig = start(cmocka_state, true);

    rig->paper->error = (struct error){.code = ERR_IO, .text = "nft failed"};
    rig->paper->flows_error = (struct error){.code = ERR_IO, .text = "conntrack failed"};
    pod_isolation_begin(rig->isolation);
    assert_true(waits_for(rig, "no address"));
    add_sandbox(rig, "a", ADDRESS, POD("a", "closed", "Pending"));
    pod_isolation_reset(rig->isolation, "a");
    assert_true(waits_for(rig, "reading policies"));
    RIG_RUN_UNTIL(rig, waits_for(rig, "nft failed"));
    assert_int_equal(rig->paper->cleaned, 0);
    rig->paper->error.code = ERR_OK;
    RIG_RUN_UNTIL(rig, waits_for(rig, "conntrack failed"));
    assert_true(isolation_rig_wrote(rig, "ingress { " ADDRESS " : drop }"));
    rig->paper->flows_error.code = ERR_OK;
    RIG_RUN_UNTIL(rig, is_ready(rig, "a"));
}

RIG_TEST(a_pod_that_no_policy_selects_waits_until_source_addresses_are_checked)
{
    struct isolation_rig *rig = start(cmocka_state, true);

    pod_isolation_take_source_check(
        rig->isolation, &(struct error){.code = ERR_UNSUPPORTED, .text = "no cls_bpf"});
    add_sandbox(rig, "a", ADDRESS, POD("a", "open", "Pending"));
    add_sandbox(rig, "b", "10.244.1.6", POD("b", "closed", "Pending"));
    pod_isolation_begin(rig->isolation);
    RIG_RUN_UNTIL(rig, isolation_rig_wrote(rig, "10.244.1.6 : drop"));
    posix_world_run_for(&rig->api.world, 100);
    assert_true(waits_for(rig, "no cls_bpf"));
    pod_isolation_take_source_check(rig->isolation, &(struct error){0});
    RIG_RUN_UNTIL(rig, is_ready(rig, "a"));
}

RIG_TEST(without_a_policy_no_pod_waits_for_nftables)
{
    struct isolation_rig *rig = start(cmocka_state, false);

    rig->paper->error.code = ERR_IO;
    pod_isolation_take_source_check(rig->isolation, &(struct error){.code = ERR_UNSUPPORTED});
    add_sandbox(rig, "a", ADDRESS, POD("a", "closed", "Pending"));
    add_sandbox(rig, "b", "10.244.1.6", NULL);
    pod_isolation_begin(rig->isolation);
    RIG_RUN_UNTIL(rig, is_ready(rig, "a") && isolation_rig_wrote(rig, "map ingress"));
    assert_false(isolation_rig_wrote(rig, "10.244.1."));
}

RIG_TEST(a_restarted_agent_keeps_flows_and_closes_sandboxes_without_a_pod)
{
    struct isolation_rig *rig = start(cmocka_state, true);

    add_sandbox(rig, "a", ADDRESS, POD("a", "open", "Running"));
    posix_world_run_for(&rig->api.world, 100);
    assert_int_equal(rig->paper->asked, 0);
    add_sandbox(rig, "b", "10.244.1.6", NULL);
    add_sandbox(rig, "c", "0.0.0.0", NULL);
    pod_isolation_begin(rig->isolation);
    RIG_RUN_UNTIL(rig, is_ready(rig, "a"));
    assert_true(isolation_rig_wrote(rig, " ingress { 10.244.1.6 : drop }"));
    assert_true(isolation_rig_wrote(rig, " egress { 10.244.1.6 : drop }"));
    assert_int_equal(rig->paper->cleaned, 0);
}

RIG_TEST(rules_last_as_long_as_the_sandbox_has_its_address)
{
    struct isolation_rig *rig = start(cmocka_state, true);
    const struct doc *running = POD("a", "closed", "Running"),
                     *failed = POD("a", "closed", "Failed");

    add_sandbox(rig, "a", ADDRESS, running);
    pod_isolation_begin(rig->isolation);
    RIG_RUN_UNTIL(rig, is_ready(rig, "a"));
    pod_isolation_take_pod(rig->isolation, running, failed);
    pod_isolation_take_pod(rig->isolation, failed, NULL);
    add_sandbox(rig, "b", "10.244.1.6", POD("b", "closed", "Pending"));
    RIG_RUN_UNTIL(rig, is_ready(rig, "b"));
    assert_string_equal(filter_paper_last(rig->paper),
        "add element ip reckon-services ingress { 10.244.1.6 : drop }\n");
    pod_isolation_take_addresses(rig->isolation, "a", NULL);
    add_sandbox(rig, "c", "10.244.1.6", POD("c", "open", "Pending"));
    RIG_RUN_UNTIL(rig, is_ready(rig, "c"));
    assert_string_equal(filter_paper_last(rig->paper),
        "delete element ip reckon-services ingress { " ADDRESS ", 10.244.1.6 }\n"
        "flush chain ip reckon-services check-reopened\n"
        "flush chain ip reckon-services check-syn\n"
        "delete chain ip reckon-services check-reopened\n"
        "delete chain ip reckon-services check-syn\n");
}

RIG_TEST(the_first_policy_is_written_together_with_its_peers)
{
    struct isolation_rig *rig = start(cmocka_state, false);

    add_sandbox(rig, "a", ADDRESS, POD("a", "closed", "Running"));
    pod_isolation_begin(rig->isolation);
    RIG_RUN_UNTIL(rig, is_ready(rig, "a") && isolation_rig_wrote(rig, "map ingress"));
    isolation_rig_request(rig, "POST", RIG_POLICIES,
        "{'metadata':{'name':'a'},'spec':{'ingress':[{'from':[{'namespaceSelector':{}}]}]}}");
    RIG_RUN_UNTIL(rig, isolation_rig_wrote(rig, " { " ADDRESS " }\n"));
    assert_true(isolation_rig_wrote(rig, " ingress { " ADDRESS " : jump"));
}

RIG_TEST(a_named_port_may_belong_to_a_sidecar)
{
    struct isolation_rig *rig = start(cmocka_state, false);

    isolation_rig_request(rig, "POST", RIG_POLICIES,
        "{'metadata':{'name':'a'},'spec':{'ingress':[{'ports':[{'port':'http'}]}]}}");
    add_sandbox(rig, "a", ADDRESS,
        isolation_rig_doc(rig,
            "{'metadata':{'namespace':'one','uid':'a'},'spec':{'initContainers':["
            "{'ports':[{'name':'http','containerPort':8081}]},"
            "{'restartPolicy':'Always','ports':[{'name':'http','containerPort':8082}]}]}}"));
    pod_isolation_begin(rig->isolation);
    RIG_RUN_UNTIL(rig, is_ready(rig, "a"));
    assert_false(isolation_rig_wrote(rig, "dport 8081"));
    assert_true(isolation_rig_wrote(rig, "dport 8082"));
}

/* Each wait for another sandbox shows that "a" has had its turn too. */
RIG_TEST(only_a_new_pending_pod_waits_for_a_read_of_the_policies)
{
    struct isolation_rig *rig = start(cmocka_state, false);
    const struct doc *pending = POD("b", "open", "Pending");

    pod_isolation_begin(rig->isolation);
    add_sandbox(rig, "b", "10.244.1.6", pending);
    RIG_RUN_UNTIL(rig, is_ready(rig, "b"));
    rig->api.read_refusal = ERR_UNAVAILABLE;
    ready_count = 0;
    add_sandbox(rig, "a", ADDRESS, POD("a", "open", "Pending"));
    add_sandbox(rig, "c", "10.244.1.7", POD("c", "open", "Running"));
    add_sandbox(rig, "d", "10.244.1.x", POD("d", "open", "Running"));
    RIG_RUN_UNTIL(rig, is_ready(rig, "c"));
    assert_int_equal(ready_count, 1);
    assert_non_null(strstr(pod_isolation_wait_reason(rig->isolation, "d"), "no address"));
    pod_isolation_take_pod(rig->isolation, pending, pending);
    pod_isolation_reset(rig->isolation, "b");
    pod_isolation_reset(rig->isolation, "unknown");
    RIG_RUN_UNTIL(rig, is_ready(rig, "b"));
    assert_true(waits_for(rig, "reading policies"));
    rig->api.read_refusal = ERR_OK;
    RIG_RUN_UNTIL(rig, is_ready(rig, "a"));
}

RIG_TEST(a_sandbox_waits_only_for_the_tables_of_its_addresses)
{
    struct isolation_rig *rig = start(cmocka_state, true);

    pod_isolation_begin(rig->isolation);
    add_sandbox(rig, "b", ADDRESS, POD("b", "closed", "Running"));
    RIG_RUN_UNTIL(rig, is_ready(rig, "b"));
    rig->paper->error = (struct error){.code = ERR_IO, .text = "nft failed"};
    pod_isolation_take_pod(rig->isolation, NULL, POD("a", "closed", "Running"));
    pod_isolation_take_addresses(
        rig->isolation, "a", &(struct network_status){.address = "", .address6 = "fd00::5"});
    RIG_RUN_UNTIL(rig, waits_for(rig, "nft failed"));
    pod_isolation_reset(rig->isolation, "b");
    RIG_RUN_UNTIL(rig, is_ready(rig, "b"));
    assert_false(is_ready(rig, "a"));
}
