# SPDX-License-Identifier: Apache-2.0
"""Compares a read-only copy with the server from whose backup it was made (README.md)."""

import json
import os
import pathlib
import random
import shutil
import statistics
import subprocess
import threading
import time
from typing import Any, Callable, Dict, List, Tuple

from tests.programs import harness
from tests.support import daemon, https

Requests = Dict[str, Tuple[str, str, Any]]


def size(folder: pathlib.Path) -> int:
    return sum(one.stat().st_size for one in folder.rglob("*") if one.is_file())


def run(benchmark: Any, case: str, command: List[str]) -> None:
    """The peak memory includes the pages of mapped files."""
    with benchmark.timed(case):
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    harness.expect(process.returncode == 0, command)
    benchmark.add(case, "peak memory", usage.ru_maxrss / 1024, "MiB")


def memory_mib(pid: int, field: str) -> float:
    status = pathlib.Path("/proc/%d/status" % pid).read_text()
    return int(status.split(field + ":")[1].split()[0]) / 1024


def sample_heap(pid: int, done: threading.Event, samples: List[float]) -> None:
    while not done.wait(0.05):
        samples.append(memory_mib(pid, "RssAnon"))


def compare(benchmark: Any, clients: Dict[str, https.Client], rounds: List[Requests]) -> None:
    """Both get the same requests in turn, and must list the same number of rows."""
    times: Dict[str, Dict[str, List[float]]] = {}
    for number, requests in enumerate(rounds):
        for name, request in requests.items():
            rows = set()
            for side in sorted(clients, reverse=number % 2 == 1):
                begun = time.monotonic()
                code, answer = clients[side].send(*request)
                times.setdefault(name, {}).setdefault(side, []).append(time.monotonic() - begun)
                rows.add((code, len(answer.get("items", []))))
            harness.expect(len(rows) == 1, (name, request, rows))
    for name, sides in times.items():
        medians = {side: statistics.median(values) for side, values in sides.items()}
        benchmark.add(name, "copy, wall p50", medians["copy"], "s")
        benchmark.add(name, "copy / server", medians["copy"] / medians["server"], "times")


def measure(benchmark: Any, reckon: str, questions: Callable[[random.Random], Requests],
            reports: Requests) -> None:
    folder, changes, dice = benchmark.folder, benchmark.options.changes, random.Random(1)
    backup, copy, kubeconfig = folder / "backup", folder / "copy", folder / "copy.kubeconfig"
    key, public = benchmark.data + "/pki/ca.key", folder / "cluster.pub"
    archive_size = json.loads(subprocess.check_output(
        [reckon, "log", "stat", "--offline", "--json", "--data", benchmark.data]
    ))["archiveUsedBytes"]
    with benchmark.serving("--backup-to", str(backup)) as server:
        goal = server.group.status(1)["appliedIndex"]
        while server.group.status(1)["backupIndex"] < goal or not any(backup.glob("snapshot_*")):
            time.sleep(1)
        public.write_text(server.group.run(1, "log", "key").stdout)
    run(benchmark, "copy create",
        [reckon, "copy", "create", str(backup), "--backup-key", key, "--data", str(copy)])
    run(benchmark, "copy verify", [reckon, "copy", "verify", str(copy), "--key", str(public)])
    for name, value in (("server's archive", archive_size), ("continuous backup", size(backup)),
                        ("copy", size(copy))):
        benchmark.add(name, "per change", value / changes, "bytes")
    process = daemon.start([reckon, "copy", "serve", str(copy), "--kubeconfig", str(kubeconfig)],
                           ready="^serving at ")
    done = threading.Event()
    heap: List[float] = []
    sampler = threading.Thread(target=sample_heap, args=(process.pid, done, heap))
    sampler.start()
    try:
        with benchmark.serving() as server, server.group.connect(timeout=600) as original, \
                https.Client(7443, https.Kubeconfig(kubeconfig).context(), timeout=600) as client:
            rounds = [{name: one for name, one in questions(dice).items() if one[0] == "GET"}
                      for _ in range(benchmark.options.samples)]
            compare(benchmark, {"server": original, "copy": client}, rounds + [reports] * 3)
        benchmark.add("copy serve", "peak memory", memory_mib(process.pid, "VmHWM"), "MiB")
        benchmark.add("copy serve", "peak without files", max(heap), "MiB")
    finally:
        done.set()
        sampler.join()
        process.terminate()
        process.wait()
    shutil.rmtree(backup)
    shutil.rmtree(copy)
