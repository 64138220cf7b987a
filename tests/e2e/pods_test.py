# SPDX-License-Identifier: Apache-2.0
"""Interactions between the containers of a pod, with real containers and kubectl.

An init container writes environment variables for the others. One container's exit code restarts
all containers of the pod.
"""

import json
import os

from tests.e2e import machine

WAIT = "--timeout=%ds" % machine.TIMEOUT_S
WAITING = "trap exit TERM; while :; do sleep 1; done"


def container(name, script, **more):
    return {"name": name, "image": machine.image()[0] + ":1", "command": ["sh", "-c", script],
            "volumeMounts": [{"name": "shared", "mountPath": "/shared"}], **more}


def pod(here, name, **spec):
    path = os.path.join(here.folder, name + ".json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
            "terminationGracePeriodSeconds": 1, "restartPolicy": "Never",
            "volumes": [{"name": "shared", "emptyDir": {}}], **spec}}, file)
    here.k("apply", "-f", path, expect="created")


def variables_come_from_a_file(here):
    source = {"volumeName": "shared", "path": "made/env"}
    pod(here, "reader",
        initContainers=[container(
            "writer", "mkdir /shared/made; echo \"WHO='the first one'\" > /shared/made/env")],
        containers=[container("main", 'echo "by $WHO, $NOBODY."', env=[
            {"name": "WHO", "valueFrom": {"fileKeyRef": {**source, "key": "WHO"}}},
            {"name": "NOBODY", "valueFrom": {"fileKeyRef": {
                **source, "key": "NOBODY", "optional": True}}}])])
    here.until(lambda: "by the first one, ." in here.k("logs", "reader", code=None, tells=False),
               "the variable is there")
    here.k("delete", "pod", "reader", expect="deleted")


def all_containers_begin_again(here):
    """The main container triggers one restart of all. The volume keeps the output of both runs."""
    rule = {"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [88]}}
    pod(here, "worker",
        initContainers=[container("setup", "echo setup >> /shared/log")],
        containers=[
            container("main", "echo main >> /shared/log; test $(grep -c main /shared/log) = 2 || "
                      "exit 88; " + WAITING, restartPolicy="Always", restartPolicyRules=[rule]),
            container("helper", WAITING)])

    def look():
        status = here.get("pod", "worker")["status"]
        states = status.get("initContainerStatuses", []) + status.get("containerStatuses", [])
        return states and all(one["restartCount"] == 1 for one in states) and \
            all(one["state"].get("running") for one in status["containerStatuses"])
    here.until(look, "all containers have begun again")
    here.await_output("exec", "worker", "-c", "helper", "--", "cat", "/shared/log",
                      expect="setup\nmain\nsetup\nmain")
    conditions = {one["type"]: one["status"]
                  for one in here.get("pod", "worker")["status"]["conditions"]}
    if conditions["AllContainersRestarting"] != "False" or conditions["Ready"] != "True":
        raise SystemExit("the pod is not as it was: %s" % conditions)
    here.k("delete", "pod", "worker", expect="deleted")


def run(here):
    variables_come_from_a_file(here)
    all_containers_begin_again(here)
