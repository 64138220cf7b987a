#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Counts the verdicts of `reckon apply --dry-run --release` on harmless public commits.

    harmless_commits.py RECKON TOOL REPOSITORY CLONE

Replays the held-out harmless commits that real_commits.tsv lists for REPOSITORY. CLONE is its git
directory, and TOOL is helm, argocd or flux. Each parent commit is deployed to a new server.
docs/reference/performance.md has the method and the results.
"""

import collections
import json
import pathlib
import shlex
import sys

import yaml

from tests.programs import harness
from tests.rollback import cluster as clusters
from tests.rollback.cluster import Key

FLUX = "kustomize.toolkit.fluxcd.io"
MANAGERS = {"argocd": "argocd-controller", "flux": "kustomize-controller"}
WITHOUT_STATUS = {"PodMonitor", "Probe", "PrometheusRule", "ServiceMonitor", "IngressRoute",
                  "IngressRouteTCP", "Middleware"}


def render(cluster, tool, clone, commit, folder):
    """Leave the files of the commit in "tree", and return their objects."""
    paths = shlex.quote(folder.split("/")[0] if tool != "helm" else folder)
    cluster.check("rm -rf tree && mkdir tree && git --git-dir %s archive %s %s | tar -xC tree"
                  % (shlex.quote(clone), commit, paths))
    path = cluster.folder / "tree" / folder
    if tool == "helm":
        chart = yaml.safe_load((path / "Chart.yaml").read_text())
        (path / "Chart.yaml").write_text(yaml.safe_dump({**chart, "dependencies": []}))
        command = "helm template app %s --is-upgrade --kube-version 1.34.0"
    elif any(path.glob("kustomization.y*ml")):
        command = "kubectl kustomize --load-restrictor LoadRestrictionsNone %s"
    else:
        command = "awk 'FNR == 1 {print \"---\"} 1' %s/*.y*ml"
    cluster.check(command % shlex.quote(str(path)) + " > rendered")
    objects = yaml.load_all((cluster.folder / "rendered").read_text(), yaml.CSafeLoader)
    return json.loads(json.dumps([one for one in objects if one], default=str))


def define(cluster, version, kind, plural):
    group, name = version.split("/")
    is_namespaced = not kind.startswith("Cluster")
    cluster.resources[kind] = clusters.Resource(version, plural, is_namespaced)
    cluster.create(Key("CustomResourceDefinition", "", plural + "." + group), spec={
        "group": group, "names": {"kind": kind, "plural": plural},
        "scope": "Namespaced" if is_namespaced else "Cluster",
        "versions": [{"name": name, "served": True, "storage": True, "schema": {
            "openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]},
        metadata={"annotations": {"api-approved.kubernetes.io": "unapproved"}})


def prepare(cluster, objects):
    """Create the namespaces and kinds that the objects need. Returns the kinds."""
    own = {one["spec"]["names"]["kind"] for one in objects
           if one["kind"] == "CustomResourceDefinition"}
    kinds = {one["kind"]: one["apiVersion"] for one in objects
             if one["kind"] not in {*cluster.resources, *own}}
    for kind, version in kinds.items():
        define(cluster, version, kind, kind.lower() + "s")
    for name in {one["metadata"].get("namespace") or "default" for one in objects} | {"argocd"}:
        cluster.create(Key("Namespace", "", name), codes=(201, 409))
    return kinds


def key_of(cluster, one):
    resource = cluster.resources.get(one["kind"])
    is_namespaced = resource is None or resource.is_namespaced
    return Key(one["kind"], one["metadata"].get("namespace") or "default" if is_namespaced else "",
               one["metadata"]["name"])


def deploy_by_script(cluster, tool, objects):
    """Write the objects with the tool's marks, and its record with default options."""
    entries = []
    for one in objects:
        group, _, version = one["apiVersion"].rpartition("/")
        key, metadata = key_of(cluster, one), one["metadata"]
        if tool == "flux":
            metadata["labels"] = {**(metadata.get("labels") or {}),
                                  FLUX + "/name": "app", FLUX + "/namespace": "argocd"}
            entries.append({"v": version, "id": "_".join(
                [key.namespace, key.name.replace(":", "__"), group, key.kind])})
        else:
            metadata["annotations"] = {
                **(metadata.get("annotations") or {}), "argocd.argoproj.io/tracking-id":
                "app:%s/%s:%s/%s" % (group, key.kind, key.namespace or "default", key.name)}
            entries.append({"group": group, "version": version, **key._asdict()})
    (cluster.folder / "parent").write_text(json.dumps({
        "apiVersion": "v1", "kind": "List", "items": objects}))
    cluster.check("reckon apply -f parent --force-conflicts --field-manager " + MANAGERS[tool])
    kind, version, fields = {
        "flux": ("Kustomization", FLUX + "/v1",
                 {"spec": {"prune": True}, "status": {"inventory": {"entries": entries}}}),
        "argocd": ("Application", "argoproj.io/v1alpha1",
                   {"spec": {}, "status": {"resources": entries}})}[tool]
    if kind not in cluster.resources:
        define(cluster, version, kind, kind.lower() + "s")
    cluster.create(Key(kind, "argocd", "app"), **fields)


def deploy(cluster, tool, clone, commit, folder):
    """Deploy the parent of the commit, and return the objects of the commit."""
    after = render(cluster, tool, clone, commit, folder)
    before = render(cluster, tool, clone, commit + "^", folder)
    kinds = prepare(cluster, before + after)
    if tool == "helm":
        cluster.check("helm install app %s --no-hooks" % shlex.quote("tree/" + folder))
    else:
        deploy_by_script(cluster, tool, before)
    for one in before:
        if one["kind"] in kinds.keys() - WITHOUT_STATUS:
            cluster.patch(key_of(cluster, one), status={"ready": True})
    return after


def judge(cluster, tool, objects):
    """The verdict, and what it rests on."""
    answer = cluster.client.ask("POST", "/record/apply", {
        "items": objects, "namespace": "default", "dryRun": True, "listErrors": True,
        "release": "helm/app" if tool == "helm" else tool + "/argocd/app"}, codes=[200])
    reasons = {field: answer.get(field) for field in ("breakage", "uncertain", "notChecked")}
    reasons["operator"] = [one for one in answer.get("consequences", [])
                           if one["effect"] == "unknown"]
    if answer.get("refused"):
        return "refused", answer
    return answer["verdict"], {field: found for field, found in reasons.items() if found}


def main():
    reckon, tool, repository, clone = sys.argv[1:]
    harness.enter("helm")
    tally = collections.Counter()
    for line in pathlib.Path(__file__).with_name("real_commits.tsv").read_text().splitlines():
        row = line.split("\t")
        if row[0] != repository or row[2] != "-" or row[5] != "held-out":
            continue
        with clusters.start(reckon) as cluster:
            try:
                objects = deploy(cluster, tool, clone, row[1], row[3])
            except (SystemExit, OSError, KeyError, yaml.YAMLError) as failure:
                verdict, detail = "not set up", failure
            else:
                verdict, detail = judge(cluster, tool, objects)
        tally[verdict] += 1
        print(row[1], verdict, " ".join(str(detail).split())[:600], sep="\t", flush=True)
    print(dict(tally))


if __name__ == "__main__":
    main()
