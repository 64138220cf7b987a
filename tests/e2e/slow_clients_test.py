#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Clients that say nothing, say it slowly, or take nothing of what they asked for.

    slow_clients_test.py RECKON

One server and one node with real containers. All wait at the same time: the server gives a request
half a minute. Exits 77 (ctest: skipped) where something is missing.
"""

import glob
import os
import re
import select
import socket
import subprocess
import sys
import tempfile
import threading
import time

from tests.e2e import desk, machine, traces
from tests.e2e.streams_test import read_until
from tests.support import https

# More than all buffers on the way to a client have room for.
POD = """
apiVersion: v1
kind: Pod
metadata: {name: pod}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - {name: web, image: IMAGE}
  - name: talker
    image: IMAGE
    stdin: true
    command: [sh, -c, 'read x; head -c 60000000 /dev/zero | tr "\\\\0" a; echo; echo over; cat']
"""

MAPS = "/api/v1/namespaces/default/configmaps"
FORMS = [(MAPS, "application/json"),
         (MAPS, "application/vnd.kubernetes.protobuf"),
         (MAPS + "?pretty=true", "application/json"),
         (MAPS + "?labelSelector=large", "application/json"),
         (MAPS + "?limit=19", "application/vnd.kubernetes.protobuf"),
         (MAPS + "?includeObject=Object", "application/json;as=Table;g=meta.k8s.io;v=v1"),
         (MAPS + "?watch=true&sendInitialEvents=true&allowWatchBookmarks=true"
          "&resourceVersionMatch=NotOlderThan", "application/json")]
MAPS_COUNT, MAP_SIZE, CLIENTS = 20, 1000000, 12

# Of all that nobody takes. If only one of the forms were held whole it would be more. What a
# sanitizer holds back of freed memory does not count: it is kept small.
MEMORY_MAX = 300 << 20
QUARANTINE = "quarantine_size_mb=16"

# What is told to who comes too slowly, and when, with some time to look.
LATE = b"HTTP/1.1 408 Request Timeout\r\n"
SHAKING_S, REQUEST_S, LOOK_S = 10, 30, 20

HALF_OPEN = """
import socket, ssl, sys
context = ssl.create_default_context()
context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
line = context.wrap_socket(socket.create_connection((sys.argv[1], int(sys.argv[2]))))
line.sendall(b"GET / HT")
print("there", flush=True)
sys.stdin.read()
"""


def address(here):
    host, _, port = here.api(1).rpartition(":")
    return host, int(port)


def connect(here, context=None):
    """To the API, with little room for what it says."""
    line = socket.socket()
    line.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    line.settimeout(machine.TIMEOUT_S)
    line.connect(address(here))
    return line if context is None else context.wrap_socket(line, server_hostname=address(here)[0])


class Slow(threading.Thread):
    """Says a byte a second until it is answered, or the connection ends."""

    def __init__(self, what, here, context=None, text=b"", prefix=b""):
        super().__init__(daemon=True)
        # Read the clock before the server starts its timer.
        self.begun, self.took_s, self.answer = time.monotonic(), 0, b""
        self.what, self.line, self.text = what, connect(here, context), text
        self.line.sendall(prefix)
        self.start()

    def run(self):
        at = 0
        while not select.select([self.line], [], [], 1)[0]:
            self.line.sendall(self.text[at:at + 1])
            at += 1
        self.took_s = time.monotonic() - self.begun
        some = self.line.recv(65536)
        while some:
            self.answer += some
            some = self.line.recv(65536)

    def expect(self, answer, after_s):
        self.join(machine.TIMEOUT_S)
        print("%s: after %.0f s %r" % (self.what, self.took_s, self.answer[:60]), flush=True)
        if not after_s - 1 < self.took_s < after_s + LOOK_S or \
                not self.answer.startswith(answer) or bool(answer) != bool(self.answer):
            raise SystemExit("%s: not %r after %d s" % (self.what, answer, after_s))


def begin_slow(here, context):
    head = b"GET /healthz HTTP/1.1\r\nAccept: " + 1000 * b"a"
    body = b"POST %s HTTP/1.1\r\nContent-Length: 1000\r\n\r\n" % MAPS.encode()
    return [(Slow("no word", here), b"", SHAKING_S),
            (Slow("no request", here, context), b"", REQUEST_S),
            (Slow("a slow head", here, context, head), LATE, REQUEST_S),
            (Slow("a slow body", here, context, 1000 * b"a", body), LATE, REQUEST_S)]


class HalfOpen(threading.Thread):
    """A connection with half a request, whose client is cut off."""

    def __init__(self, here, place):
        super().__init__(daemon=True)
        self.place, self.begun, self.took_s = place, time.monotonic(), 0
        self.client = subprocess.Popen(
            place.words([sys.executable, "-c", HALF_OPEN, *map(str, address(here))]),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        read_until(self.client, b"there")
        if desk.connections(place.address) != 1:
            raise SystemExit("it is not connected")
        desk.pull(place.link)
        self.start()

    def run(self):
        """Nobody tells of the end of a connection: look each second."""
        looks = threading.Event()
        while desk.connections(self.place.address) > 0:
            looks.wait(1)
        self.took_s = time.monotonic() - self.begun

    def expect_end(self):
        """When a request's time is over: TCP itself would give it a minute."""
        self.join(machine.TIMEOUT_S)
        print("half a request of who is cut off: gone after %.0f s" % self.took_s, flush=True)
        if not REQUEST_S - 1 < self.took_s < REQUEST_S + LOOK_S:
            raise SystemExit("not after %d s" % REQUEST_S)
        self.client.kill()
        self.client.communicate()


