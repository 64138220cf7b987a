#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""k9s, in a terminal, shows a pod below /at that has been deleted since."""

import fcntl
import os
import pty
import select
import struct
import subprocess
import termios
import time

from tests.programs import harness
from tests.programs.harness import TIMEOUT_S, expect

PODS = "/api/v1/namespaces/default/pods"


def create_pod(cluster, name):
    return cluster.create(PODS, harness.resource("v1", "Pod", name, spec={
        "containers": [{"name": "app", "image": "app.example/app:1"}]}))


def read_until(terminal, word):
    shown, end = b"", time.monotonic() + TIMEOUT_S
    while word not in shown:
        expect(select.select([terminal], [], [], max(end - time.monotonic(), 0))[0]
               and time.monotonic() < end, "k9s shows %s: %s" % (word, shown[-4000:]))
        shown += os.read(terminal, 1 << 16)
    return shown


def main():
    harness.enter("k9s")
    with harness.Cluster() as cluster:
        create_pod(cluster, "gone-since")
        revision = create_pod(cluster, "the-last-row")["metadata"]["resourceVersion"]
        cluster.kubectl("delete", "pod", "gone-since")
        create_pod(cluster, "made-later")
        name, server = cluster.kubectl(
            "config", "view", "-o", "jsonpath={.clusters[0].name} {.clusters[0].cluster.server}"
        ).split()
        cluster.kubectl("config", "set-cluster", name, "--server=%s/at/%s" % (server, revision))

        terminal, its_end = pty.openpty()
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 40, 200, 0, 0))
        k9s = subprocess.Popen(
            ["setsid", "--ctty", "k9s", "--splashless", "--namespace=default", "--command=pods"],
            stdin=its_end, stdout=its_end, stderr=its_end,
            env={**cluster.environment, "TERM": "xterm", "USER": "root"})
        cluster.callback(k9s.wait)
        cluster.callback(k9s.kill)
        shown = read_until(terminal, b"the-last-row")
        expect(b"gone-since" in shown and b"made-later" not in shown,
               "the pods of then: %s" % shown)


if __name__ == "__main__":
    main()
