# SPDX-License-Identifier: Apache-2.0
"""Fixtures for the history tests: one server on loopback, and a direct API client."""

import base64
import http.client
import json
import os
import re
import ssl
import time
import urllib.parse

from tests.e2e.kubectl_test import TIMEOUT_S, Cluster

IDLE_MAX_S = 10  # The server closes idle connections.
PATCHES = {"json": "application/json-patch+json", "merge": "application/merge-patch+json",
           "strategic": "application/strategic-merge-patch+json"}


class Refused(Exception):
    """The server responded with an error status."""

    def __init__(self, code, text):
        super().__init__("%d: %s" % (code, text))
        self.code = code


class Api:
    """An administrator's connection to a server, which can impersonate other users."""

    def __init__(self, cluster, number=1):
        with open(cluster.config(number), encoding="utf-8") as file:
            text = file.read()
        paths = {}
        for name in ("certificate-authority-data", "client-certificate-data", "client-key-data"):
            paths[name] = os.path.join(cluster.folder, "%s-%d" % (name, number))
            with open(paths[name], "wb") as file:
                file.write(base64.b64decode(re.search(name + r": (\S+)", text).group(1)))
        self.tls = ssl.create_default_context(cafile=paths["certificate-authority-data"])
        self.tls.load_cert_chain(paths["client-certificate-data"], paths["client-key-data"])
        self.server = urllib.parse.urlsplit(re.search(r"server: (\S+)", text).group(1)).netloc
        self.line, self.used = self.connect(), time.monotonic()

    def connect(self):
        return http.client.HTTPSConnection(self.server, context=self.tls, timeout=TIMEOUT_S)

    def ask(self, method, path, body=None, user=None, form="application/json"):
        """The answer, decoded. Raises Refused."""
        headers = {"Content-Type": form}
        if user is not None:
            headers.update({"Impersonate-User": user, "Impersonate-Group": "system:masters"})
        if time.monotonic() - self.used > IDLE_MAX_S:
            self.line.close()  # The request reconnects.
        self.used = time.monotonic()
        self.line.request(method, path, None if body is None else json.dumps(body), headers)
        answer = self.line.getresponse()
        text = answer.read()
        if answer.status >= 300:
            raise Refused(answer.status, text.decode(errors="replace"))
        return json.loads(text)

    def get(self, path, **parameters):
        query = "?" + urllib.parse.urlencode(parameters) if parameters else ""
        return self.ask("GET", path + query)

    def revision(self):
        """Return the current revision."""
        return int(self.get("/api/v1/namespaces", limit=1)["metadata"]["resourceVersion"])


def start(reckon, folder, *flags):
    """A cluster of one server, and its API."""
    cluster = Cluster(os.path.abspath(reckon), folder)
    cluster.flags = list(flags)
    try:
        cluster.start(1)
        return cluster, Api(cluster)
    except BaseException:
        cluster.abort()
        raise
