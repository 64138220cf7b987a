# SPDX-License-Identifier: Apache-2.0
"""One of two clusters whose controllers are compared, with a stand-in for its kubelets.

Real kubelets would need a container runtime. The stand-in reports what a pod's image names: it is
"ready" or "unready" for ever, or it runs and then has "succeeded" or "failed".
"""

import datetime
import json
import re

from tests.programs.harness import expect
from tests.support import https

NODES = ["node1", "node2", "node3"]
PATHS = {"Pod": "/api/v1/%spods", "Service": "/api/v1/%sservices",
         "Endpoints": "/api/v1/%sendpoints", "ResourceQuota": "/api/v1/%sresourcequotas",
         "PersistentVolumeClaim": "/api/v1/%spersistentvolumeclaims",
         "PersistentVolume": "/api/v1/%spersistentvolumes",
         "ReplicationController": "/api/v1/%sreplicationcontrollers",
         "ConfigMap": "/api/v1/%sconfigmaps", "Secret": "/api/v1/%ssecrets",
         "Deployment": "/apis/apps/v1/%sdeployments", "ReplicaSet": "/apis/apps/v1/%sreplicasets",
         "StatefulSet": "/apis/apps/v1/%sstatefulsets", "DaemonSet": "/apis/apps/v1/%sdaemonsets",
         "ControllerRevision": "/apis/apps/v1/%scontrollerrevisions",
         "Job": "/apis/batch/v1/%sjobs", "CronJob": "/apis/batch/v1/%scronjobs",
         "EndpointSlice": "/apis/discovery.k8s.io/v1/%sendpointslices",
         "PodDisruptionBudget": "/apis/policy/v1/%spoddisruptionbudgets",
         "HorizontalPodAutoscaler": "/apis/autoscaling/v2/%shorizontalpodautoscalers",
         "VolumeAttachment": "/apis/storage.k8s.io/v1/%svolumeattachments"}
CLUSTER_SCOPED = ("PersistentVolume", "VolumeAttachment")
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"


def now(fraction=""):
    return datetime.datetime.now(datetime.timezone.utc).strftime("%FT%T" + fraction + "Z")


def path_of(kind, namespace, name=""):
    path = PATHS[kind] % ("" if kind in CLUSTER_SCOPED else "namespaces/%s/" % namespace)
    return path + "/" + name if name else path


