#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The HTTP/2 and connection limits of docs/reference/limits.md, at the limit and at ten times the
limit, on a server whose memory is capped.

    connection_limits_test.py RECKON [WORD]

WORD selects the cases whose name contains it.
"""

import base64
import collections
import contextlib
import itertools
import os
import resource
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import types

from tests.e2e import server_group
from tests.e2e.limits.memory_cap import MIB, cap
from tests.e2e.limits.tenants import capped_server
from tests.e2e.server_group import TIMEOUT_S, expect, wait_for
from tests.support import https, selection

API = ("127.0.0.1", 6443)
MAPS = "/api/v1/namespaces/default/configmaps"
QUIET_WATCH = MAPS + "?watch=1&labelSelector=none"
NODE_WATCH = "/api/v1/pods?watch=1&fieldSelector=spec.nodeName%3Da"
DATA, HEADERS, RST_STREAM, SETTINGS, PING, WINDOW_UPDATE, CONTINUATION = 0, 1, 3, 4, 6, 8, 9
END_STREAM, END_HEADERS = 1, 4
REFUSED_STREAM, CANCEL = 7, 8
STATUS_200 = 0x88  # ":status: 200" in HPACK's static table.
FRAME_SIZE, DEFAULT_WINDOW = 16384, 65535


def literal(text):
    """A string of at most 16 KiB in HPACK (RFC 7541, 5.2)."""
    high, low = divmod(len(text) - 127, 128)
    return bytes([len(text)] if high < 0 else [127, 128 + low, high]) + text.encode()


class Client:
    """Writes raw frames, because an HTTP/2 library would keep to the server's limits.

    Its streams start with an empty window, so a response stays on the server until read().
    """

    def __init__(self, group, context=None, token=None):
        self.token = token
        context = context or https.admin_context(group.data(1))
        context.set_alpn_protocols(["h2"])
        self.socket = context.wrap_socket(socket.create_connection(API, TIMEOUT_S),
                                          server_hostname=API[0])
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.ids = itertools.count(1, 2)
        self.windows = collections.defaultdict(lambda: DEFAULT_WINDOW)
        self.bodies = collections.defaultdict(bytes)
        self.is_ok, self.resets, self.ended = {}, {}, set()
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0, struct.pack("!HI", 4, 0))
        self.send(WINDOW_UPDATE, 0, 0, struct.pack("!I", 1 << 30))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def send(self, kind, flags, stream, payload=b""):
        self.socket.sendall(
            len(payload).to_bytes(3, "big") + struct.pack("!BBI", kind, flags, stream) + payload)

    def receive(self):
        """Handle one frame, and return its type."""
        header = self.input.read(9)
        if len(header) < 9:
            raise ConnectionResetError("the server closed the connection")
        kind, flags, stream = struct.unpack("!BBI", header[3:])
        payload = self.input.read(int.from_bytes(header[:3], "big"))
        if kind == HEADERS:
            self.is_ok[stream] = payload[0] == STATUS_200
        elif kind == DATA:
            self.bodies[stream] += payload
            if flags & END_STREAM:
                self.ended.add(stream)
        elif kind == RST_STREAM:
            self.resets[stream] = int.from_bytes(payload, "big")
        elif kind == WINDOW_UPDATE:
            self.windows[stream] += int.from_bytes(payload, "big")
        return kind

    def until(self, condition):
        while not condition():
            self.receive()

    def ping(self):
        """Returns when the server has read all earlier frames."""
        self.send(PING, 0, 0, bytes(8))
        while self.receive() != PING:
            pass

    def request(self, method, path, flags=END_HEADERS | END_STREAM):
        fields = {":method": method, ":scheme": "https", ":path": path, ":authority": API[0],
                  "content-type": "application/" + (
                      "merge-patch+json" if method == "PATCH" else "json")}
        if self.token is not None:
            fields["authorization"] = "Bearer " + self.token
        stream = next(self.ids)
        self.send(HEADERS, flags, stream, b"".join(
            b"\0" + literal(name) + literal(value) for name, value in fields.items()))
        return stream

    def upload(self, stream, body):
        """Stops early if the server answers. The stream stays open."""
        for start in range(0, len(body), FRAME_SIZE):
            self.until(lambda: stream in self.is_ok or
                       min(self.windows[0], self.windows[stream]) >= FRAME_SIZE)
            if stream in self.is_ok:
                return
            self.send(DATA, 0, stream, body[start:start + FRAME_SIZE])
            self.windows[0] -= FRAME_SIZE
            self.windows[stream] -= FRAME_SIZE

    def succeeds(self, stream):
        self.until(lambda: stream in self.is_ok or stream in self.resets)
        return self.is_ok.get(stream, False)

    def read(self, stream):
        self.send(WINDOW_UPDATE, 0, stream, struct.pack("!I", 1 << 30))
        self.until(lambda: stream in self.ended)
        return self.bodies.pop(stream).decode()


def concurrent_streams(group):
    with Client(group) as client:
        for first in range(0, 2500, 50):
            streams = [client.request("GET", MAPS + "?watch=true&labelSelector=none")
                       for _ in range(50)]
            expect({client.succeeds(one) for one in streams} == {first < 250},
                   "only the first 250 streams open")
        expect(set(client.resets.values()) == {REFUSED_STREAM}, "the others can be retried")


def bodies_in_flight(group):
    body = b'{"metadata":{"name":"m"}}'.ljust(MIB)
    with Client(group) as client:
        streams = [client.request("POST", MAPS + "?dryRun=All", END_HEADERS) for _ in range(160)]
        for stream in streams:
            client.upload(stream, body)
        for stream in streams[16:]:
            expect("limit: 16 MiB" in client.read(stream), "the refusal names the limit")
        for stream in streams[:16]:
            client.send(DATA, END_STREAM, stream)
            expect('"kind":"ConfigMap"' in client.read(stream), "the first 16 MiB are accepted")


def unread_responses(group):
    """A control character takes six bytes in JSON, so 25 responses are just over 64 MiB."""
    large = {"metadata": {"name": "large"}, "data": {"a": "\x01" * 450000}}
    expect(group.ask(1, "POST", MAPS, large)[0] == 201, "the ConfigMap is created")
    with Client(group) as client:
        for number in range(250):
            stream = client.request("GET", MAPS + "/large")
            expect(client.succeeds(stream) == (number < 25), "only 25 responses are buffered")
        expect("limit: 64 MiB" in client.read(stream), "the refusal names the limit")
        client.read(1)
        expect(client.succeeds(client.request("GET", MAPS + "/large")), "reading makes room")


def burst(client, count, method, path):
    """Send the requests in one TLS record, so that all start before the first is answered."""
    frames = []
    client.socket, real = types.SimpleNamespace(sendall=frames.append), client.socket
    streams = []
    for _ in range(count):
        streams.append(client.request(method, path, END_HEADERS))
        client.send(DATA, END_STREAM, streams[-1], b"{}" if method == "PATCH" else b"")
    client.socket = real
    client.socket.sendall(b"".join(frames))
    return streams


def bursts(group):
    """Each response or event has 2.7 MB, as in unread_responses()."""
    path = "/api/v1/namespaces/kube-public/configmaps"
    large = {"metadata": {"name": "large", "labels": {"large": ""}}, "data": {"a": "\x01" * 450000}}
    expect(group.ask(1, "POST", path, large)[0] == 201, "the ConfigMap is created")
    with Client(group) as client:
        streams = burst(client, 220, "GET", path + "?watch=true&labelSelector=large")
        for _ in streams:  # The server gives the watches their turns between the pings.
            client.ping()
        expect(group.ask(1, "GET", path + "/large")[0] == 200, "other clients are served")
        last = max(one for one in streams if client.succeeds(one))
        client.send(WINDOW_UPDATE, 0, last, struct.pack("!I", 1 << 30))
        for stream in streams:
            if stream != last:
                client.send(RST_STREAM, 0, stream, struct.pack("!I", CANCEL))
        client.until(lambda: client.bodies[last].endswith(b"\n"))
        expect(b'"ADDED"' in client.bodies[last], "a paused watch continues when there is room")
    for method, query, refusal in (("GET", "/large", '"code":429'),
                                   ("PATCH", "/large?dryRun=All", "ended with status 200")):
        with Client(group) as client:
            streams = burst(client, 30, method, path + query)
            refused = [one for one in streams if not client.succeeds(one)]
            expect(len(refused) == 5, "25 responses are buffered, not %d" % (30 - len(refused)))
            expect(refusal in client.read(refused[0]), "the client learns what happened")


def survives(group, send_frames, count):
    with Client(group) as client:
        try:
            send_frames(client, count)
            return client.succeeds(client.request("GET", "/version"))
        except (ConnectionError, ssl.SSLError):
            return False


def stream_resets(group):
    def reset(client, count):
        for _ in range(count):
            stream = client.request("POST", MAPS, END_HEADERS)
            client.send(RST_STREAM, 0, stream, struct.pack("!I", CANCEL))

    expect(survives(group, reset, 1000), "a burst of 1,000 resets is allowed")
    expect(not survives(group, reset, 10000), "10,000 resets close the connection")


def unread_pings(group):
    def ping(client, count):
        for _ in range(count // 500):
            client.socket.sendall(500 * struct.pack("!BHBBIQ", 0, 8, PING, 0, 0, 0))

    expect(survives(group, ping, 500), "a burst of 500 pings is allowed")
    expect(not survives(group, ping, 10000000), "endless pings close the connection")


def continuation_frames(group):
    def continue_headers(client, count):
        stream = client.request("GET", "/version", END_STREAM)
        for flags in [0] * (count - 1) + [END_HEADERS]:
            client.send(CONTINUATION, flags, stream)

    expect(survives(group, continue_headers, 8), "8 frames are allowed")
    expect(not survives(group, continue_headers, 80), "80 frames close the connection")


def file_descriptors(group):
    """Many hosts allow a process fewer descriptors than the server's limit of connections."""
    pid = group.processes[1].pid
    descriptors = "/proc/%d/fd" % pid
    before = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    with Client(group) as client, contextlib.ExitStack() as stack:
        client.ping()
        room = len(os.listdir(descriptors)) + 50
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (room, before[1]))
        for _ in range(500):
            stack.enter_context(socket.create_connection(API, TIMEOUT_S))
        wait_for("the descriptors are used up", lambda: len(os.listdir(descriptors)) >= room)
        stream = client.request("POST", MAPS, END_HEADERS)
        client.send(DATA, END_STREAM, stream, b'{"metadata":{"name":"beside"}}')
        expect('"kind":"ConfigMap"' in client.read(stream), "an open connection can still write")
    wait_for("connections are accepted again", lambda: group.ask(1, "GET", "/readyz")[0] == 200)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, before)


