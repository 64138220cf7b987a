#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Every kind of damage on every kind of file in a data directory.

    matrix_test.py RECKON single|member

A single server has all acknowledged writes, or exits with code 4 and names the file. A member of a
cluster repairs its store from its peers.
"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.e2e.damage import file_damage
from tests.e2e.server_group import Group, enter, expect

STORE = ("archive", "journal", "volume", "watermark")
KEYS = ("pki/ca.key", "pki/seal.keys")


def copy(source, target):
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


def read_keys(data):
    return {name: Path(data, name).read_bytes() for name in KEYS if Path(data, name).exists()}


def start_damaged(group, name):
    """The outcome, which must be one of the allowed ones."""
    log = Path(group.folder, "1.log")
    log.write_text("")
    keys = read_keys(group.data(1))
    if group.try_start(1):
        expect("acknowledged" in file_damage.names(group, 1), "the last write is there")
        expect(group.processes[1].poll() is None, "the server runs")
        if name.name == "seal.keys":
            key = Path(group.folder, "good", name).read_text()
            expect(key in Path(group.data(1), name).read_text(), "the key is restored")
        group.kill(1)
        return "serves"
    code = group.processes.pop(1).wait()
    kind = file_damage.kind_of(name.name)
    reason = log.read_text().splitlines()[-1]
    expect(code == 4, "exit code 4 instead of %d: %s" % (code, reason))
    expect(kind in reason, "the message names the file: " + reason)
    expect(read_keys(group.data(1)) == keys, "the keys are unchanged")
    return reason


def check_single(group):
    old, good = group.folder + "/old", group.folder + "/good"
    group.begin(1)
    file_damage.fill(group)
    group.kill(1)
    copy(group.data(1), old)
    group.start(1)
    for name in ("earlier", "acknowledged"):
        file_damage.write(group, 1, name)
    group.kill(1)
    copy(group.data(1), good)
    for name in file_damage.files(good).values():
        for kind, damage in file_damage.KINDS.items():
            copy(good, group.data(1))
            path = Path(group.data(1), name)
            damage(path, Path(old, name))
            if not path.exists() or path.read_bytes() != Path(good, name).read_bytes():
                print("%s, %s:" % (name, kind), end=" ", flush=True)
                print(start_damaged(group, name))


def check_member(group):
    old = group.folder + "/old"
    group.begin(3)
    file_damage.fill(group)
    file_damage.copy_running(group, 3, old)
    count = 0
    for file_kind in reversed(STORE):
        for kind, damage in file_damage.KINDS.items():
            count += 1
            file_damage.write(group, 3, "write-%d" % count)
            group.kill(3)
            name = file_damage.files(group.data(3)).get(file_kind)
            print("%s, %s" % (name, kind), flush=True)
            if name is not None:
                damage(Path(group.data(3), name), Path(old, name))
            group.start(3)
            expect("write-%d" % count in file_damage.names(group, 3), "the last write is there")
            file_damage.wait_until_repaired(group, 3)
    expect(len(file_damage.names(group, 3)) > count, "all writes are there")


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-damage-") as folder, Group(
            sys.argv[1], folder, "--journal-size", "48") as group:
        {"single": check_single, "member": check_member}[sys.argv[2]](group)


if __name__ == "__main__":
    main()
