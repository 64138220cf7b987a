#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The cluster-wide settings, --tls-san, --manifests, the DNS ConfigMap, and CoreDNS from
conda-forge in place of the built-in DNS.

    settings_test.py RECKON

Exits 77 (ctest: skipped) if a prerequisite is missing.
"""

import os
import subprocess
import sys
import tempfile

from tests.e2e import machine, services_test
from tests.e2e.network import routed_machine
from tests.programs import conda

DOMAIN = "example.test"
FLAGS = ["--cluster-cidr", "10.50.0.0/24", "--node-cidr-mask-size-ipv4", "25",
         "--cluster-domain", DOMAIN, "--service-node-port-range", "20000-20009",
         "--disable", "local-storage", "--tls-san", "api.example.org", "--tls-san", "192.0.2.9"]

# Each object needs the one after it.
MANIFEST = """\ufeffapiVersion: example.org/v1
kind: Note
metadata: {name: first, namespace: shop}
text: %s
---
apiVersion: v1
kind: List
items:
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: notes.example.org}
  spec:
    group: example.org
    scope: Namespaced
    names: {plural: notes, kind: Note}
    versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, properties: {text: {type: string}}}}
- {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
""".replace("\n", "\r\n")

COREFILE = """.:53 {
    kubernetes %s {
        kubeconfig %s
    }
    hosts {
        192.0.2.99 coredns.example
        fallthrough
    }
}
"""


def resolves(here, name, address):
    return address + "\n" in here.k("exec", "client", "--", "/bin/busybox", "nslookup", "-type=a",
                                    name + ".", code=None, tells=False)


def expect_event(here, reason, text):
    here.until(lambda: any(one["reason"] == reason and text in one["message"]
                           for one in here.get("events", "-A")), "there is an event " + reason)


def node_port_service(name, port):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"type": "NodePort", "selector": {"app": "web"},
                     "ports": [{"port": 80, "nodePort": port}]}}


def pods_use_the_settings(here, pods):
    assert sorted(node["spec"]["podCIDR"] for node in here.get("nodes")) == [
        "10.50.0.0/25", "10.50.0.128/25"]
    assert here.get("storageclasses") == []
    assert here.quietly("object", "list", "reckon.dev/nodetokens", "--json") == ""  # Used twice.
    here.k("exec", "client", "--", "/bin/busybox", "cat", "/etc/resolv.conf",
           expect="search default.svc.%s svc.%s %s\n" % (DOMAIN, DOMAIN, DOMAIN))
    here.k("expose", "pod", "web", "--port=80", "--type=NodePort")
    service = here.get("service", "web")["spec"]
    assert 20000 <= service["ports"][0]["nodePort"] <= 20009
    here.until(lambda: resolves(here, "web.default.svc." + DOMAIN, service["clusterIP"]),
               "the Service has its name")
    assert "10.50.0.0/24" in here.on(1, "nft list chain ip reckon leaving")
    client = services_test.pod_space(here, pods["client"])
    for url, space in ((pods["web"]["status"]["podIP"], client),
                       ("%s:%d" % (routed_machine.address_of(2), service["ports"][0]["nodePort"]),
                        [])):
        here.until(lambda url=url, space=space: services_test.ask_pages(
            "http://%s/" % url, space).returncode == 0, url + " answers")
    here.k("create", "service", "nodeport", "usual", "--tcp=80", "--node-port=30080", code=1,
           expect="valid ports is 20000-20009")
    for name, code in (("api.example.org", 0), ("192.0.2.9", 0), ("other.example.org", 1),
                       ("kubernetes.default.svc." + DOMAIN, 0)):
        here.k("--tls-server-name", name, "get", "--raw", "/version", code=code, tells=False)


def manifests_are_applied(here, folder):
    def text():
        return here.k("get", "note", "first", "-n", "shop", "-o", "jsonpath={.text}", code=None,
                      tells=False)

    here.until(lambda: text() == "one", "the manifest is applied")
    assert not [one for one in here.get("events", "-A") if one["reason"] == "ApplyManifestFailed"]
    here.write(folder + "/broken.yml", "apiVersion: v1\nkind: Nothing\nmetadata: {name: x}\n")
    here.write(folder + "/shop/notes.yaml", MANIFEST % "two")
    here.until(lambda: text() == "two", "the change is applied")
    expect_event(here, "ApplyManifestFailed", "broken.yml: Nothing x: the cluster does not serve")


def dnsmasq(port, address):
    return subprocess.Popen(["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv",
                             "--port=%d" % port, "--address=/#/" + address],
                            stderr=subprocess.DEVNULL)


def dns_follows_its_config_map(here):
    def configure(**data):
        here.apply({"apiVersion": "v1", "kind": "ConfigMap", "data": data,
                    "metadata": {"name": "kube-dns", "namespace": "kube-system"}})

    def all_resolve():
        return all(resolves(here, name, address) for name, address in (
            ("db.corp.example", "192.0.2.1"), ("www.example.org", "192.0.2.2"),
            ("printer.corp.example", "192.0.2.3")))

    with dnsmasq(5301, "192.0.2.1") as stub, dnsmasq(5302, "192.0.2.2") as upstream:
        try:
            configure(stubDomains='{"corp.example": ["%s:5301"]}' % routed_machine.ROUTER,
                      upstreamNameservers='["%s:5302"]' % routed_machine.ROUTER,
                      hosts="192.0.2.3 printer.corp.example # Second floor.\n")
            here.until(all_resolve, "the configuration is in effect")
            configure(hosts="printer 192.0.2.3")
            expect_event(here, "InvalidDNSConfig", 'hosts: "printer" is not an IP address')
            here.restart_agents()
            here.until(all_resolve, "the last valid configuration stays")
        finally:
            stub.kill()
            upstream.kill()


def contradictions_are_refused(here):
    here.stop_server()
    for flag, value in (("--cluster-domain", "cluster.local"), ("--cluster-cidr", "10.60.0.0/16"),
                        ("--cluster-cidr", "10.0.0.0/9"), ("--node-cidr-mask-size-ipv4", "26"),
                        ("--disable", "traefik"), ("--tls-san", "a b"), ("--manifests", "/none"),
                        ("--load-balancer-ports", "http")):
        done = subprocess.run(here.server_command(flag, value), capture_output=True, text=True,
                              check=False, timeout=machine.TIMEOUT_S)
        assert done.returncode == 1 and flag + ": " in done.stderr, done
    here.start_server()


def settings_change_under_running_pods(here):
    here.apply({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "third"}})
    expect_event(here, "CIDRNotAvailable", "third")
    here.start_server("--cluster-cidr", "10.50.0.0/16", "--service-node-port-range", "30000-32767",
                      "--disable", "dns,servicelb", "--load-balancer-ports", "80,443/TCP")
    here.until(lambda: here.get("clusterconfig", "cluster")["spec"].get("loadBalancerPorts") ==
               "80,443/TCP", "the load balancer's ports are stored")
    here.until(lambda: here.get("node", "third")["spec"].get("podCIDR") == "10.50.1.0/25",
               "the third node has a range")
    here.k("delete", "node", "third")
    for number in (1, 2):
        here.until(lambda number=number: "10.50.0.0/16" in here.on(
            number, "nft list chain ip reckon leaving", check=False), "the node knows the range")
    here.k("label", "service", "web", "keeps=its-port")
    here.apply(node_port_service("usual", 30080))
    here.k("get", "clusterconfigs", expect="10.50.0.0/16.*%s.*dns,servicelb" % DOMAIN)


def await_built_in_dns(here):
    here.until(lambda: not resolves(here, "coredns.example", "192.0.2.99") and
               resolves(here, "kubernetes.default.svc." + DOMAIN, "10.96.0.1"),
               "the built-in DNS is back")


def built_in_parts_yield_and_return(here):
    """Change and delete what the manifests of CoreDNS and metrics-server share with reckon."""
    role = "system:aggregated-metrics-reader"
    here.k("-n", "kube-system", "set", "selector", "service/kube-dns", "k8s-app=kube-dns")
    here.until(lambda: resolves(here, "coredns.example", "192.0.2.99"), "CoreDNS answers again")
    for words in ("service", "kube-dns", "-n", "kube-system"), ("clusterrole", role):
        here.k("delete", *words)
        here.until(lambda words=words: here.k("get", *words, "--ignore-not-found", tells=False),
                   words[1] + " is created again")
    await_built_in_dns(here)
    address = here.get("nodes")[0]["status"]["addresses"][0]["address"]
    here.k("exec", "client", "--", "/bin/busybox", "wget", "-qO-",
           "http://%s:10256/healthz" % address, expect='"healthy":true')


def coredns_takes_over(here, pods, program):
    """CoreDNS runs in the network namespace of a pod, which becomes the endpoint of kube-dns."""
    here.write(here.folder + "/Corefile", COREFILE % (DOMAIN, here.config))
    with subprocess.Popen([*services_test.pod_space(here, pods["web"]), program, "-conf",
                           here.folder + "/Corefile"]) as coredns:
        try:
            here.apply({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
                        "metadata": {"name": "coredns", "namespace": "kube-system",
                                     "labels": {"kubernetes.io/service-name": "kube-dns"}},
                        "addressType": "IPv4",
                        "endpoints": [{"addresses": [pods["web"]["status"]["podIP"]]}],
                        "ports": [{"name": "dns", "protocol": "UDP", "port": 53}]})
            here.until(lambda: resolves(here, "coredns.example", "192.0.2.99") and
                       resolves(here, "kubernetes.default.svc." + DOMAIN, "10.96.0.1"),
                       "CoreDNS answers")
            here.start_server("--disable", "none")
            await_built_in_dns(here)
            built_in_parts_yield_and_return(here)
        finally:
            coredns.kill()


def main():
    coredns = str(conda.install("coredns") / "bin/coredns")
    machine.enter()
    if not machine.kubectls():
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-settings-") as folder:
        here = routed_machine.RoutedMachine(sys.argv[1], folder, nodes=2, ranges="10.96.0.0/12")
        os.makedirs(folder + "/manifests/shop")
        here.write(folder + "/manifests/shop/notes.yaml", MANIFEST % "one")
        here.server_flags = [*FLAGS, "--manifests", folder + "/manifests"]
        with here:
            here.expect_nodes()
            here.start_pod("web", 1)
            here.start_pod("client", 2, {"app": "client"})
            pods = here.await_pods()
            pods_use_the_settings(here, pods)
            manifests_are_applied(here, folder + "/manifests")
            dns_follows_its_config_map(here)
            contradictions_are_refused(here)
            settings_change_under_running_pods(here)
            coredns_takes_over(here, pods, coredns)
            here.expect_no_warning("NetworkPolicies will lapse")
            for name, pod in here.await_pods().items():
                assert (pod["status"]["containerStatuses"][0]["containerID"] ==
                        pods[name]["status"]["containerStatuses"][0]["containerID"])
    return 0


if __name__ == "__main__":
    sys.exit(main())
