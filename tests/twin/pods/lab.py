# SPDX-License-Identifier: Apache-2.0
"""One reckon server with two nodes: a kubelet with containerd, and reckon's agent.

Each node is a machine of tests/kubeadm, with /var/lib on a loop device of its own.
"""

import contextlib
import fcntl
import functools
import hashlib
import json
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import sys
import tarfile
import tempfile
import threading
import uuid

from tests.docs import hosts
from tests.e2e import server_group
from tests.kubeadm import machines
from tests.programs import conda
from tests.support import polling
from tools import sample_images

HERE = pathlib.Path(__file__).resolve().parent
IMAGE = "twin.test/reporter:"
PROBES = ("startupProbe", "readinessProbe", "livenessProbe")
HOOKS = ("postStart", "preStop")
IMAGES = {
    "plain": {}, "next": {"Cmd": ["next"]}, "number": {"User": "1234"},
    "rich": {"User": "app", "WorkingDir": "/home/app", "Cmd": ["from", "image"],
             "StopSignal": "SIGUSR1", "Env": ["PATH=/twin", "A=image", "OF_IMAGE=$(A)"]},
    "pause": {"Entrypoint": ["/twin/sleep", "2147483647"]}}
# This needs CAP_SYS_RESOURCE. The agent detects its absence, but containerd must be told.
CAN_LOWER_OOM_SCORE = subprocess.run(["sh", "-c", "echo -1000 >/proc/self/oom_score_adj"],
                                     stderr=subprocess.DEVNULL, check=False).returncode == 0
# The two settings for unprivileged users are the defaults since containerd 2.0.
CONTAINERD_CONFIG = """version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "%spause"
restrict_oom_score_adj = %s
disable_apparmor = true
enable_unprivileged_ports = true
enable_unprivileged_icmp = true
cni = {bin_dir = "/usr/lib/cni", conf_template = "/etc/cni/template"}
""" % (IMAGE, json.dumps(not CAN_LOWER_OOM_SCORE))
KUBELET_CONFIG = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "authentication": {"webhook": {"enabled": True}}, "clusterDNS": ["10.96.0.10"],
    "clusterDomain": "cluster.local", "oomScoreAdj": 0, "failSwapOn": False, "failCgroupV1": False,
    "makeIPTablesUtilChains": False, "syncFrequency": "10s", "kubeAPIQPS": 1000,
    "eventRecordQPS": 1000, "evictionPressureTransitionPeriod": "10s",
    "featureGates": dict.fromkeys(["ContainerRestartRules", "EnvFiles", "HostnameOverride"], True)}
AGENT_DATA = "/var/lib/agent"
LOOP_MAJOR = 7
EXT4_IOC_SHUTDOWN = 0x8004587d
KEEP_JOURNAL_DROP_DATA = 1
wait_for = functools.partial(polling.wait_for, retry_on=(), timeout_s=machines.TIMEOUT_S)


def enter():
    """Continue without an uplink. Exits with 77 (skipped) if a prerequisite is missing."""
    if os.geteuid() != 0 or not machines.CONTAINERD.is_dir() or not os.path.exists(
            "/dev/loop-control"):
        print("not tested: this needs root, loop devices and containerd (tools/install test)")
        sys.exit(77)
    conda.install("kubernetes")
    if os.environ.get("RECKON_INSIDE") is None:
        os.environ.update(RECKON_INSIDE="yes", PATH=os.environ["PATH"] + ":" + hosts.SYSTEM_PATH)
        os.execvp("unshare", ["unshare", "--net", "--mount", "--ipc", *sys.orig_argv])
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.stdout.reconfigure(line_buffering=True)


