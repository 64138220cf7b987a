#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Builds the Dockerfile with Podman and runs the manual's commands: docker_test.py ROOT STORE

ROOT is a Debian 13 root file system, which becomes the base image. STORE is a directory for
Podman's images; a second run reuses its layers. Containers run in a private network namespace.
"""

import http.client
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

from tests.e2e import machine
from tests.programs.harness import expect, wait_for
from tests.release.dist import TOP

PAGE = (TOP / "docs/getting-started/docker.md").read_text("utf-8")
API_PORT, UI_PORT = map(int, re.findall(r"-p [\d.]+:(\d+):", PAGE))
OPTIONS = ("--root={0}/root --runroot={0}/run --tmpdir={0}/tmp --network-config-dir={0}/net "
           "--storage-driver=overlay --cgroup-manager=cgroupfs --events-backend=none "
           "--runtime=runc")
APP = "localhost/app:1"


def podman(*words, **options):
    return subprocess.check_output(["podman", *(one.format(sys.argv[2]) for one in OPTIONS.split()),
                                    *words], text=True, **options).strip()


def documented(start):
    """Run the manual's docker command that begins with `start`."""
    return podman(*shlex.split(re.search("docker (%s[^`>\n]*)" % start, PAGE)[1]))


def kubectl(line):
    return subprocess.check_output([machine.kubectls()[-1], "--kubeconfig=kubeconfig",
                                    "--cache-dir=cache", *line.split()], text=True)


def build():
    if not podman("images", "--quiet", "--filter=reference=localhost/base"):
        with subprocess.Popen(["tar", "-C", sys.argv[1], "-c", "."], stdout=subprocess.PIPE) as tar:
            podman("import", "-", "localhost/base", stdin=tar.stdout)
    podman("build", "--network=host", "--pull=never", "--build-arg=BASE=localhost/base",
           "--tag=reckon", TOP)


def ui_token(start):
    """Wait for the UI's URL of the container's start number `start`."""
    return wait_for("the UI's URL", lambda: re.findall(
        r"http://127.0.0.1:%d/\?token=(\S+)" % UI_PORT, documented("logs"))[start - 1:])[0]


def ui_status(host, token):
    connection = http.client.HTTPConnection(host, UI_PORT, timeout=60)
    connection.request("GET", "/api/v1/nodes",
                       headers={"Host": "localhost", "X-Reckon-Token": token})
    return connection.getresponse().status


def wait_for_the_service():
    wait_for("the Service responds", lambda: "v1" in kubectl(
        "exec deployment/web -- timeout 5 wget -qO- http://web"))


def deploy():
    subprocess.run([TOP / "tools/sample_images.py", "."], check=True)
    subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet", "oci:httpd:1",
                    "docker-archive:app.tar:" + APP], check=True)
    podman("load", "--quiet", "--input=app.tar")
    documented("cp")
    documented("exec reckon reckon image import")
    kubectl("create deployment web --image=" + APP)
    kubectl("expose deployment web --port=80")
    wait_for_the_service()
    expect("created" in podman("exec", "reckon", "reckon", "history", "deployment/web"), "history")


def another_container_needs_credentials():
    address, host = podman("inspect", "--type=container", "reckon", "--format",
                           "{{.NetworkSettings.IPAddress}} {{.NetworkSettings.Gateway}}").split()
    pod = kubectl("get pods -o jsonpath={.items[0].status.podIP}")

    def connects(target, port):
        return "yes" == podman(
            "run", "--rm", "--cap-add=NET_ADMIN", APP, "sh", "-ec",
            "ip route add %s via %s; if nc -w 3 %s %d -e true; then echo yes; fi"
            % (pod, address, target, port))

    expect(connects(address, API_PORT), "the containers share a network")
    expect(not connects(host, API_PORT) and not connects(host, UI_PORT), "only on loopback")
    expect(ui_status(address, "") == 401, "the UI needs its token")
    expect(not connects(pod, 80), "pods are unreachable")
    podman("exec", "reckon", "nft", "delete", "table", "inet", "reckon-container")
    expect(connects(pod, 80), "it is the entrypoint's rule that protects the pods")


def check():
    documented("run")
    expect(ui_status("127.0.0.1", ui_token(1)) == 200, "the UI reads the cluster")
    pathlib.Path("kubeconfig").write_text(documented("exec reckon reckon kubeconfig"), "utf-8")
    deploy()
    another_container_needs_credentials()
    for start, (stop, code) in enumerate([("stop --time=120", "0"), ("kill", "137")], 2):
        podman(*stop.split(), "reckon")
        expect(podman("wait", "reckon") == code, "the exit code after " + stop)
        documented("start")
        expect(ui_status("127.0.0.1", ui_token(start)) == 200, "the UI works after " + stop)
        wait_for_the_service()


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    sys.argv[2] = os.path.abspath(sys.argv[2])
    if "RECKON_INSIDE" not in os.environ:
        build()
    machine.enter()
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        # Podman's default limits can exceed what this process may set.
        pathlib.Path("containers.conf").write_text(
            '[containers]\ndefault_ulimits = ["nofile=16384", "nproc=16384"]\n', "utf-8")
        os.environ["CONTAINERS_CONF"] = work + "/containers.conf"
        try:
            check()
        finally:
            print(documented("logs"))
            documented("rm")


if __name__ == "__main__":
    main()
