#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A rolling restart fails no write of clients that never retry: behind the manual's HAProxy, and
through the Service `kubernetes`. HAProxy tells the servers its clients' addresses, lets a stopping
server finish slow requests, takes the clients from a hung one, and still forwards deletions when
all disks are full.

    rolling_restart_test.py RECKON [upgrade [OLD]]

With `upgrade`, the servers and HAProxy's configuration are of the previous release, and are
upgraded as the manual describes.
"""

import contextlib
import csv
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import threading

from tests import ROOT
from tests.e2e import server_group
from tests.e2e.server_group import expect
from tests.programs.harness import free_port
from tests.support import https
from tests.support.polling import TIMEOUT_S, wait_for
from tests.upgrade import releases

MAPS = "/api/v1/namespaces/default/configmaps"
SLICE = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes"
SAMPLE = "docs/examples/haproxy.cfg"
PAUSE_S = 0.02
# HAProxy's connections come from this address, and so do those of direct clients and servers.
FLAGS = ("--proxy-protocol-from", "10.9.0.0")
CLIENT = "10.9.0.77"


class RoutedGroup(server_group.Group):
    """The Service has no endpoints at loopback addresses."""

    def ip(self, number):
        return "10.9.0.%d" % number


def configure(group, port, text):
    for old, new in ((":6443\n    default_backend", ":%d\n    default_backend" % port),
                     ("10.0.0.", "10.9.0."),
                     ("/etc/haproxy/reckon-ca.crt", group.data(1) + "/pki/ca.crt")):
        expect(old in text, "the sample has " + old)
        text = text.replace(old, new)
    with open(group.folder + "/haproxy.cfg", "w", encoding="utf-8") as file:
        file.write("global\n    stats socket %s/haproxy level admin\n%s" % (group.folder, text))


@contextlib.contextmanager
def load_balancer(group, text):
    """Yields its port, and a function that reloads it with another configuration."""
    def worker():
        return next(line for line in tell_haproxy(group, "show info").splitlines()
                    if line.startswith("Pid:"))

    def reload(new_text):
        former = worker()
        configure(group, port, new_text)
        haproxy.send_signal(signal.SIGUSR2)
        wait_for("HAProxy has reloaded", lambda: worker() != former,
                 retry_on=(OSError, StopIteration))
        await_used(group, 1, 2, 3)

    port = free_port()
    configure(group, port, text)
    with subprocess.Popen(["haproxy", "-W", "-db", "-f", group.folder + "/haproxy.cfg"]) as haproxy:
        try:
            wait_for("HAProxy forwards", lambda: https.Client(port, group.tls).request(
                "GET", "/readyz")[0] == 200)
            await_used(group, 1, 2, 3)
            yield port, reload
        finally:
            haproxy.terminate()


def tell_haproxy(group, command):
    with socket.socket(socket.AF_UNIX) as sock:
        sock.connect(group.folder + "/haproxy")
        sock.sendall(command.encode() + b"\n")
        return sock.makefile().read()


def haproxy_state(group, number):
    return next(row for row in csv.DictReader(tell_haproxy(group, "show stat").splitlines())
                if (row["# pxname"], row["svname"]) == ("servers", "server%d" % number))


def await_used(group, *numbers):
    wait_for("HAProxy uses the servers %s" % (numbers,), lambda: all(
        haproxy_state(group, number)["status"] == "UP" for number in numbers))


def await_unused(group, number):
    wait_for("HAProxy sends server %d no new connections" % number,
             lambda: haproxy_state(group, number)["status"].startswith(("DOWN", "NOLB", "DRAIN")))


class Writer(threading.Thread):
    """Creates ConfigMaps over one HTTP/1.1 connection at a time."""

    def __init__(self, group, port, prefix):
        super().__init__(daemon=True)
        self.client, self.prefix = https.Client(port, group.tls), prefix
        self.created, self.failures, self.is_done = [], [], threading.Event()

    def request(self, *request):
        """Like any HTTP library, this does not use a connection that it knows to be closed."""
        sock = self.client.connection.sock
        if sock is not None and select.select([sock], [], [], 0)[0]:
            self.client.close()
        return self.client.request(*request)

    def create(self, name):
        return self.request("POST", MAPS, {"metadata": {"name": name}})

    def run(self):
        while not self.is_done.wait(PAUSE_S):
            name = "%s-%d" % (self.prefix, len(self.created) + len(self.failures))
            try:
                code, text = self.create(name)
            except https.ERRORS as error:
                code, text = None, repr(error)
            if code == 201:
                self.created.append(name)
            else:
                self.failures.append((name, code, text))


class Command(Writer):
    """Like kubectl, it opens a connection for each request."""

    def create(self, name):
        with self.client:
            return super().create(name)


class Pod(Writer):
    """Stands in for a pod and its node's rules: each request opens a connection to the next
    endpoint of the Service."""

    def __init__(self, group, port, prefix):
        super().__init__(group, port, prefix)
        self.group = group

    def create(self, name):
        endpoints = json.loads(self.request("GET", SLICE)[1])["endpoints"]
        addresses = [endpoint["addresses"][0] for endpoint in endpoints]
        address = addresses[(len(self.created) + len(self.failures)) % len(addresses)]
        with https.Client(address + ":6443", self.group.tls) as client:
            return client.request("POST", MAPS, {"metadata": {"name": name}})


def await_writes(writers):
    counts = [len(writer.created) + 20 for writer in writers]
    wait_for("each client writes", lambda: all(
        len(writer.created) >= count for writer, count in zip(writers, counts)))


def await_endpoints(group):
    wait_for("the Service has three endpoints", lambda: len(
        json.loads(group.ask(1, "GET", SLICE)[1]).get("endpoints", ())) == 3)


def restart(group, number):
    group.processes[number].terminate()
    expect(group.processes.pop(number).wait(TIMEOUT_S) == 0, "server %d exits with 0" % number)
    group.start(number)
    wait_for("server %d is ready" % number, lambda: group.ask(number, "GET", "/readyz")[0] == 200)
    await_endpoints(group)


def upgrade(group, number):
    """A server of 0.11.0 can reset a connection that arrives while it closes its listener."""
    tell_haproxy(group, "set server servers/server%d state drain" % number)
    wait_for("its connections end", lambda: haproxy_state(group, number)["scur"] == "0")
    group.reckon, group.flags = os.path.realpath(sys.argv[1]), FLAGS
    restart(group, number)
    tell_haproxy(group, "set server servers/server%d state ready" % number)


def check_writes(group, writers, step, finish=lambda: None):
    await_endpoints(group)
    for writer in writers:
        writer.start()
    for number in (1, 2, 3):
        await_writes(writers)
        step(group, number)
        await_used(group, number)
    finish()
    await_writes(writers)
    for writer in writers:
        writer.is_done.set()
        writer.join()
        writer.client.close()
    failures = [failure for writer in writers for failure in writer.failures]
    created = {name for writer in writers for name in writer.created}
    expect(not failures, "no write fails: %s" % failures)
    with group.connect() as client:
        stored = {item["metadata"]["name"] for item in client.ask("GET", MAPS)["items"]}
    expect(created <= stored, "every acknowledged write is stored")
    print("%d writes" % len(created))


def check_source(group, port, name):
    with https.Client(port, group.tls) as client:
        client.connection.source_address = (CLIENT, 0)
        client.ask("POST", MAPS, {"metadata": {"name": name}})
    wait_for("the audit log has the client's address", lambda: CLIENT in group.run(
        1, "audit", "changes", "configmap/" + name, "-n", "default", "--json").stdout)


def check_refused_headers(group):
    def is_served(source, *parts):
        with socket.create_connection((group.ip(1), 6443), TIMEOUT_S, (source, 0)) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            try:
                for part in parts:
                    plain.sendall(part)
                with group.tls.wrap_socket(plain, server_hostname=group.ip(1)) as connection:
                    connection.sendall(b"GET /version HTTP/1.1\r\nHost: api\r\n\r\n")
                    return connection.recv(12) == b"HTTP/1.1 200"
            except OSError:
                return False

    header = b"PROXY TCP4 192.0.2.7 10.9.0.1 49153 6443\r\n"
    expect(is_served(FLAGS[1], header[:3], header[3:]), "a named address may send a header")
    expect(is_served(CLIENT), "another address is served without one")
    expect(not is_served(CLIENT, header), "another address may not send one")
    expect(not is_served(FLAGS[1], header, header), "a client cannot add a header of its own")
    expect(not is_served(FLAGS[1], header.replace(b"TCP4", b"TCP6")), "a wrong header is refused")
    with open(group.folder + "/1.log", encoding="utf-8") as log:
        wait_for("the log names the flag", lambda: "--proxy-protocol-from does not" in log.read())


def connect_to(group, port, number):
    """A TLS connection that HAProxy has passed to that server."""
    others = {1, 2, 3} - {number}
    await_used(group, number)
    for other in others:
        tell_haproxy(group, "set server servers/server%d state drain" % other)
    connection = group.tls.wrap_socket(socket.create_connection(("127.0.0.1", port), TIMEOUT_S),
                                       server_hostname="127.0.0.1")
    for other in others:
        tell_haproxy(group, "set server servers/server%d state ready" % other)
    return connection


def check_hung_server(group, port):
    with connect_to(group, port, 3) as connection:
        os.kill(group.processes[3].pid, signal.SIGSTOP)
        with contextlib.suppress(ConnectionError):
            expect(connection.recv(1) == b"", "HAProxy closes the connection")
    os.kill(group.processes[3].pid, signal.SIGCONT)


def check_slow_request(group, port):
    """It is completed only after HAProxy has noticed the stop, and has checked again."""
    def is_refused():
        try:
            return not group.ask(1, "GET", "/version")
        except https.ERRORS:
            return True

    body = b'{"metadata": {"name": "slow"}}'
    with connect_to(group, port, 1) as connection:
        connection.sendall(b"POST %s HTTP/1.1\r\nHost: api\r\nContent-Type: application/json\r\n"
                           b"Content-Length: %d\r\n\r\n" % (MAPS.encode(), len(body)))
        group.processes[1].terminate()
        wait_for("direct clients are turned away", is_refused)
        await_unused(group, 1)
        wait_for("further checks have run", lambda: int(haproxy_state(group, 1)["lastchg"]) >= 3)
        connection.sendall(body)
        expect(connection.recv(12) == b"HTTP/1.1 201", "a slow request is finished")
    group.processes.pop(1).wait(TIMEOUT_S)


def check_full_disks(group, port):
    def delete():
        with https.Client(port, group.tls) as client:
            return client.request("DELETE", MAPS + "/client-0-0")[0] in (200, 404)

    group.kill(*group.processes)
    for number in (1, 2, 3):  # Without this part of the reserve, each is full at once.
        archive = group.data(number) + "/archive"
        os.truncate(archive, os.path.getsize(archive))
    size = shutil.disk_usage(group.folder).used + (1 << 20)
    subprocess.run(["mount", "-o", "remount,size=%d" % size, group.folder], check=True)
    for number in (1, 2, 3):
        group.start(number)
    for number in (1, 2, 3):
        wait_for("the disk is full", lambda one=number: group.status(one)["isFull"])
        await_unused(group, number)
    wait_for("a deletion passes HAProxy", delete)


def patient(sample):
    """A server on a busy test machine may miss two checks without being hung."""
    expect(" fall 2 " in sample, "the sample has fall 2")
    return sample.replace(" fall 2 ", " fall 6 ")


def check_upgrade(folder, sample):
    old = sys.argv[3] if len(sys.argv) > 3 else releases.binary("previous")
    if old is None:
        sys.exit(77)
    commit = next(iter(releases.COMMITS.values()))
    old_sample = subprocess.check_output(["git", "-C", ROOT, "show", commit + ":" + SAMPLE],
                                         text=True)
    with RoutedGroup(old, folder) as group:
        group.begin(3)
        with load_balancer(group, patient(old_sample)) as (port, reload):
            writers = [Command(group, port, "client-%d" % number) for number in range(6)]
            # After a reload, a single check that takes longer than `inter` marks a server as down.
            check_writes(group, writers, upgrade,
                         lambda: reload(patient(sample).replace("inter 2s", "inter 20s")))
            check_source(group, port, "upgraded")
        report = group.run(1, "audit", "reads", "secrets", "--json").stdout
        expect("crashed" not in report, report)


def check_restarts(folder, sample):
    with RoutedGroup(sys.argv[1], folder, *FLAGS) as group:
        group.begin(3)
        version_1 = patient(sample).replace("send-proxy-v2", "send-proxy")
        with load_balancer(group, version_1) as (port, reload):
            check_source(group, port, "version-1")
            reload(patient(sample))
            check_source(group, port, "version-2")
            check_refused_headers(group)
            writers = [kind(group, port, "client-%d" % number)
                       for number, kind in enumerate([Writer] * 4 + [Command] * 2)]
            check_writes(group, [*writers, Pod(group, port, "pod")], restart)
            check_slow_request(group, port)
            check_hung_server(group, port)
            check_full_disks(group, port)


def main():
    server_group.enter()
    subprocess.run(["ip", "address", "add", "10.9.0.0/24", "dev", "lo"], check=True)
    with server_group.memory_folder() as folder:
        check = check_upgrade if sys.argv[2:3] == ["upgrade"] else check_restarts
        check(folder, (ROOT / SAMPLE).read_text(encoding="utf-8"))


if __name__ == "__main__":
    main()
