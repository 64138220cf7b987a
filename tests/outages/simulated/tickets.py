# SPDX-License-Identifier: Apache-2.0
"""A ticket shop in five namespaces. `SITE` stands for the name of one installation.

  edge    proxy, which serves all Ingresses and the Gateway
  front   web -> catalog, booking, cache; catalog -> search, cache; media
  orders  booking -> pricing, payments, pooler, queue; mailer -> queue; settle -> payments
  data    pooler -> postgres; queue; search
  ops     log-agent, dashboard, and an Ingress that has never had a backend

Programs listen on their declared ports and reload mounted files. Their probes are shallow.
"""

from tests.outages.simulated.edits import MAIN, POD, append, edited, label, put

WEB, CATALOG, CACHE, MEDIA = (
    "front/Deployment/" + name for name in ("web", "catalog", "cache", "media"))
BOOKING, PRICING, PAYMENTS, MAILER = (
    "orders/Deployment/" + name for name in ("booking", "pricing", "payments", "mailer"))
POOLER, SEARCH = "data/Deployment/pooler", "data/Deployment/search"
POSTGRES, QUEUE = "data/StatefulSet/postgres", "data/StatefulSet/queue"
PROXY, DASHBOARD = "edge/Deployment/proxy", "ops/Deployment/dashboard"
SETTLE, LOG_AGENT = "orders/CronJob/settle", "ops/DaemonSet/log-agent"
WWW, API = "front/Ingress/www", "orders/HTTPRoute/api"
WWW_HOST, MEDIA_HOST, API_HOST = (name + ".SITE.example.org" for name in ("www", "media", "api"))
NGINX = "nginx.ingress.kubernetes.io/"
ENFORCE = "pod-security.kubernetes.io/enforce"
GATEWAY_GROUP = "gateway.networking.k8s.io"
GATEWAY_KINDS = ("GatewayClass", "Gateway", "HTTPRoute", "ReferenceGrant")

POOLS = ("general", "general", "general", "data", "data", "pci", "spare")
NODES = [f"/Node/node-{number:05}" for number in range(len(POOLS))]
DATA_NODES, PCI_NODE, SPARE_NODE = NODES[3:5], NODES[5], NODES[6]


def labelled(**labels):
    return {"matchLabels": labels}


def from_key(variable, source, name, key, **options):
    return {"name": variable,
            "valueFrom": {source + "KeyRef": {"name": name, "key": key, **options}}}


