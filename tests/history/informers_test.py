#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Informers see every change exactly once, however often their server restarts.

    informers_test.py RECKON [--informers N] [--restarts N] [--seed N]

Like client-go's, each informer lists once, watches with bookmarks, and resumes from its last
revision after a disconnect. Meanwhile users change objects, and the server is stopped or killed and
restarted. No informer may get 410 Gone, and each must see the log's changes in order.
"""

import argparse
import http.client
import json
import random
import sys
import tempfile
import threading

from tests.history import world
from tests.support import polling

LABEL = "tier"
NAMES = 40
WRITERS = 3
PAUSE_S = 0.05  # The client's delay between connection attempts.
PLACES = ["/api/v1/configmaps", "/api/v1/namespaces/a/configmaps", "/api/v1/secrets",
          "/api/v1/namespaces/b/secrets", "/api/v1/configmaps?labelSelector=tier%3Dx",
          "/api/v1/namespaces/b/configmaps?fieldSelector=metadata.name%3Done3"]


def change_of(event, meta):
    """Type, namespace and name, revision, and the label."""
    return (event, meta["namespace"], meta["name"], int(meta["resourceVersion"]),
            meta.get("labels", {}).get(LABEL))


class Informer(threading.Thread):
    """One client, which lists `items` and then watches for changes."""

    def __init__(self, api, place, dice):
        super().__init__(daemon=True)
        self.api = api
        self.place = place
        self.dice = dice
        self.begin = self.revision = 0
        self.items, self.told = [], []
        self.gone = self.connections = 0
        self.target = None  # The informer may stop once it has reached this revision.
        self.fault = None
        self.rest = threading.Event()

    def list(self):
        answer = json.loads(self.ask(self.place).read())
        self.begin = self.revision = int(answer["metadata"]["resourceVersion"])
        self.items = [change_of("ADDED", item["metadata"]) for item in answer["items"]]

    def ask(self, path):
        answer = self.api.connect().open("GET", path)
        if answer.status == 410:
            self.gone += 1
        if answer.status != 200:
            raise OSError("%s: %d %r" % (path, answer.status, answer.read()))
        self.connections += 1
        return answer

    def take(self, event):
        meta = event["object"].get("metadata", {})
        if event["type"] == "ERROR":
            self.gone += event["object"].get("code") == 410
            raise OSError("%s" % event)
        revision = int(meta["resourceVersion"])
        if event["type"] != "BOOKMARK":
            if revision <= self.revision:
                self.fault = "%s %s behind revision %d" % (event["type"], meta, self.revision)
            self.told.append(change_of(event["type"], meta))
        self.revision = max(revision, self.revision)

    def watch(self):
        path = "%s%swatch=1&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%d" % (
            self.place, "&" if "?" in self.place else "?", self.dice.choice([2, 300]),
            self.revision)
        for line in self.ask(path):
            self.take(json.loads(line))
            if self.is_done():
                return

    def is_done(self):
        return self.fault is not None or self.gone > 0 or (
            self.target is not None and self.revision >= self.target)

    def run(self):
        while not self.is_done():
            try:
                self.watch()
            except (OSError, http.client.HTTPException, json.JSONDecodeError):
                self.rest.wait(PAUSE_S)


class Writer(threading.Thread):
    """Changes objects until it is stopped. `done` holds the acknowledged revisions."""

    def __init__(self, api, number):
        super().__init__(daemon=True)
        self.api = api
        self.dice = random.Random(number)
        self.done = []
        self.is_over = threading.Event()

    def run(self):
        line = self.api.connect()
        while not self.is_over.is_set():
            try:
                self.write(line)
            except (OSError, http.client.HTTPException, json.JSONDecodeError):
                self.is_over.wait(PAUSE_S)
                line = self.api.connect()

    def write(self, line):
        kind = self.dice.choice(["configmaps", "secrets"])
        space, name = self.dice.choice("ab"), "one%d" % self.dice.randrange(NAMES)
        path = "/api/v1/namespaces/%s/%s" % (space, kind)
        turn = self.dice.randrange(6)
        body = {"metadata": {"name": name, "labels": {LABEL: self.dice.choice("xy")},
                             "annotations": {"turn": str(self.dice.randrange(1 << 30))}}}
        if turn == 0:
            code, told = line.send("DELETE", path + "/" + name)
        elif turn < 3:
            code, told = line.send("POST", path, body)
        else:
            code, told = line.send("PATCH", path + "/" + name, body)
        if code < 300 and turn > 0:
            self.done.append((kind, space, name, int(told["metadata"]["resourceVersion"])))


# -- Expected events -------------------------------------------------------------------------------


def selected(informer, items, told):
    """Return the events that `informer` should see, given all changes of its kind (`told`) and the
    initial objects (`items`)."""
    place, _, query = informer.place.partition("?")
    steps = place.split("/")
    space = steps[4] if len(steps) > 5 else None
    was = {}
    for change, where, name, revision, tier in items + told:
        is_there = change != "DELETED" and ("labelSelector" not in query or tier == "x")
        if (space or where) != where or ("fieldSelector" in query and name != "one3"):
            continue
        before, was[where, name] = was.get((where, name), False), is_there
        if revision > informer.begin and (before or is_there):
            yield ("DELETED" if not is_there else "MODIFIED" if before else "ADDED",
                   where, name, revision)


def check(informers, writers):
    """Compare each informer with the first of its kind, which saw all changes, and compare that one
    with the acknowledged writes."""
    for kind in ("configmaps", "secrets"):
        first = next(one for one in informers if one.place == "/api/v1/" + kind)
        seen = {(where, name, revision) for _, where, name, revision, _ in first.told}
        lost = [one for writer in writers for one in writer.done
                if one[0] == kind and one[1:] not in seen]
        if lost:
            raise SystemExit("%d confirmed changes were not told, the first is %s" % (
                len(lost), lost[0]))
        for informer in informers:
            if informer.place.partition("?")[0].split("/")[-1] != kind:
                continue
            expected = list(selected(informer, first.items, first.told))
            told = [one[:4] for one in informer.told]
            if told != expected:
                raise SystemExit("%s from revision %d on: %d changes, not %d: %s" % (
                    informer.place, informer.begin, len(told), len(expected),
                    sorted(set(told) ^ set(expected), key=lambda one: one[3])[:5]))


def end(informers):
    """Wait for all informers to finish, and fail at the first that is stuck or had an error."""
    for informer in informers:
        # join() could hang: an informer that got its last event before its target was set is still
        # waiting for another.
        is_done = any(informer.is_done() for _ in polling.attempts(world.TIMEOUT_S))
        if informer.gone or informer.fault or not is_done:
            raise SystemExit("%s: %d times 410, %s; it is at revision %d of %s" % (
                informer.place, informer.gone, informer.fault or "no other fault",
                informer.revision, informer.target))


def run(options, folder):
    cluster, api = world.start(options.reckon, folder)
    dice = random.Random(options.seed)
    try:
        for name in "ab":
            api.ask("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        informers = [Informer(api, PLACES[number % len(PLACES)], random.Random(number))
                     for number in range(options.informers)]
        writers = [Writer(api, number) for number in range(WRITERS)]
        for one in informers:
            one.list()
        for one in informers + writers:
            one.start()
        for _ in range(options.restarts):
            # Wait for a random number of writes, then restart the server.
            count = sum(len(writer.done) for writer in writers) + dice.randrange(1, 200)
            polling.wait_for("the writers go on",
                             lambda: sum(len(writer.done) for writer in writers) >= count)
            if dice.random() < 0.5:
                cluster.kill(1)
            elif cluster.stop() != [0]:
                raise SystemExit("the server did not end well")
            cluster.start(1)
            api.server = world.Api(cluster).server
        for writer in writers:
            writer.is_over.set()
            writer.join(world.TIMEOUT_S)
        finish(api, informers)
        end(informers)
        check(informers, writers)
        print("%d informers, %d starts of their server, %d connections: %d changes told, 0 times "
              "410, 0 missed, 0 doubled" % (
                  len(informers), options.restarts, sum(one.connections for one in informers),
                  sum(len(one.told) for one in informers)))
    finally:
        cluster.abort()


def finish(api, informers):
    """Make a final change that each informer sees, so that all pass a common revision."""
    api.client = api.connect()
    for kind in ("configmaps", "secrets"):
        for space in "ab":
            path = "/api/v1/namespaces/%s/%s" % (space, kind)
            for name in ("one3", "last"):
                body = {"metadata": {"name": name, "labels": {LABEL: "x"}}}
                try:
                    api.ask("DELETE", path + "/" + name)
                except world.Refused:
                    pass
                told = api.ask("POST", path, body)
                for informer in informers:
                    place, _, query = informer.place.partition("?")
                    if (place in (path, "/api/v1/" + kind)) and (
                            "fieldSelector" not in query or name == "one3"):
                        informer.last = int(told["metadata"]["resourceVersion"])
    for informer in informers:
        informer.target = informer.last


def main():
    parser = argparse.ArgumentParser(description="Informers, and a server that comes and goes.")
    parser.add_argument("reckon")
    parser.add_argument("--informers", type=int, default=12)
    parser.add_argument("--restarts", type=int, default=4)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    print("seed %d" % options.seed, flush=True)
    with tempfile.TemporaryDirectory(prefix="reckon-informers-") as folder:
        run(options, folder)


if __name__ == "__main__":
    sys.exit(main())
