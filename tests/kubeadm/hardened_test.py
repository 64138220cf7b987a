#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Takeover and handback of a cluster that is hardened as the CIS benchmark and kubespray advise.

    hardened_test.py RECKON

All three control planes in turn must enforce the same settings. The cluster has no add-ons, because
AlwaysPullImages would need a registry.
"""

import base64
import ssl
import sys

from tests.docs import hosts
from tests.kubeadm import machines
from tests.kubeadm.cluster import ENCRYPTION, UNCHECKED, Cluster, announce
from tests.kubeadm.takeover_test import ETCDCTL
from tests.programs.harness import expect

DEFAULT = "/api/v1/namespaces/default/"
VAULTS = "/apis/example.com/v1/vaults"
CONFIG = "apiserver.config.k8s.io/v1"
VALUE = "the-hedgehog-sleeps"
FLAGS = {
    "apiServer": """
        admission-control-config-file=/etc/kubernetes/admission.yaml
        authentication-config=/etc/kubernetes/authentication.yaml
        audit-policy-file=/etc/kubernetes/audit.yaml audit-log-path=/var/log/audit/api.log
        audit-log-maxage=30 audit-log-maxbackup=10 audit-log-maxsize=100
        enable-admission-plugins=NodeRestriction,AlwaysPullImages,EventRateLimit,PodNodeSelector
        default-not-ready-toleration-seconds=60 default-unreachable-toleration-seconds=300
        kubelet-certificate-authority=/etc/kubernetes/pki/ca.crt tls-min-version=VersionTLS12
        tls-cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
        service-account-extend-token-expiration=false service-account-lookup=True
        profiling=False request-timeout=120s event-ttl=1h0m0s apiserver-count=1
        endpoint-reconciler-type=lease storage-backend=etcd3 enable-aggregator-routing=False""",
    "controllerManager": """
        cloud-provider=external configure-cloud-routes=false enable-hostpath-provisioner=true
        feature-gates=RotateKubeletServerCertificate=true terminated-pod-gc-threshold=50
        node-monitor-grace-period=40s profiling=False tls-min-version=VersionTLS12""",
    "scheduler": "config=/etc/hardening/scheduler.yaml profiling=False"}
# As with kubespray, kube-apiserver sees these files at another path than the host.
VOLUMES = {"apiServer": {"/etc/hardening": "/etc/kubernetes", "/var/log/audit": "/var/log/audit"},
           "scheduler": {"/etc/hardening": "/etc/hardening"}}
FILES = {
    "admission": {"apiVersion": CONFIG, "kind": "AdmissionConfiguration", "plugins": [
        {"name": name, "path": "/etc/kubernetes/%s.yaml" % name}
        for name in ("PodSecurity", "EventRateLimit")]},
    "PodSecurity": {"apiVersion": "pod-security.admission.config.k8s.io/v1",
                    "kind": "PodSecurityConfiguration", "defaults": {"enforce": "baseline"},
                    "exemptions": {"namespaces": ["kube-system"]}},
    "EventRateLimit": {"apiVersion": "eventratelimit.admission.k8s.io/v1alpha1",
                       "kind": "Configuration",
                       "limits": [{"type": "User", "qps": 50, "burst": 100}]},
    "authentication": {"apiVersion": CONFIG, "kind": "AuthenticationConfiguration", "anonymous": {
        "enabled": True, "conditions": [{"path": "/livez"}, {"path": "/readyz"}]}},
    "audit": {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]},
    "scheduler": {"apiVersion": "kubescheduler.config.k8s.io/v1",
                  "kind": "KubeSchedulerConfiguration",
                  "clientConnection": {"kubeconfig": "/etc/kubernetes/scheduler.conf"}}}
OBJECTS = {DEFAULT + "secrets": {"data": {"a": base64.b64encode(VALUE.encode()).decode()}},
           DEFAULT + "configmaps": {"data": {"a": VALUE}},
           VAULTS: {"apiVersion": "example.com/v1", "kind": "Vault", "spec": {"a": [VALUE]}}}


def create(cluster):
    first = cluster.first = cluster.add_kubelet_machine()
    cluster.endpoint = first.address
    documents = cluster.configuration()
    for component, flags in FLAGS.items():
        section = documents[1].setdefault(component, {"extraArgs": [], "extraVolumes": []})
        section["extraArgs"] += [dict(zip(("name", "value"), flag.split("=", 1)))
                                 for flag in flags.split()]
        section["extraVolumes"] += [{"name": host.split("/")[-1], "hostPath": host,
                                     "mountPath": inside, "pathType": "DirectoryOrCreate"}
                                    for host, inside in VOLUMES.get(component, {}).items()]
    for name, content in FILES.items():
        first.write("/etc/hardening/%s.yaml" % name, content)
    first.write(ENCRYPTION + "/config.yaml", {
        "apiVersion": CONFIG, "kind": "EncryptionConfiguration", "resources": [{
            "resources": ["secrets", "configmaps", "*.example.com"], "providers": [
                {"secretbox": {"keys": [{"name": "a", "secret": cluster.encryption_key}]}}]}]})
    first.write("/root/kubeadm.yaml", *documents)
    first.run("kubeadm init --config kubeadm.yaml --skip-phases addon " + UNCHECKED)
    cluster.log_in()
    cluster.wait_for_nodes()
    cluster.wait_for_code(201, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        "metadata": {"name": "vaults.example.com"}, "spec": {
            "group": "example.com", "scope": "Cluster",
            "names": {"kind": "Vault", "plural": "vaults"},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
                "openAPIV3Schema": {"type": "object",
                                    "x-kubernetes-preserve-unknown-fields": True}}}]}})


def expect_hardened(cluster, names):
    """Create objects with the last of `names`, and read those of all."""
    announce("the settings hold " + names[-1])
    for path, content in OBJECTS.items():
        cluster.wait_for_code(201, "POST", path, {"metadata": {"name": names[-1]}, **content})
        for name in names:
            found = cluster.read(path + "/" + name)
            expect(found == {**found, **content}, found)
    expect(not cluster.first.attempt("grep -rlsF %s /var/lib/etcd /var/lib/reckon /etc/kubernetes"
                                     % VALUE).stdout.strip(), "no file has the value")
    tls = cluster.anonymous_tls()
    cluster.wait_for_code(200, "GET", "/readyz", tls=tls)
    cluster.wait_for_code(401, "GET", "/version", tls=tls)
    tls.load_cert_chain(*(cluster.first.path("/etc/kubernetes/pki/front-proxy-client." + ending)
                          for ending in ("crt", "key")))
    tls.maximum_version = ssl.TLSVersion.TLSv1_2
    with cluster.connect(tls) as client:
        client.connection.connect()
        cipher = client.connection.sock.cipher()[0]
        expect(cipher == "ECDHE-RSA-AES128-GCM-SHA256", "the cipher suite")
        _, text = client.request("GET", DEFAULT + "pods", headers={"X-Remote-User": "ann"})
        expect(r'User \"ann\" cannot' in text, "the proxy's user")
    pod = {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a:1"}]}}
    spec = cluster.wait_for_code(201, "POST", DEFAULT + "pods?dryRun=All", pod)["spec"]
    expect(spec["containers"][0]["imagePullPolicy"] == "Always" and
           [one["tolerationSeconds"] for one in spec["tolerations"]] == [60, 300], spec)
    pod["spec"]["hostPID"] = True
    cluster.wait_for_code(403, "POST", DEFAULT + "pods?dryRun=All", pod)


def later_settings_are_reported(first):
    paths = "/etc/reckon/server.yaml", "/etc/kubernetes/reckon-takeover/kube-apiserver.yaml"
    settings, manifest = (first.path(path).read_text() for path in paths)
    first.write(paths[0], settings + "\ntls-min-version: VersionTLS13\n")
    first.write(paths[1], manifest.replace("AlwaysPullImages,", "").replace("--encryption-", "--"))
    told = first.attempt("reckon handback --check").stdout
    expect(all(part in told for part in ("VersionTLS13", "AlwaysPullImages",
                                         "vaults: stored unencrypted")), told)
    first.write(paths[0], settings)
    first.write(paths[1], manifest)


def main():
    machines.enter()
    with Cluster(sys.argv[1]) as cluster:
        create(cluster)
        expect_hardened(cluster, ["before"])
        hosts.install_server_user(cluster.folder)
        cluster.first.run("chmod 600 /etc/hardening/*; reckon service confine; reckon takeover; "
                          "pgrep -u reckon-server reckon")
        expect_hardened(cluster, ["before", "between"])
        later_settings_are_reported(cluster.first)
        cluster.first.run("reckon handback")
        expect_hardened(cluster, ["before", "between", "after"])
        expect("k8s:enc:secretbox:v1:a:" in cluster.first.run(
            ETCDCTL + "get /registry/example.com/vaults/between | tr -cd '[:print:]'"), "secretbox")
        cluster.expect_no_sanitizer_reports()
        announce("done")


if __name__ == "__main__":
    main()
