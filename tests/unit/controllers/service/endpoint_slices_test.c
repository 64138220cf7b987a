/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/service/endpoint.h"

#include <stdio.h>

#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_lead(&rig, (const struct reactor *const[]){&endpoint_reactor}, 1);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void put_service(const char *labels, const char *families)
{
    char yaml[512];

    snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Service, metadata: {name: web, labels: {%s}}, spec: {selector: "
        "{app: web}, ipFamilies: [%s], ports: [{port: 80}]}}",
        labels, families);
    crew_rig_put(&rig, yaml);
}

/* Ready pods `first` to `last`, with an address of each family. */
static void put_pods(unsigned first, unsigned last)
{
    for (unsigned i = first; i <= last; i++) {
        char yaml[512];
        snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: Pod, metadata: {name: p%u, labels: {app: web}}, spec: "
            "{containers: [{name: c, image: i}]}, status: {podIPs: [{ip: 10.0.%u.%u}, {ip: "
            "'fd00::%x'}], conditions: [{type: Ready, status: 'True'}]}}",
            i, i / 250, i % 250, i);
        crew_rig_put(&rig, yaml);
    }
}

static void drop_pods(unsigned first, unsigned last)
{
    for (unsigned i = first; i <= last; i++) {
        char name[16];
        snprintf(name, sizeof name, "p%u", i);
        crew_rig_drop(&rig, "pods", name);
    }
}

/* Assert the sizes of the slices, largest first; 0 for a missing slice. */
static void assert_sizes(uint32_t first, uint32_t second, uint32_t third)
{
    uint32_t sizes[4] = {0};
    uint32_t count;

    crew_rig_settle(&rig);
    count = crew_rig_count(&rig, "endpointslices");
    assert_true(count <= 3);
    for (uint32_t i = 0; i < count; i++) {
        struct doc slice = crew_rig_nth(&rig, "endpointslices", i);
        uint32_t size = tree_count(tree_at(&slice, "endpoints"));
        uint32_t at = i;
        for (; at > 0 && sizes[at - 1] < size; at--) {
            sizes[at] = sizes[at - 1];
        }
        sizes[at] = size;
    }
    assert_int_equal(sizes[0], first);
    assert_int_equal(sizes[1], second);
    assert_int_equal(sizes[2], third);
}

TEST_WITH(new_endpoints_fill_the_fullest_slice_that_takes_them_all, setup, teardown)
{
    put_service("a: b", "IPv4");
    put_pods(1, 150);
    assert_sizes(100, 50, 0);
    drop_pods(1, 10);
    assert_sizes(90, 50, 0);
    put_pods(201, 205);
    assert_sizes(95, 50, 0);
    put_pods(206, 225); /* More than the fullest has room for. */
    assert_sizes(95, 70, 0);
}

TEST_WITH(a_slice_without_endpoints_goes_but_the_last_one_stays, setup, teardown)
{
    put_service("a: b", "IPv4");
    put_pods(1, 120);
    assert_sizes(100, 20, 0);
    drop_pods(101, 120);
    assert_sizes(100, 0, 0);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 1);
    drop_pods(1, 100);
    assert_sizes(0, 0, 0);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 1);
}

TEST_WITH(each_family_of_addresses_has_slices_of_its_own, setup, teardown)
{
    bool has_four = false, has_six = false;

    put_service("a: b", "IPv4, IPv6");
    put_pods(1, 3);
    assert_sizes(3, 3, 0);
    for (uint32_t i = 0; i < 2; i++) {
        struct doc slice = crew_rig_nth(&rig, "endpointslices", i);
        const char *address = crew_rig_text(&rig, &slice, "endpoints.0.addresses.0");
        if (text_is(tree_text(&slice, "addressType"), "IPv6")) {
            has_six = strcmp(address, "fd00::1") == 0;
        } else {
            has_four = strcmp(address, "10.0.0.1") == 0;
        }
    }
    assert_true(has_four && has_six);
}

TEST_WITH(slices_have_the_labels_of_their_service, setup, teardown)
{
    struct doc slice;

    put_service("tier: front", "IPv4");
    put_pods(1, 1);
    assert_sizes(1, 0, 0);
    put_service("tier: back", "IPv4");
    assert_sizes(1, 0, 0);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    assert_string_equal(crew_rig_text(&rig, &slice, "metadata.labels.tier"), "back");
    assert_true(text_is(
        tree_text(tree_at(&slice, "metadata.labels"), "kubernetes.io/service-name"), "web"));
}

/* The managed-by label marks the slices of other controllers. */
TEST_WITH(slices_that_somebody_else_manages_are_left_alone, setup, teardown)
{
    struct doc service, slice;
    char yaml[700];

    put_service("a: b", "IPv4");
    service = crew_rig_get(&rig, "services", "web");
    snprintf(yaml, sizeof yaml,
        "{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: theirs, labels: "
        "{kubernetes.io/service-name: web, endpointslice.kubernetes.io/managed-by: them}, "
        "ownerReferences: [{apiVersion: v1, kind: Service, name: web, uid: %s}]}, addressType: "
        "IPv4, endpoints: [{addresses: [10.9.9.9]}], ports: []}",
        crew_rig_text(&rig, &service, "metadata.uid"));
    crew_rig_put(&rig, yaml);
    put_pods(1, 2);
    assert_sizes(2, 1, 0);
    slice = crew_rig_get(&rig, "endpointslices", "theirs");
    assert_string_equal(crew_rig_text(&rig, &slice, "endpoints.0.addresses.0"), "10.9.9.9");
}

TEST_WITH(the_slices_of_a_removed_family_are_deleted, setup, teardown)
{
    struct doc slice;

    put_service("a: b", "IPv4, IPv6");
    put_pods(1, 3);
    assert_sizes(3, 3, 0);
    put_service("a: b", "IPv4");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 1);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    assert_string_equal(crew_rig_text(&rig, &slice, "addressType"), "IPv4");
}
