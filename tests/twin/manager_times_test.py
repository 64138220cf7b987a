#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Compares with kube-apiserver which writes move a time in managedFields.

usage: manager_times_test.py RECKON
"""

import sys
import time

from tests.e2e import server_group
from tests.programs import harness
from tests.programs.harness import expect, wait_for
from tests.support.peer_cache import PeerCache
from tests.twin import client

DEPLOYMENTS = "/apis/apps/v1/namespaces/%s/deployments" % client.NAMESPACE
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
DEPLOYMENT = {"apiVersion": "apps/v1", "kind": "Deployment"}
SPEC = {"paused": True, "selector": {"matchLabels": {"app": "a"}},
        "template": {"metadata": {"labels": {"app": "a"}},
                     "spec": {"containers": [{"name": "c", "image": "i"}]}}}


def labels(**values):
    return {"metadata": {"labels": values}}


def update(body, subresource=""):
    return client.MERGE, subresource, body


def apply(body, subresource="", kind=DEPLOYMENT):
    return client.APPLY, subresource, {**kind, **body}


def collisions(count):
    return {"status": {"collisionCount": count}}


def replicas(count):
    return {"spec": {"replicas": count}}


def both(write, first, second, *rest):
    return write(first, *rest), write(second, *rest)


SCALE = {"apiVersion": "autoscaling/v1", "kind": "Scale"}
# Two writes of one manager. Another manager adds the label "other" in between.
CASES = {
    "update-value": both(update, labels(a="1"), labels(a="2")),
    "update-nothing": both(update, labels(a="1"), labels(a="1")),
    "update-add": both(update, labels(a="1"), labels(b="1")),
    "update-remove-own": both(update, labels(a="1", b="1"), labels(b=None)),
    "update-remove-other": both(update, labels(a="1"), labels(other=None)),
    "update-take": both(update, labels(a="1"), labels(other="2")),
    "update-ignored-status": both(update, labels(a="1"), collisions(2)),
    "update-default": both(update, {"spec": {"revisionHistoryLimit": 3}},
                           {"spec": {"revisionHistoryLimit": None}}),
    "update-status": both(update, collisions(1), collisions(2), "/status"),
    "update-status-nothing": both(update, collisions(1), collisions(1), "/status"),
    "update-status-ignored-spec": both(update, collisions(1), replicas(2), "/status"),
    "update-scale": both(update, replicas(2), replicas(3), "/scale"),
    "apply-value": both(apply, labels(a="1"), labels(a="2")),
    "apply-nothing": both(apply, labels(a="1"), labels(a="1")),
    "apply-add": both(apply, labels(a="1"), labels(a="1", b="1")),
    "apply-remove": both(apply, labels(a="1", b="1"), labels(a="1")),
    "apply-share": both(apply, labels(a="1"), labels(a="1", other="1")),
    "apply-status": both(apply, collisions(1), collisions(2), "/status"),
    "apply-status-nothing": both(apply, collisions(1), collisions(1), "/status"),
    "apply-scale": both(apply, replicas(2), replicas(3), "/scale", SCALE),
}


def await_next_second():
    second = int(time.time())
    wait_for("the next second", lambda: time.time() > second + 1.05)


def send(server, path, manager, write):
    """The object's entries in managedFields after the write, without those of controllers."""
    media, subresource, body = write
    if media == client.APPLY:
        body = {**body, "metadata": {**body.get("metadata", {}), "name": path.split("/")[-1]}}
    force = "&force=true" if media == client.APPLY else ""
    code, _, answer = server.ask(
        "PATCH", f"{path}{subresource}?fieldManager={manager}{force}", body, media)
    expect(code == 200, (path, answer))
    return [(entry["manager"], entry.get("time"))
            for entry in server.ask("GET", path)[2]["metadata"]["managedFields"]
            if entry["manager"] in ("first", "second")]


def send_all(server):
    """For each case the managers in their order, and what the last write did to their times."""
    paths = {name: f"{DEPLOYMENTS}/{name}" for name in CASES}
    for name, (first, _) in CASES.items():
        code, _, answer = server.ask(
            "POST", DEPLOYMENTS, {"metadata": {"name": name}, "spec": SPEC})
        expect(code == 201, answer)
        send(server, paths[name], "first", first)
    await_next_second()
    before = {name: dict(send(server, paths[name], "second", update(labels(other="1"))))
              for name in CASES}
    await_next_second()
    return {name: [[manager, "none" if not at else "kept" if at == before[name].get(manager)
                    else "moved"] for manager, at in send(server, paths[name], "first", last)]
            for name, (_, last) in CASES.items()}


def ask_kubernetes():
    with server_group.memory_folder() as folder, harness.Kubernetes(folder) as peer:
        peer.start_etcd()
        peer.start_api()
        peer.wait_for_path("/readyz")
        return send_all(client.Server(peer.ports["api"], peer.tls, is_peer=True))


def check_heartbeat(server):
    """A heartbeat needs no log entry, although its manager now has the latest time."""
    def renewal(second):
        return update({"spec": {"renewTime": "2030-01-01T00:00:0%d.000000Z" % second}})

    path = LEASES + "/node"
    server.ask("POST", LEASES, {"metadata": {"name": "node"}, "spec": {"holderIdentity": "node"}})
    send(server, path, "first", renewal(1))
    before = dict(send(server, path, "second", update(labels(other="1"))))
    version = server.ask("GET", path)[2]["metadata"]["resourceVersion"]
    await_next_second()
    expect(dict(send(server, path, "first", renewal(2)))["first"] > before["first"], before)
    after = server.ask("GET", path)[2]
    expect(after["metadata"]["resourceVersion"] == version, after)


def main():
    harness.enter("kubernetes")
    with PeerCache() as cache, server_group.memory_folder() as folder, \
            server_group.Group(sys.argv[1], folder) as group:
        expected = cache.answers(ask_kubernetes, CASES)
        group.begin(1)
        server = client.Server(6443, group.tls, is_peer=False)
        found = send_all(server)
        differences = ["%s: Kubernetes %s, reckon %s" % (name, expected[name], found[name])
                       for name in CASES if expected[name] != found[name]]
        expect(not differences, "\n".join(differences))
        check_heartbeat(server)


if __name__ == "__main__":
    main()