def certified(group, name, subject, signer):
    """A TLS context with a new client certificate."""
    key, path = "%s/%s.pem" % (group.folder, name), "/apis/certificates.k8s.io/v1/"
    request = subprocess.run(
        ["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
         "-keyout", key, "-subj", subject], check=True, capture_output=True).stdout
    path += "certificatesigningrequests"
    with group.connect() as admin, open(key, "ab") as file:
        admin.ask("POST", path, {"metadata": {"name": name}, "spec": {
            "request": base64.b64encode(request).decode(), "signerName": "kubernetes.io/" + signer,
            "usages": ["digital signature", "client auth"]}})
        admin.ask("PATCH", "%s/%s/approval" % (path, name), {
            "status": {"conditions": [{"type": "Approved", "status": "True"}]}})
        file.write(base64.b64decode(wait_for("the certificate is issued", lambda: admin.get(
            path + "/" + name)["status"].get("certificate"))))
    return https.context(group.data(1) + "/pki/ca.crt", key)


def bind(group, role, subject):
    expect(group.ask(1, "POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
        "metadata": {"name": "test-" + subject["name"]}, "subjects": [subject],
        "roleRef": {"kind": "ClusterRole", "name": role}})[0] == 201, "a binding")


def token_with_role(group, role):
    accounts = "/api/v1/namespaces/default/serviceaccounts"
    bind(group, role, {"kind": "ServiceAccount", "namespace": "default", "name": role})
    with group.connect() as admin:
        admin.ask("POST", accounts, {"metadata": {"name": role}})
        return admin.ask("POST", "%s/%s/token" % (accounts, role), {"spec": {}})["status"]["token"]


