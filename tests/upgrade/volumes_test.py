#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""An agent takes over the volumes that the previous release has mounted, and later unmounts them.

Usage: volumes_test.py RECKON
"""

import shutil
import subprocess
import sys

from tests.e2e.server_group import expect
from tests.twin.csi import storage
from tests.twin.pods import lab
from tests.upgrade import releases


class OldAgent(lab.Agent):
    program = "reckon-old"

    def upgrade(self):
        self.program = "reckon"
        self.start()

    def stop(self):
        self.machine.run("kill $(cat /run/node.pid); flock /run/node.lock true")


def csi(volume):
    volume.create()
    volume.add_pod()


def local_device(volume):
    disk = volume.storage.folder / "disk"
    subprocess.run(["mkfs.ext4", "-q", disk, "4M"], check=True, stdout=subprocess.DEVNULL)
    device = subprocess.check_output(["losetup", "--find", "--show", disk], text=True).strip()
    volume.storage.node.lab.callback(subprocess.run, ["losetup", "--detach", device], check=True)
    volume.bind(local={"path": device}, nodeAffinity={"required": {"nodeSelectorTerms": [
        {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}})
    volume.add_pod()


KINDS = {"csi": csi, "csi-shared": csi, "csi-deleted": csi, "inline": storage.Volume.add_inline_pod,
         "class": storage.Volume.add_pod_with_default_class, "device": local_device,
         "empty-dir": lambda volume: volume.add_pod({"emptyDir": {}}),
         "memory": lambda volume: volume.add_pod({"emptyDir": {"medium": "Memory"}})}


def expect_data(volume):
    expect((volume.process() / "root/v/data").read_text() == volume.name,
           volume.name + " has its data")


def paths(volume, method, key):
    return {call[key] for call in volume.calls(method)}


def expect_released(volume):
    volume.storage.wait_for(volume.name + " is unmounted and detached", lambda: (
        set(volume.phases()) == {"deleted"} and not volume.mounts() and not volume.is_in_use()
        and volume.name not in volume.storage.attachments))
    volume.storage.refresh()
    staged = paths(volume, storage.STAGE, "staging")
    expect(len(staged) <= 1 and paths(volume, storage.UNSTAGE, "staging") == staged,
           "one staging path: %s" % volume.calls())
    published = paths(volume, storage.PUBLISH, "target")
    expect(len(published) == len(volume.uids)
           and paths(volume, storage.UNPUBLISH, "target") == published,
           "one target path for each pod: %s" % volume.calls())


def restart_container(volume):
    store = volume.storage
    store.node.machine.run("kill -KILL " + volume.process().name)
    store.wait_for(volume.name + " has restarted", lambda: [
        (one["restartCount"], *one["state"]) for one in
        store.pods[list(volume.uids)[-1]]["status"]["containerStatuses"]] == [(1, "running")])


def check_upgrade(store):
    volumes = {name: storage.Volume(store, name) for name in KINDS}
    for name, create in KINDS.items():
        create(volumes[name])
    processes = {name: volume.process() for name, volume in volumes.items()}
    for name, directory in processes.items():
        (directory / "root/v/data").write_text(name)

    store.node.stop()
    deleted = volumes.pop("csi-deleted")
    deleted.delete_pods()
    store.node.upgrade()
    expect_released(deleted)

    # The new pod shares the old staging path, and outlives the pod that it was staged for.
    shared = volumes.pop("csi-shared")
    shared.add_pod()
    expect_data(shared)
    store.api.ask("DELETE", storage.CORE + "pods/csi-shared.1")
    store.wait_for("the old pod is deleted", lambda: shared.phases()[0] == "deleted")

    for name, volume in volumes.items():
        expect(volume.process() == processes[name], name + " has the same process")
        expect_data(volume)
        restart_container(volume)
        expect_data(volume)
        expect(not volume.calls(storage.UNPUBLISH), name + " is still published")
    for volume in shared, volumes["csi"]:
        expect(not volume.calls(storage.UNSTAGE) and volume.is_in_use()
               and list(volume.mounts()) == ["staging", "target"], volume.name + " is still staged")

    for volume in shared, *volumes.values():
        volume.delete_pods()
    for volume in shared, volumes["csi"], volumes["inline"]:
        expect_released(volume)
    store.wait_for("all pods are deleted", lambda: not store.pods)
    return volumes


def main():
    lab.enter()
    old = releases.binary("previous")
    if old is None:
        sys.exit(77)
    with lab.Lab() as cluster:
        cluster.begin(sys.argv[1])
        shutil.copy(old, cluster.folder / "bin" / OldAgent.program)
        node, = cluster.add(OldAgent)
        store = storage.Storage(node)
        store.start_driver(storage.DRIVER, volumeLifecycleModes=["Persistent", "Ephemeral"])
        volumes = check_upgrade(store)
        uids = [uid for volume in volumes.values() for uid in volume.uids.values()]
        device = store.api.get(storage.VOLUMES + "/device")["spec"]["local"]["path"]
        store.wait_for("no mount is left", lambda: not [
            line for line in node.machine.path("/proc/1/mountinfo").read_text().splitlines()
            if device in line.split() or any(uid in line for uid in uids)])
        kept = [*store.folder.glob("*/data"),
                *node.machine.path(lab.AGENT_DATA).glob("persistent/*/data")]
        expect({"csi", "csi-shared", "csi-deleted", "class"} <= {one.read_text() for one in kept},
               "the data of the claims is kept: %s" % kept)
        cluster.expect_no_sanitizer_reports()


if __name__ == "__main__":
    main()
