/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/policies.h"
#include "base/env_sim.h"
#include "support/case_text.h"
#include "support/filter_paper.h"
#include "unit/unit.h"

#define WEB "10.244.1.2"
#define PEER "10.244.2.5"
#define FROM(app) "{'from':[{'podSelector':{'matchLabels':{'app':'" app "'}}}]}"
#define INVALID "{'from':[{'podSelector':{'matchExpressions':[{'key':'a','operator':'X'}]}}]}"

/* An IPv4-only node on virtual time, with a stand-in for nftables. */
static struct env_sim *sim;
static struct filter_paper *paper;
static struct table_sync *tables[SERVICE_RULES_FAMILIES];
static struct policies *policies;
static int warnings;

static void on_warning(void *data, const struct doc *policy, const char *message)
{
    (void)data, (void)policy;
    assert_non_null(message);
    warnings++;
}

static void run_for(uint64_t ms)
{
    env_sim_run_until(sim, env_sim_now_ns(sim) + ms * ENV_SIM_MS);
}

/* A repair writes the whole table again. */
static bool has_rule(const char *text)
{
    run_for(5000);
    table_sync_repair(tables[0], true);
    run_for(5000);
    return strstr(filter_paper_last(paper), text) != NULL;
}

static void put_pod(const char *name, const char *app, const char *node, const char *address)
{
    policies_take_pod(policies, bytes_of_string(name),
        yaml_doc("{metadata: {namespace: one, labels: {app: %s}}, spec: {nodeName: %s}, status: "
                 "{podIP: '%s'}}",
            app, node, address));
}

static void put_policy(const char *name, const char *app, const char *rules)
{
    const char *json = REPEAT(PRINTED("{'metadata':{'namespace':'one'},'spec':{'podSelector':{'"
                                      "matchLabels':{'app':'%s'}},'ingress':[%s]}}",
        app, rules));
    struct doc *doc = yaml_doc("{}");

    assert_int_equal(doc_json_decode(bytes_of_string(json), yaml_doc_arena(), doc, NULL), ERR_OK);
    policies_take_policy(policies, bytes_of_string(name), doc);
}

static int setup(void **cmocka_state)
{
    struct table_sync_options options = {.parts = 1, .table = {service_rules_families, "reckon0"}};

    (void)cmocka_state;
    warnings = 0;
    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    options.env = env_sim_host_env(env_sim_host_create(sim, "here"));
    paper = filter_paper_create(options.env);
    options.filter = &paper->filter;
    assert_int_equal(table_sync_create(&options, &tables[0]), ERR_OK);
    assert_int_equal(policies_create(options.env, tables, "here", &policies), ERR_OK);
    policies_set_sink(policies, (struct warning_sink){on_warning, NULL});
    put_pod("web", "web", "here", WEB);
    put_pod("peer", "client", "there", PEER);
    policies_begin(policies);
    run_for(5000);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    while (paper->answered < paper->asked) {
        run_for(1);
    }
    paper->filter.ops->destroy(&paper->filter);
    policies_destroy(&policies);
    policies_destroy(&policies);
    table_sync_destroy(&tables[0]);
    env_sim_destroy(&sim);
    return 0;
}

TEST_WITH(peers_come_and_go_with_policies_and_pods, setup, teardown)
{
    put_policy("a", "web", FROM("client"));
    put_policy("unused", "other", FROM("client"));
    assert_true(has_rule(PEER));
    put_pod("peer", "client", "there", "");
    assert_false(has_rule(PEER));
    put_pod("peer", "client", "there", PEER);
    assert_true(has_rule(PEER));
    policies_take_policy(policies, bytes_of_string("a"), NULL);
    policies_take_policy(policies, bytes_of_string("unused"), NULL);
    assert_false(has_rule("peers-"));
    assert_false(has_rule(WEB));
}

TEST_WITH(a_policy_is_programmed_only_while_it_selects_a_local_pod, setup, teardown)
{
    policies_take_pod(policies, bytes_of_string("web"), NULL);
    policies_take_pod(policies, bytes_of_string("peer"), NULL);
    run_for(1);
    put_policy("a", "web", FROM("client"));
    assert_false(has_rule("peers-"));
    put_pod("peer", "client", "there", PEER);
    put_pod("web", "web", "here", "fd00::1");
    assert_false(has_rule(": jump"));
    put_pod("second", "web", "here", WEB);
    assert_true(has_rule(WEB " : jump") && has_rule(PEER));
    policies_take_pod(policies, bytes_of_string("web"), NULL);
    policies_take_pod(policies, bytes_of_string("second"), NULL);
    assert_false(has_rule(WEB) || has_rule(PEER));
}

