#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""With certificates that expire after two minutes, the server, node and kubeconfig renew theirs in
time, without disturbing watches or containers. Then the cluster's CA is rotated.

    renewal_test.py RECKON

One server, one node and real containers, in a network namespace of its own. Needs root and kubectl;
exits 77 (ctest: skipped) without.
"""

import json
import os
import ssl
import subprocess
import sys
import tempfile
import time

from tests.e2e import machine

PORT = 5000  # The registry's port in the test's network namespace.
IMAGE = "127.0.0.1:%d/httpd:1" % PORT
MINUTES = 2
FILES = ["server1/pki/server.crt", "server1/pki/admin.crt", "node1/pki/node.crt"]


def end_of(path):
    """Return a certificate's expiry as a Unix time."""
    told = ssl._ssl._test_decode_cert(path)  # pylint: disable=protected-access
    return ssl.cert_time_to_seconds(told["notAfter"])


def is_past(here, moment):
    """Wait on an idle watch for five seconds, then return whether `moment` has passed."""
    subprocess.run(here.command(["get", "pods", "--watch-only", "--request-timeout=5s"]),
                   capture_output=True, check=False, timeout=machine.TIMEOUT_S)
    return time.time() > moment


def container(here):
    status = here.get("pod", "p")["status"]["containerStatuses"][0]
    return status["containerID"], status["restartCount"]


def outlives_its_certificates(here):
    here.k("run", "p", "--image", IMAGE, expect="created")
    here.k("wait", "--for=condition=Ready", "pod/p", "--timeout=%ds" % machine.TIMEOUT_S)
    before = container(here)
    agent = here.agent(1)
    with subprocess.Popen(here.command(["get", "pods", "--watch", "--output=name"]), text=True,
                          stdout=subprocess.PIPE) as watch:
        watch.stdout.readline()
        files = [os.path.join(here.data, name) for name in FILES]
        last = max(map(end_of, files))
        for line in here.up.stdout:
            print(line, end="", flush=True)
            if "kubeconfig with the new certificate" in line:
                break
        here.until(lambda: is_past(here, last), "the first certificates have ended")
        if min(map(end_of, files)) <= last:
            raise SystemExit("not all are renewed")
        here.k("get", "nodes", expect=r" Ready ")
        here.k("exec", "p", "--", "/bin/busybox", "echo", "still here", expect="still here")
        here.k("label", "pod", "p", "a=b", expect="labeled")
        if watch.stdout.readline() != "pod/p\n":
            raise SystemExit("the watch has ended")
        watch.kill()
    if container(here) != before or here.agent(1) != agent:
        raise SystemExit("something was started again: %s, then %s" % (before, container(here)))
    here.k("get", "csr", expect=r"system:node:node1 .*Approved,Issued")


def step(here):
    """Return the output of `reckon ca rotate`, or nothing if a member is not ready yet."""
    done = subprocess.run([here.reckon, "ca", "rotate", "--force", "--data", here.server(1)],
                          text=True, capture_output=True, check=False, timeout=machine.TIMEOUT_S)
    print("$ reckon ca rotate\n%s%s" % (done.stdout, done.stderr), flush=True)
    return done.stdout if done.returncode == 0 else ""


def gets_another_authority(here):
    """The server, node, pods and kubeconfig adopt the new CA. Service account tokens stay valid."""
    before = container(here)
    token = here.k("create", "token", "default", tells=False).strip()
    for told in ["trusted in addition", "now the signing CA", "no longer trusted"]:
        here.until(lambda: not json.loads(subprocess.check_output(
            [here.reckon, "ca", "status", "--json", "--data", here.server(1)]))["notReady"],
            "the node follows")
        here.until(lambda told=told: told in step(here), "the authority is %s" % told)
    here.until(lambda: subprocess.run(here.command(["get", "nodes"]), capture_output=True,
                                      check=False).returncode == 0, "the kubeconfig follows")
    here.k("config", "get-clusters", expect=r"NAME\s+reckon\s*$")
    here.k("exec", "p", "--", "/bin/busybox", "echo", "still here", expect="still here")
    done = subprocess.run([here.kubectl, "--kubeconfig=/dev/null", "--insecure-skip-tls-verify",
                           "--server=https://" + here.api(1), "--token=" + token, "get", "secrets"],
                          capture_output=True, text=True, check=False, timeout=machine.TIMEOUT_S)
    if "system:serviceaccount:default:default" not in done.stderr:
        raise SystemExit("the token is not good any more: %s" % done.stderr)
    if container(here) != before:
        raise SystemExit("the container was started again")


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("kubectl is not installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-renewal-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=1, registry=PORT,
                            flags=["--certificate-ttl-minutes", str(MINUTES)]) as here:
        here.kubectl = kubectls[-1]
        outlives_its_certificates(here)
        gets_another_authority(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
