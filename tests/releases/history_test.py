#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Compares reckon's releases and their members with what real Helm and Argo CD report.

By default, it takes a few fixed steps with random objects. With --count, the steps are random too.
It asks both a reckon server and its default mirror or, with --kubernetes, only the mirror.
"""

import argparse
import collections
import random
import sys
import urllib.parse

from tests.history import specification
from tests.programs import harness
from tests.releases.generator import Generator, Step
from tests.rollback import cluster as clusters
from tests.support import seeds

RESULTS = {True: "succeeded", False: "failed"}
STEPS = (Step("helm"), Step("argocd"),
         Step("helm", hook="pre", has_edit=True,
              inner=Step("argocd", hook="post", has_edit=True)),
         Step("helm", failure="invalid"), Step("argocd", failure="invalid"),
         Step("helm", is_rollback=True))


def query(client, **parameters):
    answer = client.get("/record/history?" + urllib.parse.urlencode({"limit": 5000, **parameters}))
    harness.expect(not answer.get("more"), "the answer is complete")
    return answer["items"]


def member_differences(client, found, expected):
    members = {(one["object"]["type"], one["object"].get("namespace", ""), one["object"]["name"])
               for one in query(client, release=found["id"])}
    changed = {(key.kind.lower(), key.namespace, key.name) for key in expected.members}
    for verb, keys in ("lacks", changed - members), ("wrongly has", members - changed):
        if keys:
            yield "%s %s %s after %s" % (found["id"], verb, sorted(keys), expected.step)


def differences(projects, client):
    releases = collections.defaultdict(list)
    for one in reversed(query(client, group="releases")):
        if release := one.get("release"):
            releases[release["tool"], release["namespace"], release["name"]].append(release)
    for project in projects:
        identity, expected = project.deployer.identity(), project.releases
        found, history = releases.pop(identity, []), project.history() if expected else []
        if project.is_releasing:  # The test has no record of a step that was interrupted.
            del found[len(expected):], history[len(expected):]
        listed = [(one.get("version"), one["result"]) for one in found]
        if listed != [(version, RESULTS[has_succeeded]) for version, has_succeeded in history]:
            yield "%s has the releases %s, not %s" % (identity, listed, history)
            continue
        for pair in zip(found, expected, strict=True):
            yield from member_differences(client, *pair)
    for identity in releases:
        yield "%s does not exist" % (identity,)


def check(generator, cluster, asks_server):
    projects = generator.projects.values()
    found = ["server: " + one for one in differences(projects, cluster.client)
             ] if asks_server else []
    generator.await_mirror()
    found += ["mirror: " + one for one in differences(projects, cluster.mirror)]
    print(*found, "%d releases with %d members: %d differences" % (
        generator.count(), sum(len(one.members) for project in projects
                               for one in project.releases), len(found)), sep="\n", flush=True)
    return not found


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--count", type=int, help="the number of random releases")
    parser.add_argument("--kubernetes", action="store_true")
    options = parser.parse_args()
    harness.enter("helm", "argocd", *["kubernetes"] * options.kubernetes)
    with clusters.start(options.reckon, options.kubernetes) as cluster:
        cluster.start_mirror(flags=())
        specification.observe(cluster.mirror, cluster.client)
        generator = Generator(cluster, random.Random(seeds.choose()))
        try:
            for step in () if options.count else STEPS:
                generator.take(step)
            while generator.count() < (options.count or 0):
                generator.take(generator.draw())
        finally:  # If a step fails, those before it are still compared.
            is_equal = check(generator, cluster, asks_server=not options.kubernetes)
        return int(not is_equal)


if __name__ == "__main__":
    sys.exit(main())
