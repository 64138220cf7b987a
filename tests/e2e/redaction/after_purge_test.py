#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A purge erases an entry everywhere, and only erased versions count as erased. A purge of 0.10.0
leaves an object unknown, and nothing takes that for the whole object.

    after_purge_test.py RECKON [CASE...]
"""

import base64
import json
import pathlib
import subprocess
import sys
import tempfile

from tests.e2e import server_group
from tests.e2e.backup_history_test import wait_until_shipped
from tests.e2e.redaction.backup_test import PLACEHOLDER, restore, snapshot_revisions
from tests.e2e.redaction.every_server_test import MAPS, VALUE, has_value, redact
from tests.e2e.server_group import expect, wait_for
from tests.support import selection
from tests.upgrade import releases

APP = MAPS + "/app"
PODS = "/api/v1/namespaces/default/pods"


def set_token(client, token):
    return client.ask("PATCH", APP, {"data": {"token": token}})["metadata"]["resourceVersion"]


def leak(client):
    """Returns the revisions before the value, and of the value."""
    created = client.ask("POST", MAPS, {"metadata": {"name": "app", "labels": {"team": "shop"}},
                                        "data": {"token": "none", "app.conf": "a = 1\n" * 80}})
    return created["metadata"]["resourceVersion"], set_token(client, VALUE)


def run_old(group, *words, text=None):
    """Runs a command of 0.10.0 on server 1."""
    done = subprocess.run([releases.binary("0.10.0") or sys.exit(77), *map(str, words), "--yes",
                           "--data", group.data(1)],
                          input=text, text=True, capture_output=True, check=False)
    expect(done.returncode == 0, done)
    return done


def purge(group, revision):
    """Leaves a stub."""
    return run_old(group, "log", "purge", "--revision", revision)


def whole_entry(group):
    """The purge reaches the snapshots and the backup, and later versions stay whole."""
    def data_at(number, revision):
        return json.loads(group.ask(number, "GET", f"/at/{revision}{APP}")[1])["data"]

    backup = group.folder + "/backup"
    group.begin(1)
    group.kill(1)
    group.start(1, "--backup-to", backup, "--backup-snapshot-interval", "1s")
    wait_for("the API answers", lambda: group.ask(1, "GET", MAPS)[0] == 200)
    with group.connect() as client:
        whole, leaked = leak(client)
        done = group.run(1, "log", "purge", "--revision", leaked, "--yes", check=False)
        expect(done.returncode == 1 and "change or delete them first" in done.stderr, done)
        kept = client.ask("PATCH", APP, {"data": {"more": "1"}})["metadata"]["resourceVersion"]
        wait_for("a snapshot has the value", lambda: group.create(1, "filler")
                 and group.ask(1, "DELETE", MAPS + "/filler")
                 and max(snapshot_revisions(backup) + [0]) >= int(kept))
        snapshot = max(snapshot_revisions(backup))
        fixed = set_token(client, "replaced")
    wait_until_shipped(group, 1)
    done = group.run(1, "log", "purge", "--revision", leaked, "--yes", "--timeout", "60")
    expect("files of the backup" in done.stdout and not has_value(group, 1), done)
    versions = [data_at(1, one) for one in (whole, leaked, kept, fixed)]
    expect([one["token"] for one in versions] == ["none", PLACEHOLDER, PLACEHOLDER, "replaced"]
           and all("app.conf" in one for one in versions), versions)
    done = group.run(1, "log", "purge", "--revision", leaked, "--yes", check=False)
    expect(done.returncode == 0 and "erased already" in done.stderr, done)
    group.kill(1)
    for flags, token in ((("--to", leaked), PLACEHOLDER),
                         (("--to", snapshot, "--since", snapshot), PLACEHOLDER), ((), "replaced")):
        done = restore(group, backup, *flags)
        expect(done.returncode == 0 and not has_value(group, 2), done)
        expect(("configmaps/app -n default" in done.stderr) == (token == PLACEHOLDER), done)
        group.start(2)
        wait_for("the API answers", lambda: group.ask(2, "GET", APP)[0] == 200)
        expect(json.loads(group.ask(2, "GET", APP)[1])["data"]["token"] == token, flags)
        group.kill(2)


def rotated_secret(group):
    """A key rotation changes the ciphertext of a value, which is still what the entry wrote."""
    def encode(text):
        return base64.b64encode(text.encode()).decode()

    def run_purge(*flags):
        return group.run(1, "log", "purge", "--revision", leaked, "--yes", "--timeout", "60",
                         *flags, check=False)

    secret = "/api/v1/namespaces/default/secrets/db"
    group.begin(1)
    with group.connect() as client:
        leaked = client.ask("POST", secret[:-3], {"metadata": {"name": "db"}, "data": {
            "password": encode(VALUE), "user": encode("first")}})["metadata"]["resourceVersion"]
        client.ask("PATCH", secret, {"data": {"user": encode("second")}})
        group.run(1, "encryption", "rotate")
        rotated = client.get(secret)["metadata"]["resourceVersion"]
        done = run_purge()
        expect(done.returncode == 1 and "db -n default: data.password\n" in done.stderr, done)
        data = client.get(f"/at/{rotated}{secret}")["data"]
        expect(data["password"] == encode(VALUE), "what is live stays")
        client.ask("PATCH", secret, {"data": {"password": encode("replaced")}})
        done = subprocess.run([group.reckon, "log", "purge", "--revision", leaked, "--yes",
                               "--kubeconfig", group.folder + "/kubeconfig"],
                              text=True, capture_output=True, check=False)
        expect(done.returncode == 1 and "nothing was erased" in done.stderr, done)
        done = run_purge()
        expect(done.returncode == 0, done)
        for revision in leaked, rotated:
            code, text = client.request("GET", f"/at/{revision}{secret}")
            expect(code == 200 and encode(VALUE) not in text, text)
    done = redact(group, 1)
    expect("has no copy" in done.stderr, done)


def later_copies(group):
    """Later versions have the value inside kubectl's annotation, or encrypted."""
    def apply(kind, member, mode, token=VALUE):
        manifest = pathlib.Path(group.folder, "manifest.json")
        manifest.write_text(json.dumps({
            "apiVersion": "v1", "kind": kind, "metadata": {"name": "app"},
            member: {"mode": mode, "token": token}}), encoding="ascii")
        return group.kubectl(1, "apply", "--validate=false", "-f", manifest,
                             "-o", "jsonpath={.metadata.resourceVersion}")

    def run_purge(revision, *flags):
        return group.run(1, "log", "purge", "--revision", revision, "--yes", "--timeout", "60",
                         *flags, check=False)

    def version():
        return json.loads(group.ask(1, "GET", APP)[1])["metadata"]["resourceVersion"]

    group.begin(1)
    for kind, member in ("ConfigMap", "data"), ("Secret", "stringData"):
        leaked = apply(kind, member, "first")
        apply(kind, member, "second")
        apply(kind, member, "second", "replaced")
        done = run_purge(leaked, "--keep-live")
        expect(done.returncode == 0 and "has no copy" in redact(group, 1).stderr, done)
    with group.connect() as client:
        client.ask("DELETE", APP)
        leaked = leak(client)[1]
    group.kill(1)
    group.start(1, "--encrypt-resources", "configmaps")
    wait_for("the API answers", lambda: group.ask(1, "GET", APP)[0] == 200)
    wait_for("the object is encrypted", lambda: version() != leaked)
    done = run_purge(leaked)
    expect(done.returncode == 1 and "change or delete them first" in done.stderr, done)
    with group.connect() as client:
        set_token(client, "replaced")
    done = run_purge(leaked)
    expect(done.returncode == 0 and "has no copy" in redact(group, 1).stderr, done)


