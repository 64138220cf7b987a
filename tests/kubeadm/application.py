# SPDX-License-Identifier: Apache-2.0
"""Workloads that must not notice a change of the control plane, and the checks that they do not."""

import base64
import collections
import json
import os
import re

from tests.kubeadm import extension, manifests, rollouts
from tests.kubeadm.cluster import WAIT, wait_for
from tests.kubeadm.manifests import SHOP, namespaced, pod_spec, workload
from tests.programs.harness import expect, resource

PASSWORD = "a-password-encrypted-at-rest"
CLIENT = ("until wget -qO- web; do usleep 200000; done >/dev/null; while usleep 200000; do "
          'wget -qO- web || echo "failed at $(date)"; done >>/shared/responses 2>&1')
# A pod of "web" serves until the test has seen that kube-proxy no longer uses it.
PRE_STOP = "until [ -e /shared/$HOSTNAME ]; do usleep 200000; done"
# The control plane itself, and the pods of the CronJob.
SHORT_LIVED = re.compile(
    r"(etcd|kube-(apiserver|controller-manager|scheduler)|reckon-rehearsal)-node\d|tick-")
TASKS = "/run/containerd/io.containerd.runtime.v2.task/k8s.io"


def database():
    claim = {"accessModes": ["ReadWriteOnce"], "storageClassName": "manual"}
    spec = pod_spec(container={"volumeMounts": [{"name": "data", "mountPath": "/data"}]})
    return [
        resource("v1", "PersistentVolume", "data", spec={
            **claim, "capacity": {"storage": "1Gi"},
            "hostPath": {"path": "/var/lib/data", "type": "DirectoryOrCreate"}}),
        workload("StatefulSet", "db", spec, serviceName="db", volumeClaimTemplates=[{
            "metadata": {"name": "data"},
            "spec": {**claim, "resources": {"requests": {"storage": "1Gi"}}}}])]


def objects(folder):
    shared = {"/shared": {"hostPath": {"path": str(folder)}}}
    web = pod_spec(mounts=shared, terminationGracePeriodSeconds=900, container={
        **manifests.readiness(80), "envFrom": [{"secretRef": {"name": "password"}}],
        "lifecycle": {"preStop": {"exec": {"command": ["sh", "-c", PRE_STOP]}}}})
    return [
        namespaced("v1", "Secret", "password", stringData={"PASSWORD": PASSWORD}),
        workload("Deployment", "web", web, replicas=2), manifests.service("web"), *database(),
        workload("DaemonSet", "daemon", pod_spec()),
        manifests.pod("client", pod_spec(CLIENT, shared, nodeName="node2")),
        namespaced("batch/v1", "CronJob", "tick", spec={
            "schedule": "@every 15s", "concurrencyPolicy": "Forbid", "jobTemplate": {
                "spec": {"template": {"spec": pod_spec("true", restartPolicy="Never")}}}})]


def expect_same(before, after, what):
    changed = {key: (before.get(key), after.get(key)) for key in {*before, *after}
               if before.get(key) != after.get(key)}
    expect(not changed, "%s are unchanged: %s" % (what, changed))


def refreshed(before, now):
    """`before`, with the current entries for the workloads of rollouts.py."""
    return {**{key: value for key, value in before.items() if rollouts.PREFIX not in str(key)},
            **{key: value for key, value in now.items() if rollouts.PREFIX in str(key)}}


