# SPDX-License-Identifier: Apache-2.0
"""A stand-in for a metrics adapter such as KEDA's, which no package source has.

It serves the custom and external metrics APIs on loopback, over HTTP/1.1 with keep-alive.
"""

import asyncio
import base64
import collections
import json
import ssl
import threading
import urllib.parse

from tests.programs import harness
from tests.programs.workloads.side import now

KINDS = {"external.metrics.k8s.io": "ExternalMetricValueList",
         "custom.metrics.k8s.io": "MetricValueList"}
VERSION = "v1beta1"


class Adapter:
    """`value(name)` returns a metric's value, or None for a failure. A Pods metric has that value
    for the pods APP-0 and APP-1 of the selector "app=APP"."""

    def __init__(self, folder, value, delay_s=0.0):
        self.value, self.delay_s = value, delay_s
        self.requests = collections.Counter()  # By metric.
        self.connections = 0
        self.port = harness.free_port()
        self.certificate, key = harness.certificate(folder, names="DNS:adapter.default.svc")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.certificate, key)
        loop = asyncio.new_event_loop()
        loop.run_until_complete(
            asyncio.start_server(self.serve, "127.0.0.1", self.port, ssl=tls, backlog=1024))
        threading.Thread(target=loop.run_forever, daemon=True).start()

    def objects(self):
        """The paths and bodies of the objects that register it."""
        yield "/api/v1/namespaces/default/services", {
            "metadata": {"name": "adapter"},
            "spec": {"type": "ExternalName", "externalName": "localhost"}}
        for group in KINDS:
            yield "/apis/apiregistration.k8s.io/v1/apiservices", {
                "metadata": {"name": VERSION + "." + group},
                "spec": {"group": group, "version": VERSION, "groupPriorityMinimum": 100,
                         "versionPriority": 100,
                         "caBundle": base64.b64encode(self.certificate.read_bytes()).decode(),
                         "service": {"namespace": "default", "name": "adapter", "port": self.port}}}

    async def answer(self, target):
        url = urllib.parse.urlparse(target)
        path = urllib.parse.unquote(url.path).split("/")[2:]
        version = "/".join(path[:2])
        if len(path) < 2 or path[0] not in KINDS or path[1] != VERSION:
            return 404, {}
        if len(path) == 2:
            return 200, {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version,
                         "resources": [{"name": "any", "singularName": "", "namespaced": True,
                                        "kind": KINDS[path[0]], "verbs": ["get"]}]}
        value = self.value(path[-1])
        self.requests[path[-1]] += 1
        item = {"metricName": path[-1], "timestamp": now(), "value": str(value)}
        await asyncio.sleep(self.delay_s)
        if value is None:
            return 500, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 500,
                         "message": "the source is down"}
        items = [item]
        if path[-2] == "*":
            app = urllib.parse.parse_qs(url.query)["labelSelector"][0].removeprefix("app=")
            items = [{**item, "describedObject": {"kind": "Pod", "name": "%s-%d" % (app, number)}}
                     for number in range(2)]
        return 200, {"kind": KINDS[path[0]], "apiVersion": version, "metadata": {}, "items": items}

    async def serve(self, reader, writer):
        self.connections += 1
        try:
            while True:
                head = await reader.readuntil(b"\r\n\r\n")
                code, body = await self.answer(head.split()[1].decode())
                text = json.dumps(body).encode()
                writer.write(b"HTTP/1.1 %d -\r\nContent-Type: application/json\r\n"
                             b"Content-Length: %d\r\n\r\n%s" % (code, len(text), text))
        except (OSError, asyncio.IncompleteReadError):
            writer.close()


def start_controller(kubernetes, *flags):
    """Start a kube-controller-manager that runs only the autoscaler, once the adapter is served."""
    for group in KINDS:
        kubernetes.wait_for_path("/apis/%s/%s" % (group, VERSION))
    kubernetes.spawn(
        "kube-controller-manager", "--kubeconfig=%s/kubeconfig" % kubernetes.folder,
        "--leader-elect=false", "--secure-port=0", "--kube-api-qps=2000", "--kube-api-burst=2000",
        "--controllers=horizontal-pod-autoscaler-controller", *flags)
