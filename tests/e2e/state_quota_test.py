#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A Deployment of 1,000,000 replicas with a large template stops at --max-state-size, is reported,
survives a restart, and can be deleted. Pending RollbackDeadlines can still end.

    state_quota_test.py RECKON
"""

import base64
import json
import os
import subprocess
import sys
import tempfile

from tests.e2e.server_group import Group, enter, expect, wait_for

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


def apply_with_deadline(group, name, value):
    """The deadline's name, or the status code of a refusal. It is due when the Pod `name` fails."""
    items = [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name},
              "data": {"a": value}},
             {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
              "spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a"}]}}]
    code, text = group.ask(1, "POST", "/record/apply", {
        "items": items, "force": True, "healthyWithinSeconds": 3600})
    return json.loads(text)["deadline"]["metadata"]["name"] if code == 200 else code


def begin_deadlines(group):
    """Create two deadlines: one to confirm, and one whose rollback grows a ConfigMap by too much to
    count as a small update."""
    expect(group.create(1, "regrown", 20000)[0] == 201, "the ConfigMap is created")
    return [apply_with_deadline(group, name, "new") for name in ("kept", "regrown")]


def expect_deadlines_end(group, kept, regrown):
    expect(apply_with_deadline(group, "kept", "") == 507, "a new deadline is refused")
    code, text = group.ask(2, "POST", "/record/confirm", {"name": kept})
    expect(code == 200, text)
    pod = "/api/v1/namespaces/default/pods/regrown"
    wait_for("the pod has failed", lambda: group.ask(1, "PUT", pod + "/status", {
        **json.loads(group.ask(1, "GET", pod)[1]), "status": {"phase": "Failed"}})[0] == 200)
    wait_for("the rollback runs", lambda: "RolledBack" in group.kubectl(
        1, "get", "rollbackdeadline", regrown))
    expect(len(group.ask(1, "GET", "/api/v1/namespaces/default/configmaps/regrown")[1]) > 20000,
           "the ConfigMap is restored")


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-quota-") as folder, Group(
            sys.argv[1], folder, "--max-state-size", str(QUOTA_MIB)) as group:
        group.begin(2)
        deadlines = begin_deadlines(group)
        flood(group)
        expect_refusals(group)
        expect_replica_failure(group)
        expect_node_request(group)
        expect_deadlines_end(group, *deadlines)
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
