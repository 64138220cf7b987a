#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Checks generated changes of charts and Applications, and then lets Helm and Argo CD make them.

    generated_releases_test.py RECKON [--long] [--seed N] [CASE ...]

The predicted deletions and refusals must equal the real ones, or the verdict must be uncertain.
Each change is checked on the cluster and on a default mirror, which cannot read Helm's manifest.
"""

import argparse
import base64
import collections
import json
import random
import sys

from tests.programs import harness
from tests.programs.harness import expect
from tests.releases import argo_cd
from tests.rollback import cluster as clusters
from tests.rollback.advice import User
from tests.rollback.advice_gitops import GIT
from tests.rollback.cluster import Key
from tests.rollback.pull_requests_test import CHART, manifest, write
from tests.support import selection
from tests.support.polling import wait_for

OPTIONS = "argocd.argoproj.io/sync-options"
KEEP = {"helm.sh/resource-policy": "keep"}
KINDS = "ConfigMap", "PersistentVolumeClaim", "Application"
TALLY = collections.Counter()


def config(name, annotations=None, value="1"):
    return manifest("ConfigMap", name, annotations, data={"value": value})


def existing(user, client=None):
    """Map the names of the objects that are not being deleted to their labels and annotations."""
    keys = [Key(kind, "argocd" if kind == "Application" else user.namespace.name, "")
            for kind in KINDS if kind in user.cluster.resources]
    return {one["metadata"]["name"]: [
        one["metadata"].get(field) for field in ("labels", "annotations", "ownerReferences")]
        for key in keys for one in user.cluster.find(key, client)["items"]
        if "deletionTimestamp" not in one["metadata"]}


def read_answer(answer):
    """The verdict, and "refused" or the names of the deleted objects."""
    if answer.get("refused"):
        return "refused", "refused"
    return answer["verdict"], sorted(
        {one["name"] for one in answer["changes"] + answer["consequences"]
         if one.get("action", one.get("effect")) in ("delete", "deleteData")
         and one["kind"] in map(str.lower, KINDS)})


def predict(user, objects, release):
    user.mark(user.create("ServiceAccount", "mark-%d" % user.cluster.revision(user.cluster.client)))
    wait_for("the mirror is current",
             lambda: existing(user) == existing(user, user.cluster.mirror), retry_on=())
    return {place: read_answer(client.ask("POST", "/record/apply", {
        "items": objects, "namespace": user.namespace.name, "release": release, "dryRun": True,
        "listErrors": True}, codes=[200]))
        for place, client in (("cluster", user.cluster.client), ("mirror", user.cluster.mirror))}


def compare(user, objects, release, deploy, is_exact):
    """`deploy` returns "refused", "waited" or None. With `is_exact`, the cluster must be right."""
    predictions, before = predict(user, objects, release), existing(user)
    outcome = deploy()
    real = outcome if outcome == "refused" else sorted({*before} - {*existing(user)})
    for place, (verdict, predicted) in predictions.items():
        expect(outcome != "waited" or verdict != "fine", "a sync that waits is not fine")
        excused = verdict == "uncertain" and not (is_exact and place == "cluster")
        expect(predicted == real or excused, "on the %s, %s (%s), but the tool did %s" % (
            place, predicted, verdict, real))
        TALLY[release.split("/")[0], place, "uncertain" if verdict == "uncertain" else "certain",
              "equal" if predicted == real else "different"] += 1
    TALLY[release.split("/")[0], "real", outcome or ("deletes" if real else "keeps")] += 1
    return real


def next_version(chance, objects, step, annotations):
    """Drop some objects and add some. One always stays, since an empty input is an error."""
    kept = [one for one in objects[1:] if chance.random() < 0.6]
    return [config("base", value=str(step)), *kept, *(
        config("c%d-%d" % (step, i), chance.choice(annotations)) for i in range(3))]


# -- Helm


def upgrade(user, name, objects, flags=""):
    write(user, name + "/Chart.yaml", [{**CHART, "name": name}])
    write(user, name + "/templates/all.yaml", objects)
    code, output = user.cluster.run("helm upgrade --install {0} {0} -n {1} {2}".format(
        name, user.namespace.name, flags))
    user.transcript += output
    return "refused" if code else None


def disturb_helm(user, chance, step, objects, wanted):
    """Make the objects' annotations disagree with the release's manifest, or change the chart."""
    victim, new = chance.choice(objects[1:]), config("x%d" % step)
    key = user.key("ConfigMap", victim["metadata"]["name"])
    marks = user.cluster.find(user.key("ConfigMap", "base"))["metadata"]
    kind = chance.choice(["move", "move", "strip", "keep", "fail", "copy", "foreign", "none"])
    user.transcript += "%s %s\n" % (kind, key)
    if kind == "move":
        upgrade(user, "store%d" % step, [victim], "--take-ownership")
    elif kind == "strip":
        user.cluster.patch(key, metadata={chance.choice(["annotations", "labels"]): None})
    elif kind == "keep":
        user.cluster.patch(key, metadata={"annotations": KEEP})
    elif kind == "fail":
        upgrade(user, "shop", [*objects, new, manifest("Service", "invalid", spec={})])
    elif kind == "copy":
        user.create("ConfigMap", "x%d" % step, metadata={"annotations": marks["annotations"]})
    elif kind == "foreign":
        user.create("ConfigMap", "x%d" % step, metadata=chance.choice([
            {}, {"annotations": marks["annotations"]},
            {field: marks[field] for field in ("annotations", "labels")}]))
        wanted.append(new)


def helm(user, chance):
    flags = "--server-side=" + chance.choice(["true", "false"])
    objects = next_version(chance, [], 0, [None, None, KEEP])
    upgrade(user, "shop", objects, flags)
    for step in 1, 2, 3:
        wanted = next_version(chance, objects, step, [None, None, KEEP])
        disturb_helm(user, chance, step, objects, wanted)
        if compare(user, wanted, "helm/shop",
                   lambda wanted=wanted: upgrade(user, "shop", wanted, flags), True) != "refused":
            objects = wanted


def service(name, port):
    return manifest("Service", name, spec={
        "type": "NodePort", "ports": [{"port": 80, "nodePort": port}]})


def crd(user):
    group = user.namespace.name + ".example.com"
    return manifest(
        "CustomResourceDefinition", "things." + group, apiVersion="apiextensions.k8s.io/v1", spec={
            "group": group, "scope": "Cluster", "names": {"kind": "Thing", "plural": "things"},
            "versions": [{"name": "v1", "served": True, "storage": True,
                          "schema": {"openAPIV3Schema": {"type": "object"}}}]})


def compare_upgrade(user, objects, is_exact):
    return compare(user, objects, "helm/shop", lambda: upgrade(user, "shop", objects), is_exact)


def helm_hooks(user, _):
    """An object of the last manifest becomes a hook."""
    for name, events, more, is_deleted in (
            ("before", "pre-install,pre-upgrade", {}, True), ("idle", "pre-install", {}, True),
            ("after", "post-upgrade", {}, False), ("kept", "pre-upgrade", KEEP, False)):
        upgrade(user, "shop", [config("base"), config(name)])
        hook = config(name, {"helm.sh/hook": events, **more})
        real = compare_upgrade(user, [config("base"), hook], True)
        expect(real == [name] * is_deleted, "%s: Helm deleted %s" % (events, real))


def helm_refusals(user, chance):
    old = [config("base"), service("old", 30081)]
    thing = manifest("Thing", "one", apiVersion=crd(user)["spec"]["group"] + "/v1")
    files = [config("file%d" % i, value=base64.b64encode(chance.randbytes(150000)).decode())
             for i in range(4)]
    upgrade(user, "shop", old)
    for objects, is_exact in (([*old, crd(user), thing], True), ([*old, *files], False),
                              ([config("base"), service("new", 30081)], True)):
        expect(compare_upgrade(user, objects, is_exact) == "refused", "Helm refuses it")
    quota = user.key("ResourceQuota", "records")
    user.cluster.create(quota, spec={"hard": {"secrets": "1"}})
    wait_for("the quota counts", lambda: user.cluster.find(quota)["status"].get("used"))
    expect(compare_upgrade(user, old, False) == "refused", "Helm cannot store its record")
    user.run("kubectl delete quota records -n " + user.namespace.name)
    user.run("helm uninstall shop --keep-history -n " + user.namespace.name)
    compare(user, [config("base")], "helm/shop", lambda: "refused" if user.cluster.run(
        "helm upgrade shop shop -n " + user.namespace.name)[0] else None, False)


# -- Argo CD


def application(user, name, **fields):
    return {"apiVersion": "argoproj.io/v1alpha1", "kind": "Application",
            "metadata": {"name": name, "namespace": "argocd"},
            "spec": argo_cd.application_spec(
                user.cluster.folder / "repo", user.namespace.name, name, **fields)}


def commit(user, name, objects):
    write(user, "repo/%s/all.yaml" % name, objects)
    user.run("{0} add . && {0} commit -qm next --allow-empty && {0} rev-parse HEAD".format(GIT))
    return user.output.strip()


def refresh(user, key):
    request = "argocd.argoproj.io/refresh"
    user.cluster.patch(key, metadata={"annotations": {request: "normal"}})
    user.wait(key, lambda one: request not in one["metadata"].get("annotations", {}))
    user.mark(key)


def sync(user, key, objects):
    """Like `argocd app sync --prune`, which passes on the Application's options."""
    def state():
        return user.cluster.find(key).get("status", {}).get("operationState", {})

    revision = commit(user, key.name, objects)
    user.cluster.patch(key, operation={"sync": {
        "revision": revision, "prune": True,
        "syncOptions": user.cluster.find(key)["spec"].get("syncPolicy", {}).get("syncOptions")}})
    user.wait(key, lambda one: "operation" not in one or "confirmation" in state().get(
        "message", ""))
    waits = "operation" in user.cluster.find(key)
    if waits:
        approval = "argocd.argoproj.io/deletion-approved"
        user.cluster.patch(key, metadata={"annotations": {approval: "2999-01-01T00:00:00Z"}})
        user.wait(key, lambda one: "operation" not in one)
        user.cluster.patch(key, metadata={"annotations": {approval: None}})
    user.transcript += state()["message"][:300] + "\n"
    if state()["phase"] != "Succeeded":
        return "refused"
    return "waited" if waits else None


