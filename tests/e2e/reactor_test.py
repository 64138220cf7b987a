#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""What the leader's reactors do for kubectl: ReplicaSets, ownership, namespaces, nodes.

    reactor_test.py RECKON

Three servers, the newest kubectl that is installed; the leader is killed half-way. No node runs
anything: pods stay Pending. Exits 77 (ctest: skipped) where there is no kubectl.
"""

import glob
import json
import os
import re
import sys
import tempfile

from tests.e2e.kubectl_test import Cluster, Session, kubectls
from tests.support.polling import wait_for

SERVERS = 3


def items(session, *words):
    return json.loads(session.run("get", *words, "-o", "json"))["items"]


def names(session, *words):
    return sorted(item["metadata"]["name"] for item in items(session, *words))


def replicaset(name, replicas):
    labels = {"app": name}
    return json.dumps({
        "apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": name},
        "spec": {"replicas": replicas, "selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels},
            "spec": {"containers": [{"name": "c", "image": "example.com/none:1"}]}}}})


def owned(name, owner):
    reference = {key: owner[key] for key in ("apiVersion", "kind")}
    reference.update({key: owner["metadata"][key] for key in ("name", "uid")})
    return json.dumps({"apiVersion": "v1", "kind": "ConfigMap",
                       "metadata": {"name": name, "ownerReferences": [reference]}})


def scale(session, name, replicas):
    session.run("scale", "replicaset", name, "--replicas=%d" % replicas, expect="scaled")
    wait_for("%d pods of %s" % (replicas, name),
             lambda: len(names(session, "pods", "-l", "app=" + name)) == replicas)


def begin(session):
    session.run("create", "namespace", session.namespace, expect="created")
    wait_for("a service account", lambda: names(session, "serviceaccounts") == ["default"])
    wait_for("a certificate", lambda: names(session, "configmaps") == ["kube-root-ca.crt"])
    session.run("create", "-f", "-", stdin=replicaset("web", 3), expect="created")
    wait_for("three pods", lambda: len(names(session, "pods")) == 3)
    wait_for("events", lambda: len(items(session, "events")) >= 3)
    session.run("describe", "replicaset", "web", expect=r"SuccessfulCreate .* Created pod: web-")
    scale(session, "web", 5)
    for place in (1, 2):
        session.run("create", "-f", "-", expect="created", stdin=json.dumps(
            {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node%d" % place}}))
    wait_for("networks",
             lambda: [node["spec"].get("podCIDR") for node in items(session, "nodes")]
             == ["10.244.0.0/24", "10.244.1.0/24"])


def renew(session, second):
    """Renew the lease of a node; returns its version."""
    time_ = "2026-01-01T00:00:%02d.000000Z" % second
    lease = json.loads(session.run(
        "patch", "lease", "node1", "-n", "kube-node-lease", "--type=merge", "-o", "json",
        "-p", json.dumps({"spec": {"renewTime": time_}})))
    if lease["spec"]["renewTime"] != time_:
        raise SystemExit("not renewed: %s" % lease)
    for _ in session.cluster.servers:
        session.run("get", "lease", "node1", "-n", "kube-node-lease", "-o",
                    "jsonpath={.spec.renewTime}", expect=re.escape(time_))
    return lease["metadata"]["resourceVersion"]


def live(session):
    """Renewals are no changes, whichever server gets them, and all servers show them."""
    session.run("create", "-f", "-", "-n", "kube-node-lease", expect="created", stdin=json.dumps({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "node1"},
        "spec": {"holderIdentity": "node1", "renewTime": "2026-01-01T00:00:00.000000Z"}}))
    version = renew(session, 1)  # By another client than the one that made it, which is a change.
    if {renew(session, 2 + turn) for turn in range(SERVERS + 1)} != {version}:
        raise SystemExit("renewing a lease changed its version")
    session.run("delete", "lease", "node1", "-n", "kube-node-lease", expect="deleted")


def finish(session):
    """By the next leader."""
    scale(session, "web", 2)
    lost = names(session, "pods")[0]
    session.run("delete", "pod", lost, expect="deleted")
    wait_for("a pod instead", lambda: len(set(names(session, "pods")) - {lost}) == 2)
    session.run("create", "configmap", "root", expect="created")
    root = json.loads(session.run("get", "configmap", "root", "-o", "json"))
    session.run("create", "-f", "-", stdin=owned("child", root), expect="created")
    session.run("create", "-f", "-", stdin=owned("lost", {**root, "metadata": {
        "name": "none", "uid": "00000000-0000-4000-8000-000000000000"}}), expect="created")
    wait_for("a dependent without owner to go", lambda: "lost" not in names(session, "cm"))
    session.run("delete", "configmap", "root", expect="deleted")
    wait_for("a dependent to follow", lambda: "child" not in names(session, "cm"))
    session.run("delete", "replicaset", "web", "--cascade=orphan", expect="deleted")
    if len(names(session, "pods")) != 2:
        raise SystemExit("orphans did not stay")
    session.run("create", "-f", "-", stdin=replicaset("web", 2), expect="created")
    wait_for("adoption",
             lambda: all("ownerReferences" in pod["metadata"] for pod in items(session, "pods")))
    session.run("delete", "replicaset", "web", "--cascade=foreground", expect="deleted")
    wait_for("no pods", lambda: not names(session, "pods"))
    session.run("delete", "namespace", session.namespace, expect="deleted")
    session.run("get", "namespace", session.namespace, code=1, expect="NotFound")


def main():
    found = kubectls()
    if not found:
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(sys.argv[1], folder)
        try:
            for number in range(1, SERVERS + 1):
                cluster.start(number)
            cluster.wait_for_voters(SERVERS)
            session = Session(cluster, found[-1], "made")
            begin(session)
            live(session)
            leader = cluster.leader()
            print("--- kill -9 server %d, the leader" % leader)
            cluster.kill(leader)
            live(session)
            finish(session)
            codes = cluster.stop()
            if any(codes):
                raise SystemExit("servers ended with %s" % codes)
        except BaseException:
            for path in sorted(glob.glob(os.path.join(folder, "trace*"))):
                with open(path, encoding="utf-8", errors="replace") as trace:
                    print("--- %s\n%s" % (os.path.basename(path), trace.read()[-4000:]))
            raise
        finally:
            cluster.abort()
    return 0


if __name__ == "__main__":
    sys.exit(main())