class Application:
    def __init__(self, cluster):
        self.cluster, self.shared = cluster, cluster.folder / "shared"
        self.shared.mkdir()
        self.data, self.probes = os.urandom(8).hex(), 0
        cluster.create_namespace("shop")
        cluster.apply(*objects(self.shared))
        extension.install(cluster)
        self.rollouts = rollouts.Rollouts(cluster, self.shared)
        self.rollouts.run()
        for name in "deployment/web", "statefulset/db", "daemonset/daemon":
            self.k("rollout", "status", name, WAIT)
        self.k("wait", "--for=condition=Ready", "pod/client", WAIT)
        self.k("exec", "db-0", "--", "sh", "-c", "echo %s >/data/row" % self.data)
        self.k("create", "rolebinding", "edit", "--clusterrole=edit",
               "--serviceaccount=shop:default")
        self.token = self.k("exec", "client", "--", "cat",
                            "/var/run/secrets/kubernetes.io/serviceaccount/token", tells=False)
        wait_for("the client gets responses", self.responses)
        wait_for("no pod is terminating", lambda: not any(
            "deletionTimestamp" in one["metadata"] for one in cluster.read("/api/v1/pods")))
        self.containers, self.pods = self.running_containers(), self.reported_pods()
        expect({name for name, _ in self.containers} == set(self.pods), "containerd runs all pods")

    def k(self, *words, **options):
        return self.cluster.k("-n", "shop", *words, **options)

    def responses(self):
        return (self.shared / "responses").read_text().splitlines()

    def running_containers(self):
        """The IDs by pod and container name, according to containerd."""
        found = {}
        for machine in self.cluster.machines:
            for task in machine.path(TASKS).iterdir():
                try:
                    labels = json.loads((task / "config.json").read_text())["annotations"]
                except (FileNotFoundError, ValueError):
                    continue  # The container is being created or removed.
                pod = labels["io.kubernetes.cri.sandbox-name"]
                if not SHORT_LIVED.match(pod):
                    found[pod, labels.get("io.kubernetes.cri.container-name")] = task.name
        return found

    def reported_pods(self):
        return {pod["metadata"]["name"]: (
            pod["metadata"]["uid"], pod["metadata"].get("deletionTimestamp"),
            pod["status"].get("podIP"), [(one.get("containerID"), one["restartCount"])
                                         for one in pod["status"].get("containerStatuses", [])])
                for pod in self.cluster.read("/api/v1/pods")
                if not SHORT_LIVED.match(pod["metadata"]["name"])}

    def check_undisturbed(self, version="v1"):
        count = len(self.responses())
        wait_for("the client gets " + version, lambda: version in self.responses()[count + 1:])
        responses = collections.Counter(self.responses())
        print("responses of the Service: %s" % dict(responses))
        expect(set(responses) <= {"v1", "v2"}, "no request to the Service has failed")
        expect_same(self.containers, self.running_containers(), "the containers")
        expect_same(self.pods, self.reported_pods(), "the pods")

    def check_informers(self):
        """kube-proxy and CoreDNS, which run client-go's informers, see a new Service."""
        self.probes += 1
        name = "probe-%d" % self.probes
        address = self.cluster.wait_for_code(
            201, "POST", SHOP + "services", manifests.service(name, "daemon"))["spec"]["clusterIP"]
        for machine in self.cluster.machines:
            machine.wait("timeout 5 busybox wget -qO- " + address, "^v1")
        for pod in self.cluster.read("/api/v1/pods?labelSelector=k8s-app=kube-dns"):
            self.cluster.first.wait("busybox nslookup -type=a %s.shop.svc.cluster.local %s"
                                    % (name, pod["status"]["podIP"]), re.escape(address))

    def heartbeats(self):
        leases = self.cluster.read("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases")
        job = self.cluster.read("/apis/batch/v1/namespaces/shop/cronjobs/tick")
        return {job["status"].get("lastSuccessfulTime"),
                *(one["spec"]["renewTime"] for one in leases)}

    def check(self):
        """Everything works with the current control plane."""
        secret = self.cluster.wait_for_code(200, "GET", SHOP + "secrets/password", token=self.token)
        expect(base64.b64decode(secret["data"]["PASSWORD"]).decode() == PASSWORD, "the password")
        before = self.heartbeats()
        self.check_informers()
        extension.check(self.cluster)
        self.cluster.first.wait("kubectl -n shop exec db-0 -- cat /data/row", self.data)
        self.k("logs", "db-0", expect="serving v1")
        wait_for("the nodes renew their Leases and the CronJob succeeds again",
                 lambda: not before & self.heartbeats())
        self.check_undisturbed()

    def roll_out_every_kind(self):
        self.rollouts.run()
        self.pods = refreshed(self.pods, self.reported_pods())
        wait_for("the replaced pods have stopped", lambda: {
            name for name, _ in self.running_containers()} == set(self.pods))
        self.containers = refreshed(self.containers, self.running_containers())
        self.check_undisturbed()

    def roll_out(self, command, version):
        """Run a command that replaces the pods of "web", and no others."""
        old = self.cluster.read(SHOP + "pods?labelSelector=app=web")
        self.cluster.first.run(command)
        self.k("rollout", "status", "deployment/web", WAIT)
        for machine in self.cluster.machines:
            for pod in old:
                machine.wait("! iptables-save -t nat | grep -F 'shop/web -> %s:'"
                             % pod["status"]["podIP"])
        count = len(self.responses())
        wait_for("the request in flight has ended", lambda: len(self.responses()) > count)
        for pod in old:
            (self.shared / pod["metadata"]["name"]).touch()
        for name in (pod["metadata"]["name"] for pod in old):
            self.cluster.wait_for_code(404, "GET", SHOP + "pods/" + name)
            del self.pods[name], self.containers[name, "main"], self.containers[name, None]
        self.pods.update(one for one in self.reported_pods().items() if one[0].startswith("web-"))
        self.containers.update(one for one in self.running_containers().items()
                               if one[0][0].startswith("web-"))
        self.check_undisturbed(version)
