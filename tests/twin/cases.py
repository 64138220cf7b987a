# SPDX-License-Identifier: Apache-2.0
"""Derives test cases from a seed object: one change of one field, sent with one verb."""

import dataclasses
import json
import random

REMOVED = "<removed>"
TIME = "2020-01-02T03:04:05Z"
SET_BY_SERVER = {"apiVersion", "kind", "uid", "resourceVersion", "managedFields", "namespace",
                 "selfLink"}
# The values to try, by type name, format or JSON type. The first of each is usually valid.
VALUES = {
    "Quantity": ["1", "0", "-1", "1.5", "0.0001", "1024Mi", "1e3", "x"],
    "IntOrString": [1, 0, -1, 65536, "", "0%", "50%", "150%", "http", "Not Valid!"],
    "Time": [TIME, "yesterday"],
    "MicroTime": ["2020-01-02T03:04:05.000006Z", TIME],
    "byte": ["YQ==", "", "!"],
    "string": ["other", "", "Not Valid!", "a" * 64, "a" * 300, "a.b/c", "/a/../b", 7],
    "integer": [1, 0, -1, 2, 65536, 2**31 - 1, "1"],
    "number": [1, 0, -1.5],
    "boolean": [True, False],
}
# Changes that every run sends, by Type.field: special values that VALUES does not have.
ALWAYS = {
    "CronJobSpec.schedule": ["+5 * * * *", "*/+5 * * * *"],
    "Endpoint.addresses": [["2001:DB8::1"], ["2001:db8:0::1"]],
    "ObjectMeta.annotations": [{"controller.kubernetes.io/pod-deletion-cost": cost}
                               for cost in ("x", "-5", "01", "2147483648")],
    "StorageClass.reclaimPolicy": [""],
}
KEYS = ["other", "", "Not Valid!", "a.b/c", "a" * 300]
# The probability that a change is sent with a verb, at --sample 1.
VERBS = {"create": 1, "status": 1, "update": 0.4, "merge": 0.04, "strategic": 0.05, "json": 0.03,
         "apply": 0.06, "apply-second": 0.06, "apply-forced": 0.04, "ephemeralcontainers": 1}


@dataclasses.dataclass
class Change:
    """`value` is put at `path`. `field` is Type.field. An empty path changes nothing."""

    path: list
    value: object = None
    field: str = ""
    is_always_sent: bool = False

    def applied(self, document):
        result = node = json.loads(json.dumps(document))
        for step in self.path[:-1]:
            node = node[step] if isinstance(step, int) else node.setdefault(step, {})
        if self.path and self.value == REMOVED:
            node.pop(self.path[-1], None)
        elif self.path:
            node[self.path[-1]] = self.value
        return result

    def as_merge_patch(self, document):
        """The change alone. A list on its path is sent whole."""
        keys = self.path[:next((i for i, s in enumerate(self.path) if isinstance(s, int)), None)]
        patch = self.applied(document)
        for key in keys:
            patch = patch.get(key)
        for key in reversed(keys):
            patch = {key: patch}
        return patch

    def as_json_patch(self):
        path = "".join("/" + str(s).replace("~", "~0").replace("/", "~1") for s in self.path)
        if self.value == REMOVED:
            return [{"op": "remove", "path": path}]
        is_element = isinstance(self.path[-1], int)
        return [{"op": "replace" if is_element else "add", "path": path, "value": self.value}]

    def __str__(self):
        return "%s=%s" % (".".join(map(str, self.path)), json.dumps(self.value))


# Sent to the status subresource of each kind.
STATUS_METADATA = [Change(["metadata", key], value) for key, value in {
    "labels": {"other": "a"}, "annotations": {"other": "a"}, "finalizers": ["example.com/other"],
    "ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": "a", "uid": "a"}]}.items()]


