#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""While a webhook hangs for clients and for a controller, all other writes complete."""

import concurrent.futures
import queue
import threading

from tests.programs import harness, webhooks
from tests.programs.harness import TIMEOUT_S, expect, wait_for

CONFIGMAPS = "/api/v1/namespaces/default/configmaps"
PODS = "/api/v1/namespaces/default/pods?labelSelector=webhook%3D"
HANGING, HEALTHY = {"webhook": "hanging"}, {"webhook": "healthy"}
CLIENTS = 24  # More than a server has threads.


def config_map(name, labels=None):
    return harness.resource("v1", "ConfigMap", name, labels)


def main():
    harness.enter()
    with harness.Cluster() as cluster, concurrent.futures.ThreadPoolExecutor(CLIENTS) as clients:
        held, answered, released = queue.Queue(), queue.Queue(), threading.Event()

        def hang(request):
            held.put(request["kind"]["kind"])
            released.wait(TIMEOUT_S)

        hanging = webhooks.Callback(cluster.folder, hang)
        healthy = webhooks.Callback(cluster.folder, answered.put)
        cluster.apply(hanging.configuration("hanging", ["configmaps", "pods"], HANGING),
                      healthy.configuration("healthy", ["configmaps", "pods"], HEALTHY))
        wait_for("the webhooks are in effect", lambda: cluster.create(
            CONFIGMAPS + "?dryRun=All", config_map("probe", HEALTHY)) and not answered.empty())

        cluster.apply(harness.deployment("stuck", 1, HANGING))
        expect(held.get(timeout=TIMEOUT_S) == "Pod", "the controller's create hangs")
        waiting = [clients.submit(cluster.create, CONFIGMAPS, config_map("stuck-%d" % n, HANGING))
                   for n in range(CLIENTS)]
        for _ in waiting:
            expect(held.get(timeout=TIMEOUT_S) == "ConfigMap", "the clients' creates hang")

        for number in range(10):
            cluster.create(CONFIGMAPS, config_map("plain-%d" % number))
            cluster.create(CONFIGMAPS, config_map("checked-%d" % number, HEALTHY))
        cluster.create("/apis/apps/v1/namespaces/default/deployments",
                       harness.deployment("free", 3, HEALTHY))
        wait_for("the same controller creates the pods of another Deployment",
                 lambda: len(cluster.get(PODS + "healthy")["items"]) == 3)
        expect(not any(one.done() for one in waiting), "the webhook still hangs")
        expect(not cluster.get(PODS + "hanging")["items"], "no pod has bypassed the webhook")
        expect(held.empty(), "no call has timed out and been repeated")

        released.set()
        for one in waiting:
            one.result()
        wait_for("the held pod is created", lambda: cluster.get(PODS + "hanging")["items"])


if __name__ == "__main__":
    main()
