#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""People, a pipeline, Helm and an operator change workloads that run real containers. A seed
draws the changes, and the commands that undo them.

The oracle is the test's own record. After the exit code 0, every container sees the image,
variables and files that the record has, and the recorded tokens work. After another code, no
object has changed. The operator is a stand-in for cert-manager: an account that renews one Secret.
A failed node is a Node object without an agent. An ordinary undo must not be refused.
"""

import argparse
import base64
import collections
import dataclasses
import json
import pathlib
import random
import re
import subprocess
import tempfile

from tests.e2e import machine
from tests.outages.cluster import Cluster
from tests.programs import conda
from tests.programs.harness import expect
from tests.support import https
from tests.support.polling import TIMEOUT_S, wait_for

KINDS = {"web": "Deployment", "db": "StatefulSet", "shop": "DaemonSet"}
FIELDS = {"image": "workload", "release": "workload", "mode": "configmap", "file": "configmap",
          "password": "secret", "conf": "secret"}
MISSING_IMAGE = "missing"
COUNTS = collections.Counter()
# Like most servers, it reads /conf only at its start.
REPORT = """trap exit TERM
read -r conf </conf/conf
while :; do
    read -r page </www/index.html; read -r sub </sub
    read -r live </live/file; read -r key </tls/key
    now="$page $RELEASE $MODE $PASSWORD $sub $live $key $conf"
    [ "$now" = "$before" ] || echo "$now"
    before=$now; sleep 1 & wait
