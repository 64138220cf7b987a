#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A backup whose destination was full continues without a restart, and can be restored.

    full_backup_test.py RECKON
"""

import contextlib
import glob
import os
import subprocess
import sys
import tempfile

from tests.e2e.backup_history_test import CONFIGMAPS, wait_until_shipped, write
from tests.e2e.server_group import Group, enter, expect, wait_for


@contextlib.contextmanager
def small_disk(path, size):
    os.mkdir(path)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=" + size, "none", path], check=True)
    try:
        yield path
    finally:
        subprocess.run(["umount", "--lazy", path], check=True)


def is_failing(group):
    return "reckon_backup_failing 1" in group.ask(1, "GET", "/metrics")[1]


def expect_recovery(group, backup):
    wait_for("the backup continues", lambda: write(group, 1, "last", "a") and not is_failing(group))
    write(group, 1, "last", "final")
    wait_until_shipped(group, 1)
    group.kill(1)
    subprocess.run(["mount", "-o", "remount,size=16m", backup], check=True)  # For the new timeline.
    group.run(2, "restore", backup, "--backup-key", group.data(1) + "/pki/ca.key",
              "--advertise", group.address(2))
    group.start(2)
    wait_for("the last write is restored",
             lambda: "final" in group.ask(2, "GET", CONFIGMAPS + "/last")[1])


def start(group, backup, retention):
    group.flags = ("--backup-to", backup, "--backup-retention", retention,
                   "--backup-snapshot-interval", "1s")
    group.begin(1)
    group.flags = ()


def retention_makes_room(group, backup):
    """Snapshots fill the disk before the first one expires."""
    start(group, backup, "12s")
    group.create(1, "state", 900000)
    wait_for("the disk is full", lambda: write(group, 1, "last", os.urandom(8).hex()) and
             is_failing(group))
    doctor = group.run(1, "doctor", check=False).stdout
    expect("the backup is failing" in doctor and "no space" in doctor.lower(), doctor)
    group.ask(1, "DELETE", CONFIGMAPS + "/state")
    expect_recovery(group, backup)


def a_smaller_state_fits(group, backup):
    """Nothing expires, and there is room only for a snapshot without the large objects."""
    start(group, backup, "1h")
    wait_until_shipped(group, 1)
    for name in "abc":
        group.create(1, name, 900000)
    wait_until_shipped(group, 1)
    wait_for("no snapshot fits", lambda: is_failing(group))
    for name in "abc":
        group.ask(1, "DELETE", CONFIGMAPS + "/" + name)
    expect_recovery(group, backup)


def parts_of_a_former_leader_are_deleted(group, backup):
    start(group, backup, "1h")
    wait_until_shipped(group, 1)
    group.kill(1)
    # Parts are named after their snapshot. No snapshot has this one's index.
    part = min(glob.glob(backup + "/part_*")).split("_")
    part[-5] = "%0*d" % (len(part[-5]), 1)
    subprocess.run(["sh", "-c", 'cat /dev/zero > "$0"', "_".join(part)], check=False)
    group.start(1, "--backup-to", backup, "--backup-snapshot-interval", "1s")
    wait_for("the part is deleted", lambda: not os.path.exists("_".join(part)))
    expect_recovery(group, backup)


def main():
    enter()
    for case in retention_makes_room, a_smaller_state_fits, parts_of_a_former_leader_are_deleted:
        with tempfile.TemporaryDirectory() as folder, \
                small_disk(folder + "/backup", "2600k") as backup, \
                Group(sys.argv[1], folder) as group:
            case(group, backup)


if __name__ == "__main__":
    main()