def container(name, program):
    return {"name": name, "image": f"registry.example.org/tickets/{program}:3.4.0",
            "resources": {"requests": {"cpu": "100m", "memory": "128Mi"},
                          "limits": {"memory": "512Mi"}},
            "securityContext": {
                "runAsNonRoot": True, "allowPrivilegeEscalation": False,
                "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}}


def template(name, ports=None, pool="general", **env):
    main = container("main", name)
    main["env"] = [{"name": key, "value": value}
                   for key, value in {"LOG_LEVEL": "info", **env}.items()]
    if ports:
        main["ports"] = [{"name": key, "containerPort": port} for key, port in ports.items()]
        main["readinessProbe"] = {"tcpSocket": {"port": main["ports"][0]["containerPort"]}}
    spec = {"containers": [main], "nodeSelector": {"pool": pool}}
    if pool == "data":
        spec["tolerations"] = [{"key": "dedicated", "operator": "Exists"}]
    return {"metadata": {"labels": {"app": name, "track": "stable"}}, "spec": spec}


def workload(name, ports=None, replicas=1, **options):
    return {"spec": {"replicas": replicas, "selector": labelled(app=name),
                     "template": template(name, ports, **options)}}


def job(name, **env):
    pod = template(name, **env)
    pod["spec"]["restartPolicy"] = "Never"
    return {"spec": {"template": pod}}


def service(app, **ports):
    return {"spec": {"selector": {"app": app}, "ports": [
        {"name": name, "port": port, "targetPort": name} for name, port in ports.items()]}}


def alias(host):
    return {"spec": {"type": "ExternalName", "externalName": host}}


def data(**values):
    return {"data": values}


def certificate(*hosts):
    """The certificate is issued when the manifest is rendered."""
    return {"type": "kubernetes.io/tls", "hosts": hosts}


def path(prefix, backend, **port):
    return {"path": prefix, "pathType": "Prefix",
            "backend": {"service": {"name": backend, "port": port or {"number": 80}}}}


def ingress(host, *paths, secret=None):
    tls = {"tls": [{"hosts": [host], "secretName": secret}]} if secret else {}
    return {"spec": {"ingressClassName": "SITE-nginx", **tls,
                     "rules": [{"host": host, "http": {"paths": list(paths)}}]}}


def peer(team=None, **labels):
    return {**({"namespaceSelector": labelled(team="SITE-" + team)} if team else {}),
            **({"podSelector": labelled(**labels)} if labels else {})}


def rule(direction, port, *peers):
    return {direction: list(peers), "ports": [{"port": port}]}


DNS = {"ports": [{"port": 53, "protocol": protocol} for protocol in ("UDP", "TCP")]}


def policy(app, direction, *rules):
    return {"spec": {"podSelector": labelled(app=app) if app else {},
                     "policyTypes": [direction.title()], direction: list(rules)}}


def allow(app, port, *peers):
    return policy(app, "ingress", rule("from", port, *peers))


def limit_range(**limits):
    return {"spec": {"limits": [{"type": "Container", **limits}]}}


def quota(hard, **options):
    return {"spec": {"hard": hard, **options}}


def mount(key, name, **source):
    return [append(key, POD + "volumes", {"name": name, **source}),
            append(key, MAIN + "volumeMounts", {"name": name, "mountPath": "/mnt/" + name})]


def one_per_node(app):
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
        {"labelSelector": labelled(app=app), "topologyKey": "kubernetes.io/hostname"}]}}


