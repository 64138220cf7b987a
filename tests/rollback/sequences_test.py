#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Generates releases whose rollback takes several entries, on a node with real containers.

The oracle is the test's own model of the objects, and what each container prints when it starts.
Each run must do what its dry run said, also if it is interrupted and resumed after every entry.
"""

import argparse
import base64
import json
import random
import subprocess
import sys
import tempfile

from tests.e2e import machine
from tests.history import specification
from tests.programs.harness import expect
from tests.support.polling import wait_for

ADMISSION = "/apis/admissionregistration.k8s.io/v1/"
RBAC = "/apis/rbac.authorization.k8s.io/v1/"
POLICY_KINDS = ["validatingadmissionpolicies", "validatingadmissionpolicybindings"]
# What a case has, and how often.
FEATURES = {"immutable": 0.5, "selector": 0.4, "rollout": 0.6, "policy": 0.5, "old-policy": 0.15,
            "large": 0.15, "until": 0.5, "tenant": 0.4, "interrupted": 0.5}


def text_file(mode, later):
    return "mode %s\n%slater %s\n" % (mode, "".join("line %d\n" % i for i in range(5)), later)


def steps(response, first=1, last=sys.maxsize):
    return sorted((one["action"], one["kind"], one["name"]) for one in response["changes"]
                  if first <= one.get("entry", 1) <= last)


class Case:
    def __init__(self, here, seed):
        self.here, self.api, self.name = here, here.connect(), "case-%d" % seed
        specification.observe(self.api)
        self.dice, self.has = random.Random(seed), set()
        while not self.has & {"immutable", "selector", "policy", "large"}:
            self.has = {name for name, share in FEATURES.items() if self.dice.random() < share}
        self.core = "/api/v1/namespaces/%s/" % self.name
        self.settings = self.core + "configmaps/settings"
        self.web = "/apis/apps/v1/namespaces/%s/deployments/web" % self.name
        self.large = [self.core + "configmaps/large-%d" % i for i in range(5)
                      if "large" in self.has]
        self.headers = {"Impersonate-User": self.name} if "tenant" in self.has else {}

    def create(self, path, **fields):
        collection, name = path.rsplit("/", 1)
        self.api.ask("POST", collection, {"metadata": {"name": name}, **fields})

    def revision(self):
        return int(self.api.get(self.core + "pods")["metadata"]["resourceVersion"])

    def deploy(self, selector, release):
        self.create(self.web, spec={"selector": {"matchLabels": {"app": selector}}, "template": {
            "metadata": {"labels": {"app": selector}}, "spec": {
                "terminationGracePeriodSeconds": 1,
                "volumes": [{"name": "file", "configMap": {"name": "settings"}}],
                "containers": [{
                    "name": "web", "image": machine.image()[0] + ":1",
                    "command": ["sh", "-c", "trap exit TERM; echo $MODE $RELEASE $LATER "
                                "$(cat /file); sleep 9999 & wait"],
                    "env": [{"name": "RELEASE", "value": release}, {"name": "LATER", "value": "0"}],
                    "envFrom": [{"configMapRef": {"name": "settings"}}],
                    "volumeMounts": [
                        {"name": "file", "mountPath": "/file", "subPath": "file"}]}]}}})

    def set_variable(self, name, value):
        self.api.ask("PATCH", self.web, {"spec": {"template": {"spec": {"containers": [
            {"name": "web", "env": [{"name": name, "value": value}]}]}}}},
            media="application/strategic-merge-patch+json")

    def loaded(self):
        """Wait for the rollout, and return the words that its only pod has printed."""
        def look():
            web = self.api.get(self.web)
            pods = self.api.get(self.core + "pods")["items"]
            if (web["status"].get("observedGeneration") == web["metadata"]["generation"]
                    and web["status"].get("updatedReplicas") and len(pods) == 1
                    and pods[0]["status"]["phase"] == "Running"
                    and "deletionTimestamp" not in pods[0]["metadata"]):
                code, text = self.api.request(
                    "GET", "%spods/%s/log" % (self.core, pods[0]["metadata"]["name"]))
                return code == 200 and text.split()
            return None
        return wait_for("the rollout ends", look, retry_on=())

    def forbid_good_mode(self, name):
        self.create("%s%s/%s" % (ADMISSION, POLICY_KINDS[0], name), spec={
            "validations": [{"expression": "object.data.MODE != 'good'"}], "matchConstraints": {
                "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": self.name}},
                "resourceRules": [{
                    "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"],
                    "resources": ["configmaps"], "resourceNames": ["settings"]}]}})
        self.create("%s%s/%s" % (ADMISSION, POLICY_KINDS[1], name),
                    spec={"policyName": name, "validationActions": ["Deny"]})

    def install(self):
        self.create(self.core[:-1])
        self.create(self.settings, data={"MODE": "good", "file": text_file("good", 0)})
        self.deploy("old", "1")
        for path in self.large:
            self.create(path, binaryData={
                "noise": base64.b64encode(self.dice.randbytes(900_000)).decode()})
        self.create(RBAC + "clusterroles/" + self.name, rules=[
            {"nonResourceURLs": ["/record/rollback"], "verbs": ["post"]},
            {"apiGroups": ["*"], "resources": POLICY_KINDS, "resourceNames": [self.name],
             "verbs": ["get", "delete"]}])
        for path, role in (("clusterrolebindings/", self.name),
                           ("namespaces/%s/rolebindings/" % self.name, "edit")):
            self.create(RBAC + path + self.name, roleRef={"kind": "ClusterRole", "name": role},
                        subjects=[{"kind": "User", "name": self.name}])
        if "old-policy" in self.has:
            self.forbid_good_mode(self.name + "-old")
        self.loaded()

    def release(self):
        self.api.ask("PATCH", self.settings, {
            "data": {"MODE": "bad", "file": text_file("bad", 0)},
            "immutable": "immutable" in self.has or None})
        if "selector" in self.has:
            self.api.ask("DELETE", self.web)
            self.deploy("new", "2")
        elif "rollout" in self.has:
            self.set_variable("RELEASE", "2")
        for path in self.large:
            self.api.ask("DELETE", path)
        if "policy" in self.has:
            self.forbid_good_mode(self.name)

    def change_later(self):
        self.api.ask("PATCH", self.settings, {"metadata": {"labels": {"later": "1"}}})
        if "immutable" not in self.has:
            self.api.ask("PATCH", self.settings, {"data": {"file": text_file("bad", 1)}})
        self.set_variable("LATER", "1")
        self.loaded()

    def post(self, request, codes=(200,)):
        return self.api.ask("POST", "/record/rollback", request, codes, headers=self.headers)

    def repeat(self, request):
        """Send the request until the garbage collector has done its part."""
        def attempt():
            response = self.post(request, (200, 409))
            return "recreated only when" not in response.get(
                "waiting", response.get("message", "")) and response
        response = wait_for("the entry can be committed", attempt, retry_on=())
        expect("changes" in response, "a plan, not %s" % response)
        return response

    def run_requests(self, request, plan):
        response = self.post({**request, "plan": plan["plan"]})
        for entry in range(1, plan["entries"] + 1):
            if entry > 1 and "interrupted" in self.has:
                response = self.repeat(request)
                expect(steps(response) == steps(plan, entry), "the rest, not %s" % steps(response))
            if "next" in response:
                response = self.repeat(response["next"])
            expect(response.get("revision") and steps(response) == steps(plan, entry, entry),
                   "entry %d as in the dry run, not %s" % (entry, steps(response)))
        expect("next" not in response and "differs" not in str(response), "the end")

    def run_command(self, request, plan):
        done = subprocess.run([
            self.here.reckon, "rollback", "--data", self.here.server(1), "--replace", "--restart",
            "--json", "--yes", "--plan", plan["plan"],
            *("%(type)s/%(name)s" % one for one in request["objects"]),
            *("--%s=%d" % (name, request[name]) for name in ("to", "until") if name in request)],
            capture_output=True, text=True, check=False, timeout=machine.TIMEOUT_S)
        expect(done.returncode == 0 and "kept" not in done.stderr, "success: " + done.stderr)
        expect(json.loads(done.stdout)["entries"] == plan["entries"], "the planned entries")

    def check_result(self, start):
        later = int("until" in self.has)
        file = text_file("good", 0 if "immutable" in self.has else later)
        settings, words = self.api.get(self.settings), self.loaded()
        expect(settings["data"] == {"MODE": "good", "file": file} and "immutable" not in settings
               and len(settings["metadata"].get("labels", {})) == later, "not %s" % settings)
        expect(words == ["good", "1", str(later), *file.split()], "other values than %s" % words)
        expect(self.api.get(self.web)["spec"]["selector"] == {"matchLabels": {"app": "old"}},
               "the former selector")
        for path in self.large:
            self.api.get(path)
        self.api.ask("GET", "%s%s/%s" % (ADMISSION, POLICY_KINDS[0], self.name), codes=[404])
        # The first pod that the rollback starts is the right one.
        pod = self.api.get(self.core + "pods")["items"][0]
        with self.here.connect() as watcher:
            first = next(one["object"] for one in watcher.events(
                "%spods?watch=1&resourceVersion=%d" % (self.core, start)) if one["type"] == "ADDED")
        expect(first["metadata"]["uid"] == pod["metadata"]["uid"]
               and int(first["metadata"]["resourceVersion"])
               > int(settings["metadata"]["resourceVersion"]), "no pod in between")

    def run(self):
        self.install()
        types = ["ns", *(POLICY_KINDS if "policy" in self.has else [])]
        request = {"to": self.revision(), "replace": True, "restart": True, "sequence": True,
                   "objects": [{"type": one, "name": self.name} for one in types]}
        self.release()
        if "until" in self.has:
            request["until"] = self.revision()
        self.change_later()
        start = self.revision()
        if "old-policy" in self.has:
            for is_dry_run in True, False:
                refusal = self.post({**request, "dryRun": is_dry_run}, [422])
                expect(self.name + "-old" in refusal["message"], "the older policy refuses")
            expect(self.api.get(self.settings)["data"]["MODE"] == "bad", "no change")
            self.api.ask("DELETE", "%s%s/%s-old" % (ADMISSION, POLICY_KINDS[1], self.name))
        plan = self.post({**request, "dryRun": True})
        print("   ", " | ".join(", ".join("%s %s/%s" % one for one in steps(plan, i + 1, i + 1))
                                for i in range(plan["entries"])), flush=True)
        expect(not plan["breakage"], "nothing breaks: %s" % plan["breakage"])
        if self.has & {"interrupted", "tenant"}:
            self.run_requests(request, plan)
        else:
            self.run_command(request, plan)
        self.check_result(start)
        self.api.ask("DELETE", self.core[:-1])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon", help="the binary")
    parser.add_argument("--seed", type=int, default=1, help="the seed of the first case")
    parser.add_argument("--count", type=int, default=8, help="the number of cases")
    parser.add_argument("--long", action="store_const", dest="count", const=60, help="--count 60")
    options = parser.parse_args()
    machine.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-sequences-") as folder, \
            machine.Machine(options.reckon, folder, servers=1, nodes=1,
                            registry=int(machine.image()[1])) as here:
        for seed in range(options.seed, options.seed + options.count):
            case = Case(here, seed)
            print("--seed %d: %s" % (seed, " ".join(sorted(case.has))), flush=True)
            case.run()


if __name__ == "__main__":
    main()
