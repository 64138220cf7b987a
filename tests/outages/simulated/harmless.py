# SPDX-License-Identifier: Apache-2.0
"""Changes that break nothing. Many differ from a predictable fault in one detail."""

from tests.outages.simulated.edits import (
    MAIN, POD, add_env, annotate, append, create, delete, duplicate, label, move, put, remove,
    rename, replace, restart, taint, upgrade)
from tests.outages.simulated.predictable import pod_rule
from tests.outages.simulated.tickets import (
    API, BOOKING, CATALOG, DASHBOARD, DATA_NODES, DNS, ENFORCE, LOG_AGENT, MAILER, MEDIA,
    MEDIA_HOST, NGINX, NODES, PAYMENTS, PCI_NODE, PRICING, PROXY, QUEUE, SEARCH, SETTLE, SPARE_NODE,
    WEB, WWW, WWW_HOST, alias, allow, certificate, container, from_key, ingress, labelled,
    limit_range, mount, one_per_node, path, peer, policy, quota, rule, service, template, workload)

# These are independent of each other, so they also surround the faults in alerts.py.
ROUTINE = {
    "web-patch": [upgrade(WEB, "3.4.1")],
    "web-scaled": [put(WEB, "spec replicas", 3)],
    "web-tracing": [add_env(WEB, "TRACE_SAMPLE_RATE", "0.05")],
    "web-owner": [annotate("front/Service/web", "example.org/owner", "storefront")],
    "banner": [put("front/ConfigMap/web", "data BANNER", "Summer season")],
    "page-size": [put("front/ConfigMap/flags", "data pageSize", "24")],
    "accent": [put("front/ConfigMap/theme", "data accent", "plum")],
    "www-timeout": [annotate(WWW, NGINX + "proxy-read-timeout", "90")],
    "www-label": [label(WWW, "cost-center", "410")],
    "catalog-memory": [put(CATALOG, MAIN + "resources limits memory", "768Mi")],
    "catalog-ttl": [replace("front/ConfigMap/catalog", "data app.yaml", "60s", "90s")],
    "catalog-logs": [put(CATALOG, MAIN + "env LOG_LEVEL value", "debug")],
    "catalog-budget": [create("front/PodDisruptionBudget/catalog", {
        "spec": {"maxUnavailable": 1, "selector": labelled(app="catalog")}})],
    "media-patch": [upgrade(MEDIA, "3.4.2")],
    "media-scaled": [put(MEDIA, "spec replicas", 2)],
    "booking-logs": [put(BOOKING, MAIN + "env LOG_LEVEL value", "warn")],
    "booking-scaled": [put(BOOKING, "spec replicas", 3)],
    "booking-grace": [put(BOOKING, POD + "terminationGracePeriodSeconds", 45)],
    "booking-chart": [label(key, "helm.sh/chart", "booking-1.8.2")
                      for key in (BOOKING, "orders/Service/booking", API)],
    "booking-monitored": [append("orders/NetworkPolicy/booking", "spec ingress",
                                 rule("from", 9090, peer("ops")))],
    "pricing-cpu": [put(PRICING, MAIN + "resources requests cpu", "200m")],
    "fares-cache": [put("orders/ConfigMap/fares", "data cacheSeconds", "45")],
    "payments-probe": [put(PAYMENTS, MAIN + "readinessProbe timeoutSeconds", 3)],
    "payments-restart": [restart(PAYMENTS)],
    "mailer-patch": [upgrade(MAILER, "3.4.3")],
    "mailer-history": [put(MAILER, "spec revisionHistoryLimit", 5)],
    "settle-later": [put(SETTLE, "spec schedule", "30 4 1 1 *")],
    "quota-raised": [put("orders/ResourceQuota/compute", "spec hard pods", "60")],
    "pooler-stats": [replace("data/ConfigMap/pooler", "data pgbouncer.ini", "= 60", "= 30")],
    "user-added": [put("data/Secret/users", "data analyst", "example")],
    "search-memory": [put(SEARCH, MAIN + "resources limits memory", "1Gi")],
    "proxy-scaled": [put(PROXY, "spec replicas", 2)],
    "agent-patch": [upgrade(LOG_AGENT, "3.5.0")],
    "runbook": [put("ops/ConfigMap/runbooks", "data history", "We retired http://basket:8080.")],
}

