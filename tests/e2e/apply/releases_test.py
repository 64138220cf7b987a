#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""`reckon apply` as a deployment step: pruning, custom resources' health, and kubectl's inputs.

    releases_test.py RECKON [CASE...]
"""

import functools
import http.server
import json
import os
import pathlib
import threading

from tests.e2e.apply.apply_cluster import binding, config_map, deployment, has, main, manifest, role
from tests.e2e.custom.crd_cluster import definition, expect, path, resource, wait_for

os.environ["KUBECTL_APPLYSET"] = "true"


def pruning(name):
    return "--prune", "--applyset", name


def service(name):
    return manifest("v1", "Service", name,
                    spec={"type": "NodePort", "ports": [{"port": 80, "nodePort": 30080}]})


def kubectl_and_reckon_prune_each_others_objects(cluster):
    flags = (*pruning("shop"), "-n", "default")
    cluster.apply([config_map("foreign")])
    cluster.k("apply", "--server-side", *flags, "-f", cluster.file(
        config_map("kept"), config_map("old"), service("old"), deployment("old", "app:1")))
    release = [config_map("kept"), service("new"), role("new", "get", "pods")]
    has(cluster.apply(release, *flags, "--dry-run"), "delete    configmap/old", "1 pod deleted",
        "2 created, 1 changed, 3 pruned, 1 unchanged")
    cluster.apply([*release, config_map("Bad")], *flags, code=1)
    cluster.apply(release, *flags, "-f", "absent.yaml", code=1)
    has(cluster.apply([], *flags, code=1), "no objects")
    expect(cluster.data_of("old") == {}, "dry runs and errors prune nothing")

    revision = json.loads(cluster.apply(release, *flags, "--json"))["revision"]
    for moment, names in (revision - 1, ["kubernetes", "old"]), (revision, ["kubernetes", "new"]):
        found = cluster.call("GET", "/at/%d/api/v1/namespaces/default/services" % moment)["items"]
        expect([one["metadata"]["name"] for one in found] == names, found)
    expect([cluster.data_of(name) for name in ("kept", "foreign", "old")] == [{}, {}, None], "old")
    events = map(json.loads, cluster.run(1, "log", "export", "--format", "audit").stdout.split(
        "\n")[:-1])
    expect(any(one["verb"] == "delete" and one["objectRef"]["resource"] == "configmaps"
               for one in events), "the deletion is audited")
    has(cluster.apply(release, *flags), "Nothing to do")

    flags = (*pruning("configmaps/second"), "-n", "default")
    cluster.apply([config_map("a"), role("b", "get", "pods")], *flags)
    has(cluster.k("apply", "--server-side", *flags, "-f", cluster.file(config_map("a"))),
        "role.rbac.authorization.k8s.io/b pruned")


def dangerous_pruning_is_refused(cluster):
    flags, base = pruning("wide"), [config_map("base")]
    space, inside = manifest("v1", "Namespace", "far"), config_map("inside", "far")
    crd, gadget, kept = definition("Gadget"), resource("Gadget", "one"), config_map("precious")
    kept["metadata"]["annotations"] = {"helm.sh/resource-policy": "keep"}
    cluster.apply([space, inside, crd, gadget, kept], *flags)
    has(cluster.apply([inside], *flags, code=1), "namespace/far: other objects of the ApplySet")
    has(cluster.apply([gadget], *flags, code=1), "gadgets.example.com: other objects")
    has(cluster.apply(base, *flags, "--confirm-within", "5m", code=1),
        "namespace/far: could not be rolled back")
    has(cluster.apply(base, *flags), "delete    namespace/far", "4 pruned",
        "precious is not pruned")
    has(cluster.apply([config_map("c")], *pruning("configmap/base"), code=1), "the parent exists")
    has(cluster.apply(base, *pruning("pod/a"), code=1), "expected [TYPE/]NAME")
    cluster.apply(base, "--prune", code=2)

    size = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    cluster.apply([manifest("v1", "PersistentVolume", "disk", spec={
        **size, "capacity": {"storage": "1Gi"}, "persistentVolumeReclaimPolicy": "Delete",
        "csi": {"driver": "example.com", "volumeHandle": "disk"}})])
    cluster.apply([*base, manifest("v1", "PersistentVolumeClaim", "data", spec={
        **size, "resources": {"requests": {"storage": "1Gi"}}})], *flags)
    cluster.watch("/api/v1/persistentvolumeclaims", lambda one: one["status"]["phase"] == "Bound")
    has(cluster.apply(base, *flags, code=1), "data", "--delete-data")
    has(cluster.apply(base, *flags, "--delete-data"), "DESTROY", "1 pruned")


def pruning_needs_the_users_permissions(cluster):
    flags = (*pruning("configmap/anns"), *cluster.login("ann"))
    cluster.apply([config_map("private")], *flags[:3])
    for verbs, missing in ("get", "cannot list"), ("get list", "cannot delete"):
        cluster.apply([role("ann", "create patch " + verbs, "configmaps"),
                       binding("ann", "ann", "ann")])
        output = cluster.apply([config_map("own")], *flags, code=1)
        has(output, missing)
        expect(("private" in output) == ("list" in verbs), output)


def a_stalled_custom_resource_brings_back_pruned_objects(cluster):
    crd, flags = definition("Widget"), pruning("widgets")
    crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["status"][
        "x-kubernetes-preserve-unknown-fields"] = True
    release = [crd, resource("Widget", "main", color="green"), resource("Widget", "spare"),
               deployment("spare", "app:1"), role("spare", "get", "pods"),
               binding("spare", "spare", "bob"),
               manifest("v1", "Secret", "spare", data={"a": "Yg=="}),
               manifest("v1", "Service", "spare", spec={"ports": [{"port": 80}]})]
    cluster.apply(release, *flags)
    status = path("Widget", "main") + "/status"
    cluster.edit(status, lambda one: one.update(status={"observedGeneration": 1}))
    process = cluster.start_apply([crd, resource("Widget", "main", color="red")], *flags,
                                  "--rollback-on-failure")
    wait_for("it is applied",
             lambda: process.poll() is not None or not cluster.exists(path("Widget", "spare")))
    cluster.edit(status, lambda one: one.update(status={"observedGeneration": 2, "conditions": [
        {"type": "Stalled", "status": "True", "reason": "NoPaint"}]}))
    has(process.communicate()[0], "6 pruned",
        "apply: rolled back: widget/main -n default failed (Stalled=True, NoPaint)")
    expect(cluster.call("GET", status)["spec"] == {"color": "green"}, "the change is reverted")
    changes = json.loads(cluster.apply(release, *flags, "--json"))["changes"]
    expect(all(one["name"] == "main" for one in changes), changes)


def inputs_give_the_same_objects_as_with_kubectl(cluster):
    def one(name):
        return json.dumps(config_map(name, text='}{ \\" \U0001F600'), indent=1)

    head = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n"
    listed = '{"apiVersion": "v1", "kind": "%s", "items": %s}'
    folder = pathlib.Path(cluster.folder, "inputs")
    folder.mkdir()
    for name, text in {
        "stream.json": "\n " + one("s1") + one("s2") + "\r\n" + one("s3"),
        "typed.json": listed % ("ConfigMapList", '[{"metadata": {"name": "typed"}}]'),
        "empty.json": listed % ("List", "[]") + listed % ("List", "[%s]" % one("listed")),
        "twice.yaml": head % "twice" + "data: {a: x}\ndata: {b: x, b: z}\n",
        "quote.yaml": "---\n" + head % "quote" + 'data: {a: "it\\\'s"}\n',
        "url": head % "url",
    }.items():
        (folder / name).write_text(text, "utf-8")
    (folder / "wide.json").write_text(one("w1") + one("w2"), "utf-16")
    cluster.apply([manifest("v1", "Namespace", name) for name in ("ours", "theirs")])
    with http.server.HTTPServer(("127.0.0.1", 0), functools.partial(
            http.server.SimpleHTTPRequestHandler, directory=folder)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = "http://127.0.0.1:%d/url" % server.server_port
        flags = ("apply", "-f", str(folder / "*.*"), "-f", url, "-n")
        cluster.k(*flags, "theirs")
        has(cluster.cli(*flags, "ours"), "10 created", "twice.yaml: line 5: duplicate key data.b")
        has(cluster.cli("apply", "-f", url + "-absent", code=1), "HTTP status 404")
        server.shutdown()
    for name in "s1 s2 s3 typed listed twice quote url w1 w2".split():
        expect(cluster.data_of(name, "ours") == cluster.data_of(name, "theirs") is not None, name)


if __name__ == "__main__":
    main(1, [kubectl_and_reckon_prune_each_others_objects, dangerous_pruning_is_refused,
             pruning_needs_the_users_permissions,
             a_stalled_custom_resource_brings_back_pruned_objects,
             inputs_give_the_same_objects_as_with_kubectl])
