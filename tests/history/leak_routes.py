# SPDX-License-Identifier: Apache-2.0
"""Plants a value along every route by which Kubernetes copies one, and looks for it again."""

import base64
import gzip
import json

from tests.history import world
from tests.support.polling import wait_for

CORE = "/api/v1/namespaces/default/"
APPS = "/apis/apps/v1/namespaces/default/"
LISTS = [CORE + name for name in ("configmaps", "secrets", "pods", "events")] + [
    APPS + name for name in ("deployments", "replicasets", "statefulsets", "controllerrevisions")]
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
HOLDERS = ("deployment/web", "replicaset/web-", "pod/web-", "statefulset/db", "pod/db-0",
           "controllerrevision/db-", "configmap/settings", "secret/login", "secret/helm",
           "event/failed")


def encode(data):
    return base64.b64encode(data).decode()


def release(value):
    """What Helm stores in the key `release`."""
    return base64.b64encode(gzip.compress(json.dumps({"config": {"p": value}}).encode(), mtime=0))


def forms(value):
    """Return the encodings in which the value could leak."""
    return [value, encode(value.encode()), encode(release(value))]


def workload(name, value):
    container = {"name": "app", "image": "example.org/app:1",
                 "env": [{"name": "PASSWORD", "value": value}]}
    return {"metadata": {"name": name},
            "spec": {"selector": {"matchLabels": {"app": name}},
                     "template": {"metadata": {"labels": {"app": name}},
                                  "spec": {"containers": [container]}}}}


def patch(api, path, body):
    return api.ask("PATCH", path, body, form=world.PATCHES["merge"])


def plant(api, value):
    login = {"username": encode(b"app"), "password": encode(value.encode())}
    api.ask("POST", APPS + "deployments", workload("web", value))
    api.ask("POST", APPS + "statefulsets", workload("db", value))
    api.ask("POST", CORE + "configmaps", {
        "metadata": {"name": "settings", "annotations": {"note": "it is " + value}},
        "data": {"color": "blue", "url": "db://app:%s@db" % value}})
    api.ask("POST", CORE + "secrets", {
        "metadata": {"name": "login", "annotations": {LAST_APPLIED: json.dumps({"data": login})}},
        "data": login})
    api.ask("POST", CORE + "secrets", {"metadata": {"name": "helm"}, "type": "helm.sh/release.v1",
                                       "data": {"release": encode(release(value))}})
    api.ask("POST", CORE + "events", {
        "metadata": {"name": "failed"}, "message": "cannot log in with " + value,
        "involvedObject": {"kind": "Pod", "name": "db-0", "namespace": "default"}})
    wait_for("pods exist", lambda: len(api.get(CORE + "pods")["items"]) == 2, retry_on=())
    patch(api, CORE + "pods/db-0/status", {"status": {"message": "wrong password " + value}})
    api.client.ask("PATCH", CORE + "configmaps/settings", {"data": {"size": "1"}},
                   headers={"Reckon-Reason": "for " + value})


def holders(api, value):
    """The paths of the live objects that have the value."""
    return ["%s/%s" % (path, item["metadata"]["name"]) for path in LISTS
            for item in api.get(path)["items"]
            if any(form in json.dumps(item) for form in forms(value))]


def remove(api, value):
    """Change or delete every live object that has the value."""
    patch(api, APPS + "deployments/web",
          {"spec": {"template": workload("web", "changed")["spec"]["template"]}})
    patch(api, CORE + "configmaps/settings",
          {"metadata": {"annotations": None}, "data": {"url": None}})
    patch(api, CORE + "secrets/login",
          {"metadata": {"annotations": None}, "data": {"password": encode(b"changed")}})

    def is_removed():
        paths = holders(api, value)
        for path in reversed(paths):  # Owners first.
            try:
                api.ask("DELETE", path)
            except world.Refused as refused:
                if refused.code != 404:
                    raise
        return not paths

    wait_for("no live object has the value", is_removed, retry_on=())


def watched(api, path, revision):
    return api.client.request(
        "GET", "%s?watch=1&timeoutSeconds=1&resourceVersion=%d" % (path, revision))[1]


def answers(cluster, number, first, last):
    """Every query about the revisions from `first` to `last`, with its answer."""
    api = world.Api(cluster, number)
    data = ("--data", cluster.data(number))
    yield "log show", cluster.run("log", "show", "--show-changes", *data)
    yield "log show --json", cluster.run("log", "show", "--show-changes", "--json", *data)
    yield "history", json.dumps(api.get("/record/history", namespace="default", all="true",
                                        secrets="true", limit=1000))
    yield "watch", watched(api, CORE + "configmaps", first)
    for revision in sorted({*range(first, last, 5), last}):
        yield "list at %d" % revision, api.client.request(  # 410 if a value was erased.
            "GET", f"{CORE}configmaps?resourceVersion={revision}&resourceVersionMatch=Exact")[1]
        for path in LISTS:
            yield path + " at %d" % revision, json.dumps(api.get("/at/%d%s" % (revision, path)))


def leaks(cluster, number, value, first, last):
    """The queries whose answers have the value."""
    return [query for query, answer in answers(cluster, number, first, last)
            if any(form in answer for form in forms(value))]
