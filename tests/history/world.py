# SPDX-License-Identifier: Apache-2.0
"""Fixtures for the history tests: one server on loopback, and a direct API client."""

import json
import os
import urllib.parse

from tests.e2e.kubectl_test import TIMEOUT_S, Cluster
from tests.support import https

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
        config = https.Kubeconfig(cluster.config(number))
        self.server, self.tls = config.address, config.context()
        self.client = self.connect()

    def connect(self):
        return https.Client(self.server, self.tls, timeout=TIMEOUT_S)

    def ask(self, method, path, body=None, user=None, form="application/json"):
        """The answer, decoded. Raises Refused."""
        headers = user and {"Impersonate-User": user, "Impersonate-Group": "system:masters"}
        code, text = self.client.fetch(method, path, body, form, headers)
        if code >= 300:
            raise Refused(code, text.decode(errors="replace"))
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
