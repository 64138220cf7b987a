#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""`reckon fork`: an independent cluster that starts from another cluster's past state.

    fork_test.py RECKON [FORKS]

Forks one server on loopback that has simulated nodes. A fork must have the original's objects, run
rollouts, and contact nothing outside. One case applies the same change to FORKS forks (default 3).
If FORKS is given, only that case runs. Exits 77 (ctest: skipped) without kubectl.
"""

import collections
import concurrent.futures
import datetime
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading

from tests.e2e import kubectl_test as here
from tests.support import daemon, https

SECRETS = "/api/v1/secrets"
NODES = 4
FORKS = 3
AT_ONCE = 4
BEAT_S = 10


class Place:
    """A client for the cluster whose first server uses `data`, through kubectl or directly."""

    def __init__(self, kubectl, data, config):
        self.kubectl = kubectl
        self.config = config
        with open(os.path.join(data, "api-address"), encoding="utf-8") as address:
            self.client = https.Client(address.read().strip(), https.admin_context(data))

    def ask(self, method, path, body=None, code=200):
        return self.client.ask(method, path, body, codes=[code])

    def get(self, path):
        return self.ask("GET", path)

    def run(self, words, code=0, stdin=None):
        done = subprocess.run([self.kubectl, "--kubeconfig", self.config, *words.split()],
                              capture_output=True, text=True, errors="replace",
                              input=stdin, check=False, timeout=here.TIMEOUT_S)
        if (done.returncode == 0) != (code == 0):
            raise SystemExit("kubectl %s: exit code %d\n%s%s" % (
                words, done.returncode, done.stdout, done.stderr))
        return done.stdout + done.stderr

    def expect(self, pattern, words, **options):
        text = self.run(words, **options)
        if not re.search(pattern, text):
            raise SystemExit("kubectl %s: %r is not in\n%s" % (words, pattern, text))
        return text

    def revision(self):
        return self.get("/api/v1/namespaces")["metadata"]["resourceVersion"]

    def everything(self, below=""):
        """Return all objects of all resources, read under the URL prefix `below`."""
        found = {}
        groups = ["/api/v1"] + ["/apis/" + group["preferredVersion"]["groupVersion"]
                                for group in self.get("/apis")["groups"]]
        for group in groups:
            for resource in self.get(group)["resources"]:
                if "list" in resource["verbs"] and "/" not in resource["name"]:
                    path = "%s/%s" % (group, resource["name"])
                    for item in self.get(below + path)["items"]:
                        metadata = item["metadata"]
                        found[path, metadata.get("namespace"), metadata["name"]] = item
        return found


class Fork:
    """A directory that `reckon fork` made, and its server."""

    def __init__(self, cluster, name, *flags):
        self.reckon = cluster.reckon
        self.data = os.path.join(cluster.folder, name)
        self.config = self.data + ".kubeconfig"
        if "--from" not in flags:
            flags += ("--kubeconfig", cluster.config(1))
        self.told = cluster.run("fork", "--data", self.data, *flags)
        self.server = None

    def run(self, *words, code=0):
        done = subprocess.run([self.reckon, *words, "--data", self.data], capture_output=True,
                              text=True, check=False, timeout=here.TIMEOUT_S)
        if done.returncode != code:
            raise SystemExit("reckon %s: exit code %d\n%s%s" % (
                " ".join(words), done.returncode, done.stdout, done.stderr))
        return done.stdout + done.stderr

    def start(self, kubectl):
        self.server = daemon.start(
            [self.reckon, "server", "--data", self.data, "--api", "127.0.0.1:0"],
            self.data + ".trace")
        with open(self.config, "w", encoding="utf-8") as config:
            config.write(self.run("kubeconfig"))
        if "current-context: admin@fork-of-" not in self.run("kubeconfig"):
            raise SystemExit("the context has another name")
        return Place(kubectl, self.data, self.config)

    def stop(self):
        if self.server is not None:
            self.server.terminate()
            if self.server.wait(timeout=here.TIMEOUT_S) != 0:
                raise SystemExit("the fork did not end well")
            self.server = None

    def abort(self):
        if self.server is not None:
            self.server.kill()
            self.server.wait()


class Stranger:
    """Listens as a node, pod and API server of the original cluster. A fork must never connect."""

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]

    def was_met(self):
        self.listener.settimeout(0)
        try:
            self.listener.accept()[0].close()
            return True
        except BlockingIOError:
            return False


class Heart(threading.Thread):
    """Sends periodic Ready heartbeats for the simulated nodes until it is stopped."""

    def __init__(self, place, stranger):
        super().__init__(daemon=True)
        self.place = place
        self.stranger = stranger
        self.is_over = threading.Event()
        for number in range(1, NODES + 1):
            place.ask("POST", "/api/v1/nodes", {"metadata": {"name": "node%d" % number}}, code=201)
        self.beat()

    def beat(self):
        size = {"cpu": "8", "memory": "8Gi", "pods": "110"}
        now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
        for number in range(1, NODES + 1):
            self.place.ask("PATCH", "/api/v1/nodes/node%d/status" % number, {"status": {
                "capacity": size, "allocatable": size,
                "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
                "daemonEndpoints": {"kubeletEndpoint": {"Port": self.stranger.port}},
                "conditions": [{"type": "Ready", "status": "True", "reason": "Paper",
                                "lastHeartbeatTime": now}]}})

    def run(self):
        while not self.is_over.wait(BEAT_S):
            self.beat()

    def stop(self):
        self.is_over.set()
        self.join()


def fill(real):
    real.run("create namespace shop")
    real.run("create configmap settings --from-literal=colour=blue -n shop")
    real.run("create secret generic db --from-literal=password=old-one -n shop")
    real.run("create deployment web --image=example.org/web:1 --replicas=2 -n shop")
    for number in range(20):  # More data than fits in one response chunk.
        real.ask("POST", "/api/v1/namespaces/default/configmaps", {
            "metadata": {"name": "large%d" % number}, "data": {"x": "y" * 100000}}, code=201)
    real.run("wait --for=jsonpath={.status.replicas}=2 deployment/web -n shop --timeout=3m")
    real.run("wait --for=condition=PodScheduled pod --all -n shop --timeout=3m")


def it_is_all_there(cluster, real, forks):
    """A fork has what /at/REVISION shows, whatever happened since."""
    then = real.revision()
    expected = real.everything("/at/" + then)
    real.run("delete configmap settings -n shop")
    fork = Fork(cluster, "fork", "--at", then)
    forks.append(fork)
    if not re.search(r"a fork of \S+ as of revision %s, " % then, fork.told):
        raise SystemExit("reckon fork says %s" % fork.told)
    there = fork.start(real.kubectl)
    found = there.everything("/at/" + then)
    for key in sorted(set(expected) | set(found), key=str):
        if key[0] != SECRETS and expected.get(key) != found.get(key):
            raise SystemExit("%s was %s, and is %s" % (key, expected.get(key), found.get(key)))
    there.expect("colour: blue", "get configmap settings -n shop -o yaml")
    there.expect("NotFound", "get configmap missing -n shop", code=1)
    return fork, there


def values(place):
    secret = place.get("/api/v1/namespaces/shop/secrets/db")
    return subprocess.run(["base64", "-d"], input=secret["data"]["password"], text=True,
                          capture_output=True, check=True).stdout


def secrets_come_only_where_they_are_asked_for(cluster, real, fork, there, forks):
    if values(there) != "replaced in this fork":
        raise SystemExit("the Secret is %s" % values(there))
    with_secrets = Fork(cluster, "with-secrets", "--with-secrets")
    forks.append(with_secrets)
    if values(with_secrets.start(real.kubectl)) != "old-one":
        raise SystemExit("the Secret did not come")
    with_secrets.stop()
    real.run("create clusterrolebinding alice-forks --clusterrole=reckon:fork --user=alice")
    real.run("get --raw /record/fork --as alice")
    real.expect("orbidden", "get --raw /record/fork?secrets=true --as alice", code=1)
    real.expect("orbidden", "get --raw /record/fork --as bob", code=1)
    told = cluster.run("log", "show", "--data", cluster.data(1))
    if "/record/fork" not in told:
        raise SystemExit("the log does not say who made a fork")


def it_goes_on_by_itself(fork, there):
    """Controllers work normally in a fork, and pods are simulated."""
    there.run("set image deployment/web *=example.org/web:2 -n shop")
    there.expect("successfully rolled out", "rollout status deployment/web -n shop --timeout=3m")
    there.run("create job sum --image=example.org/sum -n shop")
    there.run("wait --for=condition=complete job/sum -n shop --timeout=3m")
    fork.stop()
    again = fork.start(there.kubectl)
    again.expect("example.org/web:2", "get deployment web -o yaml -n shop")
    again.expect("node1 +Ready", "get nodes")
    again.run("scale deployment web --replicas=5 -n shop")
    again.expect("successfully rolled out", "rollout status deployment/web -n shop --timeout=3m")
    uids = again.run("get pods -A -o jsonpath={.items[*].metadata.uid}").split()
    if len(set(uids)) < len(uids):
        raise SystemExit("two pods have the same uid: %s" % uids)
    return again


def what_was_tried_is_done_here(cluster, real, forks):
    """Export a fork's changes as a plan and apply it to the original cluster."""
    real.run("create configmap old --from-literal=a=b -n shop")
    real.run("create configmap settings --from-literal=colour=blue --from-literal=size=1 -n shop")
    then = real.revision()
    fork = Fork(cluster, "tried", "--at", then)
    forks.append(fork)
    there = fork.start(real.kubectl)
    there.run("patch configmap settings -n shop -p {\"data\":{\"colour\":\"green\"}}")
    there.run("label secret db -n shop owner=me")
    there.run("set image deployment/web *=example.org/web:3 -n shop")
    there.run("create configmap new --from-literal=a=b -n shop")
    there.run("create service clusterip front --tcp=80 -n shop")
    there.run("create namespace fresh")
    there.run("create configmap inside --from-literal=a=b -n fresh")
    there.run("delete configmap old -n shop")
    there.expect("successfully rolled out", "rollout status deployment/web -n shop --timeout=3m")
    reckon = [cluster.reckon, "diff", "--kubeconfig", there.config, "-o", "plan"]
    refused = subprocess.run([*reckon, then + ".."], capture_output=True, text=True, check=False,
                             timeout=here.TIMEOUT_S)
    if refused.returncode == 0 or "--show-secrets" not in refused.stderr:
        raise SystemExit("the plan has a Secret that nobody asked for: %s" % refused)
    plan = os.path.join(cluster.folder, "plan.json")
    with open(plan, "w", encoding="utf-8") as file:
        subprocess.run([*reckon, then + "..", "--show-secrets"], stdout=file, check=True,
                       timeout=here.TIMEOUT_S)
    fork.stop()
    with open(plan, encoding="utf-8") as file:
        if "ipaddresses" in file.read():
            raise SystemExit("the plan has an address that the fork's server allocated")

    def carry_out(*flags, code=0):
        done = subprocess.run([cluster.reckon, "rollback", "--kubeconfig", real.config, "--plan",
                               plan, *flags], capture_output=True, text=True, check=False,
                              timeout=here.TIMEOUT_S)
        print(done.stdout + done.stderr, flush=True)
        if done.returncode != code:
            raise SystemExit("exit code %d" % done.returncode)
        return done.stdout + done.stderr

    # A concurrent change to a field that the plan does not touch is preserved.
    real.run("patch configmap settings -n shop -p {\"data\":{\"size\":\"2\"}}")
    shown = carry_out("--dry-run")
    for line in ("change +configmap/settings .*colour: blue → green", "create +configmap/new",
                 "delete +configmap/old", "change +deployment/web", "create +namespace/fresh",
                 "create +configmap/inside", "change +secret/db", "nothing was changed"):
        if not re.search(line, shown):
            raise SystemExit("%r is not in what the plan would do" % line)
    real.expect("colour: blue", "get configmap settings -n shop -o yaml")
    carry_out()
    real.expect("colour: green\n +size: \"2\"", "get configmap settings -n shop -o yaml")
    real.expect("example.org/web:3", "get deployment web -n shop -o yaml")
    real.run("get configmap inside -n fresh")
    real.expect("NotFound", "get configmap old -n shop", code=1)
    if values(real) != "old-one":
        raise SystemExit("the plan brought a value that the fork never had")
    if "Nothing to do" not in carry_out():
        raise SystemExit("the plan was not done")
    real.run("patch configmap settings -n shop -p {\"data\":{\"colour\":\"red\"}}")
    if "was changed in this cluster" not in carry_out(code=1):
        raise SystemExit("the plan undid what others did")