EDGE = {
    "/IngressClass/SITE-nginx": {"spec": {"controller": "k8s.io/ingress-nginx"}},
    "/GatewayClass/SITE": {"spec": {"controllerName": "example.org/proxy"}},
    PROXY: workload("proxy", {"https": 8443}),
    "edge/Service/proxy": service("proxy", https=443),
    "edge/Secret/gateway-tls": certificate(API_HOST),
    "edge/Gateway/public": {"spec": {"gatewayClassName": "SITE", "listeners": [{
        "name": "https", "port": 443, "protocol": "HTTPS", "hostname": API_HOST,
        "tls": {"mode": "Terminate", "certificateRefs": [{"name": "gateway-tls"}]},
        "allowedRoutes": {"namespaces": {"from": "All"}}}]}},
}
FRONT = {
    WEB: workload("web", {"http": 3000, "debug": 6060}, 2),
    CATALOG: workload("catalog", {"http": 8080}, 2),
    CACHE: workload("cache", {"redis": 6379}),
    MEDIA: workload("media", {"http": 8080}, BUCKET="posters-live"),
    "front/Service/web": service("web", http=80, debug=6060),
    "front/Service/catalog": service("catalog", http=80),
    "front/Service/cache": service("cache", redis=6379),
    "front/Service/media": service("media", http=80),
    "front/Service/web-preview": service("web", http=80),
    "front/ConfigMap/web": data(
        CATALOG_URL="http://catalog", CACHE_ADDR="cache:6379", BANNER="Spring season",
        BOOKING_URL="http://booking.SITE-orders.svc.cluster.local/v2", COOKIE_DOMAIN=WWW_HOST),
    "front/ConfigMap/flags": data(waitingRoom="false", darkMode="false", pageSize="20"),
    "front/ConfigMap/theme": data(accent="teal"),
    "front/ConfigMap/catalog": {"data": {"notes.txt": "Owned by the storefront team.", "app.yaml": (
        "search:\n  url: http://search.SITE-data.svc:9200\n  index: events-v7\n"
        "cache:\n  address: cache:6379\n  ttl: 60s\n")}},
    "front/Secret/session": data(current="example-two", retired="example-one"),
    "front/Secret/database": data(url="unused"),
    "front/Secret/www-tls": certificate(WWW_HOST, MEDIA_HOST, "old.SITE.example.org"),
    WWW: ingress(WWW_HOST, path("/", "web", name="http"), path("/events", "catalog"),
                 secret="www-tls"),
    "front/Ingress/media": ingress(MEDIA_HOST, path("/", "media"), secret="www-tls"),
    "front/ReferenceGrant/api": {"spec": {
        "from": [{"group": GATEWAY_GROUP, "kind": "HTTPRoute", "namespace": "SITE-orders"}],
        "to": [{"group": "", "kind": "Service"}]}},
}
ORDERS = {
    BOOKING: workload("booking", {"http": 8080}, 2, PAYMENTS_URL="http://payments:8080",
                      QUEUE_URL="nats://queue.SITE-data:4222", UPSTREAM_TIMEOUT_MS="3000"),
    PRICING: workload("pricing", {"grpc": 9000}),
    PAYMENTS: workload("payments", {"http": 8080}, pool="pci", BANK_URL="https://bank:443"),
    MAILER: workload("mailer", QUEUE_URL="nats://queue-0.queue.SITE-data.svc.cluster.local:4222"),
    SETTLE: {"spec": {"schedule": "0 3 1 1 *",
                      "jobTemplate": job("settle", PAYMENTS_URL="http://payments:8080")}},
    "orders/Service/booking": service("booking", http=80),
    "orders/Service/pricing": service("pricing", grpc=9000),
    "orders/Service/payments": service("payments", http=8080),
    "orders/Service/bank": alias("live.bank.example.com"),
    "orders/ServiceAccount/mailer": {},
    "orders/ServiceAccount/importer": {},
    "orders/Role/leader": {"rules": [{"apiGroups": ["coordination.k8s.io"],
                                      "resources": ["leases"], "verbs": ["get", "update"]}]},
    "orders/RoleBinding/leader": {
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "leader"},
        "subjects": [{"kind": "ServiceAccount", "name": "mailer", "namespace": "SITE-orders"}]},
    "orders/Secret/database": data(url="postgres://shop:example@pooler.SITE-data.svc:6432/tickets",
                                   schemaOwner="owner"),
    "orders/Secret/bank": data(token="example-live", merchant="4471"),
    "orders/Secret/ledger": data(token="example"),
    "orders/ConfigMap/fares": data(currency="EUR", rounding="half-up", cacheSeconds="30"),
    "orders/ResourceQuota/compute": quota({"requests.cpu": "8", "pods": "40"}),
    "orders/NetworkPolicy/default-deny": policy(None, "ingress"),
    "orders/NetworkPolicy/booking": allow(
        "booking", 8080, peer("front", app="web"), peer("edge"), peer("ops", app="load-test")),
    "orders/NetworkPolicy/pricing": allow("pricing", "grpc", peer(app="booking")),
    "orders/NetworkPolicy/payments": allow(
        "payments", 8080, peer(app="booking"), peer(app="settle")),
    API: {"spec": {
        "parentRefs": [{"name": "public", "namespace": "SITE-edge", "sectionName": "https"}],
        "hostnames": [API_HOST], "rules": [
            {"matches": [{"path": {"type": "PathPrefix", "value": "/v2"}}],
             "backendRefs": [{"name": "booking", "port": 80}]},
            {"matches": [{"path": {"type": "PathPrefix", "value": "/events"}}],
             "backendRefs": [{"name": "catalog", "namespace": "SITE-front", "port": 80}]}]}},
}
DATA = {
    POSTGRES: workload("postgres", {"sql": 5432}, pool="data"),
    QUEUE: workload("queue", {"client": 4222}, 2, pool="data"),
    POOLER: workload("pooler", {"sql": 6432}),
    SEARCH: workload("search", {"http": 9200}, pool="data"),
    "data/Service/postgres": service("postgres", sql=5432),
    "data/Service/queue": service("queue", client=4222),
    "data/Service/pooler": service("pooler", sql=6432),
    "data/Service/search": service("search", http=9200),
    "data/ConfigMap/pooler": {"data": {"pgbouncer.ini": (
        "[databases]\ntickets = host=postgres port=5432\n"
        "[pgbouncer]\npool_mode = session\nstats_period = 60\n")}},
    "data/Secret/users": data(shop="example"),
    "data/NetworkPolicy/pooler": allow("pooler", 6432, peer("orders", database="client")),
    "data/NetworkPolicy/postgres": allow("postgres", 5432, peer(app="pooler")),
    "/PriorityClass/SITE-stateful": {"value": 1000},
    "/PriorityClass/SITE-batch": {"value": 10},
}
OPS = {
    LOG_AGENT: {"spec": {"selector": labelled(app="log-agent"), "template": template("log-agent")}},
    DASHBOARD: workload("dashboard", {"http": 3000}),
    "ops/Service/dashboard": service("dashboard", http=80),
    "ops/ConfigMap/runbooks": data(index="Page the on-call engineer."),
    "ops/Ingress/wiki": ingress("wiki.SITE.example.org", path("/", "wiki")),
}
NAMESPACES = {"/Namespace/SITE-" + name: {"metadata": {"labels": {"team": "SITE-" + name}}}
              for name in ("edge", "front", "orders", "data", "ops")}
