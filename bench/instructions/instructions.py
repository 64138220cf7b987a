# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions that a server executes for one operation, and compares with a baseline.

The count covers what a request causes in the API threads, the core thread and the controllers, with
shared libraries. It leaves out the kernel, timers and disk threads, so it hardly depends on the
machine's load, and CI runs this as a test. It fails if an operation exceeds baseline.json.
"""

import argparse
import json
import os
import pathlib
import platform
import re
import sys
import tempfile
from typing import Any, Callable, Iterator

from bench.instructions import operator_objects
from bench.instructions.callgrind import Callgrind, Counts
from bench.kubernetes import objects
from bench.support.servers import Server, reckon_server
from tests.programs import harness
from tests.programs.harness import expect

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]

BASELINE = HERE / "baseline.json"
JSON, PROTOBUF = "application/json", "application/vnd.kubernetes.protobuf"
SPACE = "/api/v1/namespaces/default"
# The allowed increase with the baseline's compiler and architecture, and with any other.
TOLERANCE, OTHER_TOLERANCE = 0.1, 1.0
WARM_UP, ROUNDS = 10, 40
# The functions that handle socket input, jobs from other threads, and a round of the controllers.
ENTRY_POINTS = "on_chunk_read", "env_posix_answer_jobs", "run_turn"
# Runs within them once a second, so its share would depend on the machine's load.
PERIODIC = "count_pending_pods"

# Sends the requests of one operation, given its number.
Operation = Callable[[int], None]


def send(server: Server, method: str, path: str, body: Any = b"", content_type: str = JSON,
         accept: str = JSON) -> Operation:
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    headers = {"Accept": accept, "Content-Type": content_type, "User-Agent": "bench"}

    def operation(number: int) -> None:
        text = "%08d" % number
        code, reply = server.connection.fetch(
            method, path.replace(objects.ROUND, text),
            data.replace(objects.ROUND.encode(), text.encode()), headers=headers)
        expect(code // 100 == 2, "%s %s succeeds: %r" % (method, path, reply[:500]))

    return operation


def update(server: Server, collection: str, value: objects.Json, subresource: str,
           change: Callable[[str], objects.Json]) -> Operation:
    """Create `value`. Each operation sends the last reply back, with `change` of a new time."""
    server.retry("POST", collection, value)
    path = "%s/%s%s" % (collection, value["metadata"]["name"], subresource)
    latest = json.loads(server.ask("GET", path)[1])

    def operation(number: int) -> None:
        latest.update(change("2026-01-01T00:%02d:%02d.000000Z" % divmod(number, 60)))
        code, reply = server.connection.fetch(
            "PUT", path, json.dumps(latest, separators=(",", ":")).encode(),
            headers={"Accept": JSON, "Content-Type": JSON, "User-Agent": "bench"})
        expect(code == 200, "PUT %s succeeds: %r" % (path, reply[:500]))
        latest.update(json.loads(reply))

    return operation


def operator_operations(server: Server) -> Iterator[tuple[str, Operation]]:
    lease = operator_objects.lease()
    yield "Lease renewal", update(
        server, "/apis/coordination.k8s.io/v1/namespaces/default/leases", lease, "",
        lambda now: {"spec": {**lease["spec"], "renewTime": now}})
    server.retry("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
                 operator_objects.definition())
    applications = "/apis/example.com/v1/namespaces/default/applications"
    server.retry("GET", applications)
    yield "Custom resource status", update(
        server, applications, operator_objects.application(), "/status",
        lambda now: {"status": operator_objects.status(now)})


def deployment_apply(server: Server) -> Operation:
    path = "/apis/apps/v1/namespaces/default/deployments/web"
    apply = send(server, "PATCH", path + "?fieldManager=bench",
                 objects.deployment("web", 0, labels={"release": objects.ROUND}),
                 "application/apply-patch+yaml")
    # A controller whose writes conflict with the requests backs off, and would not be counted.
    apply(0)
    harness.wait_for("the Deployment is rolled out",
                     lambda: b"NewReplicaSetAvailable" in server.must("GET", path))
    return apply


def operations(server: Server) -> Iterator[tuple[str, Operation]]:
    maps, pods = SPACE + "/configmaps", SPACE + "/pods"
    pod = objects.pod(schedulerName="another")
    for path, value in (maps, objects.config_map()), (pods, pod):
        yield value["kind"] + " create", send(server, "POST", path, value)
        other = {**value, "metadata": {**value["metadata"], "name": "x" + objects.ROUND}}
        yield value["kind"] + " create, protobuf", send(
            server, "POST", path, objects.protobuf(other), PROTOBUF, PROTOBUF)
    yield "ConfigMap GET", send(server, "GET", maps + "/c" + objects.ROUND)
    yield "Pod status patch", send(server, "PATCH", pods + "/p%s/status" % objects.ROUND,
                                   objects.running(), "application/strategic-merge-patch+json")
    yield "Pod list", send(server, "GET", pods + "")
    yield "Deployment apply", deployment_apply(server)
    yield from operator_operations(server)
    # Last, because the garbage collector checks each pod again some seconds later.
    yield "Pod delete", send(server, "DELETE", pods + "/p" + objects.ROUND)


def measure(options: argparse.Namespace) -> Iterator[tuple[str, Counts]]:
    with tempfile.TemporaryDirectory(prefix="reckon-bench-") as folder:
        callgrind = Callgrind(options.reckon, pathlib.Path(folder))
        profiles = options.profiles or pathlib.Path(folder, "profiles")
        profiles.mkdir(parents=True, exist_ok=True)
        with reckon_server(str(callgrind.launcher)) as server:
            pid = server.group.processes[1].pid
            server.retry("GET", SPACE + "/serviceaccounts/default")
            for case, operation in operations(server):
                for number in range(WARM_UP):
                    operation(number)
                callgrind.reset(pid)
                for number in range(WARM_UP, WARM_UP + ROUNDS):
                    operation(number)
                yield case, callgrind.dump(pid, profiles / re.sub(r"\W+", "-", case))


def toolchain(binary: pathlib.Path) -> str:
    compiler = re.search(rb"GCC: \([^)]*\) (\d+)", binary.read_bytes())
    return "%s, %s" % ("GCC " + compiler[1].decode() if compiler else "unknown compiler",
                       platform.machine())


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="no effect: the run is always short")
    parser.add_argument("--reckon", type=pathlib.Path, default=ROOT / "build/release/reckon",
                        help="the binary")
    parser.add_argument("--write", action="store_true", help="replace the baseline")
    parser.add_argument("--profiles", type=pathlib.Path,
                        help="keep each case's profile in this directory, for callgrind_annotate")
    parser.add_argument("--out", default=os.devnull, help="file for the figures, as JSON lines")
    return parser.parse_args()


def main() -> None:
    options = parse_options()
    harness.server_group.enter()
    baseline = json.loads(BASELINE.read_text("utf-8"))
    built_by = toolchain(options.reckon)
    tolerance = TOLERANCE if built_by == baseline["toolchain"] else OTHER_TOLERANCE
    print("Instructions per operation (%s). The baseline (%s) may be exceeded by %.0f%%.\n"
          % (built_by, baseline["toolchain"], 100 * tolerance))
    row = "%-28s %12s %10s %8s"
    print(row % ("", "instructions", "baseline", "change"))
    found, slower = {}, []
    with open(options.out, "w", encoding="utf-8") as out:
        for case, counts in measure(options):
            total = sum(counts.inclusive[name] for name in ENTRY_POINTS)
            count = found[case] = (total - counts.inclusive[PERIODIC]) // ROUNDS
            before = baseline["instructions"].get(case)
            print(row % (case, format(count, ","), format(before, ",") if before else "",
                         "%+.1f%%" % (100 * (count / before - 1)) if before else ""), flush=True)
            expect("GET" in case or "list" in case or all(
                counts.inclusive[name] for name in ENTRY_POINTS), "a write reaches ENTRY_POINTS")
            print(json.dumps({"bench": "instructions", "case": case, "metric": "instructions",
                              "value": count, "unit": "1", "peer": "baseline",
                              "ratio": count / before if before else None}), file=out)
            if before is None or count > before * (1 + tolerance):
                slower.append((case, counts))
    if options.write:
        BASELINE.write_text(json.dumps({"toolchain": built_by, "instructions": found}, indent=2)
                            + "\n", "utf-8")
    elif slower:
        for case, counts in slower:
            print("\n%s exceeds its baseline. Its most expensive functions:" % case)
            for function, instructions in counts.own.most_common(10):
                print("%10s  %s" % (format(instructions // ROUNDS, ","), function))
        sys.exit("\nIf the increase is intended, run: bench/run instructions -- --write")


if __name__ == "__main__":
    main()
