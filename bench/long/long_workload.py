# SPDX-License-Identifier: Apache-2.0
"""Writes the history of a small cluster: Leases, autoscalers, CronJobs and deploys."""

import base64
import dataclasses
import gzip
import heapq
import json
import random
import time
from typing import Any, Callable

from bench.long.long_cluster import NODES, Cluster
from bench.support.servers import Json
from tests.e2e.server_group import expect
from tests.support.polling import TIMEOUT_S

DAY_S = 86400
TEAMS, LEASES, AUTOSCALERS, CRON_JOBS = 10, 2, 2, 3
RENEWALS, REPORTS = 30, 4  # Sent at once, because each step of the clock costs a round trip.
START_S = 3  # Until a pod is ready.
FAILURE_S, OUTAGE_S = 3 * DAY_S, 300  # A deploy that cannot be scheduled, until it is fixed.
RUNNING_S = 20  # Until a Job's pod has finished.
RELEASES_KEPT = 10
LEAKED = "a password in a ConfigMap"  # It is removed again, so that a redaction finds it.
APPLY = "application/apply-patch+yaml"


@dataclasses.dataclass
class Shape:
    """The seconds between two writes of each kind."""
    renewal_s: int = 2
    report_s: int = 15
    job_s: int = 600
    scale_s: int = 1800
    deploy_s: int = DAY_S // 50


SHAPES = {
    "real": Shape(),
    # The same deploys with fewer periodic writes, in far fewer entries.
    "sparse": Shape(renewal_s=300, report_s=900, job_s=6 * 3600, scale_s=6 * 3600),
    "jobs": Shape(renewal_s=120, report_s=300, job_s=300),
}


def stamp(seconds: int, fraction: str = "") -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds)) + fraction + "Z"


def path_of(group: str, team: int, resource: str) -> str:
    return "%s/namespaces/team-%d/%s" % (group, team, resource)


def web(team: int) -> str:
    return path_of("/apis/apps/v1", team, "deployments/web")


def helm_metadata(team: int) -> Json:
    return {"name": "web", "labels": {"app.kubernetes.io/managed-by": "Helm"},
            "annotations": {"meta.helm.sh/release-name": "web",
                            "meta.helm.sh/release-namespace": "team-%d" % team}}


def deployment(team: int, build: int, **pod: Any) -> Json:
    """It has no replicas, which an autoscaler may own."""
    labels = {"app": "web"}
    container = {
        "name": "web", "image": "registry.example/web:%d" % build,
        "envFrom": [{"configMapRef": {"name": "web"}}], "ports": [{"containerPort": 8080}],
        "readinessProbe": {"httpGet": {"path": "/healthz", "port": 8080}},
        "resources": {"requests": {"cpu": "100m", "memory": "64Mi"}}}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": helm_metadata(team),
            "spec": {"selector": {"matchLabels": labels}, "template": {
                "metadata": {"labels": labels}, "spec": {"containers": [container], **pod}}}}


