#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Sends the same requests to kube-apiserver and to reckon as tenants, service accounts and nodes.

The test fails if reckon accepts or authorizes what Kubernetes refuses, unless intended.yaml or
access/intended.yaml lists the difference.
"""

import argparse
import collections
import pathlib
import random
import re

import yaml

from tests.e2e import server_group
from tests.e2e.server_group import expect
from tests.programs import harness
from tests.support.peer_cache import PeerCache
from tests.twin import cases, client, compare, twin_test
from tests.twin.access import requests, users
from tests.twin.twin_test import UNCHANGED

UNAUTHORIZED = re.compile(r'User "[^"]*" cannot \w+ (resource|path) ')
# The seeds that a node may write in part. Of the others, tenants get those that admin may create.
NODE_SEEDS = {"Node": "new-node", "CSINode": "new-node", "Pod": "node",
              "PersistentVolumeClaim": "node", "CertificateSigningRequest": "node"}
UNCONDITIONAL = cases.Change(["metadata", "resourceVersion"], cases.REMOVED)
# The peer has no controllers, and these would change the objects of nodes that never report.
RECKON_FLAGS = ["--disable-controllers", "node-controller,attachdetach-controller"]
NODE_STATUSES = ("Node", "Pod", "PersistentVolumeClaim")


def load_seeds():
    return [seed for path in sorted(compare.HERE.glob("seeds/*.yaml"))
            for seed in twin_test.load(path)]


def outcome(code, _warnings, body):
    return [code, body.get("message", "") if code >= 300 else ""]


def send(people, request):
    user, path = people[request.user], request.path
    if request.method != "GET":
        path += "&dryRun=All" if "?" in path else "?dryRun=All"
    user.headers = request.headers
    answer = user.ask(request.method, path, request.body,
                      client.MERGE if request.method == "PATCH" else "application/json")
    user.headers = {}
    return outcome(*answer)


def without_status(document):
    return document["spec"], {**document["metadata"], "managedFields": 0, "resourceVersion": 0}


def send_seed(root, people, seed, rows):
    """Yield an outcome for each row of user, verb and change. The administrator stores the seed."""
    stored = client.Subject(root, seed)
    subjects = {name: client.Subject(people[name], seed) for name in {row[0] for row in rows}}
    for name, verb, change in rows:
        if verb != "create" and stored.stored is None:
            expect(stored.send("apply-new", UNCHANGED)["code"] == 201, ("it is stored", seed))
            stored.read()
        code, _, body = answer = subjects[name].request(verb, cases.Change(**change))
        is_ignored = verb == "status" and code == 200 and (
            without_status(body) == without_status(subjects[name].stored))
        yield [code, "with the old spec and metadata"] if is_ignored else outcome(*answer)
    if stored.stored is not None:
        stored.delete()


class Recorder:
    """Chooses the requests from the peer's discovery and OpenAPI documents, and sends them."""

    def __init__(self, root, people, options):
        self.root, self.people, self.options = root, people, options
        self.dice, self.schemas = random.Random(options.seed), {}

    def sample(self, items, weight=1):
        return [one for one in items if self.dice.random() < self.options.sample * weight]

    def changes(self, version, kind, document):
        if version not in self.schemas:
            self.schemas[version] = cases.Schema(
                self.root.ask("GET", "/openapi/v3" + client.root_of(version))[2])
        schema = self.schemas[version]
        return list(schema.changes(schema.of_kind(kind), document))

    def record_requests(self, seeds):
        def changes_of(base):
            return [UNCHANGED, *(cases.Change(*one) for one in requests.pod_parts(seeds)),
                    *self.sample(self.changes("v1", "Pod", base))]

        versions = ["v1"] + [one["groupVersion"]
                             for group in self.root.ask("GET", "/apis")[2]["groups"]
                             for one in group["versions"] if "beta" not in one["version"]]
        resources = [(version, one) for version in sorted(versions) for one in sorted(
            self.root.resources(version), key=lambda resource: resource["name"])]
        chosen = [*requests.handwritten(), *requests.changed_pods(changes_of),
                  *self.sample(requests.every_route(resources), 2)]
        return [[one, send(self.people, one)] for one in chosen]

    def writers(self, seed):
        """Yield the users who may write the seed, with their verbs and the weight of each."""
        subject = client.Subject(self.people["admin"], seed)
        if subject.resource is None or "patch" not in subject.resource["verbs"] or \
                client.Subject(self.root, seed).request("create", UNCHANGED)[0] != 201:
            return
        if subject.request("create", UNCHANGED)[0] == 201:
            yield "admin", {"create": 0.2, "update": 0.1, "merge": 0.03}
            if not subject.root.startswith(users.RBAC.rstrip("/")):
                yield "account", {"create": 0.1, "strategic": 0.03, "apply-forced": 0.03}
        if name := NODE_SEEDS.get(seed["kind"]):
            weight = 0.02 if name == "node" else 0.5  # It may write none of these as a whole.
            yield name, {"create": weight, "merge": weight, "apply-forced": weight / 5}
            if seed["kind"] in NODE_STATUSES and "status" in seed:
                yield name, {"status": 0.5}

    def record_seed(self, seed):
        rows, created = [], client.Subject(self.root, seed).document
        for name, verbs in self.writers(seed):
            for verb, weight in verbs.items():
                document = seed if verb == "status" else created
                changes = self.changes(seed["apiVersion"], seed["kind"], document)
                rows += [[name, verb, vars(one)] for one in [UNCHANGED] + self.sample(
                    [one for one in changes if "ephemeralContainers" not in one.path], weight)]
            rows += [[name, "update", vars(UNCONDITIONAL)]] * ("create" in verbs)
        rows.sort(key=lambda row: row[1] != "create")
        return [seed, rows, list(send_seed(self.root, self.people, seed, rows)) if rows else []]


