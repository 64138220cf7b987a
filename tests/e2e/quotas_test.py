# SPDX-License-Identifier: Apache-2.0
"""ResourceQuotas and LimitRanges, with kubectl and three servers.

Many clients create pods on three servers at once. The quota is reached but never exceeded, and its
usage is always correct, even after deletions. A controller creates as many pods as fit and reports
the rest. Containers get a LimitRange's defaults.
"""

import concurrent.futures
import json
import os
import subprocess

from tests.e2e import machine
from tests.profile import production

PODS = 7
CLIENTS = 24


def write(here, name, document):
    path = os.path.join(here.folder, name + ".json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump(document, file)
    return path


def made(kind, name, spec, version="v1"):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def template(**resources):
    """The spec of a pod that is never scheduled, but still counts against the quota."""
    return {"schedulerName": "nobody", "terminationGracePeriodSeconds": 0,
            "containers": [{"name": "main", "image": "none", "resources": resources}]}


def used(here, resource, name="room"):
    return here.get("quota", name)["status"]["used"][resource]


def a_quota_is_never_exceeded(here):
    here.k("apply", "-f", write(here, "room", made("ResourceQuota", "room", {
        "hard": {"pods": str(PODS), "requests.cpu": "1", "count/deployments.apps": "1"}})),
        expect="created")
    here.until(lambda: "used" in here.get("quota", "room")["status"], "the quota is counted")
    for number in (1, 2, 3):  # A server enforces the quota only once its replica has it.
        here.await_output("--server", "https://" + here.api(number), "get", "quota", expect="room")

    def create(number):
        path = write(here, "p%d" % number,
                     made("Pod", "p%d" % number, template(requests={"cpu": "100m"})))
        done = subprocess.run(
            here.command(["--server", "https://" + here.api(1 + number % 3), "create", "-f", path]),
            capture_output=True, text=True, check=False, timeout=machine.TIMEOUT_S)
        return done.returncode == 0, done.stdout + done.stderr

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        answers = list(pool.map(create, range(CLIENTS)))
    refused = [text for is_made, text in answers if not is_made]
    if len(refused) != CLIENTS - PODS or not all(
            "exceeded quota: room, requested: pods=1, used: pods=%d, limited: pods=%d" % (
                PODS, PODS) in text for text in refused):
        raise SystemExit("%d pods were made: %s" % (CLIENTS - len(refused), refused))
    if (used(here, "pods"), used(here, "requests.cpu")) != (str(PODS), "700m"):
        raise SystemExit("counted wrong: %s" % here.get("quota", "room")["status"])
    here.k("describe", "quota", "room", expect=r"pods +7 +7")
    here.k("describe", "namespace", "default", expect=r"requests\.cpu +700m +1")
    here.k("delete", "pods", "--all", expect="deleted")
    if used(here, "pods") != "0":
        raise SystemExit("pods that are gone still count: %s" % used(here, "pods"))


def an_owner_makes_what_fits(here):
    spec = {"replicas": PODS + 3, "selector": {"matchLabels": {"app": "many"}}, "template": {
        "metadata": {"labels": {"app": "many"}}, "spec": template(requests={"cpu": "10m"})}}
    here.k("apply", "-f", write(here, "many", made("Deployment", "many", spec, "apps/v1")),
           expect="created")
    here.k("wait", "--for=condition=ReplicaFailure", "deployment/many",
           "--timeout=%ds" % machine.TIMEOUT_S, expect="condition met")
    here.until(lambda: used(here, "pods") == str(PODS), "as many pods as fit")
    here.await_output("describe", "replicasets", expect="FailedCreate.*exceeded quota: room")
    here.k("create", "deployment", "second", "--image", "none", code=1, expect="exceeded quota")
    here.k("delete", "deployment", "many", expect="deleted")
    here.until(lambda: used(here, "pods") == "0", "nothing counts that is gone")


@production.without("limits", "the defaults of two LimitRanges apply in no defined order")
def containers_get_what_they_lack(here):
    limits = {"limits": [{"type": "Container", "default": {"cpu": "200m"}, "max": {"cpu": "500m"}}]}
    here.k("apply", "-f", write(here, "bounds", made("LimitRange", "bounds", limits)),
           expect="created")
    here.k("apply", "-f", write(here, "plain", made("Pod", "plain", template())), expect="created")
    if used(here, "requests.cpu") != "200m":
        raise SystemExit("the default does not count: %s" % used(here, "requests.cpu"))
    here.k("create", "-f", write(here, "large", made("Pod", "large", template(
        limits={"cpu": "1"}))), code=1,
        expect="maximum cpu usage per Container is 500m, but limit is 1")
    here.k("describe", "limitrange", "bounds", expect=r"Container +cpu +- +500m +200m +200m")


def run(here):
    for test in (a_quota_is_never_exceeded, an_owner_makes_what_fits,
                 containers_get_what_they_lack):
        print("--- %s" % test.__name__, flush=True)
        test(here)
