# SPDX-License-Identifier: Apache-2.0
"""Shapes of PersistentVolumes, their claims and their attachments."""

from typing import Any

from bench.growth.changes.control_plane import NAMESPACE, ControlPlane, collection, path_of
from bench.growth.changes.manifests import node_name, pod
from bench.growth.changes.shape import Population, Shape, has_status, is_added
from bench.support.servers import Json
from tests.programs.harness import resource

NODES = 50
DRIVER = "disk.example"
CLAIMS, VOLUMES = collection("v1", "PersistentVolumeClaim"), collection("v1", "PersistentVolume")
ATTACHMENTS = "/apis/storage.k8s.io/v1/volumeattachments"
ACCESS: Json = {"accessModes": ["ReadWriteOnce"], "storageClassName": "disks"}
REQUEST: Json = {**ACCESS, "resources": {"requests": {"storage": "1Gi"}}}


def volume(name: str, **spec: Any) -> Json:
    return resource("v1", "PersistentVolume", name, spec={
        **ACCESS, "capacity": {"storage": "1Gi"}, "csi": {"driver": DRIVER, "volumeHandle": name},
        **spec})


def claim(name: str, **spec: Any) -> Json:
    return resource("v1", "PersistentVolumeClaim", name, spec={**REQUEST, **spec})


def pod_with(name: str, number: int, **source: Json) -> Json:
    return pod(name, nodeName=node_name(number % NODES), volumes=[{"name": "data", **source}])


def grow_volumes(plane: ControlPlane, items: range) -> None:
    """N pods with an attached volume each."""
    plane.grow_nodes(NODES)
    if items.start == 0:
        plane.create(resource("storage.k8s.io/v1", "CSIDriver", DRIVER, spec={}))
    names = ["db-%d" % one for one in items]
    attached = len(plane.names(ATTACHMENTS))
    plane.create_all(volume(name, claimRef={"namespace": NAMESPACE, "name": name})
                     for name in names)
    plane.create_all(claim(name, volumeName=name) for name in names)
    plane.settle()
    plane.create_all(pod_with(name, one, persistentVolumeClaim={"claimName": name})
                     for one, name in zip(items, names))
    plane.wait_for_count(ATTACHMENTS, attached + len(items))
    plane.patch_all(("%s/%s/status" % (ATTACHMENTS, name), {"status": {"attached": True}})
                    for name in plane.names(ATTACHMENTS))


def add_bound_claim(plane: ControlPlane, name: str) -> None:
    with plane.awaited(CLAIMS, has_status(name, "phase", "Bound")):
        plane.create(volume(name, claimRef={"namespace": NAMESPACE, "name": name}))
        plane.create(claim(name, volumeName=name))


def claim_binding(plane: ControlPlane, number: int) -> None:
    name = "new-%d" % number
    with plane.awaited(VOLUMES, has_status(name, "phase", "Available")):
        plane.create(volume(name))
    with plane.change(CLAIMS, has_status(name, "phase", "Bound")):
        plane.create(claim(name))


def claim_deletion(plane: ControlPlane, number: int) -> None:
    name = "unused-%d" % number
    add_bound_claim(plane, name)
    with plane.change(VOLUMES, has_status(name, "phase", "Released")):
        plane.delete(path_of(claim(name)))


def volume_attachment(plane: ControlPlane, number: int) -> None:
    name = "attached-%d" % number
    add_bound_claim(plane, name)
    with plane.change(ATTACHMENTS, lambda event: (
            event["object"]["spec"]["source"]["persistentVolumeName"] == name)):
        plane.create(pod_with(name, number, persistentVolumeClaim={"claimName": name}))


def ephemeral_volume(plane: ControlPlane, number: int) -> None:
    name = "scratch-%d" % number
    with plane.change(CLAIMS, is_added(name + "-data")):
        plane.create(pod_with(name, number, ephemeral={
            "volumeClaimTemplate": {"spec": {**REQUEST, "storageClassName": "scratch"}}}))


POPULATIONS = [
    Population("volumes", 100, grow_volumes, [
        Shape("claim-binding", claim_binding), Shape("claim-deletion", claim_deletion),
        Shape("volume-attachment", volume_attachment),
        Shape("ephemeral-volume", ephemeral_volume)]),
]
