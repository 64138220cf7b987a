# SPDX-License-Identifier: Apache-2.0
"""A cluster with one real node: a reckon server and agent, or Kubernetes with a default mirror.

Kubernetes has its scheduler, a kubelet with containerd, kube-proxy and CoreDNS. Nothing enforces
NetworkPolicies there.
"""

import hashlib
import json
import os
import shutil

from tests.docs import hosts
from tests.kubeadm import machines
from tests.programs import harness
from tests.rollback import cluster as clusters
from tests.twin.pods import lab
from tools import sample_images

IMAGE = "shop.test/server:"
COREFILE = """cluster.local {
    kubernetes {
        kubeconfig %s
    }
}
. {
    template ANY ANY {
        rcode NXDOMAIN
    }
}
"""


def image_archive():
    """Tags v1.0 and v1.1 have the same contents."""
    layers = {"base": sample_images.base_layer(), "page": sample_images.page_layer("1")}
    archive = sample_images.Layer()
    for name, content in layers.items():
        archive.add(name, content)
    archive.add("config.json", json.dumps({
        "architecture": sample_images.ARCHITECTURES[os.uname().machine], "os": "linux",
        "config": {"Env": ["PATH=/bin"], "Cmd": ["sleep", "2147483647"]},
        "rootfs": {"type": "layers", "diff_ids": [
            "sha256:" + hashlib.sha256(one).hexdigest() for one in layers.values()]}}).encode())
    archive.add("manifest.json", json.dumps([{
        "Config": "config.json", "Layers": list(layers),
        "RepoTags": [IMAGE + "v1.0", IMAGE + "v1.1", lab.IMAGE + "pause"]}]).encode())
    return archive.finish()


class ControlPlane(harness.Kubernetes):
    api_host = machines.ROUTER

    def start_api(self, *flags):
        """`kubectl logs` and `kubectl exec` need a connection to the kubelet."""
        super().start_api("--kubelet-preferred-address-types=InternalIP",
                          "--kubelet-client-certificate=%s" % self.cert,
                          "--kubelet-client-key=%s" % self.key, *flags)


class Agent(lab.Agent):
    def prepare(self):
        """The upstream resolver never answers, so a search domain would delay qualified names."""
        super().prepare()
        self.machine.write("/etc/resolv.conf", "nameserver %s\n" % machines.ROUTER)


class Kubelet(lab.Kubelet):
    def command(self):
        return "%s --cluster-dns %s --client-ca-file %s" % (
            super().command(), self.machine.address, self.lab.server.cert)

    def start(self):
        self.lab.api.ask("POST", "/api/v1/nodes", {
            "metadata": {"name": self.name}, "spec": {"podCIDR": "10.244.0.0/24"}})
        super().start()
        kubeconfig = self.lab.folder / "kubeconfig"
        self.machine.write("/etc/Corefile", COREFILE % kubeconfig)
        # The zeros keep kube-proxy from changing settings that are not confined to the node.
        for name, flags in (
                ("coredns", "-conf /etc/Corefile"),
                ("kube-proxy", "--kubeconfig %s --proxy-mode=nftables --masquerade-all "
                 "--oom-score-adj=0 --conntrack-max-per-core=0 "
                 "--conntrack-tcp-timeout-close-wait=0s --conntrack-tcp-timeout-established=0s"
                 % kubeconfig)):
            (self.lab.folder / "bin" / name).symlink_to(shutil.which(name))
            self.machine.spawn(name + " " + flags)


def enter():
    harness.enter("helm", "argocd", "kubernetes", "coredns")
    lab.enter()


class Cluster(clusters.Cluster):
    def start_lab(self):
        self.lab = self.stack.enter_context(lab.Lab())
        self.stack.callback(hosts.ip, "link delete lan")
        self.kubeconfig = str(self.lab.folder / "kubeconfig")

    def add_node(self, kind):
        (self.lab.folder / "images.tar").write_bytes(image_archive())
        self.connect = self.lab.server.connect
        node, = self.lab.add(kind)
        # The kernel would remove the link too late for the next cluster.
        self.stack.callback(hosts.ip, "link delete " + node.name)

    def start_reckon(self):
        self.start_lab()
        self.lab.begin(self.reckon)
        self.data = self.lab.server.data(1)
        self.ca = self.data + "/pki/ca.crt"
        self.add_node(Agent)

    def start_kubernetes(self):
        self.start_lab()
        self.lab.prepare()
        peer = self.lab.server = self.stack.enter_context(ControlPlane(str(self.lab.folder)))
        peer.begin(1)
        peer.spawn("kube-scheduler", "--kubeconfig", self.kubeconfig, "--leader-elect=false",
                   "--secure-port=0")
        self.data, self.ca = None, peer.cert
        self.add_node(Kubelet)
