#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A server and an agent on one machine: the agent follows the server from a loopback address to
the package's settings, doctor tests the pod network, and a node shutdown stops pods in order.

    packaged_test.py RECKON

Exits 77 (ctest: skipped) if a prerequisite is missing.
"""

import json
import os
import pathlib
import signal
import stat
import subprocess
import sys
import tempfile

from tests.e2e import machine
from tests.e2e.host import workload
from tests.support import daemon
from tests.support.polling import wait_for

ADDRESS = "10.213.0.1"
POD_CHECKS = ("pod to pod", "pod to svc", "pod to API", "pod DNS")


def run(*words, **options):
    return subprocess.run(words, **{"check": True, "text": True, "stdout": subprocess.PIPE,
                                    "timeout": machine.TIMEOUT_S, **options}).stdout


class Host:
    """The daemons with the package's configuration files, and data in the current directory."""

    def __init__(self, reckon):
        self.reckon, self.daemons = reckon, {}
        self.agent_flags = ["--name", "n1", "--token-file", "token", "--log-links",
                            os.path.abspath("log"), "--cgroup-parent", pathlib.Path.cwd().name]

    def start(self, name, *flags):
        config = "%s/packaging/%s.yaml" % (machine.TOP, name)
        self.daemons[name] = daemon.start(
            [self.reckon, name, "--config", config, "--data", name, *flags],
            ready=daemon.SERVER if name == "server" else daemon.AGENT)

    def stop(self, name):
        process = self.daemons.pop(name, None)
        if process is not None:
            process.terminate()
            assert process.wait(timeout=machine.TIMEOUT_S) == 0

    def write_kubeconfig(self):
        with open("kubeconfig", "w", encoding="utf-8") as file:
            os.chmod("kubeconfig", 0o644)
            run(self.reckon, "kubeconfig", "--data", "server", stdout=file)
        assert stat.S_IMODE(os.stat("kubeconfig").st_mode) == 0o600

    def doctor(self, data="."):
        lines = run(self.reckon, "doctor", "--json", "--data", data, check=False)
        print(lines)
        return {one["name"]: one for one in map(json.loads, lines.splitlines())}


def kubectl(*words, **options):
    return run(machine.kubectls()[-1], "--kubeconfig", "kubeconfig", *words, **options)


def field(name, path):
    return kubectl("get", name, "-o", "jsonpath={%s}" % path)


def check_loopback(host):
    host.start("server", "--api", "127.0.0.1:0")
    host.write_kubeconfig()
    pathlib.Path("token").write_text(run(host.reckon, "token", "create", "--data", "server"))
    host.start("agent", *host.agent_flags)
    kubectl("wait", "--for=condition=Ready", "node/n1")
    found = host.doctor()
    assert found["API endpoints"]["state"] == "warning"
    assert found["ports"]["state"] == "fine"
    assert found["pod network"]["text"].startswith("untested: this node runs no pod")


def check_new_address(host):
    """The running agent finds a server that has left its only known address."""
    host.stop("server")
    host.start("server", "--api", ADDRESS + ":6444")
    host.write_kubeconfig()
    run(host.reckon, "image", "import", workload.write_image("."), "--data", "agent")
    kubectl("apply", "-f", "-", input=workload.manifest(os.path.abspath("shared")))
    kubectl("wait", "--for=condition=Ready", "pod", "--all", "--timeout=%ds" % machine.TIMEOUT_S)
    assert ADDRESS + ":6444" in pathlib.Path("agent/api-servers").read_text()


def check_defaults(host):
    host.stop("agent")
    host.stop("server")
    host.start("server")
    host.write_kubeconfig()
    host.start("agent", *host.agent_flags)
    assert "https://%s:6443" % ADDRESS in pathlib.Path("kubeconfig").read_text()
    wait_for("InternalIP", lambda: field("node/n1", ".status.addresses[0].address") == ADDRESS,
             retry_on=())
    wait_for("ingress",
             lambda: field("service/web", ".status.loadBalancer.ingress[0].ip") == ADDRESS,
             retry_on=())
    wait_for("doctor's checks",
             lambda: all(one["state"] == "fine" and not one["text"].startswith("untested")
                         for one in map(host.doctor("agent").get, POD_CHECKS)),
             retry_on=())
    assert host.doctor()["API endpoints"]["state"] == "fine"
    assert not os.path.exists("shared/events"), "restarting the agent stopped a pod"


def check_broken_network(host):
    """The first pod by name is the one that doctor connects from."""
    inside = ["nsenter", "--net=agent/netns/" + field("pod/high", ".metadata.uid")]
    run(*inside, "ip", "rule", "add", "prohibit", "priority", "10")
    found = host.doctor("agent")
    assert [found[name]["state"] for name in ("pod to pod", "pod to API", "pod DNS")] == [
        "trouble"] * 3
    run(*inside, "ip", "rule", "delete", "priority", "10")


def check_shutdown(host):
    host.daemons["agent"].send_signal(signal.SIGUSR1)
    host.stop("agent")
    workload.check_events(pathlib.Path("shared/events").read_text())
    assert field("node/n1", '.status.conditions[?(@.type=="Ready")].status') == "False"
    assert field("pod/once", ".status.phase") == "Failed"
    assert field("pod/once", ".status.reason") == "Terminated"
    assert field("pod/stubborn", ".status.containerStatuses[0].state.terminated.exitCode") == "137"
    host.start("agent", *host.agent_flags)
    kubectl("wait", "--for=condition=Ready", "node/n1", "pod/high", "pod/low", "pod/stubborn",
            "--timeout=%ds" % machine.TIMEOUT_S)


def main():
    machine.enter()
    if not machine.kubectls():
        print("no kubectl is installed")
        return 77
    for words in ("link add lan type bridge", "link set lan up",
                  "address add %s/24 dev lan" % ADDRESS, "route add default via 10.213.0.254"):
        run("ip", *words.split())
    reckon = os.path.realpath(sys.argv[1])
    with tempfile.TemporaryDirectory(prefix="reckon-packaged-") as folder:
        os.chdir(folder)
        host = Host(reckon)
        try:
            for check in (check_loopback, check_new_address, check_defaults, check_broken_network,
                          check_shutdown):
                check(host)
        finally:
            for process in host.daemons.values():
                process.kill()
                process.wait()
            run(reckon, "agent", "--data", "agent", *host.agent_flags, "--down", check=False)
    return 0


if __name__ == "__main__":
    sys.exit(main())
