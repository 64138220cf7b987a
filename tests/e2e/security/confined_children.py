# SPDX-License-Identifier: Apache-2.0
"""The long-lived children of node1's agent: what /proc shows about them, and that killing them
harms no pod. tests/e2e/names_test.py runs this.
"""

import contextlib
import json
import os
import re
import signal
import subprocess
import sys

from tests.e2e import machine, traces

NAMES = ("reckon-resolver", "reckon-probes", "reckon-health")
SKIPPED = "reckon.dev/skipped-confinement"

# Kills a process, waits for its exit, and sends one query without retry.
KILL_AND_ASK = r"""
import os, select, signal, socket, sys
child = os.pidfd_open(int(sys.argv[1]))
signal.pidfd_send_signal(child, signal.SIGKILL)
select.select([child], [], [])
client = socket.socket(type=socket.SOCK_DGRAM)
client.sendto(b"id\1\0\0\1\0\0\0\0\0\0\3web\7default\3svc\7cluster\5local\0\0\1\0\1",
              (sys.argv[2], 53))
sys.exit(socket.inet_aton(sys.argv[3]) not in client.recv(512))
"""


def await_child(here, name, former=None):
    """Wait until the agent has a confined child of that name, other than `former`."""
    agent, found = here.agent(1), []

    def look():
        children = traces.read("/proc/%d/task/%d/children" % (agent, agent)).split()
        found[:] = [pid for pid in map(int, children) if pid != former and re.search(
            rb"(?s)^Name:\t%s\n.*Seccomp:\t2" % name.encode(), status_of(pid))]
        return found and b"Uid:\t65534" in status_of(found[0])

    here.until(look, "%s runs" % name)
    return found[0]


def status_of(pid):
    return traces.read("/proc/%d/status" % pid)


def inspect(here, pid):
    status = status_of(pid).decode()
    for line in ("CapPrm:\t0000000000000000", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1"):
        assert line in status, status
    files = {os.path.join(folder, name).partition("/root")[2]
             for folder, _, names in os.walk("/proc/%d/root/" % pid) for name in names}
    assert files <= {"/etc/hosts", "/etc/resolv.conf", "/etc/host.conf", "/etc/gai.conf"}, files
    for number in set(os.listdir("/proc/%d/fd" % pid)) - {"2"}:
        assert here.data not in traces.link("/proc/%d/fd/%s" % (pid, number)), number


def metric(here, path, pattern):
    text = here.k("get", "--raw", "/api/v1/nodes/node1/proxy/" + path, tells=False)
    return sum(int(line.split()[-1]) for line in text.splitlines() if re.match(pattern, line))


def probe_count(here, result):
    return metric(here, "metrics/probes", r'prober_probe_total(?=.*"Liveness").*"%s"' % result)


def start_probed_pod(here, image):
    """A single failure of its liveness probe would restart it."""
    probe = {"httpGet": {"port": 80}, "periodSeconds": 1, "timeoutSeconds": 60}
    container = {"name": "probed", "startupProbe": {**probe, "failureThreshold": 600},
                 "livenessProbe": {**probe, "failureThreshold": 1}}
    here.k("run", "probed", "--image", image, "--override-type=strategic", "--overrides",
           json.dumps({"spec": {"nodeName": "node1", "containers": [container]}}))
    here.k("wait", "--for=condition=Ready", "pod/probed", "--timeout=%ds" % machine.TIMEOUT_S)


def check(here, image, server, web):
    """`web` is the address of the Service default/web."""
    start_probed_pod(here, image)
    here.until(lambda: metric(here, "metrics", "coredns_dns_requests_total"), "queries are counted")
    for name in NAMES:
        pid = await_child(here, name)
        inspect(here, pid)
        subprocess.run(["nsenter", "--net", "--target", str(here.agent(1)), sys.executable, "-c",
                        KILL_AND_ASK, str(pid), server, web], check=True, timeout=machine.TIMEOUT_S)
        await_child(here, name, former=pid)
    # A stopped child keeps the probes that it is sent, and they are lost with it.
    pid = await_child(here, "reckon-probes")
    os.kill(pid, signal.SIGSTOP)
    here.until(lambda: all(any(event["reason"] == "ChildProcessFailed" and name in event["message"]
                               for event in here.get("events")) for name in NAMES),
               "each failure has an event")
    with contextlib.suppress(ProcessLookupError):  # The agent may have given up on it.
        os.kill(pid, signal.SIGKILL)
    before = probe_count(here, "successful")
    here.until(lambda: probe_count(here, "successful") > before + 1, "probes succeed again")
    status = here.get("pod", "probed")["status"]["containerStatuses"][0]
    assert status["ready"] and status["restartCount"] == 0, status
    assert probe_count(here, "failed") == 0
    assert SKIPPED not in here.get("node", "node1")["metadata"]["annotations"]
    here.k("delete", "pod", "probed", "--grace-period=1", "--wait=false")
