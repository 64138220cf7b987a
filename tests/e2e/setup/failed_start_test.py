#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A server that cannot start names the cause and exits with 1, while clients keep connecting to
its ports, as the nodes of a running cluster do.

    failed_start_test.py RECKON
"""

import collections
import contextlib
import pathlib
import socket
import sys
import tempfile
import threading

from tests.e2e.server_group import Group, enter, expect

PORTS = (6443, 7420)  # The ports of a Group's servers, in the test's own network namespace.
OPEN_CONNECTIONS = 30
TOO_MANY_FILES = 5000


@contextlib.contextmanager
def connecting_clients():
    done = threading.Event()

    def connect():
        connections = collections.deque(maxlen=OPEN_CONNECTIONS)
        while not done.wait(0.001):
            for port in PORTS:
                with contextlib.suppress(OSError):
                    connections.append(socket.create_connection(("127.0.0.1", port), timeout=0.01))

    thread = threading.Thread(target=connect)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def expect_failure(group, flag, value, cause):
    done = group.run(1, "server", "--listen", group.address(1), flag, value, check=False)
    last_line = done.stderr.splitlines()[-1]
    expect(done.returncode == 1 and cause in last_line and ": :" not in last_line, done)


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-failed-start-") as folder, \
            Group(sys.argv[1], folder) as group, socket.create_server(("127.0.0.1", 0)) as listener:
        # Listing these takes long enough for a client to connect.
        crowded = pathlib.Path(folder, "manifests")
        crowded.mkdir()
        for number in range(TOO_MANY_FILES):
            (crowded / ("%d.yaml" % number)).touch()
        busy = "%s:%d" % listener.getsockname()
        group.begin(1)
        expect(group.create(1, "kept")[0] == 201, "the ConfigMap is created")
        group.kill(1)
        with connecting_clients():
            for case in (("--manifests", str(crowded), "has more than"),
                         ("--manifests", "/none", "cannot list /none"),
                         ("--token-auth-file", "/none", "/none"),
                         ("--authentication-config", "/none", "/none"),
                         ("--tls-san", "a b", "--tls-san"),
                         ("--api", busy, busy),
                         ("--metrics", busy, busy)):
                expect_failure(group, *case)
        group.start(1)
        group.kubectl(1, "get", "configmap", "kept")
    return 0


if __name__ == "__main__":
    sys.exit(main())
