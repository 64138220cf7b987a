#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A server and an agent, run as their systemd units run them. Log shippers can find pod logs, pods
outlive the agent, and `reckon agent --down` leaves only the data.

    node_test.py RECKON

Exits 77 (ctest: skipped) if a prerequisite is missing.
"""

import glob
import os
import subprocess
import sys
import tempfile

from tests.e2e import machine, traces
from tests.support import daemon
from tests.support.polling import wait_for

ADDRESS = "10.213.0.1"
SLEEP = "sleep 3617"  # No pod of another test runs this command.


class Node:
    """A machine with one server and one node. The node's data directory is a relative path."""

    def __init__(self, reckon, folder):
        self.reckon, self.folder, self.agent = os.path.realpath(reckon), folder, None
        self.flags = ["--data", "node", "--name", "n1", "--address", ADDRESS, "--log-links",
                      folder + "/log", "--cgroup-parent", "reckon-" + os.path.basename(folder)]
        self.server = self.begin("server", "--data", "server", "--listen", ADDRESS + ":7420",
                                 "--api", ADDRESS + ":6443", until=daemon.SERVER)

    def begin(self, *words, until):
        return daemon.start([self.reckon, *words], "%s/%s.log" % (self.folder, words[0]), until,
                            cwd=self.folder)

    def run(self, *words, code=0):
        done = subprocess.run([self.reckon, *words], cwd=self.folder, capture_output=True,
                              text=True, check=False, timeout=machine.TIMEOUT_S)
        if done.returncode != code:
            raise SystemExit("reckon %s: exit code %d\n%s%s" % (
                " ".join(words), done.returncode, done.stdout, done.stderr))
        return done.stdout + done.stderr

    def join(self):
        token = self.run("token", "create", "--data", "server").strip()
        self.agent = self.begin("agent", *self.flags, "--join", token, until=daemon.AGENT)

    @staticmethod
    def end(process):
        if process is not None and process.poll() is None:
            process.terminate()
            process.wait(timeout=machine.TIMEOUT_S)


def check(node, kubectl, image):
    """Follow one pod from its start until the node is torn down."""
    config = node.folder + "/kubeconfig"
    with open(config, "w", encoding="utf-8") as file:
        file.write(node.run("kubeconfig", "--data", "server", "--api", ADDRESS + ":6443"))
    before = traces.network()
    node.join()
    subprocess.run([kubectl, "--kubeconfig", config, "run", "web", "--image", image, "--", "sh",
                    "-c", "echo hello; exec " + SLEEP], check=True, timeout=machine.TIMEOUT_S)
    subprocess.run([kubectl, "--kubeconfig", config, "wait", "--for=condition=Ready", "pod/web",
                    "--timeout=%ds" % machine.TIMEOUT_S], check=True)
    for form in ("/log/containers/web_default_web-*.log", "/log/pods/default_web_*/web/0.log"):
        path, = wait_for(form + " exists", lambda: glob.glob(node.folder + form), retry_on=())
        wait_for(path + " has the pod's output", lambda: b" stdout F hello\n" in traces.read(path),
                 retry_on=())
    if "stop it first" not in node.run("agent", *node.flags, "--down", code=1):
        raise SystemExit("a node that runs was removed")
    node.end(node.agent)
    if not any(traces.processes(SLEEP)):
        raise SystemExit("the pod ended with its agent")
    node.run("agent", *node.flags, "--down")
    node.run("agent", *node.flags, "--down")  # A second teardown also succeeds.
    data = node.folder + "/node"
    left = [*traces.processes(data), *traces.mounts(data),
            *traces.cgroups(os.path.basename(node.folder)),
            *glob.glob(node.folder + "/log/containers/*"), *glob.glob(node.folder + "/log/pods")]
    now = traces.network()
    # ip_forward stays enabled, because other programs may now rely on it.
    if left or now[:-1] != before[:-1]:
        raise SystemExit("left behind:\n%s\nnetwork before:\n%s\nnow:\n%s" % (
            "\n".join(left), "\n".join(before), "\n".join(now)))


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("no kubectl is installed")
        return 77
    for words in (["link", "add", "lan", "type", "bridge"], ["link", "set", "lan", "up"],
                  ["address", "add", ADDRESS + "/24", "dev", "lan"],
                  ["route", "add", "default", "via", "10.213.0.254"]):
        subprocess.run(["ip", *words], check=True)
    with tempfile.TemporaryDirectory(prefix="reckon-node-") as folder:
        here = machine.Machine(sys.argv[1], folder, registry=int(machine.image()[1]))
        here.text = "server1: the API is at https://127.0.0.1:"
        node = None
        try:
            subprocess.run([os.path.join(machine.TOP, "tools/sample_images.py"), folder,
                            here.start_registry()], check=True, timeout=machine.TIMEOUT_S)
            node = Node(sys.argv[1], folder)
            check(node, kubectls[-1], machine.image()[0] + ":1")
        finally:
            here.stop_registry()
            if node is not None:
                node.end(node.agent)
                node.end(node.server)
    return 0


if __name__ == "__main__":
    sys.exit(main())