def decisions(place):
    """Return the name and node of each pod."""
    return sorted((pod["metadata"]["name"], pod["spec"].get("nodeName"))
                  for pod in place.get("/api/v1/namespaces/shop/pods")["items"]
                  if "deletionTimestamp" not in pod["metadata"])


def the_same_change_has_the_same_outcome(cluster, real, forks, count):
    """Forks are deterministic: the same change gives the same pods on the same nodes."""
    then = real.revision()

    def try_one(number):
        fork = Fork(cluster, "same%d" % number, "--at", then)
        forks.append(fork)
        there = fork.start(real.kubectl)
        there.run("set image deployment/web *=example.org/web:9 -n shop")
        there.run("rollout status deployment/web -n shop --timeout=3m")
        there.run("scale deployment/web --replicas=5 -n shop")
        there.run("rollout status deployment/web -n shop --timeout=3m")
        outcome = decisions(there)
        fork.stop()
        shutil.rmtree(fork.data)
        return str(outcome)

    outcomes = collections.Counter()
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        for outcome in pool.map(try_one, range(count)):
            outcomes[outcome] += 1
            print("forks by their outcome: %s" % sorted(outcomes.values()), flush=True)
    if len(outcomes) != 1:
        raise SystemExit("the same change does not always do the same: %s" % outcomes)


