/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "controllers/roster.h"
#include "schema/tree.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define NODE "{apiVersion: v1, kind: Node, metadata: {name: one}}"

static const struct reactor *const reactors[] = {&endpoint_reactor};

static void put_service(struct crew_rig *rig, const char *more)
{
    char yaml[512];

    snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Service, metadata: {name: web, labels: {a: b}}, spec: {selector: "
        "{app: web}, clusterIP: 10.96.0.9, ipFamilies: [IPv4], ports: [{port: 80%s}",
        more);
    crew_rig_put(rig, yaml);
    crew_rig_put(rig, NODE);
}

struct pod {
    const char *ready;
    const char *more; /* Extra metadata. */
    const char *port; /* The container port. */
};

static void put_pod(struct crew_rig *rig, unsigned number, struct pod pod)
{
    char yaml[700];

    snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Pod, metadata: {name: p%u, labels: {app: web}%s}, spec: {nodeName: "
        "one, containers: [{name: c, image: i, ports: [{name: http, containerPort: %s}]}]}, "
        "status: "
        "{phase: Running, podIPs: [{ip: 10.0.%u.%u}], conditions: [{type: Ready, status: '%s'}]}}",
        number, pod.more == NULL ? "" : pod.more, pod.port == NULL ? "8080" : pod.port,
        number / 250, number % 250, pod.ready);
    crew_rig_put(rig, yaml);
}

static const struct doc *endpoint(const struct doc *slice, uint32_t place)
{
    const struct doc *endpoints = tree_at(slice, "endpoints");

    assert_true(place < tree_count(endpoints));
    return &endpoints->elements[place];
}

static void assert_conditions(const struct doc *one, bool ready, bool serving, bool terminating)
{
    const struct doc *conditions = tree_at(one, "conditions");

    assert_int_equal(tree_is_true(conditions, "ready"), ready);
    assert_int_equal(tree_is_true(conditions, "serving"), serving);
    assert_int_equal(tree_is_true(conditions, "terminating"), terminating);
}

static uint32_t count_all(struct crew_rig *rig)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < crew_rig_count(rig, "endpointslices"); i++) {
        struct doc slice = crew_rig_nth(rig, "endpointslices", i);

        assert_true(tree_count(tree_at(&slice, "endpoints")) <= 100);
        count += tree_count(tree_at(&slice, "endpoints"));
    }
    return count;
}

TEST(a_terminating_or_unready_pod_gets_no_traffic)
{
    struct crew_rig rig;
    struct doc slice, endpoints;
    const struct doc *subset;

    crew_rig_lead(&rig, reactors, 1);
    put_service(&rig, "}]}");
    put_pod(&rig, 1, (struct pod){"True"});
    put_pod(&rig, 2, (struct pod){"False"});
    put_pod(&rig, 3, (struct pod){"True", ", deletionTimestamp: '2026-01-01T00:00:00Z'"});
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: other, labels: {app: x}}, "
                       "spec: {containers: [{name: c, image: i}]}, status: {podIP: 10.0.0.9}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 1);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    assert_int_equal(count_all(&rig), 3);
    assert_conditions(endpoint(&slice, 0), true, true, false);
    assert_conditions(endpoint(&slice, 1), false, false, false);
    assert_conditions(endpoint(&slice, 2), false, true, true);
    assert_string_equal(crew_rig_text(&rig, endpoint(&slice, 0), "targetRef.name"), "p1");
    assert_int_equal(tree_int(&tree_at(&slice, "ports")->elements[0], "port"), 80);
    endpoints = crew_rig_get(&rig, "endpoints", "web");
    subset = &tree_at(&endpoints, "subsets")->elements[0];
    assert_int_equal(tree_count(tree_at(subset, "addresses")), 1);
    assert_int_equal(tree_count(tree_at(subset, "notReadyAddresses")), 1);
    put_pod(&rig, 1, (struct pod){"False"});
    crew_rig_settle(&rig);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    assert_conditions(endpoint(&slice, 0), false, false, false);
    crew_rig_deinit(&rig);
}

TEST(a_change_of_one_pod_writes_one_slice)
{
    struct crew_rig rig;
    uint32_t entries;

    crew_rig_lead(&rig, reactors, 1);
    put_service(&rig, "}]}");
    for (unsigned i = 0; i < 250; i++) {
        put_pod(&rig, i, (struct pod){"True"});
    }
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 3);
    assert_int_equal(count_all(&rig), 250);
    entries = rig.entries;
    put_pod(&rig, 120, (struct pod){"False"});
    crew_rig_settle(&rig);
    assert_int_equal(rig.entries, entries + 2); /* One slice, and the Endpoints. */
    put_pod(&rig, 120, (struct pod){"False", ", annotations: {a: b}"});
    crew_rig_settle(&rig);
    assert_int_equal(rig.entries, entries + 2);
    put_pod(&rig, 250, (struct pod){"True"});
    crew_rig_settle(&rig);
    assert_int_equal(rig.entries, entries + 4);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 3);
    assert_int_equal(count_all(&rig), 251);
    crew_rig_deinit(&rig);
}

