# SPDX-License-Identifier: Apache-2.0
"""Access to the cluster that all scenarios share."""

import http.client
import json
import os
import subprocess
import threading

from tests.e2e import machine

SHARED_NODES = 2


class Invalid(Exception):
    """The scenario did not work as written, so it says nothing about the analysis."""


class Cluster:
    def __init__(self, host):
        self.host = host
        self.tls = host.tls()
        self.local = threading.local()
        folder = os.path.join(host.folder, "bin")
        os.makedirs(folder)
        os.symlink(host.reckon, os.path.join(folder, "reckon"))
        os.symlink(host.kubectl, os.path.join(folder, "kubectl"))
        # The Go settings save a third of kubectl's CPU time.
        self.environment = dict(os.environ, KUBECONFIG=host.config, HOME=host.folder,
                                GOGC="off", GOMAXPROCS="1", PATH=folder + ":" + os.environ["PATH"])
        nodes = [f"node{number + 1}" for number in range(host.nodes)]
        self.spare_nodes = nodes[SHARED_NODES:]
        host.expect_nodes()
        self.run("kubectl", "label", "node", *nodes[:SHARED_NODES], "pool=shared")

    def run(self, *words, stdin=None, check=True):
        done = subprocess.run(words, input=stdin, capture_output=True, text=True, check=False,
                              env=self.environment, timeout=machine.TIMEOUT_S)
        if check and done.returncode != 0:
            raise Invalid(f"{' '.join(words)[:200]}: {done.stderr.strip()}")
        return done

    def get(self, path):
        """Polls use one connection per thread, which costs far less CPU than kubectl."""
        if not hasattr(self.local, "connection"):
            self.local.connection = http.client.HTTPSConnection(
                self.host.api(1), context=self.tls, timeout=machine.TIMEOUT_S)
        try:
            return self.request(path)
        except (OSError, http.client.HTTPException):  # The server closes idle connections.
            self.local.connection.close()
            return self.request(path)

    def request(self, path):
        self.local.connection.request("GET", path)
        return json.load(self.local.connection.getresponse())

    def revision(self):
        return int(self.get("/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"])
