# SPDX-License-Identifier: Apache-2.0
"""The kinds of damage that a disk or an operator does to a file, and a log to do them to."""

import base64
import json
import os
import re
import signal
import subprocess
from pathlib import Path

from tests.e2e.server_group import expect, wait_for

BLOCK = 4096
CONFIGMAPS = "/api/v1/namespaces/default/configmaps"


def used_size(path):
    """Journal files are allocated in advance."""
    return len(path.read_bytes().rstrip(b"\0"))


def overwrite(path, offset, content):
    with path.open("r+b") as file:
        file.seek(offset)
        file.write(content[:max(path.stat().st_size - offset, 0)])


def flip(path, offset):
    with path.open("rb") as file:
        file.seek(offset)
        overwrite(path, offset, bytes(byte ^ 4 for byte in file.read(1)))


def middle_block(path):
    return used_size(path) // 2 // BLOCK * BLOCK


KINDS = {
    "deleted": lambda path, old: path.unlink(),
    "emptied": lambda path, old: os.truncate(path, 0),
    "truncated": lambda path, old: os.truncate(path, used_size(path) // 2),
    "a bit at the start": lambda path, old: flip(path, min(41, used_size(path) // 4)),
    "a bit in the middle": lambda path, old: flip(path, used_size(path) // 2),
    "a bit at the end": lambda path, old: flip(path, max(used_size(path) - 2, 0)),
    "a lost write": lambda path, old: overwrite(path, middle_block(path), bytes(BLOCK)),
    "a misdirected write": lambda path, old: overwrite(
        path, 0, path.read_bytes()[middle_block(path) + 16:][:BLOCK]),
    "an old copy": lambda path, old: path.write_bytes(old.read_bytes() if old.exists() else b""),
}


def kind_of(name):
    return re.sub(r"-[0-9a-f]+$", "", name)


def files(data):
    """One file of each kind, relative to `data`: the one that was written last."""
    paths = sorted((path for path in Path(data).rglob("*") if path.is_file()),
                   key=lambda path: path.stat().st_mtime_ns)
    return {kind_of(path.name): path.relative_to(data) for path in paths}


def copy_running(group, number, target):
    """Copy a server's data directory. The server is paused, because it renames files."""
    process = group.processes[number]
    process.send_signal(signal.SIGSTOP)
    try:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        subprocess.run(["cp", "-a", "--sparse=always", group.data(number), target], check=True)
    finally:
        process.send_signal(signal.SIGCONT)


def fill(group):
    """Write until every server has turned a journal file into a segment."""
    def has_segment():
        """Only 2 MiB at once stay in the journal's files, and an apply is one entry."""
        manifest.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": [
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name},
             "data": {"a": base64.b64encode(os.urandom(600000)).decode()}} for name in fillers]}))
        subprocess.run([group.reckon, "apply", "-f", manifest, "--kubeconfig",
                        group.folder + "/kubeconfig"], check=True, stdout=subprocess.DEVNULL)
        return all(any(Path(group.data(number)).glob("volume-*")) for number in group.processes)

    manifest = Path(group.folder, "fillers.json")
    fillers = ["filler-%d" % number for number in range(4)]
    wait_for("there is a segment", has_segment)
    for name in fillers:
        group.ask(1, "DELETE", CONFIGMAPS + "/" + name)


def write(group, number, name):
    """Create a ConfigMap, and wait for a leader if there is none."""
    wait_for(name + " is created", lambda: group.create(number, name)[0] in (201, 409))


def names(group, number):
    """The server's ConfigMaps, once it answers."""
    def read():
        code, text = group.ask(number, "GET", CONFIGMAPS)
        return code == 200 and {item["metadata"]["name"] for item in json.loads(text)["items"]}

    return wait_for("server %d answers" % number, read)


def members(group, number):
    lines = group.run(number, "member", "list", "--json").stdout.splitlines()
    return {member["id"]: member for member in map(json.loads, lines)}


def wait_until_repaired(group, number):
    """`log verify` also makes the server look at damage before the next scrub would."""
    def is_repaired():
        member = members(group, number).get(number, {})
        return (member.get("firstIndex") == 1 and member.get("history") == "complete" and
                group.run(number, "log", "verify", check=False).returncode == 0)

    wait_for("server %d is repaired" % number, is_repaired)
    expect(not list(Path(group.data(number)).glob("damaged-*")), "the damaged files are deleted")