def on_node(seed):
    """The seed as an object of the node that writes it."""
    if seed["kind"] == "Pod" and "schedulingGates" not in seed["spec"]:
        return {**seed, "spec": {**seed["spec"], "nodeName": "own",
                                 "tolerations": [{"operator": "Exists"}]}}
    return seed


def ask_kubernetes(options, seeds):
    with server_group.memory_folder() as folder, harness.Kubernetes(folder) as peer:
        peer.start_etcd()
        peer.start_api(*twin_test.PEER_FLAGS, *users.server_flags(folder))
        peer.wait_for_path("/readyz")
        peer.wait_for_path("/api/v1/namespaces/kube-node-lease")
        peer.ask(1, "POST", "/apis/storage.k8s.io/v1/storageclasses", twin_test.DEFAULT_CLASS)
        recorder = Recorder(*users.prepare(peer.ports["api"], peer.tls, is_peer=True), options)
        return recorder.record_requests(seeds), [recorder.record_seed(one) for one in seeds]


def replay(root, people, recording):
    """Yield the user, the name of the case, and the outcomes on Kubernetes and on reckon."""
    for fields, theirs in recording[0]:
        request = requests.Request(*fields)
        name = " ".join(filter(None, [request.method, request.path, request.note]))
        yield request.user, name, theirs, send(people, request)
    for seed, rows, outcomes in recording[1]:
        found = list(send_seed(root, people, seed, rows)) if rows else []
        for (user, verb, change), theirs, ours in zip(rows, outcomes, found, strict=True):
            yield user, "%s/%s %s %s" % (seed["kind"], seed["metadata"]["name"], verb,
                                         cases.Change(**change)), theirs, ours
    for path, body in users.objects():
        path += "/" + body["metadata"]["name"]
        expect(root.ask("GET", path)[0] == 200, path + " still exists")


def verdict_of(theirs, ours):
    if theirs[0] < 300:
        return "both accept" if ours[0] < 300 else "refuses"
    if ours[0] < 300:
        return "accepts"
    return "authorizes" if UNAUTHORIZED.search(theirs[1]) and ours[0] != 403 else "both refuse"


def judge_all(results, is_verbose):
    judge, counts, failures = compare.Judge(), collections.defaultdict(collections.Counter), []
    for entry in yaml.safe_load((compare.HERE / "access/intended.yaml").read_bytes()):
        judge.patterns += [re.compile(one, re.DOTALL) for one in entry["match"]]
    for user, case, theirs, ours in results:
        verdict = verdict_of(theirs, ours)
        counts[user][verdict] += 1
        if verdict.startswith("both"):
            continue
        line = "%s %s => %d %s (as %s; reckon: %d %s)" % (verdict, case, *theirs, user, *ours)
        if verdict != "refuses" and not judge.is_intended(line):
            failures.append(line)
        elif verdict == "refuses" and is_verbose:
            print(line)
    print("\n".join(failures))
    for user in users.NAMES:
        print(user, dict(counts[user]))
        # With wrong credentials, reckon would refuse everything.
        expect(counts[user]["both accept"] > counts[user]["refuses"], user + " has access")
    expect(not failures, "reckon refuses what Kubernetes refuses")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon", help="the binary")
    parser.add_argument("--seed", type=int, default=1, help="chooses the sample of cases")
    parser.add_argument("--sample", type=float, default=0.06, help="scales the number of cases")
    parser.add_argument("--keep", type=pathlib.Path, metavar="DIR", help="cache Kubernetes' "
                        "responses here even if they differ, and print what only reckon refuses")
    options = parser.parse_args()
    harness.enter("kubernetes")
    seeds = [on_node(one) for one in load_seeds()]
    with PeerCache(options.keep) as cache, server_group.memory_folder() as folder, \
            server_group.Group(options.reckon, folder, *RECKON_FLAGS,
                               *users.server_flags(folder)) as group:
        recording = cache.answers(lambda: ask_kubernetes(options, seeds), seeds, twin_test.load(
            compare.HERE / "fixtures.yaml"), options.seed, options.sample)
        if options.keep:
            cache.store()
        group.begin(1)
        judge_all(replay(*users.prepare(6443, group.tls, is_peer=False), recording), options.keep)


if __name__ == "__main__":
    main()
