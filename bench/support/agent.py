# SPDX-License-Identifier: Apache-2.0
"""A real node beside a server of servers.py, in the network namespace of the benchmark."""

import contextlib
import json
import os
import shutil
import subprocess
from typing import Any, Iterator, Sequence

from bench.support.servers import Process, Server
from tests.e2e.host import workload
from tests.programs.harness import TIMEOUT_S, expect, wait_for

ADDRESS = "10.213.0.1"
NODE = "node1"


def add_uplink() -> None:
    """A node needs an address and a default route. This one leads nowhere."""
    for words in (["link", "add", "lan", "type", "bridge"], ["link", "set", "lan", "up"],
                  ["address", "add", ADDRESS + "/24", "dev", "lan"],
                  ["route", "add", "default", "via", "10.213.0.254"]):
        subprocess.run(["ip", *words], check=True)


def wait_for_node(server: Server) -> None:
    def takes_pods() -> object:
        code, text = server.ask("GET", "/api/v1/nodes/" + NODE)
        node = json.loads(text) if code == 200 else None
        return node and not node["spec"].get("taints") and any(
            (one["type"], one["status"]) == ("Ready", "True")
            for one in node["status"].get("conditions", []))

    wait_for("the node is ready", takes_pods)


@contextlib.contextmanager
def reckon_agent(server: Server, wrapper: Sequence[Any] = ()) -> Iterator[Process]:
    """The process of an agent that has workload.IMAGE. Its data directory is FOLDER/agent.

    It runs a copy of the binary, so that it shares no pages of it with the server.
    """
    group = server.group
    data = group.folder + "/agent"
    command = [shutil.copy(group.reckon, group.folder), "agent", "--data", data,
               "--cgroup-parent", os.path.basename(group.folder)]
    token = group.run(1, "token", "create").stdout.strip()
    with open(data + ".log", "ab") as log:
        process = subprocess.Popen(
            [*wrapper, *command, "--name", NODE, "--address", ADDRESS, "--join", token],
            stdout=subprocess.PIPE, stderr=log, text=True)
    try:
        expect(any("serves at" in line for line in process.stdout or []), "the agent starts")
        subprocess.run([group.reckon, "image", "import", workload.write_image(group.folder),
                        "--data", data], check=True, stdout=subprocess.DEVNULL)
        wait_for_node(server)
        yield process
    finally:
        process.terminate()
        process.wait(timeout=TIMEOUT_S)
        subprocess.run([*command, "--down", "--log-level", "warn"], check=True,
                       stdout=subprocess.DEVNULL)
