# SPDX-License-Identifier: Apache-2.0
"""Access to the cluster that all scenarios share."""

import os
import pathlib
import subprocess

from tests.e2e import machine
from tests.outages.client import Client, Invalid, manifest, path_of
from tests.support import https

SHARED_NODES = 2


class Cluster(Client):
    def __init__(self, host):
        super().__init__(host.api(1), host.tls(), "kubectl")
        self.host = host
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

    def authorize(self, **subject):
        self.create(manifest("ClusterRoleBinding", ":".join(subject.values()), subjects=[subject],
                             roleRef={"kind": "ClusterRole", "name": "cluster-admin"}))

    def user(self, name):
        self.authorize(kind="User", name=name)
        config = self.run("reckon", "kubeconfig", "--data", self.host.server(1), "--user", name)
        path = pathlib.Path(self.host.folder, name)
        path.write_text(config.stdout, encoding="utf-8")
        return Client(self.address, https.Kubeconfig(path).context(), "kubectl")

    def account(self, namespace, name):
        self.authorize(kind="ServiceAccount", namespace=namespace, name=name)
        account = self.create(manifest("ServiceAccount", name, namespace))
        answer = self.request("POST", path_of(account) + "/token", {
            "apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {}})
        tls = https.anonymous_context(self.host.server(1))
        return Client(self.address, tls, name, answer["status"]["token"])

    def revision(self):
        return int(self.get("/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"])