done"""


def manifest(kind, name, **fields):
    version = "apps/v1" if kind in KINDS.values() else "v1"
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def objects_of(app, values):
    """The three objects of an application, by the values of FIELDS."""
    container = {
        "name": "app", "image": "%s:%s" % (machine.image()[0], values["image"]),
        "command": ["sh", "-c", REPORT], "envFrom": [{"configMapRef": {"name": app}}],
        "env": [{"name": "RELEASE", "value": values["release"]},
                {"name": "PASSWORD",
                 "valueFrom": {"secretKeyRef": {"name": app, "key": "password"}}}],
        "volumeMounts": [{"name": "config", "mountPath": "/sub", "subPath": "file"},
                         {"name": "config", "mountPath": "/live"},
                         {"name": "conf", "mountPath": "/conf"},
                         {"name": "tls", "mountPath": "/tls"}]}
    spec = {"selector": {"matchLabels": {"app": app}}, "template": {
        "metadata": {"labels": {"app": app}},
        "spec": {"terminationGracePeriodSeconds": 1, "containers": [container], "volumes": [
            {"name": "config", "configMap": {"name": app}},
            {"name": "conf",
             "secret": {"secretName": app, "items": [{"key": "conf", "path": "conf"}]}},
            {"name": "tls", "secret": {"secretName": "tls"}}]}}}
    if app != "shop":
        spec["replicas"] = 2
    else:  # As network and log agents do.
        spec["template"]["spec"]["tolerations"] = [{"operator": "Exists"}]
    return {
        "configmap": manifest("ConfigMap", app,
                              data={"MODE": values["mode"], "file": values["file"] + "\n"}),
        "secret": manifest("Secret", app, data={
            "password": encode(values["password"]), "conf": encode(values["conf"] + "\n")}),
        "workload": manifest(KINDS[app], app, spec=spec)}


def encode(text):
    return base64.b64encode(text.encode()).decode()


@dataclasses.dataclass
class Step:
    """A change of one application. `revisions` has that of each object, unless Helm wrote them."""
    app: str
    start: int
    before: dict
    changed: set
    revisions: dict
    release: int


class Case:
    def __init__(self, cluster, people, seed):
        self.cluster, self.people, self.api = cluster, people, cluster.host.connect()
        self.dice, self.namespace, self.serial = random.Random(seed), "case-%d" % seed, 0
        self.api.ask("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        self.pipeline = self.account("deployer", "our-deployer/2")
        self.operator = self.account("issuer", "kubectl/v1.34.3")
        self.api.ask(
            "PATCH", "/api/v1/namespaces/default/serviceaccounts/issuer-" + self.namespace,
            {"metadata": {"annotations": {"reckon.dev/operator": "true"}}})
        self.api.ask("POST", self.path("ServiceAccount"), {"metadata": {"name": "bot"}})
        self.values, self.steps, self.tokens, self.releases = {}, [], {}, 0
        self.key, self.token_created, self.tags = None, 0, {}

    def account(self, name, agent):
        name = "%s-%s" % (name, self.namespace)
        self.cluster.authorize(kind="ServiceAccount", namespace="default", name=name)
        path = "/api/v1/namespaces/default/serviceaccounts"
        self.api.ask("POST", path, {"metadata": {"name": name}})
        token = self.api.ask("POST", "%s/%s/token" % (path, name), {"spec": {}})["status"]["token"]
        return self.client_with(token, {"User-Agent": agent})

    def client_with(self, token, headers=None):
        host = self.cluster.host
        return https.Client(host.api(1), https.anonymous_context(host.server(1)), token, headers)

    def path(self, kind, name=""):
        root = "/apis/apps/v1" if kind in KINDS.values() else "/api/v1"
        return ("%s/namespaces/%s/%ss/%s" % (root, self.namespace, kind.lower(), name)).rstrip("/")

    def apply(self, client, one, manager):
        return int(client.ask(
            "PATCH", "%s?force=true&fieldManager=%s" % (
                self.path(one["kind"], one["metadata"]["name"]), manager),
            one, media="application/apply-patch+yaml")["metadata"]["resourceVersion"])

    def new_value(self):
        self.serial += 1
        return "v%d" % self.serial

    # -- Changes -----------------------------------------------------------------------------------

    def upgrade(self, objects):
        chart = pathlib.Path(self.cluster.host.folder, self.namespace)
        (chart / "templates").mkdir(parents=True, exist_ok=True)
        (chart / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
        for name, one in objects.items():
            (chart / "templates" / (name + ".yaml")).write_text(json.dumps(one))
        self.cluster.run("helm", "upgrade", "--install", "shop", str(chart), "-n", self.namespace,
                         "--force-conflicts")
        self.releases += 1

    def write(self, app, changes):
        """The pipeline and Helm write all objects of their application, and people only one."""
        before = {name: dict(values) for name, values in self.values.items()}
        step = Step(app, self.cluster.revision(), before, set(changes), {}, 0)
        self.values[app] = {**before.get(app, {}), **changes}
        objects = objects_of(app, self.values[app])
        print("  %s: %s" % (app, changes), flush=True)
        if app == "shop":
            self.upgrade(objects)
            step.release = self.releases
        for part in [] if app == "shop" else objects:
            client, manager = self.pipeline, "our-deployer"
            if app == "web":
                client, manager = self.dice.choice(self.people), "kubectl"
            if part in map(FIELDS.get, changes):
                step.revisions[part] = self.apply(client, objects[part], manager)
        return step

    def change(self, may_break):
        app = self.dice.choice(list(KINDS))
        fields = self.dice.sample(list(FIELDS), 1 if app == "web" else self.dice.randint(1, 3))
        changes = {field: self.new_value() for field in fields}
        if app == "db":  # As pipelines do, so that a new configuration is rolled out.
            changes["release"] = self.new_value()
        if "image" in changes:
            changes["image"] = "2" if self.values[app]["image"] == "1" else "1"
        if may_break and self.dice.random() < 0.4:
            changes = {**({} if app == "web" else changes), "image": MISSING_IMAGE}
        self.steps.append(self.write(app, changes))
        if changes.get("image") == MISSING_IMAGE:
            wait_for("a pod has the missing image", lambda: any(
                one["spec"]["containers"][0]["image"].endswith(MISSING_IMAGE)
                for one in self.pods(app)))
            return
        if "workload" not in map(FIELDS.get, changes):
            self.api.ask("DELETE", self.path("Pod") + "?labelSelector=app%3D" + app)
        self.await_record()

    def renew(self):
        self.key = self.new_value()
        secret = manifest("Secret", "tls", type="kubernetes.io/tls", data={
            "key": encode(self.key + "\n"), "tls.crt": "", "tls.key": ""})
        self.apply(self.operator, secret, "issuer")

    def rotate_token(self):
        """Delete the token that works, and create another."""
        for name in [name for name, (_, works) in self.tokens.items() if works]:
            self.people[0].ask("DELETE", self.path("Secret", name), codes=(200, 404))
            self.tokens[name] = self.tokens[name][0], False
        name = "token-" + self.new_value()
        secret = manifest("Secret", name, type="kubernetes.io/service-account-token")
        secret["metadata"]["annotations"] = {"kubernetes.io/service-account.name": "bot"}
        self.people[0].ask("POST", self.path("Secret"), secret)
        token = wait_for("the token is issued", lambda: self.api.get(
            self.path("Secret", name)).get("data", {}).get("token"))
        self.tokens[name] = base64.b64decode(token).decode(), True
        self.token_created = self.cluster.revision()

    # -- What the cluster does ---------------------------------------------------------------------

    def pods(self, app):
        pods = self.api.get(self.path("Pod") + "?labelSelector=app%3D" + app)["items"]
        return [one for one in pods if one["spec"].get("nodeName") != self.namespace]

    def seen(self, app):
        """The last report of each pod that is not being deleted."""
        reports = []
        for pod in self.pods(app):
            if "deletionTimestamp" not in pod["metadata"]:
                code, text = self.api.request(
                    "GET", self.path("Pod", pod["metadata"]["name"]) + "/log?tailLines=1")
                reports.append(text.split() if code == 200 else [])
        return reports

    def is_as_recorded(self):
        for app, values in self.values.items():
            wanted = ["v" + self.tags.get(values["image"], values["image"]), values["release"],
                      values["mode"], values["password"], values["file"], values["file"], self.key,
                      values["conf"]]
            seen = self.seen(app)
            if seen != [wanted] * (1 if app == "shop" else 2):
                return False
        return True

    def await_record(self):
        wait_for("the containers see what the record has", self.is_as_recorded)

    def check_tokens(self):
        for name, (token, works) in self.tokens.items():
            with self.client_with(token) as client:
                # Authentication may cache a success for some seconds.
                wait_for("%s %s" % (name, "works" if works else "is refused"),
                         lambda one=client, code=200 if works else 401:
                         one.request("GET", "/api")[0] == code)

    def contents(self):
        return {(kind, one["metadata"]["name"]): (one.get("spec"), one.get("data"))
                for kind in ("ConfigMap", "Secret", *KINDS.values())
                for one in self.api.get(self.path(kind))["items"]}

    # -- Undoing -----------------------------------------------------------------------------------

    def undo(self, words, wanted, must_succeed=True):
        """Run a command. `wanted` has the values after its success. Return a refusal's text."""
        is_broken = any(one["image"] == MISSING_IMAGE for one in wanted.values())
        waits = not is_broken and words[0] != "incidents" and self.dice.random() < 0.5
        words = [*words, "-n", self.namespace, "--yes", *["--wait"] * waits]
        before = self.contents()
        done = subprocess.run(["reckon", *words], env=self.cluster.environment, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=2 * TIMEOUT_S, check=False)
        print("$ reckon %s\n%sexit code %d" % (" ".join(words), done.stdout, done.returncode),
              flush=True)
        COUNTS["%s, %s" % ("ordinary" if must_succeed else "with an obstacle",
                           "refused" if done.returncode else "done")] += 1
        if done.returncode != 0:
            expect(not must_succeed, "the command succeeds")
            expect(self.contents() == before, "a failed command changes nothing")
            return done.stdout
        self.values = {app: dict(values) for app, values in wanted.items()}
        if waits:
            for app in self.values:
                expect(all({"type": "Ready", "status": "True"}.items() <= condition.items()
                           for pod in self.pods(app) if "deletionTimestamp" not in pod["metadata"]
                           for condition in pod["status"]["conditions"]
                           if condition["type"] == "Ready"), "all pods of %s are ready" % app)
        if not is_broken:
            self.await_record()
        return None

    def rollback_to(self, step):
        return ["rollback", "ns/" + self.namespace, "--to", str(step.start)]

    def roll_back(self, step=None):
        step = step or self.dice.choice(self.steps)
        self.undo(self.rollback_to(step), step.before)
        if step.start < self.token_created:
            self.tokens = {name: (token, False) for name, (token, _) in self.tokens.items()}
        self.check_tokens()

    def with_earlier(self, step, fields):
        return {**self.values, step.app: {
            **self.values[step.app], **{one: step.before[step.app][one] for one in fields}}}

    def roll_back_object(self):
        step = self.dice.choice(self.steps)
        part = FIELDS[self.dice.choice(sorted(step.changed))]
        kind = objects_of(step.app, self.values[step.app])[part]["kind"].lower()
        self.undo(["rollback", "%s/%s" % (kind, step.app), "--to", str(step.start)],
                  self.with_earlier(step, [one for one in FIELDS if FIELDS[one] == part]))

    def revert(self):
        """A field that was changed again cannot be reverted."""
        index = self.dice.randrange(len(self.steps))
        step, fields = self.steps[index], self.steps[index].changed
        operand = "helm/shop@%d" % step.release
        if step.revisions:
            part = self.dice.choice(sorted(step.revisions))
            operand = str(step.revisions[part])
            fields = {one for one in fields if FIELDS[one] == part}
        is_last = not any(one.app == step.app and one.changed & fields
                          for one in self.steps[index + 1:])
        self.undo(["revert", operand], self.with_earlier(step, fields), must_succeed=is_last)

    def undelete(self):
        app = self.dice.choice(list(KINDS))
        one = self.dice.choice(list(objects_of(app, self.values[app]).values()))
        self.people[1].ask("DELETE", self.path(one["kind"], app))
        if one["kind"] in KINDS.values():
            wait_for("its pods are gone", lambda: not self.pods(app))
        else:
            self.api.ask("DELETE", self.path("Pod") + "?labelSelector=app%3D" + app)
        self.undo(["undelete", "%s/%s" % (one["kind"].lower(), app)], self.values)

    def undo_incident(self):
        step = self.steps[-1]
        found = wait_for("an ongoing incident has a cause", lambda: re.search(
            r"ongoing\)\n +id: +(\w+)(\n .*)*\n +undo:",
            self.cluster.run("reckon", "incidents", "-n", self.namespace, check=False).stdout))
        fields = [one for one in step.changed if FIELDS[one] == "workload"]
        self.undo(["incidents", "--undo", found[1]], self.with_earlier(step, fields))

    def fail_to_apply(self):
        """The automatic rollback. Its exit code is 1, and it says what it did."""
        values = {**self.values["db"], "image": MISSING_IMAGE, "mode": self.new_value()}
        done = self.cluster.run(
            "reckon", "apply", "-f", "-", "-n", self.namespace, "--force-conflicts",
            "--rollback-on-failure", "--timeout", "5s", check=False,
            stdin="".join(map(json.dumps, objects_of("db", values).values())))
        print(done.stdout + done.stderr, flush=True)
        expect(done.returncode != 0 and "rolled back" in (done.stdout + done.stderr).lower(),
               "it says that it rolled back")
        self.await_record()

    def change_field(self, app, field):
        step = self.write(app, {field: self.new_value()})
        if FIELDS[field] != "workload":
            self.api.ask("DELETE", self.path("Pod") + "?labelSelector=app%3D" + app)
        self.await_record()
        return step

    def revert_file_that_is_read_once(self):
        step = self.change_field(self.dice.choice(["web", "db"]), "conf")
        self.undo(["revert", str(step.revisions["secret"])], step.before)

    def move_latest(self, version):
        gateway = self.cluster.host.gateway()
        repository = "docker://" + machine.image()[0].replace("127.0.0.1", gateway)
        self.cluster.run("skopeo", "copy", "--src-tls-verify=false", "--dest-tls-verify=false",
                         "%s:%s" % (repository, version), repository + ":latest")
        self.tags["latest"] = version

    def roll_back_moved_tag(self):
        app = self.dice.choice(["web", "db"])
        self.move_latest("1")
        self.write(app, {"image": "latest"})
        workload = self.path(KINDS[app], app)
        self.api.ask("PATCH", workload, {"spec": {"template": {"spec": {"containers": [
            {"name": "app", "imagePullPolicy": "Always"}]}}}},
            media="application/strategic-merge-patch+json")
        self.change_field(app, "release")
        self.move_latest("2")
        step = self.change_field(app, "release")
        self.tags["latest"] = "1"
        refusal = self.undo(self.rollback_to(step), step.before, must_succeed=False)
        self.cluster.run("reckon", *self.rollback_to(step), "--yes", "--partial")
        self.cluster.run(*re.search("kubectl set image .*", refusal)[0].split())
        self.values = step.before
        self.await_record()

    def roll_back_with_failed_node(self):
        step = self.change_field("shop", "release")
        node = "/api/v1/nodes/" + self.namespace
        self.api.ask("POST", "/api/v1/nodes", manifest(
            "Node", self.namespace, spec={"unschedulable": True}, status={
                "allocatable": {"cpu": "1", "memory": "1Gi", "pods": "10"},
                "conditions": [{"type": "Ready", "status": "True"}]}))
        stranded = "%s?fieldSelector=spec.nodeName%%3D%s" % (self.path("Pod"), self.namespace)
        wait_for("the node has a pod", lambda: self.api.get(stranded)["items"])
        self.api.ask("PATCH", node + "/status",
                     {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}})
        self.undo(self.rollback_to(step), step.before, must_succeed=False)
        self.api.ask("DELETE", node)
        self.api.ask("DELETE", stranded + "&gracePeriodSeconds=0")
        self.undo(self.rollback_to(step), step.before)

    def roll_back_reinstalled_release(self):
        before = {name: dict(values) for name, values in self.values.items()}
        step = Step("shop", self.cluster.revision(), before, set(), {}, 0)
        self.cluster.run("helm", "uninstall", "shop", "-n", self.namespace)
        wait_for("its pods are gone", lambda: not self.pods("shop"))
        self.change_field("shop", self.dice.choice(["release", "conf", "mode"]))
        self.undo(self.rollback_to(step), step.before)

    def write_after_preview(self):
        step = self.change_field("web", "release")
        preview = self.cluster.run("reckon", *self.rollback_to(step), "--dry-run", "--json")
        self.change_field("db", self.dice.choice(["release", "conf", "mode"]))
        words = [*self.rollback_to(step), "--plan", json.loads(preview.stdout)["plan"]]
        expect(self.undo(words, step.before, must_succeed=False), "the plan is out of date")

    def run(self, command):
        self.renew()
        self.rotate_token()
        for app in KINDS:
            self.write(app, {**{field: self.new_value() for field in FIELDS}, "image": "1"})
        self.await_record()
        count = self.dice.randint(2, 4)
        for number in range(1, count + 1):
            self.dice.choice([self.renew, self.rotate_token])()
            if command is Case.undo_incident and number == count:
                self.steps.append(self.write("web", {"image": MISSING_IMAGE}))
            else:
                self.change(may_break=number == count and command in (Case.roll_back, Case.revert))
        command(self)
        self.check_tokens()
        self.roll_back(self.steps[0])
        self.api.ask("DELETE", "/api/v1/namespaces/" + self.namespace)


