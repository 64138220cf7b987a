/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/service_plan.h"

#include <stdlib.h>

#include "base/buffer.h"
#include "base/doc_json.h"
#include "unit/unit.h"

#define SLICE(endpoints)                                                                           \
    "{\"addressType\":\"IPv4\",\"ports\":[{\"name\":\"web\",\"port\":8080,\"protocol\":\"TCP\"}"   \
    ",{\"name\":\"dns\",\"port\":53,\"protocol\":\"UDP\"}],\"endpoints\":[" endpoints "]}"
#define ENDPOINT(address, node) "{\"addresses\":[\"" address "\"],\"nodeName\":\"" node "\"}"
#define ENDING(address)                                                                            \
    "{\"addresses\":[\"" address "\"],\"nodeName\":\"here\",\"conditions\":"                       \
    "{\"ready\":false,\"serving\":true,\"terminating\":true}}"
#define SPEC(more) "{\"spec\":{\"clusterIP\":\"10.96.0.7\"," more "}}"
#define WEB "\"ports\":[{\"name\":\"web\",\"port\":80,\"protocol\":\"TCP\",\"nodePort\":30080}]"

struct rig {
    struct arena arena;
    struct buffer text; /* Elements one a line: "services 10.96.0.7 . 6 . 80 = goto pick-1". */
    struct buffer chains;
    const struct service_rules_family *family;
};

static int set_up(void **cmocka_state)
{
    static struct rig rig;

    arena_init(&rig.arena, 1 << 20);
    buffer_init(&rig.text, 1 << 20);
    buffer_init(&rig.chains, 1 << 20);
    rig.family = service_rules_families;
    *cmocka_state = &rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    arena_deinit(&rig->arena);
    buffer_deinit(&rig->text);
    buffer_deinit(&rig->chains);
    return 0;
}

static struct doc decode(struct rig *rig, const char *json)
{
    struct doc doc;
    struct error error;

    assert_int_equal(doc_json_decode(bytes_of_string(json), &rig->arena, &doc, &error), ERR_OK);
    return doc;
}

static void append(struct buffer *buffer, struct bytes text, const char *end)
{
    assert_int_equal(buffer_append(buffer, text.base, text.size), ERR_OK);
    assert_int_equal(buffer_append(buffer, end, strlen(end)), ERR_OK);
}

static int compare_rules(const void *a, const void *b)
{
    return bytes_compare(((const struct rule *)a)->key, ((const struct rule *)b)->key);
}

/* The plan's elements in order, as text. */
static const char *plan(struct rig *rig, const char *service, const char *slice)
{
    struct doc docs[] = {decode(rig, service), decode(rig, slice)};
    const struct doc *slices[] = {&docs[1]};
    struct service_plan_input input = {.family = rig->family,
        .node = bytes_of_string("here"),
        .zone = bytes_of_string("a"),
        .service = &docs[0],
        .slices = slices,
        .slices_count = 1};
    struct rule_list rules;

    buffer_clear(&rig->text);
    buffer_clear(&rig->chains);
    rule_list_init(&rules, &rig->arena);
    service_plan_add(&input, &rules);
    assert_int_equal(rules.err, ERR_OK);
    if (rules.count > 0) {
        qsort(rules.items, rules.count, sizeof rules.items[0], compare_rules);
    }
    for (uint32_t i = 0; i < rules.count; i++) {
        bool is_element = rules.items[i].kind == RULE_ELEMENT;
        struct buffer *buffer = is_element ? &rig->text : &rig->chains;
        append(buffer, rules.items[i].key, " = ");
        append(buffer, rules.items[i].value, "\n");
    }
    append(&rig->chains, bytes_of(NULL, 0), "");
    assert_int_equal(buffer_append(&rig->chains, "", 1), ERR_OK);
    assert_int_equal(buffer_append(&rig->text, "", 1), ERR_OK);
    return (const char *)rig->text.base;
}

