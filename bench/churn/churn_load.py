# SPDX-License-Identifier: Apache-2.0
"""A steady load with a constant number of live objects, and a simulated node for its pods."""

import json
import time
from typing import Any

from bench.support.servers import Json, Server
from tests.e2e.host.workload import IMAGE
from tests.programs import harness
from tests.programs.harness import expect, resource

CORE = "/api/v1/namespaces/default/"
JOBS = "/apis/batch/v1/namespaces/default/jobs"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
LIVE = 20  # The number of live objects per kind: Deployment, Job, Service, custom resource.
REPLICAS = 3
NODE = "simulated"


def get(server: Server, path: str) -> Json:
    return json.loads(server.must("GET", path))


def now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def register_node(server: Server) -> None:
    capacity = {"cpu": "64", "memory": "256Gi", "pods": "250"}
    server.must("POST", "/api/v1/nodes", resource("v1", "Node", NODE, status={
        "capacity": capacity, "allocatable": capacity,
        "conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": now()}]}))
    server.must("POST", LEASES, resource("coordination.k8s.io/v1", "Lease", NODE, spec={
        "holderIdentity": NODE, "leaseDurationSeconds": 40}))


def renew_lease(server: Server) -> None:
    server.must("PATCH", LEASES + "/" + NODE, {"spec": {"renewTime": now()[:-1] + ".000000Z"}})


def pod_status(phase: str, number: int) -> Json:
    is_running = phase == "Running"
    address = "10.244.%d.%d" % (number // 250 % 250, number % 250 + 2)
    state: Json = ({"running": {"startedAt": now()}} if is_running else
                   {"terminated": {"exitCode": 0, "reason": "Completed", "finishedAt": now()}})
    return {"status": {
        "phase": phase, "startTime": now(), "podIP": address, "podIPs": [{"ip": address}],
        "conditions": [{"type": name, "status": str(is_running or name == "PodScheduled"),
                        "lastTransitionTime": now()}
                       for name in ("PodScheduled", "ContainersReady", "Ready")],
        "containerStatuses": [{"name": "main", "image": IMAGE, "imageID": "", "state": state,
                               "ready": is_running, "restartCount": 0}]}}


def simulate_node(server: Server) -> None:
    """Report pods as running, complete those of Jobs and confirm deletions, until the end."""
    def write(method: str, path: str, body: Any = None) -> None:
        code, text = server.ask(method, path, body)
        expect(code in (200, 404), "%s %s succeeds: %d %r" % (method, path, code, text[:500]))

    watch, number = server.connect(), 0
    revision = get(server, "/api/v1/nodes/" + NODE)["metadata"]["resourceVersion"]
    while True:
        for event in watch.events(CORE + "pods?watch=true&timeoutSeconds=120&resourceVersion=%s"
                                  "&fieldSelector=spec.nodeName=%s" % (revision, NODE)):
            expect(event["type"] != "ERROR", "the watch continues: %s" % event)
            metadata = event["object"]["metadata"]
            revision, path = metadata["resourceVersion"], CORE + "pods/" + metadata["name"]
            if event["type"] == "ADDED":
                number += 1
                write("PATCH", path + "/status", pod_status("Running", number))
                if event["object"]["spec"]["restartPolicy"] == "Never":
                    write("PATCH", path + "/status", pod_status("Succeeded", number))
            elif event["type"] == "MODIFIED" and metadata.get("deletionGracePeriodSeconds"):
                write("DELETE", path + "?gracePeriodSeconds=0")


def template(app: str, command: list[str] | None = None, **spec: str) -> Json:
    return {"metadata": {"labels": {"app": app}}, "spec": {**spec, "containers": [{
        "name": "main", "image": IMAGE, **({"command": command} if command else {}),
        "env": [{"name": "SETTING_%d" % i, "value": "value-%d" % i} for i in range(10)],
        "resources": {"requests": {"cpu": "1m", "memory": "4Mi"}}}]}}


def prepare(server: Server) -> None:
    server.must("POST", harness.DEFINITIONS, resource(
        "apiextensions.k8s.io/v1", "CustomResourceDefinition", "widgets.example.com", spec={
            "group": "example.com", "scope": "Namespaced",
            "names": {"kind": "Widget", "plural": "widgets"},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
                "openAPIV3Schema": {"type": "object", "properties": {"spec": {
                    "type": "object", "additionalProperties": {"type": "string"},
                    "x-kubernetes-validations": [{"rule": "'round' in self"}]}}}}}]}))
    server.retry("GET", WIDGETS)
    for app in map("app-%d".__mod__, range(LIVE)):
        server.must("POST", DEPLOYMENTS, resource("apps/v1", "Deployment", app, spec={
            "replicas": REPLICAS, "revisionHistoryLimit": 2,
            "selector": {"matchLabels": {"app": app}}, "template": template(app)}))


def run_round(server: Server, number: int) -> None:
    """One rollout. A Job, a Service and a custom resource replace the oldest of their kind."""
    app, name = "app-%d" % (number % LIVE), "round-%d" % number
    if number >= LIVE:
        old = "/round-%d" % (number - LIVE)
        expect(get(server, JOBS + old)["status"].get("succeeded") == 1, "Job %s is complete" % old)
        rolled_out = get(server, DEPLOYMENTS + "/" + app)["status"]
        expect(all(rolled_out.get(field) == REPLICAS
                   for field in ("replicas", "updatedReplicas", "availableReplicas")),
               "the last rollout of %s is complete: %s" % (app, rolled_out))
        for path in JOBS, CORE + "services", WIDGETS:
            server.must("DELETE", path + old + "?propagationPolicy=Background")
    server.must("PATCH", DEPLOYMENTS + "/" + app,
                {"spec": {"template": {"metadata": {"annotations": {"round": name}}}}})
    server.must("POST", JOBS, resource("batch/v1", "Job", name, spec={
        "template": template("job", ["true"], restartPolicy="Never")}))
    server.must("POST", CORE + "services", resource("v1", "Service", name, spec={
        "selector": {"app": app}, "ports": [{"port": 80}]}))
    server.must("POST", WIDGETS, resource("example.com/v1", "Widget", name, spec={
        "round": name, **{"key-%d" % i: "value-%d" % (number + i) for i in range(30)}}))
    server.must("PATCH", WIDGETS + "/" + name, {"spec": {"state": "ready"}})
