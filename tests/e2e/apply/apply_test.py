#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""`reckon apply`: one entry, the checks of an ordinary server-side apply, dry runs and limits.

    apply_test.py RECKON [CASE...]
"""

import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib

from tests.e2e.apply.apply_cluster import binding, config_map, deployment, has, main, manifest, role
from tests.e2e.custom.crd_cluster import definition, expect, resource, wait_for
from tests.e2e.policies.policy_cluster import rule, validating
from tests.e2e.webhooks.webhook_server import add_label, allow, deny


def revision_of(cluster, path):
    return cluster.call("GET", path)["metadata"]["resourceVersion"]


def a_release_is_one_entry(cluster):
    password = "correct-horse-battery-staple"
    release = [
        resource("Widget", "first", color="red"),
        manifest("v1", "Pod", "job", spec={"serviceAccountName": "robot",
                                           "containers": [{"name": "app", "image": "app"}]}),
        *(manifest("v1", "Service", name, spec={"type": "NodePort", "ports": [{"port": 80}]})
          for name in ("a", "b")),
        manifest("v1", "Secret", "db", stringData={"password": password}),
        manifest("v1", "ServiceAccount", "robot"),
        manifest("v1", "ResourceQuota", "few", spec={"hard": {"services": "2"}}),
        definition("Widget"), manifest("v1", "Namespace", "shop", labels={"team": "a"})]
    answer = json.loads(cluster.apply(release, "-n", "shop", "--json"))
    expect([one["action"] for one in answer["changes"]] == ["create"] * 9, answer)
    shop = "/api/v1/namespaces/shop/"
    expect(cluster.call("GET", shop + "resourcequotas/few")["status"]["used"] == {"services": "2"},
           "the quota counts the Services")
    stored = cluster.call("GET", shop + "secrets/db")["data"]["password"]
    expect(base64.b64decode(stored).decode() == password, stored)
    for file in pathlib.Path(cluster.data(1)).rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # Temporary files can disappear.
            content = file.read_bytes() if file.is_file() and file.stat().st_size < 1 << 28 else b""
            expect(stored.encode() not in content and password.encode() not in content, file)

    events = [json.loads(line) for line in cluster.run(
        1, "log", "export", "--format", "audit").stdout.splitlines()]
    own = [one for one in events if one["annotations"].get("reckon.dev/part-of") == "/record/apply"]
    patched = sorted(one["objectRef"]["resource"] for one in own if one["verb"] == "patch")
    expect(patched == ["customresourcedefinitions", "namespaces", "pods", "resourcequotas",
                       "secrets", "serviceaccounts", "services", "services", "widgets"], patched)
    before = "/at/%d" % (answer["revision"] - 1)
    expect(not cluster.exists(before + "/api/v1/namespaces/shop"), "nothing before the entry")
    for path in (shop + "pods/job", "/apis/example.com/v1/namespaces/shop/widgets/first"):
        expect(cluster.exists("/at/%d%s" % (answer["revision"], path)), path + " is in the entry")

    # kubectl shares field ownership: it sees no change or conflict, and can remove a field.
    written = revision_of(cluster, shop + "services/a")
    has(cluster.apply(release, "-n", "shop"), "0 created, 0 changed, 9 unchanged. Nothing to do.")
    cluster.k("apply", "--server-side", "-n", "shop", "-f", cluster.file(*release))
    expect(revision_of(cluster, shop + "services/a") == written, "kubectl changes nothing")
    cluster.k("apply", "--server-side", "-n", "shop", "-f",
              cluster.file(resource("Widget", "first", note="plain")))
    spec = cluster.call("GET", "/apis/example.com/v1/namespaces/shop/widgets/first")["spec"]
    expect(spec == {"color": "blue", "note": "plain"}, spec)


def all_errors_are_reported_and_nothing_changes(cluster):
    cluster.k("apply", "--server-side", "--field-manager=other", "-f",
              cluster.file(config_map("owned", key="theirs")))
    release = [config_map("fine", key="1"), config_map("owned", key="mine"),
               deployment("negative", "app", replicas=-1), deployment("typo", "app", imagge="x"),
               config_map("lost", "nowhere"), resource("Unknown", "thing"), config_map("fine"),
               config_map("a/b"), manifest("v1", "Binding", "review"),
               manifest("v1", "Namespace", "small"),
               manifest("v1", "ResourceQuota", "one", "small", spec={"hard": {"secrets": "1"}}),
               manifest("v1", "Secret", "s1", "small"), manifest("v1", "Secret", "s2", "small")]
    for flags in ([], ["--data", cluster.data(1)]):
        has(cluster.apply(release, *flags, code=1), "nothing was changed: 9 of 13 documents",
            'configmap/owned -n default: Apply failed with 1 conflict: conflict with "other"',
            "spec.replicas: Invalid value: -1", "imagge: field not declared",
            'namespaces "nowhere" not found', 'no kind "Unknown"', "has the same object",
            "name or namespace is invalid", "secret/s2 -n small", "exceeded quota: one")
    expect(cluster.data_of("fine") is None and not cluster.exists("/api/v1/namespaces/small"),
           "nothing was written")
    has(cluster.apply([config_map("elsewhere", "default")], "-n", "shop", code=1),
        'does not match the requested "shop"')
    has(cluster.apply(release[1:2], "--force-conflicts"), "data.key: theirs → mine")
    cluster.call("POST", "/record/apply", {"items": release[:1], "dry_run": True}, code=400)
    cluster.call("POST", "/record/apply?dryRun=All", {"items": release[:1]}, code=400)


def each_document_is_authorized(cluster):
    cluster.apply([role("editor", "create patch get", "configmaps", "roles", "rolebindings"),
                   binding("editor", "editor", "ann")])
    ann = cluster.login("ann")
    has(cluster.apply([config_map("mine"), manifest("v1", "Secret", "no"),
                       config_map("foreign", "kube-system"), role("more", "get", "secrets"),
                       binding("boss", "cluster-admin", "ann", kind="ClusterRole")], *ann, code=1),
        "4 of 5 documents", 'cannot patch resource "secrets"', 'in the namespace "kube-system"',
        'role/more -n default: roles.rbac.authorization.k8s.io "more" is forbidden',
        'rolebinding/boss -n default: rolebindings.rbac.authorization.k8s.io "boss" is forbidden')
    wait_for("the denial is in the audit log",
             lambda: "secrets" in cluster.run(1, "log", "show", "--user", "ann").stdout)
    code, answer, _ = cluster.send("POST", "/record/apply", {"items": []}, user="system:anonymous")
    expect(code == 403, answer)
    cluster.apply([binding("less", "less", "bob"), role("less", "get", "configmaps")], *ann)

    # Even with `escalate`, a binding is checked against the role's new rules, not its old ones.
    cluster.grant("ann", ["escalate"], "rbac.authorization.k8s.io", "roles")
    has(cluster.apply([binding("self", "less", "ann"), role("less", "get", "secrets")], *ann,
                      code=1), "1 of 2 documents", "rolebinding/self", "not currently held")


def each_document_is_admitted(cluster):
    def judge(request):
        name = request["object"]["metadata"]["name"]
        return deny("not this one") if name == "denied" else allow(
            warnings=['"%s" dryRun=%s' % (name, request["dryRun"])], auditAnnotations={"saw": name})

    maps = [config_map("hook-%d" % number) for number in range(3)]
    with cluster.webhook("mutating", "label", lambda request: add_label(request, "seen"),
                         rule("configmaps")), \
            cluster.webhook("validating", "judge", judge, rule("configmaps")), \
            cluster.rules(*validating("names", [rule("configmaps")],
                                      "object.metadata.name != 'banned'")):
        has(cluster.apply([*maps, config_map("denied"), config_map("banned")], code=1),
            "2 of 5 documents", "not this one", "ValidatingAdmissionPolicy 'names'")
        has(cluster.apply(maps, "--dry-run"), 'configmap/hook-1 -n default: "hook-1" dryRun=True')
        expect(cluster.data_of("hook-1") is None, "a dry run writes nothing")
        has(cluster.apply(maps), '"hook-2" dryRun=False', "3 created")
    made = cluster.call("GET", "/api/v1/namespaces/default/configmaps/hook-2")
    expect(made["metadata"]["labels"] == {"seen": "yes"}, made)
    has(cluster.cli("blame", "configmap/hook-2"), "label.example.com")
    has(cluster.run(1, "log", "export", "--format", "audit").stdout,
        '"judge.example.com/saw (configmap/hook-2 -n default)":"hook-2"')


def a_dry_run_shows_the_diff_and_the_consequences(cluster):
    cluster.apply([manifest("v1", "Namespace", "dry"), deployment("web", "web:1", 2),
                   manifest("v1", "Secret", "key", stringData={"key": "old-value"})], "-n", "dry")
    cluster.watch("/apis/apps/v1/namespaces/dry/deployments",
                  lambda one: one["status"].get("replicas") == 2)
    room = {"cpu": "4", "memory": "8Gi", "pods": "110"}
    node = cluster.call("POST", "/api/v1/nodes", manifest("v1", "Node", "n1", status={
        "allocatable": room, "capacity": room, "conditions": [{"type": "Ready", "status": "True"}]
    }))
    expect(node["status"]["allocatable"] == room, node)
    cluster.watch("/api/v1/nodes", lambda one: not one["spec"].get("taints"))
    shown = cluster.apply([
        deployment("web", "web:2", 2, "dry", args=["--fast"]),
        manifest("v1", "Secret", "key", "dry", stringData={"key": "a-new-value"}),
        deployment("large", "app", 3, "dry", resources={"requests": {"cpu": "3"}}),
        manifest("v1", "Namespace", "tight"), deployment("many", "app", 3, "tight"),
        manifest("v1", "ResourceQuota", "two", "tight", spec={"hard": {"pods": "2"}})], "--dry-run")
    has(" ".join(shown.split()), "containers[app].image: web:1 → web:2", "containers[app].args",
        "restart deployment/web -n dry 2 pods restarted",
        "PENDING deployment/large -n dry 2 pods would not fit", "Insufficient cpu",
        "REFUSED deployment/many -n tight", "exceeded quota: two", "nothing was changed")
    expect("value" not in shown, "no values of Secrets")
    expect(not cluster.exists("/api/v1/namespaces/tight"), "a dry run writes nothing")
    cluster.call("DELETE", "/api/v1/nodes/n1")


def concurrent_applies_do_not_mix(cluster):
    def release(number):
        items = [config_map("part-%d" % part, version=str(number)) for part in range(20)]
        return cluster.ask(1, "POST", "/record/apply", {"items": items})

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        answers = list(pool.map(release, range(8)))
    expect({code for code, _ in answers} - {409} == {200}, answers)
    for answer in (json.loads(text) for code, text in answers if code == 200):
        items = cluster.call("GET", "/at/%d/api/v1/namespaces/default/configmaps" %
                             answer["revision"])["items"]
        versions = [one["data"]["version"] for one in items if "version" in one.get("data", {})]
        expect(len(versions) == 20 and len(set(versions)) == 1, versions)


def files_directories_and_kustomizations(cluster):
    folder = pathlib.Path(cluster.folder, "files")
    (folder / "below").mkdir(parents=True)
    text = "# Settings\n---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: %s\n" \
           "data:\n  text: |\n    café\n---\n"
    (folder / "bom.yaml").write_text((text % "bom").replace("\n", "\r\n"), "utf-8-sig")
    (folder / "wide.yml").write_text(text % "wide", "utf-16")
    (folder / "below" / "deep.yaml").write_text(text % "deep", "utf-8")
    (folder / "list.json").write_text(json.dumps(
        {"apiVersion": "v1", "kind": "List", "items": [config_map("emoji", text="\U0001F600")]}))
    (folder / "README.md").write_text("Not a manifest.")
    has(cluster.cli("apply", "-f", str(folder)), "3 created")
    has(cluster.cli("apply", "-R", "-f", str(folder)), "1 created, 0 changed, 3 unchanged")
    for name in ("bom", "wide", "deep"):
        expect(cluster.data_of(name) == {"text": "café\n"}, cluster.data_of(name))
    expect(cluster.data_of("emoji") == {"text": "\U0001F600"}, cluster.data_of("emoji"))

    (folder / "below/kustomization.yaml").write_text("namePrefix: my-\nresources: [deep.yaml]\n")
    has(cluster.cli("apply", "-k", str(folder / "below")), "configmap/my-deep")

    (folder / "broken.yaml").write_text("kind: [\n")
    has(cluster.cli("apply", "-f", str(folder), "-f", "absent.yaml", "-f", cluster.file(
        config_map("unwritten"), config_map("Bad")), code=1),
        "broken.yaml: line 2", "absent.yaml: No such file", "configmap/Bad")
    has(cluster.cli("apply", "-f", str(folder), "-f", cluster.file(config_map("unwritten")),
                    code=1), "nothing was changed")
    expect(cluster.data_of("unwritten") is None, "a file that cannot be read stops all")


def objects_of_client_side_apply_are_migrated(cluster):
    def release(**data):
        pod = {"restartPolicy": "Never", "containers": [{"name": "app", "image": "app"}]}
        return [config_map("app", **data), manifest("v1", "Secret", "app", stringData=data),
                deployment("app", data["a"], env=[{"name": key} for key in data]),
                manifest("v1", "Service", "app", spec={"type": "NodePort", "ports": [{"port": 1}]}),
                manifest("batch/v1", "Job", "app", spec={"template": {"spec": pod}}),
                manifest("v1", "PersistentVolumeClaim", "app", spec={
                    "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}})]

    def contents(kinds):
        found = json.loads(cluster.k("get", kinds, "app", "-n", "moved", "-o", "json"))
        return [one.get("data") or one["spec"] for one in found["items"]]

    def check(**data):
        plain, secret, spec = contents("configmap,secret,deployment")
        container = spec["template"]["spec"]["containers"][0]
        expect(plain == data and set(secret) >= set(data), (plain, secret))
        expect(container["image"] == data["a"] and len(container["env"]) == len(data), container)

    cluster.k("create", "namespace", "moved")
    cluster.k("apply", "-n", "moved", "-f", cluster.file(*release(a="1", b="1")))
    untouched = contents("service,job,pvc")
    cluster.apply(release(a="2"), "-n", "moved")
    check(a="2")
    expect(contents("service,job,pvc") == untouched, "defaults and allocated values stay")
    has(cluster.apply(release(a="2"), "-n", "moved"), "6 unchanged")
    cluster.apply(release(a="3", c="1"), "-n", "moved")
    cluster.k("apply", "-n", "moved", "-f", cluster.file(*release(a="4", d="1")))
    check(a="4", d="1")
    cluster.k("apply", "--server-side", "-n", "moved", "-f", cluster.file(*release(a="5")))
    check(a="5")


def limits_are_named(cluster):
    large = [config_map("large-%d" % number, text="compressible " * 40000) for number in range(9)]
    has(cluster.apply(large, "--data", cluster.data(1)), "9 created")
    has(cluster.cli("history", "configmap/large-0"), "reckon apply")
    has(cluster.apply(large), "9 unchanged")
    noise = [config_map("noise-%d" % number, text=os.urandom(400000).hex()) for number in range(9)]
    has(cluster.apply(noise, code=1), "3 MiB after compression")
    many = [config_map("many-%d" % number) for number in range(10001)]
    has(cluster.apply(many, code=1), "at most 10000 documents")
    has(cluster.call("POST", "/record/apply", {"items": many}, code=413)["message"], "10000")


if __name__ == "__main__":
    main(1, [a_release_is_one_entry, all_errors_are_reported_and_nothing_changes,
             each_document_is_authorized, each_document_is_admitted,
             a_dry_run_shows_the_diff_and_the_consequences, concurrent_applies_do_not_mix,
             files_directories_and_kustomizations, objects_of_client_side_apply_are_migrated,
             limits_are_named])