TEST_WITH(a_cluster_address_and_a_node_port_lead_to_ready_endpoints, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    const char *text = plan(rig, SPEC(WEB),
        SLICE(ENDPOINT("10.244.1.9", "here") "," ENDPOINT("10.244.0.5", "there") "," ENDING(
            "10.244.1.8")));

    assert_string_equal(text, "addresses 10.96.0.7 = \n"
                              "endpoints_tcp 0.0.0.0 . 6 . 30080 . 0 = 10.244.0.5 . 8080\n"
                              "endpoints_tcp 0.0.0.0 . 6 . 30080 . 1 = 10.244.1.9 . 8080\n"
                              "endpoints_tcp 10.96.0.7 . 6 . 80 . 0 = 10.244.0.5 . 8080\n"
                              "endpoints_tcp 10.96.0.7 . 6 . 80 . 1 = 10.244.1.9 . 8080\n"
                              "itself 10.244.1.8 . 10.244.1.8 = \n"
                              "itself 10.244.1.9 . 10.244.1.9 = \n"
                              "services 0.0.0.0 . 6 . 30080 = goto port-pick-tcp-2\n"
                              "services 10.96.0.7 . 6 . 80 = goto pick-tcp-2\n");
    assert_non_null(
        strstr((const char *)rig->chains.base, "numgen random mod 2 map @endpoints_tcp"));
}

TEST_WITH(terminating_endpoints_are_a_fallback_and_no_endpoints_means_reject, set_up, tear_down)
{
    static const char service[] =
        SPEC("\"ports\":[{\"name\":\"dns\",\"port\":53,\"protocol\":\"UDP\"}]");
    struct rig *rig = *cmocka_state;

    assert_string_equal(plan(rig, service, SLICE("")),
        "addresses 10.96.0.7 = \nservices 10.96.0.7 . 17 . 53 = goto refuse\n");
    assert_string_equal(plan(rig, service, SLICE(ENDING("10.244.1.8"))),
        "addresses 10.96.0.7 = \n"
        "endpoints_udp 10.96.0.7 . 17 . 53 . 0 = 10.244.1.8 . 53\n"
        "itself 10.244.1.8 . 10.244.1.8 = \n"
        "services 10.96.0.7 . 17 . 53 = goto pick-udp-1\n");
}

TEST_WITH(local_traffic_policies_restrict_only_their_own_traffic, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    assert_string_equal(plan(rig, SPEC("\"externalTrafficPolicy\":\"Local\"," WEB),
                            SLICE(ENDPOINT("10.244.0.5", "there"))),
        "addresses 10.96.0.7 = \n"
        "endpoints_tcp 10.96.0.7 . 6 . 80 . 0 = 10.244.0.5 . 8080\n"
        "inside_endpoints_tcp 0.0.0.0 . 6 . 30080 . 0 = 10.244.0.5 . 8080\n"
        "inside_services 0.0.0.0 . 6 . 30080 = goto inside-port-pick-tcp-1\n"
        "services 0.0.0.0 . 6 . 30080 = drop\n"
        "services 10.96.0.7 . 6 . 80 = goto pick-tcp-1\n");
    assert_string_equal(
        plan(rig,
            SPEC("\"internalTrafficPolicy\":\"Local\",\"ports\":[{\"name\":\"web\",\"port\":80}]"),
            SLICE(ENDPOINT("10.244.0.5", "there") "," ENDPOINT("10.244.1.5", "here"))),
        "addresses 10.96.0.7 = \n"
        "endpoints_tcp 10.96.0.7 . 6 . 80 . 0 = 10.244.1.5 . 8080\n"
        "itself 10.244.1.5 . 10.244.1.5 = \n"
        "services 10.96.0.7 . 6 . 80 = goto pick-tcp-1\n");
}

TEST_WITH(load_balancer_and_external_ips_get_rules, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    const char *text = plan(rig,
        "{\"spec\":{\"clusterIP\":\"10.96.0.7\",\"externalIPs\":[\"192.0.2.1\",\"::1\"],"
        "\"ports\":[{\"name\":\"web\",\"port\":80}],"
        "\"loadBalancerSourceRanges\":[\"192.0.2.0/24\",\"0.0.0.0/0 accept\"]},"
        "\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"192.0.2.9\"},"
        "{\"ip\":\"192.0.2.10\",\"ipMode\":\"Proxy\"},{\"hostname\":\"lb\"}]}}}",
        SLICE(""));

    assert_non_null(strstr(text, "services 192.0.2.1 . 6 . 80 = goto refuse\n"));
    assert_non_null(strstr(text, "services 192.0.2.9 . 6 . 80 = goto refuse\n"));
    assert_non_null(strstr(text, "guards 192.0.2.9 . 6 . 80 = jump wall-"));
    assert_null(strstr(text, "192.0.2.10"));
    assert_non_null(
        strstr((const char *)rig->chains.base, "= ip saddr 192.0.2.0/24 return\ndrop\n"));
}

