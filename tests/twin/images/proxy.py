# SPDX-License-Identifier: Apache-2.0
"""A faulty proxy in front of a registry. The repository's name selects the fault."""

import collections
import contextlib
import http.server
import json
import threading
import urllib.parse

from tests.support.polling import TIMEOUT_S
from tests.twin.images.registry import OCI, gzipped

LAYER_SIZE = 100000
PARALLEL_LAYERS = 3
# A pull must survive each of these.
HABITS = """basic token token-expires token-scopes token-after-basic redirects no-head no-digest
    once-408 once-429 once-500 once-503 manifest-429 manifest-503 cut cut-ignored cut-400 cut-416
    cut-503 cut-garbled gzip-encoded parallel warning""".split()
# These never deliver a layer.
FAILURES = ["cut-always", "garbled"]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def reply(self, code, body=b"", cut=None, **headers):
        self.send_response(code)
        for name, value in {"Content_Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[:cut])
        self.close_connection = cut is not None

    def challenge(self, habit, is_expired):
        """The WWW-Authenticate header that this request gets, if any."""
        given = self.headers["Authorization"]
        if habit == "basic" and not given:
            return 'Basic realm="test"'
        if habit.startswith("token") and (given != "Bearer granted" or is_expired):
            return '%sBearer realm="http://%s/token",service="test"%s%s' % (
                'Basic realm="test", ' * (habit == "token-after-basic"), self.server.address,
                ',scope="repository:a:pull repository:b:pull"' * (habit == "token-scopes"),
                ',error="invalid_token"' * is_expired)
        return None

    def send_layer(self, habit, body, count):
        start = int(self.headers.get("Range", "bytes=0-")[6:].partition("-")[0])
        kind, _, detail = habit.partition("-")
        if habit == "parallel":
            self.server.barrier.wait(TIMEOUT_S)
        if habit == "garbled" or (habit == "cut-garbled" and start):
            body = bytes(len(body))
        if habit == "stall":
            self.reply(200, body, len(body) // 2)
            self.server.stalled.add(self)
            with contextlib.suppress(ConnectionError):
                self.rfile.read(1)
            self.server.stalled.remove(self)
        elif habit == "redirects" and count <= 7:
            self.reply(302, Location="%s?hop=%d" % (self.path.partition("?")[0], count))
        elif kind == "cut" and (count == 1 or detail == "always"):
            self.reply(200, body, len(body) // 2 + count % 2)
        elif (kind == "once" and count == 1) or (kind == "cut" and start and detail.isdigit()):
            self.reply(int(detail))
        elif start and detail != "ignored":
            self.reply(206, body[start:],
                       Content_Range="bytes %d-%d/%d" % (start, len(body) - 1, len(body)))
        else:
            self.reply(200, body)

    def send_document(self, habit, body, count, upstream):
        headers = {"Content_Type": upstream["Content-Type"]}
        if habit != "no-digest":
            headers["Docker_Content_Digest"] = upstream["Docker-Content-Digest"]
        if habit == "warning":
            headers["Warning"] = '299 - "this image is deprecated"'
        if habit == "no-head" and self.command == "HEAD":
            self.reply(405)
        elif habit.startswith("manifest") and count == 1:
            self.reply(int(habit[-3:]))
        elif habit == "gzip-encoded" and self.command == "GET":
            self.reply(200, gzipped(body), Content_Encoding="gzip", **headers)
        else:
            self.reply(200, body, **headers)

    def do_GET(self):
        url = urllib.parse.urlparse(self.path)
        if url.path == "/token":
            scopes = urllib.parse.parse_qs(url.query).get("scope", [])
            self.reply(400 if " " in "".join(scopes) else 200,
                       json.dumps({"token": "granted"}).encode())
            return
        habit, path = url.path.split("/", 3)[2:]
        headers, body = self.server.registry.call(
            "GET", path, headers={"Accept": OCI + "manifest.v1+json"})
        is_layer = len(body) >= LAYER_SIZE
        self.server.requests[habit, is_layer] += 1
        count = self.server.requests[habit, is_layer]
        if challenge := self.challenge(habit, habit == "token-expires" and is_layer and count == 1):
            self.reply(401, WWW_Authenticate=challenge)
        elif is_layer:
            self.send_layer(habit, body, count)
        else:
            self.send_document(habit, body, count, headers)

    do_HEAD = do_GET

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.reply(405)


class Proxy(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, registry):
        super().__init__((registry.host, 0), Handler)
        self.registry, self.address = registry, "%s:%d" % self.server_address
        self.requests, self.stalled = collections.Counter(), set()
        self.barrier = threading.Barrier(PARALLEL_LAYERS)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_bind(self):
        """The inherited method would look up the host's name."""
        self.socket.bind(self.server_address)
        self.server_address = self.socket.getsockname()

    def reference(self, habit, tag):
        return "%s/%s:%s" % (self.address, habit, tag)