def placeholders(group):
    """A patch or plan never writes a placeholder, and a fork warns of one."""
    def fork(revision, *flags):
        done = subprocess.run([sys.argv[1], "fork", "--at", revision, *flags, "--data",
                               tempfile.mkdtemp(dir=group.folder) + "/fork"],
                              text=True, capture_output=True, check=False)
        expect(done.returncode == 0, done)
        return "was erased" in done.stderr

    def check_forks(*flags):
        expect([fork(one, *flags) for one in (whole, leaked, fixed)] == [False, True, False], flags)

    group.begin(1)
    with group.connect() as client:
        whole, leaked = leak(client)
        fixed = set_token(client, "replaced")
        group.run(1, "log", "purge", "--revision", leaked, "--yes", "--timeout", "60")
        diff = f"/record/diff?namespace=default&from={whole}&to=%s&patch=%s"
        item = client.get(diff % (leaked, "true"))["items"][0]
        expect(item["erased"] and "patch" not in item, item)
        client.ask("GET", diff % (leaked, "plan"), codes=[400])
        expect("patch" in client.get(diff % (fixed, "true"))["items"][0], "a later one is whole")
    kubeconfig = pathlib.Path(group.folder, "kubeconfig")
    kubeconfig.write_text(group.run(1, "kubeconfig").stdout, encoding="ascii")
    check_forks("--kubeconfig", kubeconfig)
    group.kill(1)
    check_forks("--from", group.data(1))


