# SPDX-License-Identifier: Apache-2.0
"""Runs a case on both nodes, step by step, and shrinks one that differs."""

import concurrent.futures
import itertools
import time

from tests.support import polling
from tests.twin.pods import facts, inputs, instance, steps

# A node that has not finished a step gets this many times the patience for a difference.
UNFINISHED_FACTOR = 8
PAUSE_MIN_S = 0.4


def spec_of(case):
    return instance.instrument(
        inputs.spec_of({**case["parts"], "change": steps.CHANGES[case["change"]][1]}))


def refusal(lab, case):
    """Why the case cannot run, or None."""
    spec = inputs.spec_of(case["parts"])
    for field in steps.CHANGES[case["change"]][2]:
        if any(field in one for one in [spec, *spec.get("containers", [])]):
            return "%s does not go with %s" % (field, case["change"])
    spec = {**spec_of(case), "serviceAccountName": "default", "serviceAccount": "default"}
    code, answer = lab.api.send("POST", "/api/v1/namespaces/default/pods?dryRun=All",
                                {"metadata": {"name": "pod"}, "spec": spec})
    return None if code == 201 else answer["message"]


def compare(pair, step, known, patience_s):
    """Take a step. Return the new differences that last, and whether both nodes finished it."""
    conditions, last, since = [step(one) for one in pair], None, 0
    for _ in polling.attempts(instance.AMPLE_S, pause_min_s=PAUSE_MIN_S):
        done = [bool(one.refresh() and is_done()) for one, is_done in zip(pair, conditions)]
        state = done, [one.pod["status"] for one in pair]
        if state != last:
            last, since = state, time.monotonic()
        is_late = time.monotonic() - since > patience_s * (1 if all(done) else UNFINISHED_FACTOR)
        if all(done) or is_late:
            found = {key: line for key, line in facts.differences(*map(facts.collect, pair)).items()
                     if key not in known}
            if not all(done):
                found["finished"] = "finished | %s | %s" % tuple(done)
            if is_late or not found:
                return found, all(done)
    return {"settled": "the status keeps changing"}, False


def run(nodes, case, patience_s):
    """Map each fact that differs to a line: STEP FACT | KUBELET | AGENT."""
    spec, number, found = spec_of(case), next(instance.NUMBERS), {}
    pair = [instance.Instance(node, spec, number) for node in nodes]

    def take(name, step):
        new, is_done = compare(pair, step, found, patience_s)
        found.update({key: "%s %s" % (name, line) for key, line in new.items()})
        return is_done and facts.outcome(pair[0]) == facts.outcome(pair[1])

    change = steps.CHANGES[case["change"]][0]
    if steps.init_containers(spec):
        take("initialize", steps.initialize)
    goes_on = take("start", steps.start) and take("start", steps.report)
    if goes_on and change and all(one["name"] in pair[0].running() for one in spec["containers"]):
        goes_on = take(case["change"], change) and take(case["change"], steps.report)
    if goes_on and not steps.is_finished(pair[0]):  # A finished pod goes without its node.
        take("delete", steps.delete)
    for one in pair:
        one.remove()
    return found


def run_with_reboot(nodes, cases, patience_s):
    """Start all cases, and reboot both nodes once. Returns a result like run()'s for each case."""
    pairs = [[instance.Instance(node, spec, number) for node in nodes]
             for spec, number in zip(map(spec_of, cases), instance.NUMBERS)]

    def take(pair, name, step):
        if pair[0].pod and steps.is_finished(pair[0]):
            return {}
        found = compare(pair, step, {}, patience_s)[0]
        found.update(compare(pair, steps.report, found, patience_s)[0])
        lines = {key: "%s %s" % (name, line) for key, line in found.items()}
        return {key: line for key, line in lines.items()
                if not any(pattern.search(line) for pattern in facts.INTENDED)}

    with concurrent.futures.ThreadPoolExecutor(len(pairs)) as pool:
        before = list(pool.map(lambda pair: take(pair, "start", steps.start), pairs))
        for node, pods in zip(nodes, zip(*pairs)):
            node.machine.run("sync -f /var/lib")
            node.cut_power()
            for one in pods:
                one.forget_runs()
            node.boot()
        after = list(pool.map(lambda pair: take(pair, "reboot", steps.come_back), pairs))
    for one in itertools.chain(*pairs):
        one.remove()
    return [first or second for first, second in zip(before, after)]


def shrink(items, fails):
    """Drop ever smaller runs of items while `fails` holds for the rest."""
    size = len(items)
    while size > 1:
        size, place = (size + 1) // 2, 0
        while place < len(items):
            rest = items[:place] + items[place + size:]
            if rest and fails(rest):
                items = rest
            else:
                place += size
    return items


def shrink_case(nodes, case, fact, patience_s):
    def differs(other):
        return not refusal(nodes[0].lab, other) and fact in run(nodes, other, patience_s)

    def with_parts(names):
        return {**case, "parts": {name: part for name, part in case["parts"].items()
                                  if name in names or name == "main"}}

    if case["change"] != "none" and differs({**case, "change": "none"}):
        case = {**case, "change": "none"}
    return with_parts(shrink([name for name in case["parts"] if name != "main"],
                             lambda names: differs(with_parts(names))))
