#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A value of the wrong type anywhere in a write request never crashes the server.

    wrong_types_test.py RECKON
"""

import collections
import json
import sys
import tempfile

from tests.e2e.server_group import Group, enter, expect, wait_for
from tests.support import https

VALUES = (None, 1, "a", [None], {"a": None})
WRITES = (("PUT", "json"), ("PATCH", "apply-patch+yaml"), ("PATCH", "merge-patch+json"),
          ("PATCH", "strategic-merge-patch+json"))
LABELS = {"app": "a"}
POD = {"containers": [{"name": "a", "image": "a", "ports": [{"containerPort": 80}]}]}
CRD = {"group": "example.com", "scope": "Namespaced", "names": {"kind": "Toy", "plural": "toys"},
       "versions": [{
           "name": "v1", "served": True, "storage": True,
           "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.replicas",
                                                    "statusReplicasPath": ".status.replicas"}},
           "schema": {"openAPIV3Schema": {"type": "object",
                                          "x-kubernetes-preserve-unknown-fields": True}}}]}
# apiVersion, kind, content and subresources.
OBJECTS = (
    ("v1", "Secret", {"stringData": {"a": "b"}}, ()),
    ("v1", "Pod", {"spec": POD}, ("status", "resize", "ephemeralcontainers")),
    ("apps/v1", "Deployment", {"spec": {
        "selector": {"matchLabels": LABELS},
        "template": {"metadata": {"labels": LABELS}, "spec": POD}}}, ("status", "scale")),
    ("example.com/v1", "Toy", {"spec": {"replicas": 1}}, ("status", "scale")))
DEPTH = 2


def variants(value, depth):
    """Copies of `value` with one part replaced, at most `depth` levels down."""
    yield from VALUES
    if depth > 0 and isinstance(value, dict):
        for key in value:
            yield from ({**value, key: one} for one in variants(value[key], depth - 1))
    elif depth > 0 and isinstance(value, list) and value:
        yield from ([one, *value[1:]] for one in variants(value[0], depth - 1))


def send_variants(group, path, document, writes):
    client = group.connect()
    codes = collections.Counter()
    for body in map(json.dumps, variants(document, DEPTH)):
        for method, media in writes:
            try:
                code, _ = client.fetch(method, path + "?dryRun=All&fieldManager=test",
                                       body.encode(), "application/" + media)
            except https.ERRORS as error:
                raise SystemExit("%r after %s %s as %s: %s" % (error, method, path, media, body))
            codes[code] += 1
    client.close()
    print(path, dict(codes), flush=True)
    expect(codes[200] + codes[201] and codes[400], "some requests succeed and some are refused")


def check(group, version, kind, content, subresources):
    path = "/%s/%s/namespaces/default/%ss" % ("apis" if "/" in version else "api", version,
                                              kind.lower())
    document = {"apiVersion": version, "kind": kind, "metadata": {"name": "a"}, **content}
    wait_for(kind + " is created", lambda: group.ask(1, "POST", path, document)[0] == 201)
    document["metadata"] = {"name": "b", "labels": LABELS}
    send_variants(group, path, document, [("POST", "json")])
    send_variants(group, path + "/b", document, [("PATCH", "apply-patch+yaml")])
    for target in (path + "/a", *(path + "/a/" + one for one in subresources)):
        stored = json.loads(group.ask(1, "GET", target)[1])
        stored["metadata"].pop("managedFields", None)  # An apply must not have them.
        send_variants(group, target, stored, WRITES)


def main():
    enter()
    with tempfile.TemporaryDirectory(prefix="reckon-wrong-types-") as folder, \
            Group(sys.argv[1], folder) as group:
        group.begin(1)
        created = group.ask(1, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
                            {"metadata": {"name": "toys.example.com"}, "spec": CRD})
        expect(created[0] == 201, created)
        for one in OBJECTS:
            check(group, *one)
    return 0


if __name__ == "__main__":
    sys.exit(main())