def deploy_application(user, objects, **fields):
    key = Key("Application", "argocd", user.namespace.name)
    user.cluster.create(key, spec=application(user, key.name, **fields)["spec"])
    expect(sync(user, key, objects) is None, "the first sync")
    return key


def disturb_argo_cd(user, chance, step, objects, wanted):
    victim = chance.choice(objects[1:])
    key = user.key("ConfigMap", victim["metadata"]["name"])
    base = user.key("ConfigMap", "base")
    kind = chance.choice(["large", "large", "strip", "own", "share", "copy", "skip", "none"])
    user.transcript += "%s %s\n" % (kind, key)
    if kind == "large":
        wanted.append(config("x%d" % step, chance.choice([
            None, None, {OPTIONS: "ServerSideApply=true"}, {OPTIONS: "ServerSideApply=false"}]),
            chance.choice(["a" * 250000, "a" * 270000, "<" * 50000])))
    elif kind == "strip":
        user.cluster.patch(key, metadata={"annotations": None})
    elif kind == "own":
        user.cluster.patch(key, metadata=user.cluster.owned_by(user.settings))
    elif kind == "share":
        user.cluster.patch(key, metadata={"annotations": {
            "argocd.argoproj.io/tracking-id": "other:/ConfigMap:%s/%s" % key[1:]}})
    elif kind == "copy":
        user.create("ConfigMap", "x%d" % step, metadata={
            "annotations": user.cluster.find(base)["metadata"]["annotations"]})
    elif kind == "skip" and victim not in wanted:
        wanted.append(config(key.name, {"argocd.argoproj.io/hook": "Skip"}))


