#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""reckon's autoscaler beside that of kube-controller-manager, with random metrics and edits.

    autoscalers_test.py RECKON [EDITS]

After each edit, both must reach the same replica counts, conditions and current metrics, and reckon
must not leave the range of counts that Kubernetes went through. RECKON_SEED repeats a run.

The targets are custom resources with two ready pods each, and the test is their operator. The
metrics come from a stand-in for an adapter.
"""

import collections
import json
import os
import random
import sys
import time

from tests.programs import harness
from tests.programs.autoscaling.adapter import Adapter, start_controller
from tests.programs.autoscaling.cases import GROUP, Case
from tests.programs.harness import expect
from tests.programs.workloads.side import Side, path_of
from tests.support.polling import TIMEOUT_S, wait_for

COUNT, REFUSED = 48, 4
WORKERS = "/apis/%s/v1/namespaces/default/workers" % GROUP
AUTOSCALERS = path_of("HorizontalPodAutoscaler", "default")
PODS = path_of("Pod", "default")
ADMISSION = "/apis/admissionregistration.k8s.io/v1/"
SYNCS = 3  # Kubernetes has settled when it has read the metrics so often since an edit.
DRIFT = 0.11  # reckon rewrites a current metric only when it has moved by 10%.


def prepare(side, adapter):
    for path, body in adapter.objects():
        side.ask("POST", path, body)
    side.ask("POST", "/api/v1/namespaces/default/serviceaccounts",
             {"metadata": {"name": "default"}}, codes=(201, 409))
    side.ask("POST", harness.DEFINITIONS, {"metadata": {"name": "workers." + GROUP}, "spec": {
        "group": GROUP, "scope": "Namespaced", "names": {"kind": "Worker", "plural": "workers"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {
            "type": "object", "x-kubernetes-preserve-unknown-fields": True}}, "subresources": {
                "scale": {"specReplicasPath": ".spec.replicas",
                          "statusReplicasPath": ".status.replicas",
                          "labelSelectorPath": ".status.selector"}}}]}})
    side.ask("POST", ADMISSION + "validatingadmissionpolicies", {
        "metadata": {"name": "refuse"}, "spec": {
            "matchConstraints": {"resourceRules": [{
                "apiGroups": [GROUP], "apiVersions": ["v1"], "operations": ["UPDATE"],
                "resources": ["workers/scale"]}]},
            "validations": [{"expression": "!request.name.startsWith('refused')"}]}})
    side.ask("POST", ADMISSION + "validatingadmissionpolicybindings", {
        "metadata": {"name": "refuse"},
        "spec": {"policyName": "refuse", "validationActions": ["Deny"]}})
    wait_for("workers are served", lambda: side.client.fetch("GET", WORKERS)[0] == 200)


def add_target(side, case):
    side.ask("POST", WORKERS, harness.resource(
        GROUP + "/v1", "Worker", case.name, spec={"replicas": case.replicas},
        status={"replicas": case.replicas, "selector": "app=" + case.name}))
    for number in range(2):
        name = "%s-%d" % (case.name, number)
        side.ask("POST", PODS, harness.resource("v1", "Pod", name, {"app": case.name}, spec={
            "schedulerName": "none", "containers": [{"name": "app", "image": "app.example/app"}]}))
        side.ask("PATCH", "%s/%s/status" % (PODS, name), {
            "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})


def observe(side):
    """The replicas and the autoscaler's status of each target, whose own status is updated."""
    statuses = {one["metadata"]["name"]: one.get("status", {})
                for one in side.ask("GET", AUTOSCALERS)["items"]}
    found = {}
    for one in side.ask("GET", WORKERS)["items"]:
        name, replicas = one["metadata"]["name"], one["spec"]["replicas"]
        if one["status"]["replicas"] != replicas:
            side.ask("PATCH", WORKERS + "/" + name, {"status": {"replicas": replicas}},
                     patch="merge-patch")
        found[name] = replicas, statuses[name]
    return found


def summarize(replicas, status):
    """What must be equal, and the metrics' values."""
    metrics, values = [], []
    for metric in status.get("currentMetrics") or []:
        source = metric.get(metric["type"].lower(), {})
        current = source.get("current", {})
        metrics.append((metric["type"], source.get("metric", {}).get("name"), *current))
        values += [float(text.replace("m", "e-3").replace("k", "e3")) for text in current.values()]
    return {"replicas": replicas, "current": status.get("currentReplicas", 0),
            "desired": status.get("desiredReplicas", 0), "metrics": metrics,
            **{one["type"]: one["status"] + " " + one["reason"]
               for one in status.get("conditions", []) if "/" not in one["type"]}}, values


