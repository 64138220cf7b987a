# SPDX-License-Identifier: Apache-2.0
"""reckon and etcd as key-value stores, on the same faulty hosts."""

import base64
import contextlib
import http.client
import json
import subprocess
from typing import Any

from bench.support.servers import Json
from tests.e2e.availability.faulty_group import SERVERS, FaultyGroup
from tests.support import https

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


class Reckon(FaultyGroup):  # type: ignore[misc]  # The harness has no annotations.
    def put(self, client: Any, key: str, value: str) -> bool:
        body = {"metadata": {"name": key}, "data": {"value": value}}
        return client.fetch("POST", CONFIG_MAPS, body)[0] == 201

    def contents(self, number: int) -> dict[str, str]:
        """Empty if the server refuses the read."""
        items = json.loads(self.ask(number, "GET", CONFIG_MAPS)[1]).get("items", [])
        return {item["metadata"]["name"]: item["data"].get("value") for item in items}


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def decode(text: str) -> str:
    return base64.b64decode(text).decode()


def call_etcd(client: http.client.HTTPConnection, method: str, body: Json) -> Json:
    client.request("POST", "/v3/" + method, json.dumps(body).encode())
    response = client.getresponse()
    text = response.read()
    if response.status != 200:
        raise http.client.HTTPException(text)
    return json.loads(text)


class Etcd(FaultyGroup):  # type: ignore[misc]
    def __init__(self, program: str, folder: str) -> None:
        super().__init__(program, folder)
        self.program = program

    def begin(self, count: int) -> None:
        for number in SERVERS[:count]:
            self.start(number)

    def start(self, number: int) -> None:
        clients = "http://%s:2379" % self.ip(number)
        peers = {one: "http://%s:2380" % self.ip(one) for one in SERVERS}
        command = self.network.command(
            number, self.program, "--name=%d" % number, "--data-dir=" + self.data(number),
            "--pre-vote", "--listen-client-urls=" + clients, "--advertise-client-urls=" + clients,
            "--listen-peer-urls=" + peers[number], "--initial-advertise-peer-urls=" + peers[number],
            "--initial-cluster=" + ",".join("%d=%s" % peer for peer in peers.items()))
        with open("%s/%d.log" % (self.folder, number), "ab") as log:
            self.processes[number] = subprocess.Popen(command, stdout=log, stderr=log)

    def connect(self, number: int, timeout: float = https.TIMEOUT_S) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(self.ip(number), 2379, timeout=timeout)

    def raft_state(self, number: int) -> tuple[bool, int]:
        with contextlib.closing(self.connect(number)) as client:
            status = call_etcd(client, "maintenance/status", {})
        return status.get("leader") == status["header"]["member_id"], int(status.get("raftTerm", 0))

    def put(self, client: Any, key: str, value: str) -> bool:
        return "header" in call_etcd(client, "kv/put", {"key": encode(key), "value": encode(value)})

    def contents(self, number: int) -> dict[str, str]:
        with contextlib.closing(self.connect(number)) as client:
            found = call_etcd(client, "kv/range", {"key": encode("\0"), "range_end": encode("\0")})
        return {decode(pair["key"]): decode(pair["value"]) for pair in found.get("kvs", [])}


System = Reckon | Etcd