def marker_words(group):
    """Beside a redaction, a text with the marker words is an ordinary one."""
    text = f"{PLACEHOLDER} and reckon.dev/redacted"
    group.begin(1)
    with group.connect() as client:
        client.ask("POST", MAPS, {"data": {"text": text}, "metadata": {
            "name": "runbook", "annotations": {"reckon.dev/redacted": "true"}}})
        leaked = leak(client)[1]
        worded = set_token(client, PLACEHOLDER)
        for name in "runbook", "app":
            client.ask("DELETE", f"{MAPS}/{name}")
    expect(redact(group, 1, "--yes", "--timeout", "60").returncode == 0, "it is erased")
    expect("was erased" in group.run(1, "history", "cm/app").stderr, "the redaction counts")
    expect("was erased" not in group.run(1, "history", "cm/runbook").stderr, "the text does not")
    done = group.run(1, "rollback", "cm/app", "--to", leaked, "--yes", check=False)
    expect(done.returncode == 1 and "redacted" in done.stdout + done.stderr, done)
    group.run(1, "rollback", "cm/app", "cm/runbook", "--to", worded, "--yes")
    expect(text in group.ask(1, "GET", MAPS + "/runbook")[1], "the runbook is back")


def readers(group):
    group.begin(1)
    with group.connect() as client:
        whole, leaked = leak(client)
        seen, missed = set_token(client, "second"), set_token(client, "third")
    purge(group, leaked)
    group.kill(1)  # The next start loads the purge's Raft snapshot, so a watch must use the log.
    group.start(1)
    wait_for("the API answers", lambda: group.ask(1, "GET", APP)[0] == 200)
    with group.connect() as client:
        code, text = client.request(
            "GET", f"{MAPS}?watch=1&resourceVersion={seen}&timeoutSeconds=3")
        status = json.loads(text.splitlines()[0])
        expect(status.get("object", status).get("code") == 410, ("the watch expires", code, text))
        exact = MAPS + "?resourceVersionMatch=Exact&resourceVersion="
        client.ask("GET", exact + seen, codes=[410])
        client.get(exact + whole)

        code, text = client.request("GET", "/record/fork?at=" + seen)
        expect(code == 410 and "configmaps/app -n default" in text, text)
        code, fork = client.fetch("GET", "/record/fork")
        expect(code == 200 and b"app.conf" in fork and b"reckon.dev/redacted" not in fork,
               "a fork of the present has the live object")

        diff = f"/record/diff?namespace=default&from={whole}&to={missed}&patch="
        item = client.get(diff + "true")["items"][0]
        expect(item["erased"] and "patch" not in item, item)
        expect("plan would be wrong" in client.ask("GET", diff + "plan", codes=[400])["message"],
               "no plan has the object")
    policy = group.folder + "/policy.yaml"
    with open(policy, "w", encoding="ascii") as file:
        file.write("{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: RequestResponse}]}")
    exported = group.run(1, "log", "export", "--format", "audit", "--audit-policy-file", policy)
    event, = (one for one in map(json.loads, exported.stdout.splitlines())
              if one["annotations"].get("reckon.dev/revision") == missed)
    expect("responseObject" not in event and event["annotations"]["reckon.dev/erased"], event)


