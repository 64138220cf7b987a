#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Pulls from a registry that requires authentication: which pods get an image, and which errors the
others get.

    pull_secrets_test.py RECKON

One server, one node and real containers, in a network namespace of its own. Needs root and a
kubectl; exits 77 (ctest: skipped) without.
"""

import contextlib
import json
import os
import pathlib
import signal
import sys
import tempfile

from tests.e2e import machine

PORT = 5000  # The registry's port in the test's network namespace.
HOST = "127.0.0.1:%d" % PORT


def create(here, name, namespace="default", secret=None, policy="Always"):
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": namespace},
           "spec": {"terminationGracePeriodSeconds": 0, "containers": [
               {"name": "c", "image": HOST + "/httpd:1", "imagePullPolicy": policy}]}}
    if secret is not None:
        pod["spec"]["imagePullSecrets"] = [{"name": secret}]
    path = os.path.join(here.folder, "manifest")
    with open(path, "w", encoding="utf-8") as file:
        file.write(json.dumps(pod))
    here.k("create", "-f", path)


def expect_ready(here, name, namespace="default"):
    here.k("wait", "-n", namespace, "--for=condition=Ready", "pod/" + name, machine.WAIT)


def expect_waiting(here, name, namespace, reason):
    def is_waiting():
        states = here.get("pod", name, "-n", namespace)["status"].get("containerStatuses", [])
        return any(state["state"].get("waiting", {}).get("reason") in reason for state in states)
    here.until(is_waiting, "%s waits with %s" % (name, reason))


def make_secret(here, password):
    here.k("create", "secret", "docker-registry", "reg", "--docker-server=" + HOST,
           "--docker-username=user", "--docker-password=" + password)


def pull_with_the_pods_secret(here):
    create(here, "private", secret="reg")
    expect_waiting(here, "private", "default", ["ErrImagePull", "ImagePullBackOff"])
    here.await_output("describe", "pod", "private", expect=(
        r"FailedToRetrieveImagePullSecret +\S+( \(x\d+ over \S+\))? +\S+ +"
        r"Unable to retrieve some image pull secrets "
        r"\(reg\); attempting to pull the image may not succeed\."))
    here.await_output("describe", "pod", "private", expect=(
        r"Failed to pull image .*without credentials: registry \S+ responded with 401"))
    make_secret(here, "hunter2")
    here.k("delete", "pod", "private")
    create(here, "private", secret="reg")
    expect_waiting(here, "private", "default", ["ErrImagePull", "ImagePullBackOff"])
    uid = here.get("pod", "private")["metadata"]["uid"]
    here.until(lambda: any(one["involvedObject"].get("uid") == uid and
                           "Failed to pull image" in one["message"] for one in here.get("events")),
               "an Event reports the failed pull")
    if "hunter2" in here.k("get", "events,pods", "-o", "yaml", tells=False):
        raise SystemExit("the password is told")
    here.k("delete", "secret", "reg")
    make_secret(here, "secret")
    expect_ready(here, "private")


def pull_with_the_accounts_secret(here):
    here.k("patch", "serviceaccount", "default", "-p", '{"imagePullSecrets":[{"name":"reg"}]}')
    create(here, "by-account")
    expect_ready(here, "by-account")


def keep_it_from_others(here):
    here.k("create", "namespace", "other")
    here.until(lambda: here.get("serviceaccounts", "-n", "other"), "the namespace has an account")
    create(here, "asks", "other", policy="IfNotPresent")
    create(here, "never-asks", "other", policy="Never")
    expect_waiting(here, "asks", "other", ["ErrImagePull", "ImagePullBackOff"])
    expect_waiting(here, "never-asks", "other", ["ErrImageNeverPull"])


def kill_child(parent, name):
    """Returns whether there was such a child."""
    for path in pathlib.Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):
            lines = path.read_text(errors="replace").splitlines()
            if "Name:\t" + name in lines and "PPid:\t%d" % parent in lines:
                os.kill(int(path.parent.name), signal.SIGKILL)
                return True
    return False


def repeat_a_killed_pull(here):
    agent = here.agent(1)
    here.registry.send_signal(signal.SIGSTOP)
    create(here, "killed")
    here.until(lambda: kill_child(agent, "reckon-pull"), "the agent has started a pull")
    here.registry.send_signal(signal.SIGCONT)
    here.await_output("describe", "pod", "killed", expect=r"Failed to pull image .*reckon-pull")
    expect_ready(here, "killed")
    for pod in here.get("pods"):
        assert pod["status"]["containerStatuses"][0]["restartCount"] == 0, pod


def run_on_without_the_registry(here):
    here.stop_registry()
    create(here, "present", policy="IfNotPresent")
    expect_ready(here, "present")


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-secrets-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=1, registry=PORT) as here:
        here.kubectl = kubectls[-1]
        here.expect_nodes()
        here.guard_registry()
        pull_with_the_pods_secret(here)
        pull_with_the_accounts_secret(here)
        repeat_a_killed_pull(here)
        keep_it_from_others(here)
        run_on_without_the_registry(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
