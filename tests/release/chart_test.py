#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Installs the chart and the image on a kubeadm cluster: chart_test.py DIST"""

import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import tempfile

from tests.kubeadm import cluster as kubeadm, machines
from tests.kubeadm.cluster import WAIT, wait_for
from tests.programs import conda, oidc_provider
from tests.programs.harness import expect
from tests.release import dist

IMAGE = "localhost/reckon"
URL = "https://reckon.test"
MAPS = "/api/v1/namespaces/default/configmaps"
WIDGETS = dist.TOP / "tests/programs/chart/crds/widgets.yaml"


class Release:
    def __init__(self, cluster, programs):
        self.cluster, self.programs, self.forward = cluster, programs, None
        self.provider = cluster.enter_context(oidc_provider.Provider(
            cluster.folder, machines.ROUTER, redirect_uris=[URL + "/auth/callback"],
            token_endpoint_auth_method="client_secret_basic"))

    def helm(self, *words, **options):
        subprocess.run([conda.install("helm") / "bin/helm", "--namespace=reckon", *words, "--wait",
                        WAIT, "--kubeconfig", self.cluster.folder / "kubeconfig"],
                       check=True, text=True, **options)

    def k(self, *words):
        return self.cluster.k("--namespace=reckon", *words)

    def install(self, **values):
        self.helm("upgrade", "--install", "reckon", dist.artifact("*.tgz"), "--values=-",
                  input=json.dumps({"image": {"repository": IMAGE}, **values}))
        self.k("rollout", "status", "statefulset/reckon", WAIT)
        wait_for("the mirror is in sync", lambda: "in sync" in self.status())
        self.disconnect()
        self.forward = subprocess.Popen(self.cluster.command(
            ["-n", "reckon", "port-forward", "reckon-0", ":7443"]), stdout=subprocess.PIPE)
        address = self.forward.stdout.readline().decode().split()[2]  # Forwarding from ADDRESS
        (self.cluster.folder / "mirror").write_text(self.reckon("kubeconfig", "--api", address))

    def disconnect(self):
        if self.forward:
            self.forward.kill()
            self.forward.wait()

    def reckon(self, *words):
        return self.k("exec", "reckon-0", "--", "reckon", *words, "--data", "mirror")

    def status(self):
        return self.reckon("mirror", "status")

    def expect_on_mirror(self, command, text):
        environment = {"PATH": "%s:%s" % (self.programs, os.environ["PATH"]),
                       "HOME": self.cluster.folder, "KUBECONFIG": self.cluster.folder / "mirror"}
        wait_for("`kubectl %s` prints %s" % (command, text), lambda: text in subprocess.run(
            ["kubectl", *command.split()], env=environment, stdout=subprocess.PIPE, text=True,
            check=False).stdout)

    def ask_ui(self, cookies, path):
        """Sends a request as an Ingress controller would."""
        address = self.cluster.read("/api/v1/namespaces/reckon/endpoints/reckon")["subsets"][0]
        with contextlib.closing(http.client.HTTPConnection(
                address["addresses"][0]["ip"], 8080, timeout=machines.TIMEOUT_S)) as connection:
            connection.request("GET", path.removeprefix(URL), headers={
                "Host": "reckon.test", "Cookie": "; ".join(map("=".join, cookies.items()))})
            response = connection.getresponse()
            cookies.update(one.split(";")[0].split("=")
                           for one in response.headers.get_all("Set-Cookie", []))
            return response.status, response.getheader("Location") or response.read().decode()

    def sign_in(self, user, group):
        cookies = {}
        self.provider.add_account(user, email=user + "@example.org", groups=[group])
        self.ask_ui(cookies, self.provider.authorize(self.ask_ui(cookies, "/auth/login")[1], user))
        return cookies


def prepare(cluster):
    cluster.start(workers=0)
    cluster.first.path("/root/image.tar").write_bytes(dist.artifact("*-amd64.oci.tar").read_bytes())
    cluster.first.run("mkdir /var/lib/volume; ctr -n k8s.io images import --base-name %s image.tar"
                      % IMAGE)
    cluster.apply({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"},
                   "spec": {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"],
                            "local": {"path": "/var/lib/volume"},
                            "nodeAffinity": {"required": {"nodeSelectorTerms": [{
                                "matchExpressions": [{"key": "kubernetes.io/hostname",
                                                      "operator": "Exists"}]}]}}}})
    cluster.create_namespace("reckon")
    cluster.k("label", "namespace", "reckon", "pod-security.kubernetes.io/enforce=restricted")
    cluster.k("apply", "-f", str(WIDGETS))
    cluster.k("wait", "--for=condition=Established", "-f", str(WIDGETS), WAIT)
    cluster.k("-n", "reckon", "create", "secret", "generic", "oidc",
              "--from-literal=client-secret=" + oidc_provider.SECRET)


def the_team_signs_in_to_the_ui(release):
    release.install(
        oidc={"issuerURL": release.provider.issuer, "ca": release.provider.ca_file.read_text(),
              "viewerGroups": ["oncall"]},
        ui={"publicURL": URL, "existingSecret": "oidc",
            "ingress": {"enabled": True, "tlsSecret": "tls"}})
    expect("reckon.test" in release.k("get", "ingress"), "the Ingress has the public host")
    ann, bob = release.sign_in("ann", "oncall"), release.sign_in("bob", "sales")
    for path in MAPS, "/record/history", "/record/incidents":
        responses = [release.ask_ui(cookies, path) for cookies in ({}, bob, ann)]
        expect([code for code, _ in responses] == [401, 403, 200], (path, responses))


def the_default_role_reads_everything_but_secrets(release):
    token = release.k("create", "token", "reckon").strip()
    for request in ("GET", "/api/v1/secrets"), ("DELETE", MAPS):
        expect(release.cluster.ask(*request, token=token)[0] == 403, request)
    status = release.status()
    expect("not recorded" in status and "Problem" not in status, status)


def a_bad_image_becomes_an_incident(release):
    release.k("-n", "default", "create", "deployment", "web",
              "--image=%s:1" % machines.images.HTTPD)
    release.k("-n", "default", "rollout", "status", "deployment/web", WAIT)
    release.k("-n", "default", "set", "image", "deployment/web", "*=localhost/missing")
    release.expect_on_mirror("reckon incidents", "localhost/missing")


def an_upgrade_keeps_the_history_and_opts_in_to_secrets(release):
    release.install(secrets="content")
    release.expect_on_mirror("reckon history deployment/web", "kubectl-create")
    release.expect_on_mirror("-n reckon get secret oidc -o yaml", "c2VjcmV0")


def uninstalling_keeps_the_volume(release):
    release.helm("uninstall", "reckon")
    expect("reckon-mirror" not in release.k("get", "clusterroles"), "the roles are removed")
    expect("Bound" in release.k("get", "pvc", "data-reckon-0"), "the claim stays")


def main():
    conda.install("helm")
    oidc_provider.install()
    machines.enter()
    with tempfile.TemporaryDirectory() as programs:
        dist.install_archive(pathlib.Path(programs))
        with kubeadm.Cluster(programs + "/reckon") as cluster:
            prepare(cluster)
            release = Release(cluster, programs)
            cluster.callback(release.disconnect)
            for case in (the_team_signs_in_to_the_ui, the_default_role_reads_everything_but_secrets,
                         a_bad_image_becomes_an_incident,
                         an_upgrade_keeps_the_history_and_opts_in_to_secrets,
                         uninstalling_keeps_the_volume):
                kubeadm.announce(case.__name__)
                case(release)


if __name__ == "__main__":
    main()