def image_archive():
    """The programs are in /twin, where no manifest mounts a volume."""
    layer = sample_images.Layer()
    for name in "twin", "etc", "home", "home/app":
        layer.folder(name)
    layer.folder("tmp", 0o1777)
    layer.add("twin/busybox", pathlib.Path(sample_images.busybox()).read_bytes(), 0o755)
    layer.add("twin/run", (HERE / "reporter.sh").read_bytes(), 0o755)
    for name in "cat fallocate find grep id mv nc rm sh sleep stat tar tr".split():
        layer.add("twin/" + name, kind=tarfile.SYMTYPE, target="busybox")
    for name in "command", "http", *PROBES, *HOOKS:
        layer.add("twin/" + name, kind=tarfile.SYMTYPE, target="run")
    layer.add("etc/passwd", b"root:x:0:0::/root:/twin/sh\napp:x:1000:1001::/home/app:/twin/sh\n")
    layer.add("etc/group", b"root:x:0:\napp:x:1001:\nextra:x:1002:app\n")
    content, archive = layer.finish(), sample_images.Layer()
    archive.add("layer", content)
    for tag, config in IMAGES.items():
        archive.add(tag + ".json", json.dumps({
            "architecture": sample_images.ARCHITECTURES[os.uname().machine], "os": "linux",
            "config": {"Env": ["PATH=/twin"], "Entrypoint": ["/twin/run"], **config},
            "rootfs": {"type": "layers",
                       "diff_ids": ["sha256:" + hashlib.sha256(content).hexdigest()]}}).encode())
    archive.add("manifest.json", json.dumps([
        {"Config": tag + ".json", "RepoTags": [IMAGE + tag], "Layers": ["layer"]}
        for tag in IMAGES]).encode())
    return archive.finish()


class QuietMachine(machines.Machine):
    def attempt(self, script, is_shown=False):
        return super().attempt(script)


class Node:
    """Subclasses have `kind`, and the methods `prepare`, `command` and `import_images`."""

    disk_size = "2G"

    def __init__(self, lab, number):
        self.lab, self.number, self.name = lab, number, "node%d" % number
        self.disk = lab.folder / (self.name + ".disk")
        self.machine = None

    def boot(self):
        if not self.disk.exists():
            subprocess.run(["mkfs.ext4", "-q", "-m", "0", self.disk, self.disk_size], check=True,
                           stdout=subprocess.DEVNULL)
        self.machine = QuietMachine(self.lab.folder, self.number)
        self.machine.set_up()
        self.machine.write("/run/boot_id", "%s\n" % uuid.uuid4())
        self.machine.write("/etc/resolv.conf",
                           "nameserver %s\nsearch lan.test\noptions timeout:1\n" % machines.ROUTER)
        self.machine.run("mount -o loop %s /var/lib; mount -t tmpfs shm /dev/shm; "
                         "mount --bind /run/boot_id /proc/sys/kernel/random/boot_id" % self.disk)
        self.prepare()
        self.start()

    def start(self):
        self.machine.run("setsid --fork flock --close /run/node.lock sh -c "
                         "'echo $$ >/run/node.pid; exec \"$@\"' - %s &>>/var/log/%s.log"
                         % (self.command(), self.kind))

    def kill(self):
        self.machine.run("kill -KILL $(cat /run/node.pid); flock /run/node.lock true")

    def cut_power(self):
        """End all processes, and lose the data that they have not synced."""
        disk = os.open(self.machine.path("/var/lib"), os.O_RDONLY)
        server_group.expect(os.major(os.fstat(disk).st_dev) == LOOP_MAJOR
                            and os.fstat(disk).st_dev != self.disk.stat().st_dev,
                            "the node has its own disk")
        hosts.ip("link delete " + self.name)
        fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, struct.pack("I", KEEP_JOURNAL_DROP_DATA))
        os.close(disk)
        self.close()
        wait_for("the disk is released",
                 lambda: not subprocess.check_output(["losetup", "--associated", self.disk]))

    def close(self):
        if self.machine is not None:
            self.machine.close()

    def read(self):
        return self.lab.api.ask("GET", "/api/v1/nodes/" + self.name, codes=[200, 404])

    def is_ready(self):
        """An agent soon reports that it cannot reach a kubelet's pods, which no test needs."""
        node = self.read()
        marks = {one["key"] for one in node.get("spec", {}).get("taints", [])}
        if "spec" in node:
            marks |= {one["type"] for one in node["status"].get("conditions", [])
                      if one["status"] == "True"}
        if any(one.kind == "kubelet" for one in self.lab.nodes):
            marks -= {"NetworkUnavailable", "node.kubernetes.io/network-unavailable"}
        return marks == {"Ready"}

    def process(self, variable):
        """The directory in the node's /proc of a process with "NAME=VALUE" in its environment."""
        for process in self.machine.path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if variable.encode() in (process / "environ").read_bytes().split(b"\0"):
                    return process
        return None

    def log(self):
        return (self.machine.own / "var/log" / (self.kind + ".log")).read_text(errors="replace")


