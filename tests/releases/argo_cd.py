# SPDX-License-Identifier: Apache-2.0
"""Argo CD's real controllers beside a cluster of tests/rollback/cluster.py.

They use fixed ports, so the test needs a network namespace of its own.
"""

import base64
import shutil
import subprocess

from tests.programs import harness
from tests.rollback.cluster import Key, Resource
from tests.support.polling import wait_for

SERVER_PORT, REPO_PORT, REDIS_PORT = 8080, 8081, 6379
REDIS = "--redis 127.0.0.1:%d" % REDIS_PORT
REPO_SERVER = "127.0.0.1:%d" % REPO_PORT
IN_CLUSTER = "https://kubernetes.default.svc"
FRUGAL_GO = {"GOGC": "800", "GOMAXPROCS": "1"}  # These save much CPU time.


class ArgoCd:
    """The programs run until `cluster.stack` is closed. Their output is in argocd.log."""

    def __init__(self, cluster, namespace):
        self.cluster, self.namespace = cluster, namespace

    def key(self, kind, name):
        return Key(kind, self.namespace, name)

    def define(self, *kinds):
        for one in harness.public_definitions():
            group, names = one["spec"]["group"], one["spec"]["names"]
            if group == "argoproj.io" and names["kind"] in kinds:
                key = Key(one["kind"], "", one["metadata"]["name"])
                self.cluster.create(key, spec=one["spec"])
                self.cluster.resources[names["kind"]] = Resource(
                    "argoproj.io/v1alpha1", names["plural"], True)
        for kind in kinds:
            wait_for(kind + " is served", lambda kind=kind: self.cluster.find(self.key(kind, "")))

    def spawn(self, command):
        folder = self.cluster.folder
        process = self.cluster.stack.enter_context(subprocess.Popen(
            "exec env %s >> argocd.log 2>&1" % command, shell=True, cwd=folder, env={
                **self.cluster.environment, "TMPDIR": str(folder), "NAMESPACE": self.namespace,
                "ARGOCD_GPG_ENABLED": "false", "ARGOCD_FAKE_IN_CLUSTER": "true",
                "ARGOCD_ASK_PASS_SOCK": str(folder / "askpass.sock"), "ARGOCD_LOG_LEVEL": "warn",
                "ARGOCD_SYNC_WAVE_DELAY": "0", **FRUGAL_GO}))
        self.cluster.stack.callback(process.kill)

    def spawn_component(self, name, flags):
        """Each component has a ServiceAccount of its name, as in Argo CD's manifests."""
        (self.cluster.folder / name).symlink_to(shutil.which("argocd"))
        kubeconfig = self.cluster.account_kubeconfig(self.key("ServiceAccount", name))
        self.spawn("KUBECONFIG=%s %s --loglevel warn %s" % (kubeconfig, name, flags))

    def start(self, resync_s=600):
        """Start what syncs Applications. It polls their repositories every `resync_s` seconds."""
        self.define("Application", "ApplicationSet", "AppProject")
        metadata = {"labels": {"app.kubernetes.io/part-of": "argocd"}}
        self.cluster.create(self.key("ConfigMap", "argocd-cm"), metadata=metadata)
        self.cluster.create(self.key("Secret", "argocd-secret"), metadata=metadata,
                            stringData={"server.secretkey": "for tests only"})
        self.cluster.create(self.key("AppProject", "default"), spec={
            "sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}],
            "clusterResourceWhitelist": [{"group": "*", "kind": "*"}]})
        self.spawn("redis-server --bind 127.0.0.1 --save ''")
        self.spawn_component("argocd-repo-server", REDIS + " --revision-cache-expiration 1s")
        wait_for("the repo server listens", lambda: self.listens(REPO_PORT))
        self.spawn_component(
            "argocd-application-controller", "-n %s %s --repo-server %s --app-resync %d "
            "--app-resync-jitter 0" % (self.namespace, REDIS, REPO_SERVER, resync_s))

    def start_application_sets(self):
        self.spawn_component(
            "argocd-applicationset-controller", "-n %s --argocd-repo-server %s --metrics-addr 0 "
            "--probe-addr 0" % (self.namespace, REPO_SERVER))

    def start_server(self):
        """Start the API server, and log the `argocd` command in as admin."""
        self.cluster.create(self.key("ConfigMap", "argocd-rbac-cm"))
        self.spawn_component("argocd-server", "-n %s %s --repo-server %s --insecure "
                             "--address 127.0.0.1" % (self.namespace, REDIS, REPO_SERVER))
        wait_for("the API server listens", lambda: self.listens(SERVER_PORT))
        secret = self.cluster.find(self.key("Secret", "argocd-initial-admin-secret"))
        self.cluster.check("argocd login 127.0.0.1:%d --plaintext --skip-test-tls --username admin "
                           "--password=%s" % (SERVER_PORT, base64.b64decode(
                               secret["data"]["password"]).decode()))

    def listens(self, port):
        return self.cluster.check("ss -Hltn sport = %d" % port)


def application_spec(repository, namespace, path=".", **fields):
    return {"project": "default", "source": {"repoURL": "file://%s" % repository, "path": path},
            "destination": {"server": IN_CLUSTER, "namespace": namespace}, **fields}
