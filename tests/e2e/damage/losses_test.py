#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The operations and accidents that could lose data without a word.

    losses_test.py RECKON
"""

import concurrent.futures
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.e2e.damage import file_damage
from tests.e2e.server_group import TIMEOUT_S, Group, enter, expect, wait_for

ENTRIES = 18000  # More than the leader sends instead of a snapshot.
WRITERS = 12


def flip_text(data, text):
    """Flip a bit in every copy of `text` in the store."""
    for path in Path(data).iterdir():
        content = path.read_bytes() if path.is_file() else b""
        at = content.find(text)
        while at >= 0:
            file_damage.flip(path, at)
            at = content.find(text, at + 1)


def expect_refusal(group, number, words):
    expect(not group.try_start(number), "the server refuses to start")
    expect(group.processes.pop(number).wait() == 4, "it exits with code 4")
    reason = Path(group.folder, "%d.log" % number).read_text().splitlines()[-1]
    expect(words in reason, reason)


def wait_for_event(group, reason):
    wait_for("the Event " + reason, lambda: reason in group.ask(
        1, "GET", "/api/v1/namespaces/default/events")[1])


def check_last_write(group):
    """A single server says what it has lost, and drops it only on request."""
    group.begin(1)

    def kill_before_archiving():
        name = "last-" + os.urandom(4).hex()
        file_damage.write(group, 1, name)
        group.kill(1)
        if name.encode() not in Path(group.data(1), "archive").read_bytes():
            return name
        group.start(1)
        return None

    name = wait_for("only the journal has the last write", kill_before_archiving)
    journal = Path(group.data(1), "journal-00")
    at = journal.read_bytes().rindex(name.encode())
    file_damage.overwrite(journal, at, bytes(journal.stat().st_size))
    expect_refusal(group, 1, "--allow-data-loss")
    expect(group.run(1, "log", "verify", "--offline", check=False).returncode == 4, "verify fails")
    refused = group.run(1, "recover", check=False)
    expect(refused.returncode != 0 and "--allow-data-loss" in refused.stderr, refused)
    group.run(1, "recover", "--allow-data-loss")
    group.start(1)
    expect(name not in file_damage.names(group, 1), "the write is gone")


def check_lost_store(group):
    group.begin(1)
    group.kill(1)
    keys = [Path(group.data(1), name) for name in ("pki/ca.key", "pki/seal.keys")]
    before = [key.read_bytes() for key in keys]
    for pattern, words in (("[aj][ro][cu]*", "archive"), ("watermark", "ca.key")):
        for path in Path(group.data(1)).glob(pattern):
            path.unlink()
        expect_refusal(group, 1, words)
        expect([key.read_bytes() for key in keys] == before, "the keys are unchanged")


def check_old_copy(group):
    file_damage.copy_running(group, 3, group.folder + "/old")
    file_damage.write(group, 3, "after-the-copy")
    group.kill(3)
    shutil.rmtree(group.data(3))
    os.rename(group.folder + "/old", group.data(3))
    group.start(3)
    expect("after-the-copy" in file_damage.names(group, 3), "the server catches up")
    file_damage.wait_until_repaired(group, 3)


def check_scrub(group):
    """Nothing reads the damaged entry but the scrub."""
    archive = Path(group.data(2), "archive")
    file_damage.write(group, 2, "damaged-later")
    wait_for("the entry is archived", lambda: b"damaged-later" in archive.read_bytes())
    flip_text(group.data(2), b"damaged-later")
    wait_for_event(group, "with verified copies")
    expect("\nreckon_store_repairs_total 0\n" not in group.ask(2, "GET", "/metrics")[1],
           "the repair is counted")
    group.run(2, "log", "verify")


def check_watch(group):
    with subprocess.Popen(
            group.kubectl_command(1, "get", "--raw", file_damage.CONFIGMAPS + "?watch=true"),
            stdout=subprocess.PIPE, text=True) as watch:
        expect("ADDED" in watch.stdout.readline(), "the watch runs")
        group.kill(2, 3)
        watch.communicate(timeout=TIMEOUT_S)


def check_cluster(group):
    group.begin(3)
    check_old_copy(group)
    check_scrub(group)
    check_watch(group)


def write_versions(group, name):
    file_damage.write(group, 1, name)
    with group.connect() as client:
        for version in range(ENTRIES // WRITERS):
            client.ask("PUT", file_damage.CONFIGMAPS + "/" + name,
                       {"metadata": {"name": name}, "data": {"a": str(version)}}, codes=[200])


def check_replacement(group):
    """The new server starts from a snapshot, and is a voter before it has the history."""
    group.begin(1)
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(lambda number: write_versions(group, "v%d" % number), range(WRITERS)))
    group.start(2, "--join", group.run(1, "member", "add").stdout.strip())
    wait_for("server 2 votes", lambda: group.run(1, "member", "list").stdout.count("voter") == 2)
    print(group.run(1, "member", "remove", "1", "--timeout", "60").stderr)
    expect(file_damage.members(group, 2)[2]["firstIndex"] == 1, "server 2 has the history")
    group.run(2, "log", "verify")


def main():
    enter()
    for check in (check_last_write, check_lost_store, check_cluster, check_replacement):
        print(check.__name__, flush=True)
        with tempfile.TemporaryDirectory(prefix="reckon-losses-") as folder, Group(
                sys.argv[1], folder, "--journal-size", "16") as group:
            check(group)


if __name__ == "__main__":
    main()
