#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Upgrades a cluster with containers: tests/upgrade/nodes.py OLD NEW

The server is upgraded first, then the agents. In between, an old agent restarts against the new
server and must set up routes to the other node's pods. No container may restart.
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from tests.e2e import machine

EARLY_S = 10  # Under `reckon up`, a node shuts down if its first agent exits within this time.


class Upgraded(machine.Machine):
    """A cluster whose log starts with the old version's entries, some of which lack provenance."""

    def check_logs(self):
        self.run("log", "verify", "--offline", "--data", self.server(1))


def containers(here):
    """Return the ID and restart count of every container."""
    return sorted((status["containerID"], status["restartCount"]) for pod in here.pods()
                  for status in pod["status"].get("containerStatuses", []))


def install(program, path):
    """Replace the binary by renaming, as dpkg does, so that running processes keep the old file."""
    shutil.copy(program, path + ".new")
    os.rename(path + ".new", path)


def restart(here, command, name):
    """Stop a server or agent, so that `reckon up` restarts it with the installed binary."""
    before = here.processes(command, name)
    for process in before:
        os.kill(process, signal.SIGTERM if command == "server" else signal.SIGKILL)
    here.until(lambda: here.processes(command, name) and
               not set(here.processes(command, name)) & set(before), "%s is back" % name)


def routes(here, number):
    """Return the kernel routes of one node."""
    done = subprocess.run(["nsenter", "--net=/proc/%d/ns/net" % here.agent(number), "ip", "route"],
                          capture_output=True, text=True, check=True, timeout=machine.TIMEOUT_S)
    return done.stdout


def forget(here, number, network):
    subprocess.run(["nsenter", "--net=/proc/%d/ns/net" % here.agent(number), "ip", "route", "del",
                    network], check=True, timeout=machine.TIMEOUT_S)


def upgrade(here, old, new, path):
    here.kubectl = machine.kubectls()[-1]
    here.expect_nodes()
    settled = time.monotonic() + EARLY_S
    here.k("apply", "-f", machine.MANIFEST)
    here.k("rollout", "status", "deployment", "--timeout=%ds" % machine.TIMEOUT_S)
    before = containers(here)
    network = {node["metadata"]["name"]: node["spec"]["podCIDR"] for node in here.get("nodes")}
    here.until(lambda: network["node2"] in routes(here, 1), "node1 knows the way to node2")
    here.until(lambda: time.monotonic() > settled, "the nodes have settled")

    install(new, path)
    restart(here, "server", "server1")
    here.until(lambda: here.applied(1) > 0, "the server answers")
    install(old, path)
    forget(here, 1, network["node2"])
    restart(here, "agent", "node1")
    here.until(lambda: network["node2"] in routes(here, 1), "the old agent finds the way again")
    print("an agent of the old version works with the new server", flush=True)

    install(new, path)
    for number in (1, 2):
        agent = here.agent(number)
        restart(here, "agent", "node%d" % number)
        here.await_new_agent(number, agent)
    here.expect_nodes()
    here.expect_pages("v1")
    if containers(here) != before:
        raise SystemExit("containers were restarted:\n%s\n%s" % (before, containers(here)))
    print("%d containers run on as they were" % len(before), flush=True)


def main():
    machine.enter()
    old, new = map(os.path.realpath, sys.argv[1:3])
    folder = tempfile.mkdtemp(prefix="reckon-upgrade-")
    path = os.path.join(folder, "reckon")
    install(old, path)
    port = int(machine.image()[1])
    with Upgraded(path, folder, servers=1, nodes=2, registry=port) as here:
        upgrade(here, old, new, path)
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
