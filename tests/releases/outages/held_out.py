# SPDX-License-Identifier: Apache-2.0
"""Outages that measure the analysis. They were written without sight of it. Do not tune on them."""

from tests.outages.client import manifest
from tests.releases.outages.scenarios import (
    Scenarios, dashboards, encode, helper_container, release_banner, release_dashboards,
    release_theme, settings)
from tests.releases.outages.team import MANUAL, NO_PRUNE, PRUNE, SELF_HEAL

SCENARIOS = Scenarios()
scenario = SCENARIOS.add


# -- Helm ----------------------------------------------------------------------------------------

@scenario("grafana/helm-charts/issues/3636")
def flag_unknown(team):
    """The chart passes a flag that the pinned image does not know."""
    team.startup["api"].append('[ "${1%%=*}" = --volume-dir ] || fail "unknown flag $1"')
    team.container("api")["args"] = ["server", "--volume-dir=/etc/app"]
    shop, monitoring = team.chart(), team.chart("monitoring", dashboards())
    team.start()
    release_theme(shop)
    with shop.fault():
        team.container("api")["args"][1] = "--watched-dir=/etc/app"
        team.restart("web")
    release_dashboards(monitoring)


@scenario("aptos-labs/aptos-core/pull/3722", is_mirrored=True)
def request_too_large(team):
    """A CPU request fits no node, and the upgrade times out."""
    shop = team.chart()
    team.start()
    release_banner(shop)
    with shop.fault(flags="--wait --timeout 15s", fails=True):
        team.container("api")["resources"] = {"requests": {"cpu": "500"}}


@scenario("drone/charts/issues/84")
def service_port_moved(team):
    """A chart in another namespace moves its Service's port. The client's chart is not told."""
    other = team.namespace + "-backend"
    team.namespaces.append(other)
    objects = {key: team.objects.pop(key)
               for key in ("configmap/api-files", "service/api", "deployment/api")}
    objects["secret/login"] = team.objects["secret/login"]
    team.workloads["api"]["metadata"]["namespace"] = other
    settings(team)["API_HOST"] = "api.%s.svc.cluster.local" % other
    backend, shop = team.chart("backend", objects, other), team.chart()
    team.start()
    release_theme(shop)
    with backend.fault():
        objects["service/api"]["spec"]["ports"][0]["port"] = 8080
    release_banner(shop)


@scenario("ministryofjustice/analytics-platform-helm-charts/pull/460")
def limit_range_added(team):
    """The platform's default limit is below a request, so the next, harmless image is refused."""
    team.container("api")["resources"] = {"requests": {"memory": "96Mi"}}
    shop, platform = team.chart(), team.chart("platform", dashboards())
    team.start()
    release_theme(shop)
    with platform.fault():
        platform.objects["limitrange/defaults"] = manifest("LimitRange", "defaults", spec={
            "limits": [{"type": "Container", "default": {"memory": "64Mi"}}]})
    team.restart("api")
    shop.release()


@scenario("wireapp/wire-server-deploy/issues/143", is_mirrored=True)
def secret_not_decrypted(team):
    """The pipeline skips decryption, so a mounted Secret holds ciphertext."""
    team.add(manifest("Secret", "keys", data={"signing": encode("key: 1f0c")}))
    team.mount("api", "/etc/keys", secret={"secretName": "keys"})
    team.startup["api"].append('grep -q "^key: " /etc/keys/signing || fail "cannot parse the key"')
    team.checksums["deployment/api"] = ["secret/keys"]
    shop, monitoring = team.chart(), team.chart("monitoring", dashboards())
    team.start()
    release_banner(shop)
    with shop.fault():
        team.objects["secret/keys"]["data"]["signing"] = encode("ENC[AES256_GCM,data:Tr7o1w==]")
        team.files("web")["banner"] = "sale"
    release_dashboards(monitoring)


