# SPDX-License-Identifier: Apache-2.0
"""NFS volumes, for package_test.py. The guest runs the kernel's NFS server."""

from tests.e2e.host import workload
from tests.vm.cluster import apply, field, inside, kubectl, wait_ready
from tests.vm.guest import ADDRESS

EXPORT = "/srv/nfs"
SHARE = {"server": ADDRESS, "path": EXPORT}
DROP = ("nft 'add table ip down; add chain ip down in {type filter hook input priority 0;}; "
        "add rule ip down in tcp dport 2049 drop'")


def pod(name, volume, **mount):
    return workload.pod(name, volumes=[{"name": "data", **volume}], container={
        "volumeMounts": [{"name": "data", "mountPath": "/data", **mount}]})


def claiming(name, **mount):
    return pod(name, {"persistentVolumeClaim": {"claimName": "shared"}}, **mount)


def events(name):
    return kubectl("get", "events", "--field-selector",
                   "reason=FailedMount,involvedObject.name=" + name, "-o", "jsonpath={..message}")


def check_nfs(guest):
    guest.run("mkdir -m 777 %s; echo '%s *(rw,no_root_squash,no_subtree_check)' >/etc/exports; "
              "printf '[nfsd]\\ngrace-time=10\\nlease-time=10\\n' >/etc/nfs.conf.d/test.conf; "
              "systemctl enable --now nfs-server" % (EXPORT, EXPORT))
    size = {"storage": "1Gi"}
    common = {"accessModes": ["ReadWriteMany"], "storageClassName": ""}
    apply({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "shared"}, "spec": {
              **common, "capacity": size, "nfs": SHARE, "mountOptions": ["nfsvers=3", "noatime"]}},
          {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "shared"},
           "spec": {**common, "resources": {"requests": size}}},
          claiming("writer"), claiming("below", subPath="a/b"), pod("inline", {"nfs": SHARE}),
          pod("reader", {"nfs": {**SHARE, "readOnly": True}}))
    wait_ready("pod/writer", "pod/below", "pod/inline", "pod/reader")
    inside("below", "echo kept >/data/file")
    found = [inside(name, "cat /data/a/b/file") for name in ("writer", "inline", "reader")]
    assert found == ["kept"] * 3, found
    mounts = [inside(name, "grep ' /data ' /proc/mounts") for name in ("writer", "inline")]
    assert "vers=3" in mounts[0] and "noatime" in mounts[0] and " nfs4 " in mounts[1], mounts
    assert "Read-only" in inside("reader", "touch /data/other 2>&1")
    assert guest.run("stat -c %a " + EXPORT) == "777\n"
    kubectl("delete", "pod", "below", "reader")


def check_nfs_outage(guest):
    def start_other(name):
        apply(pod(name, {"emptyDir": {}}, subPath="a"))
        wait_ready("pod/" + name)
        kubectl("delete", "pod", name)

    apply(pod("refused", {"nfs": {"server": "192.168.90.1", "path": "/"}}))
    guest.until(lambda: "Connection refused" in events("refused"), "the event")
    kubectl("delete", "pod", "refused")
    guest.run(DROP)
    try:
        apply(pod("waiting", {"nfs": SHARE}))
        guest.until(lambda: guest.ssh("pgrep mount.nfs").returncode == 0, "the mount")
        kubectl("delete", "pod", "inline", "--wait=false")
        start_other("other")
        assert events("waiting") == "", "the other pod waited for the mount to fail"
        assert '"writer"' in kubectl("get", "--raw", "/api/v1/nodes/vm/proxy/stats/summary")
        guest.run("systemctl restart reckon-agent")
        assert "timed out. Killing" not in guest.run("journalctl -q -u reckon-agent")
        start_other("later")
        guest.until(lambda: "timed out" in events("waiting"), "the event of a silent server")
    finally:
        guest.run("nft delete table ip down")
    wait_ready("pod/waiting")
    kubectl("delete", "pod", "waiting", "inline", "--ignore-not-found")


def check_nfs_after_reboot(guest):
    guest.until(lambda: inside("writer", "cat /data/a/b/file") == "kept", "the data")
    assert field("pod/writer", ".status.containerStatuses[0].restartCount") != "0"
    kubectl("delete", "pod/writer", "pvc/shared", "pv/shared")
    assert guest.run("cat %s/a/b/file" % EXPORT) == "kept\n"
    assert "/var/lib/reckon" not in guest.run("grep nfs /proc/mounts")