TEST_WITH(the_annotation_has_the_source_ranges_if_the_field_is_empty, set_up, tear_down)
{
#define RANGES(annotation, field)                                                                  \
    "{\"metadata\":{\"annotations\":{\"service.beta.kubernetes.io/"                                \
    "load-balancer-source-ranges\":\"" annotation                                                  \
    "\"}},\"spec\":{\"clusterIP\":\"10.96.0.7\"," WEB ",\"loadBalancerSourceRanges\":[" field      \
    "]},\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"192.0.2.9\"}]}}}"
    struct rig *rig = *cmocka_state;

    plan(rig, RANGES(" 10.1.0.0/16 , 10.2.0.0/16", ""), SLICE(""));
    assert_non_null(strstr((const char *)rig->chains.base,
        "= ip saddr 10.1.0.0/16 return\nip saddr 10.2.0.0/16 return\ndrop\n"));
    plan(rig, RANGES("10.1.0.0/16", "\"10.3.0.0/16\""), SLICE(""));
    assert_non_null(
        strstr((const char *)rig->chains.base, "= ip saddr 10.3.0.0/16 return\ndrop\n"));
    assert_null(strstr(plan(rig, RANGES(" ", ""), SLICE("")), "guards"));
}

TEST_WITH(session_affinity_lasts_for_its_timeout, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    const char *text = plan(rig,
        SPEC("\"sessionAffinity\":\"ClientIP\",\"sessionAffinityConfig\":{\"clientIP\":"
             "{\"timeoutSeconds\":60}},\"ports\":[{\"name\":\"web\",\"port\":80}]"),
        SLICE(ENDPOINT("10.244.1.9", "here")));

    assert_string_equal(text, "addresses 10.96.0.7 = \n"
                              "chances 10.96.0.7 . 6 . 80 . 0 = bc04:e399\n"
                              "ends 10.96.0.7 . 6 . 80 . bc04:e399 = goto to-10.244.1.9-8080-tcp\n"
                              "itself 10.244.1.9 . 10.244.1.9 = \n"
                              "services 10.96.0.7 . 6 . 80 = goto stay-10.96.0.7-80-1-60\n");
    assert_non_null(strstr((const char *)rig->chains.base, "timeout 60s : meta priority }"));
}

TEST_WITH(hints_apply_if_all_endpoints_have_them_and_one_matches, set_up, tear_down)
{
#define HINTED(address, kind, name)                                                                \
    "{\"addresses\":[\"" address "\"],\"hints\":{\"" kind "\":[{\"name\":\"" name "\"}]}}"
#define BOTH(address, node, zone)                                                                  \
    "{\"addresses\":[\"" address "\"],\"hints\":{\"forNodes\":[{\"name\":\"" node                  \
    "\"}],\"forZones\":[{\"name\":\"" zone "\"}]}}"
    static const char service[] = SPEC("\"ports\":[{\"name\":\"web\",\"port\":80}]");
    struct rig *rig = *cmocka_state;

    assert_non_null(strstr(
        plan(rig, service,
            SLICE(HINTED("10.244.1.1", "forZones", "a") "," HINTED("10.244.1.2", "forZones", "b"))),
        "80 . 0 = 10.244.1.1 . 8080\nservices"));
    assert_non_null(strstr(plan(rig, service,
                               SLICE(HINTED("10.244.1.1", "forNodes", "there") "," HINTED(
                                   "10.244.1.2", "forNodes", "here"))),
        "80 . 0 = 10.244.1.2 . 8080\nservices"));
    assert_non_null(strstr(
        plan(rig, service,
            SLICE(HINTED("10.244.1.1", "forZones", "a") "," ENDPOINT("10.244.1.2", "there"))),
        "goto pick-tcp-2"));
    assert_non_null(strstr(
        plan(rig, service, SLICE(HINTED("10.244.1.1", "forZones", "b"))), "goto pick-tcp-1"));
    /* None on this node, one in its zone. */
    assert_non_null(
        strstr(plan(rig, service,
                   SLICE(BOTH("10.244.1.1", "there", "b") "," BOTH("10.244.1.2", "far", "a"))),
            "80 . 0 = 10.244.1.2 . 8080\nservices"));
}

