#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""OPA injects a sidecar into 1,000 pods while leaders are killed, into each pod exactly once.

With OPA stopped, every server then replays the controllers' decisions from its log.
"""

import contextlib
import re
import threading

from tests.programs import harness, webhooks
from tests.programs.harness import TIMEOUT_S, expect, wait_for

PODS = "/api/v1/namespaces/default/pods"
LABELS = {"app": "meshed"}
REPLICAS = 1000
KILLS_AT = (150, 400, 650)  # Kill the leader after this many webhook calls.
SLACK = 100
SIDECAR = {"name": "sidecar-1", "imagePullPolicy": "IfNotPresent",  # Defaulted after the patch.
           "args": ["system:serviceaccount:kube-system:replicaset-controller"]}


class Pacer:
    """A second webhook, which makes sure that each kill hits the rollout.

    It blocks calls once their count is SLACK past the next kill point. Within that margin, the kill
    can hit any phase: calling the webhook, proposing or committing.
    """

    def __init__(self):
        self.changed = threading.Condition()
        self.calls = 0
        self.kills_at = list(KILLS_AT)

    def on_request(self, _request):
        with self.changed:
            self.calls += 1
            self.changed.notify_all()
            self.changed.wait_for(
                lambda: not self.kills_at or self.calls < self.kills_at[0] + SLACK)

    @contextlib.contextmanager
    def kill_point(self):
        with self.changed:
            expect(self.changed.wait_for(lambda: self.calls >= self.kills_at[0], TIMEOUT_S),
                   "%d calls of the webhook, not %d" % (self.kills_at[0], self.calls))
        yield
        with self.changed:
            del self.kills_at[0]
            self.changed.notify_all()


def leader(group):
    return wait_for("there is a leader", lambda: next(
        (number for number in group.processes if group.status(number)["role"] == "leader"), None))


def kill_leaders(group, pacer):
    while pacer.kills_at:
        with pacer.kill_point():
            number = leader(group)
            group.kill(number)
        print("killed server %d after %d calls" % (number, pacer.calls), flush=True)
        group.start(number)


def check_pods(cluster, server):
    pods = cluster.get(PODS, server)["items"]
    expect(len(pods) == REPLICAS, "%d pods, not %d" % (REPLICAS, len(pods)))
    for pod in pods:
        sidecars = pod["spec"]["containers"][1:]
        expect([{key: one.get(key) for key in SIDECAR} for one in sidecars] == [SIDECAR],
               "one sidecar in %s" % pod)


def check_no_surplus(cluster, since):
    """No pod was created beyond those that exist."""
    cluster.create(PODS, harness.resource("v1", "Pod", "last", spec={
        "containers": [{"name": "app", "image": "app.example/app:1"}]}))
    with cluster.group.connect() as client:
        added = 0
        for event in client.events("%s?watch=true&resourceVersion=%s" % (PODS, since)):
            expect(event["type"] in ("ADDED", "MODIFIED"), "no such event: %s" % event)
            if event["object"]["metadata"]["name"] == "last":
                break
            added += event["type"] == "ADDED"
    expect(added == REPLICAS, "%d pods were created, not %d" % (REPLICAS, added))


def check_decisions(cluster, server):
    output = cluster.run(cluster.group.reckon, "log", "verify", "--decisions", "--data",
                         cluster.group.data(server))
    replayed = re.search(r"(\d+) decisions replayed, all matching\n", output)
    expect(replayed and int(replayed[1]) >= REPLICAS // 32, "the pods' creation is replayed")
    expect(not re.search(r"more (not checked|were based|depend|by)", output), "none is left out")


def main():
    harness.enter("opa")
    with harness.Cluster(servers=3) as cluster:
        opa, pacer = webhooks.Opa(cluster), Pacer()
        if not cluster.is_reckon:
            pacer.kills_at.clear()
        pacing = webhooks.Callback(cluster.folder, pacer.on_request)
        cluster.apply(opa.configuration("Mutating", "inject", ["pods"], LABELS),
                      pacing.configuration("pace", ["pods"], LABELS))
        since = cluster.get(PODS)["metadata"]["resourceVersion"]
        cluster.apply(harness.deployment("meshed", REPLICAS, LABELS))
        kill_leaders(cluster.group, pacer)
        cluster.kubectl("wait", "deployment/meshed", "--timeout=%ds" % TIMEOUT_S,
                        "--for=jsonpath={.status.replicas}=%d" % REPLICAS)
        print("OPA was called %d times" % opa.calls())
        expect(opa.calls() < 2 * REPLICAS, "only an interrupted batch of pods is reviewed again")
        opa.stop()
        for server in range(1, cluster.servers + 1):
            check_pods(cluster, server)
        if cluster.is_reckon:
            check_no_surplus(cluster, since)
            for server in range(1, cluster.servers + 1):
                check_decisions(cluster, server)


if __name__ == "__main__":
    main()
