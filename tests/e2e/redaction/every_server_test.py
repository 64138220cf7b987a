#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""`reckon redact` succeeds only if no server has the value, and otherwise names the servers."""

import contextlib
import fcntl
import http.server
import os
import subprocess
import sys
import tempfile
import threading

from tests.e2e import server_group
from tests.e2e.server_group import expect, wait_for
from tests.support import selection

MAPS = "/api/v1/namespaces/default/configmaps"
VALUE = "hunter2-leaked-password"


def leak(group, name):
    with group.connect() as client:
        client.ask("POST", MAPS, {"metadata": {"name": name}, "data": {"password": VALUE}})
        client.ask("DELETE", MAPS + "/" + name)


def redact(group, number, *flags):
    return subprocess.run(
        [group.reckon, "redact", "--value-stdin", "--data", group.data(1), "--server",
         group.address(number), *flags], input=VALUE, text=True, capture_output=True, check=False)


def has_value(group, number, value=VALUE):
    return subprocess.run(["grep", "-rqF", value, group.data(number)], check=False).returncode == 0


def find_entry(group, name):
    with group.connect() as client:
        found = client.get("/record/history?type=configmap&namespace=default&name=" + name)
    return str(found["items"][0]["who"]["entry"])


def unwritable_queue(group):
    """As on a full disk, server 2 cannot replace the file with its pending erasures."""
    group.begin(2)
    leak(group, "app")
    os.mkdir(group.data(2) + "/purges")
    done = redact(group, 1, "--yes")
    expect(done.returncode == 1 and "Server 2 at" in done.stderr, done)
    expect("cannot write" in done.stderr and "Server 1 at" not in done.stderr, done)
    expect(has_value(group, 2) and not has_value(group, 1), "only server 2 has the value")
    group.kill(2)
    os.rmdir(group.data(2) + "/purges")
    group.start(2)
    done = redact(group, 1, "--yes", "--timeout", "60")
    expect(done.returncode == 0 and "Every server has completed" in done.stderr, done)
    expect(not has_value(group, 2), "no server has the value")


def waiting_counts(group):
    """Repeats of a request wait in the memory of server 2, with the value as a Secret's name."""
    group.begin(2)
    with group.connect(2) as client:
        for _ in range(3):
            client.ask("GET", "/api/v1/namespaces/default/secrets/" + VALUE, codes=[403],
                       headers={"Impersonate-User": "bob"})
    wait_for("the first is logged", lambda: VALUE in group.run(1, "log", "show").stdout)
    done = redact(group, 1, "--yes", "--timeout", "60")
    expect(done.returncode == 0 and "logged since the search" in done.stdout, done)
    group.processes[2].terminate()  # It writes all its counts.
    group.processes.pop(2).wait()
    expect(not has_value(group, 1) and not has_value(group, 2), "no server has the value")


def fetching_server(group):
    """The command is sent to a new server that does not have the first copy yet."""
    group.begin(1)
    leak(group, "app")
    for name in "a", "b":
        group.create(1, name)
    first, second = (find_entry(group, name) for name in ("a", "b"))
    for name in "a", "b":
        group.ask(1, "PATCH", f"{MAPS}/{name}", {"data": None})
    group.run(1, "log", "purge", first, "--yes")  # This takes a Raft snapshot.
    group.kill(1)
    group.start(1)
    # A server does not hand out entries that it has yet to purge.
    os.remove(group.data(1) + "/purges")
    os.mkdir(group.data(1) + "/purges")
    done = group.run(1, "log", "purge", second, "--yes", check=False)
    expect(done.returncode == 1 and "Server 1 at" in done.stderr, done)
    group.start(2, "--join", group.run(1, "member", "add").stdout.strip())
    wait_for("server 2 has the state", lambda: group.ask(2, "GET", MAPS + "/b")[0] == 200)
    leak(group, "copy")
    done = redact(group, 2, "--timeout", "60")
    expect(group.status(2)["firstIndex"] > int(first), "server 2 is still fetching")
    expect("configmap/app" in done.stdout, done)
    os.rmdir(group.data(1) + "/purges")
    done = redact(group, 2, "--yes", "--timeout", "60")
    expect(done.returncode == 0 and "configmap/app" in done.stdout, done)
    expect(not has_value(group, 1) and not has_value(group, 2), "no server has the value")


