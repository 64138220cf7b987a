#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Behind the manual's HAProxy, a rolling restart fails no write of clients that never retry.

    rolling_restart_test.py RECKON
"""

import contextlib
import select
import subprocess
import sys
import threading

from tests import ROOT
from tests.e2e import server_group
from tests.e2e.server_group import expect
from tests.programs.harness import free_port
from tests.support import https
from tests.support.polling import TIMEOUT_S, wait_for

MAPS = "/api/v1/namespaces/default/configmaps"
PAUSE_S = 0.02


@contextlib.contextmanager
def load_balancer(group):
    """Yields its port."""
    port = free_port()
    text = (ROOT / "docs/examples/haproxy.cfg").read_text(encoding="utf-8")
    for old, new in ((":6443\n    default_backend", ":%d\n    default_backend" % port),
                     ("10.0.0.", "127.0.0."),
                     ("/etc/haproxy/reckon-ca.crt", group.data(1) + "/pki/ca.crt")):
        expect(old in text, "the sample has " + old)
        text = text.replace(old, new)
    with open(group.folder + "/haproxy.cfg", "w", encoding="utf-8") as file:
        file.write(text)
    with subprocess.Popen(["haproxy", "-db", "-f", file.name]) as haproxy:
        try:
            wait_for("HAProxy forwards", lambda: https.Client(port, group.tls).request(
                "GET", "/readyz")[0] == 200)
            yield port
        finally:
            haproxy.kill()


class Writer(threading.Thread):
    """Creates ConfigMaps over one HTTP/1.1 connection at a time."""

    def __init__(self, group, port, prefix):
        super().__init__(daemon=True)
        self.client, self.prefix = https.Client(port, group.tls), prefix
        self.created, self.failures, self.is_done = [], [], threading.Event()

    def create(self, name):
        """Like any HTTP library, this does not use a connection that it knows to be closed."""
        sock = self.client.connection.sock
        if sock is not None and select.select([sock], [], [], 0)[0]:
            self.client.close()
        return self.client.request("POST", MAPS, {"metadata": {"name": name}})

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


def await_writes(writers):
    counts = [len(writer.created) + 20 for writer in writers]
    wait_for("each client writes", lambda: all(
        len(writer.created) >= count for writer, count in zip(writers, counts)))


def restart(group, number):
    group.processes[number].terminate()
    expect(group.processes.pop(number).wait(TIMEOUT_S) == 0, "server %d exits with 0" % number)
    group.start(number)
    wait_for("server %d is ready" % number, lambda: group.ask(number, "GET", "/readyz")[0] == 200)


def main():
    server_group.enter()
    with server_group.memory_folder() as folder, server_group.Group(sys.argv[1], folder) as group:
        group.begin(3)
        with load_balancer(group) as port:
            writers = [Writer(group, port, "client-%d" % number) for number in range(6)]
            for writer in writers:
                writer.start()
            for number in (1, 2, 3):
                await_writes(writers)
                restart(group, number)
            await_writes(writers)
            for writer in writers:
                writer.is_done.set()
                writer.join()
        failures = [failure for writer in writers for failure in writer.failures]
        created = {name for writer in writers for name in writer.created}
        expect(not failures, "no write fails: %s" % failures)
        with group.connect() as client:
            stored = {item["metadata"]["name"] for item in client.ask("GET", MAPS)["items"]}
        expect(created <= stored, "every acknowledged write is stored")
        print("%d writes" % len(created))


if __name__ == "__main__":
    main()
