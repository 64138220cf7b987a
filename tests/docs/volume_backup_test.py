#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Copy a claim's data to an archive and into a new claim, with the commands of storage.md.

Usage: volume_backup_test.py RECKON
"""

import os
import sys

from tests import ROOT
from tests.docs import blocks
from tests.e2e import machine
from tests.e2e.server_group import expect
from tests.twin.csi import storage
from tests.twin.pods import lab

PAGE = ROOT / "docs/workloads/storage.md"
MOUNT = "/v"


def start(store, name, is_csi):
    """A volume with a running pod, and its directory as the container sees it."""
    volume = storage.Volume(store, name)
    if is_csi:
        volume.create()
        volume.add_pod()
    else:
        volume.add_pod_with_default_class()
    return volume, volume.process() / ("root" + MOUNT)


def fill(directory):
    (directory / "sub").mkdir(0o750)
    (directory / "sub/a file").write_bytes(os.urandom(1 << 20))
    (directory / ".hidden").touch(0o600)
    (directory / "link").symlink_to("sub/a file")
    os.chown(directory / "sub/a file", 1234, 5678)


def describe(directory):
    return {path.relative_to(directory): (path.lstat().st_mode, path.lstat().st_uid,
                                          path.lstat().st_gid, path.is_file() and path.read_bytes())
            for path in directory.rglob("*")}


def run(command, volume):
    volume.storage.node.machine.run("pod=%s.1 claim=%s\n%s" % (
        volume.name, volume.name, command.replace("/data", MOUNT)))


def main():
    lab.enter()
    *backups, restore = blocks.commands(PAGE, "Back up and restore volume data")
    expect(len(backups) == 2, "the page has two ways to back up")
    with lab.Lab() as cluster:
        cluster.begin(sys.argv[1])
        (cluster.folder / "bin/kubectl").symlink_to(machine.kubectls()[-1])
        node, = cluster.add(lab.Agent)
        node.machine.write("/etc/kubernetes/admin.conf",
                           (cluster.folder / "kubeconfig").read_text())
        store = storage.Storage(node)
        store.start_driver(storage.DRIVER, attachRequired=False)
        for kind in "local", "csi":
            source, original = start(store, kind, kind == "csi")
            fill(original)
            for number, backup in enumerate(backups):
                target, copy = start(store, "%s-copy-%d" % (kind, number), kind == "csi")
                run(backup, source)
                run(restore + "rm volume.tar", target)
                expect(describe(copy) == describe(original), "the same files after " + backup)
        cluster.expect_no_sanitizer_reports()


if __name__ == "__main__":
    main()
