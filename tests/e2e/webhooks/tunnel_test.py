# SPDX-License-Identifier: Apache-2.0
"""A server without a route to a pod reaches it through its node's agent: as a webhook, as an
extension API server, and through the proxies of pods and Services.
"""

import json
import os
import shutil
import subprocess

from tests.e2e import machine
from tests.e2e.webhooks import webhook_cluster, webhook_server
from tests.profile import production

SERVICE = {"namespace": "default", "name": "hook"}


def create(here, kind, version, body):
    path = os.path.join(here.folder, "object.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": version, "kind": kind, **body}, file)
    here.k("create", "-f", path)


@production.without("pod-security", "the baseline standard forbids hostPath volumes")
def start_pod(here):
    """The pod runs this machine's Python, which the image lacks. Returns the caBundle."""
    folder = os.path.join(here.folder, "hook")
    bundle = webhook_server.make_certificate(folder, "DNS:hook.default.svc")
    shutil.copy(webhook_server.__file__, folder)
    mounts = {"/hook": folder, "/usr": "/usr", "/lib": "/usr/lib", "/lib64": "/usr/lib64"}
    mounts = {inner: outer for inner, outer in mounts.items() if os.path.isdir(outer)}
    create(here, "Pod", "v1", {"metadata": {"name": "hook", "labels": {"app": "hook"}}, "spec": {
        "terminationGracePeriodSeconds": 0,
        "volumes": [{"name": inner[1:], "hostPath": {"path": outer}}
                    for inner, outer in mounts.items()],
        "containers": [{
            "name": "hook", "image": machine.image()[0] + ":1",
            "command": ["/usr/bin/python3", "/hook/webhook_server.py", "/hook", "8443"],
            "readinessProbe": {"tcpSocket": {"port": 8443}, "periodSeconds": 1},
            "volumeMounts": [{"name": inner[1:], "mountPath": inner, "readOnly": True}
                             for inner in mounts]}]}})
    here.k("expose", "pod", "hook", "--port=443", "--target-port=8443")
    here.until(lambda: "8443" in here.k("get", "endpoints", "hook", code=None, tells=False),
               "the Service leads to the pod")
    return bundle


def calls_the_webhook(here, bundle):
    create(here, "MutatingWebhookConfiguration", "admissionregistration.k8s.io/v1",
           webhook_cluster.configuration(
               "label", {"service": {**SERVICE, "path": "/label"}, "caBundle": bundle},
               [webhook_cluster.rule("configmaps pods")]))
    large = os.path.join(here.folder, "large")
    with open(large, "w", encoding="utf-8") as file:
        file.write("x" * 900000)
    for name, words in (("small", []), ("large", ["--from-file", large])):
        here.k("create", "configmap", name, *words, "-o", "jsonpath={.metadata.labels.pod}",
               expect="^hook$")
    here.k("apply", "-f", machine.MANIFEST)
    here.until(lambda: len(here.pods("app=httpd,pod=hook")) == 3, "a controller's pods are mutated")


def asks_the_extension_server(here, bundle):
    create(here, "APIService", "apiregistration.k8s.io/v1", {
        "metadata": {"name": "v1.hook.example.com"},
        "spec": {"group": "hook.example.com", "version": "v1", "service": SERVICE,
                 "caBundle": bundle, "groupPriorityMinimum": 100, "versionPriority": 100}})
    here.k("wait", "--for=condition=Available", "apiservice/v1.hook.example.com", "--timeout=180s")
    here.k("get", "--raw", "/apis/hook.example.com/v1/things",
           expect=r'"path": "/apis/hook.example.com/v1/things", "user": "\w')
    here.k("delete", "apiservice", "v1.hook.example.com")


def proxies(here):
    base = "/api/v1/namespaces/default/"
    here.k("get", "--raw", base + "pods/https:hook:8443/proxy/a", expect='"path": "/a"')
    here.k("get", "--raw", base + "services/https:hook:443/proxy/b", expect='"path": "/b"')
    here.k("get", "--raw", base + "pods/hook:1/proxy/", code=1, expect="connection refused")


def run(here):
    bundle = start_pod(here)
    no_route = ["to", here.pods("app=hook")[0]["status"]["podIP"], "unreachable"]
    subprocess.run(["ip", "rule", "add", *no_route], check=True)
    calls_the_webhook(here, bundle)
    asks_the_extension_server(here, bundle)
    proxies(here)
    subprocess.run(["ip", "rule", "del", *no_route], check=True)
    here.k("delete", "pod", "hook")
    here.until(lambda: "8443" not in here.k("get", "endpoints", "hook", tells=False),
               "the Service leads nowhere")
    here.k("create", "configmap", "late", code=1,
           expect='no endpoints available for service "hook"')
