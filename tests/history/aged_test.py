#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A cluster whose oldest log entries were removed by retention, as happens after 30 days.

    aged_test.py RECKON

A server that joins later answers history queries like the first. A password older than every
retained entry is redacted on both. The state hashes that leaders recorded match a replay of the
log.
"""

import json
import random
import sys
import tempfile

from tests.history import world
from tests.history.redaction_test import JOURNAL_MIB, PATH
from tests.support.polling import wait_for

PASSWORD = "older-than-the-log"
RETENTION_MIB = 70
ROUNDS = 200
CHUNK = 1 << 20


def write_round(api, dice, count):
    """Write incompressible data `count` times. Letters and digits would look like base64, which a
    redaction decodes and searches several times."""
    for _ in range(count):
        text = dice.randbytes(CHUNK).translate(16 * b"!#$()*,.:;?@[]^~").decode()
        api.ask("PATCH", PATH + "/filler", {"data": {"x": text}}, form=world.PATCHES["merge"])


def stat(cluster, number):
    return json.loads(cluster.run("log", "stat", "--json", "--data", cluster.data(number)))


def as_of(api, revision):
    """Return the ConfigMap at `revision`, or None if that revision is unavailable."""
    try:
        return api.get("/at/%d%s/keys" % (revision, PATH))
    except world.Refused as refused:
        if refused.code != 410:
            raise
        return None


def write_until(api, find):
    """Keep writing until find() has a result, and return it."""
    dice = random.Random(1)
    for _ in range(ROUNDS):
        write_round(api, dice, 4)
        found = find()
        if found:
            return found
    raise SystemExit("%d rounds are not enough" % ROUNDS)


def revision_for_all(cluster):
    """Return a revision older than the Raft snapshot that a new server receives, but newer than a
    historical snapshot that it can fetch. A server does not send its oldest entry, nor the
    historical snapshot before that entry."""
    now = stat(cluster, 1)
    lines = cluster.run("log", "show", "--json", "--data", cluster.data(1)).splitlines()
    for entry in map(json.loads, lines):
        if "fix" in entry and entry["fix"]["index"] > now["firstIndex"]:
            return entry["firstRevision"] if entry["index"] + 9 < now["imageIndex"] else None
    return None


def wait_for_state(api, revision, is_wanted):
    """The ConfigMap at `revision` depends on background work in the server."""
    wait_for("the ConfigMap at revision %d is as expected" % revision,
             lambda: (found := as_of(api, revision)) is not None and is_wanted(found), retry_on=())


def is_redacted(found):
    return found["data"] == {"p": "RedactedByReckon"}


def check(cluster, api):
    api.ask("POST", PATH, {"metadata": {"name": "filler"}})
    api.ask("POST", PATH, {"metadata": {"name": "keys"}, "data": {"p": PASSWORD}})
    write_until(api, lambda: stat(cluster, 1)["firstIndex"] > 1)
    if cluster.stop() != [0]:
        raise SystemExit("the server did not end well")
    cluster.flags = ["--journal-size", str(JOURNAL_MIB)]  # Stop dropping entries.
    cluster.start(1)
    revision = write_until(world.Api(cluster), lambda: revision_for_all(cluster))
    told = cluster.run("log", "verify", "--decisions", "--data", cluster.data(1))
    if "the replayed state matches the state hash" not in told:
        raise SystemExit("no state was compared:\n" + told)

    cluster.start(2)
    cluster.wait_for_voters(2)
    apis = [world.Api(cluster, 1), world.Api(cluster, 2)]
    for one in apis:
        wait_for_state(one, revision, lambda found: found["data"] == {"p": PASSWORD})

    apis[0].ask("PATCH", PATH + "/keys", {"data": {"p": "new"}}, form=world.PATCHES["merge"])
    told = cluster.run("redact", "cm/keys", "--yes", "--data", cluster.data(1))
    if "older than the oldest retained entry" not in told:
        raise SystemExit("the oldest version is not named:\n" + told)
    for one in apis:
        wait_for_state(one, revision, is_redacted)
        wait_for_state(one, one.revision(), lambda found: found.get("data") == {"p": "new"})
    for number in (1, 2):
        print(cluster.run("log", "verify", "--decisions", "--data", cluster.data(number)))
    if any(cluster.stop()):
        raise SystemExit("the servers did not end well")


def main():
    with tempfile.TemporaryDirectory(prefix="reckon-aged-") as folder:
        cluster, api = world.start(sys.argv[1], folder, "--journal-size", str(JOURNAL_MIB),
                                   "--retention-size", str(RETENTION_MIB))
        try:
            check(cluster, api)
        finally:
            cluster.abort()


if __name__ == "__main__":
    main()
