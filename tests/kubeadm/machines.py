# SPDX-License-Identifier: Apache-2.0
"""Machines with reckon, kubeadm, the kubelet and containerd installed, on an isolated network.

Machine N is called nodeN and has the address 10.0.0.N. The test itself is their router. Their
processes and cgroups are removed when the test ends, also if it is killed.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile

from tests.docs import hosts
from tests.kubeadm import images
from tests.programs import harness
from tests.support import polling

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parents[1]

ROUTER = "10.0.0.254"
COMMAND_TIMEOUT_S = 600
# kubeadm and the kubelet have periods and back-offs of minutes.
TIMEOUT_S = int(os.environ.get("RECKON_PATIENCE", 300))
CONTAINERD = pathlib.Path(os.environ.get("RECKON_CACHE", "/var/cache/reckon"),
                          "unpacked/containerd/usr/bin")
CONTAINERD_CONFIG = """version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "%s"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_template = "/etc/cni/template"}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
base_runtime_spec = "/etc/containerd/spec.json"
""" % images.PAUSE
CNI_TEMPLATE = {"cniVersion": "1.0.0", "name": "pods", "plugins": [{
    "type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "hairpinMode": True,
    "ipam": {"type": "host-local", "subnet": "{{.PodCIDR}}"}}]}


def enter():
    """Install the programs, then continue without an uplink. Exits with 77 if a prerequisite is
    missing."""
    if not CONTAINERD.is_dir():
        print("not tested: containerd is missing; run tools/install test")
        sys.exit(77)
    harness.enter("kubernetes", "kubectl", "coredns")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.stdout.reconfigure(line_buffering=True)


class Machine(hosts.Host):
    """One machine. The script FOLDER/NAME/run executes a command on it."""

    def __init__(self, folder, number):
        self.name, self.address = "node%d" % number, "10.0.0.%d" % number
        self.own = folder / self.name
        self.cgroup = "%s-%d" % (folder.name, number)
        self.holder = subprocess.Popen([HERE / "boot.sh", self.own, self.cgroup], text=True,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                       start_new_session=True)
        self.pid = int(self.holder.stdout.readline())
        environment = hosts.inherited_environment()
        environment.update(PATH="%s/bin:%s:%s" % (folder, CONTAINERD, hosts.SYSTEM_PATH),
                           HOME="/root", UNITS=folder / "units",
                           KUBECONFIG="/etc/kubernetes/admin.conf")
        (self.own / "run").write_text('#!/bin/sh\nexec %s "$@"\n' % shlex.join([
            "nsenter", "--target", str(self.pid), "--net", "--mount", "--uts", "--pid",
            "env", "-i", "--chdir=/root", *("%s=%s" % pair for pair in environment.items())]))
        (self.own / "run").chmod(0o755)

    def set_up(self):
        hosts.ip("link add %s type veth peer name eth0 netns %d" % (self.name, self.pid))
        hosts.ip("link set %s master lan up" % self.name)
        self.run("ip link set lo up; ip link set eth0 up; sysctl -qw net.ipv4.ip_forward=1; "
                 "cp $UNITS/*.yaml /etc/reckon; "
                 "echo 'cgroup-parent: %s' >>/etc/reckon/agent.yaml" % self.cgroup)
        self.set_address(self.address)

    def close(self):
        self.holder.stdin.close()
        self.holder.wait(timeout=COMMAND_TIMEOUT_S)

    def command(self, script):
        return [self.own / "run", "bash", "-e", "-o", "pipefail", "-c", script]

    def attempt(self, script, is_shown=False):
        done = subprocess.run(self.command(script), stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              timeout=COMMAND_TIMEOUT_S)
        if is_shown:
            print("%s# %s\n%s" % (self.name, script.rstrip(), done.stdout))
        return done

    def wait(self, script, pattern=""):
        """Repeat commands until they succeed and their output matches. Returns the output."""
        def attempt():
            done = self.attempt(script)
            return done.returncode == 0 and re.search(pattern, done.stdout, re.DOTALL) and done

        output = polling.wait_for("%s# %s succeeds with output like %r" % (
            self.name, script, pattern), attempt, retry_on=(), timeout_s=TIMEOUT_S).stdout
        print("%s# %s\n%s" % (self.name, script, output))
        return output

    def path(self, path):
        return pathlib.Path("/proc/%d/root%s" % (self.pid, path))

    def write(self, path, *documents):
        """Write text, or objects as YAML documents."""
        self.path(path).parent.mkdir(parents=True, exist_ok=True)
        self.path(path).write_text("\n---\n".join(
            one if isinstance(one, str) else json.dumps(one) for one in documents))

    def spawn(self, command):
        """Start a daemon that logs to /var/log."""
        self.run("setsid --fork %s &>>/var/log/%s.log" % (command, command.split()[0]))

    def start_containerd(self):
        spec = json.loads(self.attempt("ctr oci spec").stdout)
        del spec["process"]["rlimits"]
        spec["mounts"] += images.mounts()
        self.write("/etc/containerd/spec.json", spec)
        self.write("/etc/containerd/config.toml", CONTAINERD_CONFIG)
        self.write("/etc/cni/template", CNI_TEMPLATE)
        self.write("/etc/default/kubelet", "KUBELET_EXTRA_ARGS=--cgroup-root=/%s\n" % self.cgroup)
        self.spawn("containerd")
        self.wait("[ -S /run/containerd/containerd.sock ]")
        self.run("ctr --namespace k8s.io images import %s/images.tar >/dev/null" % self.own.parent)

    def show_logs(self):
        self.attempt("cd /var/log; shopt -s nullglob; { grep -v ^I kubelet.log | tail || true; "
                     "tail -vn 4 pods/*/*/*.log; tail -vn 30 reckon-*.log; } | cut -c-400",
                     is_shown=True)


class Network(contextlib.ExitStack):
    """With RECKON_KEEP=1, the machines' files are kept."""

    def __init__(self, reckon):
        super().__init__()
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="reckon-kubeadm-"))
        if not os.environ.get("RECKON_KEEP"):
            self.callback(shutil.rmtree, self.folder)
        self.machines = []
        self.tags = images.tags()
        images.write(self.folder / "images.tar", self.tags)
        self.install(reckon)
        hosts.ip("link add lan address 02:00:00:00:00:fe type bridge")
        hosts.ip("address add %s/24 dev lan" % ROUTER)
        hosts.ip("link set lan up")
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")

    def __exit__(self, failure, *details):
        if failure is not None:
            for one in self.machines:
                self.callback(one.show_logs)
        return super().__exit__(failure, *details)

    def install(self, reckon):
        # Copies, because the originals may lie in a directory that the machines replace.
        shutil.copytree(TOP / "packaging", self.folder / "units")
        programs = self.folder / "bin"
        programs.mkdir()
        shutil.copy(reckon, programs / "reckon")
        shutil.copy(HERE / "systemctl.sh", programs / "systemctl")
        shutil.copy(TOP / "tests/docs/systemctl.py", programs)
        (programs / "journalctl").write_text('#!/bin/sh\ntail "/var/log/$5.log"\n')
        (programs / "journalctl").chmod(0o755)
        for name in "kubeadm", "kubelet", "kubectl", "etcdctl":
            (programs / name).symlink_to(shutil.which(name))

    def add(self, number=None):
        added = Machine(self.folder, number or len(self.machines) + 1)
        self.callback(added.close)
        if number is None:
            self.machines.append(added)
        added.set_up()
        return added

    def expect_no_sanitizer_reports(self):
        for log in self.folder.glob("node*/var/log/reckon-*.log"):
            report = re.search("(Sanitizer|runtime error):.*", log.read_text(), re.DOTALL)
            harness.expect(not report, "no such report in %s: %s" % (log, report and report[0]))