def expiring_server(group):
    """Retention drops entries after the command has opened the log, while it lists a bucket."""
    class Bucket(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            wait_for("the entry expires", is_trimmed)
            with contextlib.suppress(ConnectionError):  # The command may have tried again.
                self.send_error(403)

        def log_message(self, *_):
            pass

    def is_trimmed():
        if group.status(1)["firstIndex"] > int(entry):
            return True
        for _ in range(10):
            group.create(1, "filler", 900000)
            group.ask(1, "DELETE", MAPS + "/filler")
        return False

    group.begin(1)
    group.kill(1)
    group.start(1, "--retention-size", "1")
    wait_for("the API answers", lambda: group.ask(1, "GET", MAPS)[0] == 200)
    group.ask(1, "POST", MAPS, {"metadata": {"name": "app"}, "data": {"password": VALUE}})
    entry = find_entry(group, "app")
    with http.server.HTTPServer(("127.0.0.1", 0), Bucket) as bucket:
        threading.Thread(target=bucket.serve_forever, daemon=True).start()
        done = subprocess.run(
            [group.reckon, "redact", "cm/app", "--field", "password", "--data", group.data(1),
             "--backup-to", "s3://bucket/backup"], text=True, capture_output=True, check=False,
            env={**os.environ, "AWS_ENDPOINT_URL": "http://%s:%d" % bucket.server_address,
                 "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_REGION": "c"})
        bucket.shutdown()
    expect("older than the oldest retained entry" in done.stdout, done)


def trimmed_server(group):
    """Server 2 has the value only in its oldest snapshot, which a purge reaches too."""
    def is_trimmed():
        for _ in range(10):
            group.create(1, "filler", 900000)
            group.ask(1, "DELETE", MAPS + "/filler")
        return group.status(2)["firstIndex"] > int(entry)

    group.begin(1)
    group.start(2, "--join", group.run(1, "member", "add").stdout.strip(), "--retention-size", "1")
    group.ask(1, "POST", MAPS, {"metadata": {"name": "app"}, "data": {"password": VALUE}})
    entry = find_entry(group, "app")
    wait_for("server 2 drops the entry", is_trimmed)
    group.ask(1, "DELETE", MAPS + "/app")
    group.run(1, "log", "purge", entry, "--yes", "--timeout", "60")
    expect(not has_value(group, 1) and not has_value(group, 2), "no server has the value")


def two_at_once(group):
    """Two commands plan on the same entries while nothing can be committed."""
    values = [VALUE, "the-other-leaked-password"]
    group.begin(2)
    group.ask(1, "POST", MAPS, {"metadata": {"name": "app"}, "data": dict(zip("ab", values))})
    with group.connect() as client:
        revision = client.get(MAPS)["metadata"]["resourceVersion"]
    group.ask(1, "DELETE", MAPS + "/app")
    commands = []
    for number, value in enumerate(values, 1):
        # The command flushes its plan before it commits, and a full pipe holds it there.
        reading, writing = os.pipe()
        os.write(writing, b"\n" * fcntl.fcntl(writing, fcntl.F_GETPIPE_SZ))
        command = subprocess.Popen(
            ["stdbuf", "-oL", group.reckon, "redact", "--value-stdin", "--yes", "--timeout", "60",
             "--data", group.data(number)], stdin=subprocess.PIPE, stdout=writing, stderr=writing)
        os.close(writing)
        command.stdin.write(value.encode())
        command.stdin.close()
        wait_for("the command has planned", lambda pid=command.pid: is_writing_output(pid))
        commands.append((command, reading))
    outputs = []
    for command, reading in commands:
        with open(reading, encoding="utf-8") as pipe:
            outputs.append(pipe.read().strip())
        expect(command.wait() == 0, outputs)
    expect("Searching again" in outputs[1], outputs)
    for number in 1, 2:
        wait_for("the past is readable",
                 lambda n=number: group.ask(n, "GET", f"/at/{revision}{MAPS}/app")[0] == 200)
        past = group.ask(number, "GET", f"/at/{revision}{MAPS}/app")[1]
        expect(past.count("RedactedByReckon") == 2 and "leaked" not in past, past)
        expect(not any(has_value(group, number, value) for value in values), "no file has a value")


def many_at_once(group):
    """Each command erases the entry in which the others look for their values."""
    group.begin(1)
    pki = group.data(1) + "/pki/"
    with group.connect() as client:
        revision = client.ask("POST", MAPS, {"metadata": {"name": "app"}, "data": {
            key: VALUE + key * 8 for key in "abcde"}})["metadata"]["resourceVersion"]
        client.ask("DELETE", MAPS + "/app")
    commands = [subprocess.Popen(
        [group.reckon, "redact", "configmap/app", "--field", key, "--yes", "--timeout", "60",
         "--server", group.address(1), "--cert", pki + "admin.crt", "--key", pki + "admin.key",
         "--ca", pki + "ca.crt", "--encryption-keys", pki + "ca.key"]) for key in "abcde"]
    expect([command.wait() for command in commands] == [0] * 5, "all succeed")
    wait_for("the past is readable",
             lambda: group.ask(1, "GET", f"/at/{revision}{MAPS}/app")[0] == 200)
    past = group.ask(1, "GET", f"/at/{revision}{MAPS}/app")[1]
    expect(past.count("RedactedByReckon") == 5 and not has_value(group, 1), past)


def is_writing_output(pid):
    with open(f"/proc/{pid}/wchan", encoding="ascii") as file:
        return "pipe_write" in file.read()


CASES = [trimmed_server, expiring_server, unwritable_queue, fetching_server, two_at_once,
         many_at_once, waiting_counts]


def main():
    server_group.enter()
    for case in selection.chosen(CASES, sys.argv[2:]):
        with tempfile.TemporaryDirectory() as folder, \
                server_group.Group(sys.argv[1], folder) as group:
            case(group)


if __name__ == "__main__":
    main()
