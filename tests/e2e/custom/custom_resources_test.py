#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Custom resources on three servers: routes, verbs, versions, and the controllers.

    custom_resources_test.py RECKON [CASE...]
"""

import copy
import json

from tests.e2e.custom.crd_cluster import (
    CRDS, definition, expect, main, owned_by, path, resource, spec_fields, wait_for)


def conditions(crd):
    return {one["type"]: one["status"] for one in crd["status"]["conditions"]}


def a_new_kind_is_usable_on_every_server_at_once(cluster):
    for number in range(12):
        kind = "Quick%d" % number
        made = cluster.call("POST", CRDS, definition(kind), server=1 + number % 3)
        expect(conditions(made) == {"NamesAccepted": "True", "Established": "True"}, made)
        cluster.call("POST", path(kind), resource(kind, "a"), server=1 + (number + 1) % 3)
        listed = cluster.call("GET", "/apis/example.com/v1", server=1 + (number + 2) % 3)
        expect(kind in [one["kind"] for one in listed["resources"]], listed)


def kubectl_gets_scales_and_selects(cluster):
    cluster.call("POST", CRDS, definition("Widget", shortNames=["wg"], categories=["toys"]))
    made = cluster.call("POST", path("Widget"), resource("Widget", "a", unknown=1))
    expect(made["spec"] == {"color": "blue"}, made)
    cluster.call("POST", path("Widget"), resource("Widget", "b", color="red"))
    expect(cluster.k("get", "wg").split() == ["NAME", "COLOR", "a", "blue", "b", "red"], "table")
    expect(cluster.k("get", "toys", "-o", "name", "--field-selector", "spec.color=red")
           == "widget.example.com/b\n", "a category and a selectable field")
    cluster.k("scale", "widget/a", "--replicas", "3")
    cluster.edit(path("Widget", "a/status"), lambda one: one.update(
        status={"size": 2, "selector": "app=a"}, spec={"color": "ignored"}))
    scale = cluster.call("GET", path("Widget", "a/scale"))
    expect((scale["spec"], scale["status"]) == (
        {"replicas": 3}, {"replicas": 2, "selector": "app=a"}), scale)
    listed = cluster.call("GET", path("Widget"))
    first = listed["items"][0]
    expect((listed["kind"], first["kind"], first["apiVersion"], first["spec"]["color"],
            first["metadata"]["generation"]) == (
        "WidgetList", "Widget", "example.com/v1", "blue", 2), listed)
    expect("storedVersion" not in first["metadata"], first)
    cluster.call("PUT", path("Widget", "b"), resource("Widget", "b"), code=422)
    cluster.call("POST", path("Widget"), resource("Other", "c"), code=422)


def reads_follow_the_present_schema(cluster):
    def change(crd):
        spec_fields(crd)["shape"] = {"type": "string", "default": "round"}
        del spec_fields(crd)["note"]

    cluster.call("POST", CRDS, definition("Drift"))
    cluster.call("POST", path("Drift"), resource("Drift", "a", note="old"))
    expect(cluster.call("GET", path("Drift"))["items"][0]["spec"]["note"] == "old", "the note")
    events = cluster.connect(2).open("GET", path("Drift") + "?watch=1")
    expect(json.loads(events.readline())["type"] == "ADDED", "the first event")
    cluster.edit(CRDS + "/drifts.example.com", change)
    expect(events.read() == b"", "the watch ends, so that its client gets the new schema")
    for server in (1, 2, 3):
        spec = cluster.call("GET", path("Drift"), server=server)["items"][0]["spec"]
        expect(spec == {"color": "blue", "shape": "round"}, spec)


def versions_are_converted_and_retired(cluster):
    def add(crd):
        crd["spec"]["versions"].append(dict(copy.deepcopy(crd["spec"]["versions"][0]), name="v2"))
        crd["spec"]["versions"][0]["storage"] = False

    where = CRDS + "/olds.example.com"
    cluster.call("POST", CRDS, definition("Old"))
    cluster.call("POST", path("Old"), resource("Old", "a"))
    expect(cluster.edit(where, add)["status"]["storedVersions"] == ["v1", "v2"], "both are stored")
    expect(cluster.call("GET", path("Old", "a", version="v2"))["apiVersion"] == "example.com/v2",
           "the version of the path")
    expect(cluster.call("GET", "/apis/example.com")["preferredVersion"]["version"] == "v2", "v2")
    retired = cluster.call("GET", where)
    del retired["spec"]["versions"][0]
    cluster.call("PUT", where, retired, code=422)
    cluster.edit(path("Old", "a"), lambda _: None)
    expect(cluster.call("PUT", where, retired)["status"]["storedVersions"] == ["v2"], "v1 is gone")
    cluster.call("GET", path("Old", "a"), code=404)
    cluster.call("GET", path("Old", "a", version="v2"))


def a_name_that_is_taken_waits_until_it_is_free(cluster):
    cluster.call("POST", CRDS, definition("First", shortNames=["same"]))
    made = cluster.call("POST", CRDS, definition("Second", shortNames=["same"]))
    expect(conditions(made) == {"NamesAccepted": "False", "Established": "False"}, made)
    cluster.call("GET", path("Second"), code=404)
    cluster.call("DELETE", CRDS + "/firsts.example.com")
    wait_for("the second is established", lambda: cluster.exists(path("Second")))


def built_in_resources_cannot_be_defined(cluster):
    cluster.call("POST", CRDS, definition("SealKey", group="reckon.dev"), code=403)
    cluster.call("POST", CRDS, definition("Lease", group="coordination.k8s.io"), code=403)


def a_deleted_crd_takes_its_objects_and_their_dependents(cluster):
    where, owned = CRDS + "/owners.example.com", "/api/v1/namespaces/default/configmaps"
    cluster.call("POST", CRDS, definition("Owner"))
    owner = cluster.call("POST", path("Owner"), resource("Owner", "a"))
    held = cluster.call("POST", path("Owner"), resource("Owner", "b", {"finalizers": ["a.b/c"]}))
    cluster.call("POST", owned, {"metadata": owned_by(owner, "of-a")})
    cluster.call("POST", owned, {"metadata": owned_by(held, "of-b")})
    expect(conditions(cluster.call("DELETE", where))["Terminating"] == "True", "it terminates")
    cluster.call("POST", path("Owner"), resource("Owner", "c"), code=403, server=2)
    wait_for("the first dependent is gone", lambda: not cluster.exists(owned + "/of-a"))
    expect(cluster.exists(where) and cluster.exists(owned + "/of-b"), "a finalizer holds them")
    cluster.edit(where, lambda one: one["metadata"].pop("finalizers"))
    wait_for("the other dependent is gone", lambda: not cluster.exists(owned + "/of-b"))
    cluster.call("POST", CRDS, definition("Owner"))
    expect(cluster.call("GET", path("Owner"))["items"] == [], "no object outlived its CRD")


def custom_resources_are_collected_counted_and_deleted_with_their_namespace(cluster):
    space = "/api/v1/namespaces/small"
    cluster.call("POST", CRDS, definition("Part"))
    cluster.call("POST", "/api/v1/namespaces", {"metadata": {"name": "small"}})
    owner = cluster.call("POST", space + "/configmaps", {"metadata": {"name": "owner"}})
    cluster.call("POST", path("Part", "", "small"), resource("Part", "a", owned_by(owner, "a")))
    cluster.call("POST", space + "/resourcequotas", {
        "metadata": {"name": "q"}, "spec": {"hard": {"count/parts.example.com": "1"}}})
    wait_for("the quota has counted", lambda: cluster.call(
        "GET", space + "/resourcequotas/q")["status"].get("used"))
    cluster.call("POST", path("Part", "", "small"), resource("Part", "b"), code=403)
    cluster.call("DELETE", space + "/configmaps/owner")
    wait_for("the dependent is gone", lambda: not cluster.exists(path("Part", "a", "small")))
    cluster.call("POST", path("Part", "", "small"), resource("Part", "b"))
    cluster.call("DELETE", space)
    wait_for("the namespace is gone", lambda: not cluster.exists(space))
    expect(cluster.call("GET", "/apis/example.com/v1/parts")["items"] == [], "nothing is left")


def an_autoscaler_uses_the_scale_paths(cluster):
    cluster.call("POST", CRDS, definition("Pool"))
    cluster.call("POST", path("Pool"), resource("Pool", "a", pool={"size": 1}))
    cluster.call("POST", "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers", {
        "metadata": {"name": "a"}, "spec": {"minReplicas": 4, "maxReplicas": 6, "scaleTargetRef": {
            "apiVersion": "example.com/v1", "kind": "Pool", "name": "a"}}})
    wait_for("it has the minimum",
             lambda: cluster.call("GET", path("Pool", "a"))["spec"]["pool"]["size"] == 4)


if __name__ == "__main__":
    main(3, [a_new_kind_is_usable_on_every_server_at_once, kubectl_gets_scales_and_selects,
             reads_follow_the_present_schema, versions_are_converted_and_retired,
             a_name_that_is_taken_waits_until_it_is_free, built_in_resources_cannot_be_defined,
             a_deleted_crd_takes_its_objects_and_their_dependents,
             custom_resources_are_collected_counted_and_deleted_with_their_namespace,
             an_autoscaler_uses_the_scale_paths])
