#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Compares `reckon incidents` on a cluster and on its mirror, in the scenarios of tests/outages.

usage: mirror_outages.py RECKON [SCENARIO...]

An answer is the set of blamed objects and fields. Exits with 1 if one differs or is empty.
"""

import concurrent.futures
import pathlib
import sys
import tempfile
import time

from tests.outages import tuning
from tests.outages.application import elapse
from tests.outages.cluster import SHARED_NODES, Cluster, Invalid
from tests.outages.scoring import Scenario, name_of
from tests.outages.shop import Shop
from tests.programs.harness import machine
from tests.programs.source import Mirror
from tests.support import https

OBSERVE_S = 90
JOBS = 8


def causes(client, namespace):
    return {(name_of(item["cause"]), item["cause"].get("field"))
            for item in client.get("/record/incidents?namespace=" + namespace)["items"]
            if "cause" in item and "end" not in item}


def compare(cluster, mirror, plan):
    app, client = Shop(cluster, plan.name), https.Client(mirror.port, mirror.tls)
    try:
        plan.inject(app)
        app.make_harmless_changes()
    except Invalid as error:
        print(f"INVALID {plan.name}: {error}", flush=True)
        return False
    end, is_same = time.monotonic() + OBSERVE_S, False
    while not is_same and time.monotonic() < end:
        elapse(5)
        direct, mirrored = causes(cluster, app.namespace), causes(client, app.namespace)
        is_same = bool(direct) and direct == mirrored
    print(f"{'same' if is_same else 'FAIL':8}{plan.name}: {direct} {mirrored}", flush=True)
    app.kubectl("delete", "namespace", *app.namespaces, "--wait=false", check=False)
    return is_same


def main():
    faults = {plan.name: plan for plan in vars(tuning).values()
              if isinstance(plan, Scenario) and not plan.control}
    plans = [faults[name] for name in sys.argv[2:] or faults]
    machine.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-outages-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, registry=int(machine.image()[1]),
                            nodes=SHARED_NODES + sum(plan.own_node for plan in plans)) as host, \
            Mirror(pathlib.Path(folder, "mirror"), host.config) as mirror, \
            concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        host.kubectl = machine.kubectls()[-1]
        cluster = Cluster(host)
        # Disable DNS lookup reports: Kubernetes has none, and the mirror would copy them.
        cluster.run("kubectl", "create", "configmap", "kube-dns", "-n", "kube-system",
                    "--from-literal=reportLookups=false")
        mirror.wait_for_sync()
        results = list(pool.map(lambda plan: compare(cluster, mirror, plan), plans))
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
