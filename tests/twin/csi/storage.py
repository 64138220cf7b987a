# SPDX-License-Identifier: Apache-2.0
"""The scripted CSI driver on a node of tests/twin/pods, its sidecars, and volumes that use it."""

import collections
import json
import re
import shutil

from tests.e2e import csi_driver
from tests.twin.pods import lab

DRIVER = "scripted.test"
CORE = "/api/v1/namespaces/default/"
STORAGE = "/apis/storage.k8s.io/v1/"
ATTACHMENTS = STORAGE + "volumeattachments"
VOLUMES = "/api/v1/persistentvolumes"
STAGE, PUBLISH, EXPAND = "NodeStageVolume", "NodePublishVolume", "NodeExpandVolume"
UNPUBLISH, UNSTAGE = "NodeUnpublishVolume", "NodeUnstageVolume"
FINALIZER = "external-attacher/scripted"


class Storage:
    """refresh() reads the state of all volumes at once, and does the work of external-attacher."""

    def __init__(self, node):
        self.node, self.api = node, node.lab.api
        self.folder = node.lab.folder / "volumes"
        self.folder.mkdir()
        self.program = shutil.copy(csi_driver.__file__, node.lab.folder)
        path = self.folder / (node.name + ".log")
        path.touch()
        self.log = node.lab.enter_context(path.open("rb"))
        self.calls, self.scripts = collections.defaultdict(list), collections.defaultdict(dict)
        self.pods, self.claims, self.attachments, self.events = {}, {}, {}, []
        self.in_use, self.mounts = [], set()
        self.api.ask("POST", STORAGE + "storageclasses", {
            "metadata": {"name": "scripted"}, "provisioner": DRIVER, "allowVolumeExpansion": True})

    def declare_driver(self, name, **spec):
        self.api.ask("POST", STORAGE + "csidrivers", {"metadata": {"name": name}, "spec": spec})

    def start_driver(self, name, **spec):
        self.declare_driver(name, **spec)
        self.node.machine.run("setsid --fork /usr/bin/python3 %s %s %s %s &>>/var/log/driver.log"
                              % (self.program, name, self.node.name, self.folder))
        lab.wait_for(name + " is registered", lambda: name in [
            driver["name"] for one in self.items(STORAGE + "csinodes")
            for driver in one["spec"].get("drivers") or []])

    def items(self, path):
        return self.api.get(path)["items"]

    def by_name(self, path):
        return {one["metadata"]["name"]: one for one in self.items(path)}

    def refresh(self):
        self.pods = self.by_name(CORE + "pods")
        self.claims = self.by_name(CORE + "persistentvolumeclaims")
        self.events = self.items(CORE + "events")
        self.in_use = self.node.read()["status"].get("volumesInUse", [])
        self.attachments = {one["spec"]["source"]["persistentVolumeName"]: one
                            for one in self.items(ATTACHMENTS)}
        self.mounts = {line.split()[4] for line in
                       self.node.machine.path("/proc/1/mountinfo").read_text().splitlines()}
        while (line := self.log.readline()).endswith(b"\n"):
            call = json.loads(line)
            self.calls[call["script"]].append(call)
        self.log.seek(-len(line), 1)
        for name, attachment in self.attachments.items():
            self.reconcile(attachment, self.scripts[name])

    def wait_for(self, what, condition):
        def is_met():
            self.refresh()
            return condition()

        return lab.wait_for(what, is_met)

    def reconcile(self, attachment, script):
        """The script's keys "attach" and "detach" have "hang", or the number of a gRPC code."""
        metadata, status = attachment["metadata"], attachment.get("status", {})
        verb = "detach" if "deletionTimestamp" in metadata else "attach"
        outcome = script.get(verb)

        def patch(suffix, body):
            self.api.ask("PATCH", "%s/%s%s" % (ATTACHMENTS, metadata["name"], suffix), body,
                         codes=[200, 404])

        if outcome == "hang" or outcome and verb + "Error" in status:
            return
        if outcome:
            patch("/status", {"status": {
                verb + "Error": {"message": "the script says so", "errorCode": outcome}}})
        elif verb == "detach":
            patch("", {"metadata": {"finalizers": None}})
        elif not status.get("attached"):
            patch("", {"metadata": {"finalizers": [FINALIZER]}})
            patch("/status", {"status": {"attached": True, "attachError": None}})


