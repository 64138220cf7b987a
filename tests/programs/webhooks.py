# SPDX-License-Identifier: Apache-2.0
"""Admission webhooks for tests: their configurations, OPA, and one that calls a function."""

import base64
import http.server
import json
import re
import ssl
import threading

from tests.programs import harness
from tests.support import https


def configuration(kind, name, url, cert, resources, selector):
    """A "Mutating" or "Validating" webhook for creates of core resources with these labels."""
    return harness.resource(
        "admissionregistration.k8s.io/v1", kind + "WebhookConfiguration", name, webhooks=[{
            "name": name + ".example.com", "admissionReviewVersions": ["v1"],
            "sideEffects": "None", "failurePolicy": "Fail", "timeoutSeconds": 30,
            "clientConfig": {"url": url, "caBundle": base64.b64encode(cert.read_bytes()).decode()},
            "objectSelector": {"matchLabels": selector},
            "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
                       "resources": resources}]}])


class Opa:
    """Serves the rules of admission.rego."""

    def __init__(self, cluster):
        self.cert, key = harness.certificate(cluster.folder)
        self.url = "https://127.0.0.1:%d" % harness.free_port()
        self.process = cluster.spawn(
            "opa", "run", "--server", "--skip-version-check", "--log-level=error",
            "--addr", self.url, "--tls-cert-file", self.cert, "--tls-private-key-file", key,
            harness.HERE / "admission.rego")
        self.tls = https.context(self.cert)
        harness.wait_for("OPA is healthy", lambda: self.get("/health"))

    def get(self, path):
        with https.Client(self.url.removeprefix("https://"), self.tls) as client:
            code, text = client.request("GET", path)
        if code != 200:
            raise OSError("OPA answers %s with %d" % (path, code))
        return text

    def calls(self):
        """How many reviews it has answered."""
        return int(re.search(r'_count{code="200",handler="v0/data".*} (\d+)',
                             self.get("/metrics"))[1])

    def configuration(self, kind, rule, resources, selector):
        return configuration(kind, rule, "%s/v0/data/admission/%s" % (self.url, rule), self.cert,
                             resources, selector)

    def stop(self):
        self.process.kill()
        self.process.wait()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        self.server.on_request(request)
        body = json.dumps({**review, "response": {"uid": request["uid"], "allowed": True}}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Callback(http.server.ThreadingHTTPServer):
    """A validating webhook that allows each request once `on_request(request)` has returned."""

    request_queue_size = 256

    def __init__(self, folder, on_request):
        super().__init__(("127.0.0.1", 0), Handler)
        self.on_request = on_request
        self.cert, key = harness.certificate(folder)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(self.cert, key)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        try:
            with self.tls.wrap_socket(request, server_side=True) as connection:
                super().finish_request(connection, client_address)
        except OSError:
            pass  # The tests kill servers in the middle of their calls.

    def configuration(self, name, resources, selector):
        return configuration("Validating", name, "https://127.0.0.1:%d/" % self.server_port,
                             self.cert, resources, selector)