class Side:
    def __init__(self, name, port, tls):
        self.name = name
        self.client = https.Client(port, tls)
        self.addresses = 0

    def ask(self, method, path, body=None, codes=(200, 201, 202), patch="strategic-merge-patch"):
        kind = patch + "+json" if method == "PATCH" else "json"
        code, text = self.client.fetch(method, path, body, "application/" + kind)
        expect(code in codes,
               "%s answers %s %s with %s: %s" % (self.name, method, path, codes, text))
        return json.loads(text)

    def add_nodes(self):
        room = {"cpu": "8", "memory": "8Gi", "pods": "110"}
        for number, name in enumerate(NODES, 1):
            self.ask("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
                "status": {"capacity": room, "allocatable": room, "conditions": [
                    {"type": "Ready", "status": "True", "lastHeartbeatTime": now()}],
                    "addresses": [{"type": "InternalIP", "address": "192.0.2.%d" % number}]}})
            self.ask("POST", LEASES, {"metadata": {"name": name}, "spec": {
                "holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": now(".%f")}})

    def are_nodes_ready(self):
        return not any(one["spec"].get("taints")
                       for one in self.ask("GET", "/api/v1/nodes")["items"])

    def run_kubelets(self):
        for name in NODES:
            self.ask("PATCH", LEASES + "/" + name, {"spec": {"renewTime": now(".%f")}})
        for pod in self.ask("GET", PATHS["Pod"] % "")["items"]:
            if pod["spec"].get("nodeName"):
                self.run_pod(pod)

    def run_pod(self, pod):
        metadata, phase = pod["metadata"], pod["status"]["phase"]
        path = path_of("Pod", metadata["namespace"], metadata["name"])
        image = pod["spec"]["containers"][0]["image"].partition(":")[0]
        if metadata.get("deletionGracePeriodSeconds"):
            self.ask("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {
                "uid": metadata["uid"]}}, codes=(200, 404, 409))
            return
        if phase == "Pending":
            self.addresses += 1
            address = "10.244.%d.%d" % divmod(self.addresses, 250)
            status = {"phase": "Running", "podIP": address, "podIPs": [{"ip": address}],
                      "startTime": now()}
        elif phase == "Running" and image in ("succeeded", "failed"):
            status = {"phase": image.capitalize()}
        else:
            return
        status["conditions"] = [{"type": "Ready", "status": str(image == "ready"),
                                 "lastTransitionTime": now()}]
        seen = {"resourceVersion": metadata["resourceVersion"]}
        self.ask("PATCH", path + "/status", {"metadata": seen, "status": status},
                 codes=(200, 404, 409))

    def objects(self, namespace, kinds):
        """The objects of a scenario. A cluster-scoped one has the scenario's name."""
        return [dict(one, kind=kind) for kind in kinds
                for one in self.ask("GET", path_of(kind, namespace))["items"]
                if one["metadata"]["name"] != "kube-root-ca.crt"
                and (kind not in CLUSTER_SCOPED or one["metadata"]["name"] == namespace)]

    def events(self, namespace):
        return {(one["involvedObject"]["kind"], one["type"], one["reason"],
                 one.get("reportingComponent") or one["source"]["component"])
                for one in self.ask("GET", "/api/v1/namespaces/%s/events" % namespace)["items"]}


# Generated values, which differ between clusters.
CHOSEN = [(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
          (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"), (r"\b10\.\d+\.\d+\.\d+", "IP"),
          (r"kube-api-access-\w{5}", "kube-api-access"), (r"\bnode[123]\b", "NODE"),
          (r'w-\w{5}(?=\\" is forbidden)', "w-SUFFIX"),
          # Kubernetes reports a stalled rollout as either, depending on how it batched its syncs.
          ("NewReplicaSetCreated", "ReplicaSetUpdated"),
          (r'Created new replica set (\\"[^"]*")', r"ReplicaSet \1 is progressing."),
          ("no new claims to deallocate, ", ""),  # The DRA plugin of 1.34 says this of every pod.
          (r'"(resourceVersion|nodePort)": "?\d+"?', r'"\1": 0')]
HASH_LABELS = ("pod-template-hash", "controller-revision-hash", "controller.kubernetes.io/hash")


def flatten(value, path):
    """The leaves as "path=value". Empty values count as missing, and lists have no order."""
    if isinstance(value, dict):
        return [leaf for key, one in value.items() if key != "managedFields"
                for leaf in flatten(one, path + "." + key)]
    if isinstance(value, list):
        return [leaf for one in value for leaf in flatten(
            one, "%s[%s]" % (path, one.get("type", "") if isinstance(one, dict) else ""))]
    return [] if value in (None, "") else ["%s=%s" % (path, json.dumps(value))]


def normalize(objects):
    """The fields of all objects as sorted lines, without generated values."""
    text = json.dumps(objects)
    for one in objects:
        name, prefix = one["metadata"]["name"], one["metadata"].get("generateName")
        if prefix and len(name) == len(prefix) + 5:
            text = text.replace(name, prefix + "SUFFIX")
    for one in objects:
        labels = one["metadata"].get("labels", {})
        for label in set(HASH_LABELS) & set(labels):
            text = text.replace(labels[label].rpartition("-")[2], "HASH")
    for pattern, name in CHOSEN:
        text = re.sub(pattern, name, text)
    return sorted(leaf for one in json.loads(text)
                  for leaf in flatten(one, "%s/%s " % (one["kind"], one["metadata"]["name"])))
