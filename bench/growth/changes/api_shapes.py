# SPDX-License-Identifier: Apache-2.0
"""Shapes of RBAC, namespaces, quotas, and the objects that configure the API."""

import base64
import functools
import os

from bench.growth import growth_objects
from bench.growth.changes.control_plane import (
    NAMESPACE, ControlPlane, collection, collection_of, expect_effect, path_of)
from bench.growth.changes.manifests import in_namespace
from bench.growth.changes.shape import (
    Population, Shape, has_condition, has_status, is_added, is_deleted, name_of)
from bench.growth.growth_cluster import command, wait_until
from bench.growth.growth_objects import config_map
from bench.support.servers import Json
from tests.programs.harness import expect, resource

RBAC, ADMISSION = "rbac.authorization.k8s.io/v1", "admissionregistration.k8s.io/v1"
BINDINGS_PER_NAMESPACE, BINDINGS_PER_ROLE = 5, 20


def binding(user: str) -> Json:
    return resource(RBAC, "RoleBinding", user, {"app.kubernetes.io/managed-by": "tenants"},
                    roleRef={"kind": "ClusterRole", "name": "edit"},
                    subjects=[{"kind": "User", "name": user}])


def cluster_role(name: str, labels: dict[str, str] | None = None) -> Json:
    return resource(RBAC, "ClusterRole", name, labels,
                    rules=[{"apiGroups": ["example.com"], "resources": [name], "verbs": ["get"]}])


def policy(name: str, expression: str) -> Json:
    return resource(ADMISSION, "ValidatingAdmissionPolicy", name, spec={
        "matchConstraints": {"resourceRules": [{
            "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
            "resources": ["configmaps"]}]},
        "validations": [{"expression": expression}]})


