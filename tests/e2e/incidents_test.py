#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""`reckon incidents` names the change that broke real containers, and its undo command works.

    incidents_test.py RECKON [TEST...]

Each printed command is run by a shell, as a user would paste it. Exits 77 (ctest: skipped) where
something is missing.
"""

import base64
import json
import os
import pty
import re
import subprocess
import sys
import tempfile
import time

from tests.e2e import machine
from tests.support import polling, selection

WAIT = "--timeout=%ds" % machine.TIMEOUT_S
SCRIPT = ('trap "exit 0" TERM; [ $MODE = fast ] || echo "invalid mode $MODE"; '
          '[ "$MODE $PASSWORD" = "fast good" ] || exit 3; sleep 9999 & wait')
# A rolling update then keeps the old pod, with which the failing one is compared.
NEEDS_PASSWORD = {"exec": {"command": ["sh", "-c", "[ $PASSWORD = good ]"]},
                  "periodSeconds": 1, "timeoutSeconds": 20}
TYPO = "a-password-with-a-typo"
ENCODED = base64.b64encode(TYPO.encode()).decode()


class Shop:
    def __init__(self, here):
        self.here = here
        folder = os.path.join(here.folder, "bin")
        os.makedirs(folder)
        os.symlink(here.reckon, os.path.join(folder, "reckon"))
        os.symlink(here.kubectl, os.path.join(folder, "kubectl"))
        self.environment = dict(os.environ, KUBECONFIG=here.config,
                                PATH=folder + ":" + os.environ["PATH"])

    def k(self, *words, **options):
        return self.here.k(*words, "-n", "shop", **options)

    def shell(self, command, code=0):
        done = subprocess.run(command, shell=True, capture_output=True, text=True, check=False,
                              timeout=machine.TIMEOUT_S, env=self.environment)
        print("$ %s\n%s%s" % (command, done.stdout, done.stderr), flush=True)
        if done.returncode != code:
            raise SystemExit("%s: exit code %d" % (command, done.returncode))
        return done.stdout

    def on_terminal(self, command, answers):
        """Runs a command that fails, and returns its standard output."""
        ours, theirs = pty.openpty()
        os.write(ours, answers.encode())
        done = subprocess.run(["setsid", "--ctty", "--wait", *command.split()], stdin=theirs,
                              stderr=theirs, stdout=subprocess.PIPE, text=True, check=False,
                              timeout=machine.TIMEOUT_S, env=self.environment)
        os.close(ours)
        os.close(theirs)
        print("$ %s\n%s" % (command, done.stdout), flush=True)
        if done.returncode != 1:
            raise SystemExit("%s: exit code %d" % (command, done.returncode))
        return done.stdout

    def incidents(self, name):
        path = "/record/incidents?namespace=shop&type=deployment&name=" + name
        return json.loads(self.here.k("get", "--raw", path, tells=False))["items"]

    def apply(self, document):
        path = os.path.join(self.here.folder, "object.json")
        with open(path, "w", encoding="utf-8") as file:
            json.dump(document, file)
        self.k("apply", "-f", path)

    def deploy(self, name, **fields):
        container = {
            "name": "main", "image": machine.image()[0] + ":1", "command": ["sh", "-c", SCRIPT],
            "env": [
                {"name": "MODE", "valueFrom": {"configMapKeyRef": {"name": name, "key": "mode"}}},
                {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": name, "key": "key"}}}]}
        self.k("create", "configmap", name, "--from-literal=mode=fast", "--from-literal=other=1")
        self.k("create", "secret", "generic", name, "--from-literal=key=good")
        self.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
                    "spec": {"selector": {"matchLabels": {"app": name}}, "template": {
                        "metadata": {"labels": {"app": name}},
                        "spec": {"containers": [{**container, **fields}]}}}})
        self.k("rollout", "status", "deployment/" + name, WAIT)

    def expect_incident(self, name, symptom, pattern):
        """Returns the text of `reckon incidents`."""
        texts = []

        def matches():
            texts.append(self.shell("reckon incidents deployment/%s -n shop --since 1h" % name))
            return re.search(pattern, texts[-1], re.DOTALL)

        self.here.until(lambda: any(item["symptom"] == symptom for item in self.incidents(name)),
                        "deployment/%s has the symptom %s" % (name, symptom))
        self.here.until(matches, "the output is like %r" % pattern)
        return texts[-1]

    def undo(self, name, text):
        self.shell(re.search(r"undo: +(.*)", text).group(1))
        self.k("rollout", "status", "deployment/" + name, WAIT)
        self.here.until(lambda: all("end" in item for item in self.incidents(name)),
                        "the incident has ended")


def let_pods_prove_themselves():
    """A pod counts as having worked after 2 s, plus three times what a failure takes."""
    proven = time.monotonic() + 6
    polling.wait_for("the pod has worked long enough", lambda: time.monotonic() > proven)


def a_bad_image_is_undone_and_a_later_change_stays(shop):
    shop.deploy("web")
    shop.k("set", "image", "deployment/web", "main=%s:typo" % machine.image()[0], "--as", "ann",
           "--as-group", "system:masters")
    shop.k("patch", "configmap", "web", "-p", '{"data":{"mode":"fast","other":"2"}}')
    shop.k("label", "deployment", "web", "team=blue")
    text = shop.expect_incident("web", "ImagePull", (
        r"deployment/web +ImagePull +since .*ongoing.*cause: +deployment/web: "
        r"spec.template.spec.containers\[main\].image .*typo.*"
        r"by: +admin as ann with kubectl set image.*"
        r"reason: +compared: pod/web-\S+ fails with this change"))
    shop.undo("web", text)
    if shop.here.get("deployment", "web", "-n", "shop")["metadata"]["labels"] != {"team": "blue"}:
        raise SystemExit("the rollback undid the label")


def a_config_map_hurts_at_the_next_restart(shop):
    shop.deploy("api")
    let_pods_prove_themselves()
    shop.k("patch", "configmap", "api", "-p", '{"data":{"mode":"fsat"}}')
    shop.k("patch", "configmap", "api", "-p", '{"data":{"other":"2"}}')
    shop.k("annotate", "deployment", "api", "note=harmless")
    if shop.incidents("api"):
        raise SystemExit("an incident before the restart")
    shop.k("delete", "pods", "-l", "app=api")
    text = shop.expect_incident("api", "CrashLoop", (
        "deployment/api +CrashLoop.*exits with code 3.*log: +invalid mode fsat.*"
        "cause: +configmap/api: data.mode fast → fsat.*reason: +compared"))
    if not any("cause" in item for item in shop.incidents("api")):
        raise SystemExit("the API, which reads no logs, names no cause")
    shop.undo("api", text)
    if shop.here.get("configmap", "api", "-n", "shop")["data"] != {"mode": "fast", "other": "2"}:
        raise SystemExit("the rollback undid the other key")


def two_edits_are_listed_in_twenty_lines(shop):
    shop.deploy("bill", command=["sh", "-c", "seq 30; " + SCRIPT])
    let_pods_prove_themselves()
    shop.k("patch", "configmap", "bill", "-p", '{"data":{"mode":"fsat"}}')
    for number in range(8):
        shop.k("create", "configmap", "note-%d" % number)
    shop.k("set", "env", "deployment/bill", "POOL=20")
    text = shop.expect_incident("bill", "CrashLoop", (
        r"invalid mode fsat.*cause unknown\n +changes: \* deployment/bill.*POOL.*"
        r"- configmap/note-7 created.*\* configmap/bill: data.mode"))
    if len(text.splitlines()) > 20:
        raise SystemExit("the answer has more than 20 lines")
    shop.k("delete", "deployment", "bill")


def a_secret_stays_secret(shop):
    shop.deploy("db", readinessProbe=NEEDS_PASSWORD)
    shop.k("patch", "secret", "db", "-p", '{"stringData":{"key":"%s"}}' % TYPO)
    shop.k("rollout", "restart", "deployment/db")
    text = shop.expect_incident("db", "CrashLoop", "cause: +secret/db: data.key")
    if ENCODED in text + shop.shell("reckon incidents -A -o json"):
        raise SystemExit("the value is shown")
    if ENCODED not in shop.shell("reckon incidents -n shop --show-secrets"):
        raise SystemExit("the value is not shown on request")

    path = "/record/incidents?namespace=shop&secrets=true&workloads=true"
    shop.here.k("get", "--raw", path, "--as", "bob", code=1, expect="Forbidden")
    shop.here.k("create", "clusterrolebinding", "bob", "--clusterrole=reckon:past", "--user=bob")
    answer = json.loads(shop.here.k("get", "--raw", path, "--as", "bob"))
    if answer["items"] or answer["workloads"]:
        raise SystemExit("a user without permissions sees something")
    shop.k("create", "rolebinding", "bob", "--clusterrole=view", "--user=bob")
    shop.here.until(lambda: '"hidden":true' in shop.here.k("get", "--raw", path, "--as", "bob"),
                    "a viewer learns that the cause is hidden")
    # The note about permissions names Secrets, as it does for a namespace that has none.
    shop.here.k("create", "rolebinding", "bob", "-n", "kube-public", "--clusterrole=view",
                "--user=bob")
    empty = shop.here.k("get", "--raw", path.replace("shop", "kube-public"), "--as", "bob")
    answer = json.loads(shop.here.k("get", "--raw", path, "--as", "bob"))
    for notes in "notChecked", "coverage":
        if answer.pop(notes) != json.loads(empty.replace("kube-public", "shop"))[notes]:
            raise SystemExit("the note about permissions depends on hidden objects")
    if re.search("secret|" + ENCODED, json.dumps(answer)):
        raise SystemExit("a viewer learns of the Secret")
    workloads = json.loads(shop.here.k("get", "--raw", path, "--as", "bob"))["workloads"]
    if not any(item["name"] == "db" and item["created"] for item in workloads):
        raise SystemExit("a viewer does not see the workload")
    shop.undo("db", text)


def a_webhook_without_a_server_refuses_the_next_pod(shop):
    shop.deploy("cart")
    shop.apply({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": "check"}, "webhooks": [{
            "name": "pods.check.example.org", "sideEffects": "None",
            "admissionReviewVersions": ["v1"],
            "clientConfig": {"service": {"namespace": "shop", "name": "absent"}},
            "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
                       "resources": ["pods"]}]}]})
    shop.k("delete", "pods", "-l", "app=cart")
    shop.undo("cart", shop.expect_incident(
        "cart", "CreateFailed", "cause: +validatingwebhookconfiguration/check created"))


def the_cause_behind_an_operator_is_its_custom_resource(shop):
    shop.apply({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "stores.example.org"},
        "spec": {"group": "example.org", "scope": "Namespaced",
                 "names": {"plural": "stores", "kind": "Store"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
                     "openAPIV3Schema": {"type": "object",
                                         "x-kubernetes-preserve-unknown-fields": True}}}]}})
    shop.k("wait", "--for=condition=Established", "crd/stores.example.org", WAIT)
    store = {"apiVersion": "example.org/v1", "kind": "Store"}
    shop.apply({**store, "metadata": {"name": "main"}, "spec": {"version": "1"}})
    shop.deploy("store")
    shop.k("patch", "store", "main", "--type=merge", "-p", '{"spec":{"version":"typo"}}')
    # Act as an operator. kubectl is not used, because its requests count as a user's.
    uid = shop.here.get("store", "main", "-n", "shop")["metadata"]["uid"]
    operator = shop.here.connect()
    operator.ask("PATCH", "/apis/apps/v1/namespaces/shop/deployments/store", {
        "metadata": {"ownerReferences": [
            {**store, "name": "main", "uid": uid, "controller": True}]},
        "spec": {"template": {"spec": {"containers": [
            {"name": "main", "image": machine.image()[0] + ":typo"}]}}}},
        media="application/strategic-merge-patch+json")
    text = shop.expect_incident("store", "ImagePull", "cause: +store/main: spec.version .* → typo")
    shop.shell(re.search(r"undo: +(.*)", text).group(1))
    if shop.here.get("store", "main", "-n", "shop")["spec"] != {"version": "1"}:
        raise SystemExit("the custom resource was not restored")


def a_call_that_only_dns_shows_is_followed(shop):
    shop.deploy("stock", command=["httpd", "-f", "-p", "8080", "-h", "/www"],
                ports=[{"containerPort": 8080}])
    shop.k("expose", "deployment", "stock", "--port=80", "--target-port=8080")
    script = ("mkdir -p /tmp; while timeout 20 wget -q -O /dev/null http://st''ock; "
              "do sleep 3; : >/tmp/ok; done")
    shop.deploy("till", readinessProbe={"exec": {"command": ["ls", "/tmp/ok"]}, "periodSeconds": 1,
                                        "timeoutSeconds": 20},
                command=["sh", "-c", script])
    shop.here.until(lambda: "Resolved stock.shop.svc" in shop.k("get", "events", tells=False),
                    "the agent reports the lookup")
    shop.apply({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "extra"}},
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "stock"},
         "spec": {**shop.here.get("deployment", "stock", "-n", "shop")["spec"],
                  "revisionHistoryLimit": 3}},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "stock"},
         "spec": {"ports": [{"port": 80, "targetPort": 9999}]}}]})
    shop.here.until(lambda: any(item.get("cause", {}).get("evidence") == "evaluated"
                                for item in shop.incidents("till")), "the Service is blamed")
    text = shop.shell("reckon incidents deployment/till -n shop")
    command = "reckon incidents --undo " + re.search("id: +(.*)", text)[1]
    shop.shell(command + " --dry-run")
    shop.shell(command + " --release", code=1)
    shop.shell(command)
    shop.k("rollout", "status", "deployment/till", WAIT)
    shop.k("get", "configmap", "extra")
    shop.shell(command, code=1)


def an_undo_asks_first_and_fails_if_it_does_not_help(shop):
    def image():
        return shop.here.get("deployment", "pay", "-n", "shop")["spec"]["template"]["spec"][
            "containers"][0]["image"]

    shop.deploy("pay", readinessProbe=NEEDS_PASSWORD)
    good = image()
    shop.k("set", "image", "deployment/pay", "main=%s:typo" % machine.image()[0])
    text = shop.expect_incident("pay", "ImagePull", "cause: +deployment/pay")
    shop.k("patch", "secret", "pay", "-p", '{"stringData":{"key":"bad"}}')
    shop.k("delete", "pods", "-l", "app=pay")
    command = "reckon incidents --timeout 1 --undo " + re.search("id: +(.*)", text)[1]
    if "restore" not in shop.on_terminal(command, "n\n").partition("Undo:")[2] or image() == good:
        raise SystemExit("the plan is not shown, or was applied without consent")
    if "Done" in shop.on_terminal(command, "y\n") or image() != good:
        raise SystemExit("the undo was not applied, or is called a success")
    shop.k("delete", "deployment", "pay")


def unknown_names_are_errors(shop):
    for words in "incidents -n shpo", "history deployment/wbe -n shop", "incidents --undo 0":
        shop.shell("reckon " + words, code=1)


TESTS = (a_bad_image_is_undone_and_a_later_change_stays, a_config_map_hurts_at_the_next_restart,
         two_edits_are_listed_in_twenty_lines,
         a_secret_stays_secret, a_webhook_without_a_server_refuses_the_next_pod,
         the_cause_behind_an_operator_is_its_custom_resource, unknown_names_are_errors,
         an_undo_asks_first_and_fails_if_it_does_not_help,
         a_call_that_only_dns_shows_is_followed)


def main():
    tests = selection.chosen(TESTS, sys.argv[2:])
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-incidents-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=1,
                            registry=int(machine.image()[1])) as here:
        here.kubectl = kubectls[-1]
        shop = Shop(here)
        here.expect_nodes()
        here.k("create", "namespace", "shop")
        if not shop.shell("reckon incidents -A").startswith("No incidents since "):
            raise SystemExit("a new cluster has incidents")
        for test in tests:
            print("--- %s" % test.__name__, flush=True)
            test(shop)
    return 0


if __name__ == "__main__":
    sys.exit(main())