def argo_cd_sync(user, chance):
    annotations = [None] * 5 + [KEEP, *({OPTIONS: one} for one in (
        "Prune=false", "Prune=true", "PruneLast=true, Prune=false", "Delete=false"))]
    options = chance.sample([
        chance.choice(["Prune=false", "Prune=false", "Prune=confirm"]), "ServerSideApply=true",
        "PruneLast=true", "ApplyOutOfSyncOnly=true", "PrunePropagationPolicy=background",
        "Delete=false", chance.choice(["Replace=true", "FailOnSharedResource=true"])], 2)
    user.transcript += "%s\n" % options
    objects = next_version(chance, [], 0, annotations)
    key = deploy_application(user, objects, syncPolicy={"syncOptions": options})
    for step in 1, 2, 3:
        wanted = next_version(chance, objects, step, annotations)
        disturb_argo_cd(user, chance, step, objects, wanted)
        refresh(user, key)
        if compare(user, wanted, "argocd/" + key.name, lambda wanted=wanted: sync(
                user, key, wanted), False) == "refused":
            return
        objects = wanted


def argo_cd_child(user, chance):
    """Remove an Application from its parent. A rollback of its creation must predict the same."""
    def remove():
        outcome = sync(user, parent, [config("base")])
        user.wait(key, lambda one: one is None)
        return outcome

    key, unique = Key("Application", "argocd", user.namespace.name + "-child"), user.namespace.name
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": unique}
    volume = user.create("PersistentVolume", unique, spec={
        **spec, "capacity": {"storage": "1Gi"}, "persistentVolumeReclaimPolicy": "Delete",
        "csi": {"driver": "csi.example.com", "volumeHandle": unique}})
    annotations = [None, None, None, KEEP, *({OPTIONS: one} for one in (
        "Prune=false", "Delete=false", "Delete=true"))]
    child = application(user, key.name, syncPolicy={
        "syncOptions": chance.choice([[], [], ["Prune=false"], ["Delete=false"]])})
    finalizer = "resources-finalizer.argocd.argoproj.io"
    child["metadata"]["finalizers"] = chance.choice(
        [[finalizer], [finalizer], [finalizer + "/background"], []])
    start = user.mark()
    parent = deploy_application(user, [config("base"), child])
    sync(user, key, [
        manifest("PersistentVolumeClaim", "data", chance.choice(annotations),
                 spec={**spec, "resources": {"requests": {"storage": "1Gi"}}}),
        *(config("c%d" % i, chance.choice(annotations)) for i in range(4))])
    user.await_bound(user.key("PersistentVolumeClaim", "data"), volume)
    user.mark(volume, user.key("PersistentVolumeClaim", "data"))
    refresh(user, key)
    refresh(user, parent)
    user.reckon("rollback", key, "--to", start, "--dry-run", "--json")
    rollback = json.loads(user.output.splitlines()[-1])
    verdicts = {verdict for verdict, _ in predict(
        user, [config("base")], "argocd/" + parent.name).values()} | {rollback["verdict"]}
    real = compare(user, [config("base")], "argocd/" + parent.name, remove, True)
    expect(read_answer(rollback)[1] == real, "the rollback deletes %s: %s" % (real, rollback))
    expect(verdicts == {"breaks" if "data" in real else "uncertain"}, "not %s" % verdicts)


