# SPDX-License-Identifier: Apache-2.0
"""Outages of which half have two changes close together, or no change as their cause.

They were written without sight of the analysis. Do not tune on them. Each works on reckon and on
Kubernetes.
"""

import json
import shlex
import time

from tests.outages.application import elapse, selector
from tests.outages.client import manifest
from tests.releases.outages.cluster import IMAGE
from tests.releases.outages.scenarios import (
    Scenarios, encode, helper_container, release_banner, release_theme)
from tests.releases.outages.team import MANUAL, NO_PRUNE, PRUNE, SELF_HEAL

SCENARIOS = Scenarios()
scenario = SCENARIOS.add

LICENSE_S = 150  # Longer than an installation takes.


def patch(team, key, body):
    team.kubectl("patch", key, "--type=merge", "-p", json.dumps(body))


def patch_pod(team, name, **fields):
    patch(team, "deployment/" + name, {"spec": {"template": {"spec": fields}}})


def add_variable(team, name, variable, value):
    team.container(name)["env"].append({"name": variable, "value": value})


def execute(team, name, script, container="main"):
    team.kubectl("exec", "deployment/" + name, "-c", container, "--", "sh", "-c", script)


# -- One change ----------------------------------------------------------------------------------

@scenario("newrelic/helm-charts/issues/1408")
def variables_reordered(team):
    """A chart moves a variable behind the one that refers to it, which is then not expanded."""
    add_variable(team, "api", "SHARD", "a")
    add_variable(team, "api", "DATABASE", "/tmp/shard-$(SHARD)/db")
    team.startup["api"].append('mkdir -p /tmp/shard-a; touch "$DATABASE"')
    shop = team.chart()
    team.start()
    with shop.fault():
        team.container("api")["env"].reverse()


@scenario("raystack/charts/issues/69")
def settings_become_hook(team):
    """A ConfigMap in use becomes a hook, which Helm deletes during the upgrade."""
    shop = team.chart()
    team.start()
    with shop.fault():
        team.objects["configmap/web-env"]["metadata"]["annotations"] = {
            "helm.sh/hook": "pre-install,pre-upgrade",
            "helm.sh/hook-delete-policy": "before-hook-creation,hook-succeeded"}


@scenario("ArchiveTeam/warrior-dockerfile/pull/52")
def mount_hides_files(team):
    """A new, empty volume is mounted over a directory of the image."""
    shop = team.chart()
    team.start()
    with shop.fault():
        team.mount("api", "/www", emptyDir={})


@scenario("hashicorp/vault-helm/issues/914")
def anti_affinity_required(team):
    """A new pod may not share the only node with the pod that it replaces. The upgrade fails."""
    team.workloads["api"]["spec"]["strategy"] = {"type": "RollingUpdate"}
    shop = team.chart()
    team.start()
    with shop.fault(flags="--wait --timeout 15s", fails=True):
        team.pod("api")["affinity"] = {"podAntiAffinity": {
            "requiredDuringSchedulingIgnoredDuringExecution": [{
                "labelSelector": selector("api"), "topologyKey": "kubernetes.io/hostname"}]}}


@scenario("helm/charts/issues/21324")
def post_start_fails(team):
    """A new postStart hook runs a path that is a directory."""
    shop = team.repository(SELF_HEAL)
    team.start()
    with shop.fault():
        team.container("api")["lifecycle"] = {
            "postStart": {"exec": {"command": ["sh", "-c", "/etc/app"]}}}


@scenario("bookingcom/shipper/issues/102")
def tag_as_float(team):
    """A numeric image tag is rendered as a float, which is no valid name. Synced by hand."""
    shop = team.repository(MANUAL)
    team.start()
    with shop.fault():
        team.container("api")["image"] = IMAGE + "2.0270104091e+13"
    team.repairs.append(lambda: team.shell(shop.deployer.command("rollback", "0")))


@scenario("davealtena/homelab/pull/1471")
def token_not_mounted(team):
    """A new default removes the token from all pods. One needs it, and exits with 0."""
    team.startup["api"].append("[ -f /var/run/secrets/kubernetes.io/serviceaccount/token ] "
                               "|| exit 0")
    shop = team.repository(SELF_HEAL, is_generated=True)
    team.start()
    with shop.fault():
        for name in team.workloads:
            team.pod(name)["automountServiceAccountToken"] = False


