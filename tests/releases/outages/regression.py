# SPDX-License-Identifier: Apache-2.0
"""Outages that were used to fix the analysis, so their score is no measure of it."""

from tests.outages.application import ingress_policy, selector
from tests.outages.client import key_of, manifest
from tests.releases.outages.cluster import IMAGE
from tests.releases.outages.scenarios import (
    Scenarios, dashboards, release_banner, release_dashboards, release_theme, settings)
from tests.releases.outages.team import MANUAL, NO_PRUNE, PRUNE, SELF_HEAL

SCENARIOS = Scenarios()
scenario = SCENARIOS.add


# -- Helm ----------------------------------------------------------------------------------------

@scenario("elewa-git/opencrane/pull/148")
def values_dropped(team):
    """An upgrade sets only the image, so the other values return to the chart's defaults."""
    shop, monitoring = team.chart(), team.chart("monitoring", dashboards())
    team.start()
    release_theme(shop)
    with shop.fault():
        team.restart("web")
        settings(team).update(API_HOST="api.example.com", THEME="summer")
    release_dashboards(monitoring)


@scenario("kubestellar/console/pull/863", is_mirrored=True)
def tag_without_prefix(team):
    """The chart's image tag lacks its v, and the upgrade times out."""
    shop = team.chart()
    team.start()
    release_banner(shop)
    with shop.fault(flags="--wait --timeout 15s", fails=True):
        team.container("api")["image"] = IMAGE + "1.1"


@scenario("rimusz/charts/issues/145")
def port_renamed(team):
    """A Service targets a port name that its pods lack. A harmless upgrade follows."""
    shop = team.chart()
    team.start()
    release_banner(shop, "api")
    with shop.fault():
        team.objects["service/api"]["spec"]["ports"][0]["targetPort"] = "shop-http"
    release_banner(shop)


@scenario("jupyterhub/zero-to-jupyterhub-k8s/pull/1271")
def policy_enabled(team):
    """The platform's chart turns on a NetworkPolicy. The application is upgraded around it."""
    shop, platform = team.chart(), team.chart("platform", dashboards())
    team.start()
    release_theme(shop)
    with platform.fault():
        platform.objects["networkpolicy/api"] = ingress_policy(
            "api", "api", {"podSelector": selector("gateway")})
    release_banner(shop)


@scenario("galaxyproject/galaxy-helm/issues/112", is_mirrored=True)
def secret_key_renamed(team):
    """A Secret's key is renamed, and only one of its two users follows."""
    shop, monitoring = team.chart(), team.chart("monitoring", dashboards())
    team.start()
    with shop.fault():
        team.objects["secret/login"]["data"] = {"api-password": "dHVsaXA="}
        team.container("api")["env"][0]["valueFrom"]["secretKeyRef"]["key"] = "api-password"
        team.restart("web")
    release_dashboards(monitoring)


@scenario("helm/charts/issues/980", is_mirrored=True)
def password_regenerated(team):
    """An upgrade generates a new password. Only the client restarts with it."""
    team.checksums["deployment/web"].append("secret/login")
    shop = team.chart()
    team.start()
    release_banner(shop)
    with shop.fault():
        team.objects["secret/login"]["data"]["password"] = "WmszdlE4MXhUZQ=="
        team.files("web")["banner"] = "sale"


@scenario("lobu-ai/lobu/pull/1228")
def non_root_required(team):
    """A hardened chart forbids the image's user. The pipeline retries the failed upgrade."""
    shop = team.chart()
    team.start()
    release_banner(shop)
    waits = {"flags": "--wait --timeout 10s", "fails": True}
    with shop.fault(**waits):
        team.container("api")["securityContext"] = {"runAsNonRoot": True}
    shop.release(**waits)


@scenario("distr-sh/distr/pull/2880")
def selector_extended(team):
    """A Service selects a label that its pods lack. The next upgrade adds a healthy worker."""
    shop = team.chart()
    team.start()
    labels = team.objects["service/api"]["spec"]["selector"]
    with shop.fault():
        labels["app.kubernetes.io/component"] = "api"
    team.add_workload("worker")
    team.set_commands()
    shop.release()
    team.repairs += [labels.popitem, shop.release]


@scenario("kubernetes/ingress-nginx/pull/5192")
def service_renamed(team):
    """A chart in another namespace renames its Service. Both releases have the same name."""
    other = team.namespace + "-backend"
    team.namespaces.append(other)
    objects = {key: team.objects.pop(key)
               for key in ("configmap/api-files", "service/api", "deployment/api")}
    objects["secret/login"] = team.objects["secret/login"]
    team.workloads["api"]["metadata"]["namespace"] = other
    settings(team)["API_HOST"] = "api.%s.svc.cluster.local" % other
    backend, shop = team.chart(objects=objects, namespace=other), team.chart()
    team.start()
    release_theme(shop)
    with backend.fault():
        objects["service/shop-api"] = objects.pop("service/api")
        objects["service/shop-api"]["metadata"]["name"] = "shop-api"
    release_banner(shop)


@scenario("constructorfabric/insight/issues/2177")
def upgrade_half_applied(team):
    """A port moves. The Service is updated, but the Deployment is refused as invalid."""
    shop, monitoring = team.chart(), team.chart("monitoring", dashboards())
    team.start()
    release_dashboards(monitoring)
    with shop.fault(fails=True):
        team.objects["service/api"]["spec"]["ports"][0]["targetPort"] = 9090
        team.container("api")["ports"].append({"name": "http", "containerPort": 9090})
        team.container("api")["env"].append({"name": "PORT", "value": "9090"})
    release_dashboards(monitoring)