TEST_WITH(a_namespace_keeps_its_labels_until_its_first_pod, setup, teardown)
{
    put_policy("a", "web", "{'from':[{'namespaceSelector':{'matchLabels':{'a':'b'}}}]}");
    policies_take_namespace(
        policies, bytes_of_string("two"), yaml_doc("{metadata: {labels: {a: b}}}"));
    run_for(1);
    policies_take_pod(policies, bytes_of_string("new"),
        yaml_doc("{metadata: {namespace: two}, status: {podIP: 10.244.3.3}}"));
    assert_true(has_rule("10.244.3.3"));
}

TEST_WITH(nothing_changes_during_a_pause, setup, teardown)
{
    policies_pause(policies);
    put_policy("a", "web", "");
    policies_plan_now(policies);
    assert_false(has_rule(WEB));
    policies_begin(policies);
    assert_true(has_rule(WEB " : drop"));
    assert_int_equal(warnings, 0);
}

TEST_WITH(unused_policies_count_against_no_limit, setup, teardown)
{
    put_policy("a", "other", INVALID);
    put_policy("b", "other", "<1001:" FROM("client") ">");
    put_policy("c", "web", FROM("web"));
    assert_true(has_rule(WEB " : jump"));
    assert_false(has_rule(PEER));
    assert_int_equal(warnings, 0);
}

TEST_WITH(a_warning_is_repeated_until_the_problem_is_gone, setup, teardown)
{
    put_policy("a", "web", INVALID);
    run_for(WARNING_SINK_RETRY_MS / 2);
    assert_int_equal(warnings, 1);
    policies_begin(policies);
    run_for(WARNING_SINK_RETRY_MS / 2);
    assert_int_equal(warnings, 2);
    put_pod("web", "other", "here", WEB);
    run_for(WARNING_SINK_RETRY_MS);
    assert_int_equal(warnings, 2);
}

TEST_WITH(only_distinct_chains_count_against_the_lists_of_a_namespace, setup, teardown)
{
    put_policy("a", "web", "<600:{'ports':[{'port':#},{'port':9999}]}>");
    put_policy("b", "db", "<400:{'ports':[{'port':#},{'port':9999}]}>");
    put_pod("second", "web", "here", "10.244.1.3");
    put_pod("db", "db", "here", "10.244.1.4");
    assert_true(has_rule(WEB " : jump"));
    assert_int_equal(warnings, 0);
    put_policy("b", "db", "<401:{'ports':[{'port':#},{'port':9999}]}>");
    assert_true(has_rule(WEB " : drop"));
    assert_int_equal(warnings, 1);
}

/* Each chain repeats a list of blocks for three protocols, and has about 225 KiB. */
TEST_WITH(the_chains_of_a_namespace_have_a_total_size, setup, teardown)
{
    for (int i = 1; i <= 10; i++) {
        const char *app = PRINTED("a%d", i);

        put_pod(app, app, "here", PRINTED("10.244.1.%d", 10 + i));
        put_policy(app, app,
            PRINTED("{'from':[<2800:{'ipBlock':{'cidr':'%d.^.0/"
                    "25'}}>],'ports':[{},{'protocol':'UDP'},{'protocol':'SCTP'}]}",
                100 + i));
    }
    policies_plan_now(policies);
    assert_int_equal(warnings, 1);
}

TEST_WITH(a_pod_without_an_address_is_no_peer_and_a_deleted_one_is_not_isolated, setup, teardown)
{
    policies_take_namespace(policies, bytes_of_string("one"), yaml_doc("{}"));
    put_pod("peer", "client", "there", "");
    put_policy("a", "web", FROM("client"));
    assert_true(has_rule(WEB));
    assert_false(has_rule("element ip reckon-services peers-"));
    policies_take_pod(policies, bytes_of_string("web"), NULL);
    assert_false(has_rule(WEB));
}