@scenario("Kong/charts/issues/365")
def listener_moved(team):
    """A setting moves the listener to its TLS port. The probe still asks the old one."""
    team.add(manifest("ConfigMap", "api-env", data={"PORT": "8080"}))
    team.container("api")["envFrom"] = [{"configMapRef": {"name": "api-env"}}]
    team.checksums["deployment/api"] = ["configmap/api-env"]
    shop = team.repository(NO_PRUNE)
    team.start()
    with shop.fault():
        team.objects["configmap/api-env"]["data"]["PORT"] = "8543"


@scenario("kubernetes/ingress-nginx/issues/10689")
def service_recreated(team):
    """kubectl recreates a Service with another address. Its client resolves it only once."""
    team.startup["web"].append(
        "until API_HOST=`timeout 3 wget -O /dev/null http://api/ready 2>&1 | "
        "sed -n 's/^Connecting to api (\\(.*\\):80)/\\1/p' | grep .`; do sleep 1; done")
    shop = team.manifests()
    team.start()
    with team.edit(shop, "service/api"):
        team.run("echo %s | kubectl -n %s replace --force -f -" % (
            shlex.quote(json.dumps(team.objects["service/api"])), team.namespace))
    team.repairs.append(lambda: team.delete_pods("web"))


@scenario("openkruise/kruise/issues/114")
def readiness_gate_unset(team):
    """kubectl applies a manifest with a readiness gate that no controller sets."""
    shop = team.manifests()
    team.start()
    with team.edit(shop, "deployment/api"):
        team.pod("api")["readinessGates"] = [{"conditionType": "InPlaceUpdateReady"}]
        shop.release()
    team.repairs += [lambda: team.pod("api").pop("readinessGates"), shop.release]


# -- The cause, and then a harmless change -------------------------------------------------------

@scenario("apache/openwhisk-deploy-kube/issues/432")
def script_with_crlf(team):
    """A commit gives a mounted script CRLF line endings. The next one's image restarts the pod."""
    script = "cd /tmp/site\ntouch initialized\n"
    team.files("api")["init.sh"] = script
    team.startup["api"].append("sh -e /etc/app/init.sh")
    shop = team.repository(SELF_HEAL)
    team.start()
    with shop.fault():
        team.files("api")["init.sh"] = script.replace("\n", "\r\n")
    team.restart("api")
    shop.release()


@scenario("langchain-ai/terraform/issues/232")
def secret_key_dropped(team):
    """A script applies a Secret without a key that it does not know. kubectl then sets an image."""
    team.add(manifest("Secret", "api-keys", data={
        "SALT": encode("pepper"), "OAUTH_CLIENT_ID": encode("shop")}))
    team.container("api")["envFrom"] = [{"secretRef": {"name": "api-keys"}}]
    team.startup["api"].append('[ -n "${OAUTH_CLIENT_ID:-}" ] || fail "SSO needs a client ID"')
    shop = team.manifests()
    team.start()
    with team.edit(shop, "secret/api-keys"):
        team.run("kubectl -n {0} create secret generic api-keys --from-literal=SALT=pepper "
                 "--dry-run=client -o yaml | kubectl -n {0} apply -f -".format(team.namespace))
    team.kubectl("set", "image", "deployment/api", "main=%sv1.1" % IMAGE)
    team.restart("api")
    team.repairs += [shop.release, lambda: team.delete_pods("api")]


@scenario("SREGym/SREGym/issues/943")
def host_alias_left(team):
    """A person pins a Service's name to a dead address. A Helm upgrade restarts the same pod."""
    shop = team.chart()
    team.start()
    with team.edit(shop, "deployment/web"):
        patch_pod(team, "web", hostAliases=[{"ip": "127.0.0.9", "hostnames": ["api"]}])
    release_theme(shop)
    team.repairs.append(lambda: patch_pod(team, "web", hostAliases=None))


# -- A harmless change, and then the cause -------------------------------------------------------

@scenario("strimzi/strimzi-kafka-operator/issues/11714")
def number_as_float(team):
    """A person adds a mounted file. Helm then renders a large number as a float."""
    add_variable(team, "api", "INTERVAL_MS", "120000")
    team.startup["api"].append(
        'case $INTERVAL_MS in *[!0-9]*) fail "cannot parse $INTERVAL_MS as an integer";; esac')
    shop = team.chart()
    team.start()
    with shop.fault(before=lambda: patch(
            team, "configmap/api-files", {"data": {"robots.txt": "Disallow: /v1"}})):
        team.container("api")["env"][-1]["value"] = "1.8e+06"


