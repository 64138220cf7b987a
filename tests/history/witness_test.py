#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A witness (C2SP tlog-witness), implemented by the test, detects a rewritten log.

    witness_test.py RECKON

The witness is down at first, then answers without a valid cosignature, and then catches up. Next,
the server continues from an older copy of its data. The witness must refuse the new checkpoints,
and the server must report that in its status, in doctor and in its log messages.
"""

import base64
import hashlib
import http.server
import os
import shutil
import subprocess
import sys
import tempfile
import threading

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

from tests.history import world
from tests.support.polling import wait_for

KEY = ed25519.Ed25519PrivateKey.generate()
TYPED_KEY = b"\4" + KEY.public_key().public_bytes(
    serialization.Encoding.Raw, serialization.PublicFormat.Raw)
KEY_ID = hashlib.sha256(b"witness/1\n" + TYPED_KEY).digest()[:4]


def cosign(note):
    """The signature line of C2SP tlog-cosignature."""
    time, text = 1700000000, note.partition("\n\n")[0] + "\n"
    signature = KEY.sign(("cosignature/v1\ntime %d\n%s" % (time, text)).encode())
    return "\u2014 witness/1 %s\n" % base64.b64encode(
        KEY_ID + time.to_bytes(8, "big") + signature).decode()


def join(left, right):
    return hashlib.sha256(b"\1" + left + right).digest()


def goes_on(old_size, old_root, size, root, proof):
    """Verify a consistency proof (RFC 9162, section 2.1.4.2)."""
    if old_size == size:
        return not proof and old_root == root
    if old_size & (old_size - 1) == 0:
        proof = [old_root] + proof
    if not proof:
        return False
    first, last = old_size - 1, size - 1
    while first & 1:
        first, last = first >> 1, last >> 1
    old, new = proof[0], proof[0]
    for one in proof[1:]:
        if last == 0:
            return False
        if first & 1 or first == last:
            old, new = join(one, old), join(one, new)
            while not first & 1 and first:
                first, last = first >> 1, last >> 1
        else:
            new = join(new, one)
        first, last = first >> 1, last >> 1
    return last == 0 and old == old_root and new == root


class Witness(http.server.BaseHTTPRequestHandler):
    """Stores the last checkpoint and the status codes of its responses."""

    size, root, answers = 0, b"", []
    does_sign = False

    def do_POST(self):  # noqa: N802
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        head, _, note = text.partition("\n\n")
        old, *proof = head.split("\n")
        origin, size, root = note.split("\n")[:3]
        code, body = self.judge(int(old.split(" ")[1]), [base64.b64decode(one) for one in proof],
                                int(size), base64.b64decode(root))
        if self.path != "/w/add-checkpoint" or not origin.startswith("reckon.dev/"):
            code, body = 404, ""
        if code == 200 and Witness.does_sign:
            body = cosign(note)
        Witness.answers.append(code)
        self.send_response(code)
        self.send_header("Content-Length", str(len(body.encode())))
        self.end_headers()
        self.wfile.write(body.encode())

    def judge(self, old, proof, size, root):
        if old != Witness.size:
            return 409, "%d\n" % Witness.size
        if old and not goes_on(old, Witness.root, size, root, proof):
            return 422, "another log\n"
        Witness.size, Witness.root = size, root
        return 200, "\u2014 witness/1 AAAA\n"

    def log_message(self, *_):
        pass


def put(api, count):
    for number in range(count):
        api.ask("POST", "/api/v1/namespaces/default/configmaps",
                {"metadata": {"generateName": "one-%d-" % number}})


def wait_for_status(cluster, word):
    wait_for("the server's status says " + word,
             lambda: word in cluster.run("status", "--data", cluster.data(1)).split(), retry_on=())


def doctor(cluster):
    told = subprocess.run([cluster.reckon, "doctor", "--data", cluster.data(1)], text=True,
                          capture_output=True, check=False, timeout=world.TIMEOUT_S).stdout
    return next(line for line in told.splitlines() if " witness " in line)


def check(cluster, api, server):
    wait_for_status(cluster, "away")
    threading.Thread(target=server.serve_forever, daemon=True).start()
    wait_for("the server retries after a response without a cosignature",
             lambda: Witness.answers.count(200) > 1)
    if doctor(cluster).startswith("ok "):
        raise SystemExit("the doctor says: %s" % doctor(cluster))
    Witness.does_sign = True
    wait_for_status(cluster, "good")
    if cluster.stop() != [0]:
        raise SystemExit("the server did not end well")
    shutil.copytree(cluster.data(1), cluster.data(1) + ".before")
    cluster.start(1)
    api = world.Api(cluster)
    put(api, 50)
    wait_for_status(cluster, "good")
    while Witness.size < 50:
        put(api, 1)
    cluster.stop()
    shutil.rmtree(cluster.data(1))
    os.rename(cluster.data(1) + ".before", cluster.data(1))
    cluster.start(1)
    wait_for_status(cluster, "contradicts")  # The log is now shorter than the witnessed one.
    put(world.Api(cluster), Witness.size)
    seen = Witness.answers.count(422)
    wait_for("the witness refuses other entries", lambda: Witness.answers.count(422) > seen)
    wait_for_status(cluster, "contradicts")
    if not doctor(cluster).startswith("error "):
        raise SystemExit("the doctor says: %s" % doctor(cluster))
    with open(os.path.join(cluster.folder, "trace1"), encoding="utf-8") as trace:
        if "the log was rewritten" not in trace.read():
            raise SystemExit("nothing in the trace")
    print("%d answers, of which %d say that it is another log" % (
        len(Witness.answers), Witness.answers.count(422)))


def main():
    os.environ["no_proxy"] = "127.0.0.1"
    with tempfile.TemporaryDirectory(prefix="reckon-witness-") as folder, \
            http.server.ThreadingHTTPServer(("127.0.0.1", 0), Witness,
                                            bind_and_activate=False) as server:
        server.server_bind()  # Reserve the port without listening yet.
        cluster, api = world.start(
            sys.argv[1], folder, "--witness", "http://127.0.0.1:%d/w" % server.server_port,
            "--witness-entries", "1", "--witness-key",
            "witness/1+%s+%s" % (KEY_ID.hex(), base64.b64encode(TYPED_KEY).decode()))
        try:
            server.server_activate()
            check(cluster, api, server)
        finally:
            cluster.abort()


if __name__ == "__main__":
    main()
