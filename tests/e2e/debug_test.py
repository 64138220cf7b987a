#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Containers that see each other's processes: `kubectl debug` looks into a running pod, and a pod
with shareProcessNamespace has one first process for all.

    debug_test.py RECKON

One server, one node and real containers, in a network namespace of its own. Needs root and a
kubectl that knows ephemeral containers (1.23); exits 77 (ctest: skipped) without.
"""

import json
import sys
import tempfile

from tests.e2e import machine

PORT = 5000  # Of the registry, inside that namespace.
IMAGE = "127.0.0.1:%d/httpd:1" % PORT
KUBECTL_MIN = [1, 23]


def ephemeral(here):
    """What the node says of the ephemeral container."""
    statuses = here.get("pod", "p")["status"].get("ephemeralContainerStatuses", [{}])
    return statuses[0].get("state", {})


def look_into_a_pod(here):
    here.k("run", "p", "--image", IMAGE, expect="created")
    here.k("wait", "--for=condition=Ready", "pod/p", "--timeout=%ds" % machine.TIMEOUT_S)
    here.k("debug", "p", "--image", IMAGE, "--target", "p", "-c", "look", "--",
           "/bin/busybox", "ps")
    here.until(lambda: "terminated" in ephemeral(here), "the ephemeral container has ended")
    here.k("logs", "p", "-c", "look", expect="httpd -f.*busybox ps")
    here.k("get", "pod", "p", expect=r"1/1 +Running +0 ")
    here.k("delete", "pod", "p", "--grace-period=1", expect="deleted")


def share_processes(here):
    """The pod stays until the cluster ends, which has to leave nothing of it."""
    sleep = {"name": "look", "image": IMAGE, "command": ["/bin/busybox", "sleep", "100000"]}
    spec = {"shareProcessNamespace": True, "containers": [{"name": "s", "image": IMAGE}, sleep]}
    here.k("run", "s", "--image", IMAGE, "--overrides", json.dumps({"spec": spec}),
           expect="created")
    here.k("wait", "--for=condition=Ready", "pod/s", "--timeout=%ds" % machine.TIMEOUT_S)
    here.await_output("exec", "s", "-c", "look", "--", "/bin/busybox", "ps",
                      expect=r" 1 65535 +/pause\n.* httpd -f.* sleep 100000")


def main():
    machine.enter()
    kubectls = [one for one in machine.kubectls() if machine.version(one) >= KUBECTL_MIN]
    if not kubectls:
        print("no kubectl that knows ephemeral containers is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-debug-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=1, registry=PORT) as here:
        here.kubectl = kubectls[-1]
        look_into_a_pod(here)
        share_processes(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
