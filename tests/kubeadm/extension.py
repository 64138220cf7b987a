# SPDX-License-Identifier: Apache-2.0
"""A CRD with webhooks and an APIService, all served by extension_server.py in a pod on node2."""

import base64

from tests.kubeadm import machines, manifests
from tests.kubeadm.cluster import WAIT, wait_for
from tests.programs.harness import expect, resource

WIDGETS = "/apis/example.com/%s/namespaces/shop/widgets"
SERVICE = {"namespace": "shop", "name": "extension"}


def widget(size):
    return manifests.namespaced("example.com/v1", "Widget", "size-%d" % size, spec={"size": size})


def definition(client):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {"group": "example.com", "scope": "Namespaced",
            "names": {"kind": "Widget", "plural": "widgets"},
            "versions": [{"name": name, "served": True, "storage": name == "v1", "schema": schema,
                          "subresources": {"status": {}}} for name in ("v1", "v2")],
            "conversion": {"strategy": "Webhook", "webhook": {
                "clientConfig": client, "conversionReviewVersions": ["v1"]}}}
    return resource("apiextensions.k8s.io/v1", "CustomResourceDefinition", "widgets.example.com",
                    spec=spec)


def start_server(cluster):
    """Start the server with the host's Python, and return its certificate."""
    cluster.first.write("/root/files/server.py",
                        (machines.HERE / "extension_server.py").read_text())
    cluster.first.run(
        "cd files; cp /etc/kubernetes/pki/front-proxy-ca.crt .; openssl req -x509 -newkey ec "
        "-pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=extension -out tls.crt -keyout tls.key "
        "-addext subjectAltName=DNS:extension.shop.svc; "
        "kubectl -n shop create secret generic extension --from-file=.")
    spec = manifests.pod_spec("exec /usr/bin/python3 /files/server.py", {
        "/usr/bin": {"hostPath": {"path": "/usr/bin"}},
        "/files": {"secret": {"secretName": "extension"}}},
        manifests.readiness(443), nodeName="node2")
    cluster.apply(manifests.workload("Deployment", "extension", spec),
                  manifests.service("extension", port=443))
    cluster.k("-n", "shop", "rollout", "status", "deployment/extension", WAIT)
    return cluster.first.path("/root/files/tls.crt").read_bytes()


def install(cluster):
    client = {"service": SERVICE, "caBundle": base64.b64encode(start_server(cluster)).decode()}
    webhook = {"name": "widgets.example.com", "admissionReviewVersions": ["v1"],
               "sideEffects": "None", "timeoutSeconds": 30, "clientConfig": client,
               "rules": [{"apiGroups": ["example.com"], "apiVersions": ["v1"],
                          "operations": ["CREATE"], "resources": ["widgets"]}]}
    cluster.apply(
        definition(client),
        resource("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "widgets",
                 webhooks=[webhook]),
        resource("apiregistration.k8s.io/v1", "APIService", "v1.echo.example.com", spec={
            "group": "echo.example.com", "version": "v1", "groupPriorityMinimum": 100,
            "versionPriority": 100, **client}))
    cluster.wait_for_code(201, "POST", WIDGETS % "v1", widget(3))
    cluster.wait_for_code(200, "PATCH", WIDGETS % "v1" + "/size-3/status",
                          {"status": {"phase": "Built"}})


def check(cluster):
    wait_for("the webhook denies a large widget", lambda: "the widget is too large" in str(
        cluster.ask("POST", WIDGETS % "v1" + "?dryRun=All", widget(11))))
    found = cluster.wait_for_code(200, "GET", WIDGETS % "v2" + "/size-3")
    expect((found["spec"], found["status"]) == ({"width": 3}, {"phase": "Built"}),
           "a converted widget with its status: %s" % found)
    caller = cluster.wait_for_code(200, "GET", "/apis/echo.example.com/v1/callers/me")
    expect(caller == {"user": "kubernetes-admin", "proxy": "front-proxy-client"},
           "the user, passed on with kubeadm's front-proxy identity: %s" % caller)