@scenario("helm/charts/pull/8681")
def init_container_waits(team):
    """A new init container waits for a database that is not in use. The pipeline retries."""
    shop = team.chart()
    team.start()
    release_banner(shop)
    waits = {"flags": "--wait --timeout 10s", "fails": True}
    with shop.fault(**waits):
        team.pod("api")["initContainers"] = [helper_container(
            "wait-for-db", "until nc -w 2 127.0.0.1 5432 </dev/null; do sleep 5; done")]
    shop.release(**waits)


@scenario("perses/helm-charts/issues/138", is_mirrored=True)
def sidecar_port_taken(team):
    """A new sidecar listens on the server's port. A harmless upgrade follows."""
    shop = team.chart()
    team.start()
    release_banner(shop, "api")
    with shop.fault():
        team.pod("api")["containers"].append(
            helper_container("provisioning", "exec httpd -f -p 8080 -h /www"))
    release_banner(shop)


@scenario("prometheus-community/helm-charts/issues/4946")
def claim_unbound(team):
    """Persistence is turned on with a StorageClass that the cluster lacks."""
    shop, monitoring = team.chart(), team.chart("monitoring", dashboards())
    team.start()
    with shop.fault():
        team.add(manifest("PersistentVolumeClaim", "api-data", spec={
            "accessModes": ["ReadWriteOnce"], "storageClassName": "block-storage",
            "resources": {"requests": {"storage": "1Gi"}}}))
        team.mount("api", "/data", persistentVolumeClaim={"claimName": "api-data"})
    release_dashboards(monitoring)


@scenario("rstudio/helm/pull/858")
def sub_path_wrong(team):
    """A subPath does not match its volume's layout. The next upgrade adds a healthy worker."""
    team.startup["api"].append('[ -f /etc/app/banner ] || fail "/etc/app/banner is missing"')
    shop = team.chart()
    team.start()
    mount = team.container("api")["volumeMounts"][0]
    with shop.fault():
        mount["subPath"] = "bundled"
    team.add_workload("worker")
    team.set_commands()
    shop.release()
    team.repairs += [mount.popitem, shop.release]


@scenario("stefanprodan/podinfo/pull/53")
def selector_immutable(team):
    """The chart adopts standard labels. The Service follows, but the Deployment is refused."""
    shop, monitoring = team.chart(), team.chart("monitoring", dashboards())
    team.start()
    release_dashboards(monitoring)
    with shop.fault(fails=True):
        labels = {"app.kubernetes.io/name": "api"}
        team.objects["service/api"]["spec"]["selector"] = labels
        team.workloads["api"]["spec"]["selector"] = {"matchLabels": labels}
        team.template("api")["metadata"]["labels"].update(labels)
    release_dashboards(monitoring)


# -- Argo CD -------------------------------------------------------------------------------------

@scenario("Smana/cloud-native-ref/pull/1694")
def setting_unknown(team):
    """A file gains a key that the server refuses. The outage begins when a pod is replaced."""
    team.files("api")["server.yaml"] = "workers: 2\n"
    team.startup["api"].append('grep -v ^workers: /etc/app/server.yaml && fail "unknown field"')
    shop = team.repository(SELF_HEAL)
    team.start()
    with shop.fault():
        team.files("api")["server.yaml"] += "sweeps: true\n"
    release_banner(shop)
    team.delete_pods("api")


@scenario("SREGym/SREGym/issues/887", is_mirrored=True)
def pod_security_enforced(team):
    """The platform restricts the namespace, so the next, harmless image cannot start."""
    namespace = manifest("Namespace", team.namespace)
    shop = team.repository(PRUNE)
    platform = team.repository(SELF_HEAL, "platform", {
        **dashboards(), "namespace/" + team.namespace: namespace}, is_generated=True)
    team.start()
    with platform.fault():
        namespace["metadata"]["labels"] = {"pod-security.kubernetes.io/enforce": "restricted"}
    team.restart("api")
    shop.release()


