#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A cluster made by `kubeadm init` and `kubeadm join`, with Secrets encrypted at rest.

As a program, it starts one for experiments, and removes it on SIGINT or SIGTERM.
"""

import argparse
import base64
import contextlib
import functools
import http.client
import json
import os
import re
import signal
import subprocess
import time

from tests.docs import hosts
from tests.e2e import machine
from tests.kubeadm import machines
from tests.kubeadm.machines import TIMEOUT_S
from tests.programs.harness import expect, has_condition
from tests.support import https, polling

STARTED = time.monotonic()
API_PORT = 6443
BALANCER = 100
POD_RANGE, SERVICE_RANGE = "10.244.0.0/16", "10.96.0.0/12"
ENCRYPTION = "/etc/kubernetes/encryption"
WAIT = "--timeout=%ds" % TIMEOUT_S
NO_RESPONSE = OSError, http.client.HTTPException
wait_for = functools.partial(polling.wait_for, retry_on=NO_RESPONSE, timeout_s=TIMEOUT_S)
# The preflight checks ask for kernel modules, systemd and free cores.
UNCHECKED = "--ignore-preflight-errors=all"
# conda-forge's etcd has no /livez and /readyz.
ETCD_PATCH = {"spec": {"containers": [{"name": "etcd", **{
    probe + "Probe": {"httpGet": {"path": "/health"}}
    for probe in ("liveness", "readiness", "startup")}}]}}
# There is no upstream resolver, and conda-forge's CoreDNS lacks kubeadm's cache options.
COREFILE = ".:53 {\n errors\n health\n ready\n kubernetes cluster.local in-addr.arpa\n}\n"
HAPROXY = """defaults
    mode tcp
    maxconn 500
    timeout connect 5s
    timeout client 1h
    timeout server 1h
    option redispatch 1
listen api
    bind :%d
