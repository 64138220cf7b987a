# SPDX-License-Identifier: Apache-2.0
"""Kubernetes as the source of a mirror or an import, with a user who may only read."""

import base64
import datetime
import json
import os
import pathlib
import subprocess
import sys

from tests.programs import harness
from tests.programs.harness import TIMEOUT_S, expect, wait_for
from tests.support import daemon, https

RBAC = "/apis/rbac.authorization.k8s.io/v1/"
TOKENS = {user: user + "-token"
          for user in ("reader", "ann", "bob", "carol", "dave", "eve", "viewer")}
WIDGETS = harness.resource(
    "apiextensions.k8s.io/v1", "CustomResourceDefinition", "widgets.example.com", spec={
        "group": "example.com", "scope": "Namespaced",
        "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
            "openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]})
# Bodies of Secrets are sent on purpose: a mirror must not keep them.
POLICY = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
          "rules": [{"level": "Metadata", "users": ["reader"]},
                    {"level": "None", "verbs": ["get", "list", "watch"]},
                    {"level": "RequestResponse", "resources": [{"resources": ["secrets"]}]},
                    {"level": "Metadata"}]}


class Source(harness.Kubernetes):
    """With an audit log. `flags` are added whenever the API server starts."""

    def __init__(self, folder):
        folder.mkdir()
        super().__init__(str(folder))
        self.path, self.flags = folder, []
        (folder / "policy.json").write_text(json.dumps(POLICY))
        (folder / "tokens.csv").write_text("".join(
            "%s,%s,%s\n" % (token, user, user) for user, token in TOKENS.items()))

    def __exit__(self, failure, *_):
        self.kill(*self.processes)
        if failure is not None:
            subprocess.run("tail -n 3 %s/*.log" % self.folder, shell=True, check=False)

    def start_api(self, *flags):
        super().start_api("--token-auth-file=%s/tokens.csv" % self.folder,
                          "--audit-policy-file=%s/policy.json" % self.folder,
                          "--audit-log-path=%s/audit.jsonl" % self.folder, *self.flags, *flags)

    def restart_api(self):
        self.kill("kube-apiserver")
        self.start_api()
        self.wait_for_path("/readyz")

    def compact(self):
        revision = self.client().get("/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"]
        subprocess.run(["etcdctl", "--endpoints=127.0.0.1:%d" % self.ports["etcd"], "compact",
                        revision], check=True, capture_output=True)

    def client(self, user=None):
        tls = https.context(self.cert) if user else self.tls
        return https.Client(self.ports["api"], tls, TOKENS.get(user))

    def bind(self, name, users, rules):
        admin = self.client()
        admin.ask("POST", RBAC + "clusterroles", {"metadata": {"name": name}, "rules": rules})
        admin.ask("POST", RBAC + "clusterrolebindings", {
            "metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": name},
            "subjects": [{"kind": "User", "name": user} for user in users]})

    def allow_reading(self, groups=("*",)):
        self.bind("reader-%d" % len(groups), ["reader"], [
            {"apiGroups": groups, "resources": ["*"], "verbs": ["get", "list", "watch"]}])

    def define(self, definition):
        admin = self.client()
        admin.ask("POST", harness.DEFINITIONS, definition)
        spec = definition["spec"]
        self.wait_for_path("/apis/%s/v1/%s" % (spec["group"], spec["names"]["plural"]))

    def kubeconfig(self, name, user, **cluster):
        path = self.path / (name + ".kubeconfig")
        path.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "a",
            "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
            "clusters": [{"name": "a", "cluster": {
                "server": "https://127.0.0.1:%d" % self.ports["api"],
                "certificate-authority": str(self.cert), **cluster}}],
            "users": [{"name": "a", "user": user}]}))
        return str(path)

    def expect_only_reads(self):
        events = [json.loads(line) for line in (self.path / "audit.jsonl").read_text().splitlines()
                  if '"username":"reader"' in line and line.endswith("}")]
        verbs = {event["verb"] for event in events if event["user"]["username"] == "reader"}
        expect({"list"} <= verbs <= {"get", "list", "watch"}, "only reads, not %s" % verbs)
        print("the source's audit log has %d requests of the reader: %s" % (len(events), verbs))


class Mirror:
    def __init__(self, data, kubeconfig, *flags, reckon=None):
        self.reckon, self.data = os.path.realpath(reckon or sys.argv[1]), pathlib.Path(data)
        self.port = harness.free_port()
        self.command = [self.reckon, "mirror", "--data", data, "--kubeconfig", kubeconfig,
                        "--api", "127.0.0.1:%d" % self.port, *flags]
        self.process = self.client = self.tls = self.stderr = None

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, failure, *_):
        if failure is None:
            self.stop()
        else:
            self.kill()
            subprocess.run(["tail", "-n", "150", "%s.log" % self.data], check=False)

    def start(self):
        self.process = daemon.start(self.command, "%s.log" % self.data)
        self.tls = https.admin_context(self.data)
        self.client = https.Client(self.port, self.tls)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.terminate()
        code = self.process.wait(timeout=TIMEOUT_S)
        expect(code == 0, "exit code 0: " + pathlib.Path("%s.log" % self.data).read_text()[-6000:])

    def run(self, *words, code=0, stdin=None):
        done = subprocess.run([self.reckon, *words, "--data", self.data], capture_output=True,
                              input=stdin, text=True, timeout=TIMEOUT_S, check=False)
        self.stderr = done.stderr
        if words[0] != "kubeconfig":
            print("$ reckon %s\n%s%s" % (" ".join(words), done.stdout[-2500:], done.stderr[-2000:]))
        expect(done.returncode == code, "exit code %d, not %d" % (code, done.returncode))
        return done.stdout + (done.stderr if code else "")

    def find(self, path):
        """The object, or None."""
        expect(self.process.poll() is None, "the mirror still runs")
        code, text = self.client.request("GET", path)
        return json.loads(text) if code == 200 else None

    def wait(self, what, path, is_right=bool):
        return wait_for(what, lambda: (one := self.find(path)) and is_right(one) and one)

    def wait_for_sync(self, after=0.0):
        return self.wait("the mirror is in sync", "/record/mirror", lambda status: seconds(
            status["gaps"][-1].get("to", "1970-01-01T00:00:00.0Z")) > after)

    def history(self, kind, name, namespace="shop"):
        return self.client.get("/record/history?type=%s&namespace=%s&name=%s&limit=10000" % (
            kind, namespace, name))["items"]


def seconds(text):
    return datetime.datetime.strptime(text, "%Y-%m-%dT%H:%M:%S.%f%z").timestamp()


def encode(text):
    return base64.b64encode(text.encode()).decode()


def comparable(value):
    """Remove nulls and empty values, which docs/reference/differences.md allows to differ."""
    if isinstance(value, dict):
        parts = {key: comparable(one) for key, one in value.items()}
        return {key: one for key, one in parts.items() if one not in (None, {}, [], "")}
    return [comparable(one) for one in value] if isinstance(value, list) else value


def by_name(items):
    """A list's objects, without their resourceVersion, which each cluster counts for itself."""
    for one in items:
        one["metadata"].pop("resourceVersion")
    return {(one["metadata"].get("namespace"), one["metadata"]["name"]): comparable(one)
            for one in items}
