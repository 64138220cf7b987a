/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/service_proxy.h"

#include <stdio.h>
#include <string.h>

#include "base/doc_json.h"
#include "support/filter_paper.h"
#include "support/posix_world.h"
#include "support/repeated.h"
#include "unit/unit.h"

#define SERVICE(address)                                                                           \
    "{\"spec\":{\"clusterIP\":\"" address "\",\"ports\":[{\"port\":80,\"protocol\":\"TCP\"}]}}"
#define SLICE(name, address, more)                                                                 \
    "{\"metadata\":{\"namespace\":\"one\",\"labels\":{\"kubernetes.io/service-name\":\"" name      \
    "\"}},\"addressType\":\"IPv4\",\"ports\":[{\"port\":8080}],\"endpoints\":[{\"addresses\":["    \
    "\"" address "\"]" more "}]}"

struct rig {
    struct posix_world world;
    struct filter_paper *paper;
    struct table_sync *keeper;
    struct service_proxy *balancer;
    struct arena arena;
    struct doc docs[16];
    int docs_count;
    char warning[256]; /* The last warning. */
};

static int set_up(void **cmocka_state)
{
    static struct rig rig;

    rig = (struct rig){0};
    posix_world_init(&rig.world);
    rig.paper = filter_paper_create(rig.world.env);
    arena_init(&rig.arena, 64 << 20);
    assert_int_equal(table_sync_create(&(struct table_sync_options){.env = rig.world.env,
                                           .filter = &rig.paper->filter,
                                           .table = {service_rules_families, "reckon0"},
                                           .parts = 1},
                         &rig.keeper),
        ERR_OK);
    assert_int_equal(service_proxy_create(rig.world.env, (struct table_sync *[]){rig.keeper, NULL},
                         "here", &rig.balancer),
        ERR_OK);
    *cmocka_state = &rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    rig->paper->filter.ops->destroy(&rig->paper->filter);
    service_proxy_destroy(&rig->balancer);
    table_sync_destroy(&rig->keeper);
    arena_deinit(&rig->arena);
    posix_world_deinit(&rig->world);
    return 0;
}

static const struct doc *decode(struct rig *rig, const char *json)
{
    struct doc *doc = &rig->docs[rig->docs_count++];

    assert_int_equal(
        doc_json_decode(bytes_of_string(repeated_text(&rig->arena, json)), &rig->arena, doc, NULL),
        ERR_OK);
    return doc;
}

static void take_service(struct rig *rig, const char *key, const char *json)
{
    service_proxy_set_service(
        rig->balancer, bytes_of_string(key), json == NULL ? NULL : decode(rig, json));
}

TEST_WITH(a_service_follows_its_slices, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    const struct doc *first = decode(rig, SLICE("web", "10.244.1.5", ""));
    const struct doc *second = decode(rig, SLICE("web", "10.244.1.6", ""));

    service_proxy_set_slice(rig->balancer, NULL, first);
    take_service(rig, "one/web", SERVICE("10.96.0.7"));
    take_service(rig, "one/api", SERVICE("10.96.0.8"));
    take_service(rig, "kube-system/kube-dns", SERVICE("10.96.0.10"));
    service_proxy_begin(rig->balancer);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    assert_non_null(strstr(filter_paper_last(rig->paper),
        "services { 10.96.0.7 . 6 . 80 : goto pick-tcp-1, 10.96.0.8 . 6 . 80 : goto refuse }\n"));
    assert_null(strstr(filter_paper_last(rig->paper), "10.96.0.10"));
    service_proxy_set_slice(rig->balancer, first, second);
    posix_world_run_until(&rig->world, &rig->paper->answered, 3);
    assert_string_equal(filter_paper_last(rig->paper),
        "delete element ip reckon-services endpoints_tcp { 10.96.0.7 . 6 . 80 . 0 }\n"
        "add element ip reckon-services endpoints_tcp { 10.96.0.7 . 6 . 80 . 0 : "
        "10.244.1.6 . 8080 }\n");
    service_proxy_set_slice(rig->balancer, second, NULL);
    take_service(rig, "one/web", NULL);
    posix_world_run_until(&rig->world, &rig->paper->answered, 4);
    assert_non_null(strstr(filter_paper_last(rig->paper),
        "delete element ip reckon-services services { 10.96.0.7 . 6 . 80 }\n"));
    assert_null(strstr(filter_paper_last(rig->paper), "add "));
}

TEST_WITH(udp_flows_are_checked_after_the_kernel_has_the_change, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    take_service(rig, "one/dns",
        "{\"spec\":{\"clusterIP\":\"10.96.0.9\",\"ports\":[{\"port\":53,\"protocol\":\"UDP\"}]}}");
    service_proxy_begin(rig->balancer);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    posix_world_run_until(&rig->world, &rig->paper->forgotten, 1);
    take_service(rig, "one/web", SERVICE("10.96.0.7"));
    posix_world_run_until(&rig->world, &rig->paper->answered, 3);
    posix_world_run_for(&rig->world, 5);
    assert_int_equal(rig->paper->forgotten, 1);
}

