# SPDX-License-Identifier: Apache-2.0
"""Scenarios for the controllers of two clusters.

A scenario is a generator that acts on one cluster, in a namespace of its own. Each value that it
yields ends a step: it maps "Kind path=value" to the number of lines of side.normalize() that must
match it. `events` are reasons that must have been recorded at its end.
"""

from tests.programs.workloads.side import now, path_of

SCENARIOS = {}
READY = 'Pod .status.conditions[Ready].status="True"'
PODS = "Pod .kind="


class Actor:
    def __init__(self, side, namespace):
        self.side, self.namespace = side, namespace

    def create(self, kind, name="w", metadata=None, **fields):
        return self.side.ask("POST", path_of(kind, self.namespace),
                             {"metadata": {"name": name, **(metadata or {})}, **fields})

    def patch(self, kind, name="w", **fields):
        self.side.ask("PATCH", path_of(kind, self.namespace, name), fields)

    def delete(self, kind, name="w", **options):
        self.side.ask("DELETE", path_of(kind, self.namespace, name), options)

    def set_image(self, kind, image):
        self.patch(kind, spec={"template": template(image)})

    def pod(self, name, image="ready", **spec):
        self.create("Pod", name, template(image)["metadata"], spec=template(image, **spec)["spec"])

    def evict(self, name, code):
        self.side.ask("POST", path_of("Pod", self.namespace, name) + "/eviction", {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}, (code,))


def scenario(kinds, events=""):
    def register(run):
        SCENARIOS[run.__name__.replace("_", "-")] = (run, kinds.split(), events.split())
        return run
    return register


def template(image="ready", **spec):
    container = {"name": "c", "image": image if ":" in image else image + ":1"}
    return {"metadata": {"labels": {"app": "w"}}, "spec": {"containers": [container], **spec}}


def workload(image="ready", **spec):
    return {"selector": {"matchLabels": {"app": "w"}}, "template": template(image), **spec}


def job(image, **spec):
    return {"template": template(image, restartPolicy="Never"), **spec}


def image_is(image):
    return 'Pod .spec.containers[].image="%s"' % image


def condition(kind, name, field, value):
    return '%s .status.conditions[%s].%s="%s"' % (kind, name, field, value)


CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}},
         "storageClassName": ""}


@scenario("Deployment ReplicaSet Pod", "ScalingReplicaSet SuccessfulDelete")
def deployment_rollout(do):
    do.create("Deployment", spec=workload(replicas=2))
    yield {"Deployment .status.availableReplicas=2": 1}
    do.set_image("Deployment", "ready:2")
    yield {image_is("ready:2"): 2, PODS: 2, READY: 2}
    do.set_image("Deployment", "unready")
    yield {image_is("unready:1"): 1, PODS: 3, 'Pod .status.phase="Running"': 3}
    do.delete("Deployment", propagationPolicy="Foreground")
    yield {PODS: 0, "Deployment .kind=": 0}


@scenario("StatefulSet ControllerRevision Pod", "SuccessfulCreate SuccessfulDelete")
def statefulset_partition(do):
    do.create("StatefulSet", spec=workload(replicas=3, serviceName="w"))
    yield {"StatefulSet .status.availableReplicas=3": 1}
    do.patch("StatefulSet", spec={"template": template("ready:2"),
                                  "updateStrategy": {"rollingUpdate": {"partition": 2}}})
    yield {image_is("ready:2"): 1, READY: 3}
    do.set_image("StatefulSet", "ready:1")
    yield {image_is("ready:1"): 3, READY: 3, "ControllerRevision .revision=3": 1}
    do.patch("StatefulSet", spec={"replicas": 1})
    yield {PODS: 1}


@scenario("StatefulSet ControllerRevision Pod")
def statefulset_orphaned(do):
    spec = workload(replicas=2, serviceName="w", podManagementPolicy="Parallel")
    do.create("StatefulSet", spec=spec)
    yield {READY: 2}
    do.delete("StatefulSet", propagationPolicy="Orphan")
    yield {"StatefulSet .kind=": 0, READY: 2}
    do.create("StatefulSet", spec=spec)
    yield {"StatefulSet .status.updatedReplicas=2": 1, "ControllerRevision .kind=": 1}


@scenario("DaemonSet ControllerRevision Pod", "SuccessfulCreate SuccessfulDelete")
def daemonset_rollout(do):
    do.create("DaemonSet", spec=workload())
    yield {"DaemonSet .status.numberAvailable=3": 1}
    do.set_image("DaemonSet", "ready:2")
    yield {image_is("ready:2"): 3, READY: 3, PODS: 3}


