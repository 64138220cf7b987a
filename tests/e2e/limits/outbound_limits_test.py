#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The limits of docs/reference/limits.md for the services that reckon calls or follows: audit
webhooks, OpenID Connect providers, metrics adapters, S3, credential plugins and the source of a
mirror. limit_cases.py has the usage.
"""

import contextlib
import http.server
import itertools
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import threading
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from tests.e2e import machine
from tests.e2e.limits import source_limits_test
from tests.e2e.limits.limit_cases import (
    CORE, case, expect, lasting, long_case, main, resource, wait_for)
from tests.e2e.limits.memory_cap import MIB, capped
from tests.e2e.server_group import TIMEOUT_S
from tests.e2e.webhooks.webhook_server import make_certificate
from tests.support import daemon


@contextlib.contextmanager
def serving(server, respond, silent_handshakes=0, host="127.0.0.1"):
    """Yields the URL of an HTTPS server. respond(path, body) returns the body of the response, or
    None to leave the request unanswered. The first TLS handshakes can be left unanswered too.
    """
    make_certificate(server.folder, "IP:" + host)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(server.folder + "/tls.crt", server.folder + "/tls.key")
    silences = iter(range(silent_handshakes))

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

        def do_GET(self):
            body = respond(self.path, self.rfile.read(int(self.headers["Content-Length"] or 0)))
            if body is not None:
                self.send_response(200)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        do_POST = do_GET

        def log_message(self, *_):
            pass

    class Listener(http.server.ThreadingHTTPServer):
        def finish_request(self, request, client_address):
            with contextlib.suppress(OSError):  # Clients give up, or are killed.
                if next(silences, None) is not None:
                    request.makefile("rb").read()
                    return
                with tls.wrap_socket(request, server_side=True) as secured:
                    super().finish_request(secured, client_address)

    with Listener((host, 0), Handler) as listener:
        threading.Thread(target=listener.serve_forever, args=(0.01,), daemon=True).start()
        yield "https://%s:%d" % listener.server_address
        listener.shutdown()


def write_json(server, name, value):
    path = pathlib.Path(server.folder, name)
    path.write_text(json.dumps(value), encoding="utf-8")
    return path


# -- Audit events ----------------------------------------------------------------------------------

@contextlib.contextmanager
def audit_sink(server, level, ignored_requests=0):
    """Yields a list with the size and the events of each request about the test's writes."""
    requests = []

    def respond(_, body):
        events = json.loads(body)["items"]
        if any(one["user"]["username"] == "admin" for one in events):
            requests.append((len(body), events))
        return None if 0 < len(requests) <= ignored_requests else b""

    with serving(server, respond) as url:
        server.launch("--audit-policy-file", write_json(server, "policy", {
            "apiVersion": "audit.k8s.io/v1", "kind": "Policy",
            "rules": [{"level": level, "resources": [{"resources": ["configmaps"]}]}],
        }), "--audit-webhook-config-file", write_json(server, "sink", {
            "current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c"}}],
            "clusters": [{"name": "c", "cluster": {
                "server": url, "certificate-authority": server.folder + "/tls.crt"}}]}))
        yield requests


def await_events(requests, prefix, count):
    def events():
        return [one for _, items in list(requests) for one in items
                if one["objectRef"]["name"].startswith(prefix)]

    wait_for("%d events have arrived" % count, lambda: len(events()) >= count)
    expect(len({one["auditID"] for one in events()}) == count, "each event arrives")
    return events()


def config_maps(prefix, count, value=""):
    return [resource("v1", "ConfigMap", "%s%d" % (prefix, i), data={"a": value})
            for i in range(count)]


@case
def audit_events_of_a_request(server):
    with audit_sink(server, "Metadata") as requests:
        server.apply(config_maps("m", 4000))
        await_events(requests, "m", 4000)
    expect(max(len(events) for _, events in requests) == 400, "requests of 400 events")