def it_reaches_nobody(fork, there, stranger):
    there.expect("fork of", "logs deployment/web -n shop", code=1)
    there.expect("fork of", "get --raw /api/v1/nodes/node1/proxy/healthz", code=1)
    there.expect("-fork-of-", "version")
    for words in (("member", "add"), ("token", "create")):
        if "servers and nodes cannot join" not in fork.run(*words, code=1):
            raise SystemExit("others may join the fork")
    if "a fork of" not in fork.run("status"):
        raise SystemExit("the fork does not say that it is one")
    if stranger.was_met():
        raise SystemExit("the fork came to a node of the other cluster")


def a_stopped_server_is_enough(cluster, kubectl, forks):
    fork = Fork(cluster, "offline", "--from", cluster.data(1), "--with-secrets")
    forks.append(fork)
    there = fork.start(kubectl)
    if values(there) != "old-one":
        raise SystemExit("the Secret did not come")
    there.expect("colour: red", "get configmap settings -n shop -o yaml")
    fork.stop()


def try_all(cluster, real, forks, stranger):
    fork, there = it_is_all_there(cluster, real, forks)
    secrets_come_only_where_they_are_asked_for(cluster, real, fork, there, forks)
    there = it_goes_on_by_itself(fork, there)
    it_reaches_nobody(fork, there, stranger)
    the_same_change_has_the_same_outcome(cluster, real, forks, FORKS)
    what_was_tried_is_done_here(cluster, real, forks)


def main():
    kubectls = here.kubectls()
    if not kubectls:
        print("there is no kubectl")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="reckon-fork-") as folder:
        cluster = here.Cluster(sys.argv[1], folder)
        forks = []
        stranger = Stranger()
        try:
            cluster.start(1)
            real = Place(kubectls[-1], cluster.data(1), cluster.config(1))
            heart = Heart(Place(real.kubectl, cluster.data(1), real.config), stranger)
            heart.start()
            fill(real)
            if len(sys.argv) > 2:
                the_same_change_has_the_same_outcome(cluster, real, forks, int(sys.argv[2]))
                return
            try_all(cluster, real, forks, stranger)
            for one in forks:
                one.stop()
            heart.stop()
            if cluster.stop() != [0]:
                raise SystemExit("the server did not end well")
            a_stopped_server_is_enough(cluster, real.kubectl, forks)
        finally:
            for one in forks:
                one.abort()
            cluster.abort()


if __name__ == "__main__":
    main()