REFERENCES = {
    "unused-key-removed": [remove("front/Secret/session", "data retired")],
    "unprojected-key-removed": [remove("orders/Secret/bank", "data merchant")],
    "unmounted-item-removed": [remove("front/ConfigMap/catalog", "data notes.txt")],
    "optional-configmap-pruned": [delete("front/ConfigMap/theme")],
    "optional-key-renamed": [rename("front/ConfigMap/theme", "data accent", "color")],
    "banner-removed": [remove("front/ConfigMap/web", "data BANNER")],
    "unused-namesake-pruned": [delete("front/Secret/database")],
    "unused-account-pruned": [delete("orders/ServiceAccount/importer")],
    "optional-volume-added": mount(MEDIA, "ca", secret={"secretName": "ca", "optional": True}),
    "optional-env-source-added": [
        append(WEB, MAIN + "envFrom", {"secretRef": {"name": "overrides", "optional": True}})],
    "root-ca-mounted": mount(MEDIA, "ca", configMap={"name": "kube-root-ca.crt"}),
    "key-renamed-with-user": [
        rename("front/Secret/session", "data current", "key"),
        put(WEB, MAIN + "env SESSION_KEY valueFrom secretKeyRef key", "key")],
    "configmap-renamed-with-user": [
        move("orders/ConfigMap/fares", "orders/ConfigMap/fares-7c9f"),
        put(PRICING, POD + "volumes fares configMap name", "fares-7c9f")],
    "string-data-with-user": [
        create("front/Secret/bucket", {"stringData": {"key": "example"}}),
        append(MEDIA, MAIN + "env", from_key("KEY", "secret", "bucket", "key"))],
    "binary-data-with-user": [
        create("front/ConfigMap/logo", {"binaryData": {"logo": "AAEC"}}),
        *mount(MEDIA, "logo", configMap={"name": "logo", "items": [{"key": "logo", "path": "a"}]})],
    "cronjob-pruned-with-secret": [delete(SETTLE), delete("orders/Secret/ledger")],
    "new-namespace-with-workload": [
        create("/Namespace/SITE-blog", {}),
        create("blog/Deployment/blog", workload("blog", {"http": 80},
                                                EVENTS_URL="http://catalog.SITE-front")),
        *mount("blog/Deployment/blog", "ca", configMap={"name": "kube-root-ca.crt"}),
        create("blog/Service/blog", service("blog", http=80)),
        create("blog/Ingress/blog", ingress("blog.SITE.example.org", path("/", "blog")))],
    "new-claim-waits-for-pod": [
        create("ops/PersistentVolumeClaim/boards", {"spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}),
        *mount(DASHBOARD, "boards", persistentVolumeClaim={"claimName": "boards"})],
}

SERVICES = {
    "unused-service-pruned": [delete("front/Service/web-preview")],
    "unused-port-removed": [remove("front/Service/web", "spec ports debug"),
                            remove(WEB, MAIN + "ports debug")],
    "port-used-by-number-renamed": [put("front/Service/catalog", "spec ports http name", "web")],
    "target-port-by-number": [put("front/Service/cache", "spec ports redis targetPort", 6379)],
    "listening-port-undeclared": [put("front/Service/media", "spec ports http targetPort", 8080),
                                  remove(MEDIA, MAIN + "ports")],
    "named-port-renumbered": [put(PRICING, MAIN + "ports grpc containerPort", 9001),
                              put(PRICING, MAIN + "readinessProbe tcpSocket port", 9001)],
    "selector-narrowed": [put("orders/Service/pricing", "spec selector track", "stable")],
    "unselected-label-changed": [put(BOOKING, "spec template metadata labels track", "blue")],
    "caller-moves-to-new-service": [
        duplicate("orders/Service/pricing", "orders/Service/fares"),
        put(BOOKING, MAIN + "args 0", "--pricing=fares:9000")],
    "caller-moves-to-alias": [
        create("orders/Service/events", alias("queue.SITE-data.svc.cluster.local")),
        put(BOOKING, MAIN + "env QUEUE_URL value", "nats://events:4222")],
    "address-fully-qualified": [put("front/ConfigMap/web", "data CATALOG_URL",
                                    "http://catalog.SITE-front.svc.cluster.local.:80")],
    "external-address-added": [add_env(MAILER, "HELP_URL", "https://payments.example.com/help")],
    "loopback-address-added": [add_env(WEB, "STATUS_URL", "http://localhost/status")],
    "service-name-as-word": [add_env(MAILER, "TEMPLATE_SET", "booking")],
    "proxy-exceptions-listed": [add_env(MEDIA, "NO_PROXY", "localhost,postgres.SITE-data.svc")],
    "old-address-in-comment": [replace("front/ConfigMap/catalog", "data app.yaml", "search:\n",
                                       "# Was http://solr.SITE-data.svc:8983\nsearch:\n")],
    "dashboard-retired": [delete(DASHBOARD), delete("ops/Service/dashboard")],
    "uncalled-workload-stopped": [put(DASHBOARD, "spec replicas", 0)],
    "callee-scaled-to-one": [put(CATALOG, "spec replicas", 1)],
    "session-affinity": [put("front/Service/web", "spec sessionAffinity", "ClientIP")],
}

POLICIES = {
    "policy-port-by-name": [
        put("orders/NetworkPolicy/booking", "spec ingress 0 ports 0 port", "http")],
    "policy-port-range": [put("orders/NetworkPolicy/payments", "spec ingress 0 ports 0",
                              {"port": 8000, "endPort": 8100})],
    "absent-peer-removed": [remove("orders/NetworkPolicy/booking", "spec ingress 0 from 2")],
    "policy-renamed": [move("orders/NetworkPolicy/pricing", "orders/NetworkPolicy/allow-pricing")],
    "only-policy-pruned": [delete("data/NetworkPolicy/postgres")],
    "default-deny-pruned": [delete("orders/NetworkPolicy/default-deny")],
    "second-policy-adds": [
        create("data/NetworkPolicy/metrics", allow("pooler", 9127, peer("ops")))],
    "policy-selects-nothing": [create("front/NetworkPolicy/jail", policy("suspect", "ingress"))],
    "uncalled-pods-isolated": [create("ops/NetworkPolicy/agent", policy("log-agent", "ingress"))],
    "default-deny-with-exceptions": [
        create("data/NetworkPolicy/default-deny", policy(None, "ingress")),
        create("data/NetworkPolicy/queue", allow("queue", 4222, peer("orders"), peer(app="queue"))),
        create("data/NetworkPolicy/search", allow("search", 9200, peer("front", app="catalog")))],
    "complete-egress-policy": [create("front/NetworkPolicy/egress", policy(
        "catalog", "egress", DNS, rule("to", 6379, peer(app="cache")),
        rule("to", 9200, peer("data"))))],
    "peers-as-expression": [create("front/NetworkPolicy/cache", allow("cache", 6379, {
        "podSelector": {"matchExpressions": [
            {"key": "app", "operator": "In", "values": ["web", "catalog"]}]}}))],
    "only-proxy-admitted": [
        create("front/NetworkPolicy/media", allow("media", 8080, peer("edge", app="proxy")))],
    "namespace-relabelled-with-policy": [
        label("/Namespace/SITE-front", "team", "storefront"),
        put("orders/NetworkPolicy/booking", "spec ingress 0 from 0 namespaceSelector matchLabels",
            {"kubernetes.io/metadata.name": "SITE-front"})],
    "unselected-namespace-relabelled": [label("/Namespace/SITE-data", "team", "storage")],
}

ADMISSION = {
    "restricted-already-met": [label("/Namespace/SITE-front", ENFORCE, "restricted")],
    "restricted-only-warns": [
        label("/Namespace/SITE-ops", "pod-security.kubernetes.io/warn", "restricted")],
    "quota-lowered-with-room": [put("orders/ResourceQuota/compute", "spec hard requests.cpu", "2")],
    "quota-on-declared-limits": [
        put("orders/ResourceQuota/compute", "spec hard limits.memory", "32Gi")],
    "quota-with-default-limits": [
        put("orders/ResourceQuota/compute", "spec hard limits.cpu", "32"),
        create("orders/LimitRange/defaults", limit_range(default={"cpu": "1"}))],
    "quota-of-other-scope": [
        create("front/ResourceQuota/best-effort", quota({"pods": "0"}, scopes=["BestEffort"]))],
    "load-balancers-forbidden": [
        create("data/ResourceQuota/private", quota({"services.loadbalancers": "0"}))],
    "maximum-equals-limit": [create("data/LimitRange/max", limit_range(max={"memory": "512Mi"}))],
    "small-default-unused": [
        create("data/LimitRange/defaults", limit_range(default={"memory": "64Mi"}))],
    "policy-already-met": pod_rule("object.spec.containers.all(c, !c.image.endsWith(':latest'))"),
    "policy-only-audits": pod_rule("'owner' in object.metadata.labels", "Audit"),
    "policy-for-other-team": pod_rule("'owner' in object.metadata.labels", team="lab"),
    "policy-met-by-defaults": pod_rule("object.spec.serviceAccountName != ''"),
    "unused-priority-class-pruned": [delete("/PriorityClass/SITE-batch")],
    "priority-class-with-user": [create("/PriorityClass/SITE-web", {"value": 500}),
                                 put(WEB, POD + "priorityClassName", "SITE-web")],
    "compliant-sidecar": [append(PAYMENTS, POD + "containers", container("metrics", "exporter"))],
}

SCHEDULING = {
    "empty-node-tainted": [taint(SPARE_NODE, "retired", "NoExecute")],
    "tolerated-eviction-taint": [taint(node, "dedicated", "NoExecute") for node in DATA_NODES],
    "soft-taint": [taint(PCI_NODE, "compliance", "PreferNoSchedule")],
    "one-of-three-tainted": [taint(NODES[0], "maintenance", "NoSchedule")],
    "one-of-three-cordoned": [put(NODES[1], "spec unschedulable", True)],
    "taint-with-toleration": [
        taint(PCI_NODE, "compliance", "NoSchedule"),
        append(PAYMENTS, POD + "tolerations", {"key": "compliance", "operator": "Exists"})],
    "pool-moves-to-other-node": [label(PCI_NODE, "pool", "old"), label(SPARE_NODE, "pool", "pci")],
    "pool-renamed-with-user": [label(PCI_NODE, "pool", "cardholder"),
                               put(PAYMENTS, POD + "nodeSelector pool", "cardholder")],
    "large-request-fits-once": [put(QUEUE, MAIN + "resources requests cpu", "40")],
    "one-per-node-upgraded": [upgrade(QUEUE, "3.4.1")],
    "anti-affinity-with-room": [put(WEB, POD + "affinity", one_per_node("web"))],
    "soft-spread-on-absent-label": [append(WEB, POD + "topologySpreadConstraints", {
        "maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "ScheduleAnyway",
        "labelSelector": labelled(app="web")})],
    "daemonset-gets-host-port": [
        append(LOG_AGENT, MAIN + "ports", {"containerPort": 5140, "hostPort": 5140})],
    "daemonset-for-future-nodes": [create("ops/DaemonSet/gpu", {
        "spec": {"selector": labelled(app="gpu"), "template": template("gpu", pool="gpu")}})],
}

ROUTES = {
    "certificate-drops-unused-host": [
        create("front/Secret/www-tls", certificate(MEDIA_HOST, WWW_HOST))],
    "wildcard-certificate": [create("front/Secret/www-tls", certificate("*.SITE.example.org"))],
    "gateway-certificate-renamed": [
        move("edge/Secret/gateway-tls", "edge/Secret/api-tls"),
        put("edge/Gateway/public", "spec listeners https tls certificateRefs 0 name", "api-tls")],
    "same-host-other-path": [
        create("front/Ingress/posters", ingress(WWW_HOST, path("/posters", "media")))],
    "same-host-other-class": [
        create("/IngressClass/SITE-internal", {"spec": {"controller": "example.org/internal"}}),
        create("front/Ingress/internal", ingress(WWW_HOST, path("/", "web-preview"))),
        put("front/Ingress/internal", "spec ingressClassName", "SITE-internal")],
    "canary-ingress": [
        create("front/Ingress/canary", ingress(WWW_HOST, path("/", "web-preview"))),
        annotate("front/Ingress/canary", NGINX + "canary", "true"),
        annotate("front/Ingress/canary", NGINX + "canary-weight", "5")],
    "ingress-renamed": [move("front/Ingress/media", "front/Ingress/posters")],
    "port-renamed-with-ingress": [
        put("front/Service/web", "spec ports http name", "http-web"),
        put(WWW, "spec rules 0 http paths 0 backend service port name", "http-web")],
    "broken-ingress-annotated": [annotate("ops/Ingress/wiki", "example.org/owner", "platform")],
    "broken-ingress-repaired": [create("ops/Service/wiki", alias("wiki.example.com"))],
    "redirect-needs-no-backend": [append(API, "spec rules", {
        "matches": [{"path": {"type": "PathPrefix", "value": "/docs"}}],
        "filters": [{"type": "RequestRedirect", "requestRedirect": {"hostname": WWW_HOST}}]})],
    "grant-narrowed": [put("front/ReferenceGrant/api", "spec to 0 name", "catalog")],
    "listener-narrowed": [put(
        "edge/Gateway/public", "spec listeners https allowedRoutes namespaces",
        {"from": "Selector", "selector": labelled(team="SITE-orders")})],
}

HARMLESS = {**ROUTINE, **REFERENCES, **SERVICES, **POLICIES, **ADMISSION, **SCHEDULING, **ROUTES}

# Rollbacks of predictable.RELEASE.
HARMLESS_ROLLBACKS = {
    "rollback-of-key-with-user": "secret/session deployment/web -n SITE-front",
    "rollback-of-caller": "deployment/mailer -n SITE-orders",
    "rollback-of-namespace": "ns/SITE-orders",
    "rollback-of-image": "statefulset/queue -n SITE-data",
}
