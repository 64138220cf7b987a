# SPDX-License-Identifier: Apache-2.0
"""What the figures are compared with: audit events in DuckDB, and zstd with SHA-256."""

import base64
import json
import pathlib
import subprocess
from typing import Dict, List

POLICY = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
          "rules": [{"level": "Metadata"}]}
SAMPLE = 20000  # Entries.
# Declaring the columns saves DuckDB from inferring them and from converting the others.
CHANGES = """
    SET memory_limit = '1GiB'; SET autoinstall_known_extensions = false;
    SELECT stageTimestamp, "user".username, verb, objectRef
    FROM read_ndjson('%s/*.zst', columns = {stageTimestamp: 'TIMESTAMP', verb: 'VARCHAR',
        "user": 'STRUCT(username VARCHAR)', objectRef:
        'STRUCT(resource VARCHAR, namespace VARCHAR, name VARCHAR, subresource VARCHAR)'})
    WHERE objectRef.resource NOT IN ('leases', 'events', 'applications')
        AND objectRef.subresource IS NULL AND "user".username LIKE '%%argocd%%' %s"""


def export_events(reckon: str, data: str, folder: pathlib.Path) -> None:
    folder.mkdir()
    (folder / "policy.json").write_text(json.dumps(POLICY))
    subprocess.run(["bash", "-o", "pipefail", "-c", '"$@" | split -C 256M --filter \'zstd -q1 '
                    '>$FILE.zst\'', "-", reckon, "log", "export", "--offline", "--data", data,
                    "--format", "audit", "--audit-policy-file", "policy.json"],
                   cwd=folder, check=True)


def queries(folder: pathlib.Path) -> Dict[str, List[str]]:
    conditions = {"history of a namespace": "AND objectRef.namespace = 'team-007' ORDER BY 1 DESC",
                  "audit changes": "AND objectRef.resource = 'deployments' ORDER BY 1 DESC"}
    return {name: ["duckdb", "-csv", "-noheader", "-c", CHANGES % (folder, condition)]
            for name, condition in conditions.items()}


def hashing(reckon: str, data: str, entries: int, path: pathlib.Path) -> List[str]:
    """The command that decompresses and hashes a sample of the log, repeated to the log's size."""
    first = entries // 2  # The newest entries may be those of another measurement.
    lines = subprocess.check_output([reckon, "log", "export", "--offline", "--data", data, "--from",
                                     str(first), "--to", str(first + SAMPLE - 1)]).splitlines()
    path.write_bytes(subprocess.check_output(["zstd", "-1"], input=b"".join(
        base64.b64decode(entry[part]) for entry in map(json.loads, lines)
        for part in ("rawHeader", "rawBody"))))
    return ["bash", "-o", "pipefail", "-c", 'zstd -dc "$@" | openssl sha256', "-",
            *[str(path)] * (entries // SAMPLE)]
