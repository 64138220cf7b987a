#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Compares status.used of a ResourceQuota with Kubernetes, after a recount and after charges.

usage: quotas_test.py RECKON
"""

import sys

from tests.e2e import server_group
from tests.programs import harness
from tests.programs.harness import expect, wait_for
from tests.support.peer_cache import PeerCache
from tests.twin import client

CORE, DEVICES = "/api/v1", "/apis/resource.k8s.io/v1"
GPUS = "gpu.deviceclass.resource.k8s.io/devices"


def pod(**resources):
    return {"spec": {"containers": [{"name": "c", "image": "i", "resources": resources}]}}


def volume_claim(size, **spec):
    return {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}},
                     **spec}}


def claim(*requests):
    return {"spec": {"devices": {"requests": [
        {"name": "r%d" % number, **request} for number, request in enumerate(requests)]}}}


def exactly(device_class, **fields):
    return {"exactly": {"deviceClassName": device_class, **fields}}


PORTS = [{"name": "a", "port": 1}, {"name": "b", "port": 2}]
OBJECTS = [
    (CORE, "pods", pod(requests={"cpu": "300m"}, limits={"memory": "64Mi"})),
    (CORE, "pods", pod(limits={"cpu": "2", "memory": "1Gi", "example.com/dongle": "3"})),
    (CORE, "services", {"spec": {"ports": PORTS}}),
    (CORE, "services", {"spec": {"type": "NodePort", "ports": PORTS}}),
    (CORE, "services", {"spec": {"type": "LoadBalancer", "ports": PORTS,
                                 "allocateLoadBalancerNodePorts": False}}),
    (CORE, "persistentvolumeclaims", volume_claim("2Gi", storageClassName="fast")),
    (CORE, "persistentvolumeclaims", volume_claim("3Gi", storageClassName="slow")),
    (CORE, "secrets", {}),
    (DEVICES, "resourceclaims", claim(exactly("gpu", count=4))),
    (DEVICES, "resourceclaims", claim(exactly("gpu"), exactly("fpga", allocationMode="All"))),
    (DEVICES, "resourceclaims", claim({"firstAvailable": [
        {"name": "a", "deviceClassName": "gpu", "count": 2},
        {"name": "b", "deviceClassName": "gpu", "count": 3},
        {"name": "c", "deviceClassName": "tpu", "count": 5}]})),
    (DEVICES, "resourceclaimtemplates", {"spec": claim(exactly("gpu", count=4))}),
]
HARD = {
    **dict.fromkeys([
        "pods", "requests.cpu", "requests.example.com/dongle", "services", "services.nodeports",
        "services.loadbalancers", "persistentvolumeclaims", "secrets", "resourcequotas",
        "fast.storageclass.storage.k8s.io/persistentvolumeclaims",
        "count/resourceclaims.resource.k8s.io", "count/resourceclaimtemplates.resource.k8s.io",
        *(name + ".deviceclass.resource.k8s.io/devices" for name in ("fpga", "nic", "tpu"))], "99"),
    **dict.fromkeys([
        "limits.memory", "requests.storage", "fast.storageclass.storage.k8s.io/requests.storage"],
        "99Gi"),
    GPUS: "10",
}


def create(server, namespace, name, group, resource, body):
    return server.ask("POST", f"{group}/namespaces/{namespace}/{resource}",
                      {"metadata": {"name": name}, **body})


def create_objects(server, namespace):
    for number, entry in enumerate(OBJECTS):
        code, _, answer = create(server, namespace, "o%d" % number, *entry)
        expect(code == 201, answer)


def used(server, namespace):
    quota = server.ask("GET", f"{CORE}/namespaces/{namespace}/resourcequotas/q")[2]
    return quota.get("status", {}).get("used", {})


def create_quota(server, namespace):
    code, _, answer = create(server, namespace, "q", CORE, "resourcequotas",
                             {"spec": {"hard": HARD}})
    expect(code == 201, answer)
    wait_for("the quota is counted", lambda: set(used(server, namespace)) == set(HARD))


def observe(server):
    """The usage, and the response to a claim beyond the quota, for both orders of creation."""
    found = {}
    for namespace, steps in (("recounted", (create_objects, create_quota)),
                             ("charged", (create_quota, create_objects))):
        server.ask("POST", CORE + "/namespaces", {"metadata": {"name": namespace}})
        create(server, namespace, "default", CORE, "serviceaccounts", {})
        for step in steps:
            step(server, namespace)
        code, _, answer = create(server, namespace, "more", DEVICES, "resourceclaims",
                                 claim(exactly("gpu", count=3)))
        found[namespace] = {**used(server, namespace), "more": [code, answer.get("message")]}
    return found


def ask_kubernetes():
    with server_group.memory_folder() as folder, harness.Kubernetes(folder) as peer:
        peer.start_etcd()
        peer.start_api()
        peer.wait_for_path("/readyz")
        peer.spawn("kube-controller-manager", "--kubeconfig=%s/kubeconfig" % peer.folder,
                   "--leader-elect=false", "--secure-port=0", "--controllers=resourcequota")
        return observe(client.Server(peer.ports["api"], peer.tls, is_peer=True))


def main():
    harness.enter("kubernetes")
    with PeerCache() as cache, server_group.memory_folder() as folder, \
            server_group.Group(sys.argv[1], folder) as group:
        expected = cache.answers(ask_kubernetes, [OBJECTS, HARD])
        group.begin(1)
        found = observe(client.Server(6443, group.tls, is_peer=False))
        differences = ["%s, %s: Kubernetes %s, reckon %s" % (case, name, value, found[case][name])
                       for case, values in expected.items() for name, value in values.items()
                       if value != found[case][name]]
        expect(not differences, "\n".join(differences))


if __name__ == "__main__":
    main()
