/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

#define ADDRESS(ip) "spec.clusterIP: " ip ", spec.clusterIPs: [" ip "]"
#define NODE_PORT(number)                                                                          \
    "spec.type: NodePort, spec.ports: [{name: p, port: 80, nodePort: " #number "}]"
#define CHOSEN_PORT                                                                                \
    "metadata.managedFields: [{manager: kubectl, "                                                 \
    "fieldsV1: {'f:spec': {'f:ports': {'k:{\"port\":80,\"protocol\":\"TCP\"}': "                   \
    "{'f:nodePort': {}}}}}}]"
#define PORT_1 NODE_PORT(30001)
#define PORT_2 NODE_PORT(30002)
#define FIRST ADDRESS("10.96.0.5")
#define SECOND ADDRESS("10.96.0.6")

TEST_WITH(a_taken_address_is_replaced_unless_the_user_chose_it, NULL, script_teardown)
{
    script_given("as cluster; svc/a " FIRST "; name svc/a; ipaddress/10.96.0.5 metadata.labels: "
                 "{ipaddress.kubernetes.io/managed-by: ipallocator.k8s.io}, "
                 "spec.parentRef: {resource: services, namespace: default, name: b}");
    PLAN("then; delete svc/a; svc/b " FIRST, "undelete svc/a [a different one]");
    WANTS("svc/a", "spec.clusterIP: null, spec.ports: null");
    PLAN("manages kubectl svc/a spec.clusterIP; then; delete svc/a; svc/b " FIRST,
        "refuse svc/a [used by another]");
    PLAN("manages kubectl svc/a spec.clusterIPs; then; delete svc/a; svc/b " FIRST,
        "refuse svc/a [used by another]");
}

TEST_WITH(a_node_port_is_free_if_the_plan_removes_its_service_at_once, NULL, script_teardown)
{
    script_given("as cluster; nodeport/30001 spec: {namespace: default, name: b}; svc/a " PORT_1
                 "; then; svc/a " PORT_2 ", metadata.labels.k: new; svc/b " PORT_1);
    PLAN("", "restore svc/a [], delete svc/b");
    WANTS("svc/a", "spec.ports.0.nodePort: 30001");
    PLAN("svc/b metadata.finalizers: [a/b]", "restore svc/a [a different one], delete svc/b");
    WANTS("svc/a", "spec.ports.0.nodePort: 30002");
    script_given("as cluster; nodeport/30001 spec: {namespace: default, name: b}; svc/a " PORT_1
                 ", " CHOSEN_PORT "; svc/b " ADDRESS("None") "; then; svc/a " PORT_2
                                                             "; svc/b " FIRST ", " PORT_1);
    PLAN("name svc/a", "refuse svc/a [node port 30001]");
    WANTS("svc/a", "spec: null");
    PLAN("--replace", "restore svc/a [], replace svc/b");
}

#define RETURNS_WITH(commands, fields)                                                             \
    (script_run(commands "; delete svc/a"), assert_int_equal(script_plan(), ERR_OK),               \
        WANTS("svc/a", fields))

TEST_WITH(a_service_returns_with_its_last_assigned_address, NULL, script_teardown)
{
    script_given("svc/a " FIRST "; manages kubectl svc/a spec.type; then");
    RETURNS_WITH("recreate svc/a; svc/a " SECOND, SECOND ", spec.ports: null");
    RETURNS_WITH("svc/a " ADDRESS("None"), FIRST);
    RETURNS_WITH("svc/a spec: {clusterIP: null, clusterIPs: null}", FIRST);
    RETURNS_WITH("svc/a " SECOND "; manages kubectl svc/a spec.clusterIP", FIRST);
    RETURNS_WITH("svc/a " SECOND ", spec.ipFamilies: [IPv4, IPv6]", FIRST);
    RETURNS_WITH("svc/a " SECOND ", metadata.managedFields: null", FIRST);
    RETURNS_WITH("svc/a metadata.managedFields: null; then; svc/a " SECOND
                 "; manages kubectl svc/a spec.type",
        FIRST);
    RETURNS_WITH("svc/a " ADDRESS("None") "; then; svc/a " SECOND, "spec.clusterIP: None");
}

