#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The settings of a node: where its images come from, and what its Node says.

    node_settings_test.py RECKON

The registry is the Distribution project's, with TLS from a private CA and a password. The credential
provider is a stand-in, because the clouds' plugins need their clouds.
"""

import os
import subprocess
import sys
import tempfile

E2E = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [E2E, os.path.join(E2E, "network")]

import machine  # noqa: E402
import routed_machine  # noqa: E402

ROUTER = routed_machine.ROUTER
REGISTRY = ROUTER + ":5000"

REGISTRIES = """
mirrors:
  docker.io:
    endpoint: ["https://%(router)s:1", "%(registry)s"]
    rewrite: {"^library/(.*)": "$1"}
configs:
  "%(registry)s":
    tls: {ca_file: %(folder)s/registry.crt}
"""
PASSWORD = "    auth: {username: user, password: secret}\n"
PROVIDERS = """
apiVersion: kubelet.config.k8s.io/v1
kind: CredentialProviderConfig
providers:
- name: plugin
  apiVersion: credentialprovider.kubelet.k8s.io/v1
  matchImages: ["%s"]
  defaultCacheDuration: 0s
""" % REGISTRY
PLUGIN = """#!/bin/sh
echo '{"kind": "CredentialProviderResponse", "apiVersion": "credentialprovider.kubelet.k8s.io/v1",
  "cacheKeyType": "Image", "auth": {"%s": {"username": "user", "password": "secret"}}}'
""" % REGISTRY


def secure_registry(here):
    routed_machine.run(
        "cd %s; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "
        "-subj /CN=registry -addext subjectAltName=IP:%s -keyout registry.key -out registry.crt "
        "2>/dev/null" % (here.folder, ROUTER))
    os.environ.update(REGISTRY_HTTP_TLS_CERTIFICATE=here.folder + "/registry.crt",
                      REGISTRY_HTTP_TLS_KEY=here.folder + "/registry.key")
    here.guard_registry()


def expect_event(here, reason, *texts):
    here.until(lambda: any(one["reason"] == reason and all(text in one["message"] for text in texts)
                           for one in here.get("events")), "there is an event " + reason)


def images_come_from_everywhere(here):
    folder = here.folder
    registries = REGISTRIES % {"router": ROUTER, "registry": REGISTRY, "folder": folder}
    flags = ["--private-registry", folder + "/registries.yaml", "--disable-default-registry-endpoint"]
    secure_registry(here)
    here.write(folder + "/registries.yaml", registries)
    here.restart_agents(*flags)
    here.start_pod("refused", 1, image="httpd:1")
    expect_event(here, "Failed", ROUTER + ":1", "without credentials", "401")
    here.k("delete", "pod", "refused")

    here.write(folder + "/registries.yaml", registries + PASSWORD)
    here.restart_agents(*flags)
    here.start_pod("mirrored", 1, image="httpd:1")
    assert here.await_pods()["mirrored"]["status"]["containerStatuses"][0]["imageID"].startswith(
        "docker.io/library/httpd@")

    os.mkdir(folder + "/archives")
    subprocess.run(["skopeo", "copy", "--quiet", "oci:%s/httpd:1" % folder,
                    "docker-archive:%s/archives/web.tar:offline.example/web:1" % folder], check=True)
    here.write(folder + "/archives/notes.txt", "This is no archive.")
    for name, text in (("registries.yaml", registries), ("providers.yaml", PROVIDERS),
                       ("plugin", PLUGIN)):
        here.write(os.path.join(folder, name), text)
    os.chmod(folder + "/plugin", 0o755)
    here.restart_agents(*flags, "--image-archives", folder + "/archives",
                        "--image-credential-provider-config", folder + "/providers.yaml",
                        "--image-credential-provider-bin-dir", folder)
    here.start_pod("provided", 1, image=REGISTRY + "/httpd:2")
    here.start_pod("imported", 1, image="offline.example/web:1", imagePullPolicy="Never")
    here.await_pods()
    expect_event(here, "FailedToImportImage", "notes.txt")


def main():
    machine.enter()
    if not machine.kubectls():
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-node-") as folder, \
            routed_machine.RoutedMachine(sys.argv[1], folder, nodes=1) as here:
        here.expect_nodes()
        images_come_from_everywhere(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
