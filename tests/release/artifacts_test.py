#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Runs the static binary without root in other root file systems: artifacts_test.py DIST [ROOT ...]

The archive is installed in a root of musl and BusyBox, and in each ROOT, which is not changed.
The image is run in its own root.
"""

import contextlib
import hashlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile

from tests.programs import harness, oidc_provider
from tests.programs.harness import TIMEOUT_S, expect, wait_for
from tests.release import dist
from tools import sample_images

USER = "65532:65532"
BUNDLES = ("etc/ssl/cert.pem", "etc/pki/tls/certs/ca-bundle.crt",
           "etc/ssl/certs/ca-certificates.crt")


def run(*words, **options):
    return subprocess.check_output(words, text=True, **options)


class Root(contextlib.ExitStack):
    """An overlay of a root file system."""

    def __init__(self, lower, work):
        super().__init__()
        self.path, upper, scratch = (pathlib.Path(tempfile.mkdtemp(dir=work)) for _ in range(3))
        upper.chmod(0o755)
        run("mount", "-t", "overlay", "overlay", self.path,
            "-o", "lowerdir=%s,upperdir=%s,workdir=%s" % (lower, upper, scratch))
        self.callback(run, "umount", "--lazy", self.path)
        for name in "proc", "dev":
            (self.path / name).mkdir(exist_ok=True)
            run("mount", "--bind", "/" + name, self.path / name)
        self.write("etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.write("etc/nsswitch.conf", "hosts: files myhostname resolve\n")
        (self.path / "usr/bin").mkdir(exist_ok=True)
        # Debian 12's kubectl is static.
        shutil.copy(dist.UNPACKED / "kubernetes-client/usr/bin/kubectl", self.path / "usr/bin")

    def write(self, name, text):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).unlink(missing_ok=True)
        (self.path / name).write_text(text)

    def command(self, line):
        return ["env", "-i", "PATH=/opt/reckon:/usr/bin", "HOME=/tmp", "KUBECONFIG=/tmp/kubeconfig",
                shutil.which("chroot"), "--userspec=" + USER, self.path, *line.split()]

    def output(self, line):
        return run(*self.command(line), timeout=TIMEOUT_S)

    def attempt(self, line):
        return subprocess.run(self.command(line), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=TIMEOUT_S, check=False)

    def wait(self, line, text):
        wait_for("`%s` prints %s" % (line, text), lambda: text in self.attempt(line).stdout)


@contextlib.contextmanager
def running(command):
    with subprocess.Popen(command) as process:
        try:
            yield
        finally:
            process.kill()


def musl_root(work):
    root = shutil.copytree(dist.UNPACKED / "musl", work / "musl", symlinks=True)
    with tarfile.open(fileobj=io.BytesIO(sample_images.base_layer())) as layer:
        layer.extractall(root)
    expect(not list(root.rglob("libc.so.6")), "the root has no glibc")
    return root


def image_root(work):
    run("skopeo", "--insecure-policy", "copy", "oci-archive:%s" % dist.artifact("*-amd64.oci.tar"),
        "oci:%s/layout:test" % work)
    run("umoci", "unpack", "--image", "%s/layout:test" % work, work / "bundle")
    process = json.loads((work / "bundle/config.json").read_text())["process"]
    expect("%(uid)d:%(gid)d" % process["user"] == USER, process["user"])
    return work / "bundle/rootfs"


def libraries():
    sbom = json.loads(dist.artifact("*-amd64.cdx.json").read_text())
    return [one for one in sbom["components"] if one["type"] == "library"]


def trivy_finds_the_packages(work, *target):
    """The licence scanner needs no database."""
    report = json.loads(run("trivy", *target, "--scanners=license", "--format=cyclonedx", "--quiet",
                            "--skip-version-check", "--disable-telemetry", "--offline-scan",
                            "--cache-dir", work / "trivy"))
    found = {(one["name"], one["version"]) for one in report["components"]}
    expect(any(name == "debian" and version.startswith("12.") for name, version in found), found)
    expect({(one["name"], one["version"]) for one in libraries()} <= found, found)


def the_checksums_and_the_sbom_describe_the_artifacts(work):
    directory = dist.artifact("SHA256SUMS").parent
    checked = run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=directory)
    expect(checked.count(": OK") == len(os.listdir(directory)) - 1, checked)
    dist.install_archive(work / "archive")
    sbom = json.loads(dist.artifact("*-amd64.cdx.json").read_text())
    expect(sbom["metadata"]["component"]["hashes"][0]["content"]
           == hashlib.sha256((work / "archive/reckon").read_bytes()).hexdigest(), "the same binary")
    notices = (work / "archive/THIRD-PARTY-NOTICES").read_text()
    sources = run("tar", "-tf", dist.artifact("*-sources.tar"))
    for one in libraries():
        licence = one["licenses"][0]["expression"]
        expect("==== %(name)s %(version)s" % one in notices, "a notice for " + one["name"])
        if licence.startswith("LGPL") and "WITH" not in licence:
            expect("%(name)s_%(version)s.dsc" % one in sources, "the source of " + one["name"])


def the_doctor_names_what_a_node_lacks(root):
    report = root.attempt("reckon doctor").stdout
    expect("not installed: runc conmon" in report and "missing library" not in report, report)


def envtest_finds_the_binary(root):
    root.output("reckon envtest /tmp/assets")
    script = (root.path / "tmp/assets/kube-apiserver").read_text()
    expect("/opt/reckon/reckon" in script or "/usr/bin/reckon" in script, script)


def a_mirror_uses_dns_and_the_system_cas(root, bundle):
    kubeconfig = json.loads(root.output("kubectl config view --raw --minify -o json"))
    server = kubeconfig["clusters"][0]["cluster"]["server"].replace("127.0.0.1", "api.test")
    kubeconfig["clusters"][0]["cluster"] = {"server": server}
    root.write("tmp/source", json.dumps(kubeconfig))
    mirror = "reckon mirror --kubeconfig /tmp/source --data /tmp/mirror"
    root.wait(mirror, "unknown authority")
    root.write(bundle, (root.path / "tmp/server/pki/ca.crt").read_text())
    with running(root.command(mirror)):
        root.wait("reckon mirror status --data /tmp/mirror", "in sync")


def check(root, program, provider, bundle):
    """`bundle` is where this root keeps its CAs."""
    expect(dist.version() in root.output(program + " version"), "the release's version")
    the_doctor_names_what_a_node_lacks(root)
    envtest_finds_the_binary(root)
    for name in BUNDLES:
        (root.path / name).unlink(missing_ok=True)
    root.write(bundle, provider.ca_file.read_text())
    root.enter_context(running(root.command(
        "reckon server --data /tmp/server --tls-san api.test " + " ".join(provider.flags[:2]))))
    root.write("tmp/kubeconfig", wait_for(
        "the server runs", lambda: root.output("reckon kubeconfig --data /tmp/server")))
    # Large enough for a compressed response.
    root.write("tmp/value", "text " * 100000)
    root.wait("kubectl create configmap app --from-file /tmp/value", "created")
    root.wait("kubectl get configmaps -o json", "text text")
    root.wait(program + " history configmap/app", "created")
    # The server fetches the provider's keys with libcurl.
    root.write("tmp/review", json.dumps({"spec": {"token": provider.login("ann")}}))
    root.wait("kubectl create --raw /apis/authentication.k8s.io/v1/tokenreviews -f /tmp/review",
              "#ann")
    a_mirror_uses_dns_and_the_system_cas(root, bundle)


def main():
    oidc_provider.install()
    harness.enter("trivy")
    with (tempfile.TemporaryDirectory() as name, oidc_provider.Provider(name) as provider,
          running(["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv",
                   "--local=/test/", "--host-record=api.test,127.0.0.1"])):
        work = pathlib.Path(name)
        the_checksums_and_the_sbom_describe_the_artifacts(work)
        for lower, bundle in [(musl_root(work), BUNDLES[0]),
                              *((one, BUNDLES[1]) for one in sys.argv[2:])]:
            print("=== the archive in", lower, flush=True)
            with Root(lower, work) as root:
                dist.install_archive(root.path / "opt/reckon")
                check(root, "kubectl reckon", provider, bundle)
        print("=== the image", flush=True)
        with Root(image_root(work), work) as root:
            check(root, "reckon", provider, BUNDLES[2])
        trivy_finds_the_packages(work, "image", "--input", work / "layout")
        trivy_finds_the_packages(work, "sbom", dist.artifact("*-amd64.cdx.json"))


if __name__ == "__main__":
    main()