@case
def audit_bytes_of_a_request(server):
    with audit_sink(server, "Request") as requests:
        server.apply(config_maps("m", 100, "a" * 100000), batch=25)
        server.apply(config_maps("large", 1, "\x01" * 450000))
        await_events(requests, "m", 100)
        await_events(requests, "large", 1)
    largest = max(size for size, events in requests if len(events) > 1)
    expect(MIB - 110000 < largest < MIB + 100, "requests of 1 MiB, not %d bytes" % largest)
    expect(requests[-1][0] > 2 * MIB and len(requests[-1][1]) == 1, "a larger event goes alone")


@case
def audit_request_uri(server):
    uris = [(CORE + "configmaps?unused=").ljust(size, "a") for size in (1024, 10240)]
    with audit_sink(server, "Metadata") as requests:
        for uri, body in zip(uris, config_maps("m", 2)):
            server.must("POST", uri, body)
        recorded = [one["requestURI"] for one in await_events(requests, "m", 2)]
    expect(recorded == [uris[0], CORE + "configmaps"], "the longer query is left out")


@long_case
def audit_objects_of_an_entry(server):
    """A control character takes six bytes in JSON, so the entry has 27 MB and its events 320.
    Only a rollback can write that much at once.
    """
    with audit_sink(server, "RequestResponse") as requests:
        before = server.revision()
        for body in config_maps("m", 60, "\x01" * 450000):
            server.must("POST", CORE + "configmaps", body)
        await_events(requests, "m", 60)
        requests.clear()
        full = server.revision()
        scope = {"objects": [{"resource": "namespaces", "name": "default"}]}
        server.must("POST", "/record/rollback", {"to": before, **scope})
        await_events(requests, "m", 60)
        requests.clear()
        server.must("POST", "/record/rollback", {"to": full, **scope})
        events = await_events(requests, "m", 60)
    is_whole = ["responseObject" in one for one in events]
    expect(is_whole == [True] * 13 + [False] * 47, "the first 64 MiB have their objects")
    expect(all(one["annotations"]["audit.k8s.io/truncated"] == "true" for one in events[13:]),
           "the others are marked")


@long_case
def audit_timeout(server):
    with audit_sink(server, "Metadata", ignored_requests=1) as requests, lasting(30):
        server.apply(config_maps("m", 1))
        wait_for("the request is repeated", lambda: len(requests) > 1)
    expect(requests[0][1][-1] in requests[1][1], "the event is sent again")


# -- OpenID Connect --------------------------------------------------------------------------------

class Provider:
    """Serves a key set whose last key signs the tokens."""

    def __init__(self, server):
        self.server, self.url, self.key_set = server, None, None

    def respond(self, path, _):
        return self.key_set if path == "/keys" else json.dumps(
            {"issuer": self.url, "jwks_uri": self.url + "/keys"}).encode()

    def publish(self, count, size=0):
        key, name = ec.generate_private_key(ec.SECP256R1()), os.urandom(4).hex()
        public = json.loads(jwt.algorithms.ECAlgorithm.to_jwk(key.public_key()))
        for member in "xy":  # Some versions of PyJWT drop leading zeros.
            public[member] = jwt.utils.base64url_encode(
                jwt.utils.base64url_decode(public[member]).rjust(32, b"\0")).decode()
        self.key_set = json.dumps({"keys": [
            {**public, "kid": kid} for kid in [*map(str, range(count - 1)), name]
        ]}).encode().ljust(size)
        return lambda **claims: jwt.encode(
            {"iss": self.url, "aud": "a", "sub": "u", "exp": int(time.time()) + 3600, **claims},
            key, "ES256", {"kid": name})

    def accepts(self, token):
        return self.server.must("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {
            "spec": {"token": token}})["status"].get("authenticated", False)


@contextlib.contextmanager
def provider_of(server, count, size=0):
    provider = Provider(server)
    sign = provider.publish(count, size)
    with serving(server, provider.respond) as provider.url:
        server.launch("--oidc-issuer-url", provider.url, "--oidc-client-id", "a",
                      "--oidc-signing-algs", "ES256", "--oidc-ca-file", server.folder + "/tls.crt")
        wait_for("the token is accepted", lambda: provider.accepts(sign()))
        yield provider, sign


