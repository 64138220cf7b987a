# SPDX-License-Identifier: Apache-2.0
"""Scores `reckon incidents` on a set of 20 outages that follow each other in one installation.

Requests go through Traefik to web, api and PostgreSQL, which Helm installs. The oracle is an HTTPS
request from outside. If `reckon incidents -A` names no cause, the failure is reported with
--failing-since. The printed `undo:` command is run.

  right      the injected change is named
  no-change  no change is at fault, the outage is listed, and no change is named
  first      no change is named, and the injected one is the first in the list of changes
  listed     it is further down in that list
  missed     neither named nor listed
  wrong      another change is named

Exits with 1 if a named cause is wrong, a command does harm, or a record changes: an incident keeps
its ID and its cause when it ends. It also exits with 1 if more than a quarter are missed. For
comparison, it counts how often the injected change is the first of `reckon history -A --last 5` at
the moment of the failure.

The outages are model-written adaptations of their sources, made without sight of the analysis, and
their causes are model-labelled.
"""

import argparse
import collections
import json
import pathlib
import random
import re
import subprocess
import tempfile
import time

from tests.e2e import machine
from tests.outages.application import elapse
from tests.outages.client import Invalid
from tests.outages.cluster import SHARED_NODES, Cluster
from tests.outages.harm import Snapshot, find_harm
from tests.outages.scoring import name_of
from tests.outages.store_application import Store
from tests.programs import conda

SETTLE_S = 32  # Outlasts the shortest grace period of a symptom.
GRACE_S = 130  # Outlasts the longest.
RECOVERY_S = 30

Outage = collections.namedtuple("Outage", "name inject source pods_stay_ready")
OUTAGES = []


def outage(source, ready=False):
    source = source if "://" in source else "https://github.com/" + source
    return lambda inject: OUTAGES.append(
        Outage(inject.__name__.replace("_", "-"), inject, source, ready))


def identify(item):
    cause = item.get("cause")
    return cause and f"{name_of(cause)}@{cause['who']['revision']}"


def summarize(item):
    return [identify(item), *map(item.get, (
        "workload", "symptom", "start", "end", "confidence", "explanation"))]


class Trial:
    """One outage, from the harmless changes before it to its repair."""

    def __init__(self, app, plan):
        self.app, self.plan = app, plan
        self.log, self.notes, self.harm = [], [], set()
        self.verdict = "injected"
        self.records = {}  # The cause of each ongoing incident, by ID.
        self.ended = {}  # The same incidents just after the repair, if they had ended by then.
        self.faults = []
        self.is_first_in_history = False

    def shell(self, command):
        done = self.app.cluster.run("timeout", "90", "sh", "-c", command, stdin="", check=False)
        self.log.append(f"$ {command}  # {time.strftime('%T', time.gmtime())}\n"
                        f"{done.stdout}{done.stderr}exit code {done.returncode}\n")
        return done

    def ask(self, words):
        """The text, and the ongoing incidents."""
        text = self.shell("reckon incidents " + words).stdout
        items = json.loads(self.app.cluster.run(
            "reckon", "incidents", *words.split(), "-o", "json").stdout)["items"]
        items = [item for item in items if "end" not in item]
        self.log.append(json.dumps(items) + "\n")
        return text, items

    def is_injected(self, change):
        return any(name_of(change) in objects and before < change["who"]["revision"] <= after
                   for objects, before, after in self.faults)

    def rows(self, items):
        """Whether each row of the first incident's list is the injected change."""
        return [self.is_injected(change) for item in items[:1]
                for change in item.get("recentChanges", [])]

    def read_history(self):
        answer = self.app.cluster.run("reckon", "history", "-A", "--last", "5", "-o", "json")
        revision = json.loads(answer.stdout)["items"][0]["who"]["revision"]
        self.is_first_in_history = any(before < revision <= after
                                       for _, before, after in self.app.faults)

    def is_noticed(self):
        return any("end" not in item for item in self.app.cluster.get("/record/incidents")["items"])

    def diagnose(self, onset):
        """Returns the text that the user acts on."""
        while time.time() - onset < (
                SETTLE_S if self.plan.pods_stay_ready or self.is_noticed() else GRACE_S):
            self.app.serves()
            elapse(2)
        text, items = self.ask("-A")
        self.records = {item["id"]: identify(item) for item in items}
        rows = self.rows(items)
        if not any(map(identify, items)):
            since = time.strftime("%FT%TZ", time.gmtime(onset))
            self.notes.append("--failing-since" + ("" if items else " needed"))
            text, reported = self.ask("ingress/store -n store --failing-since " + since)
            items, rows = items + reported, rows or self.rows(reported)
        causes = [item["cause"] for item in items if "cause" in item]
        if causes:
            self.verdict = "right" if all(map(self.is_injected, causes)) else "wrong"
            self.notes += sorted(set(filter(None, map(identify, items))))
        elif not self.app.faults:
            self.verdict = "no-change" if items else "missed"
        elif any(rows):
            self.verdict = "first" if rows[0] else "listed"
        else:
            self.verdict = "missed"
        return text

    def follow_advice(self, text):
        """Returns whether the printed commands healed the store."""
        commands = re.findall(r"^ +undo: +(reckon .*)", text, re.M)
        if not commands:
            return False
        app, before = self.app, Snapshot(self.app)
        for command in dict.fromkeys(commands):
            done = self.shell(command)
            if done.returncode != 0 and "--yes" in done.stdout + done.stderr:
                self.shell(command + " --yes")
        is_healed = app.becomes(True, RECOVERY_S, 2)
        involved = {key for objects, _, _ in app.faults for key in objects}
        self.harm = find_harm(app.original or before, before, Snapshot(app), involved)
        self.notes.append("healed" if is_healed else "not healed")
        return is_healed

    def play(self, options):
        app, inject_only = self.app, options.inject_only
        app.faults, app.repairs, app.cleanups, app.original = [], [], [], None
        app.work()
        self.plan.inject(app)
        app.require(False, "the outage did not occur", stable_s=0)
        onset = time.time()
        self.read_history()
        app.edit_harmlessly()
        self.faults = app.faults
        self.log.append(f"injected (objects, after revision, up to revision): {app.faults}\n")
        if inject_only:
            app.require(False, "the outage did not last", stable_s=8)
        text = "" if inject_only else self.diagnose(onset)
        if app.serves() or app.are_pods_ready() != self.plan.pods_stay_ready:
            self.verdict = "invalid"
        self.shell("kubectl get pods -A; kubectl logs -n store -l app --prefix --tail 3")
        for step in app.cleanups if self.follow_advice(text) else app.repairs:
            step()
        if not app.becomes(True, 2 * RECOVERY_S, 2):
            self.harm.add("the known repair no longer works")
            app.reinstall()
        if not inject_only:
            self.shell("reckon incidents -A")
            self.ended = {item["id"]: item for item in app.cluster.get("/record/incidents")["items"]
                          if "end" in item and item["id"] in self.records}

    def find_changes(self, ended):
        """Compares this outage's incidents with the `ended` ones of a later query, by ID."""
        for key, cause in self.records.items():
            item = ended.get(key)
            if item is None:
                yield f"incident {key} has no ended record"
            elif identify(item) != cause:
                yield f"incident {key} had the cause {cause}, and now has {identify(item)}"
            elif key in self.ended and summarize(self.ended[key]) != summarize(item):
                yield (f"incident {key} ended as {summarize(self.ended[key])}, "
                       f"and now is {summarize(item)}")


