# SPDX-License-Identifier: Apache-2.0
"""A small CRD and an object of it, for runs without the public CRDs."""

from typing import Any

GROUP = "routes.example.com"
STRING = {"type": "string", "maxLength": 253}


def record(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


def array(items: dict[str, Any]) -> dict[str, Any]:
    return {"type": "array", "maxItems": 16, "items": items}


PATH = {**record(type={**STRING, "default": "Prefix"}, value=STRING),
        "x-kubernetes-validations": [{"rule": "self.value.startsWith('/')"},
                                     {"rule": "!self.value.contains('..')"}]}
BACKEND = record(name=STRING, port={"type": "integer", "minimum": 1, "maximum": 65535})
SCHEMA = record(spec=record(
    hostnames=array({**STRING, "pattern": "^[-a-z0-9.]+$"}),
    rules=array(record(matches=array(record(path=PATH)), backends=array(BACKEND)))))

DEFINITION = {
    "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
    "metadata": {"name": "httproutes." + GROUP},
    "spec": {"group": GROUP, "scope": "Namespaced",
             "names": {"kind": "HTTPRoute", "plural": "httproutes"},
             "versions": [{"name": "v1", "served": True, "storage": True,
                           "schema": {"openAPIV3Schema": SCHEMA}}]}}

ROUTE = {
    "apiVersion": GROUP + "/v1", "kind": "HTTPRoute", "metadata": {"name": "r0"},
    "spec": {"hostnames": ["shop.example.com"],
             "rules": [{"matches": [{"path": {"value": "/" + name}}],
                        "backends": [{"name": name, "port": 8080}]} for name in ("cart", "web")]}}
