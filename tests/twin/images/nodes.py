# SPDX-License-Identifier: Apache-2.0
"""Nodes of the pod lab that pull from its registry and proxy over plain HTTP."""

from tests.kubeadm import machines
from tests.twin.images.proxy import Proxy
from tests.twin.images.registry import Registry
from tests.twin.pods import lab

PODS = "/api/v1/namespaces/default/pods"
MIRROR = """[plugins."io.containerd.grpc.v1.cri".registry.mirrors."{0}"]
endpoint = ["http://{0}"]
"""


class Lab(lab.Lab):
    def begin(self, reckon):
        super().begin(reckon)
        self.registry = self.enter_context(Registry(self.folder, machines.ROUTER))
        self.proxy = Proxy(self.registry)

    def create_pod(self, name, node, containers, pods=PODS, **spec):
        self.api.ask("POST", pods, {"metadata": {"name": name}, "spec": {
            "nodeName": node.name, "restartPolicy": "Never", "terminationGracePeriodSeconds": 1,
            "automountServiceAccountToken": False, "containers": containers, **spec}})

    def status(self, name):
        return self.api.get("%s/%s" % (PODS, name))["status"]


class Kubelet(lab.Kubelet):
    def containerd_config(self):
        return super().containerd_config() + MIRROR.format(self.lab.registry.address)

    def command(self):
        return super().command() + " --registry-qps 0"

    def pull(self, reference):
        return self.machine.attempt("ctr images pull --plain-http --user u:secret " + reference)


class Agent(lab.Agent):
    def command(self):
        return "%s --insecure-registry %s,%s" % (
            super().command(), self.lab.registry.address, self.lab.proxy.address)

    def prepare(self):
        super().prepare()
        self.machine.write("/run/docker.json", {"auths": {
            self.lab.proxy.address: {"username": "u", "password": "secret"}}})

    def image(self, words):
        return self.machine.attempt("reckon image %s --data %s" % (words, lab.AGENT_DATA))

    def pull(self, reference):
        return self.image("pull %s --docker-config /run/docker.json --insecure-registry %s"
                          % (reference, reference.partition("/")[0]))
