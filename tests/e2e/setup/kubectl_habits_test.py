#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""reckon accepts kubectl-style arguments, on a new cluster and with only a kubeconfig."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile

from tests.e2e import server_group
from tests.e2e.server_group import expect


def check(group, folder):
    (folder / "kubectl-reckon").symlink_to(group.reckon)
    (folder / "kubectl").symlink_to(group.kubectl_command(1)[0])
    environment = {**os.environ, "KUBECONFIG": str(folder / "kubeconfig"), "HOME": str(folder),
                   "RECKON_DATA": str(folder), "PATH": "%s:%s" % (folder, os.environ["PATH"])}

    def run(line, says="", code=0):
        done = subprocess.run(["kubectl", "reckon", *line.split()], env=environment, cwd=folder,
                              capture_output=True, text=True, check=False)
        expect(done.returncode == code and says in done.stdout + done.stderr, (line, says, done))
        return done.stdout

    first = json.loads(group.create(1, "settings")[1])["metadata"]["resourceVersion"]
    group.kubectl(1, "patch", "configmap", "settings", "-p",
                  '{"data": {"a": "red"}, "immutable": true}')
    for flags, count in (("-ndefault -ojson", 2), ("-n=default --json --since 1h30m", 2),
                         ("-o=json --since " + first, 1)):
        expect(len(json.loads(run("history configmap settings " + flags))["items"]) == count, flags)
    expect("configmap/settings" in run("diff -15m..", "starting at the oldest revision"), "a diff")
    run("diff -15m.. configmap settings -o json-patch", "was created", code=1)
    run("rollback configmap settings --to -15m", "before this cluster", code=1)
    run("rollback configmap settings --dry-run=server --to " + first, "cannot be applied", code=1)
    run("rollback configmap settings --dry-run --replace -o json --to " + first, '"replace"')
    run("histroy", 'Did you mean "reckon history"?', code=2)

    expect(json.loads(run("status -o json --timeout 1m30s")), "the status as JSON")
    run("member ls", group.address(1))
    run("log verify")
    run("log show --last 5", "settings")
    (folder / "ann").write_text(group.run(1, "kubeconfig", "--user", "ann").stdout)
    run("status --kubeconfig ann", "no administrator's certificate", code=2)
    for line in ("encryption key", "log key", "log checkpoint", "ca status", "version --cluster",
                 "token ls", "signing-key ls", "doctor", "ca rotate", "snapshot save file",
                 "redact configmap settings -ndefault", "kubeconfig --user bob", "kubeconfig"):
        done = subprocess.run([group.reckon, *line.split()], env=environment, cwd=folder,
                              capture_output=True, text=True, check=False)
        expect(done.returncode == 0 or "--data" in done.stderr or line == "doctor", (line, done))


def main():
    server_group.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-habits-") as folder, server_group.Group(
            sys.argv[1], folder, "--max-state-size", "2Gi", "--retention-days", "30d") as group:
        group.begin(1)
        check(group, pathlib.Path(folder))


if __name__ == "__main__":
    main()