@scenario("redhat-appstudio/infra-deployments/pull/4132")
def component_pruned(team):
    """An overlay omits a component, so its Deployment and Service are pruned. ApplicationSet."""
    shop = team.repository(SELF_HEAL, is_generated=True)
    team.start()
    release_theme(shop)
    with shop.fault():
        for key in "deployment/api", "service/api", "configmap/api-files":
            del team.objects[key]
    release_banner(shop)


@scenario("argoproj/argo-helm/issues/2807")
def egress_denied(team):
    """The platform denies all egress by default. Its Application does not prune."""
    shop, platform = team.repository(PRUNE), team.repository(NO_PRUNE, "platform", dashboards())
    team.start()
    with platform.fault():
        platform.objects["networkpolicy/egress"] = manifest("NetworkPolicy", "egress", spec={
            "podSelector": {}, "policyTypes": ["Egress"]})
    release_banner(shop)
    team.repairs += [platform.repair,
                     lambda: team.shell(platform.deployer.command("sync", "--prune"))]


@scenario("sockudo/sockudo/issues/273")
def liveness_path_missing(team):
    """A new liveness probe asks for a path that the server lacks. A Helm release follows."""
    shop = team.repository(SELF_HEAL)
    monitoring = team.chart("monitoring", dashboards())
    team.start()
    release_theme(shop)
    with shop.fault():
        team.container("api")["livenessProbe"] = {
            "httpGet": {"path": "/live", "port": 8080}, "periodSeconds": 2, "failureThreshold": 2}
    release_dashboards(monitoring)


@scenario("cert-manager/approver-policy/pull/403")
def priority_misspelled(team):
    """A PriorityClass's name is misspelled. The Application is synced by hand."""
    shop = team.repository(MANUAL)
    team.start()
    release_banner(shop)
    with shop.fault():
        team.pod("api")["priorityClassName"] = "system-cluster-criticalx"
    team.repairs.append(lambda: team.shell(shop.deployer.command("rollback", "1")))


@scenario("adanalife/tripbot/pull/1185")
def replicas_parked(team):
    """One sync brings two commits. The first is harmless, the last sets 0 replicas. No prune."""
    team.workloads["api"]["spec"]["replicas"] = 1
    shop = team.repository(NO_PRUNE, is_generated=True)
    team.start()
    with shop.fault():
        team.files("web")["banner"] = "sale"
        shop.deployer.commit(shop.render().values())
        team.workloads["api"]["spec"]["replicas"] = 0
    release_banner(shop, "api")


@scenario("apache/zeppelin/pull/3450", is_mirrored=True)
def loopback_only(team):
    """One sync brings two commits. The first binds the server to loopback. No self-heal."""
    shop = team.repository(PRUNE)
    team.start()
    with shop.fault():
        port = team.container("api")["ports"][0]["containerPort"]
        team.container("api")["env"].append({"name": "PORT", "value": "127.0.0.1:%d" % port})
        wrong = shop.deployer.commit(shop.render().values())
        team.files("web")["banner"] = "sale"
    team.repairs.append(lambda: shop.revert(wrong))


@scenario("redhat-developer/gitops-operator/issues/132", is_mirrored=True)
def pull_always(team):
    """A cached image must now be pulled, without a registry. Self-heal then reverts an edit."""
    team.container("api")["imagePullPolicy"] = "IfNotPresent"
    shop = team.repository(SELF_HEAL)
    team.start()
    release_banner(shop)
    with shop.fault():
        team.container("api")["imagePullPolicy"] = "Always"
    team.cluster.patch(manifest("ConfigMap", "web-files", team.namespace),
                       {"data": {"banner": "maintenance"}})


@scenario("argoproj/argo-cd/issues/2720")
def list_replaced(team):
    """The Application moves to a release branch, whose patch replaces the list of variables."""
    shop = team.repository(SELF_HEAL)
    team.start()
    release_theme(shop)
    with shop.fault(branch="release-2"):
        team.container("api")["env"] = [{"name": "WORKERS", "value": "50"}]
    team.repairs.append(lambda: team.shell(shop.deployer.command("set", "--revision main")))
