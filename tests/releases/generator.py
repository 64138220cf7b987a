# SPDX-License-Identifier: Apache-2.0
"""Random releases through Helm and Argo CD, with the tools' own account of each.

The cluster has no nodes. A hook is a pod, which runs until the test sets its phase, so the test
decides what happens during a release.
"""

import collections
import concurrent.futures
import re

import yaml

from tests.programs import harness
from tests.programs.harness import expect, resource
from tests.releases import deployers
from tests.rollback.cluster import Key, key_of
from tests.support.polling import wait_for

NAMESPACES = ("east", "west", "common")
KINDS = ("ConfigMap", "Secret", "Service", "Deployment", "ClusterRole", "Pod")
PARTS = ("login", "web", "reader", "shared", "extra-a", "extra-b", "extra-c")
HOOKS = {"pre": {"helm.sh/hook": "pre-install,pre-upgrade", "argocd.argoproj.io/hook": "PreSync"},
         "post": {"helm.sh/hook": "post-install,post-upgrade",
                  "argocd.argoproj.io/hook": "PostSync"}}

# `members` are the keys of the objects that it created, changed or deleted.
Release = collections.namedtuple("Release", "version has_succeeded members step")
# `hook` is None or a key of HOOKS. `failure` is None, "hook" or "invalid". While the hook runs, a
# person edits objects if `has_edit`, and another project takes the Step `inner`.
Step = collections.namedtuple("Step", "project is_rollback hook failure has_edit inner",
                              defaults=(False, None, None, False, None))


def content(one):
    metadata = {key: one["metadata"].get(key) for key in ("uid", "labels", "annotations")}
    return {**one, "metadata": metadata, "status": None}


class Project:
    """Its objects' names start with `prefix`. Subclasses know the tool."""

    def __init__(self, deployer, prefix):
        self.deployer, self.cluster, self.prefix = deployer, deployer.cluster, prefix
        self.versions = dict.fromkeys(PARTS[:5], 0)
        self.count, self.releases, self.is_releasing = 0, [], False

    def key(self, kind, part):
        return Key(kind, self.deployer.namespace, "%s-%s" % (self.prefix, part))

    def edit(self, dice):
        self.count += 1
        for part in dice.sample(PARTS, 3):
            if part in self.versions and dice.random() < 0.4:
                del self.versions[part]
            else:
                self.versions[part] = self.count

    def render_part(self, part, version):
        name = "%s-%s" % (self.prefix, part)
        if part == "login":
            # Not only digits: PyYAML leaves 0008 unquoted, and Argo CD reads that as a number.
            return resource("v1", "Secret", name, data={"password": "pass%04d" % version})
        if part == "reader":
            return resource("rbac.authorization.k8s.io/v1", "ClusterRole", name, rules=[
                {"apiGroups": [""], "resources": ["things%d" % version], "verbs": ["get"]}])
        if part == "web":
            one = harness.deployment(name, 0, {"app": name})
            one["spec"]["template"]["spec"]["containers"][0]["image"] += ".%d" % version
            return one
        one = resource("v1", "ConfigMap", name, data={"version": str(version)})
        if part == "shared":
            one["metadata"]["namespace"] = "common"
        return one

    def render(self, step):
        objects = [self.render_part(*pair) for pair in (
            *self.versions.items(), ("constant", 0), ("settings", self.count))]
        objects.append(resource("v1", "Service", self.prefix + "-web", spec={
            "selector": {"app": self.prefix + "-web"},
            "ports": [{"port": 99999 if step.failure == "invalid" else 80}]}))
        if step.hook:
            objects.append(resource("v1", "Pod", self.prefix + "-hook", spec={
                "restartPolicy": "Never", "containers": [{"name": "app", "image": "hook:1"}]}))
            objects[-1]["metadata"]["annotations"] = {
                key: value for key, value in HOOKS[step.hook].items()
                if key.startswith(self.deployer.tool)}
        return objects

    def member(self, kind, namespace, name):
        is_namespaced = self.cluster.resources[kind].is_namespaced
        return Key(kind, (namespace or self.deployer.namespace) if is_namespaced else "", name)

    def rollback_targets(self):
        return [one for one in self.releases[:-1] if one.has_succeeded]