def watch_until_refused(stack, tls, path, token=None):
    """Open one connection for each watch. Returns their number, and the last one."""
    last = None
    for count in range(8000):
        client = stack.enter_context(https.Client("%s:%d" % API, tls, token))
        response = client.open("GET", path)
        if response.status != 200:
            expect(response.status == 429 and response.headers["Retry-After"] and
                   b"memory budget" in response.read(), "the refusal names the limit")
            expect(response.will_close, "a connection that was not admitted is closed")
            print(count, "watches of", path, flush=True)
            return count, last
        last = client
    raise SystemExit("no watch is refused")


def check_admitted_connection(client):
    """With no room left, it is refused only the requests that do not end."""
    for path, is_endless in (
            (MAPS, False), (MAPS + "?watch=false", False), (MAPS + "?watch=true", True),
            ("/api/v1/watch/namespaces/default/configmaps", True),
            ("/apis/apps/v1/watch/deployments", True), ("/%zz?watch=true", False),
            ("/api/v1/namespaces/default/pods/a/log?follow=true", True),
            ("/api/v1/namespaces/watch/configmaps", False)):
        stream = client.request("GET", path)
        expect((not client.succeeds(stream) and '"code":429' in client.read(stream)) == is_endless,
               "%s is %s" % (path, "refused" if is_endless else "served"))


