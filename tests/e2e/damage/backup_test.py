#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""After retention, a single server and its backup replace each other's lost past states.

    backup_test.py RECKON
"""

import glob
import os
import pathlib
import struct
import sys
import tempfile

from tests.e2e.backup_history_test import read_at, trim_log, wait_until_shipped, write
from tests.e2e.damage import file_damage
from tests.e2e.server_group import Group, enter, expect, wait_for

PAGE = 4096


def lmdb_values(data, page):
    """The key, offset and size of each value below a page of an LMDB file."""
    flags, lower = struct.unpack_from("<HH", data, page * PAGE + 10)
    for node in struct.unpack_from("<%dH" % (lower // 2 - 8), data, page * PAGE + 16):
        size, kind, length = struct.unpack_from("<IHH", data, page * PAGE + node)
        end = page * PAGE + node + 8 + length
        if flags == 1:
            yield from lmdb_values(data, size)
        else:
            offset = struct.unpack_from("<Q", data, end)[0] * PAGE + 16 if kind == 1 else end
            yield data[end - length:end], offset, size


def damage_oldest_snapshot(path):
    data = path.read_bytes()
    _, root = max(struct.unpack_from("<Q8xQ", data, meta + 128)[::-1] for meta in (0, PAGE))
    table, = (offset for key, offset, _ in lmdb_values(data, root) if key == b"shelf")
    _, offset, size = list(lmdb_values(data, struct.unpack_from("<Q", data, table + 40)[0]))[1]
    file_damage.flip(path, offset + size // 2)


def readable(group, number, past):
    return {revision: value for revision, value in past.items()
            if read_at(group, number, revision) == value}


def run(group):
    def is_restored():
        return group.run(2, "restore", backup, "--backup-key", group.data(1) + "/pki/ca.key",
                         "--advertise", group.address(2), "--to", str(max(past)))

    backup = group.folder + "/backup"
    group.begin(1)
    trim_log(group, write(group, 1, "old", "first"), backup)
    past = {write(group, 1, "old", value): value for value in "abc"}
    write(group, 1, "old", "last")
    group.kill(1)
    damage_oldest_snapshot(pathlib.Path(group.data(1), "archive"))
    group.start(1, "--backup-to", backup)
    wait_for("the damage is found",
             lambda: "StorageDamaged" in group.ask(1, "GET", "/api/v1/events")[1])
    log = pathlib.Path(group.folder, "1.log")
    wait_for("the snapshot is rebuilt", lambda: "rebuilt the past state" in log.read_text())
    wait_for("the past states are back", lambda: readable(group, 1, past) == past)
    wait_for("the status is healthy", lambda: group.status(1))

    wait_until_shipped(group, 1)
    for path in glob.glob(backup + "/*_*"):
        os.remove(path)
    write(group, 1, "filler", "")
    wait_for("the loss is noticed", lambda: glob.glob(backup + "/reckon-backup-*"))
    wait_until_shipped(group, 1)
    wait_for("the backup is shipped again", is_restored)
    group.start(2)
    wait_for("the API answers", lambda: readable(group, 2, past))
    expect(readable(group, 2, past) == past, "the backup has the server's past states")


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-backup-") as folder, Group(
            sys.argv[1], folder, "--journal-size", "16") as group:
        run(group)


if __name__ == "__main__":
    main()
