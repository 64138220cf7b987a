/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/policy.h"

#include "base/doc_json.h"
#include "base/text.h"
#include "support/case_text.h"
#include "unit/unit.h"

#define POLICY(spec)                                                                               \
    "{\"metadata\":{\"name\":\"p\",\"namespace\":\"one\"},\"spec\":{\"podSelector\":"              \
    "{\"matchLabels\":{\"app\":\"web\"}}," spec "}}"

struct rig {
    struct arena arena;
    struct policy *policy;
    struct doc docs[16];
    uint32_t count;
    struct buffer text;
};

static int set_up(void **cmocka_state)
{
    static struct rig rig;

    rig = (struct rig){0};
    arena_init(&rig.arena, 1 << 20);
    buffer_init(&rig.text, 1 << 16);
    *cmocka_state = &rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    policy_destroy(&rig->policy);
    arena_deinit(&rig->arena);
    buffer_deinit(&rig->text);
    return 0;
}

static const struct doc *decode(struct rig *rig, const char *json)
{
    struct doc *doc = &rig->docs[rig->count++];

    assert_int_equal(doc_json_decode(bytes_of_string(json), &rig->arena, doc, NULL), ERR_OK);
    return doc;
}

static void read(struct rig *rig, const char *json)
{
    policy_destroy(&rig->policy);
    assert_int_equal(policy_create(decode(rig, json), &rig->policy), ERR_OK);
}

/* A pod of the namespace with the label app. */
static struct policy_pod pod_of(struct rig *rig, const char *namespace, const char *app)
{
    struct bytes json = text_format(&rig->arena,
        "{\"metadata\":{\"labels\":{\"app\":\"%s\"}},\"spec\":{\"containers\":[{\"ports\":"
        "[{\"name\":\"http\",\"containerPort\":8080}]}]}}%c",
        app, 0);
    struct bytes labels = text_format(&rig->arena, "{\"name\":\"%s\"}%c", namespace, 0);

    return (struct policy_pod){.pod = decode(rig, (const char *)json.base),
        .namespace = bytes_of_string(namespace),
        .namespace_labels = decode(rig, (const char *)labels.base),
        .family = service_rules_families,
        .address = "10.244.1.5"};
}

static const char *lines(struct rig *rig, enum policy_direction way, const struct policy_pod *pod)
{
    buffer_clear(&rig->text);
    assert_int_equal(policy_write(rig->policy, way, pod, &rig->text), ERR_OK);
    assert_int_equal(buffer_append(&rig->text, "", 1), ERR_OK);
    return (const char *)rig->text.base;
}

static uint32_t count_places(struct rig *rig, const struct policy_pod *pod)
{
    struct rule_list rules;

    rule_list_init(&rules, &rig->arena);
    policy_add_member(rig->policy, pod, &rules);
    assert_int_equal(rules.err, ERR_OK);
    return rules.count;
}

TEST_WITH(a_policy_isolates_selected_pods_by_its_policy_types, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct policy_pod web = pod_of(rig, "one", "web");
    struct policy_pod other = pod_of(rig, "one", "db");
    struct policy_pod foreign = pod_of(rig, "two", "web");

    read(rig, POLICY("\"policyTypes\":[\"Ingress\"]"));
    assert_true(policy_isolates(rig->policy, POLICY_INGRESS, &web));
    assert_false(policy_isolates(rig->policy, POLICY_EGRESS, &web));
    assert_false(policy_isolates(rig->policy, POLICY_INGRESS, &other));
    assert_false(policy_isolates(rig->policy, POLICY_INGRESS, &foreign));
    assert_string_equal(lines(rig, POLICY_INGRESS, &web), "");
    read(rig, POLICY("\"egress\":[{}]"));
    assert_true(policy_isolates(rig->policy, POLICY_EGRESS, &web));
    assert_string_equal(lines(rig, POLICY_EGRESS, &web), "return\n");
}

TEST_WITH(peers_are_selected_by_pod_and_namespace, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct policy_pod own = pod_of(rig, "one", "client");
    struct policy_pod foreign = pod_of(rig, "two", "client");
    struct policy_pod other = pod_of(rig, "two", "db");

    read(rig, POLICY("\"ingress\":[{\"from\":[{\"podSelector\":{\"matchLabels\":{\"app\":"
                     "\"client\"}}}]}]"));
    assert_int_equal(count_places(rig, &own), 1);
    assert_int_equal(count_places(rig, &foreign), 0);
    assert_non_null(strstr(lines(rig, POLICY_INGRESS, &own), "ip saddr @peers-"));
    read(rig, POLICY("\"ingress\":[{\"from\":[{\"namespaceSelector\":{\"matchLabels\":{\"name\":"
                     "\"two\"}}}]}]"));
    assert_int_equal(count_places(rig, &own), 0);
    assert_int_equal(count_places(rig, &foreign), 1);
    assert_int_equal(count_places(rig, &other), 1);
    read(rig, POLICY("\"ingress\":[{\"from\":[{\"podSelector\":{\"matchLabels\":{\"app\":"
                     "\"client\"}},\"namespaceSelector\":{}}]}]"));
    assert_int_equal(count_places(rig, &own), 1);
    assert_int_equal(count_places(rig, &foreign), 1);
    assert_int_equal(count_places(rig, &other), 0);
}

