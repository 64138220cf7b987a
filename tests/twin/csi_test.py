#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Run a scripted CSI driver on a node, and compare the results with those of the kubelet.

All cases run at once. Each step waits until its facts are those in csi/kubelet.yaml, with
the changes of csi/intended.yaml for the agent.
"""

import argparse
import pathlib
import re
import time

import yaml

from tests.e2e.server_group import expect
from tests.kubeadm import machines
from tests.support import polling
from tests.twin.csi import cases, facts, storage
from tests.twin.pods import lab

HERE = pathlib.Path(__file__).resolve().parent / "csi"
HEADER = """# SPDX-License-Identifier: Apache-2.0
# What the kubelet does in each step of cases.py. Written by csi_test.py --node kubelet --record.
"""
# A recorded step has not changed for this long. The kubelet syncs pods and its status every 10 s.
SETTLED_S = 25


class Kubelet(lab.Kubelet):
    # Without this gate, the kubelet ignores the error code of an attachment.
    config = {**lab.KUBELET_CONFIG, "featureGates": {"MutableCSINodeAllocatableCount": True}}


class Run:
    """One case, at its current step."""

    def __init__(self, volume, case):
        self.volume, self.steps = volume, case(volume)
        self.seen, self.changed, self.results = None, None, {}
        self.step = next(self.steps)

    def observe(self):
        seen = facts.state(self.volume)
        if self.step.has_details:
            seen.update(facts.details(self.volume))
        if seen != self.seen or not self.step.is_due():
            self.seen, self.changed = seen, time.monotonic()

    def is_settled(self):
        return time.monotonic() - self.changed > SETTLED_S

    def differences(self, recorded, changes):
        theirs, lines = recorded[self.volume.name][self.step.name], []
        for name in {**theirs, **self.seen}:
            fact = "%s/%s %s" % (self.volume.name, self.step.name, name)
            expected, seen = theirs.get(name, "-"), self.seen.get(name, "-")
            for pattern, old, new in changes:
                if re.fullmatch(pattern, fact):
                    expected = re.sub(old, new, expected, count=1)
            if seen != expected:
                lines.append("%s | %s | %s" % (fact, expected, seen))
        return lines

    def advance(self):
        self.results[self.step.name], self.seen = self.seen, None
        self.step = next(self.steps, None)


def run_all(store, runs, is_complete):
    """Return the runs that have not ended when no step has been completed for the time limit."""
    while runs:
        for _ in polling.attempts(machines.TIMEOUT_S, pause_min_s=polling.PAUSE_MAX_S):
            store.refresh()
            for run in runs:
                run.observe()
            if complete := [run for run in runs if run.step.is_due() and is_complete(run)]:
                break
        else:
            break
        for run in complete:
            run.advance()
        runs = [run for run in runs if run.step]
    return runs


def record(store, runs, path):
    stuck = run_all(store, runs, Run.is_settled)
    for run in stuck:
        print("%s/%s is not reached: %s" % (run.volume.name, run.step.name, run.seen))
    path.write_text(HEADER + yaml.safe_dump({run.volume.name: run.results for run in runs},
                                            sort_keys=False, width=90), "utf-8")
    expect(not stuck, "all cases end")


def compare(store, runs):
    recorded = yaml.safe_load((HERE / "kubelet.yaml").read_bytes())
    changes = [change for entry in yaml.safe_load((HERE / "intended.yaml").read_bytes())
               for change in entry["changes"] if store.node.kind == "agent"]
    stuck = run_all(store, runs, lambda run: not run.differences(recorded, changes))
    for run in stuck:
        print("\n".join(run.differences(recorded, changes))
              or "%s/%s is not reached" % (run.volume.name, run.step.name))
    expect(not stuck, "no case differs (CASE/STEP FACT | EXPECTED | SEEN)")
    print("%d cases with %d steps agree" % (len(runs), sum(len(run.results) for run in runs)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon")
    parser.add_argument("--node", choices=["agent", "kubelet"], default="agent")
    parser.add_argument("--only", default="", metavar="REGEX", help="run the cases that match")
    parser.add_argument("--long", action="store_true",
                        help="add the cases that wait for the timeout of a call")
    parser.add_argument("--record", type=pathlib.Path, metavar="FILE",
                        help="write the facts instead of comparing them")
    options = parser.parse_args()
    lab.enter()
    with lab.Lab() as cluster:
        cluster.begin(options.reckon)
        store = storage.Storage(*cluster.add(Kubelet if options.node == "kubelet" else lab.Agent))
        for name, spec in cases.DRIVERS.items():
            store.start_driver(name, **spec)
        runs = [Run(storage.Volume(store, name), case) for name, case in cases.all_cases().items()
                if re.search(options.only, name) and (options.long or "silent" not in name)]
        expect(runs, "a case matches")
        if options.record:
            record(store, runs, options.record)
        else:
            compare(store, runs)
        cluster.expect_no_sanitizer_reports()


if __name__ == "__main__":
    main()
