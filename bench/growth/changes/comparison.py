# SPDX-License-Identifier: Apache-2.0
"""Measures shapes at N and at 10 N, on reckon and on Kubernetes, and compares them."""

import argparse
import contextlib
import json
import statistics
import subprocess
import time
from typing import Iterator, NamedTuple, TextIO

from bench.growth.changes import (
    api_shapes, control_plane, node_shapes, service_shapes, volume_shapes, workload_shapes)
from bench.growth.changes.control_plane import ControlPlane
from bench.growth.changes.shape import CHANGES_MAX, Population, Shape

POPULATIONS = [population for module in (
    workload_shapes, node_shapes, service_shapes, volume_shapes, api_shapes)
    for population in module.POPULATIONS]
NAMES = [name for one in POPULATIONS for name in (one.name, *(shape.name for shape in one.shapes))]
FACTOR, GROWTH_MAX = 10, 2
SAMPLES_MIN, PATIENCE_S = 3, 15  # A slow shape gets fewer samples.
ROW = "%-30s%6s%9s%9s%8s%16s%9s%9s"


class Cost(NamedTuple):
    """Median CPU milliseconds of one change."""
    usual: float
    tenfold: float


class Result(NamedTuple):
    shape: Shape
    size: int
    own: Cost
    peer: Cost | None

    def growth(self) -> float:
        return self.own.tenfold / self.own.usual

    def lead(self) -> float | None:
        """How many times more CPU time Kubernetes needs, at the size that is worse for reckon."""
        return min(peer / own for peer, own in zip(self.peer, self.own)) if self.peer else None


def select(names: list[str]) -> list[Population]:
    """The populations with those of their shapes that `names` selects."""
    chosen = [one._replace(shapes=[shape for shape in one.shapes if {
        "changes", one.name, shape.name} & set(names)]) for one in POPULATIONS]
    return [one for one in chosen if one.shapes]


@contextlib.contextmanager
def profiled(plane: ControlPlane, path: str) -> Iterator[None]:
    pids = ",".join(str(one.pid) for one in plane.server.group.processes.values())
    with subprocess.Popen(["perf", "record", "-q", "-g", "-o", path, "-p", pids]) as perf:
        try:
            yield
        finally:
            perf.terminate()


def sample(plane: ControlPlane, shape: Shape, numbers: Iterator[int]) -> float:
    """The median CPU milliseconds of a change. The first fills caches, and does not count."""
    plane.samples.clear()
    end = time.monotonic() + PATIENCE_S
    while len(plane.samples) < CHANGES_MAX // 2 and (
            len(plane.samples) <= SAMPLES_MIN or time.monotonic() < end):
        shape.change(plane, next(numbers))
    return 1000 * control_plane.median_cost(plane.samples[1:])


def measure(reckon: str | None, population: Population, perf: str | None = None) -> dict[str, Cost]:
    """The costs of the shapes on that binary, or for None on Kubernetes."""
    shapes = [one for one in population.shapes if reckon or one.has_peer]
    if not shapes:
        return {}
    numbers = {one.name: iter(range(CHANGES_MAX)) for one in shapes}
    costs: dict[str, list[float]] = {one.name: [] for one in shapes}
    with control_plane.start(reckon) as plane:
        for items in range(population.size), range(population.size, FACTOR * population.size):
            population.grow(plane, items)
            with plane.under_profile(population.without):
                for shape in shapes:
                    with (profiled(plane, "%s/%s.perf" % (perf, shape.name))
                          if perf and items.start else contextlib.nullcontext()):
                        costs[shape.name].append(sample(plane, shape, numbers[shape.name]))
    return {name: Cost(*values) for name, values in costs.items()}


def report(result: Result, out: TextIO) -> None:
    peer = ["" if one is None else "%.1f" % one
            for one in (*(result.peer or (None, None)), result.lead())]
    print((ROW % (result.shape.name, result.size, *("%.2f" % one for one in result.own),
                  "%.1f" % result.growth(), *peer)).rstrip(), flush=True)
    for metric, unit, value, other in (
            *zip(("CPU, usual", "CPU, tenfold"), ("ms", "ms"), result.own,
                 result.peer or (None, None)), ("CPU, growth", "times", result.growth(), None)):
        print(json.dumps({"bench": "growth", "case": result.shape.name, "metric": metric,
                          "value": round(value, 2), "unit": unit,
                          "peer": "Kubernetes" if other else None,
                          "ratio": round(value / other, 4) if other else None}), file=out)


def print_range(title: str, ratios: dict[str, float], is_higher_better: bool) -> None:
    if not ratios:
        return
    names = sorted(ratios, key=ratios.__getitem__, reverse=is_higher_better)
    print("%s: best %.1f (%s), median %.1f, worst %.1f (%s)" % (
        title, ratios[names[0]], names[0], statistics.median(ratios.values()), ratios[names[-1]],
        names[-1]))


def summarize(results: list[Result]) -> list[str]:
    """Print the best and the worst ratios. Returns the targets that were missed."""
    growths = {one.shape.name: one.growth() for one in results if not one.shape.has_larger_result}
    leads = {one.shape.name: lead for one in results if (lead := one.lead()) is not None}
    print_range("10 N / N", growths, False)
    print_range("Kubernetes / reckon", leads, True)
    return (["%s grows %.1f times" % pair for pair in growths.items() if pair[1] > GROWTH_MAX] +
            [name + " is slower than on Kubernetes" for name in leads if leads[name] < 1])


def compare(populations: list[Population], options: argparse.Namespace, out: TextIO) -> list[str]:
    """Print the table. Returns the targets that were missed."""
    print(ROW % ("one change", "N", "CPU, ms", "at 10 N", "ratio", "Kubernetes, ms", "at 10 N",
                 "/ reckon"))
    results = []
    for population in populations:
        own = measure(options.reckon, population, options.perf)
        peer = {} if options.no_peer else measure(None, population)
        for shape in population.shapes:
            results.append(Result(shape, population.size, own[shape.name], peer.get(shape.name)))
            report(results[-1], out)
    return summarize(results)