@scenario("DaemonSet Pod")
def daemonset_stuck_surge(do):
    do.create("DaemonSet", spec=workload(updateStrategy={
        "rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}))
    yield {"DaemonSet .status.numberAvailable=3": 1}
    do.set_image("DaemonSet", "unready")
    yield {'Pod .status.phase="Running"': 4, "DaemonSet .status.observedGeneration=2": 1}


@scenario("Job Pod", "Completed")
def job_indexed(do):
    do.create("Job", spec=job("succeeded", completions=3, parallelism=2, completionMode="Indexed"))
    yield {condition("Job", "Complete", "status", True): 1}


@scenario("Job Pod", "BackoffLimitExceeded")
def job_failed(do):
    do.create("Job", spec=job("failed", backoffLimit=0))
    yield {condition("Job", "Failed", "status", True): 1}


@scenario("Job Pod", "Suspended Resumed")
def job_suspended(do):
    do.create("Job", spec=job("ready", suspend=True))
    yield {condition("Job", "Suspended", "status", True): 1}
    do.patch("Job", spec={"suspend": False})
    yield {"Job .status.ready=1": 1}
    do.delete("Job", propagationPolicy="Background")
    yield {PODS: 0}


@scenario("CronJob Job Pod", "SuccessfulCreate SawCompletedJob")
def cronjob_missed(do):
    do.create("CronJob", spec={"schedule": "0 0 1 1 *", "timeZone": "UTC", "suspend": True,
                               "jobTemplate": {"spec": job("succeeded")}})
    do.patch("CronJob", "w/status",
             status={"lastScheduleTime": "%d-06-01T00:00:00Z" % (int(now()[:4]) - 1)})
    do.patch("CronJob", spec={"suspend": False})
    yield {"CronJob .status.lastSuccessfulTime=": 1}


@scenario("Service Endpoints EndpointSlice")
def service_endpoints(do):
    do.create("Service", spec={"selector": {"app": "w"}, "ports": [{"port": 80}]})
    yield {"EndpointSlice .kind=": 1, "Endpoints .kind=": 1}
    do.pod("a")
    do.pod("b", "unready")
    yield {"EndpointSlice .endpoints[].conditions.ready=": 2}
    do.delete("Service")
    yield {"EndpointSlice .kind=": 0, "Endpoints .kind=": 0}


@scenario("Service")
def service_no_longer_balanced(do):
    do.create("Service", spec={"type": "LoadBalancer", "ports": [{"port": 8080}]})
    yield {"Service .status.loadBalancer.ingress[].ip=": 3 if do.side.name == "reckon" else 0}
    do.patch("Service", spec={"type": "ClusterIP"})
    yield {"Service .status.": 0, "Service .metadata.annotations": 0}


@scenario("PersistentVolume PersistentVolumeClaim", "FailedBinding")
def volume_bound(do):
    do.create("PersistentVolumeClaim", spec=CLAIM)
    yield {'PersistentVolumeClaim .status.phase="Pending"': 1, "Event FailedBinding": 1}
    do.create("PersistentVolume", do.namespace, spec={
        "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "2Gi"},
        "hostPath": {"path": "/v"}, "claimRef": {"namespace": do.namespace, "name": "w"}})
    yield {'PersistentVolumeClaim .status.phase="Bound"': 1}
    do.delete("PersistentVolumeClaim")
    yield {'PersistentVolume .status.phase="Released"': 1}


@scenario("VolumeAttachment Pod")
def foreign_attachment(do):
    do.create("VolumeAttachment", do.namespace, spec={
        "attacher": "example.com", "nodeName": "node1", "source": {"persistentVolumeName": "none"}})
    do.pod("later")
    yield {READY: 1, "VolumeAttachment .kind=": 1}


@scenario("ResourceQuota ReplicaSet Pod", "FailedCreate")
def quota_exceeded(do):
    do.create("ResourceQuota", spec={"hard": {"pods": "1"}})
    yield {'ResourceQuota .status.used.pods="0"': 1}
    do.create("ReplicaSet", spec=workload(replicas=2))
    yield {condition("ReplicaSet", "ReplicaFailure", "status", True): 1, READY: 1}


@scenario("PodDisruptionBudget", "NoPods")
def budget_evictions(do):
    do.create("PodDisruptionBudget", spec={"minAvailable": 1, "selector": workload()["selector"]})
    yield {"PodDisruptionBudget .status.observedGeneration=1": 1}
    for name in "abc":
        do.pod(name)
    yield {"PodDisruptionBudget .status.disruptionsAllowed=2": 1}
    do.patch("PodDisruptionBudget", "w/status", status={"disruptedPods": {"c": now()}})
    yield {"PodDisruptionBudget .status.disruptionsAllowed=1": 1,
           "PodDisruptionBudget .status.disruptedPods.c=": 1}
    do.evict("a", 201)
    do.evict("b", 429)
    yield {"PodDisruptionBudget .status.expectedPods=2": 1}


@scenario("PodDisruptionBudget", "UnmanagedPods")
def budget_of_bare_pods(do):
    do.pod("a")
    do.create("PodDisruptionBudget", spec={"maxUnavailable": 1, "selector": workload()["selector"]})
    yield {"PodDisruptionBudget .status.currentHealthy=1": 1}
    do.evict("a", 429)


@scenario("ReplicationController Pod")
def replication_controller_orphans(do):
    do.create("ReplicationController", spec={"replicas": 2, "template": template()})
    yield {"ReplicationController .status.readyReplicas=2": 1}
    do.delete("ReplicationController")
    yield {"ReplicationController .kind=": 0, READY: 2, "Pod .metadata.ownerReferences": 0}


@scenario("ConfigMap")
def garbage_with_two_owners(do):
    owners = [{"apiVersion": "v1", "kind": "ConfigMap", "name": name,
               "uid": do.create("ConfigMap", name)["metadata"]["uid"]} for name in "ab"]
    do.create("ConfigMap", metadata={"ownerReferences": owners})
    do.delete("ConfigMap", "a")
    yield {"ConfigMap .metadata.ownerReferences[].name=": 1}
    do.delete("ConfigMap", "b")
    yield {"ConfigMap .kind=": 0}


@scenario("Secret")
def garbage_that_is_encrypted(do):
    def create(name, **metadata):
        metadata["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": "{}"}
        made = do.create("Secret", name, metadata, data={"a": "Yg=="}, immutable=True)
        return {"apiVersion": "v1", "kind": "Secret", "name": name, "uid": made["metadata"]["uid"]}

    create("w", ownerReferences=[create("a"), create("b")])
    yield {"Secret .kind=": 3}
    do.delete("Secret", "a", propagationPolicy="Foreground")
    yield {"Secret .kind=": 2, "Secret .metadata.ownerReferences[].name=": 1}
    do.delete("Secret", "b", propagationPolicy="Orphan")
    yield {'Secret .data.a="Yg=="': 1, "Secret .metadata.ownerReferences": 0}


@scenario("ResourceQuota PersistentVolumeClaim")
def quota_of_attributes_class(do):
    for name, operator in (("gold", "In"), ("other", "NotIn")):
        do.create("ResourceQuota", name, spec={
            "hard": {"persistentvolumeclaims": "5"}, "scopeSelector": {"matchExpressions": [
                {"scopeName": "VolumeAttributesClass", "operator": operator, "values": ["gold"]}]}})
    used = "ResourceQuota .status.used.persistentvolumeclaims="
    yield {used + '"0"': 2}
    do.create("PersistentVolume", do.namespace, spec={
        "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"},
        "csi": {"driver": "example.com", "volumeHandle": "v"}, "volumeAttributesClassName": "gold",
        "claimRef": {"namespace": do.namespace, "name": "w"}})
    do.create("PersistentVolumeClaim", spec={**CLAIM, "volumeAttributesClassName": "gold"})
    yield {'PersistentVolumeClaim .status.currentVolumeAttributesClassName="gold"': 1}
    do.patch("PersistentVolumeClaim", spec={"volumeAttributesClassName": "silver"})
    yield {used + '"1"': 2}


@scenario("Pod", "FailedScheduling")
def pod_unschedulable(do):
    do.pod("a", nodeSelector={"no": "node"})
    yield {condition("Pod", "PodScheduled", "reason", "Unschedulable"): 1}


@scenario("HorizontalPodAutoscaler Deployment ReplicaSet",
          "FailedComputeMetricsReplicas SuccessfulRescale")
def autoscaler_without_metrics(do):
    do.create("Deployment", spec=workload(replicas=1))
    yield {"Deployment .status.availableReplicas=1": 1}
    do.create("HorizontalPodAutoscaler", spec={
        "minReplicas": 2, "maxReplicas": 3,
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "w"}})
    yield {condition("HorizontalPodAutoscaler", "ScalingActive", "status", False): 1,
           "Deployment .status.availableReplicas=2": 1}
