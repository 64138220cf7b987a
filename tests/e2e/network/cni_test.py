#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""--pod-network cni with the CNI project's plugins: first with reckon's Service proxy, then with
Kubernetes' kube-proxy from conda-forge.

    cni_test.py RECKON

Exits 77 (ctest: skipped) if a prerequisite is missing.
"""

import glob
import json
import os
import pathlib
import subprocess
import sys
import tempfile

from tests.e2e import machine, services_test
from tests.e2e.network import routed_machine
from tests.programs import conda

NODES = (1, 2)
RANGE = "10.96.0.0/12"
# A chained plugin that records the namespace. For the pod "slow" it waits until a FIFO is opened.
SLOW_PLUGIN = """#!%s
import json, os, sys
folder = os.path.dirname(sys.argv[0])
if os.environ["CNI_COMMAND"] == "ADD":
    if "K8S_POD_NAME=slow;" in os.environ["CNI_ARGS"]:
        os.symlink(os.environ["CNI_NETNS"], folder + "/netns")
        open(folder + "/gate").close()
    print(json.dumps(json.load(sys.stdin)["prevResult"]))
""" % sys.executable


def expect_not_ready(here, text):
    here.until(lambda: any(one["type"] == "Ready" and text in one["message"]
                           for one in here.get("node", "node1")["status"].get("conditions", [])),
               "node1 is not ready because of: " + text)


def configure(here, number, plugin):
    """Write a CNI configuration for the node's pod CIDR and add routes, as an installer would."""
    cidr = here.get("node", "node%d" % number)["spec"]["podCIDR"]
    os.makedirs("%s/net%d" % (here.folder, number), exist_ok=True)
    here.write("%s/net%d/10-test.conflist" % (here.folder, number), json.dumps({
        "cniVersion": "1.0.0", "name": "test", "plugins": [
            {"type": plugin, "bridge": "cni0", "isDefaultGateway": True, "hairpinMode": True,
             "ipam": {"type": "host-local", "subnet": cidr,
                      "dataDir": "%s/ipam%d" % (here.folder, number)}},
            {"type": "portmap", "capabilities": {"portMappings": True}}, {"type": "slow"}]}))
    routed_machine.run("ip route replace %s via %s" % (cidr, routed_machine.address_of(number)))


def becomes_ready_with_a_configuration(here):
    expect_not_ready(here, "no CNI configuration")
    here.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "installer"},
                "spec": {"nodeName": "node1", "hostNetwork": True,
                         "terminationGracePeriodSeconds": 1,
                         "containers": [{"name": "web", "image": routed_machine.IMAGE}]}})
    here.until(lambda: here.get("pod", "installer")["status"]["phase"] == "Running",
               "a pod in the host's network runs")
    here.k("delete", "pod", "installer")
    configure(here, 1, "absent")
    expect_not_ready(here, '"absent" is not in')
    for number in NODES:
        configure(here, number, "bridge")
    here.expect_nodes()


def a_slow_plugin_delays_no_other_pod(here):
    here.start_pod("slow", 1, {"app": "slow"})
    here.until(lambda: os.path.islink(here.folder + "/netns"), "the plugin is called")
    if not os.readlink(here.folder + "/netns").startswith("/var/run/netns/"):
        raise SystemExit("CNI_NETNS is " + os.readlink(here.folder + "/netns"))
    here.start_pod("web1", 1, ports=[{"containerPort": 80, "hostPort": 8080}])
    here.k("wait", "--for=condition=Ready", "pod/web1", "--timeout=100s")
    here.k("delete", "pod", "slow", "--wait=false")
    with open(here.folder + "/gate", "w", encoding="utf-8"):
        here.k("wait", "--for=delete", "pod/slow", "--timeout=%ds" % machine.TIMEOUT_S)


def expect_traffic(here, pods):
    address = here.get("service", "web")["spec"]["clusterIP"]
    for pod in pods.values():
        for to in (address, *[other["status"]["podIP"] for other in pods.values()]):
            here.until(lambda pod=pod, to=to: services_test.ask_pages(
                services_test.url_of(to), services_test.pod_space(here, pod)).returncode == 0,
                "%s reaches %s" % (pod["metadata"]["name"], to))
        services_test.expect_api(here, pod)
        here.k("exec", pod["metadata"]["name"], "--", "/bin/busybox", "nslookup",
               "web.default.svc.cluster.local", expect=address, tells=False)
    for port in (8080, 30701):
        services_test.expect_pages(services_test.url_of(routed_machine.address_of(1), port))


def works_with_kube_proxy(here, flags, pods, program):
    here.k("apply", "-f", os.path.join(machine.TOP, "docs/examples/kube-dns-endpoints.yaml"))
    here.restart_agents(*flags, "--disable-kube-proxy", "--disable-network-policy")
    here.until(lambda: not any(services_test.found(here, number) for number in NODES),
               "reckon's rules for Services are gone")
    with open(os.path.join(here.data, "kube-proxy.trace"), "ab") as trace:
        proxies = [subprocess.Popen(
            ["nsenter", "--net", "--target", str(here.agent(number)), program,
             "--kubeconfig", here.config, "--hostname-override", "node%d" % number,
             "--proxy-mode", "nftables", "--cluster-cidr", "10.244.0.0/16",
             "--conntrack-max-per-core", "0", "--oom-score-adj", "0"], stderr=trace)
            for number in NODES]
    try:
        here.until(lambda: all("default/web/tcp" in here.on(number, "nft list ruleset")
                               for number in NODES), "kube-proxy has written its rules")
        expect_traffic(here, pods)
    finally:
        for proxy in proxies:
            proxy.kill()
            proxy.wait()


def main():
    if not os.path.exists("/usr/lib/cni/bridge") or not machine.kubectls():
        print("this needs containernetworking-plugins and kubectl")
        return 77
    kube_proxy = str(conda.install("kube-proxy") / "bin/kube-proxy")
    machine.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-cni-") as folder:
        flags = ["--pod-network", "cni", "--cni-conf-dir", folder + "/net{}",
                 "--cni-bin-dir", "/usr/lib/cni:" + folder]
        pathlib.Path(folder, "slow").write_text(SLOW_PLUGIN, encoding="utf-8")
        os.chmod(folder + "/slow", 0o700)
        os.mkfifo(folder + "/gate")
        with routed_machine.RoutedMachine(sys.argv[1], folder, len(NODES), flags, RANGE) as here:
            becomes_ready_with_a_configuration(here)
            a_slow_plugin_delays_no_other_pod(here)
            here.start_pod("web2", 2)
            here.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
                        "spec": {"type": "NodePort", "selector": {"app": "web"},
                                 "ports": [{"port": 80, "nodePort": 30701}]}})
            pods = here.await_pods()
            expect_traffic(here, pods)
            works_with_kube_proxy(here, flags, pods, kube_proxy)
            if len(glob.glob(folder + "/ipam*/test/10.244.*")) != len(pods):
                raise SystemExit("the plugin has not leased one address for each pod")
            here.k("delete", "pods", "--all")
            here.until(lambda: not glob.glob(folder + "/ipam*/test/10.244.*") and
                       "dport 8080" not in here.on(1, "nft list ruleset 2>/dev/null"),
                       "the plugins have removed the pods")
    return 0


if __name__ == "__main__":
    sys.exit(main())
