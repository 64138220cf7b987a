#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Mount the same PersistentVolumes on a kubelet and on reckon's agent, and compare the results.

Usage: persistent_volumes_test.py RECKON
"""

import os
import re
import stat
import subprocess
import sys

from tests.e2e.server_group import expect
from tests.twin.pods import lab

ROOT = "/api/v1/namespaces/default/"
# What the node has at the volume's path, the volume's spec, and whether the pod only reads.
CASES = {
    "directory": ("directory", {"local": {}}, False),
    "directory-read-only": ("directory", {"local": {}, "accessModes": ["ReadOnlyMany"]}, True),
    "directory-options": ("directory", {"local": {}, "mountOptions": ["noexec", "nosuid"]}, False),
    "directory-absent": ("absent", {"local": {}}, False),
    "directory-elsewhere": ("directory", {"local": {}, "nodeAffinity": {"required": {
        "nodeSelectorTerms": [{"matchExpressions": [{"key": "a", "operator": "Exists"}]}]}}},
        False),
    "device": ("ext4", {"local": {}, "accessModes": ["ReadWriteOncePod"]}, False),
    "device-read-only": ("ext4", {"local": {}, "accessModes": ["ReadOnlyMany"]}, True),
    "device-options": ("ext4", {"local": {}, "mountOptions": ["noatime", "commit=7"]}, False),
    "device-bad-option": ("ext4", {"local": {}, "mountOptions": ["noatiem"]}, False),
    "device-blank": ("blank", {"local": {"fsType": "ext3"}}, False),
    "device-blank-read-only": ("blank", {"local": {}}, True),
    "device-raw": ("blank", {"local": {}, "volumeMode": "Block"}, False),
    "host-directory": ("directory", {"hostPath": {"type": "Directory"}}, True),
    "host-new-directory": ("absent", {"hostPath": {"type": "DirectoryOrCreate"}}, False),
    "host-file": ("file", {"hostPath": {"type": "File"}}, False),
    "host-new-file": ("absent", {"hostPath": {"type": "FileOrCreate"}}, False),
    "host-wrong-type": ("file", {"hostPath": {"type": "Directory"}}, False),
    "host-untyped": ("absent", {"hostPath": {}}, False)}
DEFAULTS = {
    "accessModes": ["ReadWriteOnce"], "volumeMode": "Filesystem", "storageClassName": "",
    "capacity": {"storage": "1Mi"}, "persistentVolumeReclaimPolicy": "Retain",
    "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
        {"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}}
# These need a driver or a server, or the agent does not support them.
UNTESTED = """csi volumeAttributesClassName nfs iscsi fc flexVolume cephfs rbd glusterfs cinder
    flocker gcePersistentDisk awsElasticBlockStore azureDisk azureFile vsphereVolume quobyte
    photonPersistentDisk portworxVolume scaleIO storageos""".split()
FAILING = {"directory-absent", "directory-elsewhere", "device-bad-option", "device-blank-read-only",
           "host-wrong-type"}


def detach(device):
    """The kubelet puts a loop device of its own on a raw volume."""
    for other in subprocess.check_output(["losetup", "-nO", "NAME", "-j", device]).split():
        subprocess.run(["losetup", "--detach", other], check=False)
    subprocess.run(["losetup", "--detach", device], check=False)


class Volume:
    def __init__(self, node, case):
        self.node, self.api, self.name = node, node.lab.api, "%s-%s" % (node.kind, case)
        self.disk, self.content = node.lab.folder / self.name, None
        kind, fields, is_read_only = CASES[case]
        spec = {**DEFAULTS, **fields, "claimRef": {"namespace": "default", "name": self.name}}
        source = "local" if "local" in spec else "hostPath"
        spec[source] = {**spec[source], "path": self.prepare(kind)}
        self.fields = set(spec)
        self.create("/api/v1/persistentvolumes", spec)
        self.create(ROOT + "persistentvolumeclaims", {
            **{key: spec[key] for key in ("accessModes", "volumeMode", "storageClassName")},
            "volumeName": self.name, "resources": {"requests": spec["capacity"]}})
        lab.wait_for("the claim is bound", lambda: self.phase("persistentvolumeclaims") == "Bound")
        use = {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}
        if spec["volumeMode"] == "Block":
            use = {"volumeDevices": [{"name": "v", "devicePath": "/v"}]}
        self.create(ROOT + "pods", {
            "nodeName": node.name, "securityContext": {"fsGroup": 77}, "hostNetwork": True,
            "containers": [{"name": "main", "image": lab.IMAGE + "pause", **use,
                            "env": [{"name": "CASE", "value": self.name}]}],
            "volumes": [{"name": "v", "persistentVolumeClaim": {
                "claimName": self.name, "readOnly": is_read_only}}]})

    def create(self, path, spec):
        self.api.ask("POST", path, {"metadata": {"name": self.name}, "spec": spec})

    def phase(self, resource):
        return self.api.get("%s%s/%s" % (ROOT, resource, self.name))["status"]["phase"]

    def prepare(self, kind):
        path = "/var/lib/" + self.name
        if kind == "directory":
            self.node.machine.path(path).mkdir()
        elif kind == "file":
            self.node.machine.path(path).touch()
        elif kind != "absent":
            self.disk.write_bytes(bytes(4 << 20))
            if kind == "ext4":
                subprocess.run(["mkfs.ext4", "-q", self.disk], check=True)
            self.content = self.disk.read_bytes()
            path = subprocess.check_output(
                ["losetup", "-f", "--show", self.disk], text=True).strip()
            self.node.lab.callback(detach, path)
        return path

    def failure(self):
        return [one["message"] for one in self.api.get(
            ROOT + "events?fieldSelector=reason%3DFailedMount,involvedObject.name%3D"
            + self.name)["items"]]

    def describe(self):
        process = lab.wait_for(self.name + " runs", lambda: self.node.process("CASE=" + self.name))
        status = os.stat(process / "root/v")
        return {"file": (stat.filemode(status.st_mode), status.st_uid, status.st_gid),
                "mount": re.findall(r" /v (\S+) .*- (\S+) \S+ (\S+)",
                                    (process / "mountinfo").read_text()),
                "is changed": self.content and self.content != self.disk.read_bytes()}


def main():
    lab.enter()
    with lab.Lab() as cluster:
        cluster.begin(sys.argv[1])
        nodes = cluster.add(lab.Kubelet, lab.Agent)
        pairs = {case: [Volume(node, case) for node in nodes] for case in CASES}
        schemas = cluster.api.get("/openapi/v3/api/v1")["components"]["schemas"]
        missing = set(schemas["io.k8s.api.core.v1.PersistentVolumeSpec"]["properties"]).difference(
            UNTESTED, *(pair[0].fields for pair in pairs.values()))
        expect(not missing, "the cases have the fields %s" % missing)
        differing = []
        for case, pair in pairs.items():
            if case in FAILING:
                for volume in pair:
                    lab.wait_for(volume.name + " fails", volume.failure)
                    expect(volume.phase("pods") == "Pending", volume.name + " does not start")
            elif (theirs := pair[0].describe()) != (ours := pair[1].describe()):
                print("%s:\n    kubelet %s\n    agent   %s" % (case, theirs, ours))
                differing.append(case)
        reason = str(pairs["device-bad-option"][1].failure())
        expect(re.search("bad option|Unknown parameter", reason), "mount says why: " + reason)
        expect(not differing, "no volume differs")
        cluster.expect_no_sanitizer_reports()


if __name__ == "__main__":
    main()
