# SPDX-License-Identifier: Apache-2.0
"""The scenarios on which the analysis is developed."""

from tests.outages.application import IMAGE, elapse, ingress_policy, selector
from tests.outages.client import manifest
from tests.outages.scoring import scenario


@scenario("SREGym internal_traffic_policy_local", lacks_evidence=True)
def local_traffic_policy(app):
    """The Service of db becomes node-local, and api runs on another node."""
    app.pod("db")["nodeSelector"] = {"kubernetes.io/hostname": "node1"}
    app.pod("api")["nodeSelector"] = {"kubernetes.io/hostname": "node2"}
    app.start()
    with app.fault("service/db"):
        app.patch("service/db", spec={"internalTrafficPolicy": "Local"})


@scenario("SREGym service_wrong_pod_selection_hotel_reservation", lacks_evidence=True)
def service_selects_other_pods(app):
    """The Service of api selects ready pods of another program."""
    app.add_workload("search")
    app.container("search")["image"] = IMAGE + ":2"
    app.start()
    with app.fault("service/api"):
        app.patch("service/api", spec={"selector": {"app": "search"}})


@scenario("SREGym wrong_dns_policy", lacks_evidence=True)
def dns_policy(app):
    """api gets a name server that does not answer."""
    app.start()
    app.pod("api").update(dnsPolicy="None", dnsConfig={"nameservers": ["127.0.0.1"]})
    with app.fault("deployment/api"):
        app.deploy("api")


@scenario("SREGym missing_configmap")
def configmap_deleted(app):
    """A ConfigMap that db mounts is deleted, and its pod is replaced."""
    app.start()
    with app.fault("configmap/db-files"):
        app.kubectl("delete", "configmap/db-files")
    app.delete_pods("db")


@scenario("ITBench crashing-kubernetes-workload-init-container", lacks_evidence=True)
def init_script_broken(app):
    """The mounted script of an init container gets a typo. A harmless release runs it."""
    app.files("api")["migrate.sh"] = "echo migrated\n"
    app.pod("api")["initContainers"] = [{
        "name": "migrate", "image": IMAGE + ":1", "command": ["sh", "/etc/app/migrate.sh"],
        "volumeMounts": app.container("api")["volumeMounts"]}]
    app.start()
    with app.fault("configmap/api-files"):
        app.patch("configmap/api-files", data={"migrate.sh": "ehco migrated twice\n"})
    elapse(20)
    app.kubectl("set", "resources", "deployment/api", "-c", "main", "--requests=memory=8Mi")


@scenario("SREGym secret_rotation_stale_env_credentials", lacks_evidence=True)
def password_half_rotated(app):
    """db restarts with a new password, while api keeps the old one."""
    app.start()
    with app.fault("secret/db-login"):
        app.patch("secret/db-login", stringData={"password": "orchid"})
    app.kubectl("rollout", "restart", "statefulset/db")


@scenario("Reddit, the Pi Day outage of 2023-03-14", own_node=True)
def node_label_removed(app):
    """A node loses the label that db selects, and the pod is replaced."""
    node = app.use_own_node("db")
    app.start()
    with app.fault("node/" + node):
        app.kubectl("label", "node", node, "pool-")
    app.delete_pods("db")


@scenario("ITBench cordoned-kubernetes-worker-node", own_node=True)
def node_cordoned(app):
    """The only node for api is cordoned before a harmless release."""
    node = app.use_own_node("api")
    app.start()
    with app.fault("node/" + node):
        app.kubectl("cordon", node)
    elapse(10)
    app.kubectl("set", "env", "deployment/api", "BUILD=42")


@scenario("SREGym service_port_conflict", lacks_evidence=True)
def host_port_in_use(app):
    """api asks for a host port that an exporter holds."""
    app.add_workload("exporter")
    app.container("exporter")["ports"][0]["hostPort"] = 9100
    for name in "api", "exporter":
        app.pod(name)["nodeSelector"] = {"kubernetes.io/hostname": "node1"}
    app.start()
    app.container("api")["ports"][0]["hostPort"] = 9100
    with app.fault("deployment/api"):
        app.deploy("api")


@scenario("ITBench ingress-port-blocking-network-policy")
def policy_names_service_port(app):
    """A NetworkPolicy is edited to allow the Service's port. Another policy is harmless."""
    app.add(ingress_policy("db", "db", {"podSelector": selector("api")}))
    app.start()
    with app.fault("networkpolicy/db"):
        app.apply(ingress_policy("db", "db", {"podSelector": selector("api")}, 5432))
    app.apply(ingress_policy("api", "api", {"podSelector": selector("web")}))


@scenario("a variation of ITBench ingress-port-blocking-network-policy")
def allow_policy_deleted(app):
    """Under a default deny, the policy that lets web call api is deleted."""
    app.add(manifest("NetworkPolicy", "default-deny", spec={"podSelector": {}}),
            ingress_policy("allow-api", "db", {"podSelector": selector("api")}),
            ingress_policy("allow-web", "api", {"podSelector": selector("web")}))
    app.start()
    with app.fault("networkpolicy/allow-web"):
        app.kubectl("delete", "networkpolicy/allow-web")


@scenario("SREGym service_dns_resolution_failure, with an ExternalName for the CoreDNS rule",
          lacks_evidence=True)
