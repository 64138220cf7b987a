#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The binaries for amd64 and arm64 serve one data directory in turn: arm64_test.py DIST

The one for arm64 is taken from its image, and runs under qemu-user.
"""

import base64
import contextlib
import json
import os
import pathlib
import subprocess
import tempfile

from tests.e2e import machine
from tests.programs.harness import expect, wait_for
from tests.release import dist
from tests.support import daemon

QEMU = dist.UNPACKED / "qemu-user/usr/bin/qemu-aarch64"
# Large enough for a compressed response, and not ASCII, because char is unsigned on arm64.
VALUE = "größer ".encode() * 30000


def run(*words):
    return subprocess.check_output(words, text=True)


def kubectl(line):
    return run(machine.kubectls()[-1], "--kubeconfig=kubeconfig", "--cache-dir=cache",
               *line.split())


@contextlib.contextmanager
def serving(reckon):
    with daemon.start([*reckon, "server", "--data", "data"]) as server:
        try:
            pathlib.Path("kubeconfig").write_text(run(*reckon, "kubeconfig", "--data", "data"))
            wait_for("the server is ready", lambda: kubectl("get --raw /readyz"))
            yield
            print(run(*reckon, "log", "verify", "--decisions", "--data", "data"))
        finally:
            server.terminate()
    expect(server.returncode == 0, "the server stops cleanly")


def pods(name):
    return kubectl("get pods -o jsonpath={.items[*].metadata.uid} -l app=" + name).split()


def write(name):
    """Returns the UIDs of the pods that the controllers have created."""
    kubectl("create secret generic %s --from-file=value" % name)
    kubectl("create deployment %s --image=app --replicas=3" % name)
    wait_for("three pods", lambda: len(pods(name)) == 3)
    return pods(name)


def read(name, uids):
    stored = kubectl("get secret %s -o jsonpath={.data.value}" % name)
    expect(base64.b64decode(stored) == VALUE, "the Secret that %s wrote" % name)
    expect(pods(name) == uids, "the pods that %s created" % name)


def unpack(work):
    image = "oci-archive:%s" % dist.artifact("*-arm64.oci.tar")
    expect(json.loads(run("skopeo", "inspect", image))["Architecture"] == "arm64", "an arm64 image")
    run("skopeo", "--insecure-policy", "copy", image, "oci:%s/layout:test" % work)
    run("umoci", "unpack", "--image", "%s/layout:test" % work, work / "image")
    for architecture in "amd64", "arm64":
        dist.install_archive(work / architecture, architecture)
    run("cmp", work / "arm64/reckon", work / "image/rootfs/usr/bin/reckon")


def main():
    machine.enter()
    with tempfile.TemporaryDirectory() as work:
        unpack(pathlib.Path(work))
        os.chdir(work)
        pathlib.Path("value").write_bytes(VALUE)
        amd64, arm64 = ["amd64/reckon"], [QEMU, "image/rootfs/usr/bin/reckon"]
        with serving(amd64):
            first = write("amd64")
        with serving(arm64):
            expect("linux/arm64" in kubectl("get --raw /version"), "the server runs on arm64")
            read("amd64", first)
            second = write("arm64")
        with serving(amd64):
            read("amd64", first)
            read("arm64", second)


if __name__ == "__main__":
    main()
