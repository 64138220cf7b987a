#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Writes the data directory of a release, with a record of its past, as a golden file.

    stores.py RECKON tests/golden/stores/level-N.tar.xz

The server is killed, so the last entries are only in its journal.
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
from tests.aged.record import LOG, Record
from tests.e2e import server_group
from tests.support import https
from tests.support.polling import wait_for

GOLDEN = ROOT / "tests/golden"
# The golden backups, and the flags that restore them.
BACKUPS = {"backup-1.bin": ["--yes"],
           "continuous-backup-1": ["--backup-key", GOLDEN / "continuous-backup-1.key"]}
NAMES = [*sorted(path.name.split(".")[0] for path in GOLDEN.glob("stores/*.tar.xz")), *BACKUPS]


def install(cluster, number, name):
    """Make a golden file the data directory of server 1, and return its record."""
    if name in BACKUPS:
        cluster.command(number, "restore", GOLDEN / name, *BACKUPS[name], "--advertise",
                        cluster.address(number))
        return Record()
    subprocess.run(["tar", "-xf", GOLDEN / "stores" / (name + ".tar.xz"), "-C",
                    cluster.disk(number)], check=True)
    return Record(**json.loads((cluster.disk(number) / "record.json").read_text()))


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
    steps.scribble(client, steps.BUNDLE_ENTRIES * 4 // 3)  # Earlier releases had larger bundles.
    edit()
    if has_history:
        steps.scribble(client, steps.HISTORICAL_SNAPSHOT_MB, steps.FILLER_SIZE)
        wait_for("entries are compressed",
                 lambda: archive_file.last_compressed(group.data(1)) or
                 steps.scribble(client, 1, steps.FILLER_SIZE),
                 retry_on=())
    steps.scribble(client, 1)
    edit()
    return record


def main():
    reckon, target = sys.argv[1:]
    server_group.enter()
    with tempfile.TemporaryDirectory() as folder, server_group.Group(
            reckon, folder, "--journal-size", "32") as group:
        group.start(1, "--api", group.ip(1) + ":6443")  # Early releases have no default.
        group.tls = https.admin_context(group.data(1))
        with group.connect() as client:
            record = write_history(group, client)
        group.kill(1)
        Path(folder, "1/record.json").write_text(json.dumps(dataclasses.asdict(record)))
        subprocess.run(["tar", "-cJf", target, "-C", folder + "/1", "data", "record.json"],
                       check=True)


if __name__ == "__main__":
    main()
