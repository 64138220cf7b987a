# SPDX-License-Identifier: Apache-2.0
"""The HTTPS client of all tests and benchmarks, and its TLS contexts."""

import base64
import http.client
import json
import re
import ssl
import tempfile
import time

from tests.support.polling import TIMEOUT_S

IDLE_S = 30  # Servers close a connection that is idle for much longer.
ERRORS = (OSError, http.client.HTTPException)
JSON = "application/json"
MERGE_PATCH = "application/merge-patch+json"


def context(ca, certificate=None, key=None):
    """Trust the CA in the file `ca`, and optionally present a client certificate."""
    tls = ssl.create_default_context(cafile=ca)
    if certificate is not None:
        tls.load_cert_chain(certificate, key)
    return tls


def anonymous_context(data):
    """Trust the cluster of the data directory `data`, and present no certificate."""
    return context("%s/pki/ca.crt" % data)


def admin_context(data):
    return context(*("%s/pki/%s" % (data, name) for name in ("ca.crt", "admin.crt", "admin.key")))


def unverified_context():
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    return tls


class Kubeconfig:
    """A YAML kubeconfig with one server and embedded certificates, as the file is now."""

    def __init__(self, path):
        with open(path, encoding="utf-8") as file:
            self.text = file.read()
        self.address = re.search(r'server: "?https://([^\s"/]+)', self.text)[1]

    def pem(self, name):
        return base64.b64decode(re.search(name + r"-data: (\S+)", self.text)[1]).decode()

    def anonymous_context(self):
        return ssl.create_default_context(cadata=self.pem("certificate-authority"))

    def context(self):
        tls = self.anonymous_context()
        with tempfile.NamedTemporaryFile("w") as file:  # ssl reads keys only from files.
            print(self.pem("client-certificate"), self.pem("client-key"), sep="\n", file=file,
                  flush=True)
            tls.load_cert_chain(file.name)
        return tls


class Client:
    """Requests of one thread over one connection. No request is retried.

    `address` is "HOST:PORT", or a port of 127.0.0.1. The connection is opened on demand, and again
    after a failure or a long pause. `response` is the last response, for its headers.
    """

    def __init__(self, address, tls, token=None, headers=None, timeout=TIMEOUT_S):
        if isinstance(address, int):
            address = "127.0.0.1:%d" % address
        self.connection = http.client.HTTPSConnection(address, context=tls, timeout=timeout)
        self.headers = dict(headers or {})
        if token is not None:
            self.headers["Authorization"] = "Bearer " + token
        self.response = self.used = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.connection.close()

    def open(self, *request, **options):
        """Send a request as begin() does, and return the response before its body is read."""
        self.begin(*request, **options)
        return self.await_response()

    def begin(self, method, path, body=None, media=None, headers=None):
        """Send a request, and do not wait for the response.

        A body that is not bytes is sent as JSON. `media` is its type; the default for PATCH is a
        merge patch. A header with the value None is left out.
        """
        if body is not None and not isinstance(body, bytes):
            # kube-apiserver takes a change of white space in a raw field for a change of the field.
            body = json.dumps(body, separators=(",", ":")).encode()
        media = media or {"GET": None, "PATCH": MERGE_PATCH}.get(method, JSON)
        headers = {"Content-Type": media, **self.headers, **(headers or {})}
        if self.used is not None and time.monotonic() - self.used > IDLE_S:
            self.close()
        self.used = time.monotonic()
        try:
            self.connection.request(method, path, body, {
                name: value for name, value in headers.items() if value is not None})
        except ERRORS:
            self.close()
            raise

    def await_response(self):
        try:
            self.response = self.connection.getresponse()
        except ERRORS:
            self.close()
            raise
        return self.response

    def fetch(self, *request, **options):
        """The status code, and the body as bytes."""
        response = self.open(*request, **options)
        try:
            return response.status, response.read()
        except ERRORS:
            self.close()
            raise

    def request(self, *request, **options):
        """The status code, and the body as text."""
        code, data = self.fetch(*request, **options)
        return code, data.decode()

    def send(self, *request, **options):
        """The status code, and the decoded JSON body."""
        code, data = self.fetch(*request, **options)
        return code, json.loads(data)

    def ask(self, method, path, body=None, codes=range(200, 300), **options):
        """The decoded JSON body. The test fails unless the status code is among `codes`."""
        code, text = self.request(method, path, body, **options)
        if code not in codes:
            raise SystemExit("%s %s: unexpected status %d: %.2000s" % (method, path, code, text))
        return json.loads(text)

    def get(self, path):
        return self.ask("GET", path)

    def events(self, path):
        """Start the watch that `path` describes, and return an iterator over its events."""
        return map(json.loads, self.open("GET", path))

    def warnings(self):
        return self.response.headers.get_all("Warning", [])
