# SPDX-License-Identifier: Apache-2.0
"""Several users edit the same objects in a seeded order. The record of that is a test's oracle."""

import dataclasses
import functools
import time

from tests.programs import harness, source as sources

USERS = ["ann", "bob", "carol", "dave"]
BYSTANDER = "eve"  # Writes, but changes nothing.
MAPS = "/api/v1/namespaces/shop/configmaps"
LABELS = ("metadata", "labels")
KEYS = "abcde"


@dataclasses.dataclass
class Edit:
    user: str
    verb: str
    start: float
    end: float
    audit_id: str
    uid: str
    state: dict  # Empty after a deletion.


@dataclasses.dataclass
class Target:
    """An object. Users edit its labels, and the map at the path `content`."""
    type: str
    resource: str
    collection: str
    manifest: dict
    content: tuple
    edits: list = dataclasses.field(default_factory=list)
    no_ops: list = dataclasses.field(default_factory=list)  # Times of writes that changed nothing.

    @property
    def name(self):
        return self.manifest["metadata"]["name"]

    @property
    def path(self):
        return self.collection + "/" + self.name

    @property
    def state(self):
        return self.edits[-1].state if self.edits else {}

    def state_of(self, found):
        """The fields that only users change. No state of an existing object occurs twice."""
        state = {(*path, key): value for path in (LABELS, self.content)
                 for key, value in (member(found, path) or {}).items()}
        for path in (("metadata", "uid"), ("metadata", "generation"), ("spec", "replicas")):
            state[path] = member(found, path)
        return state


def member(value, path):
    return functools.reduce(lambda parent, key: (parent or {}).get(key), path, value)


def nest(path, value):
    return functools.reduce(lambda child, key: {key: child}, reversed(path), value)


def assign(parent, path, value):
    functools.reduce(lambda one, key: one.setdefault(key, {}), path[:-1], parent)[path[-1]] = value
    return parent


def prepare(source):
    """Create the namespace and the roles, and return the targets."""
    admin = source.client()
    source.bind("editors", [*USERS, BYSTANDER], [
        {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}])
    source.allow_reading()
    source.define(sources.WIDGETS)
    admin.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
    owner = admin.ask("POST", MAPS, {"metadata": {"name": "owner"}})["metadata"]
    owned = harness.resource("v1", "ConfigMap", "owned")
    owned["metadata"]["ownerReferences"] = [{"apiVersion": "v1", "kind": "ConfigMap",
                                             "name": "owner", "uid": owner["uid"],
                                             "controller": True}]
    web = harness.deployment("web", 1, {"app": "web"})
    web["spec"]["revisionHistoryLimit"] = 1
    return [
        *(Target("configmap", "configmaps", MAPS, one, ("data",))
          for one in (harness.resource("v1", "ConfigMap", "settings"), owned)),
        Target("deployment", "deployments.apps", "/apis/apps/v1/namespaces/shop/deployments", web,
               ("spec", "template", "spec", "nodeSelector")),
        Target("widget", "widgets.example.com", "/apis/example.com/v1/namespaces/shop/widgets",
               harness.resource("example.com/v1", "Widget", "part"), ("spec",))]


class Editors:
    """All users have the same field managers, as users of kubectl do."""

    def __init__(self, source, targets, dice):
        self.targets, self.dice, self.serial = targets, dice, 0
        self.admin = source.client()
        self.clients = {user: source.client(user) for user in (*USERS, BYSTANDER)}

    def step(self):
        target, user = self.dice.choice(self.targets), self.dice.choice(USERS)
        weights = {"patch": 8, "update": 4, "apply": 4, "remove": 5, "delete": 1, "dry run": 1,
                   "scale": 6 * (target.type == "deployment")}
        verb = self.dice.choices(list(weights), weights.values())[0] if target.state else "create"
        field = (*self.dice.choice([LABELS, target.content, target.content]),
                 self.dice.choice(KEYS))
        self.serial += 1
        if verb == "dry run":
            self.clients[BYSTANDER].ask("PATCH", target.path + "?fieldManager=kubectl-patch"
                                        "&dryRun=All", nest(field, "never"))
        else:
            self.edit(target, user, verb, field)

    def write_without_change(self, target):
        """At the level Metadata, its audit event looks like that of a removal."""
        if target.state:
            self.clients[BYSTANDER].ask("PATCH", target.path + "?fieldManager=sync", {})
            target.no_ops.append(time.time())

    def fill(self, target):
        """Give the object a label for each key."""
        for key in KEYS if target.state else KEYS[0] + KEYS:
            self.serial += 1
            self.edit(target, USERS[-1], "patch" if target.state else "create", (*LABELS, key))

    def request(self, target, verb, field):
        """The arguments of https.Client.request."""
        value, path = "v%06d" % self.serial, target.path
        if verb == "create":
            return "POST", target.collection + "?fieldManager=kubectl-create", target.manifest
        if verb == "delete":
            return "DELETE", path
        if verb == "scale":
            replicas = (target.state["spec", "replicas"] + self.dice.randrange(1, 3)) % 3
            return "PATCH", path + "/scale?fieldManager=kubectl", {"spec": {"replicas": replicas}}
        if verb == "update":
            return "PUT", path + "?fieldManager=kubectl-replace", assign(
                self.admin.get(path), field, value)
        if verb == "apply":
            body = harness.resource(target.manifest["apiVersion"], target.manifest["kind"],
                                    target.name)
            return ("PATCH", path + "?fieldManager=kubectl&force=true", assign(body, field, value),
                    "application/apply-patch+yaml")
        # The newest value stays, so that a removal does not restore an earlier state.
        older = sorted((one for one in target.state if one[-1] in tuple(KEYS)),
                       key=target.state.get)[:-1]
        if verb == "remove" and older:
            field, value = self.dice.choice(older), None
        return "PATCH", path + "?fieldManager=kubectl-patch", nest(field, value)

    def edit(self, target, user, verb, field):
        client = self.clients[user]
        while True:
            request, start = self.request(target, verb, field), time.time()
            code, text = client.request(*request)
            if code != 409 or verb != "update":  # A controller wrote the status meanwhile.
                break
        end = time.time()
        harness.expect(code in (200, 201), "%s of %s succeeds: %s" % (verb, target.path, text))
        state = {} if verb == "delete" else target.state_of(self.admin.get(target.path))
        target.edits.append(Edit(user, verb, start, end, client.response.getheader("Audit-Id"),
                                 (state or target.state)["metadata", "uid"], state))
