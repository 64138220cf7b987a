#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Traefik routes requests by an IngressRoute and by a Gateway API HTTPRoute.

The test uses the projects' own CustomResourceDefinitions where ../shared has them, and otherwise
definitions without a schema. Its objects therefore spell out what the schemas would default.
"""

import contextlib
import http.client
import http.server
import subprocess
import threading

from tests.programs import harness
from tests.programs.harness import expect, resource, wait_for

GATEWAY_API = "gateway.networking.k8s.io"
BACKEND = "192.0.2.1"  # An EndpointSlice cannot hold a loopback address.
VERSIONS = {"traefik.io": ["v1alpha1"], GATEWAY_API: ["v1", "v1beta1"]}
KINDS = {
    "traefik.io": "IngressRoute IngressRouteTCP IngressRouteUDP Middleware MiddlewareTCP "
                  "ServersTransport ServersTransportTCP TLSOption TLSStore TraefikService",
    GATEWAY_API: "BackendTLSPolicy Gateway GatewayClass GRPCRoute HTTPRoute ListenerSet "
                 "ReferenceGrant TCPRoute TLSRoute UDPRoute",
}


def schemaless_definition(group, kind):
    plural = {"GatewayClass": "gatewayclasses", "BackendTLSPolicy": "backendtlspolicies"}.get(
        kind, kind.lower() + "s")
    definition = resource(
        "apiextensions.k8s.io/v1", "CustomResourceDefinition", plural + "." + group, spec={
            "group": group, "names": {"kind": kind, "plural": plural},
            "scope": "Cluster" if kind == "GatewayClass" else "Namespaced",
            "versions": [{"name": version, "served": True, "storage": version == VERSIONS[group][0],
                          "subresources": {"status": {}},
                          "schema": {"openAPIV3Schema": {
                              "type": "object", "x-kubernetes-preserve-unknown-fields": True}}}
                         for version in VERSIONS[group]]})
    definition["metadata"]["annotations"] = {"api-approved.kubernetes.io": "unapproved, a test"}
    return definition


def definitions():
    if not (harness.SHARED / "extend").exists():
        print("using definitions without a schema")
        return [schemaless_definition(group, kind)
                for group, kinds in KINDS.items() for kind in kinds.split()]
    return harness.gateway_api()[0] + [
        one for one in harness.public_definitions() if one["spec"]["group"] == "traefik.io"]


class Echo(http.server.BaseHTTPRequestHandler):
    """Responds with the request's path and its header X-Via."""

    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(("%s via %s" % (self.path, self.headers["X-Via"])).encode())

    def log_message(self, *_):
        pass


def start_backend(cluster):
    subprocess.run(["ip", "address", "add", BACKEND + "/32", "dev", "lo"], check=True)
    backend = http.server.ThreadingHTTPServer((BACKEND, 0), Echo)
    threading.Thread(target=backend.serve_forever, daemon=True).start()
    cluster.apply(
        resource("v1", "Service", "echo", spec={"ports": [{"name": "http", "port": 80}]}),
        resource("discovery.k8s.io/v1", "EndpointSlice", "echo",
                 {"kubernetes.io/service-name": "echo"}, addressType="IPv4",
                 ports=[{"name": "http", "port": backend.server_port}],
                 endpoints=[{"addresses": [BACKEND], "conditions": {"ready": True}}]))


def fetch(port, host):
    """The response's text, or its status code if that is not 200."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as client:
        client.request("GET", "/page", headers={"Host": host})
        response = client.getresponse()
        return response.read().decode() if response.status == 200 else response.status


def middleware(via):
    return resource("traefik.io/v1alpha1", "Middleware", "via",
                    spec={"headers": {"customRequestHeaders": {"X-Via": via}}})


def ingress_route(cluster, port):
    cluster.apply(middleware("first"), resource(
        "traefik.io/v1alpha1", "IngressRoute", "echo", spec={"routes": [{
            "kind": "Rule", "match": "Host(`crd.example`)", "middlewares": [{"name": "via"}],
            "services": [{"name": "echo", "port": 80}]}]}))
    wait_for("the IngressRoute works", lambda: fetch(port, "crd.example") == "/page via first")
    cluster.apply(middleware("second"))
    wait_for("the change works", lambda: fetch(port, "crd.example") == "/page via second")
    cluster.kubectl("delete", "ingressroute", "echo")
    wait_for("the IngressRoute is gone", lambda: fetch(port, "crd.example") == 404)


def http_route(cluster, port):
    version = GATEWAY_API + "/v1"
    cluster.apply(
        resource(version, "GatewayClass", "traefik",
                 spec={"controllerName": "traefik.io/gateway-controller"}),
        resource(version, "Gateway", "edge", spec={
            "gatewayClassName": "traefik",
            "listeners": [{"name": "web", "protocol": "HTTP", "port": port,
                           "allowedRoutes": {"namespaces": {"from": "Same"}}}]}),
        resource(version, "HTTPRoute", "echo", spec={
            "parentRefs": [{"group": GATEWAY_API, "kind": "Gateway", "name": "edge"}],
            "hostnames": ["gateway.example"],
            "rules": [{
                "matches": [{"path": {"type": "PathPrefix", "value": "/"}}],
                "filters": [{"type": "RequestHeaderModifier", "requestHeaderModifier": {
                    "set": [{"name": "X-Via", "value": "gateway"}]}}],
                "backendRefs": [{"group": "", "kind": "Service", "name": "echo", "port": 80,
                                 "weight": 1}]}]}))
    wait_for("the HTTPRoute works", lambda: fetch(port, "gateway.example") == "/page via gateway")
    cluster.kubectl("wait", "--for=condition=Accepted", "--timeout=120s", "gatewayclass/traefik")
    cluster.kubectl("wait", "--for=condition=Programmed", "--timeout=120s", "gateway/edge")
    path = "/apis/%s/namespaces/default/httproutes/echo" % version
    parents = wait_for("the HTTPRoute has a status",
                       lambda: cluster.get(path).get("status", {}).get("parents"))
    expect(harness.has_condition(parents[0], "Accepted"), parents)
    expect(cluster.get(path)["metadata"]["generation"] == 1, "a status keeps the generation")


def main():
    harness.enter("traefik")
    with harness.Cluster() as cluster:
        cluster.define(*definitions())
        start_backend(cluster)
        port = harness.free_port()
        cluster.spawn("traefik", "--global.checkNewVersion=false",
                      "--global.sendAnonymousUsage=false", "--log.level=INFO",
                      "--entryPoints.web.address=127.0.0.1:%d" % port,
                      "--providers.providersThrottleDuration=10ms", "--providers.kubernetesCRD",
                      "--providers.kubernetesGateway")
        ingress_route(cluster, port)
        http_route(cluster, port)


if __name__ == "__main__":
    main()