def raft_snapshot(group):
    """The purge takes a Raft snapshot while the value is live. The log then has no copy."""
    group.begin(2)
    with group.connect() as client:
        leaked = leak(client)[1]
        expect("does not reach live objects" in purge(group, leaked).stderr, "the purge warns")
        set_token(client, "replaced")
    expect(has_value(group, 1) and has_value(group, 2), "the snapshots have the value")
    done = redact(group, 1)
    expect(done.returncode == 1 and "which --yes erases too" in done.stderr, done)
    done = group.run(1, "redact", "configmap/app", "--field", "token", check=False)
    expect("give it with --value-stdin" in done.stderr, done)
    done = redact(group, 1, "--yes", "--timeout", "60")
    expect("Every server has completed" in done.stderr and "does not reach" in done.stdout, done)
    expect(not has_value(group, 1) and not has_value(group, 2), "no server has the value")
    done = group.run(1, "log", "purge", "--revision", leaked, "--yes", check=False)
    expect(done.returncode == 0 and "Every server has completed" in done.stderr, done)


def oldest_snapshot(group):
    """Server 2 starts at a snapshot with the real object, which server 1 knows only in part."""
    def is_trimmed():
        for _ in range(10):
            group.create(1, "filler", 900000)
            group.ask(1, "DELETE", MAPS + "/filler")
        return group.ask(2, "GET", f"/at/{leaked}{APP}")[0] == 410

    group.begin(1)
    group.start(2, "--join", group.run(1, "member", "add").stdout.strip())
    with group.connect() as client:
        leaked = leak(client)[1]
    purge(group, leaked)
    group.kill(2)
    group.start(2, "--retention-size", "1")
    wait_for("server 2 drops the entry", is_trimmed)
    with group.connect() as client:
        last = client.get(MAPS)["metadata"]["resourceVersion"]
        set_token(client, "replaced")
    wait_for("server 2 has the value", lambda: VALUE in group.ask(2, "GET", f"/at/{last}{APP}")[1])
    done = redact(group, 1, "--yes", "--timeout", "60")
    expect(done.returncode == 0 and "snapshot of server 2" in done.stdout, done)
    code, text = group.ask(2, "GET", f"/at/{last}{APP}")
    expect(code == 200 and VALUE not in text and "app.conf" in text, text)

    # Without the value, a command cannot tell what that snapshot has.
    group.ask(1, "DELETE", APP)
    for _ in range(2):
        done = group.run(1, "redact", "configmap/app", "--field", "token", "--yes", check=False)
        expect(done.returncode == 1 and "versions of the object unknown" in done.stderr, done)
        expect("every server has" not in (done.stdout + done.stderr).lower(), done)


def finished_pod(group):
    """A rollback reads past the erased versions of other pods to find that this one has ended."""
    def create(name, token):
        return client.ask("POST", PODS, {
            "metadata": {"name": name, "annotations": {"token": token}},
            "spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a"}]}
        })["metadata"]["resourceVersion"]

    group.begin(1)
    wait_for("pods can be created", lambda: group.ask(
        1, "GET", "/api/v1/namespaces/default/serviceaccounts/default")[0] == 200)
    with group.connect() as client:
        running = create("migrate", "none")
        create("redacted", VALUE)
        purged = create("purged", "none")
        client.ask("PATCH", PODS + "/migrate/status", {"status": {"phase": "Succeeded"}})
        for name in "migrate", "redacted", "purged":
            client.ask("DELETE", f"{PODS}/{name}")
    done = redact(group, 1, "--yes", "--timeout", "60")
    expect(done.returncode == 0, done)
    purge(group, purged)
    with group.connect() as client:
        plan = client.request("POST", "/record/rollback", {
            "to": running, "dryRun": True,
            "objects": [{"resource": "pods", "namespace": "default", "name": "migrate"}]})
    expect(plan[0] == 200 and "starts over" not in plan[1] and "has finished" in plan[1], plan)


CASES = [whole_entry, rotated_secret, later_copies, placeholders, marker_words, readers,
         raft_snapshot, oldest_snapshot, finished_pod]


def main():
    server_group.enter()
    for case in selection.chosen(CASES, sys.argv[2:]):
        with tempfile.TemporaryDirectory() as folder, \
                server_group.Group(sys.argv[1], folder) as group:
            case(group)


if __name__ == "__main__":
    main()