class HelmProject(Project):
    def __init__(self, deployer, prefix, flags):
        super().__init__(deployer, prefix)
        self.flags, self.known, self.manifests = flags + " --history-max 0", set(), []

    def begin(self, step, target):
        if target:
            return self.deployer.command("rollback", target.version + " " + self.flags)
        return self.deployer.upgrade_command(self.render(step), self.flags)

    def is_idle(self):
        return True

    def message(self):
        return self.deployer.history()[-1]["description"]

    def read(self, what):
        text = self.cluster.check(self.deployer.command("get " + what))
        return {self.member(one["kind"], one["metadata"].get("namespace"), one["metadata"]["name"]):
                one for one in yaml.safe_load_all(text) if one}

    def account(self, step, changed):
        last, manifest = self.deployer.history()[-1], self.read("manifest")
        self.known.update(manifest, self.read("hooks") if step.hook else ())
        members = changed & self.known
        has_succeeded = last["status"] == "deployed"
        if has_succeeded and all(one.has_succeeded for one in self.releases):
            before = self.manifests[-1] if self.manifests else {}
            expect({key for key in members if key.kind != "Pod"} == differing(before, manifest),
                   "the objects that changed are those whose manifests did")
        self.manifests.append(manifest)
        return Release(str(last["revision"]), has_succeeded, members, step)

    def history(self):
        return [(str(one["revision"]), one["status"] != "failed")
                for one in self.deployer.history()]


class ArgoCdProject(Project):
    def __init__(self, deployer, prefix, policy):
        super().__init__(deployer, prefix)
        self.policy = policy

    def rollback_targets(self):
        """Argo CD refuses a rollback while it syncs automatically."""
        return [] if "automated" in self.policy else super().rollback_targets()

    def begin(self, step, target):
        app = self.deployer
        if target:
            return app.command("rollback", "--prune %d" % next(
                one["id"] for one in app.read()["status"]["history"]
                if one["revision"] == target.version))
        app.commit(self.render(step))
        app.push()
        if not app.read():
            app.create(self.policy, revisionHistoryLimit=100)
        if "automated" not in self.policy:
            return app.command("sync", "--prune --async")
        app.refresh()
        return "true"

    def is_idle(self):
        return "operation" not in self.deployer.read()

    def message(self):
        return self.deployer.read()["status"]["operationState"].get("message", "")

    def account(self, step, changed):
        state = self.deployer.read()["status"]["operationState"]
        synced = {self.member(one["kind"], one["namespace"], one["name"])
                  for one in state["syncResult"]["resources"]}
        return Release(state["syncResult"]["revision"], state["phase"] == "Succeeded",
                       changed & synced, step)

    def history(self):
        """`argocd app history` lacks the failed syncs, so those are the test's own record."""
        listed = re.findall(r"\(([0-9a-f]{7})\)$", self.cluster.check(
            self.deployer.command("history")), re.MULTILINE)
        if self.is_releasing:
            del listed[sum(one.has_succeeded for one in self.releases):]
        expect(listed == [one.version[:7] for one in self.releases if one.has_succeeded],
               "Argo CD lists the successful syncs, not %s" % listed)
        return [(one.version, one.has_succeeded) for one in self.releases]


def differing(before, after):
    return {key for key in before.keys() | after.keys() if before.get(key) != after.get(key)}


