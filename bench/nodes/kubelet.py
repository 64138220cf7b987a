# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes cluster with one node: the kubelet with containerd, runc and the CNI bridge plugin.

The caller must be in private network and mount namespaces.
"""

import contextlib
import json
import os
import pathlib
import subprocess
import tempfile
from typing import Any, Callable, Iterator

from bench.nodes.node_cgroups import NodeCgroups
from bench.support import agent
from bench.support.servers import Server
from tests.e2e.host import workload
from tests.programs import harness

CONTAINERD = pathlib.Path(os.environ.get("RECKON_CACHE", "/var/cache/reckon"),
                          "unpacked/containerd/usr/bin")
PAUSE = "localhost/pause:1"
# The kubelet sets these unless they already have these values. They are not namespaced.
SYSCTLS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10,
           "kernel/panic_on_oops": 1, "kernel/keys/root_maxkeys": 1000000,
           "kernel/keys/root_maxbytes": 25000000}
CONTAINERD_CONFIG = """version = 2
root = "{folder}/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{folder}/cni"}}
"""
SOCKET = "/run/containerd/containerd.sock"


def run(*words: Any) -> None:
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL, timeout=harness.TIMEOUT_S)


def protect_host(folder: pathlib.Path) -> None:
    """Mount over the fixed host paths that the kubelet and containerd modify."""
    for path in "/run", "/var/lib", "/var/log":
        run("mount", "--no-mtab", "-t", "tmpfs", "tmpfs", path)
    for name, value in SYSCTLS.items():
        stand_in = folder / name.replace("/", ".")
        stand_in.write_text("%d\n" % value)
        run("mount", "--bind", stand_in, "/proc/sys/" + name)


def unmount_below(folder: pathlib.Path) -> None:
    mounts = [line.split()[1] for line in pathlib.Path("/proc/mounts").read_text().splitlines()]
    for path in reversed(mounts):
        if path.startswith("%s/" % folder):
            run("umount", "--lazy", path)


def start_containerd(spawn: Callable[..., None], folder: pathlib.Path) -> None:
    (folder / "cni").mkdir()
    (folder / "cni/10-bridge.conflist").write_text(json.dumps({
        "cniVersion": "1.0.0", "name": "pods", "plugins": [{
            "type": "bridge", "bridge": "cni0", "isDefaultGateway": True,
            "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}]}))
    (folder / "containerd.toml").write_text(CONTAINERD_CONFIG.format(folder=folder, pause=PAUSE))
    spawn("containerd", "--config", folder / "containerd.toml")
    harness.wait_for("containerd listens", lambda: os.path.exists(SOCKET))
    application, pause = workload.write_image(str(folder)), folder / "pause.tar"
    run("umoci", "config", "--image", folder / "httpd:1", "--tag", "pause",
        "--config.cmd", "sleep", "--config.cmd", "2147483647")
    run("skopeo", "--insecure-policy", "copy", "oci:%s/httpd:pause" % folder,
        "docker-archive:%s:%s" % (pause, PAUSE))
    for archive in application, pause:
        run("ctr", "--address", SOCKET, "--namespace", "k8s.io", "images", "import", archive)


def start_kubelet(spawn: Callable[..., None], folder: pathlib.Path, cgroups: NodeCgroups) -> None:
    cgroups.create_pod_parent()
    (folder / "kubelet.json").write_text(json.dumps({
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": "unix://" + SOCKET, "cgroupRoot": "/" + cgroups.name,
        "authentication": {"x509": {"clientCAFile": str(harness.certificate(folder)[0])}},
        "volumePluginDir": str(folder / "volume-plugins"), "clusterDNS": ["10.96.0.10"],
        "oomScoreAdj": 0, "failSwapOn": False, "failCgroupV1": False,
        "makeIPTablesUtilChains": False, "imageGCHighThresholdPercent": 100,
        "evictionHard": {"memory.available": "100Mi"}, "kubeAPIQPS": 1000, "kubeAPIBurst": 1000}))
    spawn("kubelet", "--config", folder / "kubelet.json", "--kubeconfig", folder / "kubeconfig",
          "--root-dir", folder / "kubelet", "--hostname-override", agent.NODE,
          "--node-ip", agent.ADDRESS)


@contextlib.contextmanager
def cluster() -> Iterator[tuple[Server, NodeCgroups]]:
    """Yield the API server and the node's cgroups once the node accepts pods."""
    harness.expect(CONTAINERD.is_dir(), "containerd is unpacked; run tools/install bench")
    os.environ["PATH"] = "%s:%s" % (CONTAINERD, os.environ["PATH"])
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="reckon-bench-")))
        protect_host(folder)
        stack.callback(unmount_below, folder)
        group = stack.enter_context(harness.Kubernetes(str(folder)))
        group.begin(1)
        group.spawn("kube-scheduler", "--kubeconfig=%s/kubeconfig" % folder, "--secure-port=0",
                    "--leader-elect=false", "--kube-api-qps=1000", "--kube-api-burst=1000")
        cgroups = stack.enter_context(NodeCgroups(folder.name))

        def spawn(name: str, *flags: Any) -> None:
            with open(folder / (name + ".log"), "ab") as log:
                group.processes[name] = subprocess.Popen([*cgroups.wrapper, name, *flags],
                                                         stdout=log, stderr=log)

        start_containerd(spawn, folder)
        start_kubelet(spawn, folder, cgroups)
        server = Server(group, group.ports["api"], "kube-apiserver", "etcd")
        agent.wait_for_node(server)
        yield server, cgroups
