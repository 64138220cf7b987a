#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Clients and nodes whose packets vanish without a word, and who come back.

    cut_off_test.py RECKON

A client on a machine of its own watches, follows output, runs a command and forwards a port; then
its cable is pulled, and a node's. Exits 77 (ctest: skipped) where something is missing.
"""

import glob
import os
import re
import subprocess
import sys
import tempfile
import time

from tests.e2e import desk, machine, traces
from tests.e2e.streams_test import read_until
from tests.support import polling

PODS = """
apiVersion: v1
kind: Pod
metadata: {name: near}
spec:
  nodeName: node1
  terminationGracePeriodSeconds: 1
  containers:
  - {name: web, image: IMAGE}
  - {name: clock, image: IMAGE, command: [sh, -c, 'while sleep 1; do date; done']}
---
apiVersion: v1
kind: Pod
metadata: {name: far}
spec:
  nodeName: node2
  terminationGracePeriodSeconds: 1
  containers:
  - {name: clock, image: IMAGE, command: [sh, -c, 'while sleep 1; do date; done']}
"""

# A minute of silence, some time to look, and the pings of a command through two connections.
NOTICED_S = 100


def descriptors(here):
    """How many the servers have open."""
    pattern = re.compile(rb"server\0--data\0%s" % re.escape(here.data).encode())
    return sum(len(os.listdir(folder + "/fd")) for folder in glob.glob("/proc/[0-9]*")
               if pattern.search(traces.read(folder + "/cmdline")))


def begin_all(place):
    """Every kind of long request, each under way."""
    begun = {"quiet watch": place.begin("get", "secrets", "--watch"),
             "watch": place.begin("get", "configmaps", "--watch"),
             "quiet output": place.begin("logs", "-f", "near", "-c", "web"),
             "output": place.begin("logs", "-f", "near", "-c", "clock"),
             "command": place.begin("exec", "-i", "near", "-c", "web", "--", "sleep", "12345"),
             "port": place.begin("port-forward", "pod/near", ":80")}
    read_until(begun["watch"], b"kube-root-ca.crt")
    read_until(begun["output"], b":")
    read_until(begun["quiet output"], b"serving")
    port = re.search(r"127\.0\.0\.1:(\d+)", read_until(begun["port"], b" 80\n")).group(1)
    begun["connection"] = subprocess.Popen(
        place.words([sys.executable, "-c", "import socket, sys\n"
                     "line = socket.create_connection(('127.0.0.1', %s))\n"
                     "line.sendall(b'GET / HT')\nprint('there', flush=True)\n"
                     "sys.stdin.read()" % port]), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    read_until(begun["connection"], b"there")
    place.here.until(lambda: desk.runs(["sleep", "12345"]), "the command runs")
    return begun


def end_all(begun):
    for process in begun.values():
        process.kill()
        process.communicate()


def noticed(here, place, claim, what):
    """Wait for it; what changes meanwhile is on its way to those who watch."""
    begun = time.monotonic()
    for _ in polling.attempts(NOTICED_S):
        if claim():
            break
        here.k("create", "configmap", "at-%d" % time.monotonic_ns(), tells=False)
    else:
        raise SystemExit("after %d s it is not so that %s; %d connections stand" % (
            NOTICED_S, what, desk.connections(place.address)))
    print("after %.0f s: %s" % (time.monotonic() - begun, what), flush=True)


def a_short_break_is_not_felt(here, place):
    watch = place.begin("get", "configmaps", "--watch")
    read_until(watch, b"kube-root-ca.crt")
    desk.pull(place.link)
    here.k("create", "configmap", "meanwhile")
    desk.plug(place.link)
    read_until(watch, b"meanwhile")
    end_all({"watch": watch})


def everything_of_a_lost_client_goes(here, place):
    here.until(lambda: desk.connections(place.address) == 0, "nobody is connected")
    before = descriptors(here)
    begun = begin_all(place)
    print("%d connections, %d descriptors more" % (
        desk.connections(place.address), descriptors(here) - before), flush=True)
    far = subprocess.Popen(here.command(["logs", "-f", "far"]), stdout=subprocess.PIPE,
                           stderr=subprocess.PIPE)
    read_until(far, b":")
    node = here.get("node", "node2")["status"]["addresses"][0]["address"]
    desk.pull(place.link)
    desk.pull(desk.links()[1][2])
    noticed(here, place, lambda: not desk.runs(["sleep", "12345"]), "its command has ended")
    noticed(here, place, lambda: desk.connections(place.address) == 0,
            "its connections are gone")
    noticed(here, place, lambda: desk.connections(node) == 0, "so are those of the node")
    if far.wait(timeout=machine.TIMEOUT_S) == 0:
        raise SystemExit("the output of a pod whose node is gone ended as if all were said")
    end_all({"far": far})
    here.until(lambda: descriptors(here) <= before, "the servers have freed what they had")
    desk.plug(place.link)
    desk.plug(desk.links()[1][2])
    return begun


def work_goes_on(here, place, begun):
    here.k("create", "configmap", "healed")
    end_all(begun)
    place.kubectl("get", "configmap", "healed")
    end_all(begin_all(place))
    here.expect_nodes()
    here.until(lambda: here.k("logs", "far", "--tail=1", code=None, tells=False),
               "the node answers again")
    place.kubectl("exec", "far", "--", "true")


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("there is no kubectl")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-cut-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1,
                            registry=int(machine.image()[1])) as here:
        here.kubectl = kubectls[-1]
        here.expect_nodes()
        subprocess.run(here.command(["apply", "-f", "-"]), check=True, text=True,
                       input=PODS.replace("IMAGE", machine.image()[0] + ":1"))
        here.k("wait", "--for=condition=Ready", "pod/near", "pod/far", machine.WAIT)
        with desk.Desk(here) as place:
            a_short_break_is_not_felt(here, place)
            work_goes_on(here, place, everything_of_a_lost_client_goes(here, place))
    return 0


if __name__ == "__main__":
    sys.exit(main())