""" % API_PORT


def announce(title):
    print("=== %s (at %d s)" % (title, time.monotonic() - STARTED))


class Cluster(machines.Network):
    """`first` is the machine on which the cluster is created."""

    def __init__(self, reckon):
        super().__init__(reckon)
        self.first = self.endpoint = self.tls = None
        self.encryption_key = base64.b64encode(os.urandom(32)).decode()

    def configuration(self, **kubelet):
        kubeadm = "kubeadm.k8s.io/v1beta4"
        return [
            {"apiVersion": kubeadm, "kind": "InitConfiguration", "nodeRegistration": {"taints": []},
             "patches": {"directory": "/root/patches"}},
            {"apiVersion": kubeadm, "kind": "ClusterConfiguration",
             "kubernetesVersion": self.tags["kubernetes"],
             "controlPlaneEndpoint": "" if self.endpoint == self.first.address else self.endpoint,
             "networking": {"podSubnet": POD_RANGE, "serviceSubnet": SERVICE_RANGE},
             "etcd": {"local": {"imageTag": self.tags["etcd"]}},
             "dns": {"imageTag": self.tags["coredns"]},
             "apiServer": {
                 "extraArgs": [{"name": "encryption-provider-config",
                                "value": ENCRYPTION + "/config.yaml"}],
                 "extraVolumes": [{"name": "encryption", "hostPath": ENCRYPTION,
                                   "mountPath": ENCRYPTION, "readOnly": True}]}},
            {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
             "cgroupDriver": "cgroupfs", "failCgroupV1": False, "failSwapOn": False,
             "oomScoreAdj": 0, "imageGCHighThresholdPercent": 100,
             "evictionHard": {"memory.available": "100Mi"}, **kubelet},
            # The zeros keep kube-proxy from changing settings that are not namespaced.
            {"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration",
             "oomScoreAdj": 0, "conntrack": {"maxPerCore": 0, "tcpEstablishedTimeout": "0s",
                                             "tcpCloseWaitTimeout": "0s"}}]

    def add_kubelet_machine(self):
        added = self.add()
        added.start_containerd()
        added.write("/root/patches/etcd.json", ETCD_PATCH)
        added.write(ENCRYPTION + "/config.yaml", {
            "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
            "resources": [{"resources": ["secrets"], "providers": [
                {"aescbc": {"keys": [{"name": "first", "secret": self.encryption_key}]}},
                {"identity": {}}]}]})
        return added

    def start_balancer(self, backends):
        balancer = self.add(BALANCER)
        balancer.write("/root/haproxy.cfg", HAPROXY + "".join(
            "    server node%d 10.0.0.%d:%d check inter 500 fall 1 rise 1\n" % (one, one, API_PORT)
            for one in range(1, backends + 1)))
        balancer.spawn("haproxy -db -f haproxy.cfg")
        return balancer

    def start(self, control_planes=1, workers=1):
        """All machines run pods. Several control-plane machines get a load balancer."""
        self.first = self.add_kubelet_machine()
        self.endpoint = (self.first if control_planes == 1
                         else self.start_balancer(control_planes)).address
        self.first.write("/root/kubeadm.yaml", *self.configuration())
        output = self.first.run("kubeadm init --config kubeadm.yaml --upload-certs " + UNCHECKED)
        self.log_in()
        self.configure_dns()
        key = re.search(r"certificate key:\n(\w+)", output)[1]
        for _ in range(control_planes - 1):
            self.join("--control-plane --patches patches --certificate-key " + key)
            self.k("taint", "node", self.machines[-1].name,
                   "node-role.kubernetes.io/control-plane-")
        for _ in range(workers):
            self.join()
        self.wait_for_nodes()
        self.wait_for_addons()

    def log_in(self):
        """Use the administrator's kubeconfig as it is now for all later requests."""
        text = self.first.path("/etc/kubernetes/admin.conf").read_text()
        (self.folder / "kubeconfig").write_text(text)
        self.tls = https.Kubeconfig(self.folder / "kubeconfig").context()

    def anonymous_tls(self):
        return https.Kubeconfig(self.folder / "kubeconfig").anonymous_context()

    def configure_dns(self):
        self.k("-n", "kube-system", "patch", "configmap/coredns", "-p",
               json.dumps({"data": {"Corefile": COREFILE}}))
        self.k("-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns", "--wait=false")

    def join(self, flags=""):
        command = self.first.run("kubeadm token create --print-join-command").splitlines()[-1]
        self.add_kubelet_machine().run(" ".join([command, UNCHECKED, flags]))

    def wait_for_nodes(self):
        """Also routes each node's pod range to it, as a CNI would."""
        for one in self.machines:
            def pod_range(path="/api/v1/nodes/" + one.name):
                code, node = self.ask("GET", path)
                return (code == 200 and has_condition(node["status"], "Ready")
                        and not node["spec"].get("taints") and node["spec"].get("podCIDR"))

            hosts.ip("route replace %s via %s"
                     % (wait_for(one.name + " is ready", pod_range), one.address))

    def wait_for_addons(self):
        for name in "daemonset/kube-proxy", "deployment/coredns":
            self.k("-n", "kube-system", "rollout", "status", name, WAIT)

    def create_namespace(self, name):
        self.k("create", "namespace", name)
        self.wait_for_code(200, "GET", "/api/v1/namespaces/%s/serviceaccounts/default" % name)

    def revision(self):
        return self.ask("GET", "/api/v1/namespaces")[1]["metadata"]["resourceVersion"]

    def connect(self, tls=None, address=None, token=None, timeout=TIMEOUT_S):
        tls = self.anonymous_tls() if token else tls or self.tls
        return https.Client("%s:%d" % (address or self.endpoint, API_PORT), tls, token,
                            timeout=timeout)

    def ask(self, method, path, body=None, token=None, **options):
        """The status code, and the response, decoded if it is JSON."""
        with self.connect(token=token, **options) as client:
            code, text = client.request(method, path, body)
        is_json = "json" in client.response.getheader("Content-Type", "")
        return code, json.loads(text) if is_json else text

    def wait_for_code(self, code, *request, **options):
        """Repeat a request until it gets this status code. Returns the response."""
        return wait_for("%s gets %d" % (request[:2], code),
                        lambda: (last := self.ask(*request, **options))[0] == code and last)[1]

    def read(self, path):
        """The items of a list, or the object."""
        code, body = self.ask("GET", path)
        expect(code == 200, "GET %s succeeds: %s" % (path, body))
        return body.get("items", body)

    def apply(self, *objects):
        subprocess.run(self.command(["apply", "-f", "-"]), check=True, text=True,
                       input="\n".join(map(json.dumps, objects)), timeout=TIMEOUT_S)

    # The interface of machine.Machine, which the cases of tests/e2e use.

    k, get, pods = machine.Machine.k, machine.Machine.get, machine.Machine.pods
    await_output = machine.Machine.await_output

    def command(self, words):
        return ["kubectl", "--kubeconfig", self.folder / "kubeconfig",
                "--cache-dir", self.folder / "cache", *words]

    def until(self, claim, what):
        wait_for(what, claim)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--control-planes", type=int, default=1)
    parser.add_argument("--workers", type=int, default=1)
    arguments = parser.parse_args()
    machines.enter()
    with Cluster(arguments.reckon) as cluster:
        cluster.start(arguments.control_planes, arguments.workers)
        print("ready: try `%s/run kubectl get pods -A`; stop with `kill %d`"
              % (cluster.first.own, os.getpid()))
        with contextlib.suppress(KeyboardInterrupt):
            signal.pause()


if __name__ == "__main__":
    main()
