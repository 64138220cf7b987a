# SPDX-License-Identifier: Apache-2.0
"""Shapes of workloads, their budgets and their autoscalers."""

import datetime
import functools
from typing import Any

from bench.growth.changes.control_plane import PODS, ControlPlane, collection, path_of
from bench.growth.changes.manifests import labels, node_name, pod, readiness, template, workload
from bench.growth.changes.shape import (
    CHANGES_MAX, Population, Shape, has_status, is_added, is_deleted, is_placed)
from bench.support.servers import Json
from tests.programs.harness import resource

NODES = 50
JOBS = collection("batch/v1", "Job")
SUCCEEDED = {"status": {"phase": "Succeeded"}}
SCALABLE = "Deployment", "ReplicaSet", "StatefulSet", "ReplicationController"


def pending_pods(plane: ControlPlane, instance: str) -> list[str]:
    return plane.names("%s?labelSelector=app.kubernetes.io/instance%%3D%s&fieldSelector="
                       "status.phase%%3DPending" % (PODS, instance))


def grow_budgets(plane: ControlPlane, items: range) -> None:
    plane.grow_nodes(NODES)
    plane.create_all(pod("app-%d-%s" % (one, half), "app-%d" % one, nodeName=node_name(one % NODES))
                     for one in items for half in "ab")
    plane.settle()
    plane.create_all(resource("policy/v1", "PodDisruptionBudget", "app-%d" % one, spec={
        "minAvailable": 1, "selector": {"matchLabels": labels("app-%d" % one)}}) for one in items)


def budget_pod_ready(plane: ControlPlane, number: int) -> None:
    with plane.change(collection("policy/v1", "PodDisruptionBudget"),
                      has_status("app-%d" % number, "currentHealthy", 1)):
        plane.patch("%s/app-%d-a/status" % (PODS, number), readiness(True))


def scalable(kind: str, number: int) -> Json:
    name = "%s-%d" % (kind.lower(), number)
    if kind == "ReplicationController":
        return resource("v1", kind, name, spec={"template": template(name)})
    if kind == "StatefulSet":
        return workload(kind, name, podManagementPolicy="Parallel")
    return workload(kind, name)


def job(name: str, **spec: Any) -> Json:
    return resource("batch/v1", "Job", name,
                    spec={"template": template(name, restartPolicy="Never"), **spec})


def cron_job(number: int) -> Json:
    name = "cron-%d" % number
    return resource("batch/v1", "CronJob", name,
                    spec={"schedule": "@yearly", "jobTemplate": {"spec": job(name)["spec"]}})


def grow_workloads(plane: ControlPlane, items: range) -> None:
    """N workloads of each kind, with one pod each."""
    plane.grow_nodes(NODES)
    placed = len(plane.names(PODS))
    plane.create_all(scalable(kind, one) for one in items for kind in SCALABLE)
    plane.create_all(job("job-%d" % one) for one in items)
    plane.create_all(map(cron_job, items))
    plane.wait_for_placed(placed + (len(SCALABLE) + 1) * len(items))


def scale(kind: str, plane: ControlPlane, number: int) -> None:
    manifest = scalable(kind, number)
    with plane.change(PODS, is_placed(manifest["metadata"]["name"] + "-")):
        plane.patch(path_of(manifest), {"spec": {"replicas": 2}})


def job_done(plane: ControlPlane, number: int) -> None:
    name, = pending_pods(plane, "job-%d" % number)
    with plane.change(JOBS, has_status("job-%d" % number, "succeeded", 1)):
        plane.patch("%s/%s/status" % (PODS, name), SUCCEEDED)


def cron_job_due(plane: ControlPlane, number: int) -> None:
    last = "%d-01-01T00:00:00Z" % (datetime.date.today().year - 1)
    with plane.change(PODS, is_placed("cron-%d-" % number)):
        plane.patch(path_of(cron_job(number)) + "/status", {"status": {"lastScheduleTime": last}})


def garbage_collection(plane: ControlPlane, number: int) -> None:
    manifest = scalable("Deployment", CHANGES_MAX + number)
    with plane.change(PODS, is_deleted(manifest["metadata"]["name"] + "-")):
        plane.delete(path_of(manifest))


def grow_replicas(plane: ControlPlane, items: range) -> None:
    """A Deployment, a StatefulSet and a Job, with N pods each."""
    plane.grow_nodes(NODES)
    placed = len(plane.names(PODS))
    owners = [(scalable("Deployment", 0), "replicas"), (scalable("StatefulSet", 0), "replicas"),
              (job("job-0", completions=10 ** 5), "parallelism")]
    if items.start == 0:
        plane.create_all(owner for owner, _ in owners)
    plane.patch_all((path_of(owner), {"spec": {field: items.stop}}) for owner, field in owners)
    plane.wait_for_placed(placed + len(owners) * len(items))


def replica_ready(kind: str, plane: ControlPlane, number: int) -> None:
    owner = scalable(kind, 0)["metadata"]["name"]
    name = pending_pods(plane, owner)[0]
    with plane.change(collection("apps/v1", kind), has_status(owner, "readyReplicas", number + 1)):
        plane.patch("%s/%s/status" % (PODS, name), readiness(True))


def job_pod_done(plane: ControlPlane, number: int) -> None:
    name = pending_pods(plane, "job-0")[0]
    with plane.change(JOBS, has_status("job-0", "succeeded", number + 1)):
        plane.patch("%s/%s/status" % (PODS, name), SUCCEEDED)


def autoscaler(number: int) -> Json:
    name = "deployment-%d" % number
    return resource("autoscaling/v2", "HorizontalPodAutoscaler", name, spec={
        "maxReplicas": 3,
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}})


def grow_autoscalers(plane: ControlPlane, items: range) -> None:
    plane.grow_nodes(NODES)
    plane.create_all(scalable("Deployment", one) for one in items)
    plane.create_all(map(autoscaler, items))
    plane.wait_for_placed(items.stop)


def autoscale(plane: ControlPlane, number: int) -> None:
    with plane.change(PODS, is_added("deployment-%d-" % number)):
        plane.patch(path_of(autoscaler(number)), {"spec": {"minReplicas": 2}})


POPULATIONS = [
    # If a pod has two budgets, Kubernetes updates only one of them.
    Population("budgets", 100, grow_budgets, [Shape("budget-pod-ready", budget_pod_ready)],
               without=("budgets",)),
    Population("workloads", 50, grow_workloads, [
        Shape("deployment-scale", functools.partial(scale, "Deployment")),
        Shape("replica-set-scale", functools.partial(scale, "ReplicaSet")),
        Shape("stateful-set-scale", functools.partial(scale, "StatefulSet")),
        Shape("replication-controller-scale", functools.partial(scale, "ReplicationController")),
        Shape("job-done", job_done), Shape("cron-job-due", cron_job_due),
        Shape("garbage-collection", garbage_collection)]),
    Population("replicas", 100, grow_replicas, [
        Shape("deployment-pod-ready", functools.partial(replica_ready, "Deployment")),
        Shape("stateful-set-pod-ready", functools.partial(replica_ready, "StatefulSet")),
        Shape("job-pod-done", job_pod_done)]),
    # Kubernetes reacts only in its pass over all autoscalers, every 15 s.
    Population("autoscalers", 50, grow_autoscalers, [
        Shape("autoscaler", autoscale, has_peer=False)]),
]
