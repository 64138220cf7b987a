#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Autoscaling and Prometheus metrics, with real containers and kubectl.

    autoscaling_test.py RECKON

A web server scales from one pod to five under load and back, without a failed request. Workers
scale with an external queue metric, down to zero. Each series in docs/reference/metrics.md is
served at its documented path. Prints the time from the start of the load to the first new pod.
Exits 77 (ctest: skipped) if a prerequisite is missing.
"""

import base64
import http.server
import json
import os
import re
import ssl
import subprocess
import sys
import tempfile
import threading
import time

from tests.e2e import machine, services_test
from tests.support import https

GROUP = "external.metrics.k8s.io"


def put(here, *objects):
    path = os.path.join(here.folder, "objects.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "v1", "kind": "List", "items": objects}, file)
    here.k("apply", "-f", path, expect="created|configured")


def deployment(name, replicas=1):
    """A web server with a small CPU request, so that a light load triggers scaling. It delays its
    shutdown until every node has removed its endpoint."""
    container = {"name": "web", "image": machine.image()[0] + ":1",
                 "readinessProbe": {"httpGet": {"port": 80}, "periodSeconds": 1},
                 "lifecycle": {"preStop": {"sleep": {"seconds": 5}}},
                 "resources": {"requests": {"cpu": "5m"}}}
    labels = {"app": name}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
            "spec": {"replicas": replicas, "selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels},
                                  "spec": {"containers": [container]}}}}


def service(name, port=80, **spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"ports": [{"port": port}], **spec}}


def autoscaler(name, least, metric):
    """A HorizontalPodAutoscaler that scales down sooner than the default."""
    return {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": name},
            "spec": {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment",
                                        "name": name},
                     "minReplicas": least, "maxReplicas": 5, "metrics": [metric],
                     "behavior": {"scaleDown": {"stabilizationWindowSeconds": 5}}}}


def ready(here, name):
    return here.get("deployment", name)["status"].get("readyReplicas", 0)


def scaled(here, name):
    return here.get("hpa", name)["status"]


def it_grows_and_shrinks_while_it_answers(here):
    cpu = {"type": "Resource", "resource": {
        "name": "cpu", "target": {"type": "Utilization", "averageUtilization": 400}}}
    put(here, deployment("web"), service("web", selector={"app": "web"}),
        autoscaler("web", 1, cpu))
    here.until(lambda: ready(here, "web") == 1, "there is a pod")
    here.until(lambda: scaled(here, "web").get("currentMetrics"), "it is measured")
    here.await_output("top", "nodes", expect="node1")
    here.await_output("top", "pods", expect="web-")
    url = "http://%s/" % here.get("service", "web")["spec"]["clusterIP"]
    space = services_test.node_space(here, 1)
    here.until(lambda: services_test.ask_pages(url, space).returncode == 0,
               "the Service finds its pod")

    def load():
        return subprocess.Popen([*space, sys.executable, "-c", services_test.LOAD, url],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    begin = time.monotonic()
    patient, clients = load(), [load(), load()]
    here.until(lambda: len(here.pods("app=web")) > 1, "a second pod is there")
    print("from load to a new pod: %.1f s" % (time.monotonic() - begin), flush=True)
    # A busy machine limits the load. With this target, any load that needed two pods needs five.
    cpu["resource"]["target"]["averageUtilization"] = 80
    put(here, autoscaler("web", 1, cpu))
    here.until(lambda: ready(here, "web") == 5, "there are five pods")
    print("from load to five that are ready: %.1f s" % (time.monotonic() - begin), flush=True)
    here.until(lambda: scaled(here, "web").get("currentReplicas") == 5,
               "the autoscaler has seen them")
    here.k("get", "hpa", "web", expect=r"Deployment/web +cpu: \d+%/80% +1 +5 +5")
    here.await_output("describe", "hpa", "web", expect="SuccessfulRescale.*New size")
    expect_answers(clients)
    # Scale down while one client keeps sending requests, none of which may fail.
    here.k("patch", "hpa", "web", "--type=merge", "-p", json.dumps({"spec": {"maxReplicas": 1}}),
           expect="patched")
    here.until(lambda: len(here.get("pods", "-l", "app=web")) == 1, "one pod is left")
    expect_answers([patient])


def expect_answers(clients):
    for client in clients:
        said = client.communicate("end", timeout=machine.TIMEOUT_S)[0].strip()
        print("requests, and those that failed: %s" % said, flush=True)
        if not said.endswith(" []") or said.startswith("0 "):
            raise SystemExit("requests failed while the number of pods changed")


class Adapter(http.server.BaseHTTPRequestHandler):
    """Serves a queue length through external.metrics.k8s.io."""

    protocol_version = "HTTP/1.1"
    length = 0
    asked_by = None

    def do_GET(self):
        Adapter.asked_by = self.headers["X-Remote-User"]
        items = [{"metricName": "queue", "metricLabels": {}, "timestamp": "2026-01-01T00:00:00Z",
                  "value": str(Adapter.length)}]
        body = json.dumps({"kind": "ExternalMetricValueList", "apiVersion": GROUP + "/v1beta1",
                           "metadata": {}, "items": items}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format, *_arguments):
        """Suppress the request log."""


def start_adapter(here, name):
    """Start the adapter with a self-signed certificate. Return its port and the certificate."""
    key, certificate = (os.path.join(here.folder, "adapter." + end) for end in ("key", "crt"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=adapter",
                    "-addext", "subjectAltName=DNS:" + name, "-keyout", key, "-out", certificate],
                   check=True, capture_output=True, timeout=machine.TIMEOUT_S)
    server = http.server.ThreadingHTTPServer((here.gateway(), 0), Adapter)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with open(certificate, "rb") as file:
        return server.server_port, base64.b64encode(file.read()).decode()


def a_queue_has_as_many_workers_as_it_needs(here):
    port, certificate = start_adapter(here, "adapter.default.svc")
    queue = {"type": "External", "external": {
        "metric": {"name": "queue"}, "target": {"type": "AverageValue", "averageValue": "10"}}}
    endpoints = {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "adapter"},
                 "subsets": [{"addresses": [{"ip": here.gateway()}], "ports": [{"port": port}]}]}
    registration = {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService",
                    "metadata": {"name": "v1beta1." + GROUP},
                    "spec": {"group": GROUP, "version": "v1beta1", "groupPriorityMinimum": 100,
                             "versionPriority": 100, "caBundle": certificate,
                             "service": {"namespace": "default", "name": "adapter"}}}
    put(here, service("adapter", 443), endpoints, registration, deployment("worker"),
        autoscaler("worker", 0, queue))
    here.k("wait", "--for=condition=Available", "apiservice/v1beta1." + GROUP,
           "--timeout=%ds" % machine.TIMEOUT_S, expect="condition met")
    here.k("get", "--raw", "/apis/%s/v1beta1/namespaces/default/queue" % GROUP,
           expect='"value": "0"')
    here.until(lambda: here.get("deployment", "worker")["spec"]["replicas"] == 0, "nobody works")
    Adapter.length = 25
    here.until(lambda: ready(here, "worker") == 3, "three work")
    here.until(lambda: re.search(r"\d+(\.\d+|m)?/10 \(avg\) +0 +5 +3",
                                 here.k("get", "hpa", "worker", tells=False)),
               "the autoscaler has seen them")
    Adapter.length = 0
    here.until(lambda: here.get("deployment", "worker")["spec"]["replicas"] == 0, "nobody works")
    here.await_output("describe", "hpa", "worker",
                      expect="New size: 0; reason: All metrics below target")


def families(text):
    return set(re.findall(r"^# TYPE (\S+) ", text, re.MULTILINE))


def each_series_is_where_the_manual_says(here):
    """Each `NAME` in docs/reference/metrics.md is served at the `PATH` that starts its line."""
    node = here.get("nodes")[0]
    proxy = "/api/v1/nodes/%s/proxy" % node["metadata"]["name"]
    with open(os.path.join(machine.TOP, "docs/reference/metrics.md"), encoding="utf-8") as file:
        lines = re.findall(r"^\| `(/metrics\S*)` of (\w+) \| (.*) \|$", file.read(), re.MULTILINE)
    if len(lines) < 4:
        raise SystemExit("docs/reference/metrics.md has no table")
    for path, whose, names in lines:
        target = path if whose == "servers" else proxy + path
        if path == "/metrics/state":
            target += "?metric-labels-allowlist=*=[*]"
        there = families(here.k("get", "--raw", target, tells=False))
        missing = set(re.findall(r"`(\w+)`", names)) - there
        print("%s of %s: %d series" % (path, whose, len(there)), flush=True)
        if missing:
            raise SystemExit("%s has no %s" % (target, " ".join(sorted(missing))))


def nodes_answer_who_may_read_them(here):
    """The agent's own port serves metrics to an authorized service account."""
    here.k("create", "serviceaccount", "prometheus", expect="created")
    token = here.k("create", "token", "prometheus", tells=False).strip()
    name = here.pods("app=web")[0]["spec"]["nodeName"]
    status = next(node for node in here.get("nodes") if node["metadata"]["name"] == name)["status"]
    address = "%s:%d" % (
        next(item["address"] for item in status["addresses"] if item["type"] == "InternalIP"),
        status["daemonEndpoints"]["kubeletEndpoint"]["Port"])
    context = here.tls()

    def ask(headers):
        with https.Client(address, https.unverified_context(), headers=headers) as client:
            return client.fetch("GET", "/metrics/cadvisor")[0]

    def expect(headers, code):
        found = ask(headers)
        if found != code:
            raise SystemExit("%s answers with %d, not %d" % (address, found, code))

    bearer = {"Authorization": "Bearer " + token}
    expect({}, 401)
    expect({"Authorization": "Bearer nothing"}, 401)
    expect(bearer, 403)
    here.k("create", "clusterrole", "scraper", "--verb=get", "--resource=nodes/metrics",
           expect="created")
    here.k("create", "clusterrolebinding", "scraper", "--clusterrole=scraper",
           "--serviceaccount=default:prometheus", expect="created")
    here.until(lambda: ask(bearer) == 200, "the token may read the node's figures")
    context.check_hostname = False
    with https.Client(address, context) as admin:
        code, text = admin.request("GET", "/metrics/cadvisor")
    if code != 200 or "container_cpu_usage_seconds_total{" not in text:
        raise SystemExit("%s knows no container" % address)


