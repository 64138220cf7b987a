#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Admission webhooks, for the requests of clients and the writes of controllers.

    admission_webhooks_test.py RECKON [CASE...]
"""

import base64
import concurrent.futures
import json
import re
import socket
import subprocess
import threading

from tests.e2e.server_group import expect, wait_for
from tests.e2e.webhooks import webhook_cluster
from tests.e2e.webhooks.webhook_cluster import rule
from tests.e2e.webhooks.webhook_server import add, add_label, allow, deny

CORE = "/api/v1/namespaces/default/"
MAPS, PODS, SECRETS = CORE + "configmaps", CORE + "pods", CORE + "secrets"
SETS = "/apis/apps/v1/namespaces/default/replicasets"
EVERYTHING = rule("*/*", "*", "*")
POD_SPEC = {"containers": [{"name": "app", "image": "app"}]}
SIDECAR = add("/spec/containers/-", {"name": "proxy", "image": "proxy"})


def named(name, **fields):
    return {"metadata": {"name": name}, **fields}


def replica_set(name, replicas):
    labels = {"app": name}
    return named(name, spec={"replicas": replicas, "selector": {"matchLabels": labels},
                             "template": {"metadata": {"labels": labels}, "spec": POD_SPEC}})


def pods_of(cluster, name, server=1):
    return cluster.call("GET", PODS + "?labelSelector=app%3D" + name, server=server)["items"]


def mutates_then_validates(cluster):
    def check(request):
        if request["object"].get("data"):
            return deny("no data", code=422, reason="Invalid")
        return allow(warnings=["mind the gap"], auditAnnotations={"checked": "by-me"})

    with cluster.webhook("mutating", "label", lambda request: add_label(request, "seen"),
                         rule("configmaps")), \
            cluster.webhook("validating", "check", check, rule("configmaps"),
                            admissionReviewVersions=["v2", "v1beta1", "v1"]):
        made = cluster.call("POST", MAPS, {"metadata": {"generateName": "m-"}}, server=2)
        [mutated], [checked] = (cluster.webhooks.requests(name) for name in ("label", "check"))
        expect(made["metadata"]["labels"] == {"seen": "yes"}, made)
        expect("name" not in mutated and "uid" not in mutated["object"]["metadata"], mutated)
        expect(checked["object"]["metadata"]["uid"] == made["metadata"]["uid"], checked)
        expect(checked["name"] == made["metadata"]["name"] and checked["oldObject"] is None,
               checked)
        expect(cluster.webhooks.seen[-1][1] == "admission.k8s.io/v1beta1", cluster.webhooks.seen)
        status = cluster.call("POST", MAPS, named("full", data={"a": "b"}), code=422)
        expect(status["message"] == 'admission webhook "check.example.com" denied the request: '
               "no data" and status["reason"] == "Invalid", status)
        dry = subprocess.run(cluster.kubectl_command(1, "create", "configmap", "dry",
                                                     "--dry-run=server"),
                             check=True, capture_output=True, text=True)
        expect("Warning: mind the gap" in dry.stderr, dry.stderr)
        expect(cluster.webhooks.requests("check")[-1]["dryRun"], "the webhook is told of a dry run")
        expect(not cluster.exists(MAPS + "/dry") and not cluster.exists(MAPS + "/full"), "none")
        before = cluster.webhooks.connections
        for number in range(40):
            cluster.call("POST", MAPS, named("many-%d" % number))
        expect(cluster.webhooks.connections - before <= 6, "connections are reused")
    blame = cluster.cli("blame", "configmap/" + made["metadata"]["name"])
    expect(re.search(r"webhook label.example.com +metadata.labels.seen", blame), blame)
    expect({"webhook": "label.example.com", "group": "", "resource": "configmaps",
            "namespace": "default", "name": made["metadata"]["name"], "path": "/metadata/labels"} in
           [one for line in cluster.log().splitlines()
            for one in json.loads(line).get("mutations", [])], "the log has the mutation")
    metrics = cluster.call("GET", "/metrics")
    expect('apiserver_admission_webhook_rejection_count{name="check.example.com",operation='
           '"CREATE",type="validating",error_type="no_error"} 1' in metrics, metrics)


def reinvokes_after_a_later_change(cluster):
    def count(request):
        labels = request["object"]["metadata"].get("labels", {})
        return add_label(request, "count", str(len(labels)))

    with cluster.webhook("mutating", "a-again", count, rule("configmaps"),
                         reinvocationPolicy="IfNeeded"), \
            cluster.webhook("mutating", "b-once", lambda request: add_label(request, "b"),
                            rule("configmaps")):
        made = cluster.call("POST", MAPS, named("reinvoked"))
    expect(made["metadata"]["labels"] == {"count": "2", "b": "yes"}, made)
    expect([len(cluster.webhooks.requests(name)) for name in ("a-again", "b-once")] == [2, 1],
           cluster.webhooks.seen)


def validates_in_parallel(cluster):
    both = threading.Barrier(2, timeout=25)

    def meet(_):
        both.wait()
        return allow()

    with cluster.webhook("validating", "left", meet, rule("configmaps")), \
            cluster.webhook("validating", "right", meet, rule("configmaps")):
        cluster.call("POST", MAPS, named("parallel"))


def obeys_the_failure_policy(cluster):
    other = webhook_cluster.webhook_server.make_certificate(cluster.folder + "/other", "DNS:other")
    released = threading.Event()
    closed = socket.socket()
    closed.bind(("127.0.0.1", 0))
    cases = [
        ("expected response.uid=", lambda _: allow(uid="other"), {}),
        ("an error on the server (\"oops\")", lambda _: (500, b"oops"), {}),
        ("larger than the limit of 16 MiB", lambda _: (200, b" " * (17 << 20)), {}),
        ("context deadline exceeded", lambda _: released.wait() and allow(), {"timeoutSeconds": 1}),
        ("certificate signed by unknown authority", None,
         {"clientConfig": {**cluster.client("bad"), "caBundle": other}}),
        ("certificate signed by unknown authority", None,
         {"clientConfig": {"url": cluster.client("bad")["url"]}}),
        ("certificate is not valid for localhost", None, {"clientConfig": {
            **cluster.client("bad"),
            "url": "https://localhost:%d" % cluster.webhooks.server_port}}),
        ("connection refused", None, {"clientConfig": {
            "url": "https://127.0.0.1:%d" % closed.getsockname()[1]}}),
        ('service "none" not found', None,
         {"clientConfig": {"service": {"namespace": "default", "name": "none"}}})]
    for number, (text, function, fields) in enumerate(cases):
        with cluster.webhook("mutating", "bad", function, rule("configmaps"), **fields):
            message = cluster.refusal(500, "POST", MAPS, named("failed"))
        expect(message.startswith('Internal error occurred: failed calling webhook "bad.example')
               and text in message, (text, message))
        with cluster.webhook("mutating", "bad", function, rule("configmaps"),
                             failurePolicy="Ignore", **fields):
            cluster.call("POST", MAPS, named("ignored-%d" % number))
    released.set()
    expect(cluster.webhooks.server_names == {None, "localhost"}, "only DNS names are sent as SNI")
    with cluster.webhook("mutating", "bad", lambda _: allow(add("/no/such", 1)), rule("configmaps"),
                         failurePolicy="Ignore"):
        expect("cannot apply the patch" in cluster.refusal(500, "POST", MAPS, named("x")), "patch")


def accepts_the_certificates_that_go_accepts(cluster):
    server, folder = webhook_cluster.webhook_server, cluster.folder + "/issued"
    bundle = server.make_certificate(folder + "/ca", "DNS:ca")
    server.make_certificate(folder + "/other-ca", "DNS:ca")
    for number, (ca, extensions, code) in enumerate([
            ("ca", [], 201), ("ca", ["keyUsage=keyCertSign"], 201),
            ("ca", ["extendedKeyUsage=clientAuth"], 500), ("other-ca", [], 500)]):
        leaf = "%s/%d" % (folder, number)
        server.make_issued_certificate(leaf, folder + "/" + ca, *extensions)
        with server.Server(leaf, ("127.0.0.1", 0)).start() as hook:
            hook.hooks["issued"] = lambda _: allow()
            with cluster.webhook("validating", "issued", None, rule("configmaps"), clientConfig={
                    "url": "https://127.0.0.1:%d/issued" % hook.server_port, "caBundle": bundle}):
                cluster.call("POST", MAPS, named("issued-%d" % number), code=code)
            hook.shutdown()


def repeats_a_call_when_told_to(cluster):
    responses = [(429, b"", {"Retry-After": "0"}), (503, b"", {"Retry-After": "1"}),
                 (307, b"", {"Location": "/moved"})]
    cluster.webhooks.hooks["moved"] = lambda request: add_label(request, "moved")
    with cluster.webhook("mutating", "busy", lambda _: responses.pop(0), rule("configmaps")):
        made = cluster.call("POST", MAPS, named("repeated"))
    expect(made["metadata"]["labels"] == {"moved": "yes"}, made)
    with cluster.webhook("mutating", "loop", lambda _: (307, b"", {"Location": "/loop"}),
                         rule("configmaps")):
        cluster.call("POST", MAPS, named("loop"), code=500)
    expect(len(cluster.webhooks.requests("loop")) == 11, "10 repeats at most")


def a_hanging_webhook_delays_nothing_else(cluster):
    released = threading.Event()
    with cluster.webhook("validating", "hang", lambda _: released.wait() and allow(),
                         rule("configmaps pods"),
                         objectSelector={"matchLabels": {"app": "hang"}}), \
            cluster.webhook("validating", "well", lambda _: allow(), rule("configmaps pods")), \
            concurrent.futures.ThreadPoolExecutor(20) as pool:
        cluster.call("POST", SETS, replica_set("hang", 2))
        waiting = [pool.submit(cluster.call, "POST", MAPS, {"metadata": {
            "generateName": "hang-", "labels": {"app": "hang"}}}) for _ in range(20)]
        wait_for("all calls hang", lambda: len(cluster.webhooks.requests("hang")) == 22)
        cluster.call("POST", MAPS, named("unrelated"))
        cluster.call("POST", SETS, replica_set("unrelated", 2))
        wait_for("another ReplicaSet has pods", lambda: len(pods_of(cluster, "unrelated")) == 2)
        expect(not any(one.done() for one in waiting) and not pods_of(cluster, "hang"), "they wait")
        released.set()
        for one in waiting:
            one.result()
        wait_for("the ReplicaSet has pods", lambda: len(pods_of(cluster, "hang")) == 2)


def signing_request(cluster):
    done = subprocess.run(["openssl", "req", "-new", "-key", cluster.folder + "/webhook/tls.key",
                           "-subj", "/CN=someone"], check=True, capture_output=True)
    return named("someone", spec={
        "request": base64.b64encode(done.stdout).decode(), "usages": ["client auth"],
        "signerName": "kubernetes.io/kube-apiserver-client"})


def calls_once_for_every_verb(cluster):
    """The webhook is called once even if the server adds random values, signatures
    or timestamps."""
    def expect_call(what, action, count=1):
        cluster.webhooks.seen.clear()
        action()
        for name in ("first", "last"):
            found = ["%s %s" % (one["operation"], "/".join(filter(None, [
                one["resource"]["resource"], one.get("subResource")])))
                for one in cluster.webhooks.requests(name)]
            expect(found == [what] * count, (what, name, found))

    mine = {"matchConditions": [{"name": "mine", "expression":
                                 "!request.userInfo.username.startsWith('system:')"}]}
    cluster.call("POST", SETS, replica_set("scaled", 0))
    cluster.call("POST", "/apis/certificates.k8s.io/v1/certificatesigningrequests",
                 signing_request(cluster))
    with open(cluster.folder + "/map.json", "w", encoding="utf-8") as file:
        json.dump(named("verbs", apiVersion="v1", kind="ConfigMap", data={"a": "applied"}), file)
    token = {"type": "kubernetes.io/service-account-token", "metadata": {
        "generateName": "t-", "annotations": {"kubernetes.io/service-account.name": "default"}}}
    with cluster.webhook("mutating", "first", lambda _: allow(), EVERYTHING, **mine), \
            cluster.webhook("validating", "last", lambda _: allow(), EVERYTHING, **mine):
        expect_call("CREATE configmaps", lambda: cluster.k(
            "apply", "--server-side", "-f", cluster.folder + "/map.json"))
        then = cluster.revision()
        expect_call("UPDATE configmaps",
                    lambda: cluster.call("PUT", MAPS + "/verbs", named("verbs")))
        expect_call("UPDATE configmaps", lambda: cluster.merge("cm verbs", {"data": {"b": "c"}}))
        expect_call("UPDATE configmaps", lambda: cluster.call("POST", "/record/rollback", {
            "to": then, "objects": [{"namespace": "default", "resource": "configmaps",
                                     "name": "verbs"}]}))
        expect_call("DELETE configmaps", lambda: cluster.call("DELETE", MAPS + "/verbs"))
        for number in range(3):
            cluster.call("POST", MAPS, {"metadata": {"name": "c%d" % number, "labels": {"c": "c"}}})
        expect_call("DELETE configmaps",
                    lambda: cluster.call("DELETE", MAPS + "?labelSelector=c"), 3)
        expect_call("CREATE services", lambda: cluster.call("POST", CORE + "services", named(
            "verbs", spec={"type": "NodePort", "ports": [{"port": 80}]})))
        expect_call("CREATE secrets", lambda: cluster.call("POST", SECRETS, token))
        expect_call("UPDATE certificatesigningrequests/approval",
                    lambda: cluster.k("certificate", "approve", "someone"))
        expect_call("UPDATE replicasets/scale",
                    lambda: cluster.k("scale", "rs/scaled", "--replicas=0"))
        expect_call("CREATE serviceaccounts/token", lambda: cluster.k("create", "token", "default"))
        expect_call("CREATE pods", lambda: cluster.call("POST", PODS, named(
            "verbs", spec={**POD_SPEC, "schedulerName": "none"})))
        expect_call("CREATE pods/binding", lambda: cluster.call(
            "POST", PODS + "/verbs/binding", named("verbs", target={"name": "nowhere"})))
        expect_call("CONNECT pods/exec",
                    lambda: cluster.ask(1, "POST", PODS + "/verbs/exec?command=a"))
        expect_call("CONNECT pods/proxy", lambda: cluster.ask(1, "GET", PODS + "/verbs/proxy/a"))
        expect_call("CREATE pods/eviction", lambda: cluster.call(
            "POST", PODS + "/verbs/eviction", named("verbs", apiVersion="policy/v1",
                                                    kind="Eviction")))
        evicted = cluster.webhooks.requests("last")[0]["object"]
        expect(evicted["metadata"] == {"name": "verbs", "namespace": "default"}, evicted)


def keeps_secret_values_out_of_the_log(cluster):
    value = base64.b64encode(b"a value to be kept out of the log").decode()

    def leak(request):
        data = json.dumps((request["object"] or request["oldObject"])["data"])
        if request["operation"] == "DELETE":
            return deny(data)
        return allow(add("/data/copy", value), auditAnnotations={"data": data})

    owner = cluster.call("POST", MAPS, named("owner"))
    with cluster.webhook("mutating", "leak", leak, rule("secrets", "CREATE DELETE")):
        made = cluster.call("POST", SECRETS, {"data": {"a": value}, "metadata": (
            webhook_cluster.crd_cluster.owned_by(owner, "owned"))})
        expect(made["data"] == {"a": value, "copy": value}, made)
        cluster.call("DELETE", MAPS + "/owner")
        wait_for("the collector is denied", lambda: "withheld" in cluster.k("get", "events"))
    expect(cluster.webhooks.requests("leak")[-1]["oldObject"]["data"]["a"] == value, "decrypted")
    wait_for("the Secret is collected", lambda: not cluster.exists(SECRETS + "/owned"))
    found = subprocess.run(["grep", "-rlaF", "-e", value, "-e", "kept out of the log",
                            cluster.data(1)], check=False, capture_output=True, text=True)
    expect(not found.stdout and value not in cluster.log(), found.stdout)


def tells_a_controller_of_a_denial(cluster):
    def ration(_):
        return allow() if len(cluster.webhooks.requests("ration")) <= 1 else deny("rationed")

    with cluster.webhook("validating", "ration", ration, rule("pods")):
        cluster.call("POST", SETS, replica_set("rationed", 1))
        wait_for("one pod is admitted", lambda: pods_of(cluster, "rationed"))
        cluster.k("scale", "rs/rationed", "--replicas=3")
        wait_for("the ReplicaSet tells why", lambda: re.search(
            r"ReplicaFailure +True +FailedCreate.*FailedCreate.*denied the request: rationed",
            cluster.k("describe", "rs/rationed"), re.DOTALL))
    wait_for("the other pods follow", lambda: len(pods_of(cluster, "rationed")) == 3)


def admits_the_bindings_of_the_scheduler(cluster):
    def refuse_one(request):
        return deny("not this one") if request["name"] == "bound-0" else allow()

    node = cluster.call("POST", "/api/v1/nodes", named("n1", status={
        "allocatable": {"pods": "100"}, "conditions": [{"type": "Ready", "status": "True"}]}))
    spec = {**POD_SPEC, "tolerations": [{"operator": "Exists"}],
            "schedulingGates": [{"name": "wait"}]}
    with cluster.webhook("validating", "bind", refuse_one, rule("pods/binding")):
        for number in range(8):
            cluster.call("POST", PODS, {"spec": spec, "metadata": {
                "name": "bound-%d" % number, "labels": {"app": "bound"}}})
        cluster.k("patch", "pods", *("bound-%d" % number for number in range(8)), "--type=json",
                  "-p", '[{"op": "remove", "path": "/spec/schedulingGates"}]')
        wait_for("all but one are bound", lambda: [
            "nodeName" in pod["spec"] for pod in pods_of(cluster, "bound")] == [False] + [True] * 7)
    expect({one["userInfo"]["username"] for one in cluster.webhooks.requests("bind")} ==
           {"system:kube-scheduler"}, cluster.webhooks.seen)
    cluster.call("DELETE", "/api/v1/nodes/" + node["metadata"]["name"])


def leader_of(cluster):
    members = cluster.run(1, "member", "list").stdout
    found = re.search(r"^(\d+)\s.*\bleader\b", members, re.MULTILINE)
    return found and int(found.group(1))


def injects_once_while_the_leader_dies(cluster):
    reached, released = threading.Event(), threading.Event()

    def inject(_):
        if len(cluster.webhooks.requests("inject")) > 40:
            reached.set()
            released.wait()
        return allow(SIDECAR)

    with cluster.webhook("mutating", "inject", inject, rule("pods")):
        cluster.call("POST", SETS, replica_set("injected", 100))
        expect(reached.wait(120), "the second batch of pods is being admitted")
        leader = wait_for("there is a leader", lambda: leader_of(cluster))
        cluster.kill(leader)
        released.set()
        cluster.start(leader)
        wait_for("the cluster is back", lambda: cluster.exists(SETS + "/injected"))
        pods = wait_for("all pods exist", lambda: len(found := pods_of(cluster, "injected")) == 100
                        and found)
    expect(all([one["name"] for one in pod["spec"]["containers"]] == ["app", "proxy"]
               for pod in pods), pods)
    expect(len(cluster.webhooks.requests("inject")) <= 200, "each leader asks once about a pod")
    blame = cluster.cli("blame", "pod/" + pods[0]["metadata"]["name"])
    expect(re.search(r"webhook inject.example.com +spec.containers\[proxy\].image", blame) and
           not re.search(r"webhook.*containers\[app\]", blame), blame)


def the_leader_stops_while_calls_hang(cluster):
    """A large request is processed on a different thread from the one that owns its connection."""
    released = threading.Event()
    with cluster.webhook("mutating", "stuck", lambda _: released.wait() and allow(),
                         rule("configmaps pods")), \
            concurrent.futures.ThreadPoolExecutor(2) as pool:
        leader = wait_for("there is a leader", lambda: leader_of(cluster))
        cluster.call("POST", SETS, replica_set("stuck", 1))
        for size in (1, 200000):
            pool.submit(cluster.create, leader, "stuck-%d" % size, size)
        wait_for("all calls hang", lambda: len(cluster.webhooks.requests("stuck")) >= 3)
        cluster.processes[leader].terminate()
        expect(cluster.processes.pop(leader).wait() == 0, "it stops in good order")
        released.set()
        cluster.start(leader)
        wait_for("the cluster is back", lambda: cluster.exists(SETS + "/stuck"))
        wait_for("the next leader creates the pod", lambda: pods_of(cluster, "stuck"))
    expect(not cluster.exists(MAPS + "/stuck-200000"), "what was not admitted is not stored")


webhook_cluster.main(3, [
    mutates_then_validates, reinvokes_after_a_later_change, validates_in_parallel,
    obeys_the_failure_policy, accepts_the_certificates_that_go_accepts, repeats_a_call_when_told_to,
    a_hanging_webhook_delays_nothing_else, calls_once_for_every_verb,
    keeps_secret_values_out_of_the_log, tells_a_controller_of_a_denial,
    admits_the_bindings_of_the_scheduler, injects_once_while_the_leader_dies,
    the_leader_stops_while_calls_hang])