class Run:
    """One case on both sides. `adapter` is that of Kubernetes."""

    def __init__(self, case, sides, adapter, edits):
        self.case, self.sides, self.adapter, self.edits = case, sides, adapter, edits
        self.history = ["create"]
        for side in sides:
            side.ask("POST", AUTOSCALERS, {"metadata": {"name": case.name}, "spec": case.spec})
        self.begin(case.replicas)

    def begin(self, replicas):
        self.counts = {replicas}, {replicas}
        self.requests = {name: self.adapter.requests[name] for name in self.case.names()}
        self.deadline = time.monotonic() + TIMEOUT_S

    def edit(self, replicas):
        case = self.case
        self.history.append(case.edit(replicas))
        count = {"replicas": case.replicas}
        path, patch = (AUTOSCALERS, {"spec": case.spec}) if case.replicas is None else (
            WORKERS, {"spec": count, "status": count})
        for side in self.sides:
            side.ask("PATCH", path + "/" + case.name, patch, patch="merge-patch")
        self.begin(replicas if case.replicas is None else case.replicas)

    def is_settled(self, theirs):
        """Whether Kubernetes has finished reacting to the last edit."""
        spec, able = self.case.spec, theirs.get("AbleToScale")
        if theirs["replicas"] != theirs["current"] or able in (None, "True SucceededRescale"):
            return False
        if theirs["replicas"] == 0:
            return theirs.get("ScalingActive") == "False ScalingDisabled"
        if not spec["minReplicas"] <= theirs["replicas"] <= spec["maxReplicas"]:
            return able == "False FailedUpdateScale" and not theirs["metrics"]
        return len(theirs["metrics"]) == len(spec["metrics"]) and all(
            self.adapter.requests[name] >= before + SYNCS for name, before in self.requests.items())

    def compare(self, observed):
        """The state in which both sides agree, or None."""
        (theirs, their_values), (ours, our_values) = (summarize(*one) for one in observed)
        for counts, state in zip(self.counts, (theirs, ours)):
            counts.add(state["replicas"])
        is_equal = self.is_settled(theirs) and theirs == ours and all(
            abs(one - other) <= DRIFT * max(one, other)
            for one, other in zip(their_values, our_values))
        is_within = min(self.counts[0]) <= min(self.counts[1]) and max(self.counts[1]) <= max(
            self.counts[0])
        expect(is_within if is_equal else time.monotonic() < self.deadline,
               "%s agrees after %s\nspec: %s\nvalues: %s\n"
               "Kubernetes: %s %s %s\nreckon: %s %s %s" % (
                   self.case.name, self.history, json.dumps(self.case.spec),
                   [self.case.values[name] for name in self.case.names()], self.counts[0], theirs,
                   their_values, self.counts[1], ours, our_values))
        return theirs if is_equal else None


def compare_all(runs, sides):
    """Take each run through its edits. Returns the last states, and prints what was compared."""
    reasons, last = collections.Counter(), {}

    def advance():
        observed = [observe(side) for side in sides]
        for run in runs:
            name = run.case.name
            if name not in last and (state := run.compare([one[name] for one in observed])):
                reasons.update(value for key, value in state.items() if key[0].isupper())
                if len(run.history) > run.edits:
                    last[name] = state
                else:
                    run.edit(state["replicas"])
        return len(last) == len(runs)

    wait_for("all edits are compared", advance, retry_on=(),
             timeout_s=TIMEOUT_S * (runs[0].edits + 1))
    print("%d states agree: %s" % (sum(len(run.history) for run in runs), dict(reasons)))
    return last.values()


def check_reckon(cluster, states):
    missing = sum(one["AbleToScale"].startswith("True") and any(
        metric[0] == "" for metric in one["metrics"]) for one in states)
    doctor = cluster.group.run(1, "doctor", check=False).stdout
    line = "%d of %d with a missing metric, such as default/" % (missing, COUNT)
    expect(missing == 0 or line in doctor,
           "doctor reports the %d autoscalers that lack a metric in Kubernetes: %s" % (
               missing, doctor))
    print(cluster.group.run(1, "log", "verify", "--decisions").stdout)
    for kind in ("podmetrics", "nodemetrics"):
        cluster.kubectl("get", kind, says="No resources found")


def main():
    harness.enter("kubernetes")
    edits = int(sys.argv[2]) if sys.argv[2:] else 2
    seed = int(os.environ.get("RECKON_SEED") or 1)
    print("RECKON_SEED=%d" % seed, flush=True)
    values = {}
    cases = [Case("%s-%d" % ("refused" if number < REFUSED else "worker", number),
                  random.Random("%d/%d" % (seed, number)), values) for number in range(COUNT)]
    with harness.Cluster() as cluster:
        (cluster.folder / "peer").mkdir()
        peer = cluster.enter_context(harness.Kubernetes(str(cluster.folder / "peer")))
        peer.start_etcd()
        peer.start_api()
        peer.wait_for_path("/api/v1/namespaces/default")
        sides = [Side("Kubernetes", peer.ports["api"], peer.tls),
                 Side("reckon", 6443, cluster.group.tls)]
        adapters = [Adapter(cluster.folder, values.get) for _ in sides]
        for side, adapter in zip(sides, adapters):
            prepare(side, adapter)
            for case in cases:
                add_target(side, case)
            wait_for("the policy is in force", lambda side=side: side.client.fetch(
                "PATCH", WORKERS + "/refused-0/scale?dryRun=All", {"spec": {"replicas": 20}}
            )[0] == 422)
        start_controller(peer, "--horizontal-pod-autoscaler-sync-period=4s")
        runs = [Run(case, sides, adapters[0], edits) for case in cases]
        check_reckon(cluster, compare_all(runs, sides))


if __name__ == "__main__":
    main()