def check_key_set(server, at_limit, past_limit, message):
    with provider_of(server, *at_limit) as (provider, sign):
        token = provider.publish(*past_limit)()
        wait_for("the server logs the limit",
                 lambda: not provider.accepts(token) and message in server.log())
        expect(provider.accepts(sign(sub="other")), "the previous keys stay")


@case
def keys_of_a_provider(server):
    check_key_set(server, (128,), (1280,), "more than 128 keys")


@case
def key_set_size(server):
    check_key_set(server, (1, MIB), (1, 10 * MIB), "larger than 1048576 bytes")


@case
def id_token_size(server):
    with provider_of(server, 1) as (provider, sign):
        token = sign(padding="a" * 24300)
        expect(32500 < len(token) <= 32768 and provider.accepts(token), "32 KiB are accepted")
        expect(not provider.accepts(sign(padding="a" * 243000)), "320 KiB are refused")


# -- Metrics adapters ------------------------------------------------------------------------------

@long_case
def metrics_of_an_autoscaler(server):
    """Metric N asks for N replicas, so the replica count shows the last metric that was read."""
    group, host = "external.metrics.k8s.io", "198.18.0.1"  # Endpoints cannot be on loopback.

    def respond(path, _):
        name = path.partition("?")[0].rpartition("/")[2]
        return json.dumps({"kind": "ExternalMetricValueList", "items": [{
            "metricName": name, "timestamp": "2026-01-01T00:00:00Z", "value": name[1:]}]}).encode()

    def replicas(name, count):
        server.apply([
            resource("v1", "ReplicationController", name, spec={"replicas": 40, "template": {
                "metadata": {"labels": {"app": name}},
                "spec": {"schedulerName": "none", "containers": [{"name": "c", "image": "i"}]}}}),
            resource("autoscaling/v2", "HorizontalPodAutoscaler", name, spec={
                "scaleTargetRef": {"apiVersion": "v1", "kind": "ReplicationController",
                                   "name": name},
                "maxReplicas": 1000, "metrics": [{"type": "External", "external": {
                    "metric": {"name": "m%d" % number},
                    "target": {"type": "AverageValue", "averageValue": "1"}}}
                    for number in range(1, count + 1)]})])

        def scaled():
            status = server.get("/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers/"
                                + name)["status"]
            known = [one for one in status.get("currentMetrics") or [] if one["type"]]
            return len(known) >= 64 and {status["desiredReplicas"]}

        return wait_for(name + " has its metrics", scaled)

    subprocess.run(["ip", "address", "replace", host, "dev", "lo"], check=True)
    server.launch()
    with serving(server, respond, host=host) as url:
        server.apply([
            resource("v1", "Service", "adapter", spec={"ports": [{"port": 443}]}),
            resource("v1", "Endpoints", "adapter", subsets=[{
                "addresses": [{"ip": host}], "ports": [{"port": int(url.rpartition(":")[2])}]}]),
            resource("apiregistration.k8s.io/v1", "APIService", "v1beta1." + group, spec={
                "group": group, "version": "v1beta1", "groupPriorityMinimum": 100,
                "versionPriority": 100, "insecureSkipTLSVerify": True,
                "service": {"namespace": "default", "name": "adapter"}})])
        expect(replicas("at", 64) == {64}, "all 64 metrics count")
        expect(replicas("past", 640) == {64}, "only the first 64 count")


# -- S3 and credential plugins ---------------------------------------------------------------------

def list_backup(server, url):
    code, text = source_limits_test.run(
        server, "backup", "list", "s3://bucket/p", "--backup-s3-endpoint", url,
        "--backup-s3-endpoint-ca", server.folder + "/tls.crt",
        env={"PATH": os.environ["PATH"], "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b"})
    expect(code == 1 and "no continuous backup" in text, "the retry gets the empty listing")


EMPTY_LISTING = b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"


@long_case
def s3_connect_timeout(server):
    with serving(server, lambda *_: EMPTY_LISTING, silent_handshakes=1) as url, lasting(5):
        list_backup(server, url)


@long_case
def s3_stall_timeout(server):
    responses = iter([None])
    with serving(server, lambda *_: next(responses, EMPTY_LISTING)) as url, lasting(15):
        list_backup(server, url)


