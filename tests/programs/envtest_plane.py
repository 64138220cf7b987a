# SPDX-License-Identifier: Apache-2.0
"""Starts the etcd and kube-apiserver of a directory with the files and flags that envtest uses.

This stands in for controller-runtime, which neither Debian 12 nor conda-forge has.
"""

import contextlib
import http.client
import os
import pathlib
import shutil
import subprocess

from tests.programs import harness
from tests.programs.harness import expect
from tests.support.polling import wait_for

WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"
DEFINITION = {"metadata": {"name": "widgets.example.com"}, "spec": {
    "group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
    "versions": [{"name": "v1", "served": True, "storage": True,
                  "schema": {"openAPIV3Schema": {"type": "object"}}}]}}


class Plane(harness.Kubernetes):
    def __init__(self, assets, folder, user=None):
        super().__init__(str(folder))
        self.assets, self.user = pathlib.Path(assets), user
        self.certs = self.cert.parent
        self.client_ca, ca_key = harness.certificate(folder, "/CN=client-ca")
        self.account_cert, self.account_key = harness.certificate(folder)
        shutil.copy(self.cert, self.certs / "apiserver.crt")
        shutil.copy(self.key, self.certs / "apiserver.key")
        subprocess.run(["openssl", "req", "-x509", "-key", self.key, "-CA", self.client_ca,
                        "-CAkey", ca_key, "-subj", "/O=system:masters/CN=tester", "-addext",
                        "basicConstraints=CA:FALSE", "-out", self.certs / "user.crt"], check=True)
        self.tls.load_cert_chain(self.certs / "user.crt", self.key)
        for path in [folder, *folder.rglob("*")] if user else []:
            os.chown(path, user, user, follow_symlinks=False)

    def spawn(self, name, *flags):
        usage = subprocess.run([self.assets / name, "--help"], check=True, text=True,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
        flags += ("--unsafe-no-fsync=true",) if "--unsafe-no-fsync" in usage else ()
        with open("%s/%s.log" % (self.folder, name), "ab") as log:
            self.processes[name] = subprocess.Popen([self.assets / name, *flags], stdout=log,
                                                    stderr=log, user=self.user, group=self.user)

    def poll(self, name, look):
        """The pauses stay short, because bench/envtest measures these waits."""
        def pause(_seconds):
            with contextlib.suppress(subprocess.TimeoutExpired):
                raise SystemExit("%s exited with %d" % (name, self.processes[name].wait(0.005)))

        wait_for(name + " answers as expected", look, pause=pause)

    def is_etcd_healthy(self):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.ports["etcd"])) as one:
            one.request("GET", "/health")
            return one.getresponse().status == 200

    def start_etcd(self, *flags):
        client, peer = ("http://127.0.0.1:%d" % self.ports[name] for name in ("etcd", "peer"))
        self.spawn("etcd", "--advertise-client-urls=" + client, "--data-dir=%s/etcd" % self.folder,
                   "--listen-client-urls=" + client, "--listen-peer-urls=" + peer, *flags)
        self.poll("etcd", self.is_etcd_healthy)

    def start_api(self, *flags):
        self.spawn("kube-apiserver", "--allow-privileged=true", "--authorization-mode=RBAC",
                   "--bind-address=127.0.0.1", "--cert-dir=%s" % self.certs,
                   "--client-ca-file=%s" % self.client_ca,
                   "--disable-admission-plugins=ServiceAccount",
                   "--etcd-servers=http://127.0.0.1:%d" % self.ports["etcd"],
                   "--secure-port=%d" % self.ports["api"],
                   "--service-account-issuer=https://127.0.0.1:%d/" % self.ports["api"],
                   "--service-account-key-file=%s" % self.account_cert,
                   "--service-account-signing-key-file=%s" % self.account_key,
                   "--service-cluster-ip-range=10.0.0.0/24", *flags)
        for path in "/healthz", "/api/v1/namespaces/default":
            self.poll("kube-apiserver", lambda path=path: self.ask(1, "GET", path)[0] == 200)

    def create_widget(self):
        expect(self.ask(1, "POST", harness.DEFINITIONS, DEFINITION)[0] == 201, "a new CRD")
        widget = harness.resource("example.com/v1", "Widget", "first")
        self.poll("kube-apiserver", lambda: self.ask(1, "POST", WIDGETS, widget)[0] == 201)

    def stop(self, *names):
        for name in names:
            self.processes[name].terminate()
            expect(self.processes.pop(name).wait() == 0, name + " exits with 0")
