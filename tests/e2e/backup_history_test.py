#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A continuous backup in a directory answers history queries that the server's retention no longer
can, and survives a pause that is longer than that retention.

    backup_history_test.py RECKON
"""

import datetime
import json
import os
import subprocess
import sys
import tempfile

from tests.aged import archive_file
from tests.e2e.server_group import TIMEOUT_S, Group, enter, expect, wait_for

CONFIGMAPS = "/api/v1/namespaces/default/configmaps"
RETENTION = ("--retention-size", "1")


def write(group, number, name, value):
    """The revision of the ConfigMap's new version."""
    body = {"metadata": {"name": name}, "data": {"a": value}}
    code, text = group.ask(number, "PUT", "%s/%s" % (CONFIGMAPS, name), body)
    if code == 404:
        code, text = group.ask(number, "POST", CONFIGMAPS, body)
    expect(code in (200, 201), text)
    return int(json.loads(text)["metadata"]["resourceVersion"])


def read_at(group, number, revision):
    """The value of the ConfigMap "old" at a revision, or the status code."""
    code, text = group.ask(number, "GET", "/at/%d%s/old" % (revision, CONFIGMAPS))
    return json.loads(text)["data"]["a"] if code == 200 else code


def wait_until_shipped(group, number):
    index = group.status(number)["appliedIndex"]
    wait_for("the backup has entry %d" % index,
             lambda: group.status(number)["backupIndex"] >= index)


def outlive_retention(group, revision, after_each=lambda: None):
    """Write until the server has dropped `revision`."""
    def is_dropped():
        for _ in range(20):
            write(group, 1, "filler", os.urandom(450000).hex())
        after_each()
        return read_at(group, 1, revision) == 410

    wait_for("retention drops revision %d" % revision, is_dropped)


def trim_log(group, revision, backup):
    """Make server 1 drop `revision` with few writes, then restart it with the default retention.

    Retention needs a historical snapshot, due after 16 MiB, and a later Raft snapshot. The backup
    requests that one, which would otherwise take 64 MiB.
    """
    def fill():
        return write(group, 1, "filler", os.urandom(200000).hex())

    def restart(*flags):
        group.kill(1)
        group.start(1, "--backup-to", backup, *flags)
        wait_for("the API answers", fill)
        wait_until_shipped(group, 1)

    restart()
    for _ in range(43):
        fill()
    wait_for("a historical snapshot follows revision %d" % revision, lambda: fill() and any(
        one.revision > revision for one in archive_file.snapshots(group.data(1))))
    restart(*RETENTION, "--backup-snapshot-interval", "4s")
    wait_for("retention drops revision %d" % revision,
             lambda: fill() and read_at(group, 1, revision) == 410)
    restart()


def query(group, number, *words):
    return group.run(number, *words, "-n", "default").stdout


def check_archive(group, number, revisions, values):
    """Query the restored data directory, first offline and then through a running server."""
    first, second = revisions
    expect(str(second) in query(group, number, "history", "configmap/old"), "history")
    diff = query(group, number, "diff", "%d..%d" % revisions, "configmap/old")
    expect(values[0] in diff and values[1] in diff, diff)
    blame = query(group, number, "blame", "configmap/old", "--to", str(second))
    expect(values[1] in blame and str(second) in blame, blame)
    group.start(number, "--retention-days", "3650")
    expect(wait_for("the API answers", lambda: read_at(group, number, first)) == values[0], "/at")
    expect(read_at(group, number, second) == values[1], "/at")
    group.run(number, "log", "verify", "--decisions")
    group.kill(number)


def run(group):
    backup = group.folder + "/backup"
    key = ("--backup-key", group.data(1) + "/pki/ca.key")

    def restore(number, *flags):
        done = group.run(number, "restore", backup, *key, "--advertise",
                         "127.0.0.%d:7420" % number, *flags, check=False)
        expect(done.returncode == 0, done)
        return done.stdout

    def restart(*flags):
        group.kill(1)
        group.start(1, *RETENTION, *flags)

    group.begin(1)
    restart("--backup-to", backup)
    first = wait_for("the API answers", lambda: write(group, 1, "old", "alpha"))
    between = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")
    wait_until_shipped(group, 1)
    second = write(group, 1, "old", "bravo")
    wait_until_shipped(group, 1)
    outlive_retention(group, second, lambda: wait_until_shipped(group, 1))
    restore(2)
    check_archive(group, 2, (first, second), ("alpha", "bravo"))
    expect(first <= int(restore(3, "--to", between).split()[2]) < second, "a restore by time")

    restart()
    lost = wait_for("the API answers", lambda: write(group, 1, "old", "charlie"))
    outlive_retention(group, lost + 2)
    restart("--backup-to", backup)
    wait_until_shipped(group, 1)
    revisions = write(group, 1, "old", "delta"), write(group, 1, "old", "echo")
    wait_until_shipped(group, 1)
    group.kill(1)
    verified = subprocess.run([group.reckon, "backup", "verify", backup, *key], check=False,
                              capture_output=True, text=True, timeout=TIMEOUT_S)
    expect(verified.returncode == 4 and verified.stdout.count("verified") == 2, verified)
    refused = group.run(4, "restore", backup, *key, "--to", str(lost), check=False)
    expect("does not contain that point" in refused.stderr, refused)
    restore(4)
    check_archive(group, 4, revisions, ("delta", "echo"))


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-backup-") as folder, Group(
            sys.argv[1], folder, "--journal-size", "16") as group:
        run(group)


if __name__ == "__main__":
    main()