COMMANDS = [Case.roll_back, Case.revert, Case.roll_back_object, Case.undelete, Case.undo_incident,
            Case.fail_to_apply, Case.revert_file_that_is_read_once, Case.roll_back_moved_tag,
            Case.roll_back_with_failed_node, Case.roll_back_reinstalled_release,
            Case.write_after_preview]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon", help="the binary")
    parser.add_argument("--seed", type=int, default=1, help="the seed of the first case")
    parser.add_argument("--count", type=int, default=6, help="the number of cases")
    parser.add_argument("--long", action="store_const", dest="count", const=44, help="--count 44")
    options = parser.parse_args()
    helm = conda.install("helm") / "bin/helm"
    machine.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-containers-") as folder, \
            machine.Machine(options.reckon, folder, servers=1, nodes=1,
                            registry=int(machine.image()[1])) as host:
        host.kubectl = machine.kubectls()[-1]
        cluster = Cluster(host)
        pathlib.Path(folder, "bin/helm").symlink_to(helm)
        people = []
        for name in "ann", "bob":
            cluster.user(name)
            people.append(https.Client(host.api(1), https.Kubeconfig(folder + "/" + name).context(),
                                       headers={"User-Agent": "kubectl/v1.34.3"}))
        for seed in range(options.seed, options.seed + options.count):
            command = COMMANDS[seed % len(COMMANDS)]
            print("--seed %d: %s" % (seed, command.__name__), flush=True)
            Case(cluster, people, seed).run(command)
        print("; ".join("%s: %d" % one for one in sorted(COUNTS.items())))


if __name__ == "__main__":
    main()