class Volume:
    """A PersistentVolume and its claim. Its pods are called NAME.1, NAME.2 and so on."""

    def __init__(self, storage, name):
        self.storage, self.api, self.name = storage, storage.api, name
        self.handle, self.driver, self.uids = "id-" + name, DRIVER, {}

    def script(self, **script):
        self.storage.scripts[self.name] = script
        csi_driver.write_script(self.storage.folder, self.handle, script)

    def create(self, driver=DRIVER, **csi):
        self.driver = driver
        self.bind(csi={"driver": driver, "volumeHandle": self.handle, **csi})

    def bind(self, **source):
        common = {"accessModes": ["ReadWriteOnce"], "storageClassName": "scripted"}
        self.api.ask("POST", VOLUMES, {"metadata": {"name": self.name}, "spec": {
            **common, **source, "capacity": {"storage": "1Gi"},
            "claimRef": {"namespace": "default", "name": self.name}}})
        self.api.ask("POST", CORE + "persistentvolumeclaims", {
            "metadata": {"name": self.name}, "spec": {
                **common, "volumeName": self.name, "resources": {"requests": {"storage": "1Gi"}}}})
        lab.wait_for("the claim is bound", lambda: self.api.get(
            CORE + "persistentvolumeclaims/" + self.name)["status"]["phase"] == "Bound")

    def add_pod(self, source=None, is_read_only=False, **spec):
        name = "%s.%d" % (self.name, len(self.uids) + 1)
        source = source or {
            "persistentVolumeClaim": {"claimName": self.name, "readOnly": is_read_only}}
        pod = self.api.ask("POST", CORE + "pods", {"metadata": {"name": name}, "spec": {
            "nodeName": self.storage.node.name, "hostNetwork": True,
            "automountServiceAccountToken": False, "terminationGracePeriodSeconds": 1,
            "volumes": [{"name": "v", **source}],
            "containers": [{"name": "main", "image": lab.IMAGE + "pause",
                            "env": [{"name": "POD", "value": name}],
                            "volumeMounts": [{"name": "v", "mountPath": "/v"}]}], **spec}})
        self.uids[name] = pod["metadata"]["uid"]

    def add_inline_pod(self):
        self.add_pod({"csi": {"driver": DRIVER, "volumeAttributes": {"script": self.handle}}})

    def add_pod_with_default_class(self):
        """The scheduler chooses the node of such a claim."""
        self.api.ask("POST", CORE + "persistentvolumeclaims", {
            "metadata": {"name": self.name}, "spec": {
                "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        self.add_pod(nodeName=None)

    def process(self):
        """Wait until the last pod runs, and return the directory of its container in /proc."""
        return self.storage.wait_for(
            self.name + " runs", lambda: self.phases()[-1] == "Running"
            and self.storage.node.process("POD=" + list(self.uids)[-1]))

    def delete_pods(self):
        for name in self.uids:
            self.api.ask("DELETE", CORE + "pods/" + name, codes=[200, 404])

    def resize(self, size):
        """Change the request, and write what external-resizer does for a node-only expansion."""
        claim, size = CORE + "persistentvolumeclaims/" + self.name, {"storage": size}
        self.api.ask("PATCH", claim, {"spec": {"resources": {"requests": size}}})
        self.api.ask("PATCH", claim + "/status", {"status": {
            "allocatedResources": size,
            "allocatedResourceStatuses": {"storage": "ControllerResizeInProgress"}}})
        self.api.ask("PATCH", VOLUMES + "/" + self.name, {"spec": {"capacity": size}})
        self.api.ask("PATCH", claim + "/status", {"status": {
            "allocatedResourceStatuses": {"storage": "NodeResizePending"},
            "conditions": [{"type": "FileSystemResizePending", "status": "True"}]}})

    def calls(self, method=None):
        return [one for one in self.storage.calls[self.handle] if method in (None, one["method"])]

    def phases(self):
        """The phase of each pod that the volume has had."""
        def phase(pod):
            if pod is None:
                return "deleted"
            if "deletionTimestamp" in pod["metadata"]:
                return "Terminating"
            return pod["status"]["phase"]

        return [phase(self.storage.pods.get(name)) for name in self.uids]

    def mounts(self):
        """The paths that the driver was given and has mounted."""
        return {key: paths for key in ("staging", "target") if (paths := self.storage.mounts & {
            one.get(key) for one in self.calls()})}

    def is_in_use(self):
        return "kubernetes.io/csi/%s^%s" % (self.driver, self.handle) in self.storage.in_use

    def without_uids(self, text):
        for uid in self.uids.values():
            text = text.replace(uid, "UID")
        return re.sub("csi-[0-9a-f]{64}", "csi-HASH", text) if self.is_inline() else text

    def is_inline(self):
        return self.name not in self.storage.claims