TEST_WITH(invalid_addresses_and_unproxied_services_get_no_rules, set_up, tear_down)
{
    static const char *const services[] = {
        "{\"spec\":{\"clusterIP\":\"None\"," WEB "}}",
        "{\"spec\":{\"type\":\"ExternalName\"," WEB "}}",
        "{\"metadata\":{\"labels\":{\"service.kubernetes.io/service-proxy-name\":\"x\"}},"
        "\"spec\":{\"clusterIP\":\"10.96.0.7\"," WEB "}}",
        "{\"spec\":{\"clusterIP\":\"10.96.0.7 drop\",\"ports\":[{\"port\":80}]}}",
        "{\"spec\":{\"clusterIP\":\"10.96.0.7\",\"ports\":[{\"port\":80,\"protocol\":\"6\"}]}}",
        "{\"spec\":{\"clusterIP\":\"127.0.0.1\",\"ports\":[{\"port\":80}]}}",
    };

    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++) {
        assert_string_equal(
            plan(*cmocka_state, services[i], SLICE(ENDPOINT("10.244.1.9", "here"))), "");
    }
}

TEST_WITH(each_family_has_its_own_part_of_a_service, set_up, tear_down)
{
    static const char both[] = "{\"spec\":{\"clusterIP\":\"10.96.0.7\",\"clusterIPs\":[\"10.96.0."
                               "7\",\"fd00:10:96::7\"]," WEB "}}";
    static const char slice[] =
        "{\"addressType\":\"IPv6\",\"ports\":[{\"name\":\"web\",\"port\":8080}],"
        "\"endpoints\":[" ENDPOINT("fd00:10:244:1::9", "here") "]}";
    struct rig *rig = *cmocka_state;

    assert_null(strstr(plan(rig, both, slice), "fd00"));
    rig->family++;
    assert_string_equal(plan(rig, both, slice),
        "addresses fd00:10:96::7 = \n"
        "endpoints_tcp :: . 6 . 30080 . 0 = fd00:10:244:1::9 . 8080\n"
        "endpoints_tcp fd00:10:96::7 . 6 . 80 . 0 = fd00:10:244:1::9 . 8080\n"
        "itself fd00:10:244:1::9 . fd00:10:244:1::9 = \n"
        "services :: . 6 . 30080 = goto port-pick-tcp-1\n"
        "services fd00:10:96::7 . 6 . 80 = goto pick-tcp-1\n");
    assert_string_equal(plan(rig, SPEC(WEB), slice), "");
}

TEST_WITH(ready_endpoints_of_this_node_are_counted, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct doc slice = decode(rig, SLICE(ENDPOINT("10.244.1.9", "here") "," ENDPOINT(
                                       "10.244.0.5", "there") "," ENDING("10.244.1.8")));
    const struct doc *slices[] = {&slice};
    struct service_plan_input input = {.family = service_rules_families,
        .node = bytes_of_string("here"),
        .slices = slices,
        .slices_count = 1};

    assert_int_equal(service_plan_count_local(&input), 1);
}

TEST_WITH(a_headless_slice_gets_no_traffic, set_up, tear_down)
{
    static const char slice[] =
        "{\"metadata\":{\"labels\":{\"service.kubernetes.io/headless\":\"\"}},"
        "\"addressType\":\"IPv4\",\"ports\":[{\"name\":\"web\",\"port\":8080}],"
        "\"endpoints\":[" ENDPOINT("10.244.1.9", "here") "]}";

    assert_null(strstr(plan(*cmocka_state, SPEC(WEB), slice), "10.244.1.9"));
}

TEST_WITH(the_nodes_addresses_serve_only_the_ports_that_are_held, set_up, tear_down)
{
#define BALANCED(is_built_in)                                                                      \
    "{\"spec\":{\"clusterIP\":\"10.96.0.7\",\"ports\":[{\"port\":80},{\"port\":443}]},"            \
    "\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"192.0.2.1\"}]},\"conditions\":["         \
    "{\"type\":\"reckon.dev/NodeLoadBalancer\",\"status\":\"" is_built_in "\"},"                   \
    "{\"type\":\"reckon.dev/LoadBalancerPorts\",\"message\":\"holds ports: 80/TCP\"}]}}"
    struct rig *rig = *cmocka_state;
    const char *text = plan(rig, BALANCED("True"), SLICE(""));

    assert_non_null(strstr(text, "192.0.2.1 . 6 . 80 "));
    assert_null(strstr(text, "192.0.2.1 . 6 . 443 "));
    assert_non_null(strstr(plan(rig, BALANCED("False"), SLICE("")), "192.0.2.1 . 6 . 443 "));
}
