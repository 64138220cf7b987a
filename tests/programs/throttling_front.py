# SPDX-License-Identifier: Apache-2.0
"""A reverse proxy for an API server that redirects, throttles and requires the server name."""

import collections
import http.server
import ssl
import threading

from tests.programs import harness


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        self.server.counts[self.path] += 1
        if not self.path.startswith("/moved"):
            code, body, headers = 307, "", {"Location": "/moved" + self.path}
        elif self.server.counts[self.path] <= 5:
            code, body, headers = 429, "busy", {"Retry-After": "0"}
        else:
            code, body = self.server.connect().request("GET", self.path[len("/moved"):])
            headers = {}
        self.send_response(code)
        for name, value in {**headers, "Content-Length": str(len(body.encode()))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


class ThrottlingFront(http.server.ThreadingHTTPServer):
    """`connect()` returns an https.Client of the API server."""

    def __init__(self, folder, connect):
        super().__init__(("127.0.0.1", 0), Handler)
        self.connect, self.counts = connect, collections.Counter()
        self.url = "https://localhost:%d" % self.server_port
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*harness.certificate(folder))
        tls.sni_callback = lambda _, name, __: (
            None if name == "localhost" else ssl.ALERT_DESCRIPTION_UNRECOGNIZED_NAME)
        self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()