def grow_bindings(plane: ControlPlane, items: range) -> None:
    if items.start == 0:
        plane.create(resource(RBAC, "ClusterRole", "all-parts", aggregationRule={
            "clusterRoleSelectors": [{"matchLabels": {"part": "yes"}}]}))
        # It warns administrators, which shows that it has run.
        plane.create(policy("authorizer", "!authorizer.group('').resource('secrets')"
                            ".namespace('%s').check('get').allowed()" % NAMESPACE))
        plane.create(resource(ADMISSION, "ValidatingAdmissionPolicyBinding", "authorizer", spec={
            "policyName": "authorizer", "validationActions": ["Warn"],
            "matchResources": {"objectSelector": {"matchLabels": {"checked": "yes"}}}}))
    plane.add_namespaces("team-%d" % (one // BINDINGS_PER_NAMESPACE)
                         for one in items[::BINDINGS_PER_NAMESPACE])
    plane.create_all(cluster_role("role-%d" % one) for one in items[::BINDINGS_PER_ROLE])
    plane.create_all(in_namespace("team-%d" % (one // BINDINGS_PER_NAMESPACE),
                                  binding("user-%d" % one)) for one in items)


def role_binding(plane: ControlPlane, number: int) -> None:
    user = "new-%d" % number
    with plane.measured():
        plane.create(binding(user))
        wait_until(user + " has access", lambda: plane.server.connection.fetch(
            "GET", collection("v1", "ServiceAccount") + "/default",
            headers={"Impersonate-User": user})[0] == 200)


def policy_authorizer(plane: ControlPlane, number: int) -> None:
    with plane.measured():
        plane.create(resource("v1", "ConfigMap", "checked-%d" % number, {"checked": "yes"}))
    expect(plane.server.connection.warnings(), "the policy warns")


def role_aggregation(plane: ControlPlane, number: int) -> None:
    part = cluster_role("part-%d" % number, {"part": "yes"})
    with plane.change(collection_of(part), lambda event: name_of(event) == "all-parts" and (
            part["rules"][0] in (event["object"].get("rules") or []))):
        plane.create(part)


def new_namespace(plane: ControlPlane, number: int) -> None:
    name = "new-%d" % number
    with plane.change(collection("v1", "ServiceAccount", name), is_added("default")):
        plane.create(resource("v1", "Namespace", name))


def namespace_deletion(plane: ControlPlane, number: int) -> None:
    manifest = resource("v1", "Namespace", "old-%d" % number)
    plane.create(manifest)
    with plane.change(collection_of(manifest), is_deleted("old-%d" % number)):
        plane.delete(path_of(manifest))


def token_secret(name: str) -> Json:
    secret = resource("v1", "Secret", name, type="kubernetes.io/service-account-token")
    secret["metadata"]["annotations"] = {"kubernetes.io/service-account.name": name}
    return secret


def event_about(name: str) -> Json:
    return resource("v1", "Event", name, reason="BackOff", type="Warning", message="Back-off",
                    involvedObject={"kind": "Pod", "namespace": NAMESPACE, "name": name})


@functools.cache
def certificate_request() -> str:
    return base64.b64encode(command(
        "openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
        "-subj", "/CN=client", "-keyout", os.devnull).encode()).decode()


def signing_request(name: str) -> Json:
    return resource("certificates.k8s.io/v1", "CertificateSigningRequest", name, spec={
        "request": certificate_request(), "signerName": "example.com/signer",
        "usages": ["client auth"]})


def grow_objects(plane: ControlPlane, items: range) -> None:
    names = ["item-%d" % one for one in items]
    plane.create_all(resource("v1", "ServiceAccount", name) for name in names)
    plane.create_all(one for name in names for one in (
        config_map(name), token_secret(name), event_about(name), signing_request(name)))


def config_maps_in(quota: Json) -> int:
    return int(quota["status"]["used"].get("configmaps", "0").replace("k", "000"))


def quota_release(plane: ControlPlane, number: int) -> None:
    quotas = collection("v1", "ResourceQuota")
    used = config_maps_in(plane.get(quotas + "/production"))
    with plane.change(quotas, lambda event: config_maps_in(event["object"]) == used - 1):
        plane.delete(path_of(config_map("item-%d" % number)))


def account_deletion(plane: ControlPlane, number: int) -> None:
    with plane.change(collection("v1", "Secret"), is_deleted("item-%d" % number)):
        plane.delete("%s/item-%d" % (collection("v1", "ServiceAccount"), number))


def add(plane: ControlPlane, manifest: Json) -> None:
    """For kinds whose controller only starts a timer."""
    with plane.change(collection_of(manifest), is_added(manifest["metadata"]["name"])):
        plane.create(manifest)


def flow_schema(name: str) -> Json:
    return resource("flowcontrol.apiserver.k8s.io/v1", "FlowSchema", name, spec={
        "priorityLevelConfiguration": {"name": "workload-low"}, "rules": [{
            "subjects": [{"kind": "User", "user": {"name": name}}],
            "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}]}]})


def name_policy(name: str) -> Json:
    return policy(name, "object.metadata.name != '%s'" % name)


def grow_definitions(plane: ControlPlane, items: range) -> None:
    plane.create_all(map(growth_objects.definition, items))
    plane.create_all(make("item-%d" % one) for one in items for make in (flow_schema, name_policy))


def definition(plane: ControlPlane, number: int) -> None:
    manifest = growth_objects.definition(10 ** 6 + number)
    name, path = manifest["metadata"]["name"], collection_of(manifest)
    with plane.watched(path) as events, plane.measured():
        plane.create(manifest)
        expect_effect(events, has_condition(name, "Established"), path)
        plane.delete(path_of(manifest))
        expect_effect(events, is_deleted(name), path)


def new_flow_schema(plane: ControlPlane, number: int) -> None:
    manifest = flow_schema("new-%d" % number)
    with plane.change(collection_of(manifest),
                      has_condition("new-%d" % number, "Dangling", "False")):
        plane.create(manifest)
    plane.delete(path_of(manifest))


def new_policy(plane: ControlPlane, number: int) -> None:
    manifest = name_policy("new-%d" % number)
    with plane.change(collection_of(manifest),
                      has_status("new-%d" % number, "observedGeneration", 1)):
        plane.create(manifest)
    plane.delete(path_of(manifest))


POPULATIONS = [
    Population("rbac", 1000, grow_bindings, [
        Shape("role-binding", role_binding), Shape("policy-authorizer", policy_authorizer),
        Shape("role-aggregation", role_aggregation), Shape("namespace", new_namespace),
        Shape("namespace-deletion", namespace_deletion)]),
    Population("objects", 100, grow_objects, [
        Shape("quota-release", quota_release), Shape("account-deletion", account_deletion),
        Shape("event", lambda plane, number: add(plane, event_about("new-%d" % number))),
        Shape("signing-request",
              lambda plane, number: add(plane, signing_request("new-%d" % number)))]),
    Population("definitions", 20, grow_definitions, [
        Shape("crd", definition), Shape("admission-policy", new_policy),
        # The benchmark's kube-apiserver runs without API Priority and Fairness.
        Shape("flow-schema", new_flow_schema, has_peer=False)]),
]