def argo_cd_definition(user, _):
    """Argo CD does not mark a CRD, and never prunes it."""
    definition = crd(user)
    name = definition["metadata"]["name"]
    key = deploy_application(user, [config("base")])
    expect(sync(user, key, [config("base", value="2"), definition]) is None, "a sync")
    release = "argocd/%s@%s" % (key.name, user.output.strip())
    refresh(user, key)
    for data in user.cluster.source, "mirror":
        user.run("reckon revert %s --dry-run --partial --data %s" % (release, data))
        user.printed(r"(keep +\S+/%s\s+.*Argo CD does not prune CRDs)" % name)
    expect(predict(user, [config("base")], "argocd/" + key.name)["mirror"] == ("fine", []), "fine")
    expect(sync(user, key, [config("base")]) is None, "a sync")
    user.expect_exists(Key("CustomResourceDefinition", "", name))


def argo_cd_order(user, _):
    """A renamed Service gets the node port only if the old one is pruned first."""
    key = deploy_application(user, [config("base"), service("a", 30082)])
    for name, options, expected in ("b", [], []), ("c", ["PruneLast=true"], "refused"):
        objects = [config("base"), service(name, 30082)]
        user.cluster.patch(key, spec={"syncPolicy": {"syncOptions": options}})
        refresh(user, key)
        user.mark(user.key("Service", "a"), user.key("Service", "b"))
        expect(compare(user, objects, "argocd/" + key.name, lambda objects=objects: sync(
            user, key, objects), True) == expected, "the result with %s" % options)