@long_case
def credential_plugin_timeout(server):
    server.launch()
    make_certificate(server.folder, "IP:127.0.0.1")
    pid = pathlib.Path(server.folder, "pid")
    with lasting(60):
        code, text = source_limits_test.run_import(server, "--dry-run", user={"exec": {
            "apiVersion": "client.authentication.k8s.io/v1", "interactiveMode": "Never",
            "command": "sh", "args": ["-c", "echo $$ > %s; exec sleep 600" % pid]}})
    expect(code == 1 and "within a minute" in text, "the error names the limit")
    command_line = pathlib.Path("/proc", pid.read_text().strip(), "cmdline")
    wait_for("the plugin is stopped",
             lambda: not command_line.exists() or not command_line.read_bytes())


# -- Mirror ----------------------------------------------------------------------------------------

@case
def audit_batch_for_a_mirror(server):
    def post(size):
        return subprocess.run(
            [machine.kubectls()[-1], "--kubeconfig", config, "create", "--raw", "/", "-f", "-"],
            input='{"apiVersion":"audit.k8s.io/v1","kind":"EventList","items":[]}'.ljust(size),
            capture_output=True, text=True, timeout=TIMEOUT_S, check=False)

    make_certificate(server.folder, "IP:127.0.0.1")
    config = pathlib.Path(server.folder, "audit.kubeconfig")
    with source_limits_test.mirror_of(server, []) as (mirror, _):
        config.write_text(mirror.run(source_limits_test.MIRROR, "kubeconfig", "--user", "source",
                                     "--group", "reckon:audit-sources").stdout)
        expect(post(3 * MIB).returncode == 0, "3 MiB are accepted")
        expect("limit is 3145728" in post(30 * MIB).stderr, "the refusal names the limit")


@long_case
def queue_of_a_mirror(server):
    """The source is a real server. The mirror's disk is full, so it can record nothing."""
    def ask(*words):
        return subprocess.run([server.reckon, *words, "--data", data], capture_output=True,
                              text=True, check=True, timeout=TIMEOUT_S).stdout

    def status():
        return json.loads(ask("mirror", "status", "-o", "json"))

    def write():
        number = str(next(numbers))
        server.must("PATCH", CORE + "configmaps/m0", {"data": {"number": number}})
        return number

    def resize_disk(size):
        subprocess.run(["mount", "-o", "remount,size=%d" % size, disk], check=True)

    def has_logged(text):
        return text in log_path.read_text()

    server.launch()
    server.apply(config_maps("m", 1, "a" * (MIB - 100)))
    numbers, log_path = itertools.count(), pathlib.Path(server.folder, "mirror.log")
    disk = pathlib.Path(server.folder, "disk")
    data = disk / "data"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g", "none", disk], check=True)
    with contextlib.ExitStack() as stack:
        stack.callback(subprocess.run, ["umount", disk], check=True)
        mirror = stack.enter_context(daemon.Daemon(capped(
            server.reckon, "mirror", "--kubeconfig", server.folder + "/kubeconfig", "--data", data),
            log_path))
        stack.callback(mirror.kill)
        wait_for("the mirror is in sync", lambda: "staleSince" not in status())
        resize_disk(shutil.disk_usage(disk).used)
        wait_for("the journal is full", lambda: has_logged("cannot record a change") or
                 server.apply(config_maps("filler", 1, os.urandom(MIB // 2 - 100).hex())))
        for _ in range(200):
            write()
        expect(not has_logged("out of sync"), "200 MiB of changes wait")
        while not has_logged("out of sync"):
            expect(int(write()) < 2560, "the mirror gives up")
        last = write()
        resize_disk(1 << 30)
        wait_for("the gap is closed", lambda: len(status()["gaps"]) > 1 and
                 "staleSince" not in status())
        expect("too many waiting" in status()["gaps"][-1]["reason"], "the gap has its reason")
        wait_for("the last change is recorded", lambda: "number: \"%s\"" % last in ask(
            "blame", "configmap/m0", "-n", "default"))


if __name__ == "__main__":
    main()