class Schema:
    """The types of one group version, from its OpenAPI v3 document."""

    def __init__(self, document):
        self.types = document["components"]["schemas"]

    def of_kind(self, kind):
        return next({"$ref": name} for name, schema in self.types.items() if any(
            one["kind"] == kind for one in schema.get("x-kubernetes-group-version-kind", [])))

    def resolve(self, schema):
        name = schema.get("allOf", [schema])[0].get("$ref", "").rpartition("/")[2]
        return (name.rpartition(".")[2], self.types[name]) if name else ("", schema)

    def scalars(self, schema):
        name, schema = self.resolve(schema)
        if "enum" in schema:
            return [*schema["enum"][:6], "Wrong", ""]
        return (VALUES.get(name) or VALUES.get(schema.get("format")) or
                VALUES.get(schema.get("type"), []))

    def sample(self, schema, depth):
        """A value with all fields for `depth` levels, and the required ones below."""
        if scalars := self.scalars(schema):
            return scalars[0]
        schema = self.resolve(schema)[1]
        if "items" in schema:
            return [self.sample(schema["items"], depth)]
        if "additionalProperties" in schema:
            return {"other": self.sample(schema["additionalProperties"], depth)}
        return {key: self.sample(part, depth - 1)
                for key, part in schema.get("properties", {}).items()
                if depth > 0 or key in schema.get("required", [])}

    def fields(self, schema, found):
        """Add every Type.field at and below `schema` to the set `found`."""
        name, schema = self.resolve(schema)
        for part in (schema.get("items"), schema.get("additionalProperties")):
            if part:
                self.fields(part, found)
        for key, part in schema.get("properties", {}).items():
            if "%s.%s" % (name, key) not in found and key not in SET_BY_SERVER:
                found.add("%s.%s" % (name, key))
                self.fields(part, found)
        return found

    def marks(self):
        """For each Type.field: whether it is required, and whether its values are listed."""
        def has_enum(part):
            return "enum" in (part.get("items") or part.get("additionalProperties") or part)

        return {"%s.%s" % (name.rpartition(".")[2], key):
                [key in schema.get("required", []), has_enum(part)]
                for name, schema in self.types.items()
                for key, part in schema.get("properties", {}).items()}

    def replacements(self, schema, value):
        """Other values for a field that has `value`, which is None if it is unset."""
        resolved = self.resolve(schema)[1]
        if scalars := self.scalars(schema):
            return list(scalars)
        others = [[] if "items" in resolved else {}]
        if value is None:
            others += [self.sample(schema, 0), self.sample(schema, 1)]
        if "items" in resolved and value is None:
            others += [[one] for one in self.scalars(resolved["items"]) or [{}]]
        elif "items" in resolved and value:
            others += [[*value, value[0]], value[1:], value[::-1]]
        elif "additionalProperties" in resolved and value is not None:
            item = self.sample(resolved["additionalProperties"], 0)
            others += [{**value, key: item} for key in KEYS]
        return others

    def changes(self, schema, value, path=(), field=""):
        """Every change at and below `path`."""
        name, resolved = self.resolve(schema)
        others = self.replacements(schema, value) if path else []
        if value is not None and path and isinstance(path[-1], str):
            others.append(REMOVED)
        for text in dict.fromkeys(json.dumps(one) for one in others if one != value):
            yield Change(list(path), json.loads(text), field)
        if "items" in resolved and isinstance(value, list):
            for index, item in enumerate(value):
                yield from self.changes(resolved["items"], item, (*path, index), field)
        elif "additionalProperties" in resolved and isinstance(value, dict):
            for key, item in value.items():
                yield from self.changes(resolved["additionalProperties"], item, (*path, key), field)
        elif "properties" in resolved and isinstance(value, dict):
            yield Change([*path, "unknown"], 1, name + ".unknown")
            for key, part in resolved["properties"].items():
                if key not in SET_BY_SERVER or (path and name != "ObjectMeta"):
                    yield from self.changes(part, value.get(key), (*path, key), name + "." + key)
                for special in ALWAYS.get(name + "." + key, []):
                    yield Change([*path, key], special, name + "." + key, True)


def is_unset(document, path):
    for step in path:
        if isinstance(step, str) and step not in document:
            return True
        document = document[step]
    return False


def choose(changes, verb, document, options, is_first):
    """The changes that this run sends with `verb`.

    Some changes have much the same effect everywhere, and are chosen less often: those of metadata,
    values of a wrong type, and unset fields of all but the first object of a kind.
    """
    dice = random.Random("%d %s %s %s" % (options.seed, document["kind"],
                                          document["metadata"].get("name"), verb))
    for change in changes:
        if change.is_always_sent:
            yield from [change] if verb == "create" else []
            continue
        chance = options.sample * VERBS[verb]
        if change.field.startswith("ObjectMeta.") and change.path[-1] != "name":
            chance *= 0.15
        elif change.value in (7, "x") or (change.value == "1" and "Quantity" not in change.field):
            chance *= 0.15
        if is_unset(document, change.path) and change.value != REMOVED:
            chance *= 0.5 if is_first else 0.15
        if dice.random() < chance:
            yield change