class Generator:
    """Two Helm releases have the same name, and each shares its namespace with an Application."""

    def __init__(self, cluster, dice):
        self.cluster, self.dice, self.edits = cluster, dice, 0
        deployers.install(cluster)
        for name in NAMESPACES:
            cluster.create(Key("Namespace", "", name))
            wait_for(name + " can have pods",
                     lambda name=name: cluster.find(Key("ServiceAccount", name, "default")))
        self.person = cluster.service_account("on-call", "kubectl-edit")
        self.projects = {
            "helm": HelmProject(deployers.Helm(cluster, "east", "shop"), "shop", ""),
            "helm-client-side": HelmProject(deployers.Helm(cluster, "west", "shop"), "outlet",
                                            "--server-side=false"),
            "argocd-manual": ArgoCdProject(deployers.Application(cluster, "east", "blog"), "blog",
                                           {}),
            "argocd": ArgoCdProject(deployers.Application(cluster, "west", "wiki"), "wiki", {
                "automated": {"prune": True}, "retry": {"limit": 0},
                "syncOptions": ["ServerSideApply=true"]})}

    def count(self):
        return sum(len(one.releases) for one in self.projects.values())

    def draw(self, outer=None):
        dice = self.dice
        name = dice.choice([one for one in self.projects if one != outer])
        project = self.projects[name]
        if not project.releases:
            return Step(name)
        if project.rollback_targets() and dice.random() < 0.25:
            return Step(name, is_rollback=True)
        if dice.random() < 0.45:
            return Step(name, failure=dice.choice([None, None, "invalid"]))
        return Step(name, False, dice.choice(list(HOOKS)), dice.choice([None, None, "hook"]),
                    dice.random() < 0.5, None if outer or dice.random() < 0.4 else self.draw(name))

    def objects(self):
        return {key_of({**one, "kind": kind}): one for kind in KINDS
                for one in self.cluster.find(Key(kind, "", ""))["items"]}

    def settled_objects(self):
        """Argo CD prunes in the foreground, and a controller annotates each Deployment."""
        def read():
            objects = self.objects()
            return all("deletionTimestamp" not in one["metadata"] and (
                key.kind != "Deployment" or
                one["status"].get("observedGeneration") == one["metadata"]["generation"])
                for key, one in objects.items()) and objects

        return {key: content(one)
                for key, one in wait_for("the objects have settled", read, retry_on=()).items()}

    def await_mirror(self):
        """A default mirror lacks the values of Secrets, so those are not compared."""
        def read(client):
            return {(kind, one["metadata"]["uid"]): (
                one["metadata"].get("labels"), one.get("spec"), one.get("rules"),
                one.get("operation"), kind == "ConfigMap" and one.get("data"))
                for kind in (*KINDS, "Application")
                for one in self.cluster.find(Key(kind, "", ""), client)["items"]}

        wait_for("the mirror has caught up",
                 lambda: not differing(read(self.cluster.client), read(self.cluster.mirror)),
                 retry_on=())

    def edit_by_hand(self, project):
        """Edit an object of the release, and copy its labels and annotations to a new one."""
        self.edits += 1
        edited = project.key("ConfigMap", "constant")
        copied = project.key("ConfigMap", "copy-%d" % self.edits)
        one = self.cluster.patch(edited, self.person, data={"note": str(self.edits)})
        self.cluster.create(copied, self.person, metadata={
            key: one["metadata"].get(key) for key in ("labels", "annotations")})
        return {edited, copied}

    def run_hook(self, project, step):
        """End the project's hook if it has started. Return the objects that a person edited."""
        key = project.key("Pod", "hook")
        pod = self.cluster.find(key)
        if not pod or pod["status"]["phase"] != "Pending":
            return set()
        edited = self.edit_by_hand(project) if step.has_edit else set()
        if step.inner:
            self.take(step.inner)
        self.cluster.patch(key, subresource="/status", status={
            "phase": "Failed" if step.failure == "hook" else "Succeeded"})
        return edited

    def take(self, step):
        def has_ended():
            edited.update(self.run_hook(project, step))
            return command.done() and project.is_idle()

        project, edited = self.projects[step.project], set()
        target = self.dice.choice(project.rollback_targets()) if step.is_rollback else None
        if not target:
            project.edit(self.dice)
        before = self.settled_objects()
        project.is_releasing = True
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            command = pool.submit(self.cluster.run, project.begin(step, target))
            wait_for("the release ends", has_ended, retry_on=())
        release = project.account(step, differing(before, self.settled_objects()) - edited)
        project.releases.append(release)
        project.is_releasing = False
        if release.has_succeeded == bool(step.failure):
            raise SystemExit("%s had another result than planned: %s%s" % (
                step, command.result()[1], project.message()))
        print("%.7s: %s" % (release.version, step), flush=True)
