# SPDX-License-Identifier: Apache-2.0
"""Applies production.yaml to a cluster, and serves its mutating webhook.

The servers must run in the caller's network namespace, because the webhook listens on loopback.
"""

import contextlib
import functools
import pathlib

import yaml

from tests.e2e.webhooks import webhook_server
from tests.support.polling import wait_for

PART = "profile.reckon.test/part"
ISOLATED = "profile.reckon.test/isolated"
REFUSED = "profile.reckon.test/refused"
ANNOTATION = "profile.reckon.test/webhook"
DOCUMENTS = list(yaml.safe_load_all(
    pathlib.Path(__file__).with_suffix(".yaml").read_text(encoding="utf-8")))
PARTS = list(dict.fromkeys(one["metadata"]["labels"][PART] for one in DOCUMENTS))


def documents(parts, is_namespaced):
    return [one for one in DOCUMENTS if one["metadata"]["labels"][PART] in parts and
            is_namespaced != one["apiVersion"].startswith("admissionregistration.")]


def collection(document, namespace):
    """The path of a document's resource. `namespace` is None for a cluster-scoped kind."""
    version, kind = document["apiVersion"], document["kind"].lower()
    return "%s/%s%s/%s" % ("/apis" if "/" in version else "/api", version,
                           "/namespaces/" + namespace if namespace else "",
                           kind[:-1] + "ies" if kind.endswith("y") else kind + "s")


def annotate(request):
    annotations = request["object"]["metadata"].get("annotations", {})
    return webhook_server.allow(
        webhook_server.add("/metadata/annotations", {**annotations, ANNOTATION: "called"}))


class Profile:
    """The profile on one cluster. The webhook runs for the duration of a with statement.

    `connect` returns a new https.Client of an administrator. `folder` gets the webhook's key.
    """

    def __init__(self, connect, folder):
        self.connect = connect
        self.bundle = webhook_server.make_certificate("%s/profile" % folder, "IP:127.0.0.1")
        self.webhook = webhook_server.Server("%s/profile" % folder, ("127.0.0.1", 0))
        self.webhook.hooks["annotate"] = annotate

    def __enter__(self):
        self.webhook.start()
        self.create(PARTS, None)
        return self

    def __exit__(self, *_):
        self.webhook.shutdown()
        self.webhook.server_close()

    def create(self, parts, namespace):
        """Create the parts' objects in a namespace. For None, create the cluster-scoped ones."""
        with self.connect() as client:
            # In reverse, so that the default-deny policy never stands alone.
            for document in reversed(documents(parts, namespace is not None)):
                if document["kind"] == "Namespace":
                    client.ask("PATCH", "/api/v1/namespaces/" + namespace,
                               {"metadata": {"labels": document["metadata"]["labels"]}})
                    continue
                if document["kind"] == "MutatingWebhookConfiguration":
                    config = {"url": "https://127.0.0.1:%d/annotate" % self.webhook.server_port,
                              "caBundle": self.bundle}
                    document = {**document, "webhooks": [
                        {**one, "clientConfig": config} for one in document["webhooks"]]}
                client.ask("POST", collection(document, namespace), document)
        if namespace is not None:
            wait_for("the profile's quotas have a status",
                     lambda: all("used" in one.get("status", {}) for one in self.quotas(namespace)))

    def delete(self, parts, namespace):
        with self.connect() as client:
            for document in documents(parts, namespace is not None):
                metadata = document["metadata"]
                if document["kind"] == "Namespace":
                    client.ask("PATCH", "/api/v1/namespaces/" + namespace,
                               {"metadata": {"labels": dict.fromkeys(metadata["labels"])}})
                else:
                    client.ask("DELETE", collection(document, namespace) + "/" + metadata["name"])

    def quotas(self, namespace):
        with self.connect() as client:
            return client.get("/api/v1/namespaces/%s/resourcequotas?labelSelector=%s"
                              % (namespace, PART))["items"]

    def apply(self, namespace):
        """Put an existing namespace under the profile."""
        self.create(PARTS, namespace)
        with self.connect() as client:
            account = "/api/v1/namespaces/%s/serviceaccounts/default" % namespace
            wait_for(namespace + " has its default service account",
                     lambda: client.fetch("GET", account)[0] == 200)
        self.expect_in_effect(namespace)

    def expect_in_effect(self, namespace):
        """All objects exist, and dry runs show that admission uses them."""
        pods = "/api/v1/namespaces/%s/pods?dryRun=All" % namespace

        def pod(labels=None, **spec):
            return {"metadata": {"name": "profile-check", "labels": labels or {}},
                    "spec": {"containers": [{"name": "main", "image": "none"}], **spec}}

        with self.connect() as client:
            for document in documents(PARTS, True):
                if document["kind"] != "Namespace":
                    client.get(collection(document, namespace) + "/" + document["metadata"]["name"])
            admitted = client.ask("POST", pods, pod())
            assert admitted["metadata"]["annotations"][ANNOTATION] == "called", admitted
            assert admitted["spec"]["containers"][0]["resources"]["requests"]["cpu"], admitted
            too_large = pod()
            too_large["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "2M"}}
            for refused, text in ((pod(hostNetwork=True), "violates PodSecurity"),
                                  (pod({REFUSED: "yes"}), "ValidatingAdmissionPolicy 'production'"),
                                  (too_large, "exceeded quota: production-compute")):
                message = client.ask("POST", pods, refused, codes=[403, 422])["message"]
                assert text in message, message

    def opt_out(self, part, reason, namespace):
        if part not in PARTS or not reason:
            raise SystemExit("to opt out, give a reason and one of these parts: %s" % PARTS)
        for scope in (namespace, None):
            self.delete([part], scope)

    @contextlib.contextmanager
    def without(self, part, reason, namespace="default"):
        """Opt out of a part for the duration of a with statement."""
        print("without the profile's part %s: %s" % (part, reason), flush=True)
        self.opt_out(part, reason, namespace)
        yield
        for scope in (None, namespace):
            self.create([part], scope)


def without(part, reason):
    """Decorator for a test case that opts out of a part. The case's first argument is the cluster.

    Some cases also run on clusters that do not have the profile.
    """
    def decorate(case):
        @functools.wraps(case)
        def run(cluster, *arguments):
            profile = getattr(cluster, "profile", None)
            with profile.without(part, reason) if profile else contextlib.nullcontext():
                return case(cluster, *arguments)
        return run
    return decorate
