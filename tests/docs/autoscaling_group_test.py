#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The manual's recipe for autoscaling groups: machines join, shut down and are replaced.

    autoscaling_group_test.py RECKON
"""

import json
import os
import sys
import tempfile

from tests.docs import blocks, hosts
from tests.docs.setup_test import AVAILABILITY
from tests.support.polling import wait_for
from tests.twin.pods import lab

CREATE_TOKEN, USER_DATA, DELETE_NODES = blocks.commands(AVAILABILITY, "Autoscaling groups")
SCRIPT = """trap '%s echo %s >>/log/stops; exit' TERM
while :; do sleep 1 & wait; done"""
HOLD = "while [ -e /log/hold ]; do sleep 1; done;"


def pod_spec(name, on_stop="", **fields):
    """A pod with a writable hostPath would stay on its node, so /log/stops is a FIFO."""
    return {"containers": [{
        "name": "main", "image": lab.IMAGE + "plain", "command": [
            "/twin/sh", "-c", SCRIPT % (on_stop, name)],
        "volumeMounts": [{"name": "log", "mountPath": "/log", "readOnly": True}]}],
        "volumes": [{"name": "log", "hostPath": {"path": "/var/log"}}], **fields}


def workload(kind, name, spec):
    labels = {"app": name}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": {
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": spec}}}


OBJECTS = [
    {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"},
     "value": 10},
    workload("Deployment", "web", pod_spec("web", HOLD, terminationGracePeriodSeconds=300)),
    workload("Deployment", "queue", pod_spec("queue", volumes=[{"name": "log", "emptyDir": {}}])),
    workload("StatefulSet", "db", pod_spec("db", priorityClassName="high")),
    {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "bare", "labels": {"app": "bare"}},
     "spec": pod_spec("bare")}]


def get(server, words):
    return json.loads(server.attempt("kubectl get %s -o json" % words).stdout)


def pods(server, only_ready=False):
    """Map each pod's UID to its application and node."""
    return {one["metadata"]["uid"]: (one["metadata"]["labels"]["app"], one["spec"].get("nodeName"))
            for one in get(server, "pods")["items"] if not only_ready or any(
                (item["type"], item["status"]) == ("Ready", "True")
                for item in one["status"].get("conditions", []))}


def await_ready(server, **nodes):
    wait_for("these pods are ready: %s" % nodes, lambda: sorted(
        pods(server, only_ready=True).values()) == sorted(nodes.items()))


def prepare(server, machine):
    server.copy("/root/agent.token", machine, "/etc/reckon/agent.token")
    machine.run("mkdir /root/images; echo 'image-archives: /root/images' >>/etc/reckon/agent.yaml")
    machine.path("/root/images/all.tar").write_bytes(lab.image_archive())


def await_node(server, name, provider_id):
    server.wait("kubectl get node %s | grep ' Ready '" % name)
    assert get(server, "node " + name)["spec"]["providerID"] == provider_id


def boot(server, machine):
    prepare(server, machine)
    machine.run("ID=cloud:///zone/%s\n%s" % (machine.name, USER_DATA))
    await_node(server, machine.name, "cloud:///zone/" + machine.name)


def begin_shutdown(machine):
    machine.run("systemctl kill --kill-whom=main --signal=USR1 reckon-agent")


def a_single_machine_keeps_its_pods(server, machine):
    before = pods(server)
    begin_shutdown(machine)
    machine.run("systemctl stop reckon-agent")
    machine.run("sed -i 's/^provider-id: .*/provider-id: other/' /etc/reckon/agent.yaml; "
                "systemctl start reckon-agent")
    await_ready(server, web=machine.name, db=machine.name, bare=machine.name, queue=machine.name)
    assert pods(server) == before
    server.wait("kubectl get events | grep 'ProviderIDNotApplied.*another ID'")


def pods_move_at_a_shutdown(server, machine, other):
    """The old pod of web is held while it stops, and db has a higher priority."""
    machine.run("touch /var/log/hold; mkfifo /var/log/stops")
    stops = os.open(machine.path("/var/log/stops"), os.O_RDWR | os.O_NONBLOCK)
    os.write(stops, b"start\n")  # The first read must find something.
    begin_shutdown(machine)
    await_ready(server, web=other.name)
    assert "deletionTimestamp" in get(server, "pod db-0")["metadata"]
    assert b"db" not in os.read(stops, 4096)
    machine.run("rm /var/log/hold; systemctl stop reckon-agent")
    assert os.read(stops, 4096).split()[-1] == b"db"
    os.close(stops)
    await_ready(server, web=other.name, db=other.name)
    assert sorted(pods(server).values()) == [
        ("bare", machine.name), ("db", other.name), ("queue", machine.name), ("web", other.name)]


def a_new_machine_gets_the_name_of_a_deleted_node(server, dead, alive, new):
    prepare(server, new)
    new.run("hostname %s" % dead.name)
    refusal = new.attempt("reckon agent --config /etc/reckon/agent.yaml").stdout
    assert "already exists" in refusal, refusal
    server.wait("kubectl get node %s -o yaml | grep NodeStatusUnknown" % dead.name)
    server.run(DELETE_NODES)
    assert len(get(server, "nodes")["items"]) == 2
    server.run(DELETE_NODES.replace("10 minutes ago", "1 minute"))
    assert [one["metadata"]["name"] for one in get(server, "nodes")["items"]] == [alive.name]
    new.run("ID=cloud:///zone/new\n" + USER_DATA)
    await_node(server, dead.name, "cloud:///zone/new")


def main():
    hosts.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-docs-") as folder, \
            hosts.Network(sys.argv[1], folder) as network:
        server, first, second, third = (network.add() for _ in range(4))
        server.run("reckon init --disable-agent --journal-size 16; mkdir -p .kube; "
                   "reckon kubeconfig >.kube/reckon")
        server.run(CREATE_TOKEN)
        boot(server, first)
        server.path("/root/objects").write_text("\n".join(map(json.dumps, OBJECTS)))
        server.run("kubectl create -f objects")
        await_ready(server, web=first.name, db=first.name, bare=first.name, queue=first.name)
        a_single_machine_keeps_its_pods(server, first)
        boot(server, second)
        pods_move_at_a_shutdown(server, first, second)
        a_new_machine_gets_the_name_of_a_deleted_node(server, first, second, third)


if __name__ == "__main__":
    main()
