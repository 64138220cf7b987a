#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Runs production-setup.md and the sections that it links to, on three servers and two nodes. The
site must be reachable from outside, backed up and monitored, also while a node is maintained.

    production_setup_test.py RECKON

The package is not installed with apt, and a restart of the agent without its pods stands in for a
reboot.
"""

import json
import re
import shutil
import sys
import urllib.parse

from tests.docs import blocks, sample_site, setup_test
from tests.docs.sample_site import DOCS, replace
from tests.support.polling import wait_for

PAGE = DOCS / "operations/production-setup.md"
CREATE, INSTALL_INGRESS, PUBLISH, CHECK = blocks.commands(PAGE)
FETCH, DOCTOR, LIST_ALERTS = CHECK.splitlines()
HOST = "www.example.org"
LINKS = ["before-you-install", "install-the-package", "set-it-up", "client-addresses", "haproxy",
         "ingress", "set-up-prometheus", "set-up-a-namespace", "back-up-a-claim", "maintain-a-node"]


def commands(page, heading, language="sh"):
    return blocks.commands(DOCS / "operations" / page, heading, (language,))


def create_cluster(site):
    for server in site.servers:
        shutil.copy(site.s3.credentials, server.path("/etc/reckon/s3-credentials"))
        server.run("chmod 600 /etc/reckon/s3-credentials; "
                   "echo 'journal-size: 16' >>/etc/reckon/server.yaml")
    *for_servers, for_nodes = re.findall(r"reckon join .*", site.admin.run(
        replace(CREATE, "s3.example.org", site.s3.endpoint)))
    for server, join in zip(site.servers[1:], for_servers, strict=True):
        server.run(join)
    for node in site.nodes:
        node.run(for_nodes)
    site.enter_context(setup_test.load_balancer(site.network, site.admin))
    setup_test.await_nodes(site.admin, len(site.nodes))


def set_up_prometheus(site):
    site.admin.path("/root/prometheus.yml").write_text(
        *commands("monitoring.md", "Set up Prometheus", "yaml"))
    site.admin.run("".join(commands("monitoring.md", "Set up Prometheus")))


def publish(site):
    site.admin.run("".join(commands("production-checklist.md", "Set up a namespace")))
    site.deploy()
    site.admin.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "
                   "-subj /CN=web -addext subjectAltName=DNS:%s -keyout tls.key -out tls.crt"
                   % HOST)
    site.admin.environment["CURL_CA_BUNDLE"] = "/root/tls.crt"
    site.admin.run(PUBLISH)


def expect_reachable(site, node):
    site.admin.path("/etc/hosts").write_text("%s %s\n" % (node.address, HOST))
    site.admin.wait(FETCH + " | grep -x v1")


def query(site, expression):
    """The values of a Prometheus query, or None if there is no answer."""
    done = site.admin.attempt(replace(LIST_ALERTS, "alerts",
                                      "query?query=" + urllib.parse.quote(expression, safe="")))
    return None if done.returncode != 0 else [
        float(one["value"][1]) for one in json.loads(done.stdout)["data"]["result"]]


def expect_monitored(site):
    for expression, value in (
            ("sum(up)", 6), ("sum(reckon_log_has_leader)", 3), ("sum(reckon_backup_enabled)", 3),
            ('count(kube_cronjob_status_last_successful_time{cronjob="volume-backup"})', 1),
            ('count(kube_cronjob_created{cronjob="volume-backup"})', 1)):
        wait_for("%s is %d" % (expression, value),
                 lambda expression=expression, value=value: query(site, expression) == [value])
    assert "ReckonVolumeBackupBehind" in site.admin.run(replace(LIST_ALERTS, "alerts", "rules"))
    alerts = json.loads(site.admin.run(LIST_ALERTS))["data"]["alerts"]
    assert not [alert for alert in alerts if alert["state"] == "firing"], alerts


def only_prometheus_and_traefik_get_in(site):
    fetch = "timeout %d wget -qO- http://web.demo"
    assert site.admin.run("kubectl -n monitoring exec deployment/prometheus -- "
                          + fetch % 60) == "v1\n"
    site.admin.run("kubectl run stranger --image httpd:1; "
                   "kubectl wait pod/stranger --for condition=Ready --timeout 3m; "
                   "kubectl exec stranger -- nslookup web.demo.svc.cluster.local")
    setup_test.expect_refusal(site.admin, "kubectl exec stranger -- sh -c '%s; exit $?'"
                              % (fetch % 2), 143, "")
    site.admin.run("kubectl delete pod stranger --wait=false")


def expect_backed_up(site):
    assert site.tags()
    site.admin.wait(replace(*commands("continuous-backup.md", "Check the backup"),
                            "s3.example.org", site.s3.endpoint))


def maintain(site, node):
    other, = set(site.nodes) - {node}
    before, after = (replace(block, "node1", node.name)
                     for block in commands("high-availability.md", "Maintain a node"))
    site.admin.wait("! kubectl get pod stranger")
    site.admin.run(before)
    node.run("systemctl stop reckon-agent; reckon agent --config /etc/reckon/agent.yaml --down")
    expect_reachable(site, other)
    wait_for("the servers are scraped", lambda: query(site, "sum(reckon_log_has_leader)") == [3])
    node.run("systemctl start reckon-agent")
    site.admin.run(after)
    site.await_database()
    expect_reachable(site, node)


def main():
    assert re.findall(r"\.md#([-\w]+)", PAGE.read_text()) == LINKS, "this test follows each link"
    sample_site.enter("prometheus", "traefik")
    with sample_site.Site() as site:
        site.start(sys.argv[1], server_count=3)
        create_cluster(site)
        site.import_images("prometheus", "traefik")
        site.admin.run(INSTALL_INGRESS)
        set_up_prometheus(site)
        publish(site)
        site.set_up_volume_backup()

        for node in site.nodes:
            expect_reachable(site, node)
        site.admin.run(DOCTOR)
        expect_monitored(site)
        only_prometheus_and_traefik_get_in(site)
        expect_backed_up(site)

        site.kubectl("exec db-0 -- psql -c 'create table kept ()'")
        maintain(site, site.database_node())
        site.kubectl("exec db-0 -- psql -c 'table kept'")


if __name__ == "__main__":
    main()
