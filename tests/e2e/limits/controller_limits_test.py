#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The limits of docs/reference/limits.md that controllers and the scheduler apply, at the limit and
at ten times the limit. The Nodes have no agents. limit_cases.py has the usage.
"""

import ipaddress

from tests.e2e.limits.limit_cases import CORE, case, expect, long_case, main, resource, wait_for

BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets/"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
DRA = "resource.k8s.io/v1"
READY = [{"type": "Ready", "status": "True"}]


def add_nodes(server, numbers, labels=lambda number: {}):
    for number in numbers:
        room = {"cpu": "3", "memory": "1Gi", "pods": "4000"}
        address = str(ipaddress.ip_address("198.18.0.1") + number)
        server.must("POST", "/api/v1/nodes", {
            "metadata": {"name": "n%d" % number, "labels": labels(number)},
            "status": {"capacity": room, "allocatable": room, "conditions": READY,
                       "addresses": [{"type": "InternalIP", "address": address}]}})
    wait_for("the new nodes have no taints", lambda: not any(
        server.get("/api/v1/nodes/n%d" % number)["spec"].get("taints") for number in numbers[-2:]))


def pod(name, metadata=None, cpu="0", **spec):
    return resource("v1", "Pod", name, metadata, spec={
        "automountServiceAccountToken": False, **spec,
        "containers": [{"name": "c", "image": "i", "resources": {"requests": {"cpu": cpu}}}]})


def await_node(server, name):
    return wait_for(name + " is scheduled",
                    lambda: server.get(CORE + "pods/" + name)["spec"].get("nodeName"))


def add_workloads(server, name, count, replicas):
    """Add ReplicationControllers and a PodDisruptionBudget that covers them all."""
    server.apply(resource("v1", "ReplicationController", "%s%d" % (name, i), spec={
        "replicas": replicas, "template": {
            "metadata": {"labels": {"budget": name, "workload": str(i)}},
            "spec": pod("", schedulerName="none")["spec"]}}) for i in range(count))
    wait_for("all pods exist", lambda: count * replicas == len(
        server.get(CORE + "pods?labelSelector=budget=" + name)["items"]))
    server.apply([resource("policy/v1", "PodDisruptionBudget", name, spec={
        "maxUnavailable": 1, "selector": {"matchLabels": {"budget": name}}})])
    wait_for("the budget has a status",
             lambda: server.get(BUDGETS + name)["status"].get("conditions"))
    return server.get(BUDGETS + name)["status"]


@long_case
def workloads_of_a_budget(server):
    server.launch()
    status = add_workloads(server, "at", 256, 2)
    expect(status["expectedPods"] == 512 and
           status["conditions"][0]["reason"] != "SyncFailed", status)
    status = add_workloads(server, "past", 2560, 1)
    expect(status["disruptionsAllowed"] == 0 and
           "limit of 256 workloads" in status["conditions"][0]["message"], status)


@long_case
def zones_of_topology_hints(server):
    def hints():
        items = server.get(SLICES + "?labelSelector=kubernetes.io/service-name=web")["items"]
        return ["hints" in one for item in items for one in item["endpoints"] or []]

    def add_zones(numbers):
        add_nodes(server, numbers, lambda number: {"topology.kubernetes.io/zone": "z%d" % number})
        for number in numbers:
            server.must("POST", CORE + "pods", pod(
                "p%d" % number, {"labels": {"app": "web"}}, nodeName="n%d" % number))
            server.must("PATCH", CORE + "pods/p%d/status" % number, {"status": {
                "phase": "Running", "conditions": READY,
                "podIP": str(ipaddress.ip_address("10.244.0.1") + number)}})

    server.launch()
    add_zones(range(64))
    server.apply([resource(
        "v1", "Service", "web", {"annotations": {"service.kubernetes.io/topology-mode": "Auto"}},
        spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})])
    wait_for("all endpoints have hints", lambda: hints() == [True] * 64)
    add_zones(range(64, 640))
    wait_for("no endpoint has hints", lambda: hints() == [False] * 640)


@long_case
def addresses_of_a_load_balancer(server):
    def addresses(name, port):
        server.apply([resource("v1", "Service", name,
                               spec={"type": "LoadBalancer", "ports": [{"port": port}]})])
        return len(wait_for(name + " has addresses", lambda: server.get(
            CORE + "services/" + name)["status"]["loadBalancer"].get("ingress")))

    server.launch()
    add_nodes(server, range(1000))
    expect(addresses("at", 80) == 1000, "all nodes are listed")
    add_nodes(server, range(1000, 10000))
    expect(addresses("past", 81) == 1000, "1,000 nodes are listed")


def add_victims(server, node, count, cpu):
    server.apply(pod("%s-%d" % (node, i), {"labels": {"node": node}}, cpu, nodeName=node)
                 for i in range(count))


def preempted(server, node):
    pods = server.get(CORE + "pods?labelSelector=node=" + node)["items"]
    return sum("deletionTimestamp" in one["metadata"] for one in pods)


def add_preemptor(server, name, **spec):
    server.apply([resource("scheduling.k8s.io/v1", "PriorityClass", "high", value=1000)])
    server.apply([pod(name, cpu="3", priorityClassName="high", **spec)])


@case
def preempted_pods(server):
    server.launch()
    add_nodes(server, range(2), lambda number: {"number": str(number)})
    add_victims(server, "n0", 250, "1m")
    add_victims(server, "n1", 2500, "1m")
    add_preemptor(server, "past", nodeSelector={"number": "1"})
    add_preemptor(server, "at", nodeSelector={"number": "0"})
    wait_for("250 pods are preempted", lambda: preempted(server, "n0") == 250)
    server.await_event("past", "preemption")
    expect(preempted(server, "n1") == 0, "no pod of the fuller node is preempted")


def node_preempted_beside_budget(server, values):
    """The victim on n0 has the lower priority, so only its budget can protect it."""
    server.launch()
    add_nodes(server, range(2))
    server.apply([resource("scheduling.k8s.io/v1", "PriorityClass", "medium", value=10)])
    add_victims(server, "n0", 1, "1")
    server.apply([pod("n1-0", {"labels": {"node": "n1"}}, "1", nodeName="n1",
                      priorityClassName="medium")])
    server.apply([resource("policy/v1", "PodDisruptionBudget", "b", spec={
        "minAvailable": 1, "selector": {"matchExpressions": [{
            "key": "node", "operator": "In",
            "values": ["n0", *("%063d" % i for i in range(values))]}]}})])
    add_preemptor(server, "preemptor")
    return wait_for("a pod is preempted",
                    lambda: [node for node in ("n0", "n1") if preempted(server, node)])


@case
def budget_selector_at_the_limit(server):
    expect(node_preempted_beside_budget(server, 1000) == ["n1"], "the budget is respected")


@case
def budget_selector_past_the_limit(server):
    expect(node_preempted_beside_budget(server, 10000) == ["n0"], "the budget is ignored")


def add_devices(server, count):
    add_nodes(server, [0])
    slices = range(0, count, 128)
    server.apply([resource(DRA, "DeviceClass", "any", spec={}), *(
        resource(DRA, "ResourceSlice", "s%d" % first, spec={
            "driver": "example.com", "nodeName": "n0",
            "pool": {"name": "p", "generation": 1, "resourceSliceCount": len(slices)},
            "devices": [{"name": "d%d" % i} for i in range(first, first + 128)]})
        for first in slices)])


def add_pod_with_claims(server, name, claims, devices_each):
    names = ["%s-%d" % (name, i) for i in range(claims)]
    server.apply(resource(DRA, "ResourceClaim", one, spec={"devices": {"requests": [
        {"name": "r", "exactly": {"deviceClassName": "any", "count": devices_each}}]}})
        for one in names)
    server.apply([pod(name, resourceClaims=[
        {"name": one, "resourceClaimName": one} for one in names])])


@case
def resource_claims_of_a_pod(server):
    server.launch()
    add_devices(server, 768)
    add_pod_with_claims(server, "past", 640, 1)
    add_pod_with_claims(server, "at", 64, 1)
    server.await_event("past", "more than 64 resource claims")
    await_node(server, "at")


@case
def devices_of_a_pod(server):
    """Eight times the limit is the most that 64 claims can request."""
    server.launch()
    add_devices(server, 2304)
    add_pod_with_claims(server, "at", 8, 32)
    await_node(server, "at")
    add_pod_with_claims(server, "past", 64, 32)
    server.await_event("past", "cannot allocate all claims")


@case
def large_pods_are_scheduled_last(server):
    """Two pods that may not preempt wait for a node that has room for one."""
    def winner(number, size):
        selector = {"number": str(number)}
        large = pod("large%d" % number, cpu="3", nodeSelector=selector, priorityClassName="high")
        large["spec"]["containers"][0]["args"] = ["a" * size]
        server.apply([large, pod("small%d" % number, cpu="3", nodeSelector=selector)])
        return wait_for("a pod is scheduled", lambda: [
            one["metadata"]["name"] for one in
            server.get(CORE + "pods?fieldSelector=spec.nodeName=n%d" % number)["items"]])

    server.launch()
    add_nodes(server, range(2), lambda number: {"number": str(number)})
    server.apply([resource("scheduling.k8s.io/v1", "PriorityClass", "high", value=1000,
                           preemptionPolicy="Never")])
    expect(winner(0, 126 << 10) == ["large0"], "the priority decides")
    expect(winner(1, 1280 << 10) == ["small1"], "the size decides")


if __name__ == "__main__":
    main()
