/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/service/service_lb_ports.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/schema_default.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define BALANCER(ports) "{type: LoadBalancer, ports: [" ports "]}"
#define NODE(metadata)                                                                             \
    "{apiVersion: v1, kind: Node, metadata: {name: a, " metadata "}, status: {addresses: [{type: " \
    "InternalIP, address: 10.0.0.11}], daemonEndpoints: {kubeletEndpoint: {Port: 10251}}}}"
#define LISTENING(ports) "annotations: {" PORT_LIST_ANNOTATION ": '" ports "'}"
#define CONFIG(spec)                                                                               \
    "{apiVersion: reckon.dev/v1, kind: ClusterConfig, metadata: {name: cluster}, spec: {" spec "}" \
    "}"

static struct crew_rig rig;

__attribute__((format(printf, 1, 2))) static void put(const char *format, ...)
{
    char yaml[1024];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(yaml, sizeof yaml, format, arguments);
    va_end(arguments);
    crew_rig_put(&rig, yaml);
}

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&service_lb_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 1);
    put(NODE(""));
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void create(const char *name, const char *spec)
{
    put("{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: default}, spec: %s}", name,
        spec);
}

/* As a client does it: the status stays. */
static void change(const char *name, const char *yaml)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct tree tree = {.arena = &arena};
    struct doc service, spec;

    crew_rig_settle(&rig);
    service = crew_rig_get(&rig, "services", name);
    service = tree_shallow(&tree, &service);
    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &arena, &spec, NULL), ERR_OK);
    tree_set(&tree, &service, "spec", spec);
    assert_int_equal(schema_default(builtin_kind(KIND_SERVICE)->object, &service, &arena), ERR_OK);
    crew_rig_put_doc(&rig, builtin_kind(KIND_SERVICE), service);
}

static void expect(const char *name, bool is_served, const char *part)
{
    struct doc service;
    const char *message;

    crew_rig_settle(&rig);
    service = crew_rig_get(&rig, "services", name);
    assert_int_equal(doc_lookup(&service, "status.loadBalancer.ingress") != NULL, is_served);
    assert_int_equal(condition_is_true(&service, PORT_LIST_CONDITION), is_served);
    message = crew_rig_text(&rig, condition_find(&service, PORT_LIST_CONDITION), "message");
    if (strstr(message, part) == NULL) {
        fail_msg("%s: %s", name, message);
    }
}

static void put_pod(const char *namespace, const char *port, const char *node, const char *phase)
{
    static int count;

    put("{apiVersion: v1, kind: Pod, metadata: {name: p%d, namespace: %s}, spec: {nodeName: '%s', "
        "containers: [{name: c, ports: [{containerPort: 1, %s}]}]}, status: {phase: %s}}",
        count++, namespace, node, port, phase);
}

TEST_WITH(an_older_service_that_changes_its_type_does_not_take_a_port, setup, teardown)
{
    create("old", "{ports: [{port: 443}]}");
    create("web", BALANCER("{port: 443}"));
    change("old", BALANCER("{port: 443}"));
    expect("old", false, "port 443/TCP is held by another LoadBalancer Service");
    expect("web", true, "holds ports: 443/TCP");
    crew_rig_wait(&rig, 60000);
    assert_int_equal(crew_rig_count_events(&rig, "PortNotAvailable"), 1);
    change("web", "{ports: [{port: 443}]}");
    expect("old", true, "holds ports: 443/TCP");
}

TEST_WITH(an_older_service_that_changes_its_ports_keeps_only_its_own, setup, teardown)
{
    create("old", BALANCER("{port: 80}"));
    create("web", BALANCER("{port: 443}"));
    create("next", BALANCER("{port: 80}"));
    change("old", BALANCER("{port: 80}, {port: 443}"));
    expect("old", false, "holds ports: 80/TCP");
    expect("web", true, "443/TCP");
    expect("next", false, "holds ports: none");
    change("old", BALANCER("{port: 443, protocol: UDP}"));
    expect("old", true, "holds ports: 443/UDP");
    expect("next", true, "holds ports: 80/TCP");
}

TEST_WITH(a_holder_from_an_earlier_release_keeps_its_ports, setup, teardown)
{
    put(NODE(LISTENING("443/TCP")));
    put(CONFIG("loadBalancerPorts: '80'"));
    put("{apiVersion: v1, kind: Service, metadata: {name: old, namespace: default, annotations: "
        "{reckon.dev/balanced-by: nodes}}, spec: " BALANCER("{port: 443}") "}");
    create("web", BALANCER("{port: 443}, {port: 32400}") ", status: {conditions: [{type: "
                                                         "reckon.dev/NodeLoadBalancer, status: "
                                                         "'True', reason: PortsAssigned}]}");
    expect("web", true, "holds ports: 443/TCP,32400/TCP");
    expect("old", false, "held by another");
}

