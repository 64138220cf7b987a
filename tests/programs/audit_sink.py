# SPDX-License-Identifier: Apache-2.0
"""An audit webhook that keeps the events it accepts."""

import http.server
import json
import pathlib
import threading

from tests.support.polling import TIMEOUT_S


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.receive(self.headers, body)
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class AuditSink(http.server.ThreadingHTTPServer):
    """A context manager. With `tls`, an ssl.SSLContext, it speaks HTTPS.

    A test may set `status` (the response; only 200 keeps the events), `token` (the bearer token
    that is required) and `size_max` (larger bodies get 413). `is_responding.clear()` makes requests
    hang after their events were kept; `hanging` counts them.
    """

    def __init__(self, host="127.0.0.1", port=0, tls=None):
        super().__init__((host, port), Handler)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = "%s://%s:%d/events" % ("https" if tls else "http", *self.server_address)
        self.events = []
        self.hanging = 0
        self.status, self.token, self.size_max = 200, None, None
        self.refused_text = None  # A body that contains this text gets 400.
        self.changed = threading.Condition()
        self.is_responding = threading.Event()
        self.is_responding.set()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.is_responding.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        """Killed servers leave broken connections."""

    def receive(self, headers, body):
        status = self.status
        if self.token is not None and headers["Authorization"] != "Bearer " + self.token:
            status = 401
        elif self.size_max is not None and len(body) > self.size_max:
            status = 413
        elif self.refused_text is not None and self.refused_text in body:
            status = 400
        batch = json.loads(body)
        if (headers["Content-Type"], batch["apiVersion"], batch["kind"]) != (
                "application/json", "audit.k8s.io/v1", "EventList"):
            status = 400
        with self.changed:
            self.hanging += not self.is_responding.is_set()
            self.events += batch["items"] if status == 200 else []
            self.changed.notify_all()
        self.is_responding.wait()
        return status

    def write_config(self, path, cluster=None, user=None):
        """Write the file for --audit-webhook-config-file, with further fields. Returns its path."""
        pathlib.Path(path).write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "audit",
            "contexts": [{"name": "audit", "context": {"cluster": "sink", "user": "reckon"}}],
            "clusters": [{"name": "sink", "cluster": {"server": self.url, **(cluster or {})}}],
            "users": [{"name": "reckon", "user": user or {}}]}), encoding="utf-8")
        return str(path)

    def wait_until(self, what, look):
        """Call `look` after each request until it returns something true, and return that."""
        with self.changed:
            found = self.changed.wait_for(look, TIMEOUT_S)
        if not found:
            raise SystemExit("timed out waiting until the audit sink has " + what)
        return found

    def wait_for(self, what, is_wanted):
        """The first event for which `is_wanted` holds."""
        return self.wait_until(what, lambda: next(filter(is_wanted, self.events), None))
