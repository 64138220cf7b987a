#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A Deployment of 1,000,000 replicas with a large template stops at --max-state-size, is reported,
survives a restart, and can be deleted.

    state_quota_test.py RECKON
"""

import base64
import os
import subprocess
import sys
import tempfile

from server_group import Group, enter, expect, wait_for

QUOTA_MIB = 8
ONE_ENTRY_MIB = 4


def flood(group):
    labels = {"app": "flood"}
    template = {"metadata": {"labels": labels, "annotations": {"a": os.urandom(100000).hex()}},
                "spec": {"containers": [{"name": "a", "image": "a"}]}}
    group.kubectl(1, "create", "namespace", "tenant")
    code, text = group.ask(1, "POST", "/apis/apps/v1/namespaces/tenant/deployments", {
        "metadata": {"name": "flood"},
        "spec": {"replicas": 1000000, "selector": {"matchLabels": labels}, "template": template}})
    expect(code == 201, text)


def expect_refusals(group):
    wait_for("the Event appears", lambda: "StateQuotaExceeded" in group.kubectl(2, "get", "events"))
    for number in (1, 2):
        wait_for("it is ready", lambda one=number: group.ask(one, "GET", "/readyz")[0] == 200)
        code, text = group.create(number, "new")
        expect(code == 507 and "--max-state-size" in text, text)
        expect("\nreckon_state_quota_exceeded 1\n" in group.ask(number, "GET", "/metrics")[1],
               "the metric is set")
        expect("quota" in group.run(number, "status").stderr, "status warns")
    size = group.status(1)["stateBytes"]
    expect(size < (QUOTA_MIB + ONE_ENTRY_MIB + 1) << 20, "%d bytes are near the quota" % size)


def expect_replica_failure(group):
    wait_for("the ReplicaSet reports the quota", lambda: "--max-state-size" in group.kubectl(
        1, "get", "replicasets", "-n", "tenant", "-o",
        "jsonpath={..conditions[?(@.type=='ReplicaFailure')].message}"))


def expect_node_request(group):
    request = subprocess.run(
        ["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
         "-keyout", group.folder + "/node.key", "-subj", "/O=system:nodes/CN=system:node:a"],
        check=True, capture_output=True).stdout
    code, text = group.ask(2, "POST", "/apis/certificates.k8s.io/v1/certificatesigningrequests", {
        "metadata": {"name": "a"},
        "spec": {"request": base64.b64encode(request).decode(),
                 "signerName": "kubernetes.io/kube-apiserver-client-kubelet",
                 "usages": ["digital signature", "client auth"]}})
    expect(code == 201, text)


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-quota-") as folder, Group(
            sys.argv[1], folder, "--max-state-size", str(QUOTA_MIB)) as group:
        group.begin(2)
        flood(group)
        expect_refusals(group)
        expect_replica_failure(group)
        expect_node_request(group)
        group.kill(1, 2)
        group.start(1)
        group.start(2)
        expect_refusals(group)
        group.kubectl(2, "scale", "-n", "tenant", "deployment/flood", "--replicas", "999999")
        group.kubectl(2, "delete", "namespace", "tenant")
        wait_for("writes resume", lambda: group.create(2, "new")[0] == 201)
        expect("\nreckon_state_quota_exceeded 0\n" in group.ask(2, "GET", "/metrics")[1],
               "the metric is cleared")
        group.run(1, "log", "verify", "--decisions")


if __name__ == "__main__":
    main()
