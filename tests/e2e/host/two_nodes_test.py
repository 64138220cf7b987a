# SPDX-License-Identifier: Apache-2.0
"""An agent that knows one of three servers learns the others, and doctor tests the path between
the pods of two nodes.
"""

import json
import os
import pathlib
import signal
import subprocess

from tests.e2e import machine
from tests.e2e.host import workload
from tests.profile import production


def check_learning(here):
    known = pathlib.Path(here.data, "node1", "api-servers")
    agent = here.agent(1)
    os.kill(agent, signal.SIGSTOP)
    known.write_text(here.api(2) + "\n")
    os.kill(agent, signal.SIGKILL)
    here.until(lambda: set(known.read_text().split()) == {here.api(i) for i in (1, 2, 3)},
               "the agent has saved all addresses")


def on_node(here, number, *words):
    return subprocess.run(["nsenter", "--all", "--target", str(here.agent(number)), *words],
                          stdout=subprocess.PIPE, text=True, check=False).stdout


def across_nodes(here):
    lines = on_node(here, 1, here.reckon, "doctor", "--json", "--data", here.data + "/node1")
    found = {one["name"]: one for one in map(json.loads, lines.splitlines())}["pod to nodes"]
    print(found)
    return "%(state)s: %(text)s" % found


@production.without("network-policies", "doctor skips namespaces that have a NetworkPolicy")
def check_doctor(here):
    image = {"image": machine.image()[0] + ":1"}
    manifest = pathlib.Path(here.folder, "pods.json")
    manifest.write_text(workload.as_list(
        workload.pod("near", container=image, nodeName="node1"),
        workload.pod("far", container=image, nodeName="node2"), workload.service("far", "far")))
    here.k("apply", "-f", str(manifest))
    here.k("wait", "--for=condition=Ready", "pod", "--all", "--timeout=%ds" % machine.TIMEOUT_S)
    here.until(lambda: "Service" not in across_nodes(here), "the Service has an endpoint")
    assert across_nodes(here) == "fine: pod near reaches pods on 1 other node"
    far = here.get("pod", "far")
    on_node(here, 2, "nsenter", "--net=%s/node2/netns/%s" % (here.data, far["metadata"]["uid"]),
            "ip", "link", "set", "eth0", "down")
    assert across_nodes(here).startswith(
        "trouble: pod near cannot reach the pod %s on node node2" % far["status"]["podIP"])


def run(here):
    check_learning(here)
    check_doctor(here)