def fill_with_connections(group, stack, user, node):
    token = token_with_role(group, "admin")
    admitted = stack.enter_context(Client(group, https.context(
        group.data(1) + "/pki/ca.crt", group.folder + "/user.pem")))
    expect(admitted.succeeds(admitted.request("GET", QUIET_WATCH)), "a watch keeps it open")
    count, last = watch_until_refused(stack, user, MAPS + "?watch=1")
    expect(count > 1500, "a user gets about 1,800 watches")
    other = stack.enter_context(Client(group))  # This keeps the user well beyond the limit.
    expect(all([other.succeeds(other.request("GET", QUIET_WATCH)) for _ in range(100)]),
           "another user gets watches")
    anonymous = https.anonymous_context(group.data(1))
    for tls, path, code in ((user, MAPS, 200), (anonymous, "/readyz", 200),
                            (user, "/api/v1/watch/namespaces/default/configmaps", 429)):
        with https.Client("%s:%d" % API, tls) as client:
            expect(client.request("GET", path)[0] == code, "%s gives %d" % (path, code))
            expect(client.response.will_close == (tls is user), "only the user is not kept")
    for tls, own_token, path in ((group.tls, None, MAPS + "?watch=1"), (node, None, NODE_WATCH),
                                 (anonymous, token, MAPS + "?watch=1")):
        with https.Client("%s:%d" % API, tls, own_token) as client:
            expect(client.open("GET", path).status == 200, "other users can watch")
    check_admitted_connection(admitted)
    expect(group.create(1, "when-limited")[0] == 201, "an administrator can write")
    expect(any(b"when-limited" in line for line in last.response), "admitted watches go on")
    for _ in range(3000):  # These stop within the handshake.
        stack.enter_context(socket.create_connection(API, TIMEOUT_S)).sendall(b"\x16\3\1\x3f\0")
    expect(group.create(1, "when-full")[0] == 201, "an administrator can still write")
    with group.connect(token=token) as client:
        client.ask("POST", MAPS, {"metadata": {"name": "by-token"}})


def fill_with_streams(group, stack):
    for _ in range(100):
        client = stack.enter_context(Client(group))
        streams = [client.request("GET", QUIET_WATCH) for _ in range(200)]
        if not all([client.succeeds(one) for one in streams]):
            expect("memory budget" in client.read(streams[-1]), "the refusal is named")
            expect(client.succeeds(client.request("GET", MAPS)), "other requests are served")
            return
    raise SystemExit("no stream is refused")


def fill_with_unfinished_requests(group, stack, is_served):
    """No body is sent, and the last client reads no response."""
    for request in [("POST", MAPS, END_HEADERS)] * 25 + [("GET", "/version")]:
        client = stack.enter_context(Client(group))
        streams = [client.request(*request) for _ in range(250)]
        client.ping()
    expect(not client.succeeds(streams[-1]) and client.resets[streams[-1]] == REFUSED_STREAM,
           "the excess can be retried")
    expect(is_served(), "other users are served")


def connections_fit_into_memory(reckon):
    with capped_server(reckon) as group:
        user = certified(group, "user", "/CN=user", "kube-apiserver-client")
        node = certified(group, "node", "/O=system:nodes/CN=system:node:a",
                         "kube-apiserver-client-kubelet")
        bind(group, "view", {"kind": "User", "name": "user"})

        def is_served():
            with https.Client("%s:%d" % API, user) as client:
                return client.open("GET", MAPS + "?watch=1").status == 200

        wait_for("the user has access", is_served)
        with contextlib.ExitStack() as stack:
            fill_with_connections(group, stack, user, node)
        wait_for("closed connections make room", is_served)
        with contextlib.ExitStack() as stack:
            fill_with_streams(group, stack)
            expect(is_served(), "the streams of one user leave room for others")
        wait_for("closed streams make room",
                 lambda: group.metrics()["reckon_memory_used_bytes"] < MIB)
        with contextlib.ExitStack() as stack:
            fill_with_unfinished_requests(group, stack, is_served)
        with open("/proc/%d/status" % group.processes[1].pid, encoding="ascii") as status:
            print(*(line for line in status if line.startswith(("VmHWM", "RssAnon"))))


CASES = [concurrent_streams, bodies_in_flight, unread_responses, bursts, stream_resets,
         unread_pings, continuation_frames, file_descriptors]


def main(reckon, *words):
    cases = list(selection.chosen([connections_fit_into_memory, *CASES], words))
    if connections_fit_into_memory in cases:
        cases.remove(connections_fit_into_memory)
        connections_fit_into_memory(reckon)
    with tempfile.TemporaryDirectory(prefix="reckon-limits-") as work, \
            server_group.Group(reckon, work) as group:
        group.begin(1)
        cap(group.processes[1].pid)
        for number, case in enumerate(cases):
            print(case.__name__, flush=True)
            case(group)
            expect(group.create(1, "after-%d" % number)[0] == 201, "the server takes writes")


if __name__ == "__main__":
    server_group.enter()
    main(*sys.argv[1:])
