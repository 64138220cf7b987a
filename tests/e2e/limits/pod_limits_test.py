#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The limits of docs/reference/limits.md that a node applies to one pod. At a limit, the pod runs.
Ten times past it, a Warning event names the limit, and the node still starts other pods.

    pod_limits_test.py RECKON [WORD]

WORD selects the cases whose name contains it.
"""

import json
import pathlib
import subprocess
import sys
import tempfile

from tests.e2e import machine
from tests.e2e.limits.memory_cap import cap
from tests.e2e.node_limits_test import create, expect_warning
from tests.support import selection

KEYS = 512  # The number of keys in the ConfigMap "keys".


def mounted(count=1, **source):
    return ({"volumes": [{"name": "v", **source}]},
            {"volumeMounts": [{"name": "v", "mountPath": "/m/%d" % i} for i in range(count)]})


# Each case returns fields of the pod's spec and of its container.

def volumes(count):
    return ({"volumes": [{"name": "v%d" % i, "emptyDir": {}} for i in range(count)]},
            {"volumeMounts": [{"name": "v%d" % i, "mountPath": "/v%d" % i} for i in range(count)]})


def mounts(count):
    return mounted(count, emptyDir={})


def variables(count):
    """The Service "kubernetes" adds a few, so one ConfigMap's worth is left free."""
    return {}, {"envFrom": [{"prefix": "p%d" % i, "configMapRef": {"name": "keys"}}
                            for i in range(count // KEYS - 1)]}


def groups(count):
    return {"securityContext": {"supplementalGroups": list(range(1, count + 1))}}, {}


def ports(count):
    return {}, {"ports": [{"containerPort": 80, "hostPort": 20000 + count + i}
                          for i in range(count)]}


CASES = [(volumes, 1024), (mounts, 1024), (variables, 32768), (groups, 1024), (ports, 1024)]


def pod(name, spec, container):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "restartPolicy": "Never", "automountServiceAccountToken": False, **spec,
        "containers": [{"name": "a", "image": machine.image()[0] + ":1",
                        "command": ["/bin/busybox", "true"], **container}]}}


def large_volume(here):
    """The sources and files of a volume have no limit. Each file takes a page of a tmpfs, and an
    update needs room for both versions."""
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "large"},
              "stringData": {"k%d" % i: "old" for i in range(5000)}}
    items = [{"path": "f%d" % i, "fieldRef": {"fieldPath": "metadata.name"}} for i in range(200)]
    spec, container = mounted(projected={"sources": [
        {"secret": {"name": "large"}}, *({"downwardAPI": {"items": [one]}} for one in items)]})
    create(here, secret, pod("large", {**spec, "terminationGracePeriodSeconds": 1},
                             {**container, "command": ["/bin/busybox", "sleep", "3600"]}))
    read = ("exec", "large", "--", "sh", "-c", "echo $(cat /m/0/k4999) $(ls /m/0 | wc -l)")
    here.await_output(*read, expect="^old 5200$")
    here.k("patch", "secret", "large", "-p", '{"data":{"k0":null},"stringData":{"k4999":"new"}}')
    here.await_output(*read, expect="^new 5199$")
    here.k("delete", "pod", "large")


def tracked_pods(here):
    """The node rejects these pods for their sysctl, so it tracks them without starting them."""
    def bound(name):
        return pod(name, {"nodeName": "node1", "securityContext": {
            "sysctls": [{"name": "kernel.msgmax", "value": "1"}]}}, {})

    path = pathlib.Path(here.folder, "pods.json")
    # The last pods come late, so that the node has released those of the other cases.
    for numbers in (range(4080), range(4080, 4096)):
        path.write_text("\n".join(json.dumps(bound("p%d" % i)) for i in numbers))
        subprocess.run([here.reckon, "apply", "--kubeconfig", here.config, "-f", path], check=True,
                       stdout=subprocess.DEVNULL, timeout=machine.TIMEOUT_S)
        here.until(lambda: '"items":[]' in here.k(
            "get", "--raw", "/api/v1/pods?limit=1&fieldSelector=status.phase!=Failed", tells=False),
            "the node has reported on all pods")
    create(here, bound("one-more"))
    expect_warning(here, "one-more", "4096 pods")


def run(here, words):
    others = [large_volume, tracked_pods]
    chosen = selection.chosen([*(case for case, _ in CASES), *others], words)
    create(here, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "keys"},
                  "data": {"k%d" % i: "" for i in range(KEYS)}})
    for case, limit in CASES:
        name = case.__name__
        if case in chosen:
            create(here, pod(name + "-past", *case(10 * limit)))
            expect_warning(here, name + "-past", " %d" % limit)
            here.k("delete", "pod", name + "-past")
            create(here, pod(name, *case(limit)))
            here.until(lambda name=name: "Completed" in here.k("get", "pod", name, tells=False),
                       "the pod at the limit of %s has run" % name)
            here.k("delete", "pod", name)
    for case in others:
        if case in chosen:
            case(here)


if __name__ == "__main__":
    machine.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-limits-") as work, machine.Machine(
            sys.argv[1], work, servers=1, nodes=1, registry=int(machine.image()[1])) as cluster:
        cluster.kubectl = machine.kubectls()[-1]
        cluster.expect_nodes()
        cap(cluster.agent(1))
        run(cluster, sys.argv[2:])