def pod_status(pod: Json, now: int, address: int, is_finished: bool) -> Json:
    container = pod["spec"]["containers"][0]
    state = ({"terminated": {"exitCode": 0, "reason": "Completed", "finishedAt": stamp(now)}}
             if is_finished else {"running": {"startedAt": stamp(now)}})
    return {"status": {
        "phase": "Succeeded" if is_finished else "Running", "startTime": stamp(now),
        "podIPs": [{"ip": "10.244.%d.%d" % (address // 250 % 250, address % 250 + 1)}],
        "podIP": "10.244.%d.%d" % (address // 250 % 250, address % 250 + 1),
        "conditions": [{"type": name, "lastTransitionTime": stamp(now),
                        "status": str(not is_finished or "Ready" not in name)}
                       for name in ("Initialized", "Ready", "ContainersReady", "PodScheduled")],
        "containerStatuses": [{"name": container["name"], "image": container["image"],
                               "imageID": "", "ready": not is_finished, "restartCount": 0,
                               "state": state}]}}


def until(what: str, step: Callable[..., Any], *arguments: Any) -> Any:
    """Like wait_for(), with pauses that are short enough for thousands of rollouts."""
    end = time.monotonic() + TIMEOUT_S
    while not (result := step(*arguments)):
        expect(time.monotonic() < end, what)
        time.sleep(0.002)
    return result


class Workload:
    def __init__(self, cluster: Cluster, shape: Shape) -> None:
        self.cluster, self.shape = cluster, shape
        self.ann = cluster.client("ann")
        self.dice = random.Random(1)
        self.builds = self.pods = 0
        self.releases: list[list[list[Json]]] = [[] for _ in range(TEAMS)]  # Their objects.
        self.facts: Json = {}  # The revisions and names that the cases refer to.

    def list_pods(self, team: int, selector: str) -> list[Json]:
        return list(self.ann.get(path_of("/api/v1", team, "pods?" + selector))["items"])

    def report(self, pod: Json, is_finished: bool = False) -> None:
        self.pods += not is_finished
        self.cluster.client(pod["spec"]["nodeName"]).ask(
            "PATCH", "/api/v1/namespaces/%(namespace)s/pods/%(name)s/status" % pod["metadata"],
            pod_status(pod, self.cluster.now(), self.pods, is_finished), codes=(200, 404))

    def run_nodes(self, team: int) -> bool:
        """Start and remove the pods of a team's Deployment. True once its rollout is complete."""
        pods = self.list_pods(team, "labelSelector=app%3Dweb")
        for pod in (one for one in pods if "nodeName" in one["spec"]):
            if "deletionTimestamp" in pod["metadata"]:
                self.cluster.client(pod["spec"]["nodeName"]).ask(
                    "DELETE", path_of("/api/v1", team, "pods/" + pod["metadata"]["name"]),
                    {"gracePeriodSeconds": 0}, codes=(200, 404))
            elif pod["status"]["phase"] == "Pending":
                self.cluster.advance_to(self.cluster.now() + START_S)
                self.report(pod)
        now = self.ann.get(web(team))
        status = now["status"]
        return status.get("observedGeneration") == now["metadata"]["generation"] and all(
            count == now["spec"]["replicas"] for count in (len(pods), *map(
                status.get, ("replicas", "updatedReplicas", "availableReplicas"))))

    def roll_out(self, team: int) -> None:
        until("the rollout of team-%d ends" % team, self.run_nodes, team)

    def record(self, team: int, version: int, status: str) -> None:
        """Write the Secret in which Helm keeps a release."""
        name = "sh.helm.release.v1.web.v%d" % version
        release = {"name": "web", "namespace": "team-%d" % team, "version": version,
                   "info": {"status": status},
                   "chart": {"metadata": {"name": "web", "version": "1.0.0"}},
                   "manifest": "".join("---\n%s\n" % json.dumps(one)
                                       for one in self.releases[team][version - 1])}
        packed = base64.b64encode(gzip.compress(json.dumps(release).encode(), 1))
        is_new = status.startswith("pending")
        self.cluster.client("ci").ask(
            "POST" if is_new else "PUT",
            path_of("/api/v1", team, "secrets" if is_new else "secrets/" + name),
            {"type": "helm.sh/release.v1", "data": {"release": base64.b64encode(packed).decode()},
             "metadata": {"name": name, "labels": {
                 "owner": "helm", "name": "web", "status": status, "version": str(version)}}})

    def apply(self, team: int, **pod: Any) -> None:
        """Release a new image, and every fifth time new settings."""
        ci, releases = self.cluster.client("ci"), self.releases[team]
        self.builds += 1
        settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": helm_metadata(team),
                    "data": {"EDITION": str(len(releases) // 5), "LOG_LEVEL": "info"}}
        releases.append([settings, deployment(team, self.builds, **pod)])
        version = len(releases)
        if version > RELEASES_KEPT:
            ci.ask("DELETE", path_of(
                "/api/v1", team, "secrets/sh.helm.release.v1.web.v%d" % (version - RELEASES_KEPT)))
        self.record(team, version, "pending-upgrade" if version > 1 else "pending-install")
        for path, one in zip((path_of("/api/v1", team, "configmaps/web"), web(team)), releases[-1]):
            ci.ask("PATCH", path + "?fieldManager=helm", one, media=APPLY)
        if version > 1:
            self.record(team, version - 1, "superseded")
        self.record(team, version, "deployed")

    def deploy(self) -> None:
        """team-0 gets a quarter of the deploys."""
        team = 0 if self.builds % 4 == 0 else self.dice.randrange(1, TEAMS)
        if team == 0:
            self.facts["before_deploy"] = self.cluster.revision()
        self.apply(team)
        self.roll_out(team)

    def fail(self) -> None:
        team = self.dice.randrange(TEAMS)
        self.apply(team, nodeSelector={"disk": "none"})
        until("a pod cannot be scheduled", lambda: "Unschedulable" in json.dumps(
            self.list_pods(team, "fieldSelector=status.phase%3DPending")))
        self.cluster.advance_to(self.cluster.now() + OUTAGE_S)
        self.apply(team)
        self.roll_out(team)

    def send_all(self, user: str, patches: list[tuple[str, Json]]) -> None:
        """Send merge patches without waiting for each response."""
        connection = self.cluster.client(user).connection
        if connection.sock is None:
            connection.connect()
        stream: Any = connection.sock
        bodies = [(path, json.dumps(body)) for path, body in patches]
        stream.sendall("".join(
            "PATCH %s HTTP/1.1\r\nHost: reckon\r\nAuthorization: Bearer %s\r\nContent-Type: "
            "application/merge-patch+json\r\nContent-Length: %d\r\n\r\n%s"
            % (path, user, len(body), body) for path, body in bodies).encode())
        with stream.makefile("rb") as responses:
            for _ in bodies:
                head = b"".join(iter(responses.readline, b"\r\n")).lower()
                body = responses.read(int(head.split(b"content-length:")[1].split()[0]))
                expect(head.split()[1] == b"200", body)

    def renew(self) -> None:
        now = self.cluster.now()
        self.send_all("operator", [
            ("/apis/coordination.k8s.io/v1/namespaces/operators/leases/operator-%d" % lease,
             {"spec": {"renewTime": stamp(now - age * self.shape.renewal_s, ".000000")}})
            for age in reversed(range(RENEWALS)) for lease in range(LEASES)])

    def report_load(self, count: int = REPORTS) -> None:
        self.send_all("autoscaler", [
            (path_of("/apis/autoscaling/v2", team, "horizontalpodautoscalers/web/status"),
             {"status": {"desiredReplicas": 2, "currentMetrics": [{"type": "Resource", "resource": {
                 "name": "cpu", "current": {"averageValue": "%dm" % self.dice.randrange(999)}}}]}})
            for _ in range(count) for team in range(AUTOSCALERS)])

    def scale(self) -> None:
        for team in range(AUTOSCALERS):
            replicas = 5 - self.ann.get(web(team))["spec"]["replicas"]
            self.cluster.client("autoscaler").ask(
                "PATCH", web(team) + "/scale", {"spec": {"replicas": replicas}})
            self.roll_out(team)

    def has_no_job(self, team: int) -> bool:
        cron_job = self.ann.get(path_of("/apis/batch/v1", team, "cronjobs/report"))
        return "active" not in cron_job["status"]

    def run_jobs(self) -> None:
        self.report_load(1)  # Any write makes the controllers read the clock.
        waiting = "labelSelector=job-name&fieldSelector=status.phase%3DPending,spec.nodeName!%3D"
        pods = [until("a CronJob starts a pod", self.list_pods, team, waiting)[0]
                for team in range(CRON_JOBS)]
        for is_finished in False, True:
            self.cluster.advance_to(self.cluster.now() + (RUNNING_S if is_finished else START_S))
            for pod in pods:
                self.report(pod, is_finished)
        for team in range(CRON_JOBS):
            until("a Job ends", self.has_no_job, team)

    def create_team(self, team: int) -> None:
        self.ann.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "team-%d" % team}})
        self.ann.ask("POST", path_of("/api/v1", team, "secrets"),
                     {"metadata": {"name": "db"}, "stringData": {"password": "unused"}})
        self.apply(team)
        self.ann.ask("PATCH", web(team), {"spec": {"replicas": 2}})
        self.roll_out(team)
        self.ann.ask("POST", path_of("/api/v1", team, "services"), {
            "metadata": {"name": "web"},
            "spec": {"selector": {"app": "web"}, "ports": [{"port": 8080}]}})
        if team < AUTOSCALERS:
            autoscalers = path_of("/apis/autoscaling/v2", team, "horizontalpodautoscalers")
            self.ann.ask("POST", autoscalers, {
                "metadata": {"name": "web"}, "spec": {"maxReplicas": 3, "scaleTargetRef": {
                    "apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}})
        if team < CRON_JOBS:
            hours, minutes = divmod(self.shape.job_s // 60, 60)
            self.ann.ask("POST", path_of("/apis/batch/v1", team, "cronjobs"), {
                "metadata": {"name": "report"}, "spec": {
                    "schedule": "0 */%d * * *" % hours if hours else "*/%d * * * *" % minutes,
                    "timeZone": "UTC", "jobTemplate": {"spec": {"template": {"spec": {
                        "restartPolicy": "Never",
                        "containers": [{"name": "report", "image": "registry.example/r:1"}]}}}}}})

    def create(self) -> None:
        room = {"cpu": "64", "memory": "256Gi", "pods": "110"}
        for node in NODES:
            self.ann.ask("POST", "/api/v1/nodes", {"metadata": {"name": node}, "status": {
                "capacity": room, "allocatable": room,
                "conditions": [{"type": "Ready", "status": "True"}]}})
            self.ann.ask("PATCH", "/api/v1/nodes/" + node, {"spec": {"taints": None}})
        self.ann.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "operators"}})
        for lease in range(LEASES):
            self.ann.ask("POST", "/apis/coordination.k8s.io/v1/namespaces/operators/leases", {
                "metadata": {"name": "operator-%d" % lease},
                "spec": {"holderIdentity": "operator", "leaseDurationSeconds": 15}})
        for team in range(TEAMS):
            self.create_team(team)
        maps = path_of("/api/v1", TEAMS - 1, "configmaps")
        self.ann.ask("POST", maps, {"metadata": {"name": "leak"}, "data": {"password": LEAKED}})
        self.ann.ask("PATCH", maps + "/leak", {"data": None})

    def run(self, seconds: int) -> Json:
        """The clock must be at the start of a period of the CronJobs. Returns the facts."""
        start, shape = self.cluster.now() // self.shape.job_s * self.shape.job_s, self.shape
        self.create()
        self.facts["start"] = self.facts["before_deploy"] = self.cluster.revision()
        writers: list[tuple[int, Callable[[], None]]] = [
            (shape.job_s, self.run_jobs), (RENEWALS * shape.renewal_s, self.renew),
            (REPORTS * shape.report_s, self.report_load), (shape.scale_s, self.scale),
            (shape.deploy_s, self.deploy), (FAILURE_S, self.fail)]
        due = [(start + period, number) for number, (period, _) in enumerate(writers)]
        due[-1] = start + FAILURE_S // 10, due[-1][1]  # It ends before the next Job is due.
        heapq.heapify(due)
        while due[0][0] <= start + seconds:
            now, number = due[0]
            period, write = writers[number]
            heapq.heapreplace(due, (now + period, number))
            self.cluster.advance_to(now)
            write()
        return {**self.facts, "end": self.cluster.revision(), "now": self.cluster.now() + 60,
                "release": len(self.releases[0])}