TEST_WITH(one_of_a_hundred_simultaneous_services_gets_the_port, setup, teardown)
{
    char name[16];

    for (int i = 0; i < 100; i++) {
        (void)snprintf(name, sizeof name, "s%d", i);
        create(name, BALANCER("{port: 80}"));
    }
    for (int i = 0; i < 100; i++) {
        (void)snprintf(name, sizeof name, "s%d", i);
        expect(name, i == 0, "80/TCP");
    }
}

TEST_WITH(node_ports_are_not_assigned, setup, teardown)
{
    static const struct schema_kind reservation = {.group = "reckon.dev", .plural = "nodeports"};
    const struct bytes yaml = bytes_of_string("{metadata: {name: '20000'}}");
    struct doc doc;

    assert_int_equal(doc_yaml_decode(yaml, &rig.arena, &doc, NULL), ERR_OK);
    crew_rig_put_doc(&rig, &reservation, doc);
    create("range", BALANCER("{port: 30080}"));
    create("former", BALANCER("{port: 20000}"));
    create("own", BALANCER("{port: 30081, nodePort: 30081}"));
    expect("range", false, "reserved for node ports");
    expect("former", false, "reserved for node ports");
    expect("own", true, "");
    change("own", BALANCER("{port: 30081, nodePort: 30082}"));
    expect("own", false, "reserved for node ports");
}

TEST_WITH(the_ports_of_the_agent_are_not_assigned, setup, teardown)
{
    create("health", BALANCER("{port: 10256}"));
    create("agent", BALANCER("{port: 10251}"));
    expect("health", false, "reserved for the cluster");
    expect("agent", false, "used by a process on a node");
}

TEST_WITH(a_host_daemon_keeps_its_port_until_it_stops, setup, teardown)
{
    put(NODE(LISTENING("80/TCP,5432/TCP")));
    put("{apiVersion: v1, kind: Pod, metadata: {name: own}, spec: {nodeName: a, hostNetwork: true, "
        "containers: [{name: c, ports: [{containerPort: 80}]}]}, status: {phase: Running}}");
    put_pod("default", "hostPort: 5432", "nowhere", "Pending");
    create("db", BALANCER("{port: 5432}"));
    create("own", BALANCER("{port: 80}"));
    expect("db", false, "used by a process on a node");
    expect("own", true, "");
    put(NODE(""));
    crew_rig_wait(&rig, 60000);
    expect("db", true, "");
    put(NODE(LISTENING("5432/TCP")));
    create("trigger", BALANCER("{port: 1}"));
    expect("db", true, "");
}

TEST_WITH(another_namespace_keeps_its_host_ports_and_external_ips, setup, teardown)
{
    put_pod("blue", "hostPort: 80", "a", "Running");
    put_pod("blue", "hostPort: 81", "a", "Running");
    put_pod("default", "hostPort: 81", "b", "Running");
    put_pod("blue", "hostPort: 90", "a", "Succeeded");
    put_pod("blue", "hostPort: 91", "", "Pending");
    put_pod("blue", "hostPort: 83, hostIP: 10.0.0.11", "a", "Running");
    create("address", BALANCER("{port: 83}"));
    expect("address", false, "in another namespace");
    put_pod("blue", "hostPort: 92, hostIP: 127.0.0.1", "a", "Running");
    put("{apiVersion: v1, kind: Service, metadata: {name: a, namespace: blue}, spec: "
        "{externalIPs: [10.0.0.11], ports: [{port: 82}]}}");
    put("{apiVersion: v1, kind: Service, metadata: {name: b, namespace: blue}, spec: "
        "{externalIPs: [192.0.2.1], ports: [{port: 93}]}}");
    create("pod", BALANCER("{port: 80}"));
    create("shared", BALANCER("{port: 81}"));
    create("external", BALANCER("{port: 82}"));
    create("free", BALANCER("{port: 90}, {port: 91}, {port: 92}, {port: 93}"));
    expect("pod", false, "in another namespace");
    expect("shared", false, "in another namespace");
    expect("external", false, "in another namespace");
    expect("free", true, "90-93/TCP");
}

TEST_WITH(the_setting_limits_only_new_ports, setup, teardown)
{
    create("before", BALANCER("{port: 25}"));
    expect("before", true, "");
    put(CONFIG("loadBalancerPorts: '80,8000-8999/TCP'"));
    create("inside", BALANCER("{port: 80}, {port: 8999}"));
    create("outside", BALANCER("{port: 8000, protocol: UDP}"));
    expect("before", true, "");
    expect("inside", true, "");
    expect("outside", false, "--load-balancer-ports");
}
