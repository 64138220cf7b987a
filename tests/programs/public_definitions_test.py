#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The CustomResourceDefinitions of real projects in ../shared/extend apply and are served.

Gateway API's examples get the responses that Kubernetes gave, and its admission policy works.
"""

from tests.programs import harness
from tests.programs.harness import expect, wait_for


def collection(definition, version):
    spec = definition["spec"]
    return "/apis/%s/%s/%s%s" % (
        spec["group"], version, "namespaces/default/" if spec["scope"] == "Namespaced" else "",
        spec["names"]["plural"])


def check_examples(cluster, definitions, examples):
    by_kind = {one["spec"]["names"]["kind"]: one for one in definitions}
    for example in examples:
        sent = example["object"]
        sent["metadata"].pop("namespace", None)
        path = collection(by_kind[sent["kind"]], sent["apiVersion"].split("/")[1])
        code, body = cluster.ask("POST", path + "?dryRun=All&fieldValidation=Strict", sent)
        expect(code == example["code"] and body.get("spec") == example.get("spec"),
               "%s, not %s" % (example, body))
    print("%d examples agree" % len(examples))


def check_policy(cluster, policy, definitions):
    """The policy keeps the experimental channel from replacing the standard one."""
    cluster.apply(*policy)
    experimental = next(one for one in definitions if one["spec"]["names"]["kind"] == "GRPCRoute")
    path = "%s/%s" % (harness.DEFINITIONS, experimental["metadata"]["name"])

    def replace():
        version = cluster.get(path)["metadata"]["resourceVersion"]
        return cluster.ask("PUT", path + "?dryRun=All", {
            **experimental, "metadata": {**experimental["metadata"], "resourceVersion": version}})

    wait_for("the policy denies", lambda: replace()[0] != 200)
    code, body = replace()
    expect(code == 422 and "ValidatingAdmissionPolicy 'safe-upgrades" in body["message"], body)
    cluster.kubectl("delete", "validatingadmissionpolicybindings", "--all")
    wait_for("the policy is unbound", lambda: replace()[0] == 200)


def check_served(cluster, definitions):
    listed = cluster.kubectl("api-resources", "-o", "name").split()
    for definition in definitions:
        name, spec = definition["metadata"]["name"], definition["spec"]
        expect(name in listed, name + " is discovered")
        stored = next(one["name"] for one in spec["versions"] if one["storage"])
        expect(cluster.get(collection(definition, stored))["items"] == [], name + " is listed")

    def undocumented():
        paths = cluster.get("/openapi/v2")["paths"]
        return [one["metadata"]["name"] for one in definitions
                for version in one["spec"]["versions"] if version["served"] and
                collection(one, version["name"]).replace("/default/", "/{namespace}/") not in paths]

    wait_for("OpenAPI v2 has all kinds", lambda: not undocumented())
    cluster.kubectl("explain", "prometheuses.spec.containers.ports", says="containerPort")


def main():
    harness.enter()
    examples = harness.json_lines(harness.shared("extend/gateway-examples.jsonl"))
    standard, policy = harness.gateway_api()
    definitions = harness.public_definitions()
    with harness.Cluster() as cluster:
        cluster.define(*standard)
        check_examples(cluster, standard, examples)
        check_policy(cluster, policy, definitions)
        cluster.define(*definitions)
        check_served(cluster, definitions)
        print("%d definitions are served" % len(definitions))


if __name__ == "__main__":
    main()
