/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/service_source.h"

#include <string.h>

#include "agent/network/nftables_linux.h"
#include "agent/network/packet_filter_linux.h"
#include "agent/network/service_rules.h"
#include "agent/network/table_listing_linux.h"
#include "base/auto.h"
#include "support/api_rig.h"
#include "support/bridge_rig.h"
#include "support/filter_paper.h"
#include "unit/unit.h"

#define SERVICE                                                                                    \
    "{\"metadata\":{\"name\":\"web\"},\"spec\":{\"clusterIP\":\"10.96.0.77\",\"ports\":"           \
    "[{\"port\":80}]}}"
#define SLICE                                                                                      \
    "{\"metadata\":{\"name\":\"web-1\",\"labels\":{\"kubernetes.io/service-name\":\"web\"}},"      \
    "\"addressType\":\"IPv4\",\"ports\":[{\"name\":\"\",\"port\":8080}],\"endpoints\":"            \
    "[{\"addresses\":[\"10.244.1.5\"]}]}"

static void post(struct api_rig *rig, const char *path, const char *body)
{
    struct api_answer answer;

    api_rig_request(
        rig, "POST", path, "Content-Type: application/json\r\n", bytes_of_string(body), &answer);
    if (answer.code != 201) {
        fail_msg("%s: %.*s", path, (int)answer.text.size, (const char *)answer.text.base);
    }
    api_answer_deinit(&answer);
}

TEST(services_from_the_api_reach_nftables)
{
    struct api_rig rig;
    struct api_client *client;
    struct filter_paper *paper;
    struct service_source *source;
    struct service_feed *feed;
    const char *address;

    api_rig_init(&rig, NULL);
    api_rig_make_cluster(&rig);
    api_rig_make_namespace(&rig, "one");
    post(&rig, "/api/v1/namespaces/one/services", SERVICE);
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.world.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &client),
        ERR_OK);
    assert_int_equal(service_feed_create(rig.world.env, client, &feed), ERR_OK);
    paper = filter_paper_create(rig.world.env);
    assert_int_equal(service_source_create(&(struct service_source_options){.env = rig.world.env,
                                               .feed = feed,
                                               .client = client,
                                               .filter = &paper->filter,
                                               .node = "n1",
                                               .bridge = "reckon0"},
                         &source),
        ERR_OK);
    pod_isolation_begin(service_source_isolation(source));
    posix_world_run_until(&rig.world, &paper->answered, 3); /* Two listings and the table. */
    assert_non_null(strstr(filter_paper_last(paper), "10.96.0.77 . 6 . 80 : goto refuse"));
    post(&rig, "/apis/discovery.k8s.io/v1/namespaces/one/endpointslices", SLICE);
    posix_world_run_until(&rig.world, &paper->answered, 5); /* The chain and the elements. */
    assert_non_null(
        strstr(filter_paper_last(paper), "10.96.0.77 . 6 . 80 . 0 : 10.244.1.5 . 8080 }\n"));
    paper->filter.ops->destroy(&paper->filter);
    service_source_destroy(&source);
    service_feed_destroy(&feed);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
}

static bool has_rule(const char *text)
{
    AUTO(buffer_deinit) struct buffer listing = {.size_max = 1 << 20};
    struct error error;

    assert_int_equal(table_listing_read("ip reckon-services", &listing, &error), ERR_OK);
    return memmem(listing.base, listing.size, text, strlen(text)) != NULL;
}

/* In a network namespace of its own, in which no server can be reached. */
TEST_WITH(
    a_rule_that_redirects_a_server_is_removed_at_the_start, bridge_rig_set_up, bridge_rig_tear_down)
{
    static const char *const address = "192.0.2.9:6443";
    static const char rules[] = "add element ip reckon-services services { 192.0.2.9 . 6 . 6443 : "
                                "goto refuse, 192.0.2.9 . 6 . 80 : goto refuse }\n";
    const struct service_rules_table table = {service_rules_families, "reckon0"};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};
    struct bridge_rig *rig = *cmocka_state;
    struct service_source_options options = {
        .env = rig->world.env, .node = "n1", .bridge = "reckon0"};
    const struct api_client_options client = {
        .env = options.env, .agent = "test", .addresses = &address, .addresses_count = 1};
    struct service_source *source;

    assert_int_equal(service_rules_write_table(&table, &text), ERR_OK);
    assert_int_equal(service_rules_write_completion(&table, &text), ERR_OK);
    assert_int_equal(buffer_append(&text, rules, sizeof rules), ERR_OK);
    assert_int_equal(nftables_run((const char *)text.base, &rig->error), ERR_OK);
    assert_true(has_rule("192.0.2.9 . 6 . 6443"));
    assert_int_equal(api_client_create(&client, &options.client), ERR_OK);
    assert_int_equal(service_feed_create(options.env, options.client, &options.feed), ERR_OK);
    assert_int_equal(packet_filter_linux_create(options.env, &options.filter, &rig->error), ERR_OK);
    assert_int_equal(service_source_create(&options, &source), ERR_OK);
    options.filter->ops->destroy(options.filter);
    assert_false(has_rule("192.0.2.9 . 6 . 6443"));
    assert_true(has_rule("192.0.2.9 . 6 . 80"));
    service_source_destroy(&source);
    service_feed_destroy(&options.feed);
    api_client_destroy(&options.client);
}
