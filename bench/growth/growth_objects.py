# SPDX-License-Identifier: Apache-2.0
"""The manifests of the growth benchmark. All namespaced objects are in "shop"."""

from bench.support.servers import Json
from tests.programs.harness import deployment, resource

NAMESPACE = resource("v1", "Namespace", "shop")
SHOP = "/api/v1/namespaces/shop"
APPS = "/apis/apps/v1/namespaces/shop"


def labels(name: str) -> dict[str, str]:
    """As in a Helm chart. The label with the longest value is the one that all pods share."""
    return {"app.kubernetes.io/instance": "shop-production", "app.kubernetes.io/name": name}


def workload(name: str, version: int = 1) -> Json:
    result = deployment(name, 1, labels(name))
    result["spec"]["template"]["spec"] = {"containers": [{
        "name": "app", "image": "app.example/%s:%d" % (name, version),
        "envFrom": [{"configMapRef": {"name": name}}]}]}
    return result


def config_map(name: str, value: str = "1") -> Json:
    return resource("v1", "ConfigMap", name, data={"setting": value})


def service(name: str) -> Json:
    return resource("v1", "Service", name, spec={"selector": labels(name), "ports": [{"port": 80}]})


def names(count: int) -> list[str]:
    return ["app-%d" % number for number in range(count)]


def applications(count: int, version: int = 1) -> list[Json]:
    """The namespace, and `count` times a Deployment of one pod with its ConfigMap and Service."""
    return [NAMESPACE, *(one for name in names(count) for one in (
        config_map(name, str(version)), workload(name, version), service(name)))]


def owned_by(owner: Json, manifest: Json) -> Json:
    """`manifest` with a reference to `owner`, an object as the API returned it."""
    reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "controller": True,
                 "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"],
                 "blockOwnerDeletion": True}
    return {**manifest, "metadata": {**manifest["metadata"], "ownerReferences": [reference]}}


def definition(number: int) -> Json:
    plural = "widget%ds" % number
    schema = {"type": "object", "properties": {"spec": {
        "type": "object", "properties": {"size": {"type": "integer", "minimum": 0}},
        "x-kubernetes-validations": [{"rule": "self.size < 1000000"}]}}}
    return resource("apiextensions.k8s.io/v1", "CustomResourceDefinition", plural + ".example.com",
                    spec={"group": "example.com", "scope": "Namespaced",
                          "names": {"plural": plural, "kind": "Widget%d" % number},
                          "versions": [{"name": "v1", "served": True, "storage": True,
                                        "schema": {"openAPIV3Schema": schema}}]})


def widget(number: int, name: str) -> Json:
    return resource("example.com/v1", "Widget%d" % number, name, spec={"size": 1})
