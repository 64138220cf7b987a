#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A deleted value leaves all files after the retention, although nobody writes.

    quiet_test.py RECKON [CASE...]
"""

import datetime
import json
import os
import pathlib
import subprocess
import time

from tests.e2e.retention import file_search
from tests.e2e.retention.clock_group import run_cases
from tests.e2e.server_group import expect, wait_for
from tests.support import daemon

MAPS = "/api/v1/namespaces/default/configmaps"
MIRROR = 9
MERKLE_SPAN = 256


def has_value(group, number, value):
    return file_search.has_value(group.data(number), value)


def ask(group, method, path, body=None):
    """A jump of the clock closes connections and starts an election."""
    def attempt():
        code, text = group.ask(1, method, path, body)
        return code < 300 and json.loads(text)
    return wait_for("the server answers", attempt)


def create(group, name, numbers):
    """Returns the value and its revision."""
    value = os.urandom(24).hex()
    created = ask(group, "POST", MAPS, {"metadata": {"name": name}, "data": {"a": value}})
    wait_for("all have the value", lambda: all(has_value(group, one, value) for one in numbers))
    return value, created["metadata"]["resourceVersion"]


def delete(group, name, numbers):
    ask(group, "DELETE", f"{MAPS}/{name}")
    wait_for("all have the deletion", lambda: not any(name in group.run(
        one, "object", "list", "/configmaps/default/").stdout for one in numbers))


def wait_until_gone(group, value, numbers):
    def is_gone():
        group.hurry()
        return not any(has_value(group, one, value) for one in numbers)
    wait_for("no file has the value", is_gone)


def metric(group, name):
    return next(float(line.split()[1]) for line in group.ask(1, "GET", "/metrics")[1].splitlines()
                if line.startswith(name + " "))


def doctor(group):
    return next(line for line in group.run(1, "doctor", check=False).stdout.splitlines()
                if line.split()[1:2] == ["history"])


def every_server(group):
    everyone = [1, 2, 3, MIRROR]
    group.begin(3)
    pathlib.Path(group.data(MIRROR)).parent.mkdir()
    group.processes[MIRROR] = daemon.Daemon(group.reckon_command(
        MIRROR, "mirror", "--kubeconfig", group.folder + "/kubeconfig", "--data",
        group.data(MIRROR), "--retention-days", "1"), group.folder + "/mirror.log")
    kept = create(group, "kept", everyone)[0]
    first = create(group, "first", everyone)[0]
    second, revision = create(group, "second", everyone)
    delete(group, "first", everyone)
    checkpoint = pathlib.Path(group.folder, "checkpoint")
    checkpoint.write_text(group.run(1, "log", "checkpoint").stdout)
    group.pass_hours(12)
    delete(group, "second", everyone)
    group.pass_hours(14)
    wait_until_gone(group, first, everyone)
    expect(all(has_value(group, one, second) for one in everyone), "the later deletion is retained")
    oldest = wait_for("the status follows", lambda: (
        status := group.status(1))["oldestRevision"] > int(revision) and status)
    expect(ask(group, "GET", f"/at/{oldest['oldestRevision']}{MAPS}/second")["data"]["a"] == second,
           "the oldest state can be read")
    expect(group.ask(1, "GET", f"/at/{oldest['oldestRevision'] - 1}{MAPS}")[0] == 410, "no earlier")
    group.pass_hours(12)
    wait_until_gone(group, second, everyone)

    for number in 1, 2, 3:
        group.kill(number)
        group.start(number)
        group.run(number, "log", "verify", "--since", str(checkpoint))
    token = wait_for("a token", lambda: group.run(1, "member", "add").stdout.strip())
    group.start(4, "--join", token)
    wait_for("a new server has the state", lambda: kept in group.ask(4, "GET", MAPS + "/kept")[1])
    start = wait_for("the status is known", lambda: group.status(1).get("oldestRevision"))
    wait_for("and the history", lambda: kept in group.ask(4, "GET", f"/at/{start}{MAPS}/kept")[1])


def stopped_follower(group):
    """The entries that a follower lacks expire on the others."""
    group.begin(3)
    value = create(group, "app", [1, 2, 3])[0]
    group.kill(3)
    delete(group, "app", [1, 2])
    kept = create(group, "kept", [1, 2])[0]
    group.pass_hours(26)
    wait_until_gone(group, value, [1, 2])
    group.start(3)
    wait_for("it has the state", lambda: kept in group.ask(3, "GET", MAPS + "/kept")[1])
    group.pass_hours(26)
    wait_until_gone(group, value, [3])


def last_entry(group):
    """No election and no other write follows the deletion."""
    group.begin(1)
    value = create(group, "app", [1])[0]
    delete(group, "app", [1])
    deleted_s = time.time()
    group.pass_hours(26)
    wait_until_gone(group, value, [1])
    oldest_s = wait_for("the metric follows", lambda: (
        seconds := metric(group, "reckon_history_oldest_timestamp_seconds")) > deleted_s - 3600
        and seconds)
    shown = datetime.datetime.fromtimestamp(oldest_s, datetime.timezone.utc).strftime("%FT%TZ")
    expect(group.status(1)["oldestTime"] == shown, group.status(1))
    expect(doctor(group).startswith("ok ") and shown in doctor(group), doctor(group))
    create(group, "later", [1])
    group.run(1, "log", "verify")


def backup(group):
    """The backup keeps what has expired, and continues without a gap."""
    destination = group.folder + "/disk/backup"
    os.makedirs(destination)
    group.flags += ("--backup-to", destination)
    group.begin(1)
    value = create(group, "app", [1])[0]
    delete(group, "app", [1])

    def is_shipped():
        group.hurry()
        return (status := group.status(1))["backupIndex"] == status["appliedIndex"]

    wait_for("the backup has the deletion", is_shipped)
    group.pass_hours(26)
    wait_until_gone(group, value, [1])
    create(group, "later", [1])
    wait_for("the backup continues", is_shipped)
    key = pathlib.Path(group.folder, "key")
    key.write_text(group.run(1, "backup", "key").stdout)
    done = subprocess.run([group.reckon, "backup", "verify", destination, "--backup-key", key],
                          capture_output=True, text=True, check=False)
    expect(done.returncode == 0 and "gap" not in done.stdout + done.stderr, done)


def absent_witness(group):
    """The witness returns after all entries around its last checkpoint have expired."""
    folder = pathlib.Path(group.folder, "witness")
    folder.mkdir()
    group.flags += ("--witness", str(folder / "checkpoints"), "--witness-entries", "1")
    group.begin(1)

    def is_witnessed():
        group.hurry()
        return (status := group.status(1))["witnessIndex"] == status["appliedIndex"]

    value = create(group, "app", [1])[0]
    delete(group, "app", [1])
    wait_for("the witness has a checkpoint", is_witnessed)
    away = folder.rename(group.folder + "/away")
    with group.connect() as client:
        for number in range(MERKLE_SPAN):
            client.request("POST", MAPS, {"metadata": {"name": f"m{number}"}})
    wait_for("the witness is missed", lambda: group.status(1)["witness"] == "away")
    group.pass_hours(26)
    wait_until_gone(group, value, [1])
    away.rename(folder)
    wait_for("the witness accepts a new checkpoint", is_witnessed)


def size_limit(group):
    def is_cut():
        for _ in range(10):
            group.create(1, "filler", 900000)
            group.ask(1, "DELETE", MAPS + "/filler")
        group.hurry()
        return metric(group, "reckon_history_cut_by_size") == 1

    group.flags += ("--retention-size", "1")
    group.begin(1)
    expect(metric(group, "reckon_history_cut_by_size") == 0, "a young log is not cut")
    wait_for("the size limit drops entries", is_cut)
    expect(doctor(group).startswith("warning ") and "--retention-size 1 " in doctor(group),
           doctor(group))


if __name__ == "__main__":
    run_cases([every_server, stopped_follower, last_entry, backup, absent_witness, size_limit])