def argo_cd_project(user, _):
    """A project permits no cluster-scoped kind unless it lists it."""
    name = user.namespace.name
    user.cluster.create(Key("AppProject", "argocd", name), spec={
        "sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "argo-*"}],
        "namespaceResourceBlacklist": [{"group": "", "kind": "Secret"}]})
    key = deploy_application(user, [config("base")], project=name)
    refresh(user, key)
    expect(predict(user, [config("base")], "argocd/" + name)["cluster"] == ("fine", []), "fine")
    elsewhere = config("elsewhere")
    elsewhere["metadata"]["namespace"] = "default"
    for one in crd(user), manifest("Secret", "login"), elsewhere:
        objects = [config("base"), one]
        expect(compare(user, objects, "argocd/" + name, lambda objects=objects: sync(
            user, key, objects), False) == "refused", "Argo CD refuses the " + one["kind"])
    user.run("kubectl delete appproject -n argocd " + name)
    expect(predict(user, [config("base")], "argocd/" + name)["cluster"][0] == "uncertain",
           "without its project, an Application is not synced")


ROUNDS = {helm: 4, helm_hooks: 1, helm_refusals: 1, argo_cd_sync: 3, argo_cd_child: 2,
          argo_cd_definition: 1, argo_cd_order: 1, argo_cd_project: 1}


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("reckon")
    parser.add_argument("cases", nargs="*")
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_intermixed_args()
    cases, code = selection.chosen(ROUNDS, options.cases), 0
    harness.enter("helm", "argocd")
    with clusters.start(options.reckon) as cluster:
        cluster.source = cluster.data
        if any(case.__name__.startswith("argo") for case in cases):
            cluster.create(Key("Namespace", "", "argocd"))
            cluster.check("git init -q repo")
            argo_cd.ArgoCd(cluster, "argocd").start()
        cluster.start_mirror(flags=())
        for case in cases:
            for number in range(ROUNDS[case] * (5 if options.long and ROUNDS[case] > 1 else 1)):
                name = "%s-%d-%d" % (case.__name__.replace("_", "-"), options.seed, number)
                user = User(cluster, name)
                try:
                    user.mark(user.account)
                    case(user, random.Random(name))
                except SystemExit as failure:
                    print("FAILED: %s: %s\n%s" % (name, failure, user.transcript[-1500:]))
                    code = 1
    for key, count in sorted(TALLY.items()):
        print(count, *key)
    return code


if __name__ == "__main__":
    sys.exit(main())
