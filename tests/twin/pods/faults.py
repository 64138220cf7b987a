# SPDX-License-Identifier: Apache-2.0
"""Faults of one node. Each function causes one, checks what must work meanwhile, and ends it."""

import contextlib
import os
import shutil

from tests.docs import hosts
from tests.e2e.server_group import expect
from tests.twin.pods import inputs, steps
from tests.twin.pods.lab import wait_for


def restart(load):
    load.node.kill()
    load.node.start()


def power_cut(load):
    load.node.cut_power()
    for one in load.pods:
        one.record_kill()
    load.node.boot()
    wait_for("the node reports its new boot", lambda: load.node.machine.path(
        "/run/boot_id").read_text().strip() == load.node.read()["status"]["nodeInfo"]["bootID"])
    load.expect_restarts()


def unreachable_api(load):
    """A container that needs a Secret restarts meanwhile."""
    one = load.start()
    hosts.ip("link set %s nomaster" % load.node.name)
    one.order("main", "finish 3")
    wait_for("a container restarts without the API", lambda: one.count("main", "start") == 2)
    hosts.ip("link set %s master lan" % load.node.name)
    load.until(one, "a pod's restart is reported", lambda: steps.has_restarted(one, "main"))
    load.delete(one)


def full_disk(load):
    """One pod fills the disk through an emptyDir. Only that pod is evicted."""
    def free_bytes():
        disk = os.statvfs(load.node.machine.path("/var/lib"))
        return disk.f_bavail * disk.f_frsize

    one, before = load.start(inputs.part_of("empty")), free_bytes()
    one.order("main", "fallocate -l %d /v/empty/a; cat /dev/zero >/v/empty/b" % (before - 2 ** 22))
    load.until(one, "a pod is evicted", lambda: one.pod["status"].get("reason") == "Evicted")
    wait_for("the disk has space again", lambda: free_bytes() > before / 2)
    load.delete(one)
    wait_for("the disk pressure ends", load.node.is_ready)
    load.node.import_images()  # The unused ones are gone.


def hung_mount(load):
    """One pod's host path is on a FUSE file system that never answers."""
    one = load.prepare(inputs.part_of("host-directory"))
    path, = (volume["hostPath"]["path"] for volume in one.spec["volumes"]
             if volume["name"] == "host-directory")
    load.node.machine.run(
        "exec 7<>/dev/fuse; mount -i -t fuse -o fd=7,rootmode=40000,user_id=0,group_id=0 hung %s; "
        "tail -f /dev/null &>/dev/null & echo $! >/run/fuse.pid" % path)
    one.create()
    load.exercise()
    expect(not one.journal(), "the mount hangs")
    load.node.machine.run("umount --lazy --no-canonicalize %s; kill $(cat /run/fuse.pid)" % path)
    load.until(one, "a pod starts after the mount is back", lambda: steps.has_started(one))
    load.delete(one)


@contextlib.contextmanager
def hanging_runc(machine, word):
    """Calls of runc wait if their bundle's configuration contains the word."""
    runc = shutil.which("runc", path=hosts.SYSTEM_PATH)
    machine.write("/run/hanging-runc", """#!/bin/sh
        for word; do
            [ -e /run/hang ] && grep -qs %s "${word#--bundle=}/config.json" || continue
            touch /run/hung
            while [ -e /run/hang ]; do sleep 1; done
        done
        exec /run/real-runc "$@"\n""" % word)
    machine.run("rm -f /run/hung; touch /run/hang; chmod +x /run/hanging-runc; "
                "[ -e /run/real-runc ] || cp {0} /run/real-runc; "
                "mount --bind /run/hanging-runc {0}".format(runc))
    yield
    machine.run("umount --lazy %s; rm /run/hang" % runc)


def hung_runtime(load):
    """runc hangs while it creates one pod's container."""
    one = load.prepare()
    with hanging_runc(load.node.machine, one.namespace + "/twin-out"):
        one.create()
        wait_for("runc hangs", load.node.machine.path("/run/hung").exists)
        load.exercise()
    load.until(one, "a pod starts after runc is back", lambda: steps.has_started(one))
    load.delete(one)


def deleted_node(load):
    """A kubelet registers again only when it restarts. Until then, its pods may be collected."""
    load.node.lab.api.ask("DELETE", "/api/v1/nodes/" + load.node.name)
    restart(load)
    wait_for("the node is back", load.node.is_ready)
    load.allow_new_addresses()


def deleted_sources(load):
    """A running pod keeps its files, and a new one starts when the Secret is back."""
    late = load.prepare()
    for one in load.server, late:
        one.api.ask("DELETE", one.root + "secrets/secret")
    late.create()
    load.exercise()
    load.check_files()
    expect(not late.journal(), "a pod waits for its Secret")
    for one in load.server, late:
        one.create_sources()
    load.until(late, "a pod starts after the Secret is back", lambda: steps.has_started(late))
    load.delete(late)


def deleted_claim(load):
    """The claim stays, and is usable, until its pod is gone."""
    one = load.start(inputs.part_of("claim"))
    claim = one.root + "persistentvolumeclaims/data"
    one.api.ask("DELETE", claim)
    one.order("main", "echo data >/v/claim/file; finish 3")
    load.until(one, "a pod restarts", lambda: steps.has_restarted(one, "main"))
    one.api.get(claim)
    load.delete(one)
    wait_for("the claim is gone", lambda: one.api.fetch("GET", claim)[0] == 404)
    expect((one.folder / "claim-data/file").read_text() == "data\n", "the volume keeps its data")


FAULTS = {one.__name__.replace("_", "-"): one for one in (
    restart, power_cut, unreachable_api, full_disk, hung_mount, hung_runtime, deleted_node,
    deleted_sources, deleted_claim)}
