# SPDX-License-Identifier: Apache-2.0
"""The cases of the growth benchmark. Each builds a cluster of some size and times operations."""

import json
import time
from typing import Callable

from bench.growth.growth_cluster import Cluster, Run, wait_until
from bench.growth.growth_objects import (
    APPS, NAMESPACE, SHOP, applications, config_map, definition, names, owned_by, widget, workload)
from bench.growth.growth_takeover import takeover
from tests.programs.harness import DEFINITIONS, expect

GRACE_S = 10.5  # A pod must be unschedulable for this long to be an incident.
QUERIES = 3  # Its cluster takes long to set up, so the incidents case repeats the query instead.


def plan(run: Run, cluster: Cluster, name: str, steps: int, *words: str) -> None:
    with run.timed(name, cluster):
        output = cluster.run(*words, "--dry-run", "--json")
    result = json.loads(output)
    expect(len(result["changes"]) >= steps and not result.get("incomplete"),
           "a complete plan of %d steps: %s" % (steps, output[:1000]))


def applications_case(run: Run) -> None:
    """N applications are created, updated and deleted, and plans would undo that."""
    with Cluster(run.reckon) as cluster:
        first, second = (cluster.write(applications(run.size, version)) for version in (1, 2))
        with run.timed("apply: new applications", cluster):
            cluster.apply(first)
        before = cluster.revision()
        with run.timed("apply: changed applications", cluster):
            cluster.apply(second)
        plan(run, cluster, "rollback plan: namespace", 2 * run.size,
             "rollback", "ns/shop", "--to", before, "--restart")
        with Cluster(run.reckon, is_empty=True) as target:
            with run.timed("import: applications", cluster, target):
                target.run("import", "--from-kubeconfig", cluster.kubeconfig, "-n", "shop")
            expect(target.count(SHOP + "/pods") == run.size, "the import has all pods")
        with run.timed("namespace deletion: applications", cluster):
            cluster.server.must("DELETE", SHOP)
            cluster.wait_until_gone(SHOP)
        plan(run, cluster, "rollback plan: deleted namespace", 3 * run.size, "undelete", "ns/shop")


def adoption(run: Run) -> None:
    """N Deployments are deleted without their ReplicaSets, adopt them, and are deleted."""
    with Cluster(run.reckon) as cluster:
        manifests = cluster.write([NAMESPACE, *map(workload, names(run.size))])
        cluster.apply(manifests)
        with run.timed("garbage collection: orphaning", cluster):
            cluster.server.must("DELETE", APPS + "/deployments?propagationPolicy=Orphan")
            wait_until("no Deployment is left", lambda: cluster.count(APPS + "/deployments") == 0)
        with run.timed("apply: adoption of orphans", cluster):
            cluster.apply(manifests)
        expect(cluster.count(APPS + "/replicasets") == run.size, "the ReplicaSets are adopted")
        with run.timed("garbage collection: many owners", cluster):
            cluster.server.must("DELETE", APPS + "/deployments")
            wait_until("no pod is left", lambda: cluster.count(SHOP + "/pods") == 0)


def dependents(run: Run) -> None:
    """N ConfigMaps go with their one owner, and with their namespace."""
    maps = SHOP + "/configmaps"
    with Cluster(run.reckon) as cluster:
        cluster.create([NAMESPACE, config_map("owner")])
        owner, others = cluster.get(maps + "/owner"), cluster.count(maps) - 1
        cluster.create([owned_by(owner, config_map(name)) for name in names(run.size)])
        with run.timed("garbage collection: one owner", cluster):
            cluster.server.must("DELETE", maps + "/owner?propagationPolicy=Foreground")
            cluster.wait_until_gone(maps + "/owner")
        expect(cluster.count(maps) == others, "the dependents are deleted")
        cluster.create(list(map(config_map, names(run.size))))
        with run.timed("namespace deletion: ConfigMaps", cluster):
            cluster.server.must("DELETE", SHOP)
            cluster.wait_until_gone(SHOP)


def incidents(run: Run) -> None:
    """One of N Deployments gets a node selector that matches no node, and then all do."""
    patch = {"spec": {"template": {"spec": {"nodeSelector": {"disk": "tape"}}}}}
    with Cluster(run.reckon) as cluster:
        cluster.create(applications(run.size))
        for name, count in ("one broken Deployment", 1), ("all Deployments broken", run.size):
            cluster.server.retry_all(
                [("PATCH", APPS + "/deployments/" + one, patch) for one in names(count)], 1)
            cluster.settle()
            time.sleep(GRACE_S)
            for _ in range(QUERIES):
                with run.timed("incidents: " + name, cluster):
                    output = cluster.run("incidents", "-n", "shop", "-o", "json")
            expect(count == sum(item["symptom"] == "Unschedulable" and "cause" in item
                                for item in json.loads(output)["items"]),
                   "%d incidents with a cause: %s" % (count, output[:1000]))


def redaction(run: Run) -> None:
    """A password was in N ConfigMaps, each written by its own request."""
    password = "correct-horse-battery-staple"
    with Cluster(run.reckon) as cluster:
        cluster.create([NAMESPACE])
        cluster.server.retry_all([("POST", SHOP + "/configmaps", config_map(name, password))
                                  for name in names(run.size)], 4)
        cluster.apply(cluster.write(list(map(config_map, names(run.size)))), "--force-conflicts")
        with run.timed("redaction: copies of one value", cluster):
            cluster.run("redact", "--value-stdin", "--yes", stdin=password)


def custom_objects(run: Run) -> None:
    """One CRD has N objects."""
    with Cluster(run.reckon) as cluster:
        cluster.create([NAMESPACE, definition(0)])
        manifests = cluster.write([widget(0, name) for name in names(run.size)])
        with run.timed("custom resources: apply objects", cluster):
            cluster.apply(manifests)
        with run.timed("custom resources: delete their CRD", cluster):
            cluster.server.must("DELETE", DEFINITIONS + "/widget0s.example.com")
            cluster.wait_until_gone(DEFINITIONS + "/widget0s.example.com")


def custom_kinds(run: Run) -> None:
    """N CRDs of one group have three objects each."""
    with Cluster(run.reckon) as cluster:
        manifests = cluster.write([NAMESPACE, *map(definition, range(run.size)), *(
            widget(number, name) for number in range(run.size) for name in names(3))])
        with run.timed("custom resources: apply CRDs", cluster):
            cluster.apply(manifests)
        with run.timed("namespace deletion: many CRDs", cluster):
            cluster.server.must("DELETE", SHOP)
            cluster.wait_until_gone(SHOP)


# The function, the usual size, and how many clusters of that size are measured.
CASES: dict[str, tuple[Callable[[Run], None], int, int]] = {
    "applications": (applications_case, 100, 3),
    "adoption": (adoption, 200, 3),
    "dependents": (dependents, 3000, 3),
    "incidents": (incidents, 100, 1),
    "redaction": (redaction, 700, 3),
    "custom-objects": (custom_objects, 1000, 3),
    "custom-kinds": (custom_kinds, 100, 3),
    "takeover": (takeover, 150, 1),
}
