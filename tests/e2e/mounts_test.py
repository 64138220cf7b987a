# SPDX-License-Identifier: Apache-2.0
"""Image, block and nested volumes, with real containers and kubectl.

Files in an image volume can be read and executed, but not written. A missing image or path is
reported with Kubernetes' message. A block volume appears as a device in the container. The node
reports volume usage.
"""

import json
import os
import re
import subprocess

from tests.e2e import machine
from tests.e2e.devices_test import restart_agent
from tests.profile import production

WAIT = "--timeout=%ds" % machine.TIMEOUT_S
WAITING = "trap exit TERM; while :; do sleep 1; done"


def put(here, kind, name, **parts):
    path = os.path.join(here.folder, name + ".json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **parts}, file)
    here.k("apply", "-f", path, expect="created")


def pod(here, name, volumes, script=WAITING, spec=None, **container):
    """A pod that runs the script."""
    put(here, "Pod", name, spec={
        "terminationGracePeriodSeconds": 1, "volumes": volumes, "containers": [{
            "name": "main", "image": machine.image()[0] + ":1",
            "command": ["sh", "-c", script], **container}], **(spec or {})})


def image_volume(tag, **more):
    return {"name": "files", "image": {"reference": machine.image()[0] + tag, **more}}


def waits_with(here, name, reasons):
    def look():
        states = here.get("pod", name)["status"].get("containerStatuses", [])
        return any(one["state"].get("waiting", {}).get("reason") in reasons for one in states)
    here.until(look, "%s waits with %s" % (name, reasons[0]))


def an_image_is_a_volume(here):
    """Mount an image other than the container's, both whole and with a subPath."""
    mounts = [{"name": "files", "mountPath": "/files"},
              {"name": "files", "mountPath": "/part", "subPath": "bin"}]
    pod(here, "reader", [image_volume(":2")], volumeMounts=mounts)
    here.k("wait", "--for=condition=Ready", "pod/reader", WAIT, expect="met")
    here.k("exec", "reader", "--", "ls", "/files/bin/busybox", "/part/busybox", expect="/part/busy")
    here.k("exec", "reader", "--", "touch", "/files/new", code=1, expect="Read-only file system")
    here.k("exec", "reader", "--", "/files/bin/busybox", "echo", "runs", expect="runs")
    here.await_output("describe", "pod", "reader", expect='Successfully pulled image "%s:2"' %
                      machine.image()[0])
    mounted = here.get("pod", "reader")["status"]["containerStatuses"][0]["volumeMounts"][0]
    if "@sha256:" not in mounted["volumeStatus"]["image"]["imageRef"]:
        raise SystemExit("the status does not say which image it is: %s" % mounted)
    here.k("delete", "pod", "reader", expect="deleted")


def what_is_missing_says_why(here):
    """Errors are reported for a missing image, an image that may not be pulled, and a bad path."""
    mounts = [{"name": "files", "mountPath": "/files"}]
    pod(here, "lost", [image_volume(":none")], volumeMounts=mounts)
    pod(here, "never", [image_volume(":3", pullPolicy="Never")], volumeMounts=mounts)
    pod(here, "nowhere", [image_volume(":1")],
        volumeMounts=[{"name": "files", "mountPath": "/files", "subPath": "nowhere"}])
    waits_with(here, "lost", ["ErrImagePull", "ImagePullBackOff"])
    here.await_output("describe", "pod", "lost",
                      expect='Failed to pull image "%s:none"' % machine.image()[0])
    waits_with(here, "never", ["ErrImageNeverPull"])
    waits_with(here, "nowhere", ["CreateContainerError"])
    here.await_output("describe", "pod", "nowhere", expect='subPath "nowhere" of the image')
    here.k("delete", "pod", "lost", "never", "nowhere", expect="deleted")


def claim_disk(here, path, mode="Block", access="ReadWriteOnce"):
    """Create a claim for the block device `path` on node1."""
    terms = [{"matchExpressions": [
        {"key": "kubernetes.io/hostname", "operator": "In", "values": ["node1"]}]}]
    same = {"accessModes": [access], "volumeMode": mode, "storageClassName": "disks"}
    put(here, "PersistentVolume", "disk", spec={
        **same, "capacity": {"storage": "8Mi"}, "local": {"path": path},
        "nodeAffinity": {"required": {"nodeSelectorTerms": terms}}})
    put(here, "PersistentVolumeClaim", "disk", spec={
        **same, "resources": {"requests": {"storage": "8Mi"}}})


def a_disk_is_formatted_and_shared(here, device):
    def user(name, group):
        pod(here, name, [{"name": "disk", "persistentVolumeClaim": {"claimName": "disk"}}],
            spec={"nodeName": "node1", "securityContext": {"fsGroup": group}},
            volumeMounts=[{"name": "disk", "mountPath": "/disk"}])

    def expect_group(name, group):
        here.k("wait", "--for=condition=Ready", "pod/" + name, WAIT, expect="met")
        here.k("exec", name, "--", "stat", "-c", "group %g", "/disk/lost+found",
               expect="group %d" % group)

    claim_disk(here, device, "Filesystem")
    for name, group in (("first", 1000), ("second", 2000)):
        user(name, group)
        expect_group(name, 1000)
    here.await_output("describe", "pod", "second", expect="Warning +AlreadyMountedVolume")
    here.k("delete", "pod/first", "pod/second", "pvc/disk", "pv/disk", expect="deleted")

    claim_disk(here, device, "Filesystem", "ReadWriteOncePod")
    user("third", 3000)
    expect_group("third", 3000)
    user("fourth", 4000)
    here.await_output("describe", "pod", "fourth", expect="already in use by another pod")
    here.k("delete", "pod/third", expect="deleted")
    expect_group("fourth", 4000)
    here.k("delete", "pod/fourth", "pvc/disk", "pv/disk", expect="deleted")


def a_disk_is_a_device(here):
    """An unprivileged container can use the device of a Block claim, but no other."""
    path = os.path.join(here.folder, "disk.img")
    with open(path, "wb") as file:
        file.truncate(8 << 20)
    done = subprocess.run(["losetup", "--find", "--show", path], capture_output=True, text=True,
                          check=False)
    if done.returncode != 0:
        print("no loop device: block volumes are not tried here: %s" % done.stderr)
        return
    device = done.stdout.strip()
    try:
        claim_disk(here, device)
        volumes = [{"name": "disk", "persistentVolumeClaim": {"claimName": "disk"}}]
        major, minor = os.major(os.stat(device).st_rdev), os.minor(os.stat(device).st_rdev)
        other = "mknod /other b %d %d; dd if=/other of=/dev/null count=1; " % (major, minor + 1)
        pod(here, "writer", volumes, other + "echo kept | dd of=/dev/xvda conv=fsync; " + WAITING,
            volumeDevices=[{"name": "disk", "devicePath": "/dev/xvda"}])
        here.k("wait", "--for=condition=Ready", "pod/writer", WAIT, expect="met")
        here.until(lambda: "records out" in here.k("logs", "writer", tells=False), "it has written")
        here.k("logs", "writer", expect="/other.*[Nn]ot permitted")
        here.k("exec", "writer", "--", "head", "-c", "4", "/dev/xvda", expect="kept")
        pod(here, "folder", volumes, volumeMounts=[{"name": "disk", "mountPath": "/disk"}])
        here.until(lambda: "volume disk has volumeMode Block, but is specified in volumeMounts" in
                   here.k("describe", "pod", "folder", tells=False), "the pod says why it waits")
        here.k("delete", "pod/writer", "pod/folder", "pvc/disk", "pv/disk", expect="deleted")
        with open(path, "rb") as file:
            if file.read(4) != b"kept":
                raise SystemExit("what the pod wrote is not on the disk")
        subprocess.run(["blkdiscard", "--zeroout", device], check=True)
        a_disk_is_formatted_and_shared(here, device)
    finally:
        subprocess.run(["losetup", "--detach", device], check=True)


def figures_of_claims(here):
    """The node reports the usage of a claim's volume."""
    put(here, "PersistentVolumeClaim", "data", spec={
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "8Mi"}}})
    pod(here, "full", [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
        volumeMounts=[{"name": "data", "mountPath": "/data"}])
    here.k("wait", "--for=condition=Ready", "pod/full", WAIT, expect="met")
    told = "/api/v1/nodes/node1/proxy/"
    series = 'kubelet_volume_stats_%s{namespace="default",persistentvolumeclaim="data"} '
    here.until(lambda: all(series % name in here.k("get", "--raw", told + "metrics", tells=False)
                           for name in ("available_bytes", "capacity_bytes", "inodes_used")),
               "there are series of the claim")
    summary = json.loads(here.k("get", "--raw", told + "stats/summary", tells=False))
    volumes = [one for pod in summary["pods"] for one in pod.get("volume", [])
               if one.get("pvcRef", {}).get("name") == "data"]
    if not volumes or not 0 < volumes[0]["availableBytes"] < volumes[0]["capacityBytes"]:
        raise SystemExit("the summary does not have the claim: %s" % summary)
    here.k("delete", "pod/full", "pvc/data", expect="deleted")


def mounts_inside_read_only_volumes(here):
    """Directories and files can be mounted in every volume of API data, and survive its updates."""
    put(here, "ConfigMap", "outer",
        data={"key": "old", "tls": "hidden", "over": "hidden", "gone": "soon"})
    put(here, "Secret", "inner", stringData={"key": "one"})
    volumes = [
        {"name": "map", "configMap": {"name": "outer"}},
        {"name": "secret", "secret": {"secretName": "inner"}},
        {"name": "projected", "projected": {"sources": [{"configMap": {"name": "outer"}}]}},
        {"name": "downward", "downwardAPI": {"items": [
            {"path": "key", "fieldRef": {"fieldPath": "metadata.name"}}]}},
        {"name": "empty", "emptyDir": {}}]
    mounts = [{"name": name, "mountPath": path} for name, path in [
        ("secret", "/app/tls"), ("map", "/app/"), ("projected", "/app/tls/a/b"),
        ("downward", "/app/tls/a/b/./c"), ("empty", "/app//tls/a/b/c/d"), ("empty", "/apple")]]
    mounts += [{"name": "secret", "mountPath": path, "subPath": "key"}
               for path in ("/app/file", "/app/over")]
    pod(here, "nested", volumes, securityContext={"runAsUser": 1000}, volumeMounts=mounts)
    here.k("wait", "--for=condition=Ready", "pod/nested", WAIT, expect="met")
    read = ["exec", "nested", "--", "sh", "-c", "cd /app; touch tls/a/b/c/d/new && "
            "echo $(ls) $(cat key file tls/key tls/a/b/key tls/a/b/c/key over)"]
    here.k(*read, expect="file gone key over tls oldoneoneoldnestedone")
    here.k("patch", "configmap/outer", "-p", '{"data": {"key": "new", "gone": null}}')
    here.k("patch", "secret/inner", "-p", '{"stringData": {"key": "two"}}')
    here.await_output(*read, expect="file key over tls newonetwonewnestedone")
    here.k("delete", "pod/nested", "configmap/outer", "secret/inner", expect="deleted")


@production.without("pod-security", "the baseline standard forbids privileged and hostNetwork")
def the_container_sees_what_it_does_on_a_kubelet(here):
    """The expected values are those of a kubelet with containerd."""
    def expect(script, text):
        here.await_output("exec", "view", "-c", "main", "--", "sh", "-c",
                          'echo "<"$(%s)">"' % script, expect=re.escape("<%s>" % text))

    port = "/proc/sys/net/ipv4/ip_unprivileged_port_start"
    image, limits = machine.image()[0] + ":1", {"limits": {"memory": "64Mi"}}
    put(here, "ConfigMap", "view", data={"key": "old"})
    put(here, "Secret", "view", stringData={"key": "one", "nul": "a\0b"})
    volumes = [
        {"name": "map", "configMap": {"name": "view", "items": [
            {"key": "key", "path": path} for path in ("./d//x", "d/./over")]}},
        {"name": "secret", "secret": {"secretName": "view"}},
        {"name": "memory", "emptyDir": {"medium": "Memory"}},
        {"name": "unused", "secret": {"secretName": "missing"}},
        {"name": "later", "emptyDir": {}}]
    mounts = [{"name": name, "mountPath": "/" + name} for name in ("map", "secret", "memory")]
    mounts.append({"name": "secret", "mountPath": "/map/d/over", "subPath": "key"})
    script = "trap 'touch /memory/stopping' TERM; until grep end /secret/key; do sleep 1; done"
    pod(here, "view", volumes, script, volumeMounts=mounts, resources=limits, workingDir="/w/$(A)",
        env=[{"name": "A", "value": "a"}],
        securityContext={"readOnlyRootFilesystem": True, "capabilities": {
            "add": ["ALL", "CHOWN", "NET_RAW"], "drop": ["ALL", "NET_RAW"]}},
        spec={"securityContext": {"fsGroup": 77}, "initContainers": [{
            "name": "init", "image": image, "command": ["sh", "-c", "echo 500 >" + port],
            "resources": limits, "securityContext": {"privileged": True}}]})
    pod(here, "host", [], "echo name=$(cat /etc/hostname); " + WAITING, spec={"hostNetwork": True})
    pod(here, "relative", [], workingDir="tmp", spec={"restartPolicy": "Never"})
    pod(here, "nul", [], envFrom=[{"secretRef": {"name": "view"}}])
    pod(here, "whole", volumes, env=[{"name": "A", "value": ""}],
        volumeMounts=[{"name": "later", "mountPath": "/v", "subPathExpr": "$(A)"}])
    here.k("wait", "--for=condition=Ready", "pod/view", WAIT, expect="met")
    expect("pwd; cat /proc/interrupts " + port, "/w/$(A) 500")
    expect("grep CapEff /proc/1/status; grep -c 'SigIgn:.0000000000' /proc/1/status",
           "CapEff: 0000000000000001 1")
    expect("stat -Lc %a,%g /map /secret /secret/..data", "2777,77 3777,77 2755,77")
    expect("grep -c -e ' /memory .*size=65536k' -e ' /etc/.* ro,' /proc/mounts", "3")
    here.await_output("describe", "pod", "nul", expect="nul contains a NUL byte")
    here.await_output("describe", "pod", "whole", expect="missing value for A")
    here.await_output("describe", "pod", "relative", expect="StartError")
    here.k("wait", "--for=condition=Ready", "pod/host", WAIT, expect="met")
    here.await_output("logs", "host", expect="name=node1")

    here.k("patch", "configmap/view", "-p", '{"data": {"key": "new"}}')
    expect("cat /map/d/x /map/d/over", "newone")
    here.k("delete", "configmap/view", "pod/nul", "pod/whole", "pod/host", "pod/relative")
    restart_agent(here)
    here.k("patch", "secret/view", "-p", '{"stringData": {"key": "two"}}')
    here.k("patch", "pod/view", "--subresource=ephemeralcontainers", "-p", json.dumps({"spec": {
        "ephemeralContainers": [{"name": "debug", "image": image, "command": ["touch", "/v/new"],
                                 "volumeMounts": [{"name": "later", "mountPath": "/v"}]}]}}))
    here.await_output("get", "pod/view", "-o", "jsonpath={.status.ephemeralContainerStatuses}",
                      expect="Completed")
    expect("cat /map/d/x /secret/key", "newtwo")

    here.k("delete", "pod/view", "--grace-period=3600", "--wait=false", expect="deleted")
    expect("ls /memory", "stopping")
    here.k("patch", "secret/view", "-p", '{"stringData": {"key": "end"}}')
    here.until(lambda: "view" not in here.k("get", "pods", "-o", "name", tells=False),
               "the terminating pod has seen the update")
    here.k("delete", "secret/view", expect="deleted")


def the_node_leaves_attaching_to_the_controller(here):
    annotations = here.get("node", "node1")["metadata"].get("annotations", {})
    if annotations.get("volumes.kubernetes.io/controller-managed-attach-detach") != "true":
        raise SystemExit("the Node lacks the kubelet's annotation: %s" % annotations)


def run(here):
    mounts_inside_read_only_volumes(here)
    the_node_leaves_attaching_to_the_controller(here)
    an_image_is_a_volume(here)
    what_is_missing_says_why(here)
    a_disk_is_a_device(here)
    figures_of_claims(here)
    the_container_sees_what_it_does_on_a_kubelet(here)
