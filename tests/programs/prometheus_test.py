#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Prometheus, set up as in the manual, scrapes a healthy cluster with nodes and raises no alert."""

import base64
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

import yaml

from tests import ROOT
from tests.e2e import machine
from tests.programs import conda, harness, prometheus
from tests.programs.harness import expect, wait_for

MANUAL = (ROOT / "docs/operations/monitoring.md").read_text().partition("## Set up Prometheus")[2]
KUBE_PROMETHEUS = harness.SHARED / "manifests" / "kube-prometheus.yaml"
NODE_PATHS = ("/metrics", "/metrics/cadvisor", "/metrics/probes", "/metrics/slis")


def block(language):
    return re.search(r"(?s)```%s\n(.*?)```" % language, MANUAL)[1]


def create(here, value, *flags, prefix=()):
    return json.loads(subprocess.check_output(
        [*prefix, *here.command(["create", "--validate=false", "-o=json", "-f-", *flags])],
        input=json.dumps(value).encode()))


def manual_jobs(here, folder):
    """Prometheus runs outside a pod, so it is told what a pod would find by itself."""
    subprocess.run(["sh", "-ec", 'kubectl() { %s "$@"; }\n%s' % (
        shlex.join(here.command([])), block("sh"))], check=True)
    (folder / "token").write_text(
        here.k("-n", "monitoring", "create", "token", "prometheus", tells=False))
    (folder / "ca.crt").write_text(pathlib.Path(here.server(1), "pki/ca.crt").read_text())
    api, state, node = yaml.safe_load(block("yaml").replace(
        "/var/run/secrets/kubernetes.io/serviceaccount", str(folder)))["scrape_configs"]
    api["static_configs"] = state["static_configs"] = [{"targets": [here.api(1)]}]
    node["kubernetes_sd_configs"][0].update(
        api_server="https://" + here.api(1), authorization=api["authorization"],
        tls_config=api["tls_config"])
    return api, state, node


def variant(job, name, path):
    """The job with the path and the labels of one of kube-prometheus' ServiceMonitors."""
    return {**job, "job_name": name + path, "metrics_path": path, "relabel_configs": [
        {"target_label": "job", "replacement": name},
        {"target_label": "metrics_path", "replacement": path},
        {"target_label": "node", "source_labels": ["__meta_kubernetes_node_name"]}]}


def public_rules(folder):
    """kube-prometheus' rules for Kubernetes. One group keeps them in order."""
    if not KUBE_PROMETHEUS.exists():
        print("not tested: there is no %s" % KUBE_PROMETHEUS)
        return []
    (text,) = [one for one in KUBE_PROMETHEUS.read_text().split("\n---\n")
               if "name: kubernetes-monitoring-rules" in one]
    rules = [rule for group in yaml.load(text, yaml.CSafeLoader)["spec"]["groups"]
             for rule in group["rules"]]
    rules.sort(key=lambda rule: "alert" in rule)
    # A loaded test machine misses the latency objective.
    rules = [rule for rule in rules if rule.get("alert") != "KubeAPIErrorBudgetBurn"]
    rules.append({"record": "evaluated", "expr": "time()"})
    (folder / "public.json").write_text(json.dumps({"groups": [{"name": "all", "rules": rules}]}))
    return [folder / "public.json"]


def all_targets_are_up_and_nothing_alerts(here, folder):
    api, state, node = manual_jobs(here, folder)
    jobs = [state, *(variant(api, name, path) for path in ("/metrics", "/metrics/slis")
                     for name in ("apiserver", "kube-scheduler", "kube-controller-manager"))]
    node_jobs = [variant(node, "kubelet", path) for path in NODE_PATHS]
    node_jobs.append(variant({**node, "tls_config": api["tls_config"]}, "by-ip", "/metrics/slis"))
    create(here, {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": {
        "terminationGracePeriodSeconds": 0, "containers": [{
            "name": "web", "image": machine.image()[0] + ":1",
            "startupProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 1,
                             "failureThreshold": 999},
            "livenessProbe": {"tcpSocket": {"port": 81}, "periodSeconds": 1,
                              "failureThreshold": 9999}}]}})
    for path in "/readyz", "/api/v1/nodes/node1/proxy/healthz":
        here.k("get", "--raw", path)
    rules = public_rules(folder)
    with prometheus.running(folder, jobs + node_jobs, rules, "5s") as query:
        for text in ("sum(up) == %d" % (len(jobs) + here.nodes * len(node_jobs)),
                     'kubernetes_healthcheck{job="apiserver",type="readyz",name="log"} == 1',
                     'kubernetes_healthchecks_total{node="node1",status="success"} == 1',
                     'prober_probe_total{pod="web",probe_type="Startup",result="successful"}',
                     'prober_probe_total{pod="web",probe_type="Liveness",result="failed"}',
                     'container_cpu_usage_seconds_total{pod="web"}'):
            wait_for(text, lambda text=text: query(text))
        if os.major(folder.stat().st_dev) != 0:  # It is on a block device.
            wait_for("a disk", lambda: query('container_fs_writes_total{device=~"/dev/.+"}'))
        now = query("time()")[1]
        wait_for("the rules have run", lambda: not rules or query("evaluated > " + now))

        def is_quiet():
            alerts = {one["metric"]["alertname"] for one in query("ALERTS")} - {"ReckonDiskSlow"}
            print("pending or firing:", alerts)
            return not alerts

        wait_for("no alert is pending or firing", is_quiet)


def renewed_addresses(here, folder, node, prefix=()):
    """The addresses in a certificate that `node` requests for the server's address."""
    request = subprocess.check_output([
        "openssl", "req", "-new", "-newkey", "ed25519", "-nodes", "-keyout", folder / "node.key",
        "-subj", "/O=system:nodes/CN=system:node:" + node,
        "-addext", "subjectAltName=IP:" + here.gateway()])
    issued = create(here, {
        "apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest",
        "metadata": {"generateName": "node-"}, "spec": {
            "request": base64.b64encode(request).decode(), "usages": ["client auth"],
            "signerName": "kubernetes.io/kube-apiserver-client-kubelet"},
    }, "--as=system:node:" + node, "--as-group=system:nodes", prefix=prefix)
    names = subprocess.check_output(["openssl", "x509", "-noout", "-ext", "subjectAltName"],
                                    input=base64.b64decode(issued["status"]["certificate"]))
    return re.findall(r"IP Address:([\d.]+)", names.decode())


def a_node_gets_no_address_but_its_own(here, folder):
    own = here.get("node", "node1")["status"]["addresses"][0]["address"]
    on_node = ("nsenter", "--net", "--target", str(here.agent(1)))
    expect(renewed_addresses(here, folder, "node1", on_node) == [own], "its own address")
    create(here, {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "other"}, "status": {
        "addresses": [{"type": "InternalIP", "address": one} for one in (own, here.gateway())]}})
    expect(not renewed_addresses(here, folder, "other"), "not the server's address")
    expect(not renewed_addresses(here, folder, "other", on_node), "not another node's address")


def main():
    # Debian's build lacks Kubernetes service discovery.
    os.environ["PATH"] = "%s/bin:%s" % (conda.install("prometheus"), os.environ["PATH"])
    machine.enter()
    with tempfile.TemporaryDirectory() as folder, \
            machine.Machine(sys.argv[1], folder, 1, 2, int(machine.image()[1])) as here:
        here.kubectl = machine.kubectls()[-1]
        all_targets_are_up_and_nothing_alerts(here, pathlib.Path(folder))
        a_node_gets_no_address_but_its_own(here, pathlib.Path(folder))


if __name__ == "__main__":
    main()
