# SPDX-License-Identifier: Apache-2.0
"""Cases of copy_test.py that send every request to a served copy, and to a mirror."""

import contextlib
import csv
import json
import pathlib
import re
import subprocess

from tests.e2e.backup_history_test import wait_until_shipped
from tests.e2e.retention import file_search
from tests.e2e.server_group import expect, wait_for
from tests.history import specification
from tests.support import daemon, https

CORE = "/api/v1/namespaces/default/"
WEB = "namespace=default&type=deployment&name=web"
DEPLOYMENT = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {
    "selector": {"matchLabels": {"app": "web"}}, "template": {
        "metadata": {"labels": {"app": "web"}},
        "spec": {"containers": [{"name": "web", "image": "web:1"}]}}}}
UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
           "Sec-WebSocket-Key": "A" * 22 + "==", "Sec-WebSocket-Protocol": "v4.channel.k8s.io"}
PASSWORD = "correct-horse-battery"


def history_requests(operations, before):
    """Each operation of the OpenAPI document, with each of the usual parameters."""
    objects = [{"resource": "namespaces", "name": "default"}]
    bodies = [{"to": before, "objects": objects, "dryRun": True},
              {"to": before, "objects": objects},
              {"items": [DEPLOYMENT], "namespace": "default", "dryRun": True}]
    for method, path in operations:
        path = re.sub(r"\{\w+\}", "1", path)
        if method == "POST":
            yield from ((method, path, body) for body in bodies)
        else:
            yield from ((method, path + query) for query in (
                "", "?" + WEB, f"?namespace=default&from={before}", "?workloads=health",
                "?verb=get&type=secrets"))


def resource_requests(client, before):
    groups = ["/apis/" + one["preferredVersion"]["groupVersion"]
              for one in client.get("/apis")["groups"] if "metrics" not in one["name"]]
    for group in "/api/v1", *groups:
        for one in client.get(group)["resources"]:
            if "list" in one["verbs"]:
                yield from (("GET", f"{at}{group}/{one['name']}") for at in ("", f"/at/{before}"))
    yield from (("GET", path) for path in ("/metrics", "/metrics/state", "/readyz", "/version"))


def expect_answers(client, operations):
    before = client.get("/record/history?all=true&" + WEB)["items"][-1]["who"]["revision"]
    for request in [*history_requests(operations, before), *resource_requests(client, before)]:
        code, content = client.fetch(*request)
        expect(code < 500 or b"no encryption key" in content, (request, code, content[:300]))
    expect(has_incident(client), "it lists the incident")


def has_incident(client):
    code, text = client.request("GET", "/record/incidents")
    return code == 200 and any("end" not in one for one in json.loads(text)["items"])


@contextlib.contextmanager
def mirroring(cluster):
    data, path = cluster.folder + "/mirror", pathlib.Path(cluster.folder, "mirror.kubeconfig")
    process = daemon.start([cluster.reckon, "mirror", "--data", data, "--kubeconfig",
                            cluster.folder + "/kubeconfig", "--api", "127.0.0.1:0"])
    try:
        path.write_bytes(subprocess.check_output([cluster.reckon, "kubeconfig", "--data", data]))
        config = https.Kubeconfig(path)
        with https.Client(config.address, config.context()) as client:
            wait_for("the mirror is in sync", lambda: client.fetch(
                "GET", "/api/v1/namespaces/default")[0] == 200 and "staleSince" not in client.get(
                    "/record/mirror"))
            yield client
    finally:
        process.terminate()
    expect(process.wait() == 0, "the mirror stops cleanly")


def every_route(cluster):
    """The copy ends during an incident: no node runs the Deployment's pod."""
    cluster.begin()
    with cluster.connect() as server, mirroring(cluster) as mirror:
        server.ask("POST", "/apis/apps/v1/namespaces/default/deployments", DEPLOYMENT)
        wait_for("there is an incident", lambda: has_incident(server) and has_incident(mirror))
        server.ask("POST", CORE + "configmaps", {"metadata": {"name": "later"}})
        operations = list(specification.observe(server).operations())
        expect(("GET", "/record/incidents") in operations, operations)
        expect_answers(mirror, operations)
    wait_until_shipped(cluster, 1)
    cluster.extend()
    with cluster.serving() as copy:
        expect_answers(copy, operations)
    report = cluster.command("audit", "activity", "--event", "session", "--since", "90d", "-o",
                             "csv", "--data", cluster.copy).stdout
    (row,) = csv.DictReader(report.splitlines())
    expect("Warning" in row.pop("OMITTED") and not any(row.values()), "a CSV keeps its warning")


def start_sessions(cluster):
    """They are recorded although no agent answers."""
    with cluster.connect() as server:
        server.ask("POST", "/api/v1/nodes", {"metadata": {"name": "n"}})
        server.ask("PATCH", "/api/v1/nodes/n/status", {"status": {
            "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": 10250}}}})
        wait_for("there is a pod", lambda: server.fetch("POST", CORE + "pods", {
            "metadata": {"name": "db"}, "spec": {
                "nodeName": "n", "containers": [{"name": "c", "image": "x"}]}})[0] == 201)
    for path in CORE + "pods/db/exec", "/api/v1/nodes/n/proxy/exec/default/db/c":
        with cluster.connect() as server:
            server.fetch("GET", f"{path}?command=mysql&command={PASSWORD}&stdout=true",
                         headers=UPGRADE)
    with cluster.connect() as server:
        server.fetch("GET", "/api/v1/nodes/n/proxy/containerLogs/default/db/c")
    wait_for("the request for logs is the pod's", lambda: re.search("log +pod/.*db", cluster.run(
        1, "audit", "activity", "--event", "session", "-n", "default").stdout))


def exec_arguments(cluster):
    """Only a key shows them, also after its rotation, and a redaction finds them."""
    def events(*words):
        return cluster.command("log", "export", "--format", "audit", *words).stdout

    sink = pathlib.Path(cluster.folder, "events")
    cluster.flags += "--audit-log-path", str(sink)
    cluster.begin()
    wait_for("there is a key", lambda: cluster.run(1, "encryption", "list").stdout.count("\n") > 1)
    start_sessions(cluster)
    cluster.run(1, "encryption", "rotate")
    wait_for("the sink has them", lambda: sink.read_text().count(PASSWORD) == 2)
    expect(events("--data", cluster.data(1)).count(PASSWORD) == 2, "so has an export")
    sessions = "audit", "activity", "--event", "session", "-o", "json"
    for access in ("--data", cluster.data(1)), ("--kubeconfig", cluster.folder + "/kubeconfig"):
        for way in '"', r" \(through node/n\)":
            cluster.command(*sessions, "-n", "default", *access, says="mysql " + PASSWORD + way)
    wait_until_shipped(cluster, 1)
    cluster.extend()
    offline = "--offline", "--data", cluster.copy
    for text in (events(*offline), cluster.command("log", "export", *offline).stdout,
                 cluster.command("log", "show", *offline).stdout,
                 cluster.command(*sessions, "--data", cluster.copy).stdout):
        expect("mysql" in text and PASSWORD not in text, text)
    for folder in cluster.copy, cluster.data(1):
        expect(not file_search.has_value(folder, PASSWORD), folder + " has it only encrypted")
    cluster.command("redact", "--value-stdin", "--yes", "--data", cluster.data(1), input=PASSWORD,
                    says="from 2 entries")
    expect(PASSWORD not in events("--data", cluster.data(1)), "they are erased")
