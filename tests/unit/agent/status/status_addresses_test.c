/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/status/status_addresses.h"

#include "schema/network/agent_address.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define ENTRY(type, address) "{type: " type ", address: '" address "'}"
#define OWN ENTRY("InternalIP", "10.0.0.1")
#define OWN6 ENTRY("InternalIP", "fd00::1")
#define OTHER ENTRY("InternalIP", "10.0.0.9")
#define EXTERNAL ENTRY("ExternalIP", "203.0.113.7")
#define NAME ENTRY("Hostname", "n1")
#define CLOUD_NAME ENTRY("Hostname", "n1.cloud")

static void assert_addresses(
    struct kubelet_flags flags, const char *listed, const char *before, const char *expected)
{
    const struct node_doc_facts facts = {
        .name = "n1", .address = "10.0.0.1", .address6 = "fd00::1", .flags = &flags};
    const struct doc list = status_addresses_of(yaml_doc_tree(), &facts,
        yaml_doc("{metadata: {annotations: {" AGENT_ADDRESS_ANNOTATION ": '%s'}}, "
                 "status: {addresses: [%s]}}",
            listed, before));

    yaml_doc_assert(&list, expected);
}

TEST(the_agent_replaces_only_its_own_types)
{
    const struct kubelet_flags none = {0};

    assert_addresses(none, "", "", "[" OWN "," OWN6 "," NAME "]");
    assert_addresses(
        none, "", OTHER "," EXTERNAL "," CLOUD_NAME, "[" OWN "," EXTERNAL "," OWN6 "," NAME "]");
    assert_addresses((struct kubelet_flags){.external_ips = "none"}, "", OWN "," EXTERNAL,
        "[" OWN "," OWN6 "," NAME "]");
}

TEST(with_a_cloud_provider_it_fills_in_only_a_new_node)
{
    const struct kubelet_flags cloud = {.has_cloud_provider = true};

    assert_addresses(cloud, "10.0.0.1,fd00::1", CLOUD_NAME "," OWN6 "," OWN "," OTHER "," EXTERNAL,
        "[" CLOUD_NAME "," OWN6 "," OWN "," OTHER "," EXTERNAL "]");
    assert_addresses(cloud, "10.0.0.1", OTHER, "[" OTHER "]");
    assert_addresses(cloud, "10.0.0.1", EXTERNAL, "[" EXTERNAL "]");
    assert_addresses(cloud, "10.0.0.1", "", "[" OWN "," OWN6 "," NAME "]");
}

static void assert_annotations(struct kubelet_flags flags, const char *expected)
{
    const struct node_doc_facts facts = {
        .name = "n1", .address = "10.0.0.1", .address6 = "fd00::1", .flags = &flags};
    struct doc annotations = doc_object();

    status_addresses_annotate(yaml_doc_tree(), &facts, &annotations);
    yaml_doc_assert(&annotations, expected);
}

TEST(a_cloud_is_only_told_an_address_that_the_user_gave)
{
    assert_annotations((struct kubelet_flags){0}, "{reckon.dev/agent-addresses: null}");
    assert_annotations((struct kubelet_flags){.has_cloud_provider = true},
        "{reckon.dev/agent-addresses: '10.0.0.1,fd00::1', "
        "alpha.kubernetes.io/provided-node-ip: null}");
    assert_annotations((struct kubelet_flags){.has_cloud_provider = true, .has_address = true},
        "{reckon.dev/agent-addresses: '10.0.0.1,fd00::1', "
        "alpha.kubernetes.io/provided-node-ip: 10.0.0.1}");
}

TEST(with_a_cloud_provider_it_replaces_its_former_address)
{
    assert_addresses((struct kubelet_flags){.has_cloud_provider = true}, "10.0.0.9,fd00::1",
        OTHER "," OWN6 "," NAME, "[" OWN "," OWN6 "," NAME "]");
}
