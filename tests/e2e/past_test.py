#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Point-in-time reads with unmodified kubectl: `kubectl --server URL/at/WHEN` is read-only.

    past_test.py RECKON

One server on loopback. Exits 77 (ctest: skipped) without kubectl.
"""

import json
import re
import subprocess
import sys
import tempfile

from tests.e2e import kubectl_test as here


class Reader:
    def __init__(self, cluster, kubectl):
        self.cluster = cluster
        self.kubectl = kubectl
        with open(cluster.config(1), encoding="utf-8") as config:
            self.server = re.search(r"server: (\S+)", config.read()).group(1)

    def run(self, words, when=None, code=0, user=()):
        at = [] if when is None else ["--server", "%s/at/%s" % (self.server, when)]
        done = subprocess.run(
            [self.kubectl, "--kubeconfig", self.cluster.config(1), *at, *user, *words.split()],
            capture_output=True, text=True, timeout=here.TIMEOUT_S, check=False)
        if (done.returncode == 0) != (code == 0):
            raise SystemExit("%s %s: exit code %d\n%s%s" % (
                self.kubectl, words, done.returncode, done.stdout, done.stderr))
        return done.stdout + done.stderr

    def expect(self, pattern, words, when=None, **options):
        text = self.run(words, when, **options)
        if not re.search(pattern, text, re.MULTILINE):
            raise SystemExit("%s %s at %s: %r is not in\n%s" % (
                self.kubectl, words, when, pattern, text))
        return text


def try_kubectl(cluster, kubectl, name):
    """Read the past states of a namespace with one kubectl version."""
    reader = Reader(cluster, kubectl)
    reader.run("create namespace " + name)
    reader.run("create configmap settings --from-literal=colour=blue -n " + name)
    reader.run("create secret generic db --from-literal=password=old-one -n " + name)
    made = json.loads(reader.run("get secret db -o json -n " + name))["metadata"]
    then = made["resourceVersion"]
    reader.run("patch configmap settings -p {\"data\":{\"colour\":\"red\"}} -n " + name)
    reader.run("delete secret db -n " + name)

    reader.expect("colour: red", "get configmap settings -o yaml -n " + name)
    reader.expect("colour: blue", "get configmap settings -o yaml -n " + name, then)
    reader.expect("as of revision %s, " % then, "get configmap settings -n " + name, then)
    reader.expect(r"^configmap/settings[^\n]*\n(.*\n)*secret/db ", "get cm,secret -n " + name, then)
    reader.expect(r"^%s +db +Opaque +1 " % name, "get secrets -A", then)
    reader.expect(r"^colour:\n----\nblue", "describe configmap settings -n " + name, then)
    reader.expect("NotFound", "get secret db -n " + name, code=1)
    reader.expect("NotFound", "get configmap settings -n " + name, int(then) - 2, code=1)
    reader.expect("colour: red", "get configmap settings -o yaml -n " + name,
                  "2999-01-02T03:04:05Z")
    reader.expect("colour: red", "get configmap settings -o yaml -n " + name, "-0s")
    reader.run("explain configmap.data", then)
    reader.expect("settings", "get configmaps --chunk-size=1 -n " + name, then)

    reader.expect("kubectl rollback", "delete configmap settings -n " + name, then, code=1)
    reader.expect("kubectl rollback", "annotate configmap settings a=b -n " + name, then, code=1)
    reader.expect("revision 999999999 does not exist", "get namespaces", "999999999", code=1)
    reader.expect("before this cluster or mirror", "get namespaces", "1970-01-02T03:04:05Z",
                  code=1)
    reader.expect("expected a revision", "get namespaces", "yesterday", code=1)
    reader.run("delete namespace " + name)
    return then


def try_rights(cluster, kubectl):
    """Reading the past requires a permission in addition to read access to the resource."""
    reader = Reader(cluster, kubectl)
    alice = ("--as", "alice")
    reader.run("create clusterrolebinding alice-sees --clusterrole=view --user=alice")
    reader.run("get configmaps -A", user=alice)
    now = json.loads(reader.run("get namespace default -o json"))["metadata"]["resourceVersion"]
    reader.expect("orbidden", "get configmaps -A", now, user=alice, code=1)
    reader.run("create clusterrolebinding alice-looks-back --clusterrole=reckon:past --user=alice")
    reader.run("get configmaps -A", now, user=alice)
    reader.expect("orbidden", "get secrets -A", now, user=alice, code=1)


def try_watch(cluster, kubectl, when):
    """A watch under /at delivers the state at that point, and no later changes."""
    reader = Reader(cluster, kubectl)
    text = reader.run("get --raw /at/%s/api/v1/configmaps?watch=true&timeoutSeconds=3" % when)
    events = [json.loads(line) for line in text.splitlines() if line.startswith("{")]
    colours = [event["object"]["data"]["colour"] for event in events
               if event["object"]["metadata"]["name"] == "settings"]
    if {event["type"] for event in events} != {"ADDED"} or "blue" not in colours:
        raise SystemExit("a watch of the past tells %s" % text)


def try_restarted_watch(cluster, kubectl, then):
    """A watch can resume at a revision from before the server's restart."""
    reader = Reader(cluster, kubectl)
    text = reader.run("get --raw /api/v1/configmaps?watch=true&timeoutSeconds=3&resourceVersion=%s"
                      % then)
    events = [json.loads(line) for line in text.splitlines()]
    told = [event["type"] for event in events
            if event["object"].get("metadata", {}).get("name") == "settings"]
    if told != ["MODIFIED", "DELETED"]:
        raise SystemExit("a watch from revision %s on tells %s" % (then, text))
    listed = json.loads(reader.run(
        "get --raw /api/v1/configmaps?resourceVersionMatch=Exact&resourceVersion=%s" % then))
    if "settings" not in [item["metadata"]["name"] for item in listed["items"]]:
        raise SystemExit("the list as of revision %s is %s" % (then, listed))


def main():
    kubectls = here.kubectls()
    if not kubectls:
        print("there is no kubectl")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="reckon-past-") as folder:
        cluster = here.Cluster(sys.argv[1], folder)
        try:
            cluster.start(1)
            for number, kubectl in enumerate(kubectls):
                then = try_kubectl(cluster, kubectl, "shop%d" % number)
                print("%s: the past is there" % kubectl)
            try_rights(cluster, kubectls[-1])
            try_watch(cluster, kubectls[-1], then)
            if cluster.stop() != [0]:
                raise SystemExit("the server did not end well")
            cluster.start(1)
            Reader(cluster, kubectls[-1]).expect(
                "colour: blue",
                "get configmap settings -o yaml -n shop%d" % (len(kubectls) - 1), then)
            try_restarted_watch(cluster, kubectls[-1], then)
            if cluster.stop() != [0]:
                raise SystemExit("the server did not end well")
        finally:
            cluster.abort()


if __name__ == "__main__":
    main()
