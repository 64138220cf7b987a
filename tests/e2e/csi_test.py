# SPDX-License-Identifier: Apache-2.0
"""A CSI driver, deployed as a DaemonSet that registers on every node.

The driver (csi_driver.py) uses the real gRPC library. The test simulates its sidecars, such as
external-attacher, with kubectl.
"""

import json
import os
import subprocess
import threading

from tests.e2e import csi_driver, machine
from tests.profile import production
from tests.support import https

WAIT = "--timeout=%ds" % machine.TIMEOUT_S
DRIVER = "folders.example.com"
PYTHON = "/usr/bin/python3"
WAITING = "trap exit TERM; while :; do sleep 1; done"


def put(here, kind, name, group="v1", **parts):
    path = os.path.join(here.folder, name + ".json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": group, "kind": kind, "metadata": {"name": name}, **parts}, file)
    here.k("apply", "-f", path, expect="created|configured")


def host(name, path):
    return {"name": name, "hostPath": {"path": path, "type": "Directory"}}


def install(here, **spec):
    """The driver's CSIDriver and DaemonSet."""
    put(here, "CSIDriver", DRIVER, "storage.k8s.io/v1", spec=spec)
    script = os.path.join(machine.TOP, "tests/e2e/csi_driver.py")
    put(here, "DaemonSet", "driver", "apps/v1", spec={
        "selector": {"matchLabels": {"app": "driver"}},
        "template": {"metadata": {"labels": {"app": "driver"}}, "spec": {
            "terminationGracePeriodSeconds": 2,
            "volumes": [host("machine", "/"), host("kubelet", "/var/lib/kubelet"),
                        *(host(name.replace("_", "-"), "/var/lib/kubelet/" + name)
                          for name in ("plugins", "plugins_registry", "pods"))],
            "containers": [{
                "name": "driver", "image": machine.image()[0] + ":1",
                "securityContext": {"privileged": True},
                "env": [{"name": "NODE",
                         "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}],
                "command": ["/bin/busybox", "chroot", "/machine", PYTHON, script, DRIVER, "$(NODE)",
                            os.path.join(here.folder, "volumes")],
                "volumeMounts": [
                    {"name": "machine", "mountPath": "/machine",
                     "mountPropagation": "HostToContainer"},
                    {"name": "kubelet", "mountPath": "/machine/var/lib/kubelet",
                     "mountPropagation": "Bidirectional"}]}]}}})


def drivers_of(here, node):
    return here.get("csinode", node)["spec"]["drivers"] or []


def registers(here):
    """Each node reports the driver, its node ID and its topology."""
    here.await_output("get", "csinodes", expect="node1 +1 .*node2 +1 ")
    for node in ("node1", "node2"):
        key = "topology.%s/rack" % DRIVER
        if drivers_of(here, node) != [{"name": DRIVER, "nodeID": "id-of-" + node,
                                       "topologyKeys": [key], "allocatable": {"count": 4}}]:
            raise SystemExit("not what the driver says: %s" % drivers_of(here, node))
        here.await_output("get", "node", node, "--show-labels", expect=key)
        about = here.get("node", node)["metadata"]
        names = json.loads(about["annotations"]["csi.volume.kubernetes.io/nodeid"])
        if about["labels"][key] != "r1" or names != {DRIVER: "id-of-" + node}:
            raise SystemExit("the node does not say so: %s" % about)


class Attacher(threading.Thread):
    """Simulates external-attacher."""

    def __init__(self, here):
        super().__init__(daemon=True)
        self.address, self.tls = here.api(1), here.tls()
        self.over = threading.Event()
        self.start()

    def request(self, method, name="", body=None):
        with https.Client(self.address, self.tls, timeout=30) as client:
            return client.send(method, "/apis/storage.k8s.io/v1/volumeattachments" + name, body)[1]

    def run(self):
        while not self.over.wait(0.2):
            for one in self.request("GET")["items"]:
                self.work(one, "/" + one["metadata"]["name"])

    def work(self, one, name):
        if "deletionTimestamp" in one["metadata"]:
            self.request("PATCH", name + "/status", {"status": {"attached": False}})
            self.request("PATCH", name, {"metadata": {"finalizers": None}})
        elif not one["metadata"].get("finalizers"):
            self.request("PATCH", name,
                         {"metadata": {"finalizers": ["external-attacher/" + DRIVER]}})
        elif not one.get("status", {}).get("attached"):
            disk = {"disk": "/dev/" + one["spec"]["nodeName"]}
            self.request("PATCH", name + "/status",
                         {"status": {"attached": True, "attachmentMetadata": disk}})


def volume(here, name, mode="ReadWriteMany", **source):
    """A volume of the class "grows", and its claim."""
    size = {"storage": "10Mi"}
    put(here, "PersistentVolume", "pv-" + name, spec={
        "capacity": size, "accessModes": [mode], "storageClassName": "grows",
        "persistentVolumeReclaimPolicy": "Retain",
        "claimRef": {"namespace": "default", "name": name},
        "csi": {"driver": DRIVER, "volumeHandle": name, **source}})
    put(here, "PersistentVolumeClaim", name, spec={
        "accessModes": [mode], "storageClassName": "grows", "volumeName": "pv-" + name,
        "resources": {"requests": size}})


def claimed(name):
    return {"name": name, "persistentVolumeClaim": {"claimName": name}}


def pod(here, name, node, volumes, script="true"):
    """Each volume is mounted at /VOLUME."""
    put(here, "Pod", name, spec={
        "terminationGracePeriodSeconds": 1, "nodeSelector": {"kubernetes.io/hostname": node},
        "volumes": volumes,
        "containers": [{
            "name": "main", "image": machine.image()[0] + ":1",
            "command": ["sh", "-c", script + "; " + WAITING],
            "volumeMounts": [{"name": one["name"], "mountPath": "/" + one["name"]}
                             for one in volumes]}]})


def ready(here, name):
    here.k("wait", "--for=condition=Ready", "pod/" + name, WAIT, expect="met")


def asked_all(here, node, method, handle):
    """Return the node's `method` requests for volumes whose ID starts with `handle`."""
    with open(os.path.join(here.folder, "volumes", node + ".log"), encoding="utf-8") as file:
        lines = [json.loads(line) for line in file]
    return [line for line in lines
            if line["method"] == method and line["volume"].startswith(handle)]


def asked(here, node, method, handle):
    """Return the last request that asked_all() finds."""
    return asked_all(here, node, method, handle)[-1]


def mounts(here):
    """One node reads what the other writes, and a hung volume does not block other volumes."""
    here.k("create", "secret", "generic", "key", "--from-literal=word=open", expect="created")
    csi_driver.write_script(os.path.join(here.folder, "volumes"), "hung",
                            {"NodeStageVolume": "hang"})
    volume(here, "hung")
    volume(here, "data", volumeAttributes={"colour": "red"},
           nodeStageSecretRef={"name": "key", "namespace": "default"})
    pod(here, "writer", "node1", [claimed("data")], "echo kept > /data/page")
    ready(here, "writer")
    here.await_output("exec", "writer", "--", "cat", "/data/page", expect="kept")
    pod(here, "stuck", "node1", [claimed("hung")])
    pod(here, "plain", "node1", [])
    pod(here, "reader", "node2", [claimed("data")], "cat /data/page")
    ready(here, "plain")
    ready(here, "reader")
    here.until(lambda: "kept" in here.k("logs", "reader"), "the reader has read")
    staged, published = (asked(here, "node1", method, "data")
                         for method in ("NodeStageVolume", "NodePublishVolume"))
    if staged["secrets"] != {"word": "open"} or staged["context"] != {"disk": "/dev/node1"} or \
            published["attributes"]["csi.storage.k8s.io/pod.name"] != "writer":
        raise SystemExit("the driver does not know enough: %s %s" % (staged, published))
    here.await_output("describe", "pod", "writer", expect="SuccessfulAttachVolume")
    pod(here, "inline", "node1", [{"name": "own", "csi": {"driver": DRIVER}}], "echo > /own/page")
    ready(here, "inline")
    told = asked(here, "node1", "NodePublishVolume", "csi-")["attributes"]
    if told["csi.storage.k8s.io/ephemeral"] != "true":
        raise SystemExit("the driver does not know that the volume is the pod's own: %s" % told)


def grows(here):
    """A claim grows, external-resizer expands the volume, and the node expands the file system."""
    more = {"storage": "20Mi"}
    here.k("patch", "pvc", "data", "-p", json.dumps({"spec": {"resources": {"requests": more}}}),
           expect="patched")
    here.k("patch", "pv", "pv-data", "-p", json.dumps({"spec": {"capacity": more}}),
           expect="patched")
    here.k("patch", "pvc", "data", "--subresource=status", "-p", json.dumps({"status": {
        "conditions": [{"type": "FileSystemResizePending", "status": "True"}]}}), expect="patched")
    here.until(lambda: here.get("pvc", "data")["status"]["capacity"] == more, "the claim has grown")
    # Both nodes have the volume mounted. The first to see the new size calls the driver.
    sizes = [one["range"]["required"] for node in ("node1", "node2")
             for one in asked_all(here, node, "NodeExpandVolume", "data")]
    if not sizes or set(sizes) != {20 << 20}:
        raise SystemExit("the driver was asked for something else: %s" % sizes)


def moves(here):
    """A ReadWriteOnce volume moves to another node once the first node has unmounted it."""
    volume(here, "solo", "ReadWriteOnce")
    pod(here, "first", "node1", [claimed("solo")], "echo first > /solo/page")
    ready(here, "first")
    volume(here, "fifth")
    pod(here, "many", "node1", [claimed("fifth")])
    here.until(lambda: "exceed max volume count" in
               here.k("describe", "pod", "many", tells=False), "the node has enough volumes")
    here.k("delete", "pod", "many", expect="deleted")
    pod(here, "second", "node2", [claimed("solo")], "cat /solo/page")
    here.until(lambda: "Multi-Attach error for volume" in
               here.k("describe", "pod", "second", tells=False), "the second one says why")
    here.k("delete", "pod", "first", expect="deleted")
    ready(here, "second")
    here.until(lambda: "first" in here.k("logs", "second"), "the second one has read")
    here.k("delete", "pod", "second", "reader", "writer", "plain", "inline", expect="deleted")
    here.until(lambda: not [one for one in here.get("volumeattachments")
                            if one["spec"]["source"]["persistentVolumeName"] != "pv-hung"],
               "nothing is attached any more")


@production.without("pod-security", "the baseline standard forbids the privileged driver")
def start_driver(here):
    install(here, podInfoOnMount=True, volumeLifecycleModes=["Persistent", "Ephemeral"])
    registers(here)


def run(here):
    if subprocess.run([PYTHON, "-c", "import grpc"], check=False).returncode != 0:
        print("not tested: Python's gRPC is not installed")
        return
    start_driver(here)
    attacher = Attacher(here)
    put(here, "StorageClass", "grows", "storage.k8s.io/v1", provisioner=DRIVER,
        allowVolumeExpansion=True)
    mounts(here)
    grows(here)
    moves(here)
    attacher.over.set()
    here.k("delete", "daemonset", "driver", expect="deleted")
    here.until(lambda: not drivers_of(here, "node1"), "the driver has left")
