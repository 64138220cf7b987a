#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Run a node test of tests/twin in the virtual machine, which has cgroup v2.

    tests/vm/twin.py pods|node_faults RECKON [OPTION ...]

The guest gets this machine's kubelet, containerd, CNI plugins and BusyBox. Both nodes use crun,
which is much faster than runc under emulation.
"""

import os
import shlex
import subprocess
import sys
import tempfile

import yaml

from tests.kubeadm.machines import CONTAINERD, TOP
from tests.programs import conda
from tests.twin.pods import lab
from tests.vm.guest import Guest, build_image
from tools import sample_images

# systemd would take the controllers that no unit uses away from the root cgroup. It does not
# manage hugetlb, without which the kubelet exits. The file limit is that of the agent's unit.
LAUNCH = """cd /opt/reckon; modprobe -a loop fuse overlay
    echo +hugetlb >/sys/fs/cgroup/cgroup.subtree_control
    ulimit -n 1048576
    export RECKON_CACHE=/opt RECKON_KUBERNETES=/opt RECKON_PATIENCE=900
    exec systemd-run --quiet --scope --property Delegate=yes --property TasksMax=infinity """


def pack(reckon, folder):
    """Write a file system with the programs. A disk is much faster than SSH under emulation."""
    sources = {"bin/reckon": reckon, "bin/kubelet": conda.install("kubernetes") / "bin/kubelet",
               "bin/busybox": sample_images.busybox(), "unpacked/containerd/usr/bin": CONTAINERD,
               "reckon/yaml": os.path.dirname(yaml.__file__), "cni": "/usr/lib/cni",
               **{"reckon/" + name: TOP / name
                  for name in ("docs/examples", "packaging", "tests", "tools")}}
    for name, source in sources.items():
        target = folder / "files" / name
        target.parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(["cp", "-rH", source, target], check=True)
    subprocess.run(["mke2fs", "-q", "-t", "ext4", "-d", folder / "files", folder / "programs",
                    "2G"], check=True, stdout=subprocess.DEVNULL)
    return folder / "programs"


def prepare_pods(guest, reckon, options):
    """Generate the cases outside the guest. Returns the command that runs them inside."""
    program, cases = "tests/twin/pods_test.py", guest.work / "cases.json"
    subprocess.run(["unshare", "--net", program, reckon, *options, "--save", cases], cwd=TOP,
                   check=True)
    guest.upload(cases, "/opt/cases.json")
    return [program, "--load", "/opt/cases.json"]


def main():
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    test, reckon, *options = sys.argv[1:]
    image = build_image("vm-twin", "dbus", "udev", "python3", "e2fsprogs", "iptables")
    lab.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-vm-") as folder:
        guest = Guest(image, folder)
        try:
            # The guest's clock counts instructions, so slow emulation causes no timeouts in it.
            guest.boot("-drive", "file=%s,format=raw,if=virtio" % pack(reckon, guest.work),
                       "-icount", "shift=0", masked=["apparmor.service"])
            guest.run("mount /dev/vdb /opt; ln -s /opt/cni /usr/lib/cni; "
                      "ln -s /opt/bin/busybox /usr/local/bin/busybox; ln -sf crun /usr/bin/runc; "
                      "rm -f /usr/sbin/runc; systemctl stop 'systemd-udevd*'")
            command = (prepare_pods(guest, os.path.abspath(reckon), options) if test == "pods"
                       else ["tests/twin/%s_test.py" % test])
            sys.exit(subprocess.call(guest.ssh_command(LAUNCH + shlex.join([
                "env", "TMPDIR=/var/tmp", "PYTHONUNBUFFERED=1", *command, "/opt/bin/reckon",
                *options])), stdin=subprocess.DEVNULL))
        finally:
            guest.cut_power()


if __name__ == "__main__":
    main()
