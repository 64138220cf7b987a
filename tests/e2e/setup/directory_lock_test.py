#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Commands that read a stopped server's data directory block neither each other nor its start.

    directory_lock_test.py RECKON
"""

import concurrent.futures
import contextlib
import pathlib
import subprocess
import sys
import tempfile

from tests.e2e.server_group import Group, enter, expect, wait_for

MORE_THAN_A_PIPE_HOLDS = 500_000


def has_opened_lock(process):
    with contextlib.suppress(FileNotFoundError):
        return any(link.readlink().name == "lock"
                   for link in pathlib.Path("/proc/%d/fd" % process.pid).iterdir())
    return False


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-directory-lock-") as folder, \
            Group(sys.argv[1], folder) as group, concurrent.futures.ThreadPoolExecutor() as pool:
        group.begin(1)
        expect(group.create(1, "kept", MORE_THAN_A_PIPE_HOLDS)[0] == 201, "a ConfigMap is created")
        group.kill(1)
        with subprocess.Popen([group.reckon, "log", "export", "--offline", "--data", group.data(1)],
                              stdout=subprocess.PIPE) as reader:
            expect(reader.stdout.read(1), "the export has begun")
            group.run(1, "log", "verify", "--offline")
            group.run(1, "history", "namespace/default")
            start = pool.submit(group.start, 1)
            wait_for("the server wants the lock", lambda: start.done() or any(
                has_opened_lock(process) for process in list(group.processes.values())))
            expect(reader.poll() is None and not start.done(), "the server waits for the export")
            reader.stdout.read()
        expect(reader.returncode == 0, "the export is complete")
        start.result()
        group.kubectl(1, "get", "configmap", "kept")
        second = group.run(1, "server", check=False)
        expect(second.returncode == 1 and "in use by another process" in second.stderr, second)
    return 0


if __name__ == "__main__":
    sys.exit(main())