TEST_WITH(the_proxy_knows_which_local_pods_are_endpoints, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct bytes address = bytes_of_string("10.244.1.5");
    const struct doc *here = decode(rig, SLICE("web", "10.244.1.5", ",\"nodeName\":\"here\""));
    const struct doc *ending = decode(
        rig, SLICE("web", "10.244.1.5", ",\"nodeName\":\"here\",\"conditions\":{\"ready\":false}"));

    service_proxy_set_slice(
        rig->balancer, NULL, decode(rig, SLICE("api", "10.244.1.5", ",\"nodeName\":\"there\"")));
    assert_false(service_proxy_serves(rig->balancer, address));
    service_proxy_set_slice(rig->balancer, NULL, here);
    assert_true(service_proxy_serves(rig->balancer, address));
    take_service(rig, "one/web", SERVICE("10.96.0.7"));
    service_proxy_begin(rig->balancer);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);

    /* The pod is served until the kernel has the change. */
    (void)!error_set(&rig->paper->error, ERR_UNSUPPORTED, "no");
    service_proxy_set_slice(rig->balancer, here, ending);
    assert_true(service_proxy_serves(rig->balancer, address));
    posix_world_run_until(&rig->world, &rig->paper->answered, 3);
    assert_true(service_proxy_serves(rig->balancer, address));
    rig->paper->error = (struct error){0};
    posix_world_run_until(&rig->world, &rig->paper->answered, 5);
    assert_false(service_proxy_serves(rig->balancer, address));

    service_proxy_set_slice(rig->balancer, ending, here);
    posix_world_run_until(&rig->world, &rig->paper->answered, 7);
    assert_true(service_proxy_serves(rig->balancer, address));
}

TEST_WITH(a_zone_change_affects_services_with_hints, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    service_proxy_set_slice(rig->balancer, NULL,
        decode(rig, SLICE("web", "10.244.1.5", ",\"hints\":{\"forZones\":[{\"name\":\"a\"}]}")));
    service_proxy_set_slice(rig->balancer, NULL,
        decode(rig, SLICE("web", "10.244.1.6", ",\"hints\":{\"forZones\":[{\"name\":\"b\"}]}")));
    take_service(rig, "one/web", SERVICE("10.96.0.7"));
    service_proxy_begin(rig->balancer);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    assert_non_null(strstr(filter_paper_last(rig->paper), "goto pick-tcp-2"));
    service_proxy_set_zone(rig->balancer, bytes_of_string("b"));
    posix_world_run_until(&rig->world, &rig->paper->answered, 4);
    assert_non_null(strstr(filter_paper_last(rig->paper), "goto pick-tcp-1"));
    assert_non_null(strstr(filter_paper_last(rig->paper), ". 0 : 10.244.1.6 . 8080"));
}

static void on_warning(void *data, const struct doc *service, const char *message)
{
    struct rig *rig = data;

    assert_non_null(doc_lookup(service, "spec"));
    snprintf(rig->warning, sizeof rig->warning, "%s", message);
}

TEST_WITH(a_service_beyond_a_limit_is_reported_and_others_are_served, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    service_proxy_set_sink(rig->balancer, (struct warning_sink){on_warning, rig});
    take_service(rig, "one/wide",
        "{'metadata':{'namespace':'one'},'spec':{'clusterIP':'10.96.0.6','externalIPs':"
        "[<5000:'11.0.^'>],'ports':[<100:{'port':#}>]}}");
    take_service(rig, "two/web", SERVICE("10.96.0.7"));
    service_proxy_begin(rig->balancer);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    assert_non_null(strstr(rig->warning, "only its ClusterIP is programmed"));
    assert_non_null(strstr(filter_paper_last(rig->paper), "10.96.0.6 . 6 . 100 : goto refuse"));
    assert_non_null(strstr(filter_paper_last(rig->paper), "10.96.0.7 . 6 . 80 : goto refuse"));
    assert_null(strstr(filter_paper_last(rig->paper), "11.0."));
}

TEST_WITH(an_external_ip_is_removed_when_the_cluster_gets_it, set_up, tear_down)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    struct rig *rig = *cmocka_state;
    struct cluster_addresses reserved;

    cluster_addresses_init(&reserved, seed);
    service_proxy_set_sink(rig->balancer, (struct warning_sink){on_warning, rig});
    take_service(rig, "one/web",
        "{'spec':{'clusterIP':'10.96.0.6','externalIPs':['192.0.2.1'],'ports':[{'port':80},"
        "{'port':10250}]}}");
    service_proxy_begin(rig->balancer);
    posix_world_run_until(&rig->world, &rig->paper->answered, 2);
    assert_string_equal(rig->warning, "");
    cluster_addresses_add_machine(&reserved, bytes_of_string("192.0.2.1"), 0);
    service_proxy_reserve(rig->balancer, &reserved, bytes_of(NULL, 0));
    posix_world_run_until(&rig->world, &rig->paper->answered, 3);
    assert_string_equal(filter_paper_last(rig->paper),
        "delete element ip reckon-services services { 192.0.2.1 . 6 . 10250 }\n");
    assert_non_null(strstr(rig->warning, "port 10250 of 192.0.2.1"));
    cluster_addresses_deinit(&reserved);
}
