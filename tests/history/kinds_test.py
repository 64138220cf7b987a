#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Every read gives the same result under /at, although /at reconstructs only part of the state.

    kinds_test.py RECKON

For every resource that discovery names: its list in all namespaces and in one, its table, and an
object with each subresource that can be read.
"""

import os
import sys
import tempfile

from tests.e2e.history_test import DEPLOYMENT
from tests.history import world

TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
ALIVE = {"attach", "exec", "log", "portforward", "proxy"}
# These columns are relative to the requested point in time.
AGES = {"Age", "First Seen", "Last Seen"}
NOT_LOGGED = {"/apis/metrics.k8s.io/v1beta1"}


def resources(api):
    """The API path and the discovery entry of each resource."""
    roots = ["/api/v1"] + ["/apis/" + version["groupVersion"]
                           for group in api.get("/apis")["groups"] for version in group["versions"]]
    return [(root, one) for root in roots if root not in NOT_LOGGED
            for one in api.get(root)["resources"]]


def read(api, path, form):
    code, found = api.client.send("GET", path, headers={"Accept": form})
    if form == TABLE:
        names = [column["name"] for column in found["columnDefinitions"]]
        return [([cell for name, cell in zip(names, row["cells"]) if name not in AGES],
                 len(row["cells"]), row["object"]) for row in found["rows"] or []]
    return code, found


def compare(api, path, form="application/json"):
    """Compare a current read with the same read under /at, and return it. Retry if a write happened
    in between."""
    while True:
        revision = api.revision()
        now = read(api, path, form)
        if api.revision() == revision:
            break
    then = read(api, "/at/%d%s" % (revision, path), form)
    if then != now:
        raise SystemExit("%s is\n%s\nand was\n%s" % (path, now, then))
    return now


def check(api):
    core = "/api/v1/namespaces/default/"
    api.ask("POST", "/apis/apps/v1/namespaces/default/deployments", DEPLOYMENT)
    api.ask("POST", core + "secrets", {"metadata": {"name": "s"}, "stringData": {"p": "sealed"}})
    known, objects = resources(api), 0
    for root, resource in known:
        if "list" not in resource["verbs"]:
            continue
        name = resource["name"]
        place = "%s/%s%s" % (root, "namespaces/default/" if resource["namespaced"] else "", name)
        items = compare(api, place)[1]["items"]
        compare(api, "%s/%s" % (root, name))
        compare(api, place, TABLE)
        parts = [other["name"].partition("/")[2] for at, other in known if at == root and
                 other["name"].startswith(name + "/") and "get" in other["verbs"]]
        for item in items[:1]:
            for part in ["", *("/" + part for part in parts if part not in ALIVE)]:
                compare(api, "%s/%s%s" % (place, item["metadata"]["name"], part))
                objects += 1
    if objects < 15:
        raise SystemExit("only %d objects were compared" % objects)
    print("%d resources, %d objects and parts of them" % (len(known), objects))


def main():
    with tempfile.TemporaryDirectory(prefix="reckon-kinds-") as folder:
        cluster, api = world.start(os.path.abspath(sys.argv[1]), folder)
        try:
            check(api)
        finally:
            cluster.abort()


if __name__ == "__main__":
    main()