TEST_WITH(a_service_returns_with_its_last_assigned_node_port, NULL, script_teardown)
{
    script_given("svc/a " PORT_1 "; manages kubectl svc/a spec.type; then");
    RETURNS_WITH("svc/a " PORT_2, "spec.ports.0.nodePort: 30002");
    RETURNS_WITH("svc/a spec.ports: [{port: 81, nodePort: 30002}]", "spec.ports.0.nodePort: 30001");
    RETURNS_WITH("svc/a spec.ports: [{port: 80, protocol: UDP, nodePort: 30002}]",
        "spec.ports.0.nodePort: 30001");
    RETURNS_WITH("svc/a spec.ports: [{port: 80}]", "spec.ports.0.nodePort: 30001");
    RETURNS_WITH("svc/a " PORT_2 ", " CHOSEN_PORT, "spec.ports.0.nodePort: 30001");
    RETURNS_WITH("svc/a " CHOSEN_PORT "; then; svc/a " PORT_2 "; manages kubectl svc/a spec.type",
        "spec.ports.0.nodePort: 30001");
    RETURNS_WITH(
        "svc/a spec.ports: [{port: 80}]; then; svc/a " PORT_2, "spec.ports.0.nodePort: null");
}

#define EXTERNAL                                                                                   \
    "spec: {type: ExternalName, externalName: example.com, clusterIP: null, "                      \
    "clusterIPs: null, healthCheckNodePort: null}"
#define CHECKED                                                                                    \
    FIRST ", spec.type: LoadBalancer, spec.externalTrafficPolicy: Local, "                         \
          "spec.healthCheckNodePort: 30009"

TEST_WITH(addresses_come_and_go_with_the_type, NULL, script_teardown)
{
    PLAN("svc/a " CHECKED "; then; svc/a " EXTERNAL, "restore svc/a");
    WANTS("svc/a", CHECKED);
    PLAN("svc/a " EXTERNAL "; then; svc/a " CHECKED, "restore svc/a");
    WANTS("svc/a", "spec.clusterIP: null, spec.healthCheckNodePort: null");
    PLAN("svc/a " FIRST ", spec.ipFamilyPolicy: SingleStack; then; "
         "svc/a spec.clusterIPs: [10.96.0.5, 'fd00::5'], spec.ipFamilyPolicy: PreferDualStack",
        "restore svc/a");
    WANTS("svc/a", FIRST);
}

#define BALANCED "spec.type: LoadBalancer, status.loadBalancer.ingress: [{ip: 192.0.2.1}]"

TEST_WITH(only_the_addresses_of_an_external_load_balancer_return, NULL, script_teardown)
{
    script_given("svc/a " BALANCED "; then");
    PLAN("delete svc/a", "undelete svc/a");
    assert_false(script_step("svc/a")->keeps_status);
    script_given("svc/a " BALANCED "; manages balancer/status svc/a status; then");
    PLAN("delete svc/a", "undelete svc/a []");
    assert_true(script_step("svc/a")->keeps_status);
    PLAN("svc/a status: null; delete svc/a", "undelete svc/a");
    assert_false(script_step("svc/a")->keeps_status);
    PLAN("svc/a spec.type: ClusterIP; then; svc/a " BALANCED "; delete svc/a", "undelete svc/a");
    assert_false(script_step("svc/a")->keeps_status);
    assert_true(script_step("svc/a")->managers.count == 0);
    PLAN("svc/a status.loadBalancer.ingress: [{hostname: a}]; "
         "svc/b status.loadBalancer.ingress: [{hostname: b}]; svc/c " BALANCED
         "; then; delete svc/a svc/c",
        "undelete svc/a [], undelete svc/c []");
}

TEST_WITH(an_address_is_contested_only_by_a_new_load_balancer_of_its_class, NULL, script_teardown)
{
    script_given(
        "svc/a " BALANCED "; manages balancer/status svc/a status; svc/b spec.type: LoadBalancer");
    PLAN("then; delete svc/a svc/b", "undelete svc/a [may give 192.0.2.1], undelete svc/b []");
    PLAN("svc/b spec.loadBalancerClass: other; then; delete svc/a svc/b",
        "undelete svc/a [], undelete svc/b []");
    PLAN("svc/b spec.type: ClusterIP; then; delete svc/a svc/b",
        "undelete svc/a [], undelete svc/b []");
    PLAN("cm/a; owns cm/a svc/b; then; delete svc/a cm/a",
        "undelete svc/a [], undelete svc/b [], undelete cm/a");
    PLAN("crd/widgets; widget/w " BALANCED "; then; delete widget/w svc/b",
        "undelete widget/w [], undelete svc/b []");
}

TEST_WITH(an_address_that_the_plan_frees_is_kept, NULL, script_teardown)
{
    PLAN("svc/a " FIRST
         "; ipaddress/10.96.0.5 metadata.labels: {ipaddress.kubernetes.io/managed-by: "
         "ipallocator.k8s.io}, spec.parentRef: {resource: services, namespace: default, "
         "name: b}; then; delete svc/a; svc/b " FIRST,
        "undelete svc/a [], delete svc/b");
    WANTS("svc/a", FIRST);
}
