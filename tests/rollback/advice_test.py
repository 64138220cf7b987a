#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Provokes the advice of rollback and undelete, follows it, and checks that it reaches the goal.

    advice_test.py RECKON [CASE ...]
    advice_test.py RECKON --long        # also the slow cases, and those that need Kubernetes
    advice_test.py --sources            # only check that all advice in the sources has a case
"""

import importlib
import re
import sys

from tests.programs import harness
from tests.programs.harness import expect
from tests.rollback import cluster as clusters
from tests.rollback.advice import CASES, User
from tests.rollback.cluster import HERE

SOURCES = re.compile(r"rollback|undelete|plan_print")
TOKEN = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'])'|((?:"(?:\\.|[^"\\])*"[\s\\]*)+)""", re.DOTALL)
# A message gives advice if it has a command or a flag, addresses the user, or has an imperative.
ADVICE = re.compile(r"""
    \b(kubectl|reckon|helm)\ [a-z] | \ --[a-z] | \byou\b | \binstead\b | \bfirst$ | \bTo\ [a-z]
    | (^|[:;,.]\ |\(|\bor\ |\bthen\ )
      (add|apply|ask|change|check|choose|create|delete|edit|fix|free|give|include|leave|make|name
      |omit|pass|recreate|remove|repeat|restart|restore|resume|retry|revert|roll|run|scale|see|set
      |start|stop|suspend|try|undo|undelete|upgrade|use|wait)\ """, re.VERBOSE)
USAGE_ERROR = re.compile(r"cannot be combined|requires --|is required|\bexpected\b")
NOT_ADVICE = ["that you may not get", "--apply-to needs a mirror",
              # Parts of the command that a dry run prints.
              "%.*s --until %lld"]
# Advice that no case follows, and why.
NOT_FOLLOWED = {"not all changes are shown": "needs a client that runs out of memory"}


def messages():
    """Yield the file name and the text of each string of three or more words."""
    root = HERE.parents[1] / "src"
    for path in sorted(root.rglob("*.[ch]")):
        if SOURCES.search(str(path.relative_to(root))):
            for literals in TOKEN.findall(path.read_text()):
                text = "".join(re.findall(r'"((?:\\.|[^"\\])*)"', literals))
                if len(text.split()) >= 3:
                    yield path.name, text.replace("\\n", " ").replace('\\"', '"')


def check_sources():
    known = [*NOT_ADVICE, *NOT_FOLLOWED, *(text for case in CASES for text in case.advice)]
    found, covered = list(messages()), set()
    for text in known:
        # A text covers only one message, so that a similar new message needs its own case.
        if matches := [message for _, message in found if text in message]:
            covered.add(min(matches, key=len))
        else:
            yield "no message has the text %r any more" % text
    for name, message in found:
        if ADVICE.search(message) and not USAGE_ERROR.search(message) and message not in covered:
            yield "%s: no case in tests/rollback/advice_*.py follows %r" % (name, message)


def run_cases(reckon, cases, needs_mirror):
    with clusters.start(reckon, is_kubernetes=needs_mirror) as cluster:
        if needs_mirror:
            cluster.start_mirror()
        # The command asks for confirmation if the target is among the first revisions.
        while not needs_mirror and cluster.revision() <= 60:
            User(cluster, "early-%d" % cluster.revision())
        for case in cases:
            print(case.__name__, flush=True)
            user = User(cluster, case.__name__.replace("_", "-"))
            try:
                case(user)
                for text in case.advice:
                    expect(text in user.transcript, "the advice %r is printed" % text)
            except SystemExit as failure:
                yield "%s: %s\n%s" % (case.__name__, failure, user.transcript[-2500:])


def failures(reckon, *names):
    if names in ((), ("--long",)):
        yield from check_sources()
        names = [case.__name__ for case in CASES if names or not case.is_long]
    expect(set(names) <= {case.__name__ for case in CASES}, "the names of cases")
    for needs_mirror in (False, True):
        cases = [one for one in CASES if one.needs_mirror == needs_mirror and one.__name__ in names]
        if cases and reckon != "--sources":
            yield from run_cases(reckon, cases, needs_mirror)


def main():
    if sys.argv[1] != "--sources":
        harness.enter("helm", "kubernetes", *(["argocd"] if sys.argv[2:] else []))
    for path in sorted(HERE.glob("advice_*.py")):
        importlib.import_module("tests.rollback." + path.stem)
    code = 0
    for failure in failures(*sys.argv[1:]):
        print("FAILED: " + failure, flush=True)
        code = 1
    return code


if __name__ == "__main__":
    sys.exit(main())