# -- Argo CD -------------------------------------------------------------------------------------

@scenario("argoproj/argo-cd/issues/2573")
def settings_pruned(team):
    """A ConfigMap in use is pruned. The outage begins when a pod is replaced."""
    team.checksums.clear()
    shop = team.repository(SELF_HEAL)
    team.start()
    with shop.fault():
        del team.objects["configmap/web-env"]
    release_banner(shop, "api")
    team.delete_pods("web")


@scenario("argoproj/argo-cd/issues/14090", is_mirrored=True)
def account_pruned(team):
    """A ServiceAccount is pruned, so the next, harmless image cannot start. ApplicationSet."""
    team.add(manifest("ServiceAccount", "api"))
    team.pod("api")["serviceAccountName"] = "api"
    shop = team.repository(SELF_HEAL, is_generated=True)
    team.start()
    with shop.fault():
        del team.objects["serviceaccount/api"]
    team.restart("api")
    shop.release()
    team.effects.add("deployment/api")


@scenario("argoproj/argo-cd/issues/18837")
def generated_settings(team):
    """A generated ConfigMap gets a wrong host and a new hash, and its predecessor is pruned."""
    def generate(suffix, **data):
        reference = team.container("web")["envFrom"][0]["configMapRef"]
        item = team.objects.pop("configmap/" + reference["name"])
        item["metadata"]["name"] = reference["name"] = "web-env-" + suffix
        item["data"].update(data)
        team.objects[key_of(item)] = item

    team.checksums.clear()
    generate("6ct58987ht")
    shop = team.repository(SELF_HEAL)
    monitoring = team.chart("monitoring", dashboards())
    team.start()
    generate("k2b9fg44dm", THEME="winter")
    shop.release()
    with shop.fault():
        generate("9h7tmc2b5f", API_HOST="api:8080")
    release_dashboards(monitoring)


@scenario("redhat-developer/gitops-operator/issues/206")
def quota_added(team):
    """The platform adds a quota that requires limits. Its Application does not prune."""
    shop, platform = team.repository(PRUNE), team.repository(NO_PRUNE, "platform", dashboards())
    team.start()
    with platform.fault():
        platform.objects["resourcequota/compute"] = manifest(
            "ResourceQuota", "compute", spec={"hard": {"limits.memory": "4Gi"}})
    team.restart("api")
    shop.release()
    team.repairs += [platform.repair,
                     lambda: team.shell(platform.deployer.command("sync", "--prune"))]


@scenario("redhat-developer/gitops-operator/issues/184")
def memory_limited(team):
    """A default memory limit is below what the server needs to start. ApplicationSet."""
    team.startup["api"].append("dd if=/dev/zero of=/dev/null bs=64M count=1")
    shop = team.repository(SELF_HEAL, is_generated=True)
    team.start()
    release_theme(shop)
    with shop.fault():
        for name in "api", "web":
            team.container(name)["resources"] = {"limits": {"memory": "32Mi"}}
    release_banner(shop)


@scenario("concourse/concourse-chart/issues/30")
def wrong_tag_synced(team):
    """A script writes the chart's version as the image tag. The Application is synced by hand."""
    shop = team.repository(MANUAL)
    team.start()
    release_banner(shop)
    with shop.fault():
        team.container("api")["image"] = IMAGE + "8.4.1"
    team.repairs.append(lambda: team.shell(shop.deployer.command("rollback", "1")))


@scenario("helm/charts/pull/10708")
def probe_among_commits(team):
    """One sync brings two commits. The first has a wrong probe path, the last is harmless."""
    shop = team.repository(SELF_HEAL)
    team.start()
    with shop.fault():
        team.container("api")["readinessProbe"]["httpGet"]["path"] = "/shop/ready"
        wrong = shop.deployer.commit(shop.render().values())
        team.files("web")["banner"] = "sale"
    team.repairs.append(lambda: shop.revert(wrong))


@scenario("anchore/anchore-charts/pull/624", is_mirrored=True)
def root_read_only(team):
    """The root file system becomes read-only without a volume for /tmp. No self-heal."""
    shop = team.repository(PRUNE)
    team.start()
    with shop.fault():
        team.container("api")["securityContext"] = {"readOnlyRootFilesystem": True}
    release_banner(shop)


@scenario("linode/apl-core/issues/1533", is_mirrored=True)
def node_pool_missing(team):
    """Pods are moved to a node pool that does not exist. Self-heal then reverts a person's edit."""
    shop = team.repository(NO_PRUNE)
    team.start()
    release_banner(shop)
    with shop.fault():
        team.pod("api")["nodeSelector"] = {"pool": "core"}
    team.cluster.patch(manifest("ConfigMap", "api-files", team.namespace),
                       {"data": {"banner": "maintenance"}})


@scenario("cybozu-go/neco-apps/pull/264")
def wrong_branch(team):
    """The Application is pointed at the branch of another environment."""
    shop = team.repository(SELF_HEAL)
    team.start()
    release_banner(shop)
    with shop.fault(branch="staging"):
        settings(team)["API_HOST"] = "api.staging"
    team.repairs.append(lambda: team.shell(shop.deployer.command("set", "--revision main")))