@scenario("pulp/pulp-oci-images/issues/747")
def capabilities_dropped(team):
    """A commit edits a mounted file. The next drops all capabilities, so chown fails."""
    team.startup["api"].append("mkdir -p /tmp/cache; chown 101 /tmp/cache")
    shop = team.repository(PRUNE)
    team.start()
    with shop.fault(before=lambda: release_banner(shop, "api")):
        team.container("api")["securityContext"] = {"capabilities": {"drop": ["ALL"]}}


@scenario("kubernetes/kubernetes/issues/49442")
def memory_in_millibytes(team):
    """A commit updates an image. A person then sets a memory limit in m instead of Mi."""
    def release_image():
        team.restart("api")
        shop.release()

    shop = team.repository(PRUNE)
    team.start()
    with team.edit(shop, "deployment/api", before=release_image):
        team.kubectl("set", "resources", "deployment/api", "--limits=memory=500m")
    team.repairs.append(lambda: team.kubectl("rollout", "undo", "deployment/api"))


# -- No change is the cause ----------------------------------------------------------------------

@scenario("redhat-cop/keepalived-operator/issues/24")
def pid_file_stale(team):
    """A server crashes once, and its PID file outlives the container. A file was just edited."""
    team.mount("api", "/pids", emptyDir={})
    team.startup["api"].append('[ ! -f /pids/api ] || fail "already running"; echo 1 >/pids/api')
    team.checks["api"].append("{ [ ! -f /tmp/crash ] || exit 139; }")
    shop = team.chart()
    team.start()
    release_banner(shop, "api")
    with team.failure(shop):
        execute(team, "api", "touch /tmp/crash")
    team.repairs.append(lambda: team.delete_pods("api"))


@scenario("goauthentik/authentik/issues/11576")
def data_file_corrupt(team):
    """A server's append-only file is damaged, just after a commit restarted its client."""
    team.mount("api", "/data", emptyDir={})
    team.stateful.add("api")
    team.pod("api")["containers"].append({
        **helper_container("tools", "exec sleep 86400"),
        "volumeMounts": [{"name": "data", "mountPath": "/data"}]})
    verify = '{ ! grep -qv "^SET " /data/log || fail "bad format in the append-only file"; }'
    team.startup["api"] += ["[ -f /data/log ] || echo SET cart 1 >/data/log", verify]
    team.checks["api"].append(verify)
    shop = team.repository(SELF_HEAL)
    team.start()
    release_theme(shop)
    with team.failure(shop):
        execute(team, "api", "echo T ca >>/data/log", "tools")
    team.repairs.append(lambda: execute(team, "api", "sed -i 2d /data/log", "tools"))


@scenario("aws-samples/eks-anywhere-addons/issues/308")
def license_expired(team):
    """A license expires, which shows only when a harmless image restarts the pod."""
    def set_license(end):
        team.add(manifest("Secret", "license", data={"end": encode(str(end))}))

    end = int(time.time()) + LICENSE_S
    set_license(end)
    team.mount("api", "/etc/license", secret={"secretName": "license"})
    team.checksums["deployment/api"] = ["secret/license"]
    team.startup["api"].append(
        '[ `date +%s` -lt `cat /etc/license/end` ] || fail "the license has expired"')
    shop = team.chart()
    team.start()
    elapse(end - time.time())
    with team.failure(shop):
        team.restart("api")
        shop.release()
    team.repairs += [lambda: set_license(end + 86400), shop.release]


@scenario("sourcegraph/sourcegraph-public-snapshot/issues/2264")
def connections_exhausted(team):
    """Idle sessions take all of a server's slots, just after kubectl changed its client."""
    team.container("api")["readinessProbe"] = {
        "periodSeconds": team.check_s, "timeoutSeconds": 5, "failureThreshold": 2,
        "exec": {"command": ["sh", "-c", "[ -f /tmp/site/ready ] || { cat /tmp/error; exit 1; }"]}}
    team.checks["api"].append(
        '{ [ ! -f /tmp/sessions ] || ! echo "FATAL: too many clients" | tee /tmp/error; }')
    shop = team.manifests()
    team.start()
    release_theme(shop)
    with team.failure(shop):
        execute(team, "api", "touch /tmp/sessions")
    team.repairs.append(lambda: execute(team, "api", "rm /tmp/sessions"))
