#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Normal operation logs no warnings: workloads are created, changed and deleted, and so is their
namespace.

    no_warnings_test.py RECKON

Exits 77 (ctest: skipped) where something is missing.
"""

import glob
import os
import re
import sys
import tempfile

from tests.e2e import machine, services_test, traces, workloads_test

REPLICAS = 4
STARTING = 30
LOUD = re.compile(r"^(?:\S+ )?(?:warning|error): .*", re.MULTILINE)


def workloads(namespace):
    def make(api_version, kind, name, **spec):
        return {"apiVersion": api_version, "kind": kind, "spec": spec,
                "metadata": {"name": name, "namespace": namespace}}

    def controller(kind, name, grace, **spec):
        labels = {"app": name}
        template = workloads_test.template(labels, terminationGracePeriodSeconds=grace)
        return make("apps/v1", kind, name, selector={"matchLabels": labels}, template=template,
                    **spec)

    return [
        controller("Deployment", "web", 1, replicas=REPLICAS),
        controller("Deployment", "abrupt", 0, replicas=REPLICAS),
        controller("StatefulSet", "db", 0, replicas=2, podManagementPolicy="Parallel"),
        controller("DaemonSet", "logs", 1),
        make("batch/v1", "Job", "once",
             template=workloads_test.template({}, "true", restartPolicy="Never")),
        make("v1", "Service", "web", selector={"app": "web"}, ports=[{"port": 80}]),
    ]


def deploy(here, namespace):
    here.k("create", "namespace", namespace)
    services_test.apply(here, *workloads(namespace))


def await_ready(here, namespace):
    here.k("rollout", "status", "deployments,statefulsets,daemonsets", "-n", namespace,
           machine.WAIT)


def delete_workloads(here, namespace):
    here.k("delete", "deployments,statefulsets,daemonsets,jobs", "--all", "-n", namespace)
    here.until(lambda: not here.get("pods", "-n", namespace), "the pods are gone")


def delete_starting_pods(here, namespace):
    """Each pod is deleted while its node reports its first status."""
    api = here.connect()
    pods = "/api/v1/namespaces/%s/pods" % namespace
    spec = workloads_test.template({}, nodeName="node1", terminationGracePeriodSeconds=0)["spec"]
    for number in range(STARTING):
        api.ask("POST", pods, {"metadata": {"name": "brief-%d" % number}, "spec": spec})
        api.ask("DELETE", "%s/brief-%d" % (pods, number))


def operate(here):
    deploy(here, "first")
    await_ready(here, "first")
    delete_starting_pods(here, "first")
    here.k("delete", "pods", "-l", "app in (abrupt,db)", "-n", "first")
    await_ready(here, "first")
    here.k("rollout", "restart", "deployments", "-n", "first")
    delete_workloads(here, "first")  # While new pods start, and their status changes.
    deploy(here, "second")
    await_ready(here, "second")
    here.k("delete", "namespace", "first", "second", machine.WAIT)
    deploy(here, "third")
    here.k("delete", "namespace", "third", machine.WAIT)


def read_logs(here):
    return {name: traces.read(name).decode(errors="replace")
            for name in glob.glob(os.path.join(here.data, "*.trace"))}


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-warnings-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1,
                            registry=int(machine.image()[1])) as here:
        here.kubectl = kubectls[-1]
        here.expect_nodes()
        # What is logged at the start depends on the host.
        before = read_logs(here)
        assert len(before) >= 1 + here.nodes, list(before)
        operate(here)
        found = [os.path.basename(name) + ": " + line for name, text in read_logs(here).items()
                 for line in LOUD.findall(text[len(before[name]):])]
        if found:
            raise SystemExit("%d warnings:\n%s" % (len(found), "\n".join(found)))
    return 0


if __name__ == "__main__":
    sys.exit(main())