def alias_retargeted(app):
    """The ExternalName Service by which api finds db points to a name that does not exist."""
    domain = f"{app.namespace}.svc.cluster.local"
    app.add(manifest("Service", "primary",
                     spec={"type": "ExternalName", "externalName": "db." + domain}))
    app.objects["configmap/api-env"]["data"]["DB_HOST"] = "primary"
    app.start()
    with app.fault("service/primary"):
        app.patch("service/primary", spec={"externalName": "db-new." + domain})


@scenario("SREGym calico_route_reflector_label_drift, with a NetworkPolicy's selector")
def pod_label_renamed(app):
    """The pods of api lose the label by which db admits them."""
    labels = app.template("api")["metadata"]["labels"]
    labels["role"] = "backend"
    app.add(ingress_policy("db", "db", {"podSelector": {"matchLabels": {"role": "backend"}}}))
    app.start()
    labels["app.kubernetes.io/component"] = labels.pop("role")
    with app.fault("deployment/api"):
        app.deploy("api")


@scenario("SREGym payment_service_failure, across namespaces", lacks_evidence=True)
def remote_flag(app):
    """A flag makes a Service in another namespace fail requests. Its pods stay ready."""
    namespace = app.use_remote_service("payment")
    app.files("payment")["reject"] = "false"
    app.checks["payment"].append("if grep -q true /etc/app/reject; then rm -f v1; else : >v1; fi")
    app.start()
    with app.fault("configmap/payment-files"):
        app.kubectl("patch", "configmap/payment-files", "-n", namespace,
                    "-p", '{"data":{"reject":"true"}}')


@scenario("SREGym update_incompatible_correlated", lacks_evidence=True)
def incompatible_upgrade(app):
    """A new version of db is ready, but no longer serves the protocol of api."""
    app.start()
    with app.fault("statefulset/db"):
        app.kubectl("set", "image", "statefulset/db", f"main={IMAGE}:2")


@scenario("SREGym faulty_image_correlated", lacks_evidence=True)
def shared_image_crashes(app):
    """One apply moves two workloads to an image that crashes."""
    for name in "api", "web":
        app.startup[name].append('[ "$version" = v1 ] || fail missing library')
    app.start()
    for name in "api", "web":
        app.container(name)["image"] = IMAGE + ":2"
    with app.fault("deployment/api", "deployment/web"):
        app.deploy("api", "web")


@scenario("SREGym security_context_fault, within a release")
def release_hardens_container(app):
    """A release restarts everything, and makes the root file system of api read-only."""
    app.start()
    app.container("api")["securityContext"] = {"readOnlyRootFilesystem": True}
    app.container("web")["securityContext"] = {"allowPrivilegeEscalation": False}
    with app.fault("deployment/api"):
        app.release("helm", restarted=app.workloads)


@scenario("a variation of SREGym rbac_misconfiguration")
def binding_subject_replaced(app):
    """A RoleBinding is given to another account. api needs it at its next start."""
    app.startup["api"].append(app.use_kubernetes_api("Role", "discovery") + " || fail forbidden")
    app.start()
    with app.fault("rolebinding/discovery"):
        app.patch("rolebinding/discovery", subjects=[{"kind": "ServiceAccount", "name": "ci"}])
    elapse(10)
    app.kubectl("set", "env", "deployment/api", "BUILD=43")


@scenario("ITBench insufficient-kubernetes-resource-quota")
def quota_lowered(app):
    """A pod quota is lowered to the current use, which blocks the next rolling update."""
    app.add(manifest("ResourceQuota", "pods", spec={"hard": {"pods": "10"}}))
    app.start()
    with app.fault("resourcequota/pods"):
        app.patch("resourcequota/pods", spec={"hard": {"pods": "3"}})
    elapse(10)
    app.kubectl("set", "env", "deployment/web", "THEME=spring")


@scenario("SREGym persistent_volume_affinity_violation", lacks_evidence=True)
def moved_away_from_volume(app):
    """db is moved to a node that cannot reach its local volume."""
    app.add(manifest("PersistentVolumeClaim", "tables", spec={
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}))
    app.mount("db", "/tables", persistentVolumeClaim={"claimName": "tables"})
    app.pod("db")["nodeSelector"] = {"kubernetes.io/hostname": "node1"}
    app.start()
    app.pod("db")["nodeSelector"] = {"kubernetes.io/hostname": "node2"}
    with app.fault("statefulset/db"):
        app.deploy("db")


@scenario("a variation of AIOpsLab no_op", control="healthy")
def control_good_release(app):
    """A release restarts everything, and adds a NetworkPolicy that allows the calls in use."""
    app.start()
    app.add(ingress_policy("db", "db", {"podSelector": selector("api")}))
    app.release("helm", restarted=app.workloads)


@scenario("ITBench valkey-workload-changed-password", control="broken")
def control_password_set_inside(app):
    """The password is changed inside db, which stays ready."""
    app.checks["db"].append("{ [ ! -e /tmp/reload ] || kill -HUP $server; }")
    app.start()
    app.kubectl("exec", "db-0", "--", "sh", "-c", "echo /v1:shop:iris >/tmp/users; : >/tmp/reload")


@scenario("AIOpsLab pod_failure", control="broken")
def control_remote_failure(app):
    """A Service in another namespace fails by itself."""
    namespace = app.use_remote_service("geo")
    app.checks["geo"].append("[ ! -e /tmp/failed ]")
    app.start()
    app.kubectl("exec", "-n", namespace, "deployment/geo", "--", "touch", "/tmp/failed")
