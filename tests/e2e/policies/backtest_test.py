#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""`reckon backtest` reports the same violations as the live policy does for the same writes.

    backtest_test.py RECKON [CASE...]
"""

import concurrent.futures
import json
import random
import time

from tests.e2e.policies import policy_cluster
from tests.e2e.policies.policy_cluster import (
    CORE, MAPS, PODS, POD_SPEC, SETS, crd_cluster, expect, named, replica_set, rule, validating,
    wait_for)
from tests.support import seeds

WRITES, TEAMS = 10000, 8
SEED = seeds.choose()

# The verdict depends on the object, the old object, the user, the parameters and the namespace.
POLICY = validating(
    "sizes", [rule("configmaps", "CREATE", "UPDATE", "DELETE")],
    {"expression": "variables.size <= int(params.data.max) || request.userInfo.username == 'ann'",
     "messageExpression": "'size ' + string(variables.size) + ' above ' + params.data.max"},
    {"expression": "oldObject == null || object == null || "
                   "variables.size >= int(oldObject.data.size) - 60", "message": "shrinks"},
    {"expression": "object != null || namespaceObject.metadata.labels.?frozen.orValue('') != 'yes'",
     "message": "frozen"},
    variables=[{"name": "size", "expression": "object == null ? 0 : int(object.data.size)"}],
    matchConditions=[{"name": "data", "expression": "request.name != 'limit'"}],
    paramKind={"apiVersion": "v1", "kind": "ConfigMap"},
    binding={"paramRef": {"name": "limit", "parameterNotFoundAction": "Deny"}})


def backtest(cluster, since, *objects, flags=()):
    return json.loads(cluster.cli("backtest", "-f", cluster.file(*objects), "--since", str(since),
                                  "--limit", "10000", "-o", "json", *flags))


def write_as_team(cluster, team):
    """Send each write first as a dry run, which the live policy evaluates. Return the denials in
    order."""
    dice, refusals, names = random.Random(SEED + team), [], set()
    namespace = "/api/v1/namespaces/team-%d" % team
    with cluster.connect() as connection:
        for number in range(WRITES // TEAMS):
            if number % 50 == 0:
                cluster.send("PATCH", namespace + "/configmaps/limit",
                             {"data": {"max": str(dice.randrange(100))}}, connection=connection)
                cluster.send("PATCH", namespace, {"metadata": {"labels": {
                    "frozen": dice.choice(["yes", "no"])}}}, connection=connection)
            name, user = "map-%d" % dice.randrange(20), dice.choice(["ann", "bob"])
            body = named(name, data={"size": str(dice.randrange(100)), "number": str(number)})
            method = dice.choice(["PUT", "PATCH", "DELETE"]) if name in names else "POST"
            where = namespace + "/configmaps" + ("" if method == "POST" else "/" + name)
            body = None if method == "DELETE" else body
            code, status, _ = cluster.send(method, where + "?dryRun=All", body, user, connection)
            if code >= 300:
                refusals.append((name, user, status["details"]["causes"][0]["message"]))
            expect(cluster.send(method, where, body, user, connection)[0] < 300, (method, where))
            names = names - {name} if method == "DELETE" else names | {name}
    return refusals


def findings_equal_live_refusals(cluster):
    for user in "ann", "bob":
        cluster.grant(user, ["*"], "", "configmaps")
    for team in range(TEAMS):
        cluster.call("POST", "/api/v1/namespaces", named("team-%d" % team))
        limits = "/api/v1/namespaces/team-%d/configmaps" % team
        cluster.call("POST", limits, named("limit", data={"max": "50"}))
        wait_for("the CA is published", lambda at=limits: cluster.exists(at + "/kube-root-ca.crt"))
    live = json.loads(json.dumps(POLICY))
    live[0]["spec"]["matchConditions"].append({"name": "dry", "expression": "request.dryRun"})
    since = cluster.revision()
    with cluster.rules(*live), concurrent.futures.ThreadPoolExecutor(TEAMS) as pool:
        refusals = list(pool.map(lambda team: write_as_team(cluster, team), range(TEAMS)))
    begun = time.monotonic()
    found = backtest(cluster, since, *POLICY)
    print("%d writes in %.2f s" % (found["checked"], time.monotonic() - begun))
    expect(found["checked"] >= WRITES and found["counts"]["refused"] > WRITES / 10, found["counts"])
    for team in range(TEAMS):
        listed = [(item["object"]["name"], item["who"]["user"], item["message"])
                  for item in found["items"] if item["object"]["namespace"] == "team-%d" % team]
        expect(listed == refusals[team], (team, len(listed), len(refusals[team])))
    one = backtest(cluster, since, *POLICY, flags=["-n", "team-0"])
    expect(one["counts"]["refused"] == len(refusals[0]), one["counts"])


def requests_are_rebuilt(cluster):
    since = cluster.revision()
    cluster.call("POST", SETS, replica_set("web", 0))
    cluster.call("PUT", SETS + "/web/scale", named("web", spec={"replicas": 1}))
    wait_for("the pod exists", lambda: cluster.call("GET", SETS + "/web")["status"]["replicas"])
    cluster.call("POST", PODS, named("one", spec={**POD_SPEC, "schedulerName": "none"}))
    cluster.call("POST", PODS + "/one/binding", named("one", target={"name": "n"}))
    cluster.call("POST", PODS + "/one/eviction",
                 {"apiVersion": "policy/v1", "kind": "Eviction", **named("one")})
    cluster.call("POST", CORE + "services", named("web", spec={"ports": [{"port": 80}]}))
    policy, _ = validating("all", [rule("*/*", "*", group="*", version="*")], {
        "expression": "false", "messageExpression":
        "[request.userInfo.username, request.operation, request.resource.resource, "
        "request.?subResource.orValue('-'), request.kind.kind].join(' ')"})
    seen = {item["message"].partition("request: ")[2]
            for item in backtest(cluster, since, policy)["items"]}
    controller = "system:serviceaccount:kube-system:replicaset-controller"
    expect(seen >= {"admin UPDATE replicasets scale Scale", "admin CREATE pods binding Binding",
                    "admin CREATE pods eviction Eviction", "admin CREATE services - Service",
                    controller + " CREATE pods - Pod",
                    controller + " UPDATE replicasets status ReplicaSet"}, seen)
    expect(not [one for one in seen if "ipaddresses" in one or "events" in one], seen)


def parameters_and_secrets_on_request(cluster):
    since = cluster.revision()
    cluster.call("POST", CORE + "secrets", named("key", stringData={"a": "hidden"}))
    policy = validating(
        "values", [rule("secrets")], "object.data.a != params.data.banned",
        paramKind={"apiVersion": "v1", "kind": "ConfigMap"},
        binding={"validationActions": ["Warn"],
                 "paramRef": {"name": "new", "parameterNotFoundAction": "Allow"}})
    parameter = {"apiVersion": "v1", "kind": "ConfigMap", "data": {"banned": "aGlkZGVu"},
                 "metadata": {"name": "new", "namespace": "default"}}
    shown = cluster.cli("backtest", "-f", cluster.file(*policy, parameter), "--since", "30d")
    expect("0 warned" in shown and "use --show-secrets" in shown, shown)
    found = backtest(cluster, since, *policy, parameter, flags=["--show-secrets"])
    expect([item["outcome"] for item in found["items"]] == ["warned"], found)


def a_crd_refuses_and_prunes(cluster):
    crd = crd_cluster.definition("Widget")
    cluster.call("POST", crd_cluster.CRDS, crd)
    for name, spec in ("fine", {}), ("noted", {"note": "x"}), ("pink", {"color": "pink"}):
        cluster.call("POST", crd_cluster.path("Widget"),
                     crd_cluster.resource("Widget", name, **spec))
    del crd_cluster.spec_fields(crd)["note"]
    crd_cluster.spec_fields(crd)["color"]["enum"] = ["blue"]
    pruned, refused = backtest(cluster, "1h", crd)["items"]
    expect((pruned["object"]["name"], pruned["outcome"], pruned["message"]) ==
           ("noted", "pruned", "spec.note"), pruned)
    expect(refused["outcome"] == "refused" and 'Unsupported value: "pink"' in refused["message"],
           refused)


def it_takes_the_rights_of_history(cluster):
    def ask(*objects):
        return cluster.send("POST", "/record/backtest", {"items": objects}, user="eve")[:2]

    cluster.call("POST", MAPS, named("private"))
    policy, _ = validating("all", [rule("configmaps")], "request.name != 'private'")
    expect(ask(policy)[0] == 403, "the path needs a permission")
    cluster.grant("eve", ["post"], "", paths=["/record/backtest"])
    expect(ask(policy)[1]["checked"] == 0, "nothing is readable")
    cluster.grant("eve", ["list"], "", "configmaps")
    expect(ask(policy)[1]["counts"]["refused"] == 1, "the write is readable")
    for expression, spec in [("namespaceObject != null", {}),
                             ("authorizer.path('/').check('get').allowed()", {}),
                             ("true", {"paramKind": {"apiVersion": "v1", "kind": "Pod"}})]:
        expect(ask(*validating("peek", [rule("configmaps")], expression, **spec))[0] == 403, spec)


def bad_input_is_named(cluster):
    policy, binding = validating("bad", [rule("configmaps")], "1 +")
    for objects, text in [([policy], "compilation failed"), ([binding], "is missing"),
                          ([{"apiVersion": "v1", "kind": "Nope"}], "unknown kind"),
                          ([], "expected a ValidatingAdmissionPolicy")]:
        shown = cluster.cli("backtest", "-f", cluster.file(*objects), code=1)
        expect(text in shown, shown)


if __name__ == "__main__":
    policy_cluster.main(1, [
        findings_equal_live_refusals, requests_are_rebuilt, parameters_and_secrets_on_request,
        a_crd_refuses_and_prunes, it_takes_the_rights_of_history, bad_input_is_named])