TEST_WITH(ip_blocks_and_ports_are_parsed_into_numeric_rules, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct policy_pod web = pod_of(rig, "one", "web");

    read(rig, POLICY("\"ingress\":[{\"from\":[{\"ipBlock\":{\"cidr\":\"10.0.0.0/8\",\"except\":"
                     "[\"10.1.0.0/16\",\"10.1.1.0/24\"]}},{\"ipBlock\":{\"cidr\":\"fd00::/8\"}},"
                     "{\"ipBlock\":{\"cidr\":\"0.0.0.0/0 accept\"}}],"
                     "\"ports\":[{\"port\":80},{\"port\":90,\"endPort\":99,\"protocol\":\"UDP\"},"
                     "{\"protocol\":\"SCTP\"},{\"port\":\"http\"},{\"port\":\"none\"}]}]"));
#define BLOCK "ip saddr { 10.0.0.0-10.0.255.255, 10.2.0.0-10.255.255.255 } "
    assert_string_equal(lines(rig, POLICY_INGRESS, &web),
        BLOCK "tcp dport 80 return\n" BLOCK "udp dport 90-99 return\n" BLOCK
              "meta l4proto sctp return\n" BLOCK "tcp dport 8080 return\n");
}

TEST_WITH(a_named_egress_port_is_resolved_per_peer, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct policy_pod web = pod_of(rig, "one", "web");
    struct rule_list rules;

    read(rig, POLICY("\"egress\":[{\"ports\":[{\"port\":\"http\"}]}]"));
    assert_non_null(
        strstr(lines(rig, POLICY_EGRESS, &web), "ip daddr . meta l4proto . th dport @ends-"));
    rule_list_init(&rules, &rig->arena);
    policy_add_sets(rig->policy, service_rules_families, &rules);
    policy_add_member(rig->policy, &web, &rules);
    assert_int_equal(rules.count, 2);
    assert_true(text_is(rules.items[0].value, "type ipv4_addr . inet_proto . inet_service"));
    assert_memory_equal(rules.items[1].key.base, rules.items[0].key.base, rules.items[0].key.size);
    assert_true(text_is(bytes_of(rules.items[1].key.base + rules.items[0].key.size,
                            rules.items[1].key.size - rules.items[0].key.size),
        " 10.244.1.5 . 6 . 8080"));
}

TEST_WITH(a_policy_that_cannot_be_read_isolates_and_allows_nothing, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct policy_pod web = pod_of(rig, "one", "web");

    read(rig, POLICY("\"ingress\":[{},{\"from\":[{\"podSelector\":{\"matchExpressions\":"
                     "[{\"key\":\"a\",\"operator\":\"Unknown\"}]}}]}]"));
    assert_int_equal(policy_failure(rig->policy), ERR_INVALID);
    assert_true(policy_isolates(rig->policy, POLICY_INGRESS, &web));
    assert_string_equal(lines(rig, POLICY_INGRESS, &web), "");
}

TEST(only_an_unfinished_pod_in_the_pod_network_has_an_address)
{
    static const char *const rows[] = {"status: {podIPs: [{ip: x}, {ip: 10.244.1.5}]}",
        "status: {podIPs: [{ip: 10.244.1.x}]}", "status: {podIP: 10.244.1.x}",
        "status: {podIP: 10.244.1.5, phase: Succeeded}",
        "status: {podIP: 10.244.1.5, phase: Failed}",
        "status: {podIP: 10.244.1.5}, spec: {hostNetwork: true}"};

    FOR_ROWS (rows) {
        ASSERT_ROW(policy_pod_address(yaml_doc("{%s}", rows[row]), service_rules_families).size ==
                   (row == 0 ? 4 : 0));
    }
}

TEST_WITH(a_named_ingress_port_needs_a_protocol_and_a_number_but_no_set, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct policy_pod web = pod_of(rig, "one", "web");

    web.pod = yaml_doc(
        "{spec: {containers: [{ports: [{name: http}, {name: http, protocol: X, containerPort: 1}, "
        "{name: other, containerPort: 2}, {name: http, containerPort: 3}]}]}}");
    read(rig, REPEAT(POLICY("'policyTypes':['Ingress'],'ingress':[{'ports':[{'port':'http'}]}],'"
                            "egress':[{'to':[{'podSelector':{}}]}]")));
    assert_string_equal(lines(rig, POLICY_INGRESS, &web), "tcp dport 3 return\n");
    assert_int_equal(policy_cost(rig->policy).sets, 0);
}

TEST_WITH(equal_selectors_in_two_namespaces_do_not_share_a_set, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct rule_list rules;

    rule_list_init(&rules, &rig->arena);
    for (int i = 0; i < 2; i++) {
        read(rig, REPEAT(PRINTED("{'metadata':{'namespace':'n%d'},'spec':{'ingress':[{'from':[{'"
                                 "podSelector':{}}]}]}}",
                      i)));
        policy_add_sets(rig->policy, service_rules_families, &rules);
    }
    assert_int_equal(rules.count, 2);
    assert_false(bytes_are_equal(rules.items[0].key, rules.items[1].key));
}

TEST_WITH(an_invalid_block_or_selector_allows_nothing, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct policy_pod web = pod_of(rig, "one", "web");

    read(rig,
        REPEAT(POLICY(
            "'ingress':[{'from':[{'ipBlock':{'cidr':'10.0.0.0/99'}},{'ipBlock':{'cidr':[1]}}]}]")));
    assert_string_equal(lines(rig, POLICY_INGRESS, &web), "");
    read(rig, REPEAT("{'spec':{'ingress':[{}],'podSelector':{'matchExpressions':[{'key':'a','"
                     "operator':'Unknown'}]}}}"));
    assert_string_equal(lines(rig, POLICY_INGRESS, &web), "");
}
