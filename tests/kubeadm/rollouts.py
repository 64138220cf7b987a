# SPDX-License-Identifier: Apache-2.0
"""One workload of each kind, which the control planes update in turn."""

from tests.kubeadm.cluster import wait_for
from tests.kubeadm.manifests import SHOP, namespaced, pod_spec, workload
from tests.programs.harness import expect, has_condition

PREFIX = "roll-"
KINDS = "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController"
JOBS = "/apis/batch/v1/namespaces/shop/jobs/"


def manifest(kind, version):
    name = PREFIX + kind.lower()
    value = workload(kind, name, pod_spec(
        container={"env": [{"name": "VERSION", "value": str(version)}]},
        nodeSelector={"kubernetes.io/hostname": "node2"}, terminationGracePeriodSeconds=1))
    if kind == "ReplicationController":
        value["apiVersion"], value["spec"]["selector"] = "v1", {"app": name}
    return value


class Rollouts:
    """`shared` is a directory that all machines see."""

    def __init__(self, cluster, shared):
        self.cluster, self.shared, self.version = cluster, shared, 0

    def pods(self, selector):
        return self.cluster.read(SHOP + "pods?labelSelector=" + selector)

    def job(self):
        return "%sjob-%d" % (PREFIX, self.version)

    def finish_job(self):
        """The Job was started by the other control plane. Its pod is counted once."""
        (self.shared / self.job()).touch()
        wait_for("the Job completes", lambda: has_condition(
            self.cluster.read(JOBS + self.job())["status"], "Complete"))
        expect(len(self.pods("job-name=" + self.job())) == 1, "the Job has run one pod")
        self.cluster.k("-n", "shop", "delete", "job", self.job(), "--cascade=foreground")

    def is_updated(self, kind):
        return [(one["status"]["phase"], one["spec"]["containers"][0]["env"][0]["value"])
                for one in self.pods("app=" + PREFIX + kind.lower())
                ] == [("Running", str(self.version))]

    def run(self):
        """Replace all pods, and start a Job that runs until the next call."""
        if self.version:
            self.finish_job()
        self.version += 1
        job = pod_spec("until [ -e /shared/%s ]; do usleep 500000; done" % self.job(),
                       {"/shared": {"hostPath": {"path": str(self.shared)}}}, restartPolicy="Never")
        self.cluster.apply(*(manifest(kind, self.version) for kind in KINDS), namespaced(
            "batch/v1", "Job", self.job(), spec={"template": {"spec": job}}))
        if self.version > 1:
            for kind in KINDS[3:]:  # These do not replace running pods.
                name = PREFIX + kind.lower()
                self.cluster.k("-n", "shop", "wait", kind + "/" + name, "--timeout=5m",
                               "--for=jsonpath={.status.observedGeneration}=%d" % self.version)
                self.cluster.wait_for_code(200, "DELETE", SHOP + "pods?labelSelector=app=" + name)
        for kind in KINDS:
            wait_for("the pod of the %s is updated" % kind, lambda one=kind: self.is_updated(one))
        wait_for("the Job runs", lambda: [
            one["status"]["phase"] for one in self.pods("job-name=" + self.job())] == ["Running"])
