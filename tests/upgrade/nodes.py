#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Upgrades a cluster with containers: tests/upgrade/nodes.py OLD NEW

The server is upgraded first, then the agents. In between, an old agent restarts against the new
server and must set up routes to the other node's pods. No container may restart. Finally one agent
is downgraded. Cluster DNS must answer throughout.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from tests.e2e import machine

EARLY_S = 10  # Under `reckon up`, a node shuts down if its first agent exits within this time.

# Queries until its input ends, and fails on a refusal or a wrong answer. An old agent answers in
# its own process, so each of the two that are killed may take one query with it.
ASK_ALWAYS = r"""
import select, socket, sys
client = socket.socket(type=socket.SOCK_DGRAM)
client.connect(("10.96.0.10", 53))
answered = lost = 0
while not select.select([0], [], [], 0.01)[0]:
    client.send(b"id\1\0\0\1\0\0\0\0\0\0\2ns\3dns\7cluster\5local\0\0\1\0\1")
    if select.select([client], [], [], 30)[0]:
        assert socket.inet_aton("10.96.0.10") in client.recv(512)
        answered += 1
    else:
        lost += 1
print(answered, "queries were answered, and", lost, "lost")
sys.exit(answered == 0 or lost > 2)
"""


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


@contextlib.contextmanager
def dns_answers(here):
    with subprocess.Popen(["nsenter", "--net=/proc/%d/ns/net" % here.agent(1), sys.executable,
                           "-c", ASK_ALWAYS], stdin=subprocess.PIPE) as client:
        yield
    if client.returncode != 0:
        raise SystemExit("cluster DNS has failed")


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
    with dns_answers(here):
        replace_binaries(here, old, new, path, network)
        here.expect_nodes()
        here.expect_pages("v1")
    if containers(here) != before:
        raise SystemExit("containers were restarted:\n%s\n%s" % (before, containers(here)))
    print("%d containers run on as they were" % len(before), flush=True)


def replace_binaries(here, old, new, path, network):
    install(new, path)
    restart(here, "server", "server1")
    here.until(lambda: here.applied(1) > 0, "the server answers")
    install(old, path)
    forget(here, 1, network["node2"])
    restart(here, "agent", "node1")
    here.until(lambda: network["node2"] in routes(here, 1), "the old agent finds the way again")
    print("an agent of the old version works with the new server", flush=True)

    for program, number in ((new, 1), (new, 2), (old, 1)):
        install(program, path)
        agent = here.agent(number)
        restart(here, "agent", "node%d" % number)
        here.await_new_agent(number, agent)
    install(new, path)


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
