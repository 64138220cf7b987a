# SPDX-License-Identifier: Apache-2.0
"""Shapes of Services and their endpoints."""

from bench.growth.changes.control_plane import (
    NAMESPACE, PODS, ControlPlane, Effect, collection, collection_of, path_of)
from bench.growth.changes.manifests import address, node_name, pod, readiness, service
from bench.growth.changes.shape import Population, Shape, has_condition, is_added, name_of
from tests.programs.harness import resource

NODES = 50
SLICES = collection("discovery.k8s.io/v1", "EndpointSlice")


def add_ready_pods(plane: ControlPlane, items: range, instance: str | None) -> None:
    plane.grow_nodes(NODES)
    plane.create_all(pod("web-%d" % one, instance, nodeName=node_name(one % NODES))
                     for one in items)
    plane.patch_all(("%s/web-%d/status" % (PODS, one), readiness(True, one)) for one in items)


def grow_services(plane: ControlPlane, items: range) -> None:
    add_ready_pods(plane, items, None)
    plane.create_all(service("web-%d" % one) for one in items)
    plane.wait_for_count(SLICES, items.stop)


def grow_endpoints(plane: ControlPlane, items: range) -> None:
    add_ready_pods(plane, items, "web")
    if items.start == 0:
        plane.create(service("web"))


def is_unready(name: str) -> Effect:
    return lambda event: any(one["targetRef"]["name"] == name and not one["conditions"]["ready"]
                             for one in event["object"].get("endpoints") or [])


def pod_unready(plane: ControlPlane, number: int) -> None:
    with plane.change(SLICES, is_unready("web-%d" % number)):
        plane.patch("%s/web-%d/status" % (PODS, number), readiness(False))


def new_service(plane: ControlPlane, number: int) -> None:
    with plane.change(SLICES, is_added("new-%d-" % number)):
        plane.create(service("new-%d" % number))


def mirrored_endpoints(plane: ControlPlane, number: int) -> None:
    name = "external-%d" % number
    plane.create(service(name, selector=None))
    with plane.change(SLICES, is_added(name + "-")):
        plane.create(resource("v1", "Endpoints", name, subsets=[
            {"addresses": [{"ip": address("192.168", number)}], "ports": [{"port": 80}]}]))


def load_balancer(plane: ControlPlane, number: int) -> None:
    name = "balanced-%d" % number
    manifest = service(name, type="LoadBalancer", ports=[{"port": 8000 + number}])
    with plane.change(collection_of(manifest), lambda event: (
            name_of(event) == name and event["object"]["status"]["loadBalancer"].get("ingress"))):
        plane.create(manifest)
    plane.delete(path_of(manifest))


def service_cidr(plane: ControlPlane, number: int) -> None:
    name = "range-%d" % number
    manifest = resource("networking.k8s.io/v1", "ServiceCIDR", name,
                        spec={"cidrs": ["10.200.%d.0/24" % number]})
    with plane.change(collection_of(manifest), has_condition(name, "Ready")):
        plane.create(manifest)


def api_service(plane: ControlPlane, number: int) -> None:
    group = "group-%d.example" % number
    manifest = resource("apiregistration.k8s.io/v1", "APIService", "v1." + group, spec={
        "group": group, "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 100,
        "service": {"namespace": NAMESPACE, "name": "missing"}})
    with plane.change(collection_of(manifest), has_condition("v1." + group, "Available", "False")):
        plane.create(manifest)
    plane.delete(path_of(manifest))


POPULATIONS = [
    Population("services", 100, grow_services, [
        Shape("service-pod-unready", pod_unready), Shape("service", new_service),
        Shape("mirrored-endpoints", mirrored_endpoints),
        # Kubernetes leaves this to a cloud provider.
        Shape("load-balancer", load_balancer, has_peer=False),
        Shape("service-cidr", service_cidr), Shape("api-service", api_service)]),
    Population("endpoints", 100, grow_endpoints, [
        Shape("endpoint-unready", pod_unready, has_larger_result=True)]),
]