NODE_POOLS = edited(
    {node: {"metadata": {"labels": {"pool": pool}}} for node, pool in zip(NODES, POOLS)},
    [append(node, "spec taints", {"key": "dedicated", "effect": "NoSchedule"})
     for node in DATA_NODES])

APPLICATION = edited({**NODE_POOLS, **NAMESPACES, **EDGE, **FRONT, **ORDERS, **DATA, **OPS}, [
    put("edge/Service/proxy", "spec type", "NodePort"),
    put(WEB, MAIN + "envFrom", [{"configMapRef": {"name": "web"}}]),
    append(WEB, MAIN + "env", from_key("SESSION_KEY", "secret", "session", "current")),
    append(WEB, MAIN + "env", from_key("ACCENT", "configMap", "theme", "accent", optional=True)),
    *mount(WEB, "flags", configMap={"name": "flags"}),
    *mount(CATALOG, "config",
           configMap={"name": "catalog", "items": [{"key": "app.yaml", "path": "app.yaml"}]}),
    put(CACHE, MAIN + "args", ["--maxmemory=400mb", "--maxmemory-policy=allkeys-lru"]),
    label("/Namespace/SITE-orders", ENFORCE, "restricted"),
    put(BOOKING, MAIN + "args", ["--pricing=pricing:9000"]),
    put(BOOKING, "spec template metadata labels database", "client"),
    append(BOOKING, MAIN + "env", from_key("DATABASE_URL", "secret", "database", "url")),
    append(BOOKING, POD + "initContainers", {
        **container("migrate", "migrate"),
        "env": [from_key("OWNER", "secret", "database", "schemaOwner")]}),
    *mount(PRICING, "fares", configMap={"name": "fares"}),
    *mount(PAYMENTS, "bank", projected={"sources": [
        {"secret": {"name": "bank", "items": [{"key": "token", "path": "token"}]}}]}),
    put(MAILER, POD + "serviceAccountName", "mailer"),
    put(SETTLE, "spec jobTemplate " + MAIN + "envFrom", [{"secretRef": {"name": "ledger"}}]),
    put(POSTGRES, "spec serviceName", "postgres"),
    put(POSTGRES, POD + "priorityClassName", "SITE-stateful"),
    put(QUEUE, "spec serviceName", "queue"),
    put(QUEUE, POD + "affinity", one_per_node("queue")),
    put("data/Service/queue", "spec clusterIP", "None"),
    *mount(POOLER, "config", configMap={"name": "pooler"}),
    *mount(POOLER, "users", secret={"secretName": "users"}),
    *mount(LOG_AGENT, "logs", hostPath={"path": "/var/log"}),
    put(LOG_AGENT, POD + "tolerations", [{"operator": "Exists"}]),
])
