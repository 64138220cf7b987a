/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "support/crew_rig.h"
#include "unit/unit.h"
#include "writer/admission/service_alloc.h"

static const struct reactor *const reactors[] = {&service_ip_gc_reactor, &service_range_reactor};

static void put_range(struct crew_rig *rig, const char *name, const char *network, const char *more)
{
    struct bytes yaml = text_format(&rig->arena,
        "{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: %s%s}, spec: "
        "{cidrs: [%s]}}%c",
        name, more, network, '\0');

    crew_rig_put(rig, (const char *)yaml.base);
}

static void put_service(struct crew_rig *rig, const char *address)
{
    struct bytes yaml = text_format(&rig->arena,
        "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {clusterIP: %s, clusterIPs: "
        "[%s], ports: [{port: 80}]}}%c",
        address, address, '\0');

    crew_rig_put(rig, (const char *)yaml.base);
}

static void put_address(struct crew_rig *rig, const char *address)
{
    struct object_key service = {
        .namespace = bytes_of_string("default"), .name = bytes_of_string("web")};
    struct tree tree;
    struct doc doc, metadata;

    tree_init(&tree, &rig->arena);
    doc = service_alloc_address(
        &tree, &service, bytes_of_string(address), bytes_of_string("2026-01-01T00:00:00Z"));
    metadata = tree_shallow(&tree, tree_at(&doc, "metadata"));
    tree_set(&tree, &metadata, "name", doc_text(address));
    tree_set(&tree, &doc, "metadata", metadata);
    crew_rig_put_doc(rig, builtin_kind(KIND_IP_ADDRESS), doc);
}

TEST(an_address_goes_with_its_service)
{
    struct crew_rig rig;

    crew_rig_lead(&rig, reactors, 2);
    put_service(&rig, "10.96.0.7");
    put_address(&rig, "10.96.0.7");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 1);
    put_address(&rig, "10.96.0.8"); /* The Service does not use this address. */
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 1);
    crew_rig_drop(&rig, "services", "web");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 0);
    crew_rig_deinit(&rig);
}

TEST(a_deleted_address_returns_while_its_service_has_it)
{
    struct crew_rig rig;
    struct doc address;

    crew_rig_lead(&rig, reactors, 2);
    put_service(&rig, "10.96.0.7");
    put_address(&rig, "10.96.0.7");
    crew_rig_settle(&rig);
    crew_rig_drop(&rig, "ipaddresses", "10.96.0.7");
    crew_rig_settle(&rig);
    address = crew_rig_get(&rig, "ipaddresses", "10.96.0.7");
    assert_string_equal(crew_rig_text(&rig, &address, "spec.parentRef.name"), "web");
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}

TEST(a_range_stays_while_it_is_needed)
{
    static const char going[] = ", deletionTimestamp: '2026-01-01T00:00:00Z', finalizers: "
                                "[networking.k8s.io/service-cidr-finalizer]";
    struct crew_rig rig;
    struct doc range;

    crew_rig_lead(&rig, reactors, 2);
    put_range(&rig, "more", "10.1.0.0/24", "");
    put_service(&rig, "10.1.0.7");
    put_address(&rig, "10.1.0.7");
    crew_rig_settle(&rig);
    range = crew_rig_get(&rig, "servicecidrs", "more");
    assert_string_equal(crew_rig_text(&rig, &range, "status.conditions.0.status"), "True");
    assert_string_equal(crew_rig_text(&rig, &range, "metadata.finalizers.0"),
        "networking.k8s.io/service-cidr-finalizer");
    put_range(&rig, "more", "10.1.0.0/24", going);
    crew_rig_settle(&rig);
    range = crew_rig_get(&rig, "servicecidrs", "more");
    assert_string_equal(crew_rig_text(&rig, &range, "status.conditions.0.reason"), "Terminating");
    /* Another ServiceCIDR covers the address too. */
    put_range(&rig, "wide", "10.1.0.0/16", "");
    crew_rig_wait(&rig, 10000);
    range = crew_rig_get(&rig, "servicecidrs", "more");
    assert_int_equal(tree_count(tree_at(&range, "metadata.finalizers")), 0);
    crew_rig_deinit(&rig);
}

TEST(both_addresses_are_kept_and_released_in_any_spelling)
{
    struct crew_rig rig;

    crew_rig_lead(&rig, reactors, 2);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {clusterIP: "
                       "10.96.0.7, clusterIPs: [10.96.0.7, 'FD00::0010'], ports: [{port: 80}]}}");
    put_address(&rig, "10.96.0.7");
    put_address(&rig, "fd00::10");
    put_address(&rig, "FD00::0010");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 3);
    crew_rig_drop(&rig, "services", "web");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 0);
    crew_rig_deinit(&rig);
}
