#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Incidents reach each member of a real Alertmanager cluster, also across a failover."""

import http.server
import json
import queue
import re
import shutil
import sys
import threading
import urllib.request

from tests.programs import harness
from tests.programs.harness import TIMEOUT_S, expect
from tests.support.polling import wait_for

PODS = "/api/v1/namespaces/default/pods"


class Receiver(http.server.BaseHTTPRequestHandler):
    notifications = {"/alertmanager": queue.Queue(), "/reckon": queue.Queue()}

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.notifications[self.path].put(json.loads(body))
        self.send_response(200)
        self.end_headers()


def notification(sender, status):
    while (found := Receiver.notifications[sender].get(timeout=TIMEOUT_S))["status"] != status:
        pass
    return found


def server_with(cluster, sample):
    return wait_for(sample, lambda: next((number for number in cluster.group.processes if re.search(
        "(?m)^%s$" % sample, cluster.group.ask(number, "GET", "/metrics")[1])), None), retry_on=())


def break_deployment(cluster, name):
    """There are no nodes, so the test reports the pod's status."""
    deployment = harness.deployment(name, 1, {"app": name})
    deployment["spec"]["template"]["spec"]["schedulerName"] = "none"
    cluster.apply(deployment)
    (pod,) = wait_for("a pod", lambda: cluster.get(PODS + "?labelSelector=app%3D" + name)["items"],
                      retry_on=())
    pod["status"]["containerStatuses"] = [{
        "name": "app", "image": "app.example/app:1",
        "state": {"waiting": {"reason": "ImagePullBackOff", "message": "not found"}}}]
    expect(cluster.ask("PUT", "%s/%s/status" % (PODS, pod["metadata"]["name"]), pod)[0] == 200, pod)


def restart(cluster, *flags):
    cluster.group.processes[1].terminate()
    expect(cluster.group.processes[1].wait() == 0, "the server stops cleanly")
    cluster.group.start(1, "--incident-interval=1", *flags)


def alerts_fire_and_resolve(cluster, addresses, receiver):
    gossip = ["127.0.0.1:%d" % harness.free_port() for _ in addresses]

    def start_member(index):
        cluster.spawn("prometheus-alertmanager", "--config.file=alertmanager.yml",
                      "--storage.path=am%d" % index, "--web.listen-address=" + addresses[index],
                      "--cluster.listen-address=" + gossip[index], "--cluster.peer=" + gossip[1],
                      "--cluster.settle-timeout=0s", "--cluster.peer-timeout=1s")

    def expiry(index=1):
        url = "http://%s/api/v2/alerts" % addresses[index]
        with urllib.request.urlopen(url, timeout=60) as response:
            (alert,) = json.load(response)
        return alert["endsAt"]

    server_with(cluster, "reckon_incident_webhook_failing 1")
    break_deployment(cluster, "web")
    server_with(cluster, "reckon_incidents_total 1")
    (cluster.folder / "alertmanager.yml").write_text(json.dumps({
        "route": {"receiver": "team", "group_wait": "0s", "group_interval": "1s"},
        "receivers": [{"name": "team", "webhook_configs": [{"url": receiver + "/alertmanager"}]}]}))
    start_member(1)  # The first one is still down.
    fired = notification("/alertmanager", "firing")
    print(json.dumps(fired, indent=1))
    expect(fired["commonLabels"] == {
        "alertname": "ReckonIncident", "namespace": "default", "workload": "deployment/web",
        "severity": "warning", "cluster": "prod"}, fired)
    expect("created by admin" in fired["commonAnnotations"]["cause"], fired)
    server_with(cluster, "reckon_incident_webhook_failing 1")
    start_member(0)
    server_with(cluster, r"reckon_incidents_ongoing 1\n[\s\S]*_webhook_failing 0")
    expect(expiry(0), "the other member has the alert too")

    cluster.group.kill(server_with(cluster, "reckon_incidents_ongoing 1"))
    before = expiry()
    leader = server_with(cluster, "reckon_incidents_ongoing 1")
    wait_for("the new leader renews the same alert", lambda: expiry() > before, retry_on=())
    cluster.group.kubectl(leader, "delete", "deployment", "web")
    notification("/alertmanager", "resolved")
    server_with(cluster, "reckon_incidents_ongoing 0")
    return fired


def a_receiver_gets_what_alertmanager_would_send(cluster, receiver, model):
    restart(cluster)
    server_with(cluster, "reckon_incidents_ongoing 0")
    break_deployment(cluster, "db")
    server_with(cluster, "reckon_incidents_ongoing 1")
    restart(cluster, "--incident-webhook", receiver + "/reckon",
            "--incident-webhook-format=receiver")
    fired = notification("/reckon", "firing")
    expect(set(fired) == set(model) and set(fired["alerts"][0]) == set(model["alerts"][0]), fired)
    cluster.kubectl("delete", "deployment", "db")
    notification("/reckon", "resolved")


def main():
    harness.enter()
    if not shutil.which("prometheus-alertmanager"):
        print("not tested: tools/install test installs Alertmanager")
        sys.exit(77)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    receiver = "http://127.0.0.1:%d" % server.server_port
    addresses = ["127.0.0.1:%d" % harness.free_port() for _ in range(2)]
    cluster = harness.Cluster(servers=3)
    cluster.group.flags = (*("--incident-webhook=http://%s/api/v2/alerts" % one
                             for one in addresses),
                           "--incident-labels=cluster=prod", "--incident-interval=1",
                           "--election-ms=2000")
    with cluster:
        model = alerts_fire_and_resolve(cluster, addresses, receiver)
    with harness.Cluster() as cluster:
        a_receiver_gets_what_alertmanager_would_send(cluster, receiver, model)


if __name__ == "__main__":
    main()
