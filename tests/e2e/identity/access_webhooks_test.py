#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Authentication and authorization webhooks, --api-audiences, and credentials for webhooks.

    access_webhooks_test.py RECKON
"""

import base64
import concurrent.futures
import json
import os
import ssl
import sys
import tempfile

from tests.e2e import server_group
from tests.e2e.server_group import expect
from tests.e2e.webhooks import webhook_cluster, webhook_server

MAPS = "/api/v1/namespaces/default/configmaps"
REVIEWS = "/apis/%s.k8s.io/v1/%sreviews"
ANN = {"username": "ann", "uid": "7", "groups": ["ops"], "extra": {"arn": ["role/a"]}}
TOKENS = {"ann": {"authenticated": True, "user": ANN},
          "vault": {"authenticated": True, "user": ANN, "audiences": ["vault"]},
          "nameless": {"authenticated": True, "user": {}}}
GRANTS = {("ann", "list", "configmaps"), ("ann", "patch", "configmaps"),
          ("ann", "impersonate", "users"), ("bob", "get", "namespaces"),
          ("ann", "create", "roles"), ("ann", "create", "rolebindings"),
          ("ann", "bind", "clusterroles")}
FAILURES = []  # The status codes of the next calls.


class Handler(webhook_server.Handler):
    def do_POST(self):
        if self.path not in ("/token", "/access"):
            self.server.callers.append((self.headers["Authorization"],
                                        self.connection.getpeercert()))
            super().do_POST()
            return
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        spec = review["spec"]
        self.server.seen.append((self.path[1:], review["apiVersion"], spec))
        asked = spec.get("resourceAttributes", {})
        if FAILURES:
            self.send(FAILURES.pop(), b"{}", {"Retry-After": "1"})
            return
        if self.path == "/token":
            status = TOKENS.get(spec["token"], {"error": "unknown here"})
        elif (spec["user"], asked.get("verb"), asked.get("resource")) in GRANTS:
            status = {"allowed": True}
        else:
            status = {"allowed": False, "denied": True, "reason": "not in the policy"}
        self.send(500 if asked.get("name") == "broken" else 200,
                  json.dumps({**review, "status": status}).encode())


def ask(cluster, token, method, path, body=None, **headers):
    kind = "apply-patch+yaml" if method == "PATCH" else "json"
    with cluster.connect(token=token) as client:
        return client.send(method, path, body, "application/" + kind,
                           {key.replace("_", "-"): value for key, value in headers.items()})


def review_token(cluster, token, *audiences):
    return cluster.call("POST", REVIEWS % ("authentication", "token"),
                        {"spec": {"token": token, "audiences": audiences}})["status"]


def tokens_are_reviewed_once(cluster):
    for _ in range(3):
        _, me = ask(cluster, "ann", "POST", REVIEWS % ("authentication", "selfsubject"), {"a": 1})
        expect(me["status"]["userInfo"] == {**ANN, "groups": ["ops", "system:authenticated"]}, me)
    expect(cluster.webhooks.seen == [("token", "authentication.k8s.io/v1", {
        "token": "ann", "audiences": ["api", "second"]})], cluster.webhooks.seen)
    for token in ("other", "vault", "nameless"):
        expect(ask(cluster, token, "GET", "/api")[0] == 401, token)
    expect(review_token(cluster, "vault", "x", "vault")["audiences"] == ["vault"], "its audience")
    expect(not review_token(cluster, "ann", "vault").get("authenticated"), "only the API's")
    expect("unknown here" in review_token(cluster, "other")["error"], "the webhook's error")


def temporary_failures_are_retried(cluster):
    TOKENS.update(shared=TOKENS["ann"], refused=TOKENS["ann"])
    cluster.webhooks.seen.clear()
    FAILURES.append(503)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        codes = set(pool.map(lambda _: ask(cluster, "shared", "GET", "/api")[0], range(8)))
    expect(codes == {200} and len(cluster.webhooks.seen) == 2, (codes, cluster.webhooks.seen))
    FAILURES.append(429)
    expect(ask(cluster, "shared", "GET", "/api/v1/configmaps")[0] == 200, "an authorization")
    FAILURES.append(400)
    expect(ask(cluster, "refused", "GET", "/api")[0] == 401, "no retry of a lasting failure")


def service_accounts_need_the_audience(cluster):
    def token(*flags):
        return cluster.k("create", "token", "default", *flags).strip()

    claims = json.loads(base64.urlsafe_b64decode(token().split(".")[1] + "=="))
    expect(claims["aud"] == ["api", "second"], claims)
    expect(ask(cluster, token("--audience", "second"), "GET", "/api")[0] == 200, "accepted")
    refused = token("--audience", "https://kubernetes.default.svc")
    expect(ask(cluster, refused, "GET", "/api")[0] == 401, "the issuer is no audience")
    expect(refused not in json.dumps(cluster.webhooks.seen), "own tokens are not sent")


def the_webhook_decides_after_rbac(cluster):
    cluster.webhooks.seen.clear()
    expect(ask(cluster, "ann", "GET", "/api")[0] == 200 and not cluster.webhooks.seen, "by RBAC")
    expect([ask(cluster, "ann", "GET", MAPS)[0] for _ in range(2)] == [200, 200], "allowed")
    expect(cluster.webhooks.seen == [("access", "authorization.k8s.io/v1beta1", {
        "resourceAttributes": {"namespace": "default", "verb": "list", "version": "v1",
                               "resource": "configmaps"},
        "user": "ann", "uid": "7", "extra": ANN["extra"],
        "group": ["ops", "system:authenticated"]})], cluster.webhooks.seen)
    code, said = ask(cluster, "ann", "GET", MAPS + "/a")
    expect(code == 403 and said["message"].endswith(": not in the policy"), said)
    code, said = ask(cluster, "ann", "GET", MAPS + "/broken")
    expect(code == 500 and "the authorization webhook failed" in said["message"], said)
    as_bob = [ask(cluster, "ann", "GET", "/api/v1/namespaces/default", Impersonate_User="bob",
                  **more)[0] for more in ({}, {"Impersonate_Group": "x"})]
    expect(as_bob == [200, 403], ("impersonation, but not of groups", as_bob))
    for verb, status in (("list", {"allowed": True}), ("delete", {
            "allowed": False, "denied": True, "reason": "not in the policy"})):
        _, said = ask(cluster, "ann", "POST", REVIEWS % ("authorization", "selfsubjectaccess"), {
            "spec": {"resourceAttributes": {"verb": verb, "resource": "configmaps"}}})
        expect(said["status"] == status, said)


def implied_permissions_are_asked_too(cluster):
    def apply():
        return ask(cluster, "ann", "PATCH", MAPS + "/new?fieldManager=a", {
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "new"}})

    expect("cannot create" in apply()[1]["message"], "an apply that creates")
    GRANTS.add(("ann", "create", "configmaps"))
    expect(apply()[0] == 201, "refusals are not cached with a TTL of 0")
    expect('"webhook"' in cluster.log(), "the log has the method")
    rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/"
    role = {"metadata": {"name": "a"},
            "rules": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]}
    expect(ask(cluster, "ann", "POST", rbac + "roles", role)[0] == 403, "no escalation")
    binding = {"metadata": {"name": "a"}, "roleRef": {
        "kind": "ClusterRole", "name": "view", "apiGroup": "rbac.authorization.k8s.io"}}
    expect(ask(cluster, "ann", "POST", rbac + "rolebindings", binding)[0] == 201, "bind")
    expect(ask(cluster, "ann", "GET", "/at/1" + MAPS)[0] == 403, "history needs RBAC")


def admission_webhooks_get_their_credentials(cluster):
    for kind in ("validating", "mutating"):
        with cluster.webhook(kind, kind, lambda _: webhook_server.allow(),
                             webhook_cluster.rule("configmaps")):
            cluster.call("POST", MAPS, {"metadata": {"name": kind}})
    validating, mutating = cluster.webhooks.callers
    expect(validating[0] == "Bearer secret" and validating[1] is not None, validating)
    expect(mutating == (None, None), mutating)


def write(folder, name, content):
    with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
        json.dump(content, file)
    return file.name


def flags(folder, port):
    def kubeconfig(name):
        return write(folder, name, {"clusters": [{"cluster": {
            "server": "https://127.0.0.1:%d/%s" % (port, name),
            "certificate-authority": "webhook/tls.crt"}}]})

    write(folder, "users", {"users": [{"name": "*", "user": {"token": "wrong"}}, {
        "name": "127.0.0.1:%d" % port, "user": {
            "token": "secret", "client-certificate": "client/tls.crt",
            "client-key": "client/tls.key"}}]})
    return ["--api-audiences", "api,second",
            "--authentication-token-webhook-config-file", kubeconfig("token"),
            "--authentication-token-webhook-version", "v1",
            "--authorization-webhook-config-file", kubeconfig("access"),
            "--authorization-webhook-cache-unauthorized-ttl", "0s",
            "--admission-control-config-file", write(folder, "admission", {
                "kind": "AdmissionConfiguration", "plugins": [{
                    "name": "ValidatingAdmissionWebhook",
                    "configuration": {"kubeConfigFile": "users"}}]})]


def main():
    server_group.enter()
    with tempfile.TemporaryDirectory() as folder, \
            webhook_cluster.Cluster(sys.argv[1], folder) as cluster:
        webhook_server.make_certificate(folder + "/client", "DNS:reckon")
        cluster.webhooks.RequestHandlerClass, cluster.webhooks.callers = Handler, []
        cluster.webhooks.tls.verify_mode = ssl.CERT_OPTIONAL
        cluster.webhooks.tls.load_verify_locations(folder + "/client/tls.crt")
        cluster.flags = flags(folder, cluster.webhooks.server_port)
        cluster.begin(1)
        server_group.wait_for("the default service account exists", lambda: cluster.exists(
            "/api/v1/namespaces/default/serviceaccounts/default"))
        for case in (tokens_are_reviewed_once, service_accounts_need_the_audience,
                     the_webhook_decides_after_rbac, implied_permissions_are_asked_too,
                     admission_webhooks_get_their_credentials, temporary_failures_are_retried):
            print(case.__name__, flush=True)
            case(cluster)
        cluster.processes[1].terminate()
        expect(cluster.processes[1].wait() == 0, "the server stops without a leak")


main()
