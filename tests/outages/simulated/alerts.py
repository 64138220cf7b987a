# SPDX-License-Identifier: Apache-2.0
"""Faults that leave every pod Ready, each with the object that an alert would name.

Some follow reports on github.com: SREGym/SREGym/issues/803, rwlove/home-ops/pull/11529,
ministryofjustice/cloud-platform/issues/7120 and kubernetes/ingress-nginx/issues/13862.
"""

from tests.outages.simulated.edits import (
    MAIN, annotate, append, create, delete, label, put, replace, restart, upgrade)
from tests.outages.simulated.harmless import ROUTINE
from tests.outages.simulated.tickets import (
    API, BOOKING, CACHE, CATALOG, DNS, MAILER, NGINX, PAYMENTS, PRICING, WEB, WWW, WWW_HOST,
    certificate, ingress, path, peer, policy)


class Alert:
    """`timeline` names routine changes, the FAULT, and the moment that the ALERT reports.

    RESTART restarts the alerted workload, which then loads the faulty value.
    """

    def __init__(self, target, timeline, *fault):
        self.target, self.timeline = target, timeline.split()
        self.changes = {**ROUTINE, "FAULT": fault, "RESTART": [restart(target)]}


ALERTS = {
    "backend-protocol-mismatch": Alert(
        WWW, "web-patch banner www-label FAULT web-scaled ALERT accent catalog-logs",
        annotate(WWW, NGINX + "backend-protocol", "HTTPS")),
    "office-allowlist-on-public-site": Alert(
        "front/Service/web", "page-size web-tracing runbook FAULT ALERT web-owner www-label accent",
        annotate(WWW, NGINX + "whitelist-source-range", "192.0.2.0/24")),
    "path-becomes-exact": Alert(
        WWW, "www-timeout catalog-ttl FAULT media-patch catalog-budget ALERT web-scaled banner",
        put(WWW, "spec rules 0 http paths 1 pathType", "Exact")),
    "canary-takes-all-traffic": Alert(
        WWW, "web-owner catalog-memory banner FAULT proxy-scaled ALERT www-timeout runbook",
        create("front/Ingress/canary", {
            **ingress(WWW_HOST, path("/", "media")), "metadata": {"annotations": {
                NGINX + "canary": "true", NGINX + "canary-weight": "100"}}})),
    "renewal-omits-host": Alert(
        "front/Ingress/media", "www-label accent FAULT media-patch banner ALERT media-scaled "
        "agent-patch", create("front/Secret/www-tls", certificate(WWW_HOST))),
    "route-strips-authorization": Alert(
        API, "booking-logs fares-cache quota-raised FAULT booking-chart ALERT proxy-scaled runbook",
        append(API, "spec rules 0 filters", {
            "type": "RequestHeaderModifier",
            "requestHeaderModifier": {"remove": ["Authorization"]}})),
    "gateway-detaches-routes": Alert(
        API, "booking-chart proxy-scaled booking-grace FAULT settle-later ALERT booking-logs "
        "accent",
        put("edge/Gateway/public", "spec listeners https allowedRoutes namespaces from", "Same")),
    "service-targets-debug-port": Alert(
        "front/Service/web", "web-patch page-size FAULT web-owner catalog-logs ALERT web-scaled "
        "banner", put("front/Service/web", "spec ports http targetPort", "debug")),
    "selector-matches-other-server": Alert(
        "front/Service/catalog", "catalog-ttl media-scaled web-tracing FAULT catalog-memory ALERT "
        "catalog-logs runbook", put("front/Service/catalog", "spec selector", {"track": "stable"})),
    "callee-only-on-local-node": Alert(
        "orders/Service/booking", "payments-probe booking-logs mailer-patch FAULT pricing-cpu "
        "ALERT payments-restart booking-scaled",
        put("orders/Service/payments", "spec internalTrafficPolicy", "Local")),
    "alias-points-to-sandbox": Alert(
        PAYMENTS, "payments-probe settle-later fares-cache FAULT booking-chart ALERT "
        "payments-restart quota-raised",
        put("orders/Service/bank", "spec externalName", "sandbox.bank.example.com")),
    "database-policy-two-calls-away": Alert(
        BOOKING, "pooler-stats booking-monitored FAULT booking-grace user-added ALERT booking-logs "
        "search-memory",
        put("data/NetworkPolicy/postgres", "spec ingress 0 from 0", peer(app="pgbouncer"))),
    "egress-omits-bank": Alert(
        "orders/Service/payments", "booking-monitored payments-restart mailer-patch FAULT ALERT "
        "payments-probe quota-raised runbook", create("orders/NetworkPolicy/egress", policy(
            "payments", "egress", DNS, {"to": [{"namespaceSelector": {}}]}))),
    "team-label-renamed": Alert(
        "orders/Service/booking", "user-added pricing-cpu booking-logs FAULT fares-cache ALERT "
        "booking-scaled pooler-stats", label("/Namespace/SITE-orders", "team", "checkout")),
    "search-service-deleted": Alert(
        WWW, "search-memory www-timeout FAULT web-tracing agent-patch ALERT catalog-logs accent",
        delete("data/Service/search")),
    "waiting-room-switched-on": Alert(
        "front/Service/web", "web-tracing banner catalog-memory FAULT www-label ALERT page-size "
        "web-scaled", put("front/ConfigMap/flags", "data waitingRoom", "true")),
    "index-not-built-yet": Alert(
        CATALOG, "catalog-ttl search-memory web-patch FAULT catalog-budget ALERT catalog-logs "
        "banner", replace("front/ConfigMap/catalog", "data app.yaml", "events-v7", "events-v8")),
    "cookie-domain-loaded-later": Alert(
        WEB, "web-patch www-label FAULT catalog-memory web-owner RESTART ALERT page-size",
        put("front/ConfigMap/web", "data COOKIE_DOMAIN", "staging.example.net")),
    "staging-database-loaded-later": Alert(
        BOOKING, "booking-logs pooler-stats FAULT mailer-patch RESTART ALERT booking-scaled "
        "fares-cache", replace("orders/Secret/database", "data url", "/tickets", "/staging")),
    "timeout-in-wrong-unit": Alert(
        API, "pricing-cpu booking-grace catalog-ttl FAULT booking-scaled ALERT booking-logs "
        "payments-restart", put(BOOKING, MAIN + "env UPSTREAM_TIMEOUT_MS value", "3")),
    "pool-mode-breaks-transactions": Alert(
        "orders/Service/booking", "booking-grace user-added settle-later FAULT booking-chart ALERT "
        "pooler-stats booking-logs",
        replace("data/ConfigMap/pooler", "data pgbouncer.ini", "session", "statement")),
    "bank-token-of-test-account": Alert(
        "orders/Service/payments", "payments-probe booking-scaled FAULT quota-raised mailer-patch "
        "ALERT payments-restart runbook", put("orders/Secret/bank", "data token", "example-test")),
    "callee-drops-old-api": Alert(
        BOOKING, "fares-cache booking-logs booking-monitored FAULT mailer-patch ALERT pricing-cpu "
        "booking-scaled", upgrade(PRICING, "4.0.0")),
    "cache-refuses-writes": Alert(
        WEB, "page-size web-scaled FAULT media-patch catalog-logs ALERT web-tracing banner",
        put(CACHE, MAIN + "args 1", "--maxmemory-policy=noeviction")),
    "cpu-limit-throttles": Alert(
        "front/Service/catalog", "catalog-logs catalog-ttl web-owner FAULT ALERT catalog-memory "
        "search-memory accent", put(CATALOG, MAIN + "resources limits cpu", "100m")),
    "worker-cannot-renew-lease": Alert(
        MAILER, "mailer-patch quota-raised booking-logs FAULT mailer-history ALERT settle-later "
        "agent-patch", put("orders/Role/leader", "rules 0 verbs", ["get"])),
}
