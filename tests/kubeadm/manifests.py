# SPDX-License-Identifier: Apache-2.0
"""Objects in the namespace "shop"."""

from tests.kubeadm import images
from tests.programs import harness

SHOP = "/api/v1/namespaces/shop/"


def namespaced(api_version, kind, name, **fields):
    value = harness.resource(api_version, kind, name, {"app": name}, **fields)
    value["metadata"]["namespace"] = "shop"
    return value


def pod_spec(script=None, mounts=None, container=None, **fields):
    """A web server, or a shell script. `mounts` maps paths to volume sources."""
    main = {"name": "main", "image": images.HTTPD + ":1", **(container or {})}
    if script:
        main["command"] = ["sh", "-c", script]
    for path, source in (mounts or {}).items():
        name = path.rpartition("/")[2]
        main.setdefault("volumeMounts", []).append({"name": name, "mountPath": path})
        fields.setdefault("volumes", []).append({"name": name, **source})
    return {"containers": [main], **fields}


def readiness(port):
    return {"readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 2,
                               "timeoutSeconds": 30}}


def pod(name, spec):
    return namespaced("v1", "Pod", name, spec=spec)


def workload(kind, name, spec, **fields):
    return namespaced("apps/v1", kind, name, spec={
        "selector": {"matchLabels": {"app": name}}, **fields,
        "template": {"metadata": {"labels": {"app": name}}, "spec": spec}})


def service(name, app=None, port=80):
    return namespaced("v1", "Service", name,
                      spec={"selector": {"app": app or name}, "ports": [{"port": port}]})
