#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Writes the data directories of a release, with a record of their past, as a golden file.

    stores.py RECKON tests/golden/stores/level-N-VERSION.tar.xz
    stores.py RECKON tests/golden/clusters/level-N-VERSION.tar.xz
    stores.py RECKON tests/golden/backups/level-N-VERSION.tar.xz

A store has one server, and a cluster three, of which the last lacks the newest entries. The servers
are killed, so the last entries are only in their journals. A file in backups has a continuous
backup, a read-only copy of that, and their keys.
"""

import dataclasses
import json
import random
import subprocess
import sys
import tempfile
from pathlib import Path

from tests import ROOT
from tests.aged import archive_file, steps
from tests.aged.cluster import SERVERS
from tests.aged.record import LOG, Record
from tests.e2e import server_group
from tests.e2e.backup_history_test import wait_until_shipped
from tests.support import https
from tests.support.polling import wait_for

GOLDEN = ROOT / "tests/golden"
# The golden backups, and the flags that restore them.
BACKUPS = {"backup-1.bin": ["--yes"],
           "continuous-backup-1": ["--backup-key", GOLDEN / "continuous-backup-1.key"]}
SUFFIX = ".tar.xz"
NAMES = [*sorted(path.name.removesuffix(SUFFIX) for path in GOLDEN.glob("stores/*" + SUFFIX)),
         *BACKUPS]
CHARGED = "/api/v1/namespaces/charged/"
CHARGES = 3


def install(cluster, number, name):
    """Make a golden file the data directory of server 1, and return its record."""
    if name in BACKUPS:
        cluster.command(number, "restore", GOLDEN / name, *BACKUPS[name], "--advertise",
                        cluster.address(number))
        return Record()
    subprocess.run(["tar", "-xf", GOLDEN / "stores" / (name + SUFFIX), "-C",
                    cluster.disk(number)], check=True)
    return Record(**json.loads((cluster.disk(number) / "record.json").read_text()))


def install_cluster(cluster, path):
    """Give each server of a golden cluster a machine. Return their numbers, and the record."""
    numbers = [cluster.new_machine() for _ in range(SERVERS)]
    subprocess.run(["tar", "-xf", path, "-C", cluster.folder], check=True)
    return numbers, Record(**json.loads(Path(cluster.folder, "record.json").read_text()))


def write_charges(client):
    """From level 13 on, each of these Secrets adds to the quota's usage with a charge."""
    client.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "charged"}})
    client.ask("POST", CHARGED + "resourcequotas",
               {"metadata": {"name": "quota"}, "spec": {"hard": {"secrets": "100"}}})
    wait_for("the quota has a usage",
             lambda: client.ask("GET", CHARGED + "resourcequotas/quota")["status"].get("used"))
    for number in range(CHARGES):
        client.ask("POST", CHARGED + "secrets", {"metadata": {"name": "s%d" % number}})


def write_text(client, record):
    """From level 14 on, the second version is stored as an edit of the first one's text."""
    lines = ["line %d of a long file\n" % number for number in range(100)]
    for text in lines, [*lines[:40], "a new line\n", *lines[45:]]:
        record.write(client, "configmaps", "file", {"text": "".join(text)})


def write_history(group, client):
    """0.1.0 has no checkpoints, historical snapshots or compression."""
    def edit():
        for _ in range(2):
            record.edit(client, dice)
        if has_history:
            record.add_checkpoint([client])

    record, dice = Record(), random.Random(1)
    steps.scribble(client, 1)
    has_history = client.request("GET", LOG + "key")[0] == 200
    edit()
    write_charges(client)
    write_text(client, record)
    steps.scribble(client, steps.BUNDLE_ENTRIES * 4 // 3)  # Earlier releases had larger bundles.
    edit()
    if has_history:
        steps.scribble(client, steps.HISTORICAL_SNAPSHOT_MB, steps.FILLER_SIZE)
        wait_for("entries are compressed",
                 lambda: archive_file.last_compressed(group.data(1)) or
                 steps.scribble(client, 1, steps.FILLER_SIZE),
                 retry_on=())
    steps.scribble(client, 1)
    if SERVERS in group.processes:
        group.kill(SERVERS)
    edit()
    return record


def write_copy(group):
    """Return the names of the files in the group's folder."""
    wait_until_shipped(group, 1)
    for name, words in ("backup.key", ("backup", "key")), ("cluster.pub", ("log", "key")):
        Path(group.folder, name).write_text(group.run(1, *words).stdout)
    subprocess.run([group.reckon, "copy", "create", "backup", "--backup-key", "backup.key",
                    "--data", "copy"], cwd=group.folder, check=True)
    return ["backup", "backup.key", "cluster.pub", "copy"]


def main():
    reckon, target = sys.argv[1], Path(sys.argv[2])
    numbers = range(1, 1 + (SERVERS if target.parent.name == "clusters" else 1))
    has_backup = target.parent.name == "backups"
    server_group.enter()
    with tempfile.TemporaryDirectory() as folder, server_group.Group(
            reckon, folder, "--journal-size", "32") as group:
        for number in numbers:
            join = ["--join", group.run(1, "member", "add").stdout.strip()] if number > 1 else []
            # Early releases have no default for --api.
            group.start(number, "--api", group.ip(number) + ":6443", *join,
                        *["--backup-to", folder + "/backup"] * has_backup)
            wait_for("server %d votes" % number, lambda voters=number: group.run(
                1, "member", "list").stdout.count("voter") == voters)
        group.tls = https.admin_context(group.data(1))
        with group.connect() as client:
            record = write_history(group, client)
        if has_backup:
            top, members = folder, write_copy(group)
        elif len(numbers) > 1:
            top, members = folder, ["%d/data" % number for number in numbers]
        else:
            top, members = folder + "/1", ["data"]
        group.kill(*group.processes)
        Path(top, "record.json").write_text(json.dumps(dataclasses.asdict(record)))
        subprocess.run(["tar", "-cJf", target, "-C", top, *members, "record.json"], check=True)


if __name__ == "__main__":
    main()
