#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The limits of docs/reference/limits.md for a server's shared resources, manifests and admission,
at the limit and at ten times the limit. limit_cases.py has the usage.
"""

import contextlib
import os
import pathlib
import resource as rlimit
import socket
import subprocess

from tests.e2e.limits.limit_cases import (
    CORE, case, expect, lasting, long_case, main, resource, wait_for)
from tests.e2e.limits.memory_cap import MIB
from tests.e2e.server_group import TIMEOUT_S
from tests.e2e.webhooks import webhook_server

API = ("127.0.0.1", 6443)
CONNECTIONS_MAX = 32768 + 3 * 64
ADMISSION = "admissionregistration.k8s.io/v1"
FLOW_CONTROL = "flowcontrol.apiserver.k8s.io/v1"
RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"],
        "resources": ["configmaps"]}

# -- Manifests -------------------------------------------------------------------------------------


def write_manifest(folder, name, size=0):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / (name + ".yaml")).write_text(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n#" % name + " " * size)


def launch_with_manifests(server, write):
    folder = pathlib.Path(server.folder, "manifests")
    write(folder)
    server.launch("--manifests", folder)
    return folder


def await_map(server, name):
    wait_for(name + " is applied",
             lambda: server.send("GET", CORE + "configmaps/" + name)[0] == 200)


@case
def manifest_size_and_depth(server):
    """The directory itself is the first of the 8 levels."""
    def write(folder):
        write_manifest(folder.joinpath(*"d" * 7), "deep")
        write_manifest(folder, "large", 4 * MIB - 100)
        write_manifest(folder, "too-large", 40 * MIB)

    folder = launch_with_manifests(server, write)
    await_map(server, "deep")
    await_map(server, "large")
    server.await_log("too-large.yaml: larger than 4194304 bytes")
    write_manifest(folder.joinpath(*"d" * 80), "too-deep")
    server.await_log("8 levels of directories")


@long_case
def manifest_files(server):
    def write(folder, count=1000):
        for i in range(count):
            write_manifest(folder, "m%d" % i)

    folder = launch_with_manifests(server, write)
    wait_for("all files are applied", lambda: len(server.get(CORE + "configmaps")["items"]) > 1000)
    write(folder, 10000)
    server.await_log("more than 1000 files")


@case
def servers_and_nodes_of_up(server):
    for flag, limit in (("--servers", 9), ("--nodes", 64)):
        done = subprocess.run(
            [server.reckon, "up", "--data", server.data(1), flag, str(10 * limit)],
            capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        expect(done.returncode != 0 and " %d" % limit in done.stderr.replace(str(10 * limit), ""),
               "the error names the limit: " + done.stderr)


# -- Shared resources ------------------------------------------------------------------------------

@long_case
def memory_of_flow_schemas(server):
    """A FlowSchema takes two to three times its stored size in memory."""
    def add(numbers):
        for number in numbers:
            server.must("POST", "/apis/%s/flowschemas" % FLOW_CONTROL, resource(
                FLOW_CONTROL, "FlowSchema", "s%d" % number, spec={
                    "priorityLevelConfiguration": {"name": "catch-all"}, "rules": [{
                        "subjects": [{"kind": "User", "user": {"name": "u" * (MIB - 4096)}}],
                        "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}]}]}))
        server.get(CORE + "configmaps")

    server.launch()
    add(range(10))
    expect("limit: 32 MiB" not in server.log(), "10 MiB are loaded")
    add(range(10, 100))
    server.await_log("limit: 32 MiB")


def send_unread_request(server, path):
    """Returns the connection and the status code. The rest of the response stays unread."""
    connection = server.tls.wrap_socket(socket.create_connection(API, TIMEOUT_S),
                                        server_hostname=API[0])
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(b"GET %s HTTP/1.1\r\nHost: a\r\n\r\n" % path.encode())
    return connection, int(connection.recv(12)[9:])


def launch_with_large_object(server):
    """A control character takes six bytes in JSON, so a response has 2.7 MB."""
    server.launch()
    pathlib.Path("/proc/sys/net/ipv4/tcp_wmem").write_text("4096 16384 65536")  # Of this namespace.
    server.must("POST", CORE + "configmaps", resource(
        "v1", "ConfigMap", "large", data={"a": "\x01" * 450000}))
    return CORE + "configmaps/large"


@long_case
def connections(server):
    """The connections send nothing, so the server keeps each for only 10 s."""
    def descriptors():
        return len(os.listdir("/proc/%d/fd" % server.processes[1].pid))

    def flood():
        peak = 0
        with contextlib.ExitStack() as stack:
            for number in range(count):
                source = ("127.0.1.%d" % (1 + number % 200), 0)  # One address has too few ports.
                stack.enter_context(socket.create_connection(API, TIMEOUT_S, source))
                if number % 1000 == 999:
                    peak = max(peak, descriptors() - before)
            print("  the server held %d of %d connections" % (peak, count))
            expect(peak <= CONNECTIONS_MAX, "at most 32,768, and 64 on each of 3 threads")
            server.must("POST", CORE + "configmaps?dryRun=All", resource("v1", "ConfigMap", "m"))
        return peak

    allowed = rlimit.getrlimit(rlimit.RLIMIT_NOFILE)[1]
    rlimit.setrlimit(rlimit.RLIMIT_NOFILE, (allowed, allowed))
    count = min(allowed - 200, 40000)
    if count <= CONNECTIONS_MAX:
        print("not tested: more than %d connections, the limit of file descriptors" % count)
    server.launch(memory=2048 * MIB)
    server.revision()
    before = descriptors()
    # On a busy machine, the first connections can expire before the last are open.
    wait_for("the server holds 8,192 connections", lambda: flood() >= 8192)
    wait_for("the connections are released", lambda: descriptors() < before + 100)


@long_case
def client_that_reads_nothing(server):
    def is_open():
        """The server's end is ESTABLISHED. The client cannot see the end behind unread data."""
        return ":%04X 01 " % connection.getsockname()[1] in pathlib.Path(
            "/proc/net/tcp").read_text()

    path = launch_with_large_object(server)
    with lasting(60):
        connection, code = send_unread_request(server, path)
        expect(code == 200, "the response begins")
        wait_for("the server closes the connection", lambda: not is_open())