# -- Who takes nothing -----------------------------------------------------------------------------


def memory(here):
    """What the server has resident, in bytes."""
    pattern = re.compile(rb"server\0--data\0%s\0" % re.escape(here.server(1)).encode())
    for folder in glob.glob("/proc/[0-9]*"):
        if pattern.search(traces.read(folder + "/cmdline")):
            size = re.search(rb"VmRSS:\s+(\d+) kB", traces.read(folder + "/status"))
            return int(size.group(1)) << 10
    raise SystemExit("there is no server")


def make_maps(here, context):
    line = https.Client("%s:%d" % address(here), context)
    for number in range(MAPS_COUNT):
        body = {"metadata": {"name": "large-%d" % number, "labels": {"large": ""}},
                "data": {"a": "a" * MAP_SIZE}}
        line.ask("POST", MAPS, body, codes=[201])
    line.close()


def who_takes_nothing_costs_little(here, context):
    """Returns their connections, which stay."""
    make_maps(here, context)
    before = memory(here)
    lines = []
    for target, accept in FORMS:
        for _ in range(CLIENTS):
            line = connect(here, context)
            line.sendall(("GET %s HTTP/1.1\r\nHost: a\r\nAccept: %s\r\n\r\n" % (target, accept))
                         .encode())
            lines.append(line)
        codes = {line.recv(12) for line in lines[-CLIENTS:]}
        more = memory(here) - before
        print("%s as %s: %r, %d MB more" % (target, accept, codes, more >> 20), flush=True)
        if codes != {b"HTTP/1.1 200"}:
            raise SystemExit("that is not 200")
    if more > MEMORY_MAX:
        raise SystemExit("that is too much")
    here.k("get", "configmap", "kube-root-ca.crt")
    return lines


def leave_a_command_that_reads_nothing(here):
    client = subprocess.Popen(
        here.command(["exec", "-i", "pod", "-c", "web", "--", "sleep", "54321"]),
        stdin=subprocess.PIPE)
    here.until(lambda: desk.runs(["sleep", "54321"]), "the command runs")
    size = 0
    os.set_blocking(client.stdin.fileno(), False)  # There may be room for a part only.
    while select.select([], [client.stdin], [], 1)[1]:
        size += os.write(client.stdin.fileno(), bytes(65536))
        if size > 100 << 20:
            raise SystemExit("there is no end to what a command is sent and does not read")
    print("%d kB are on their way to a command that reads nothing" % (size >> 10), flush=True)
    client.kill()
    client.wait()


def a_container_goes_on_when_who_is_attached_leaves(here):
    client = subprocess.Popen(here.command(["attach", "-i", "pod", "-c", "talker"]),
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    client.stdin.write(b"go\n")
    client.stdin.flush()
    read_until(client, b"aaa")
    client.kill()
    client.communicate()
    here.until(lambda: "over" in here.k("logs", "pod", "-c", "talker", "--tail=1", tells=False),
               "the container has said all")


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("there is no kubectl")
        return 77
    os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":" + QUARANTINE
    with tempfile.TemporaryDirectory(prefix="reckon-slow-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=1,
                            registry=int(machine.image()[1])) as here:
        here.kubectl = kubectls[-1]
        context = here.tls()
        with desk.Desk(here) as place:
            slow = begin_slow(here, context)
            half_open = HalfOpen(here, place)
            here.expect_nodes()
            subprocess.run(here.command(["apply", "-f", "-"]), check=True, text=True,
                           input=POD.replace("IMAGE", machine.image()[0] + ":1"))
            here.k("wait", "--for=condition=Ready", "pod/pod", machine.WAIT)
            leave_a_command_that_reads_nothing(here)
            a_container_goes_on_when_who_is_attached_leaves(here)
            lines = who_takes_nothing_costs_little(here, context)
            here.until(lambda: not desk.runs(["sleep", "54321"]),
                       "the command has ended, as its client has")
            for one, answer, after_s in slow:
                one.expect(answer, after_s)
            half_open.expect_end()
    print("the server ended while %d clients took nothing" % len(lines))
    return 0


if __name__ == "__main__":
    sys.exit(main())
