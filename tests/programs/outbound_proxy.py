# SPDX-License-Identifier: Apache-2.0
"""The part of mirror_test.py that tests HTTPS_PROXY and NO_PROXY, with Tinyproxy.

OUTSIDE is a second address of the loopback device in the test's own network namespace.
"""

import http.server
import json
import os
import ssl
import subprocess
import threading
import unittest.mock

from tests.programs import harness
from tests.programs.harness import TIMEOUT_S, expect, wait_for
from tests.programs.source import Mirror, encode

OUTSIDE = "192.0.2.1"
PROXY_SOURCE = "192.0.2.2"
CONFIG = "Listen 127.0.0.1\nPort %d\nBind %s\nMaxClients 500\nBasicAuth ann hunter2\n"


class Endpoint(http.server.BaseHTTPRequestHandler):
    """Records each request's source. Serves no documents, and denies all admission reviews."""

    def respond(self, code, body):
        self.server.requests.append((self.path, self.client_address[0] == PROXY_SOURCE))
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self):
        self.respond(404, "")

    do_HEAD = do_GET

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        review["response"] = {"uid": review.pop("request")["uid"], "allowed": False}
        self.respond(200, json.dumps(review))

    def log_message(self, *_):
        pass


def environment(**variables):
    return unittest.mock.patch.dict(os.environ, {
        "https_proxy": "", "no_proxy": "", "NO_PROXY": "", **variables})


def start(source):
    """Returns the proxy's URL."""
    for address in (OUTSIDE, PROXY_SOURCE):
        subprocess.run(["ip", "address", "add", address + "/32", "dev", "lo"], check=True)
    port = harness.free_port()
    (source.path / "tinyproxy.conf").write_text(CONFIG % (port, PROXY_SOURCE))
    source.spawn("tinyproxy", "-d", "-c", source.path / "tinyproxy.conf")
    wait_for("Tinyproxy runs", lambda: "Accepting connections" in log(source))
    return "http://ann:hunter%%32@127.0.0.1:%d" % port


def log(source):
    return (source.path / "tinyproxy.log").read_text()


def start_endpoint(folder):
    cert, key = harness.certificate(folder, names="IP:127.0.0.1,IP:" + OUTSIDE)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(cert, key)
    server = http.server.ThreadingHTTPServer(("", 0), Endpoint)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    server.requests, server.cert = [], cert
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def check_commands(source, cluster, endpoint):
    data, registries = cluster.data.parent / "node", cluster.data.parent / "registries.yaml"
    for host, no_proxy, is_proxied in [(OUTSIDE, "other.example", True), ("127.0.0.1", "", False),
                                       (OUTSIDE, "other.example, 192.0.2.0/24", False)]:
        address = "%s:%d" % (host, endpoint.server_port)
        registries.write_text(json.dumps({
            "mirrors": {address: {"endpoint": ["https://" + address]}},
            "configs": {address: {"tls": {"ca_file": str(endpoint.cert)}}}}))
        config = source.kubeconfig("endpoint", {"token": "a"}, server="https://" + address,
                                   **{"certificate-authority": str(endpoint.cert)})
        for words in (["import", "--from-kubeconfig", config, "--data", cluster.data],
                      ["image", "pull", address + "/app:1", "--data", data,
                       "--private-registry", registries],
                      ["backup", "list", "s3://bucket/a", "--backup-s3-endpoint", address,
                       "--backup-s3-endpoint-ca", endpoint.cert]):
            endpoint.requests.clear()
            with environment(NO_PROXY=no_proxy, AWS_ACCESS_KEY_ID="a", AWS_SECRET_ACCESS_KEY="b"):
                done = subprocess.run([cluster.reckon, *words], capture_output=True, check=False,
                                      timeout=TIMEOUT_S)
            routes = {route for path, route in endpoint.requests if "openid" not in path}
            expect(done.returncode == 1 and routes == {is_proxied}, (no_proxy, routes, done))


def check_webhook(cluster, endpoint, url):
    cluster.client.ask(
        "POST", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", {
            "metadata": {"name": "outside"}, "webhooks": [{
                "name": "outside.example.com", "sideEffects": "None", "timeoutSeconds": 30,
                "admissionReviewVersions": ["v1"],
                "clientConfig": {"url": url, "caBundle": encode(endpoint.cert.read_text())},
                "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
                           "resources": ["secrets"]}]}]})
    wait_for("the webhook denies", lambda: "denied the request" in cluster.client.request(
        "POST", "/api/v1/namespaces/default/secrets", {"metadata": {"generateName": "a"}})[1])


def check_clients(source, folder, proxy):
    endpoint, cluster = start_endpoint(folder), Mirror(folder / "proxied", None)
    url = "https://%s:%d" % (OUTSIDE, endpoint.server_port)
    cluster.command = [cluster.reckon, "server", "--data", cluster.data,
                       "--api", "127.0.0.1:%d" % cluster.port, "--oidc-issuer-url", url,
                       "--oidc-client-id", "a", "--oidc-ca-file", endpoint.cert]
    with environment(HTTPS_PROXY=proxy), cluster:
        wait_for("OIDC discovery", lambda: endpoint.requests)
        cluster.wait("it is ready", "/api/v1/namespaces/default")
        check_webhook(cluster, endpoint, url)
        expect(all(is_proxied for _, is_proxied in endpoint.requests), endpoint.requests)
        check_commands(source, cluster, endpoint)
    for wrong, says in [(proxy.replace("ann", "bob"), "responded with status 40"),
                        (proxy.replace("http", "socks5"), "proxy-url: the proxy must be http://")]:
        said = Mirror(folder / "refused", None).run("mirror", "--kubeconfig", source.kubeconfig(
            "other", {"token": "a"}, server=url, **{"proxy-url": wrong}), code=1)
        expect(says in said and "hunter" not in said, "an error without the password")
    endpoint.shutdown()