# -- Admission -------------------------------------------------------------------------------------

def add_webhooks(server, count=1, warnings=()):
    folder = server.folder + "/webhook"
    bundle = webhook_server.make_certificate(folder, "IP:127.0.0.1")
    hook = webhook_server.Server(folder, ("127.0.0.1", 0)).start()
    hook.hooks["review"] = lambda _: webhook_server.allow(warnings=warnings)
    server.apply([resource(ADMISSION, "ValidatingWebhookConfiguration", "w", webhooks=[{
        "name": "w%d.example.com" % i, "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "timeoutSeconds": 30, "rules": [RULE], "objectSelector": {"matchLabels": {"a": "b"}},
        "clientConfig": {"url": "https://%s:%d/review" % hook.server_address, "caBundle": bundle}}
        for i in range(count)])])


def hooked_map(**fields):
    return ("POST", CORE + "configmaps?dryRun=All",
            resource("v1", "ConfigMap", "m", {"labels": {"a": "b"}}, **fields))


@case
def warnings_of_a_response(server):
    def received(*texts):
        warnings[:] = texts
        server.must(*hooked_map())
        return [one.split('"')[1] for one in server.client.response.headers.get_all("Warning")]

    warnings = []
    server.launch()
    add_webhooks(server, warnings=warnings)
    at_limit = [letter * 1000 for letter in "abcd"]
    expect(received(*at_limit) == at_limit, "4 warnings of 1,000 bytes are passed on")
    expect(1000 < len(received("a" * 10240)[0]) <= 1024, "a long warning is cut")
    total = sum(map(len, received(*("%01000d" % i for i in range(40)))))
    expect(4000 <= total < 5200, "about 4 KiB are passed on, not %d" % total)


@case
def request_to_a_webhook(server):
    """A control character takes six bytes in JSON. An update has the old object too."""
    def update_with(key, size):
        """Grow the object while no webhook selects it."""
        server.must("PATCH", CORE + "configmaps/m", {"data": {key: "\x01" * size}})
        return "PATCH", CORE + "configmaps/m?dryRun=All", {"metadata": {"labels": {"a": "b"}}}

    server.launch()
    add_webhooks(server)
    server.must("POST", CORE + "configmaps", resource(
        "v1", "ConfigMap", "m", data={"a": "\x01" * 345000}))
    server.must(*update_with("b", 345000))
    server.refused(413, "8 MiB for one request to a webhook", *update_with("c", 345000))


@long_case
def requests_of_one_write(server):
    """Each webhook gets its own request of 2.7 MB."""
    request = hooked_map(data={"a": "\x01" * 450000})
    server.launch()
    add_webhooks(server, 47)
    server.must(*request)
    add_webhooks(server, 470)
    server.refused(413, "128 MiB for all", *request)


if __name__ == "__main__":
    main()
