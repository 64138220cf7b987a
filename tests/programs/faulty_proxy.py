# SPDX-License-Identifier: Apache-2.0
"""Faulty links between a mirror and kube-apiserver: a reverse proxy, and an audit relay."""

import collections
import contextlib
import functools
import http.server
import json
import socket
import ssl
import sys
import tempfile
import threading

from tests.programs import harness
from tests.support import https

NO_CHECK_TIME = 0x200000  # X509_V_FLAG_NO_CHECK_TIME
PLUGIN = """
import datetime, json, pathlib, sys
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

ca, ca_key, key = (pathlib.Path(name).read_bytes() for name in sys.argv[1:])
now = datetime.datetime.now(datetime.timezone.utc)
end = now + datetime.timedelta(minutes=1)
certificate = x509.CertificateBuilder(
    issuer_name=x509.load_pem_x509_certificate(ca).subject,
    subject_name=x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "reader")]),
    public_key=serialization.load_pem_private_key(key, None).public_key(),
    serial_number=x509.random_serial_number(),
).not_valid_before(now).not_valid_after(end).sign(
    serialization.load_pem_private_key(ca_key, None), hashes.SHA256())
print(json.dumps({"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
                  "status": {"expirationTimestamp": end.strftime("%Y-%m-%dT%H:%M:%SZ"),
                             "clientKeyData": key.decode(), "clientCertificateData":
                             certificate.public_bytes(serialization.Encoding.PEM).decode()}}))
"""


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 512

    def __init__(self, handler):
        super().__init__(("127.0.0.1", harness.free_port()), handler)

    def start(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        if not isinstance(sys.exception(), https.ERRORS):
            super().handle_error(request, client_address)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def reply(self, code, body, headers=()):
        self.send_response(code)
        for name, value in {"Content-Type": https.JSON, **dict(headers)}.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def shut_down(connection):
    """Wake the thread that reads it. SSLSocket's own method would remove TLS under that thread."""
    with contextlib.suppress(OSError):
        socket.socket.shutdown(connection, socket.SHUT_RDWR)


class ProxyHandler(Handler):
    def handle(self):
        self.connection.do_handshake()
        with self.server.connect(self.connection.getpeercert(binary_form=True)) as self.upstream:
            super().handle()

    def do_GET(self):
        proxy = self.server
        proxy.wait_while_stalled(self.path)
        if refusal := proxy.refusal_of(self.path):
            code, headers = refusal
            proxy.count(code)
            self.reply(code, json.dumps({
                "apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code,
                "message": http.HTTPStatus(code).phrase}).encode(), headers)
            return
        response = self.upstream.open("GET", self.path, headers={"Accept": self.headers["Accept"]})
        proxy.count(response.status)
        media = {"Content-Type": response.getheader("Content-Type", https.JSON)}
        if response.status == 200 and "watch=" in self.path:
            self.stream(response, media)
        else:
            body = response.read()
            proxy.wait_while_stalled(self.path)
            self.reply(response.status, body, media)

    def stream(self, response, media):
        self.send_response(200)
        self.send_header("Content-Type", media["Content-Type"])
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        self.is_ended = False
        with self.server.watching(self, self.upstream.connection.sock):
            try:
                while line := response.readline():
                    if not line.endswith(b"\n"):
                        break
                    self.server.wait_while_stalled(self.path)
                    self.wfile.write(b"%x\r\n%s\r\n" % (len(line), line))
            except https.ERRORS:
                if not self.is_ended:
                    raise
            finally:
                self.upstream.close()
        self.server.wait_while_stalled(self.path)
        self.wfile.write(b"0\r\n\r\n")


class Proxy(Server):
    """Presents each client's certificate to the source, which checks it on every request.

    A fault applies to the requests whose path contains `scope`.
    """

    def __init__(self, source):
        super().__init__(ProxyHandler)
        self.source, self.key = source, harness.certificate(source.folder)[1]
        self.changed = threading.Condition()
        self.stalled = self.refusal = None
        self.watches, self.codes, self.certificates = {}, collections.Counter(), set()
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(source.cert, source.key)
        tls.load_verify_locations(source.cert)
        tls.verify_mode = ssl.CERT_REQUIRED
        tls.verify_flags |= NO_CHECK_TIME
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.start()

    def kubeconfig(self):
        """Its plugin issues certificates for the user "reader" that last a minute."""
        plugin = self.source.path / "plugin.py"
        plugin.write_text(PLUGIN)
        return self.source.kubeconfig("proxy", {"exec": {
            "apiVersion": "client.authentication.k8s.io/v1", "interactiveMode": "Never",
            "command": sys.executable,
            "args": [str(one) for one in (plugin, self.source.cert, self.source.key, self.key)]}},
            server="https://127.0.0.1:%d" % self.server_port)

    @functools.cache
    def context(self, certificate):
        self.certificates.add(certificate)
        with tempfile.NamedTemporaryFile("w", dir=self.source.folder) as file:
            print(ssl.DER_cert_to_PEM_cert(certificate), file=file, flush=True)
            return https.context(self.source.cert, file.name, self.key)

    def connect(self, certificate):
        return https.Client(self.source.ports["api"], self.context(certificate), timeout=None)

    def count(self, code):
        with self.changed:
            self.codes[code] += 1

    @contextlib.contextmanager
    def watching(self, handler, upstream):
        with self.changed:
            self.watches[handler] = upstream
        try:
            yield
        finally:
            with self.changed:
                del self.watches[handler]

    def wait_while_stalled(self, path):
        with self.changed:
            self.changed.wait_for(lambda: self.stalled is None or self.stalled not in path)

    def refusal_of(self, path):
        scope, *refusal = self.refusal or [None]
        return scope is not None and scope in path and refusal

    def stall(self, scope):
        """Hold back all data, and keep the connections open. None ends the stall."""
        with self.changed:
            self.stalled = scope
            self.changed.notify_all()

    def cut(self, scope):
        """Close the connections of watches."""
        with self.changed:
            for handler, upstream in self.watches.items():
                if scope in handler.path:
                    shut_down(handler.connection)
                    shut_down(upstream)

    def end_watches(self, scope):
        """End watches as a server does at their timeout: the client can reuse the connection."""
        with self.changed:
            for handler, upstream in self.watches.items():
                if scope in handler.path:
                    handler.is_ended = True
                    shut_down(upstream)

    @contextlib.contextmanager
    def refusing(self, scope, code, headers=()):
        self.refusal = (scope, code, headers)
        self.end_watches(scope)
        yield
        self.refusal = None


class RelayHandler(Handler):
    def do_POST(self):
        relay, body = self.server, self.rfile.read(int(self.headers["Content-Length"]))
        ids = [event["auditID"] for event in json.loads(body)["items"]]
        if relay.is_losing or relay.mirror is None:
            relay.lost.update(ids)
            self.reply(200, b"{}")
            return
        self.reply(200, b"{}")
        if not relay.is_open.is_set():
            relay.held.update(ids)
        relay.is_open.wait()
        with https.Client(*relay.mirror) as client:
            code, text = client.request("POST", "/", body)
        if code != 200:
            relay.refusals.append((code, text))
        relay.passed.update(ids)


class AuditRelay(Server):
    """Passes the source's webhook batches on, unchanged.

    Once `mirror` has an address and a TLS context, the source needs no restart to reach it.
    """

    def __init__(self):
        super().__init__(RelayHandler)
        self.mirror, self.is_losing, self.is_open = None, False, threading.Event()
        self.lost, self.held, self.passed, self.refusals = set(), set(), set(), []
        self.is_open.set()
        self.start()