def play(app, plans, options):
    trials = []
    for number, plan in enumerate(plans, 1):
        trial = Trial(app, plan)
        trials.append(trial)
        try:
            trial.play(options)
        finally:
            print(f"{time.strftime('%T')} {trial.verdict:10}{plan.name:26}",
                  ", ".join([*trial.notes, *sorted(trial.harm)]), flush=True)
            save(options, f"{number:02}-{plan.name}", trial.log)
    return trials


def save(options, name, log):
    if options.save:
        options.save.mkdir(parents=True, exist_ok=True)
        (options.save / f"{name}.txt").write_text("\n".join(log), encoding="utf-8")
    else:
        print("\n".join(log), flush=True)


def find_changed_records(app, trials, options):
    text, data = (app.cluster.run("reckon", "incidents", "-A", *more).stdout
                  for more in ((), ("-o", "json")))
    save(options, "ended", [text, data])
    ended = {item["id"]: item for item in json.loads(data)["items"] if "end" in item}
    return [f"{trial.plan.name}: {change}" for trial in trials
            for change in trial.find_changes(ended)]


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("reckon", metavar="RECKON")
    parser.add_argument("names", metavar="OUTAGE", nargs="*", help="default: all")
    parser.add_argument("--seed", type=int, default=1, help="decides the order")
    parser.add_argument("--inject-only", action="store_true",
                        help="only check that each fault breaks the store, and its repair")
    parser.add_argument("--save", type=pathlib.Path, metavar="DIR",
                        help="write the transcripts there, instead of printing them")
    parser.add_argument("--keep-log", metavar="DIR", help="copy the server's data directory there")
    options = parser.parse_intermixed_args()
    plans = {plan.name: plan for plan in random.Random(options.seed).sample(OUTAGES, len(OUTAGES))}
    if unknown := sorted(set(options.names) - set(plans)):
        parser.error("unknown outage: " + ", ".join(unknown))
    programs = {name: conda.install(name) for name in ("helm", "kubectl", "postgresql", "traefik")}
    machine.enter()
    with tempfile.TemporaryDirectory(prefix="reckon-outages-") as folder:
        with machine.Machine(options.reckon, folder, servers=1, nodes=SHARED_NODES,
                             registry=int(machine.image()[1])) as host:
            host.kubectl = str(programs["kubectl"] / "bin/kubectl")
            app = Store(Cluster(host), programs["helm"] / "bin/helm", options.seed)
            try:
                app.install()
                trials = play(app, [plans[name] for name in options.names or plans], options)
            except Invalid:
                print(app.cluster.run("sh", "-c", "kubectl get pods -A; kubectl logs -n store "
                                      "-l app --prefix --tail 8", check=False).stdout)
                raise
            changed = [] if options.inject_only else find_changed_records(app, trials, options)
        if options.keep_log:
            subprocess.check_call(["cp", "-aT", host.server(1), options.keep_log])
    counts = collections.Counter(trial.verdict for trial in trials)
    print(*changed, dict(counts), sep="\n")
    if options.inject_only:
        return int(counts["invalid"] > 0 or any(trial.harm for trial in trials))
    baseline = sum(trial.is_first_in_history for trial in trials)
    print(f"first in reckon history: {baseline}")
    return int(counts["wrong"] + counts["invalid"] > 0 or bool(changed)
               or 4 * counts["missed"] > len(trials) or any(trial.harm for trial in trials))
