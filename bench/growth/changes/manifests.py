# SPDX-License-Identifier: Apache-2.0
"""The objects that several shapes use."""

from typing import Any

from bench.kubernetes.objects import TIME
from bench.support.servers import Json
from tests.programs.harness import resource

HOST = "kubernetes.io/hostname"
NO_TAINTS = {"spec": {"taints": None}}


def node_name(number: int) -> str:
    return "node-%d" % number


def image(number: int) -> Json:
    name = "registry.example/team/image-%d" % number
    return {"names": ["%s@sha256:%064x" % (name, number), name + ":1.0"], "sizeBytes": 10 ** 8}


def node(number: int, images: int = 0) -> Json:
    """A ready node with 4 CPUs. A kubelet reports up to 50 images."""
    room = {"cpu": "4", "memory": "32Gi", "pods": "110"}
    result = resource("v1", "Node", node_name(number), {
        HOST: node_name(number), "topology.kubernetes.io/zone": "zone-%d" % (number % 3),
        "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}, status={
        "capacity": room, "allocatable": room, "images": list(map(image, range(images))),
        "addresses": [{"type": "InternalIP", "address": address("172.16", number)}],
        "conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": TIME,
                        "lastTransitionTime": TIME}]})
    result["metadata"]["annotations"] = {
        "volumes.kubernetes.io/controller-managed-attach-detach": "true"}
    return result


def address(network: str, number: int) -> str:
    return "%s.%d.%d" % (network, number // 250, number % 250 + 1)


def labels(instance: str) -> dict[str, str]:
    """As in a Helm chart: only one label tells the releases apart."""
    return {"app.kubernetes.io/component": "server", "app.kubernetes.io/instance": instance,
            "app.kubernetes.io/name": "service"}


def pod_spec(cpu: str = "10m", **fields: Any) -> Json:
    """Without a grace period, a deleted pod does not wait for an agent."""
    return {"terminationGracePeriodSeconds": 0, **fields, "containers": [{
        "name": "app", "image": "registry.example/app:1",
        "resources": {"requests": {"cpu": cpu, "memory": "10Mi"}}}]}


def pod(name: str, instance: str | None = None, **spec: Any) -> Json:
    return resource("v1", "Pod", name, labels(instance or name), spec=pod_spec(**spec))


def readiness(is_ready: bool, number: int | None = None) -> Json:
    """A patch of a pod's status. `number` gives it an address."""
    status: Json = {"phase": "Running", "conditions": [
        {"type": "Ready", "status": str(is_ready), "lastTransitionTime": TIME}]}
    if number is not None:
        status.update(podIP=address("100.64", number), podIPs=[{"ip": address("100.64", number)}])
    return {"status": status}


def template(name: str, **spec: Any) -> Json:
    return {"metadata": {"labels": labels(name)}, "spec": pod_spec(**spec)}


def workload(kind: str, name: str, pods: Json | None = None, **spec: Any) -> Json:
    """An object of the group apps. `pods` has further fields of its pods' spec."""
    return resource("apps/v1", kind, name, spec={
        "selector": {"matchLabels": labels(name)}, "template": template(name, **pods or {}),
        **spec})


def service(name: str, **spec: Any) -> Json:
    return resource("v1", "Service", name,
                    spec={"selector": labels(name), "ports": [{"port": 80}], **spec})


def in_namespace(namespace: str, manifest: Json) -> Json:
    return {**manifest, "metadata": {**manifest["metadata"], "namespace": namespace}}
