# SPDX-License-Identifier: Apache-2.0
"""What an operator writes all day: its leader election Lease, and a custom resource's status."""

from bench.kubernetes.objects import IMAGE, LABELS, TIME, Json

TEXT, INTEGER = {"type": "string"}, {"type": "integer", "minimum": 0}
DATE = {"type": "string", "format": "date-time"}


def lease() -> Json:
    return {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "leader"},
            "spec": {"holderIdentity": "operator-7d9c6b5f48-x2k8q", "leaseDurationSeconds": 15,
                     "acquireTime": "2026-01-01T00:00:00.000000Z", "leaseTransitions": 0}}


def record(*required: str, **properties: Json) -> Json:
    return {"type": "object", "required": required, "properties": properties}


def keyed_list(key: str, **properties: Json) -> Json:
    return {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [key],
            "items": record(key, **{key: TEXT}, **properties)}


def definition() -> Json:
    spec = record("image", image=TEXT, replicas={**INTEGER, "default": 1},
                  source=record("url", url={**TEXT, "pattern": "^https://"}, path=TEXT),
                  parameters=keyed_list("name", value=TEXT))
    status = record(
        reconciledAt=DATE, observedGeneration=INTEGER,
        conditions=keyed_list("type", status={**TEXT, "enum": ["True", "False", "Unknown"]},
                              reason=TEXT, lastTransitionTime=DATE),
        resources={"type": "array", "items": record(kind=TEXT, name=TEXT, health=TEXT)})
    return {"metadata": {"name": "applications.example.com"}, "spec": {
        "group": "example.com", "scope": "Namespaced",
        "names": {"plural": "applications", "kind": "Application"},
        "versions": [{"name": "v1", "served": True, "storage": True, "subresources": {"status": {}},
                      "schema": {"openAPIV3Schema": record(spec=spec, status=status)}}]}}


def application() -> Json:
    return {"apiVersion": "example.com/v1", "kind": "Application",
            "metadata": {"name": "shop", "labels": LABELS},
            "spec": {"image": IMAGE, "source": {"url": "https://example.com/shop", "path": "web"},
                     "parameters": [{"name": "setting%d" % n, "value": "the value of %d" % n}
                                    for n in range(10)]}}


def status(reconciled_at: str) -> Json:
    return {"reconciledAt": reconciled_at, "observedGeneration": 1,
            "conditions": [{"type": name, "status": "True", "reason": "Succeeded",
                            "lastTransitionTime": TIME} for name in ("Ready", "Synced")],
            "resources": [{"kind": kind, "name": "web", "health": "Healthy"}
                          for kind in ("Deployment", "Service", "ConfigMap", "RoleBinding")]}
