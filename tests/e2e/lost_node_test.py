#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A node that is lost, silent or dead: its pods are replaced on the other one, and gone when it
comes back.

    lost_node_test.py RECKON

Exits 77 (ctest: skipped) where something is missing.
"""

import contextlib
import os
import signal
import sys
import tempfile

from tests.e2e import machine, traces

NAME = "deployment/httpd-deploy1"


def on(here, node):
    return [pod for pod in here.pods() if pod["spec"].get("nodeName") == node]


def ready_on(here, node):
    return [pod for pod in on(here, node)
            if any(one["ready"] for one in pod["status"].get("containerStatuses", []))]


def survives_a_node(here):
    """The agent of a node stands still: its pods are replaced on the other one."""
    here.k("apply", "-f", machine.MANIFEST, expect="created")
    # Its pods leave a node that is gone at once, not after Kubernetes' five minutes.
    here.k("patch", NAME, "-p", '{"spec":{"template":{"spec":{"tolerations":[{"key":'
           '"node.kubernetes.io/unreachable","operator":"Exists","effect":"NoExecute",'
           '"tolerationSeconds":0}]}}}}', expect="patched")
    here.k("rollout", "status", NAME, expect="successfully rolled out")
    here.until(lambda: len(here.pods()) == 3, "3 pods are left")
    if not on(here, "node1") or not on(here, "node2"):
        raise SystemExit("all pods are on one node")
    victim = here.agent(2)
    os.kill(victim, signal.SIGSTOP)
    try:
        here.k("wait", "--for=condition=Ready=Unknown", "node/node2",
               "--timeout=%ds" % machine.TIMEOUT_S, expect="condition met")
        here.k("get", "nodes", expect=r"node1 +Ready .*node2 +NotReady")
        here.until(lambda: len(ready_on(here, "node1")) == len(here.pods()) == 3,
                   "the pods are ready on the other node")
        here.k("rollout", "status", NAME, expect="successfully rolled out")
        here.expect_pages("v1")
        here.await_output("get", "events", expect="TaintManagerEviction")
    finally:
        os.kill(victim, signal.SIGCONT)
    here.until(lambda: len(here.get("pods", "-l", "app=httpd")) == 3,
               "the node has come back and ended the pods that were replaced")
    here.k("wait", "--for=condition=Ready", "node/node2", "--timeout=%ds" % machine.TIMEOUT_S,
           expect="condition met")


def namespace(process):
    return traces.link("/proc/%d/ns/net" % process)


def all_of(here, agent, space):
    """What runs on a node: its agent, whatever stands in its folder or in its network, and the
    pods, each in a network of its own, with their keepers."""
    data = os.path.join(here.data, "node2").encode()
    found, parents = {agent}, {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        process = int(name)
        stat = traces.read("/proc/%s/stat" % name).rpartition(b")")[2].split()
        parents[process] = int(stat[1]) if stat else 0
        if namespace(process) == space or data in traces.read("/proc/%s/cmdline" % name):
            found.add(process)
    while True:
        more = {one for one, parent in parents.items() if parent in found} - found
        if not more:
            return found
        found |= more


def slots(here):
    """Who stands for which pod: names and addresses of those that are not being deleted."""
    pods = here.pods()
    return ({pod["metadata"]["name"] for pod in pods},
            {pod["status"].get("podIP") for pod in pods})


def survives_a_killed_node(here):
    """All that runs on a node ends at once, as when its power fails, and nobody starts it again for
    a while: its pods are replaced. When it is back nothing is there twice."""
    here.until(lambda: len(on(here, "node2")) == 0, "nothing is left on the node")
    here.expect_nodes()  # The taint is removed after the node becomes ready.
    here.k("rollout", "restart", NAME, expect="restarted")
    here.k("rollout", "status", NAME, expect="successfully rolled out")
    here.until(lambda: len(here.get("pods", "-l", "app=httpd")) == 3 and on(here, "node2"),
               "3 pods are left, on both nodes")
    agent = here.agent(2)
    lost = {pod["metadata"]["uid"] for pod in on(here, "node2")}
    os.kill(here.up.pid, signal.SIGSTOP)  # Who would start the agent again.
    try:
        ended = all_of(here, agent, namespace(agent))
        for process in ended:
            with contextlib.suppress(ProcessLookupError):  # It went with its namespace's first.
                os.kill(process, signal.SIGKILL)
        print("killed %d processes" % len(ended), flush=True)
        here.k("wait", "--for=condition=Ready=Unknown", "node/node2",
               "--timeout=%ds" % machine.TIMEOUT_S, expect="condition met")
        here.until(lambda: len(ready_on(here, "node1")) == len(here.pods()) == 3,
                   "the pods are ready on the other node")
        here.k("rollout", "status", NAME, expect="successfully rolled out")
        here.expect_pages("v1")
        before = slots(here)
    finally:
        os.kill(here.up.pid, signal.SIGCONT)
    here.k("wait", "--for=condition=Ready", "node/node2", "--timeout=%ds" % machine.TIMEOUT_S,
           expect="condition met")
    here.until(lambda: len(here.get("pods", "-l", "app=httpd")) == 3,
               "the pods that were replaced are gone")
    if slots(here) != before or len(before[1]) != 3:
        raise SystemExit("the return of the node changed who serves: %s, %s" % (
            before, slots(here)))
    here.until(lambda: not [one for one in traces.processes(os.path.join(here.data, "node2"))
                            if any(uid in one for uid in lost)],
               "nothing on the node belongs to the pods that were lost")
    here.expect_pages("v1")


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-lost-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1,
                            registry=int(machine.image()[1])) as here:
        here.kubectl = kubectls[-1]
        here.expect_nodes()
        survives_a_node(here)
        survives_a_killed_node(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
