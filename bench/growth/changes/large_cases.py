# SPDX-License-Identifier: Apache-2.0
"""Cases of one size that run only on reckon. Each returns one figure."""

import json
import random
import time
from typing import Callable, NamedTuple

from bench.growth import growth_objects
from bench.growth.changes import manifests
from bench.growth.changes.control_plane import ControlPlane, median_cost, path_of
from bench.growth.growth_cases import GRACE_S
from bench.growth.growth_cluster import command, commands_cpu, wait_until
from bench.support.servers import Json
from tests.programs.harness import expect

NODES, DEPLOYMENTS, NAMESPACES = 3000, 2000, 20
ITEMS, INSERTIONS = 2000, 30


def incidents(plane: ControlPlane) -> float:
    """Half of the Deployments lose their only pod to a node selector that matches no node."""
    plane.grow_nodes(NODES, 50)
    namespaces = ["team-%d" % one for one in range(NAMESPACES)]
    plane.add_namespaces(namespaces)
    deployments = [manifests.in_namespace(namespaces[one % NAMESPACES], manifests.workload(
        "Deployment", "app-%d" % one, strategy={"type": "Recreate"})) for one in range(DEPLOYMENTS)]
    plane.create_all(deployments)
    plane.wait_for_count("/api/v1/pods?fieldSelector=spec.nodeName!%3D", DEPLOYMENTS)
    plane.patch_all((path_of({**pod, "apiVersion": "v1", "kind": "Pod"}) + "/status",
                     manifests.readiness(True)) for pod in plane.get("/api/v1/pods")["items"])
    plane.settle()
    broken = deployments[:DEPLOYMENTS // 2]
    plane.patch_all((path_of(one), {"spec": {"template": {"spec": {
        "nodeSelector": {"disk": "tape"}}}}}) for one in broken)
    plane.wait_for_count("/api/v1/pods?fieldSelector=spec.nodeName%3D", len(broken))
    time.sleep(GRACE_S)
    group, before = plane.server.group, commands_cpu()
    with plane.measured():
        output = command(group.reckon, "incidents", "-A", "-o", "json", "--data", group.data(1))
    expect(sum("cause" in item for item in json.loads(output)["items"]) >= len(broken),
           "%d incidents with a cause: %s" % (len(broken), output[:1000]))
    return median_cost(plane.samples) + commands_cpu() - before


def log_bytes(plane: ControlPlane) -> int:
    def is_archived() -> bool:
        status = plane.server.group.status(1)
        return status["archivedIndex"] >= status["appliedIndex"]

    wait_until("the log is archived", is_archived)
    plane.settle()
    return plane.server.group.status(1)["archiveUsedBytes"]


def list_insertion(plane: ControlPlane) -> float:
    """Items of 200 bytes are inserted near the front of a status list of 400 KB."""
    dice = random.Random(1)

    def item() -> Json:
        return {"kind": "ConfigMap", "name": dice.randbytes(12).hex(), "status": "Synced",
                "revision": dice.randbytes(56).hex()}

    definition = growth_objects.definition(0)
    definition["spec"]["versions"][0].update(subresources={"status": {}}, schema={
        "openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}})
    plane.create(definition)
    widget = growth_objects.widget(0, "large")
    plane.create_all([widget])
    items = [item() for _ in range(ITEMS)]
    plane.patch(path_of(widget) + "/status", {"status": {"resources": items}})
    before = log_bytes(plane)
    for _ in range(INSERTIONS):
        items.insert(dice.randrange(ITEMS // 10), item())
        plane.patch(path_of(widget) + "/status", {"status": {"resources": items}})
    expect(plane.get(path_of(widget))["status"]["resources"] == items, "the list has all items")
    return (log_bytes(plane) - before) / INSERTIONS


def line_change(plane: ControlPlane) -> float:
    """Lines of 200 bytes are replaced in a ConfigMap's file of 400 KB."""
    dice = random.Random(1)
    lines = [dice.randbytes(100).hex() for _ in range(ITEMS)]
    file = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "large"},
            "data": {"file": "\n".join(lines)}}
    plane.create_all([file])
    before = log_bytes(plane)
    for _ in range(INSERTIONS):
        lines[dice.randrange(ITEMS)] = dice.randbytes(100).hex()
        plane.patch(path_of(file), {"data": {"file": "\n".join(lines)}})
    expect(plane.get(path_of(file))["data"]["file"] == "\n".join(lines), "the file has all lines")
    return (log_bytes(plane) - before) / INSERTIONS


class LargeCase(NamedTuple):
    run: Callable[[ControlPlane], float]
    metric: str
    unit: str
    limit: float


CASES = {"all-incidents": LargeCase(incidents, "CPU", "s", 5),
         "list-insertion": LargeCase(list_insertion, "log size per insertion", "bytes", 4000),
         "line-change": LargeCase(line_change, "log size per change", "bytes", 4000)}