def what_was_measured_is_there_for_prometheus(here):
    node = here.pods("app=web")[0]["spec"]["nodeName"]
    path = "/api/v1/nodes/%s/proxy/" % node
    # The pod that survived the scale-down may be younger than its node's last measurement.
    here.await_output("get", "--raw", path + "metrics/cadvisor",
                      expect=r'container_cpu_usage_seconds_total\{container="web",image="[^"]+"')
    here.k("get", "--raw", path + "metrics/resource", tells=False,
           expect=r'pod_memory_working_set_bytes\{namespace="default",pod="web-')
    summary = json.loads(here.k("get", "--raw", path + "stats/summary", tells=False))
    if not any(pod["network"]["rxBytes"] > 0 for pod in summary["pods"]):
        raise SystemExit("no pod has received anything: %s" % summary)


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-autoscaling-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=2,
                            registry=int(machine.image()[1])) as here:
        here.kubectl = kubectls[-1]
        here.expect_nodes()
        for test in (it_grows_and_shrinks_while_it_answers,
                     what_was_measured_is_there_for_prometheus, nodes_answer_who_may_read_them,
                     each_series_is_where_the_manual_says, a_queue_has_as_many_workers_as_it_needs):
            print("--- %s" % test.__name__, flush=True)
            test(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
