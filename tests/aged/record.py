# SPDX-License-Identifier: Apache-2.0
"""The test's own record of the past, and its comparison with what a server answers."""

import base64
import dataclasses
import json

from tests.aged import proofs
from tests.aged.cluster import NotYet, eventually, fetch
from tests.e2e.server_group import expect

NAMESPACE = "/api/v1/namespaces/default/"
RESOURCES = ("configmaps", "secrets")
REDACTED = "RedactedByReckon"
LOG = "/record/log/"


def encode(resource, data, redacted=()):
    return {key: REDACTED if value in redacted else
            base64.b64encode(value.encode()).decode() if resource == "secrets" else value
            for key, value in data.items()}


def put(client, resource, name, data, labels=None):
    """Create or replace an object, and return the revision. A repetition changes nothing."""
    def attempt():
        code, text = client.request("PUT", NAMESPACE + resource + "/" + name, body)
        if code == 404:
            code, text = client.request("POST", NAMESPACE + resource, body)
        if code not in (200, 201):
            raise NotYet("writing %s: %s" % (name, text))
        return int(json.loads(text)["metadata"]["resourceVersion"])

    body = {"metadata": {"name": name, "labels": labels or {}}, "data": encode(resource, data)}
    return eventually(attempt)


@dataclasses.dataclass
class Record:
    """Golden stores contain these fields as JSON."""

    # [revision, resource, name, data], oldest first. The data of a deletion is None.
    writes: list = dataclasses.field(default_factory=list)
    # [checkpoint, the content of its last entry], oldest first.
    checkpoints: list = dataclasses.field(default_factory=list)
    redacted: list = dataclasses.field(default_factory=list)
    public_key: str = ""
    # Retention was meant to remove what is older.
    first_index: int = 1
    first_revision: int = 0

    def state(self, resource, revision=float("inf")):
        objects = {name: data for at, kind, name, data in self.writes
                   if kind == resource and at <= revision}
        return {name: data for name, data in objects.items() if data is not None}

    def write(self, client, resource, name, data):
        revision = put(client, resource, name, data, {"recorded": "yes"})
        expect(not self.writes or revision > self.writes[-1][0], "revisions increase")
        self.writes.append([revision, resource, name, data])

    def edit(self, client, dice):
        """Change one key of an object of each resource, and sometimes delete another object."""
        for resource in RESOURCES:
            name, other = dice.sample(("a", "b", "c"), 2)
            is_deleted = dice.random() < 0.25
            if is_deleted:
                eventually(fetch, client, NAMESPACE + resource + "/" + other, "DELETE", (200, 404))
            value = "value-%04d-%016x" % (len(self.writes), dice.getrandbits(64))
            self.write(client, resource, name,
                       {**self.state(resource).get(name, {}), dice.choice("xy"): value})
            if is_deleted:  # No revision between the two requests is compared.
                self.writes.append([self.writes[-1][0], resource, other, None])

    def add_checkpoint(self, clients):
        """Have all servers issue the same checkpoint, so that each must be able to prove it."""
        def attempt():
            checkpoint, *others = {fetch(client, LOG + "checkpoint") for client in clients}
            if others:
                raise NotYet("the checkpoints differ: %s" % [checkpoint, *others])
            self.public_key = self.public_key or fetch(clients[0], LOG + "key")
            return [checkpoint, self.prove(clients[0], proofs.size(checkpoint))["content"]]

        self.checkpoints.append(eventually(attempt))

    def prove(self, client, index, since=None):
        path = LOG + "proof/%d" % index + ("/%d" % proofs.size(since) if since else "")
        proof = json.loads(fetch(client, path))
        expect(proofs.is_signed(proof["checkpoint"], self.public_key), path + " is signed")
        expect(proof["entry"] == index and proofs.includes(proof), path + " includes the entry")
        expect(since is None or proofs.extends(proof, since), path + " extends the checkpoint")
        return proof

    def check_proofs(self, client):
        newest = proofs.size(self.checkpoints[-1][0])
        for checkpoint, content in self.checkpoints:
            index = proofs.size(checkpoint)
            is_retained = index >= self.first_index
            proof = eventually(self.prove, client, index if is_retained else newest, checkpoint)
            expect(not is_retained or proof["content"] == content, "entry %d is unchanged" % index)

    def check_state(self, client, resource, revision=None):
        prefix = "" if revision is None else "/at/%d" % revision
        path = prefix + NAMESPACE + resource + "?labelSelector=recorded"
        is_expired = revision is not None and revision < self.first_revision
        answer = json.loads(fetch(client, path, codes=(200, 410) if is_expired else (200,)))
        if answer["kind"] == "Status":
            return
        found = {item["metadata"]["name"]: item.get("data") for item in answer["items"]}
        wanted = {name: encode(resource, data, self.redacted)
                  for name, data in self.state(resource, revision or float("inf")).items()}
        expect(found == wanted, "%s of %s has\n  %s, not\n  %s" % (
            path, client.connection.host, wanted, found))

    def check_states(self, client):
        """Compare the oldest state, the one after each write, and the current one. A state that
        has expired may be missing, but not wrong."""
        for resource in RESOURCES:
            revisions = {at for at, kind, *_ in self.writes if kind == resource}
            for revision in (*sorted((revisions | {self.first_revision}) - {0}), None):
                eventually(self.check_state, client, resource, revision)
