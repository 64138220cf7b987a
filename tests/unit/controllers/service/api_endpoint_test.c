/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "schema/tree.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static const struct reactor *const reactors[] = {&api_endpoint_reactor};

/* Write a server's record in "apiservers" or "servers". */
static void put_record(struct crew_rig *rig, const char *resource, const char *name,
    const char *address, bool is_removed)
{
    const struct schema_kind kind = {
        .group = "reckon.dev", .stored_group = "reckon.dev", .plural = resource};
    struct doc record = doc_object(), metadata = doc_object();
    struct tree tree;

    tree_init(&tree, &rig->arena);
    tree_set(&tree, &metadata, "name", doc_text(name));
    tree_set(&tree, &record, "metadata", metadata);
    tree_set(&tree, &record, "address", doc_text(address));
    tree_set(&tree, &record, "removed", doc_bool(is_removed));
    crew_rig_put_doc(rig, &kind, record);
}

static void begin(struct crew_rig *rig)
{
    crew_rig_lead(rig, reactors, 1);
    crew_rig_put(rig, "{apiVersion: v1, kind: Service, metadata: {name: kubernetes}, spec: "
                      "{clusterIP: 10.96.0.1, ports: [{name: https, port: 443}]}}");
    put_record(rig, "apiservers", "1", "10.0.0.1:6443", false);
    put_record(rig, "apiservers", "2", "10.0.0.2:6443", false);
    crew_rig_settle(rig);
}

static uint32_t count_slice(struct crew_rig *rig)
{
    struct doc slice = crew_rig_get(rig, "endpointslices", "kubernetes");

    return tree_count(tree_at(&slice, "endpoints"));
}

TEST(every_server_is_an_endpoint)
{
    struct crew_rig rig;
    struct doc slice, endpoints;
    uint32_t entries;

    begin(&rig);
    slice = crew_rig_get(&rig, "endpointslices", "kubernetes");
    assert_string_equal(crew_rig_text(&rig, &slice, "endpoints.1.addresses.0"), "10.0.0.2");
    assert_string_equal(crew_rig_text(&rig, &slice, "ports.0.name"), "https");
    assert_string_equal(crew_rig_text(&rig, &slice, "ports.0.port"), "6443");
    endpoints = crew_rig_get(&rig, "endpoints", "kubernetes");
    assert_string_equal(crew_rig_text(&rig, &endpoints, "subsets.0.addresses.0.ip"), "10.0.0.1");
    entries = rig.entries;
    crew_rig_wait(&rig, 5000);
    assert_int_equal(rig.entries, entries);
    crew_rig_deinit(&rig);
}

TEST(the_largest_cluster_has_all_its_endpoints)
{
    struct crew_rig rig;

    begin(&rig);
    for (int i = 3; i <= 32; i++) {
        put_record(&rig, "apiservers", (const char *)text_format(&rig.arena, "%d", i).base,
            (const char *)text_format(&rig.arena, "10.0.0.%d:6443", i).base, false);
    }
    crew_rig_wait(&rig, 1000);
    assert_int_equal(count_slice(&rig), 32);
    crew_rig_deinit(&rig);
}

TEST(offline_servers_are_not_endpoints)
{
    struct crew_rig rig;

    begin(&rig);
    put_record(&rig, "apiservers", "1", "10.0.0.1:6443", true);
    crew_rig_wait(&rig, 1000);
    assert_int_equal(count_slice(&rig), 1);
    put_record(&rig, "apiservers", "1", "10.0.0.1:6443", false);
    crew_rig_wait(&rig, 1000);
    assert_int_equal(count_slice(&rig), 2);
    put_record(&rig, "servers", "2", "10.0.0.2:7000", true);
    crew_rig_wait(&rig, 1000);
    assert_int_equal(count_slice(&rig), 1);
    /* If all servers are marked as removed, the last endpoint stays. */
    put_record(&rig, "apiservers", "1", "10.0.0.1:6443", true);
    crew_rig_wait(&rig, 1000);
    assert_int_equal(count_slice(&rig), 1);
    crew_rig_deinit(&rig);
}

TEST(other_ports_have_slices_of_their_own)
{
    struct crew_rig rig;

    begin(&rig);
    put_record(&rig, "apiservers", "2", "10.0.0.2:7443", false);
    put_record(&rig, "apiservers", "3", "[fd00::3]:6443", false);
    put_record(&rig, "apiservers", "4", "127.0.0.1:0", false); /* Pods cannot use loopback. */
    crew_rig_wait(&rig, 1000);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 3);
    put_record(&rig, "apiservers", "2", "10.0.0.2:6443", false);
    put_record(&rig, "apiservers", "3", "[fd00::3]:6443", true);
    crew_rig_wait(&rig, 1000);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 1);
    assert_int_equal(count_slice(&rig), 2);
    crew_rig_deinit(&rig);
}

/* As after a restore onto a loopback address. */
TEST(former_addresses_go_even_if_no_server_can_replace_them)
{
    struct crew_rig rig;

    begin(&rig);
    put_record(&rig, "apiservers", "1", "127.0.0.1:0", false);
    put_record(&rig, "apiservers", "2", "10.0.0.2:6443", true);
    crew_rig_wait(&rig, 1000);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 0);
    assert_int_equal(crew_rig_count(&rig, "endpoints"), 0);
    crew_rig_deinit(&rig);
}
