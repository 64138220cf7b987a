#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""An unmodified kube-scheduler runs as a second scheduler, with only the standard roles."""

import json

from tests.programs import harness
from tests.programs.harness import expect, wait_for
from tests.programs.workloads.scenarios import CLAIM, Actor
from tests.programs.workloads.side import Side, path_of

NAME = "my-scheduler"
ACCOUNT = "--serviceaccount=kube-system:" + NAME


def start_scheduler(cluster):
    """The bindings are those of Kubernetes' guide "Configure Multiple Schedulers"."""
    cluster.kubectl("create", "serviceaccount", NAME, "-n", "kube-system")
    for role in ("system:kube-scheduler", "system:volume-scheduler"):
        cluster.kubectl("create", "clusterrolebinding", NAME + role, "--clusterrole", role, ACCOUNT)
    request = cluster.create("/api/v1/namespaces/kube-system/serviceaccounts/%s/token" % NAME,
                             {"spec": {}})
    (cluster.folder / "scheduler.kubeconfig").write_text(json.dumps({
        "current-context": "c",
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
        "clusters": [{"name": "c", "cluster": {
            "server": cluster.kubectl("config", "view", "-o", "jsonpath={..server}"),
            "certificate-authority": cluster.group.data(1) + "/pki/ca.crt"}}],
        "users": [{"name": "u", "user": {"token": request["status"]["token"]}}]}))
    (cluster.folder / "scheduler.json").write_text(json.dumps({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
        "clientConnection": {"kubeconfig": "scheduler.kubeconfig"},
        "profiles": [{"schedulerName": NAME}]}))
    cluster.spawn("kube-scheduler", "--config=scheduler.json", "--secure-port=0")


def add_local_volume(cluster, do):
    """A claim that the scheduler must bind to a volume on node2."""
    cluster.apply(harness.resource("storage.k8s.io/v1", "StorageClass", "disks",
                                   provisioner="kubernetes.io/no-provisioner",
                                   volumeBindingMode="WaitForFirstConsumer"))
    do.create("PersistentVolume", spec={
        "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "local": {"path": "/v"},
        "storageClassName": "disks", "nodeAffinity": {"required": {"nodeSelectorTerms": [
            {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In",
                                   "values": ["node2"]}]}]}}})
    do.create("PersistentVolumeClaim", spec={**CLAIM, "storageClassName": "disks"})


def main():
    harness.enter("kubernetes")
    with harness.Cluster() as cluster:
        side = Side("reckon", 6443, cluster.group.tls)
        do = Actor(side, "default")
        side.add_nodes()
        # kube-scheduler can retry a pod before its volume cache has the update that caused the
        # retry, and then waits five minutes. So the volume is ready before it starts.
        add_local_volume(cluster, do)
        cluster.kubectl("wait", "pv/w", "--for=jsonpath={.status.phase}=Available", "--timeout=2m")
        start_scheduler(cluster)
        do.pod("plain", schedulerName=NAME)
        do.pod("nowhere", schedulerName=NAME, nodeSelector={"no": "node"})
        do.pod("volume", schedulerName=NAME, volumes=[
            {"name": "v", "persistentVolumeClaim": {"claimName": "w"}}])

        def pod(name):
            side.run_kubelets()
            return side.ask("GET", path_of("Pod", "default", name))

        wait_for("a pod is bound", lambda: pod("plain")["spec"].get("nodeName"))
        node = wait_for("the claim is bound", lambda: pod("volume")["spec"].get("nodeName"))
        expect(node == "node2", "the pod follows its volume")
        wait_for("a pod is unschedulable", lambda: any(
            one.get("reason") == "Unschedulable"
            for one in pod("nowhere")["status"].get("conditions", [])))
        wait_for("its events are recorded", lambda: side.events("default") >= {
            ("Pod", "Normal", "Scheduled", NAME), ("Pod", "Warning", "FailedScheduling", NAME)})
        log = (cluster.folder / "kube-scheduler.log").read_text()
        expect("forbidden" not in log and "Failed to watch" not in log, "no refusals in\n" + log)


if __name__ == "__main__":
    main()
