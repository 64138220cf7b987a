#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The directory of `reckon envtest`, run without root as envtest runs it."""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile

import jwt
from cryptography import x509

from tests.programs import harness
from tests.programs.envtest_plane import WIDGETS, Plane
from tests.programs.harness import expect, wait_for

NOBODY = 65534
DEFAULT = "/api/v1/namespaces/default"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"


def ask(plane, method, path, body=None):
    code, text = plane.ask(1, method, path, body)
    expect(code < 300, (method, path, text))
    return json.loads(text)


def check_api_only(plane):
    plane.start_api("--feature-gates=A=true")
    plane.create_widget()
    ask(plane, "POST", DEPLOYMENTS, harness.deployment("web", 1, {"app": "web"}))
    pod = ask(plane, "POST", DEFAULT + "/pods", harness.resource("v1", "Pod", "p", spec={
        "serviceAccountName": "absent", "containers": [{"name": "c", "image": "i"}]}))
    expect("volumes" not in pod["spec"], pod)
    ask(plane, "POST", DEFAULT + "/serviceaccounts", {"metadata": {"name": "default"}})
    token = ask(plane, "POST", DEFAULT + "/serviceaccounts/default/token",
                {"spec": {}})["status"]["token"]
    issuer = "https://127.0.0.1:%d/" % plane.ports["api"]
    jwt.decode(token, x509.load_pem_x509_certificate(plane.account_cert.read_bytes()).public_key(),
               algorithms=["ES256"], audience=issuer, issuer=issuer)
    services = ask(plane, "GET", "/api/v1/services")["items"]
    expect([one["spec"]["clusterIP"] for one in services] == ["10.0.0.1"], services)

    plane.stop("kube-apiserver")
    plane.start_api()
    ask(plane, "GET", WIDGETS + "/first")
    ask(plane, "DELETE", harness.DEFINITIONS + "/widgets.example.com")
    wait_for("the CRD is gone", lambda: not ask(plane, "GET", harness.DEFINITIONS)["items"])
    expect(not ask(plane, "GET", "/apis/apps/v1/replicasets")["items"], "no controller has run")
    log = pathlib.Path(plane.folder, "kube-apiserver.log").read_text()
    expect(log.count("ignoring") == 1 and "ignoring --feature-gates=A=true" in log, log)


def check_controllers(plane):
    plane.start_api()
    web = harness.deployment("web", 2, {"app": "web"})
    system, architecture = ask(plane, "GET", "/version")["platform"].split("/")
    web["spec"]["template"]["spec"]["nodeSelector"] = {"kubernetes.io/os": system,
                                                       "kubernetes.io/arch": architecture}
    ask(plane, "POST", DEPLOYMENTS, web)
    wait_for("the pods are ready", lambda: ask(
        plane, "GET", DEPLOYMENTS + "/web")["status"].get("readyReplicas") == 2)
    ask(plane, "DELETE", DEPLOYMENTS + "/web")
    wait_for("the pods are collected", lambda: not ask(plane, "GET", "/api/v1/pods")["items"])
    ask(plane, "POST", "/api/v1/namespaces", {"metadata": {"name": "brief"}})
    ask(plane, "DELETE", "/api/v1/namespaces/brief")
    wait_for("it is gone", lambda: plane.ask(1, "GET", "/api/v1/namespaces/brief")[0] == 404)


def main():
    harness.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-envtest-") as name:
        root = pathlib.Path(name)
        root.chmod(0o777)
        binary = shutil.copy(sys.argv[1], root / "it's reckon")

        def reckon(*words, code=0):
            done = subprocess.run([binary, *words], cwd=root, user=NOBODY, group=NOBODY, text=True,
                                  stdout=subprocess.PIPE, check=False)
            expect(done.returncode == code, done)
            return done.stdout.strip()

        for check, *flags in ([check_api_only],
                              [check_controllers, "--controllers", "--keep-log", "logs"]):
            folder = root / check.__name__
            folder.mkdir()
            with Plane(reckon("envtest", "bin/assets", *flags), folder, NOBODY) as plane:
                plane.start_etcd()
                check(plane)
                plane.stop("kube-apiserver", "etcd")
        kept, = (root / "logs").iterdir()
        for verb in "history", "why":
            expect("tester" in reckon(verb, "deployment/web", "--data", kept), verb)
        (root / "bin/assets/etcd").write_text("the real one")
        reckon("envtest", "bin/assets", code=1)
        expect((root / "bin/assets/etcd").read_text() == "the real one", "it is not overwritten")


if __name__ == "__main__":
    main()
