# SPDX-License-Identifier: Apache-2.0
"""The pods of a node that meets faults, and the invariants.

The containers' own journals, which survive a power cut, are the record of what ran.
"""

from tests.e2e.server_group import expect
from tests.twin.pods import facts, inputs, instance, steps
from tests.twin.pods.lab import wait_for

USUAL = {name: inputs.part_of(name) for name in ("env-keys", "secret", "config")}
NEVER = {"restartPolicy": "Never"}


def starts(one):
    return sum(entry[1] == "start" for entry in one.journal())


class Workload:
    def __init__(self, node, cases):
        """The cases become bystanders, beside a server and a finished pod."""
        self.node, self.pods = node, []
        self.server, done = self.prepare().create(), self.prepare(NEVER).create()
        others = [self.prepare(base=case["parts"]).create() for case in cases]
        done.order("main", "finish 0")
        self.until(done, "a pod finishes", lambda: steps.is_finished(done))
        for one in self.server, *others:
            self.until(one, "a pod starts", lambda one=one: steps.has_started(one))
        # How many containers each bystander has started, and its address.
        self.bystanders = {one: (starts(one), one.pod["status"]["podIP"])
                           for one in (self.server, *others) if "main" in one.running()}
        self.done, self.files = done, self.read_files()

    def prepare(self, part=None, base=None):
        spec = instance.instrument(inputs.spec_of({**(base or USUAL), "own": part or {}}))
        self.pods.append(instance.Instance(self.node, spec, next(instance.NUMBERS)).prepare())
        return self.pods[-1]

    def until(self, one, what, condition):
        try:
            wait_for(what, lambda: one.refresh() and condition())
        except SystemExit:
            print(one.namespace, facts.outcome(one), one.journal()[-10:],
                  *(event["message"] for event in one.events()), sep="\n    ")
            raise

    def start(self, part=None):
        one = self.prepare(part).create()
        self.until(one, "a pod starts", lambda: steps.has_started(one) and one.running())
        return one

    def delete(self, one):
        self.until(one, "a pod is deleted", steps.delete(one))
        one.remove()

    def exercise(self):
        """The node starts, restarts and deletes a pod, which has an address of its own."""
        one = self.start()
        expect(all(other.refresh().pod["status"].get("podIP") != one.pod["status"]["podIP"]
                   for other in self.bystanders), "no two pods have the same address")
        self.until(one, "a pod restarts", steps.exit_with(3)(one))
        self.delete(one)
        expect(one.count("main", "exit") == 2, "a deleted pod's process has exited")

    def read_files(self):
        self.until(self.server, "a pod answers", steps.report(self.server.refresh()))
        return {key: value for key, value in facts.collect(self.server).items()
                if key.startswith("main: file /v/")}

    def check_files(self):
        expect(self.files and self.read_files() == self.files, "volumes keep their files")

    def await_restart(self, one):
        self.until(one, "a pod runs again",
                   lambda: steps.has_restarted(one, "main") and one.running())
        self.bystanders[one] = starts(one), one.pod["status"]["podIP"]

    def expect_restarts(self):
        for one in self.bystanders:
            self.await_restart(one)

    def allow_new_addresses(self):
        """A new Node may have another pod range, and then its pods must move or go."""
        self.exercise()
        for one, (_, address) in self.bystanders.items():
            if one.refresh().pod["status"].get("podIP") != address:
                self.await_restart(one)

    def check(self):
        wait_for("the node recovers", self.node.is_ready)
        self.exercise()
        for one in self.pods:
            expect(all(entry[1] != "duplicate" for entry in one.journal()),
                   "no container runs twice at a time")
            expect(one.spec.get("restartPolicy") != "Never" or starts(one) <= 1,
                   "a pod with restartPolicy Never runs at most once")
        expect(self.done.refresh().pod["status"]["phase"] == "Succeeded", "a result stays")
        for one, (count, _) in self.bystanders.items():
            self.until(one, "a pod is ready", lambda one=one: steps.has_started(one))
            expect(starts(one) == count and "main" in one.running(), "bystanders keep running")
        self.check_files()


# The fault comes while the node works on one of these steps. Each yields at that point.

def idle(_):
    yield


def create(load):
    one = load.prepare(NEVER).create()
    yield
    load.until(one, "a pod starts or fails", lambda: steps.has_started(one))
    load.delete(one)


def finish(load):
    one = load.start(NEVER)
    one.order("main", "finish 0")
    wait_for("a container exits", lambda: one.count("main", "exit"))
    yield
    load.until(one, "a pod finishes", lambda: steps.is_finished(one))


def crash(load):
    one = load.start()
    one.order("main", "finish 3")
    wait_for("a container exits", lambda: one.count("main", "exit"))
    yield
    load.until(one, "a pod restarts", lambda: steps.has_started(one) and one.running())
    load.delete(one)


def update(load):
    one = load.start(steps.CHANGES["update-sources"][1])
    load.until(one, "a pod's volume is updated", steps.update_sources(one))
    yield
    one.order("main", "await grep -q new /changing/c; log intact")
    load.until(one, "a pod's volume has the update", lambda: one.count("main", "intact"))
    load.delete(one)


def delete(load):
    one = load.start(inputs.part_of("pre-stop"))
    one.delete()
    yield
    load.delete(one)


STEPS = {one.__name__: one for one in (idle, create, finish, crash, update, delete)}
