# SPDX-License-Identifier: Apache-2.0
"""Changes whose harm follows from the cluster's state. A dry run should warn of each.

The comments credit reports on github.com that suggested some of the cases below them.
"""

from tests.outages.simulated.edits import (
    MAIN, POD, add_env, append, create, delete, label, move, put, remove, rename, taint, upgrade)
from tests.outages.simulated.tickets import (
    API, BOOKING, CACHE, DATA_NODES, DNS, ENFORCE, MAILER, MEDIA, MEDIA_HOST, PCI_NODE, POSTGRES,
    QUEUE, SEARCH, WEB, WWW_HOST, allow, certificate, from_key, ingress, limit_range, path, peer,
    policy)


def pod_rule(expression, action="Deny", team="front"):
    return [
        create("/ValidatingAdmissionPolicy/SITE", {"spec": {
            "validations": [{"expression": expression}],
            "matchConstraints": {"resourceRules": [{
                "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
                "resources": ["pods"]}]}}}),
        create("/ValidatingAdmissionPolicyBinding/SITE", {"spec": {
            "policyName": "SITE", "validationActions": [action], "matchResources": peer(team)}})]


FAULTS = {
    # References: kvaps/kube-linstor/issues/18, minio/operator/pull/2135,
    # billimek/billimek-charts/issues/255.
    "mounted-secret-gets-prefix": [move("data/Secret/users", "data/Secret/pooler-users")],
    "init-container-key-renamed": [rename("orders/Secret/database", "data schemaOwner", "owner")],
    "projected-key-renamed": [rename("orders/Secret/bank", "data token", "api-token")],
    "mounted-item-renamed": [rename("front/ConfigMap/catalog", "data app.yaml", "app.yml")],
    "cronjob-secret-pruned": [delete("orders/Secret/ledger")],
    "secret-is-in-other-namespace": [
        append(MEDIA, MAIN + "env", from_key("TOKEN", "secret", "bank", "token"))],
    "service-account-renamed": [move("orders/ServiceAccount/mailer", "orders/ServiceAccount/mail")],
    "service-in-config-file-renamed": [move("data/Service/search", "data/Service/opensearch")],
    "container-port-renamed": [put(CACHE, MAIN + "ports redis name", "tcp-redis")],
    "port-in-secret-url-moved": [put("data/Service/pooler", "spec ports sql port", 5432)],
    # Paths: alphagov/gsp/pull/258, rwlove/home-ops/pull/11529, open-sspm/open-sspm/pull/135.
    "selector-ahead-of-pods": [put("orders/Service/pricing", "spec selector track", "green")],
    "policy-names-service-port": [
        put("orders/NetworkPolicy/booking", "spec ingress 0 ports 0 port", 80)],
    "caller-namespace-relabelled": [label("/Namespace/SITE-front", "team", "storefront")],
    "caller-loses-client-label": [remove(BOOKING, "spec template metadata labels database")],
    "monitoring-policy-isolates": [
        create("data/NetworkPolicy/metrics", allow("queue", 7777, peer("ops")))],
    "egress-only-within-namespace": [create("front/NetworkPolicy/egress", policy(
        "catalog", "egress", DNS, {"to": [{"podSelector": {}}]}))],
    "allow-policy-pruned": [delete("orders/NetworkPolicy/pricing")],
    # Admission: openshift/openshift-azure/issues/265, kubermatic/kubermatic/pull/7584.
    "baseline-refuses-host-path": [label("/Namespace/SITE-ops", ENFORCE, "baseline")],
    "quota-requires-cpu-limits": [
        put("orders/ResourceQuota/compute", "spec hard limits.cpu", "32")],
    "default-limit-below-request": [
        create("data/LimitRange/defaults", limit_range(default={"cpu": "50m"}))],
    "policy-requires-digests": pod_rule("object.spec.containers.all(c, c.image.contains('@'))"),
    "priority-class-pruned": [delete("/PriorityClass/SITE-stateful")],
    # Scheduling and eviction: kubernetes/kubernetes/issues/123859.
    "only-node-changes-pool": [label(PCI_NODE, "pool", "cardholder")],
    "toleration-dropped": [remove(POSTGRES, POD + "tolerations")],
    "cpu-unit-forgotten": [put(SEARCH, MAIN + "resources requests cpu", "500")],
    "pool-gets-second-taint": [taint(node, "storage", "NoSchedule") for node in DATA_NODES],
    "taint-evicts-payments": [taint(PCI_NODE, "compliance", "NoExecute")],
    # Routes: microsoft/mindaro/issues/269, knative-extensions/net-gateway-api/pull/780.
    "ingress-port-name-gone": [put("front/Service/web", "spec ports http name", "http-web")],
    "route-names-container-port": [put(API, "spec rules 0 backendRefs 0 port", 8080)],
    "reference-grant-pruned": [delete("front/ReferenceGrant/api")],
    "copied-ingress-keeps-host": [
        create("ops/Ingress/dashboard", ingress(MEDIA_HOST, path("/", "dashboard")))],
    "wildcard-one-level-too-high": [create("front/Secret/www-tls", certificate("*.example.org"))],
    "gateway-gets-wrong-certificate": [create("edge/Secret/gateway-tls", certificate(WWW_HOST))],
}

# This release is applied. Each rollback then takes some objects back to before it.
RELEASE = [
    put("front/Secret/session", "data csrf", "example"),
    append(WEB, MAIN + "env", from_key("CSRF_KEY", "secret", "session", "csrf")),
    append("orders/NetworkPolicy/pricing", "spec ingress 0 from", peer(app="mailer")),
    add_env(MAILER, "PRICING_ADDR", "pricing:9000"),
    create("front/Secret/www-tls", certificate(WWW_HOST, MEDIA_HOST, "m.SITE.example.org")),
    create("front/Ingress/mobile",
           ingress("m.SITE.example.org", path("/", "web"), secret="www-tls")),
    upgrade(QUEUE, "3.4.1"),
]
FAULTY_ROLLBACKS = {
    "rollback-removes-used-key": "secret/session -n SITE-front",
    "rollback-shuts-out-new-caller": "networkpolicy/pricing -n SITE-orders",
    "rollback-uncovers-new-host": "secret/www-tls -n SITE-front",
}
