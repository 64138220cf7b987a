# SPDX-License-Identifier: Apache-2.0
"""Shapes of nodes, DaemonSets and the scheduler."""

from bench.growth.changes import manifests
from bench.growth.changes.control_plane import NODES, PODS, ControlPlane, collection, path_of
from bench.growth.changes.manifests import labels, node_name, pod, workload
from bench.growth.changes.shape import (
    Population, Shape, has_status, is_deleted, is_placed, name_of)
from bench.support.servers import Json
from tests.programs.harness import resource

DAEMON_SETS = collection("apps/v1", "DaemonSet")
IMAGES, POOLS, TEAMS = 50, 19, 20
FIRST_NEW_NODE = 50000
PENDING_PER_NODE = 4
DEVICES = "resource.k8s.io/v1"


def grow_daemon_set(plane: ControlPlane, items: range) -> None:
    placed = len(plane.names(PODS))
    plane.grow_nodes(items.stop, IMAGES)
    if items.start == 0:
        plane.create(workload("DaemonSet", "agent"))
    plane.wait_for_placed(placed + len(items))


def daemon_pod_ready(plane: ControlPlane, number: int) -> None:
    name, = plane.names(PODS + "?labelSelector=controller-revision-hash&fieldSelector="
                        "spec.nodeName%3D" + node_name(number))
    with plane.change(DAEMON_SETS, has_status("agent", "numberReady", number + 1)):
        plane.patch("%s/%s/status" % (PODS, name), manifests.readiness(True))


def new_pod(plane: ControlPlane, number: int) -> None:
    with plane.change(PODS, is_placed("new-%d" % number)):
        plane.create(pod("new-%d" % number))


def grow_pools(plane: ControlPlane, items: range) -> None:
    """One DaemonSet runs on all nodes, and the others select node pools that are empty."""
    grow_daemon_set(plane, items)
    if items.start == 0:
        plane.create_all(workload("DaemonSet", "pool-%d" % pool,
                                  {"nodeSelector": {"pool": str(pool)}}) for pool in range(POOLS))


def node_join(plane: ControlPlane, number: int) -> None:
    node = manifests.node(FIRST_NEW_NODE + number, IMAGES)
    with plane.change(PODS, lambda event: (
            event["object"]["spec"].get("nodeName") == node["metadata"]["name"])):
        plane.create(node)
        plane.patch(path_of(node), manifests.NO_TAINTS)


def node_status(plane: ControlPlane, number: int) -> None:
    images = list(map(manifests.image, range(1, IMAGES + 1)))
    with plane.change(NODES, has_status(node_name(number), "images", images)):
        plane.patch("%s/%s/status" % (NODES, node_name(number)), {"status": {"images": images}})


def node_taint(plane: ControlPlane, number: int) -> None:
    with plane.change(PODS, is_deleted("agent-")):
        plane.patch("%s/%s" % (NODES, node_name(number)),
                    {"spec": {"taints": [{"key": "repair", "effect": "NoExecute"}]}})


def grow_backlog(plane: ControlPlane, items: range) -> None:
    """Each node has room for one of these pods."""
    nodes = range(items.start // PENDING_PER_NODE, items.stop // PENDING_PER_NODE)
    # The pods come first, so that no pending pod takes a new node.
    plane.create_all(pod("running-%d" % one, cpu="3", nodeName=node_name(one)) for one in nodes)
    plane.grow_nodes(nodes.stop)
    plane.settle()
    plane.create_all(pod("pending-%d" % one, cpu="3") for one in items)


def free_slot(plane: ControlPlane, number: int) -> None:
    with plane.change(PODS, lambda event: name_of(event).startswith("pending-") and (
            event["object"]["spec"].get("nodeName") == node_name(number))):
        plane.delete("%s/running-%d" % (PODS, number))


def apart(instance: str) -> Json:
    """The preferred anti-affinity that many charts have by default."""
    return {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{
        "weight": 1, "podAffinityTerm": {
            "labelSelector": {"matchLabels": labels(instance)}, "topologyKey": manifests.HOST}}]}}


def grow_anti_affinity(plane: ControlPlane, items: range) -> None:
    plane.grow_nodes(200)
    if items.start == 0:
        plane.add_namespaces("team-%d" % team for team in range(TEAMS))
    plane.create_all(manifests.in_namespace("team-%d" % (one % TEAMS), pod(
        "db-%d" % one, nodeName=node_name(one % plane.nodes), affinity=apart("db-%d" % one)))
        for one in items)


def new_pod_apart(plane: ControlPlane, number: int) -> None:
    with plane.change(PODS, is_placed("apart-%d" % number)):
        plane.create(pod("apart-%d" % number, "apart", affinity=apart("apart")))


def pod_with_device(name: str) -> Json:
    return pod(name, resourceClaims=[{"name": "gpu", "resourceClaimTemplateName": "gpu"}])


def grow_devices(plane: ControlPlane, items: range) -> None:
    """There are 16 devices on a node, and 10 pods that claim one."""
    if items.start == 0:
        plane.create(resource(DEVICES, "DeviceClass", "gpu", spec={}))
        plane.create(resource(DEVICES, "ResourceClaimTemplate", "gpu", spec={"spec": {
            "devices": {"requests": [{"name": "gpu", "exactly": {"deviceClassName": "gpu"}}]}}}))
    plane.grow_nodes(items.stop // 10)
    plane.create_all(resource(DEVICES, "ResourceSlice", name, spec={
        "driver": "gpu.example", "nodeName": name,
        "pool": {"name": name, "generation": 1, "resourceSliceCount": 1},
        "devices": [{"name": "gpu-%d" % device} for device in range(16)]})
        for name in map(node_name, range(items.start // 10, plane.nodes)))
    placed = len(plane.names(PODS))
    plane.create_all(pod_with_device("training-%d" % one) for one in items)
    plane.wait_for_placed(placed + len(items))


def resource_claim(plane: ControlPlane, number: int) -> None:
    with plane.change(PODS, is_placed("new-%d" % number)):
        plane.create(pod_with_device("new-%d" % number))


POPULATIONS = [
    Population("pools", 100, grow_pools, [
        Shape("node-join", node_join), Shape("node-status", node_status),
        Shape("node-taint", node_taint)]),
    Population("nodes", 300, grow_daemon_set, [
        Shape("daemon-pod-ready", daemon_pod_ready), Shape("pod-beside-nodes", new_pod)]),
    Population("backlog", 320, grow_backlog, [
        Shape("free-slot", free_slot), Shape("pod-beside-backlog", new_pod)]),
    Population("anti-affinity", 500, grow_anti_affinity, [
        Shape("pod-beside-anti-affinity", new_pod),
        Shape("pod-with-anti-affinity", new_pod_apart)]),
    Population("devices", 100, grow_devices, [Shape("resource-claim", resource_claim)]),
]
