#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Two kubelets as nodes of a reckon cluster, set up as docs/workloads/kubelets.md describes.

    kubelets_test.py RECKON [CASE...]

CASE is part of a case's name. A failed case does not stop the others.
"""

import datetime
import json
import re
import subprocess
import sys
import traceback
import urllib.request

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from tests.docs import blocks
from tests.e2e import workloads_test
from tests.e2e.identity import pod_identity_test
from tests.kubeadm import extension, images, machines, manifests
from tests.kubeadm.cluster import TIMEOUT_S, WAIT, Cluster, announce, wait_for
from tests.kubeadm.manifests import SHOP
from tests.programs.harness import expect
from tests.support import selection

PAGE = machines.TOP / "docs/workloads/kubelets.md"
CLIENT_CERTIFICATE = "/var/lib/kubelet/pki/kubelet-client-current.pem"
CLIENT_SIGNER = "kube-apiserver-client-kubelet"


def create(cluster):
    cluster.first = cluster.add_kubelet_machine()
    cluster.endpoint = cluster.first.address
    cluster.first.write("/root/kubeadm.yaml", *cluster.configuration(serverTLSBootstrap=True))
    cluster.first.run(*blocks.commands(PAGE, "Create the cluster"))
    cluster.log_in()
    cluster.configure_dns()
    cluster.join()
    cluster.wait_for_nodes()
    cluster.create_namespace("shop")
    spec = manifests.pod_spec(nodeName="node2", container={
        **manifests.readiness(80), "resources": {"requests": {"cpu": "100m"}}})
    cluster.apply(manifests.workload("StatefulSet", "web", spec), manifests.service("web"))
    cluster.k("-n", "shop", "rollout", "status", "statefulset/web", WAIT)


def signing_requests(cluster, signer, user):
    return [one for one in cluster.read("/apis/certificates.k8s.io/v1/certificatesigningrequests")
            if one["spec"]["signerName"] == "kubernetes.io/" + signer
            and one["spec"]["username"].startswith(user)]


def wait_for_kubelet(cluster, name):
    cluster.wait_for_code(200, "GET", "/api/v1/nodes/%s/proxy/healthz" % name)


def serving_certificates_are_issued_after_approval(cluster):
    for name in "node1", "node2":
        def is_reachable(name=name):
            for one in signing_requests(cluster, "kubelet-serving", "system:node:" + name):
                if not one.get("status"):
                    approved.append(cluster.k("certificate", "approve", one["metadata"]["name"]))
            return cluster.ask("GET", "/api/v1/nodes/%s/proxy/healthz" % name)[0] == 200

        approved = []
        wait_for("the server reaches the kubelet of " + name, is_reachable)
        expect(approved, "the request of %s waits for approval" % name)


def a_bootstrap_token_is_for_joining_only(cluster):
    joined, = signing_requests(cluster, CLIENT_SIGNER, "system:bootstrap:")
    expect(joined["status"]["certificate"], "node2 got its certificate with a token")
    token = cluster.first.run("kubeadm token create").split()[-1]
    signature = "jws-kubeconfig-" + token[:6]

    def cluster_info():
        return cluster.ask("GET", "/api/v1/namespaces/kube-public/configmaps/cluster-info",
                           tls=cluster.anonymous_tls())[1]["data"]

    wait_for("cluster-info is signed", lambda: signature in cluster_info())
    cluster.wait_for_code(403, "GET", SHOP + "secrets", token=token)
    cluster.wait_for_code(401, "GET", SHOP + "secrets", token=token[:7] + "0" * 16)
    cluster.first.run("kubeadm token delete " + token)
    cluster.wait_for_code(401, "GET", SHOP + "secrets", token=token)
    wait_for("the signature is removed", lambda: signature not in cluster_info())


def logs_exec_and_port_forward_work(cluster):
    cluster.k("-n", "shop", "logs", "web-0", expect="^serving v1")
    cluster.k("-n", "shop", "logs", "web-0", "--timestamps", "--tail=1", expect=r"^20\S+ serving")
    for websockets in "true", "false":
        done = cluster.first.attempt(
            "seq 100000 | KUBECTL_REMOTE_COMMAND_WEBSOCKETS=%s timeout %d kubectl -n shop exec -i "
            "web-0 -- sh -c 'wc -l; exit 7'" % (websockets, TIMEOUT_S), is_shown=True)
        expect(done.returncode == 7 and done.stdout.startswith("100000\n"), "output and exit code")
        command = ["env", "KUBECTL_PORT_FORWARD_WEBSOCKETS=" + websockets,
                   *cluster.command(["-n", "shop", "port-forward", "web-0", ":80"])]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as forward:
            try:
                address = re.search(r"from (\S+)", forward.stdout.readline())[1]
                with urllib.request.urlopen("http://" + address, timeout=TIMEOUT_S) as page:
                    expect(page.read() == b"v1\n", "the page through a forwarded port")
            finally:
                forward.kill()
    cluster.k("-n", "shop", "logs", "web-0", "--previous", code=1, expect="previous terminated")


def kube_proxy_and_coredns_serve_services(cluster):
    cluster.wait_for_addons()
    cluster.first.wait("kubectl -n shop exec web-0 -- timeout 20 wget -qO- web", "^v1")


def proxies_reach_pods_directly(cluster):
    for path in "pods/web-0:80", "services/web:80":
        cluster.k("get", "--raw", SHOP + path + "/proxy/", expect="^v1")


def webhooks_and_api_services_reach_pods_directly(cluster):
    extension.install(cluster)
    extension.check(cluster)


def a_static_pod_has_a_mirror_pod(cluster):
    node, manifest = cluster.machines[1], "/etc/kubernetes/manifests/static.yaml"
    node.write("/etc/kubernetes/static.yaml", manifests.pod("static", manifests.pod_spec()))
    node.run("mv /etc/kubernetes/static.yaml " + manifest)
    mirror = cluster.wait_for_code(200, "GET", SHOP + "pods/static-node2")
    expect("volumes" not in mirror["spec"], "no service account token: %s" % mirror)
    cluster.first.wait("kubectl -n shop logs static-node2", "serving v1")
    metadata = {key: mirror["metadata"][key]
                for key in ("namespace", "annotations", "ownerReferences")}
    for change, code in (({}, 0), ({"nodeName": "node1"}, 1),
                         ({"volumes": [{"name": "a", "secret": {"secretName": "a"}}]}, 1)):
        node.write("/root/pod.json", {**mirror, "metadata": {"name": "other", **metadata},
                                      "spec": {**mirror["spec"], **change}})
        done = node.attempt("kubectl --kubeconfig /etc/kubernetes/kubelet.conf create -f pod.json "
                            "--validate=false --dry-run=server", is_shown=True)
        expect(done.returncode == code and (code == 0 or "Forbidden" in done.stdout),
               "exit code %d for a mirror pod with %s" % (code, change))
    node.path(manifest).unlink()
    cluster.wait_for_code(404, "GET", SHOP + "pods/static-node2")


def top_and_autoscalers_have_data(cluster):
    cluster.first.wait("kubectl top nodes", r"node1 +[1-9]\d*m.*node2 +[1-9]\d*m +\S+ +[1-9]\d*Mi")
    cluster.first.wait("kubectl top pods -A", r"coredns\S+ +\d+m +[1-9]\d*Mi.*web-0 +\d+m")
    cluster.k("-n", "shop", "autoscale", "statefulset/web", "--max=1", "--cpu=80%")
    cluster.first.wait("kubectl -n shop get hpa", r"cpu: \d+%/80%")


def history_explains_an_incident_and_rollback_ends_it(cluster):
    shell = cluster.first
    spec = manifests.pod_spec('[ -z "$BROKEN" ] || exit 3; exec /start',
                              container=manifests.readiness(80))
    cluster.apply(manifests.workload("Deployment", "api", spec))
    shell.run("kubectl -n shop rollout status deployment/api " + WAIT)
    shell.run("kubectl -n shop set env deployment/api BROKEN=yes")
    report = shell.wait("reckon incidents deployment/api -n shop --since 1h",
                        "CrashLoop.*cause: +deployment/api.*BROKEN.*kubernetes-admin")
    broken, = (one["metadata"]["name"] for one in cluster.read(SHOP + "pods")
               if "BROKEN" in json.dumps(one["spec"]["containers"][0].get("env")))
    shell.wait("reckon why -n shop pod/" + broken, "replicaset-controller.*kubectl set env")
    shell.wait("reckon history -n shop deployment/api", "kubernetes-admin +kubectl set env")
    shell.run(re.search(r"undo: +(.*)", report)[1])
    shell.run("kubectl -n shop rollout status deployment/api " + WAIT)
    cluster.wait_for_code(404, "GET", SHOP + "pods/" + broken)


def daemon_sets_roll_out_and_back(cluster):
    labels = {"app": "eyes"}
    workloads_test.put(cluster, "DaemonSet", "eyes", {
        "selector": {"matchLabels": labels}, "template": workloads_test.template(labels)})
    cluster.k("rollout", "status", "daemonset/eyes", WAIT)
    cluster.k("get", "daemonsets", expect="eyes +2 +2 +2 +2 +2 ")
    workloads_test.daemons_are_replaced_and_go_back(cluster)


def an_expiring_client_certificate_is_renewed(cluster):
    node, now = cluster.machines[1], datetime.datetime.now(datetime.timezone.utc)
    pem = node.attempt("cat " + CLIENT_CERTIFICATE).stdout
    old = x509.load_pem_x509_certificate(pem.encode())
    ca_key = serialization.load_pem_private_key(
        cluster.first.path("/etc/kubernetes/pki/ca.key").read_bytes(), None)
    expiring = x509.CertificateBuilder(
        old.issuer, old.subject, old.public_key(), x509.random_serial_number(),
        extensions=list(old.extensions),
    ).not_valid_before(now - datetime.timedelta(days=364)).not_valid_after(
        now + datetime.timedelta(days=1)).sign(ca_key, hashes.SHA256())
    node.write("/root/expiring.pem", expiring.public_bytes(serialization.Encoding.PEM).decode()
               + pem[pem.rindex("-----BEGIN"):])
    node.run("cp expiring.pem %s; systemctl restart kubelet" % CLIENT_CERTIFICATE)
    node.wait("openssl x509 -checkend %d -in %s" % (2 * 86400, CLIENT_CERTIFICATE))
    expect(signing_requests(cluster, CLIENT_SIGNER, "system:node:node2"), "a request by the node")
    node.wait("kubectl --kubeconfig /etc/kubernetes/kubelet.conf auth whoami", "system:node:node2")
    wait_for_kubelet(cluster, "node2")


def an_agent_shares_the_cluster(cluster):
    node = cluster.add()
    node.write("/etc/reckon/agent.token",
               cluster.first.attempt("reckon token create 2>/dev/null").stdout)
    node.run("mkdir images; cp %s/images.tar images; "
             "echo 'image-archives: /root/images' >>/etc/reckon/agent.yaml" % cluster.folder)
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "NotIn", "values": ["node3"]}]}]
    cluster.k("-n", "kube-system", "patch", "daemonset/kube-proxy", "-p", json.dumps({"spec": {
        "updateStrategy": {"type": "OnDelete"}, "template": {"spec": {"affinity": {"nodeAffinity": {
            "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}}}}}))
    node.run("systemctl enable --now reckon-agent")
    cluster.wait_for_nodes()
    spec = manifests.pod_spec(nodeName="node3", container={"image": images.HTTPD + ":2"})
    cluster.apply(manifests.pod("mixed", spec), manifests.service("mixed"))
    cluster.first.wait("kubectl -n shop exec mixed -- timeout 20 wget -qO- web", "^v1")
    cluster.first.wait("kubectl -n shop exec web-0 -- timeout 20 wget -qO- mixed", "^v2")
    cluster.k("get", "--raw", SHOP + "services/mixed:80/proxy/", expect="^v2")


def a_self_signed_kubelet_is_refused_unless_allowed(cluster):
    cluster.machines[1].run("sed -i /serverTLSBootstrap/d /var/lib/kubelet/config.yaml; "
                            "systemctl restart kubelet")
    cluster.first.wait("! kubectl -n shop logs web-0", "certificate")
    cluster.first.run("echo 'kubelet-insecure-tls: true' >>/etc/reckon/server.yaml; "
                      "systemctl restart reckon-server")
    cluster.first.wait("kubectl -n shop logs web-0", "^serving v1")


def pods_get_trust_bundles_and_certificates(cluster):
    expect(images.minor(cluster.tags) >= 37, "a kubelet of 1.37, set by RECKON_KUBERNETES")
    for case in pod_identity_test.KUBELET_CASES:
        case(cluster)


# The first case always runs. The last two change the cluster for good.
CASES = (
    serving_certificates_are_issued_after_approval,
    a_bootstrap_token_is_for_joining_only,
    logs_exec_and_port_forward_work,
    proxies_reach_pods_directly,
    webhooks_and_api_services_reach_pods_directly,
    kube_proxy_and_coredns_serve_services,
    a_static_pod_has_a_mirror_pod,
    history_explains_an_incident_and_rollback_ends_it,
    *workloads_test.PARTS["jobs"],
    daemon_sets_roll_out_and_back,
    *workloads_test.PARTS["sets"],
    *workloads_test.PARTS["controllers"],
    *workloads_test.PARTS["priorities"],
    pods_get_trust_bundles_and_certificates,
    top_and_autoscalers_have_data,
    an_expiring_client_certificate_is_renewed,
    an_agent_shares_the_cluster,
    a_self_signed_kubelet_is_refused_unless_allowed,
)


def passes(case, cluster):
    announce(case.__name__)
    try:
        case(cluster)
    except (Exception, SystemExit):
        traceback.print_exc()
        announce("FAILED: " + case.__name__)
        cluster.k("delete", "cronjobs,jobs,daemonsets,statefulsets,rc,pods", "--all", code=None)
        return False
    return True


def main():
    chosen = [case for case in selection.chosen(CASES, sys.argv[2:]) if case is not CASES[0]]
    machines.enter()
    with Cluster(sys.argv[1]) as cluster:
        create(cluster)
        # Older kubelets have these volumes turned off.
        if images.minor(cluster.tags) < 37 and not sys.argv[2:]:
            chosen.remove(pods_get_trust_bundles_and_certificates)
        failed = [case.__name__ for case in (CASES[0], *chosen) if not passes(case, cluster)]
        announce("done")
        cluster.expect_no_sanitizer_reports()
        if failed:
            raise SystemExit("failed: " + " ".join(failed))


if __name__ == "__main__":
    main()
