#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The schemas of CRDs as kubectl sees them: validation and OpenAPI.

    custom_schemas_test.py RECKON [CASE...]
"""

import json
import re

from tests.e2e.custom.crd_cluster import CRDS, definition, expect, main, path, resource, spec_fields


def an_invalid_definition_or_object_is_refused(cluster):
    crd = definition("Valve")
    spec_fields(crd)["note"]["x-kubernetes-validations"] = [{"rule": "self == oldSelf + 1"}]
    refused = cluster.call("POST", CRDS, crd, code=422)
    expect("compilation failed" in refused["message"], refused)
    spec_fields(crd)["note"]["x-kubernetes-validations"] = [
        {"rule": "self == oldSelf", "message": "is immutable"}]
    cluster.call("POST", CRDS, crd)
    made = cluster.call("POST", path("Valve"), resource("Valve", "a", note="a"))
    made["spec"]["note"] = "b"
    refused = cluster.call("PUT", path("Valve", "a"), made, code=422)
    expect(refused["message"].endswith('spec.note: Invalid value: "b": is immutable'), refused)
    refused = cluster.call("PUT", path("Valve", "a"), resource(
        "Valve", "a", dict(made["metadata"], deletionGracePeriodSeconds=1), note="a"), code=422)
    expect("deletionGracePeriodSeconds: Invalid value: 1" in refused["message"], refused)


def kubectl_explains_the_present_schema(cluster):
    cluster.call("POST", CRDS, definition("Lever"))
    for text in ("First text.", "Second text."):
        cluster.edit(CRDS + "/levers.example.com",
                     lambda crd, text=text: spec_fields(crd)["note"].update(description=text))
        expect(text in cluster.k("explain", "levers.spec.note"), text)


def every_reference_in_openapi_resolves(cluster):
    cluster.call("POST", CRDS, definition("Gear"))
    index = cluster.call("GET", "/openapi/v3")
    for url in ("/openapi/v2", index["paths"]["apis/example.com/v1"]["serverRelativeURL"]):
        document = cluster.call("GET", url)
        expect("/apis/example.com/v1/gears" in document["paths"], url)
        for reference in set(re.findall(r'"\$ref": "#/([^"]*)"', json.dumps(document))):
            target = document
            for key in reference.split("/"):
                expect(key in target, (url, reference))
                target = target[key]


def kubectl_validates_a_list_on_the_client(cluster):
    """For a List, kubectl checks each item against OpenAPI v2 itself."""
    crd = definition("Crank")
    spec_fields(crd)["note"].update(example="a", nullable=True)
    spec_fields(crd)["color"]["enum"] = ["blue"]
    spec_fields(crd)["pool"]["additionalProperties"] = True
    for item in (crd, resource("Crank", "a", note=None, pool={"size": 1})):
        with open(cluster.folder + "/list.json", "w", encoding="utf-8") as file:
            json.dump({"apiVersion": "v1", "kind": "List", "items": [item]}, file)
        expect("created" in cluster.k("create", "-f", file.name), item)


if __name__ == "__main__":
    main(1, [an_invalid_definition_or_object_is_refused, kubectl_explains_the_present_schema,
             every_reference_in_openapi_resolves, kubectl_validates_a_list_on_the_client])