TEST(a_named_port_is_resolved_per_pod)
{
    struct crew_rig rig;
    struct doc slice;
    int64_t sum = 0;

    crew_rig_lead(&rig, reactors, 1);
    put_service(&rig, ", targetPort: http}]}");
    put_pod(&rig, 1, (struct pod){"True", NULL, "8080"});
    put_pod(&rig, 2, (struct pod){"True", NULL, "9090"});
    put_pod(&rig, 3, (struct pod){"True", NULL, "8080"});
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 2);
    for (uint32_t i = 0; i < 2; i++) {
        slice = crew_rig_nth(&rig, "endpointslices", i);
        sum += tree_int(&tree_at(&slice, "ports")->elements[0], "port") *
               tree_count(tree_at(&slice, "endpoints"));
    }
    assert_int_equal(sum, 2 * 8080 + 9090);
    crew_rig_deinit(&rig);
}

TEST(unready_addresses_are_published_if_the_service_asks)
{
    struct crew_rig rig;
    struct doc slice;

    crew_rig_lead(&rig, reactors, 1);
    put_service(&rig, "}], publishNotReadyAddresses: true, trafficDistribution: PreferSameNode}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: one, labels: "
                       "{topology.kubernetes.io/zone: z}}}");
    put_pod(&rig, 1, (struct pod){"False"});
    crew_rig_settle(&rig);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    assert_conditions(endpoint(&slice, 0), true, false, false);
    assert_string_equal(crew_rig_text(&rig, endpoint(&slice, 0), "zone"), "z");
    assert_string_equal(crew_rig_text(&rig, endpoint(&slice, 0), "hints.forZones.0.name"), "z");
    assert_string_equal(crew_rig_text(&rig, endpoint(&slice, 0), "hints.forNodes.0.name"), "one");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: one, labels: "
                       "{topology.kubernetes.io/zone: far}}}");
    crew_rig_settle(&rig);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    assert_string_equal(crew_rig_text(&rig, endpoint(&slice, 0), "zone"), "far");
    crew_rig_deinit(&rig);
}

TEST(a_pod_has_no_endpoint_while_its_node_is_gone)
{
    struct crew_rig rig;
    struct doc endpoints;

    crew_rig_lead(&rig, reactors, 1);
    put_service(&rig, "}]}");
    put_pod(&rig, 1, (struct pod){"True"});
    crew_rig_settle(&rig);
    crew_rig_drop(&rig, "nodes", "one");
    crew_rig_settle(&rig);
    assert_int_equal(count_all(&rig), 0);
    endpoints = crew_rig_get(&rig, "endpoints", "web");
    assert_int_equal(tree_count(tree_at(&endpoints, "subsets")), 0);
    crew_rig_put(&rig, NODE);
    crew_rig_settle(&rig);
    assert_int_equal(count_all(&rig), 1);
    put_service(&rig, "}], publishNotReadyAddresses: true}");
    crew_rig_drop(&rig, "nodes", "one");
    crew_rig_settle(&rig);
    assert_int_equal(count_all(&rig), 1);
    crew_rig_deinit(&rig);
}

TEST(a_service_without_pods_has_an_empty_slice)
{
    struct crew_rig rig;
    struct doc slice;
    char name[64];

    crew_rig_lead(&rig, reactors, 1);
    put_service(&rig, "}]}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 1);
    assert_int_equal(count_all(&rig), 0);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    snprintf(name, sizeof name, "%s", crew_rig_text(&rig, &slice, "metadata.name"));
    put_pod(&rig, 1, (struct pod){"True"});
    crew_rig_settle(&rig);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    assert_string_equal(name, crew_rig_text(&rig, &slice, "metadata.name"));
    assert_int_equal(count_all(&rig), 1);
    assert_int_equal(tree_int(&tree_at(&slice, "ports")->elements[0], "port"), 80);
    crew_rig_drop(&rig, "pods", "p1");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 1);
    assert_int_equal(count_all(&rig), 0);
    crew_rig_drop(&rig, "services", "web");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpoints"), 0);
    crew_rig_deinit(&rig);
}

TEST(deleted_endpoints_are_recreated)
{
    struct crew_rig rig;

    crew_rig_lead(&rig, reactors, 1);
    put_service(&rig, "}]}");
    crew_rig_settle(&rig);
    crew_rig_drop(&rig, "endpoints", "web");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpoints"), 1);
    crew_rig_deinit(&rig);
}

TEST(a_deleted_mirrored_slice_is_recreated)
{
    static const struct reactor *const both[] = {&endpoint_reactor, &endpoint_mirror_reactor};
    struct crew_rig rig;
    struct doc slice;

    crew_rig_lead(&rig, both, 2);
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Endpoints, metadata: {name: web}, subsets: "
                       "[{addresses: [{ip: 10.0.0.1}], ports: [{port: 80}]}]}");
    crew_rig_settle(&rig);
    slice = crew_rig_nth(&rig, "endpointslices", 0);
    crew_rig_drop(&rig, "endpointslices", crew_rig_text(&rig, &slice, "metadata.name"));
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "endpointslices"), 1);
    crew_rig_deinit(&rig);
}