class Kubelet(Node):
    kind = "kubelet"
    config = KUBELET_CONFIG

    def containerd_config(self):
        return CONTAINERD_CONFIG

    def prepare(self):
        self.machine.write("/etc/containerd/config.toml", self.containerd_config())
        self.machine.write("/etc/cni/template", machines.CNI_TEMPLATE)
        self.machine.write("/etc/kubelet.json", self.config)
        # containerd cannot stop a sandbox whose CNI result a power cut has emptied.
        self.machine.run("mount --mkdir -t tmpfs cni /var/lib/cni")
        self.machine.spawn("containerd")
        wait_for("containerd listens", self.machine.path("/run/containerd/containerd.sock").exists)

    def command(self):
        return ("%s/bin/kubelet --config /etc/kubelet.json --kubeconfig %s/kubeconfig "
                "--cgroup-root /%s --node-ip %s" % (conda.install("kubernetes"), self.lab.folder,
                                                    self.machine.cgroup, self.machine.address))

    def import_images(self):
        self.machine.run("ctr --namespace k8s.io images import %s/images.tar" % self.lab.folder)


class Agent(Node):
    kind = "agent"
    program = "reckon"

    def prepare(self):
        self.machine.write("/run/token", self.lab.server.run(1, "token", "create").stdout)

    def command(self):
        flag = "--eviction-pressure-transition-period"  # Earlier releases lack it.
        return "%s agent --data %s --token-file /run/token --cgroup-parent %s %s" % (
            self.program, AGENT_DATA, self.machine.cgroup,
            flag + " 10s" if flag in self.machine.run(self.program + " agent --help") else "")

    def import_images(self):
        self.machine.run("%s image import %s/images.tar --data %s"
                         % (self.program, self.lab.folder, AGENT_DATA))


class Server(server_group.Group):
    def ip(self, number):
        return machines.ROUTER


class Lab(contextlib.ExitStack):
    """With RECKON_KEEP=1, the machines' files are kept."""

    def __init__(self):
        super().__init__()
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="reckon-pods-"))
        if not os.environ.get("RECKON_KEEP"):
            self.callback(shutil.rmtree, self.folder)
        self.local, self.server, self.nodes = threading.local(), None, []

    @property
    def api(self):
        """The calling thread's client."""
        if not hasattr(self.local, "client"):
            self.local.client = self.server.connect()
        return self.local.client

    def prepare(self):
        """Create the network and the files that the machines need."""
        for words in ("link set lo up", "link add lan address 02:00:00:00:00:fe type bridge",
                      "address add %s/24 dev lan" % machines.ROUTER, "link set lan up"):
            hosts.ip(words)
        shutil.copytree(machines.TOP / "packaging", self.folder / "units")
        (self.folder / "bin").mkdir()
        (self.folder / "images.tar").write_bytes(image_archive())

    def begin(self, reckon):
        self.prepare()
        self.server = self.enter_context(
            Server(shutil.copy(reckon, self.folder / "bin/reckon"), str(self.folder)))
        self.server.begin(1)
        self.api.ask("POST", "/apis/node.k8s.io/v1/runtimeclasses", {
            "metadata": {"name": "twin"}, "handler": "runc",
            "overhead": {"podFixed": {"cpu": "10m", "memory": "10Mi"}}})

    def add(self, *kinds):
        """Start a node of each class, and return them when they accept pods."""
        added = [kind(self, number) for number, kind in enumerate(kinds, len(self.nodes) + 1)]
        self.nodes += added
        for node in added:
            self.callback(node.close)
            node.boot()
        for node in added:
            try:
                wait_for("the %s is ready" % node.kind, node.is_ready)
            except SystemExit:
                print(node.log()[-4000:])
                raise
            node.import_images()
        return added

    def expect_no_sanitizer_reports(self):
        for node in self.nodes:
            report = node.log().partition("Sanitizer:")[2]
            server_group.expect(not report, "no sanitizer report:" + report[:8000])
