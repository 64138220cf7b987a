# SPDX-License-Identifier: Apache-2.0
"""The cases. Each is a generator that acts on its own volume, and yields a Step to be compared."""

import collections
import functools

from tests.twin.csi import storage
from tests.twin.csi.storage import EXPAND, PUBLISH, STAGE, UNPUBLISH, UNSTAGE

# The facts are compared once `is_due()` is true.
Step = collections.namedtuple("Step", "name is_due has_details", defaults=[lambda: True, False])

RESOURCE_EXHAUSTED, INTERNAL = 8, 13
DRIVERS = {
    storage.DRIVER: {"podInfoOnMount": True, "nodeAllocatableUpdatePeriodSeconds": 3600,
                     "volumeLifecycleModes": ["Persistent", "Ephemeral"]},
    "republish.test": {"attachRequired": False},
    "attach.test": {}}


def running(volume, name="started", has_details=False):
    return Step(name, lambda: volume.phases()[-1] == "Running", has_details)


def failing(volume, method, outcome):
    """A call that failed has been repeated, so the node has dealt with the first failure."""
    count = 1 if outcome in ("hang", "silent") else 2
    return Step("failing", lambda: len(volume.calls(method)) >= count)


def deleted(volume, has_details=False):
    volume.delete_pods()
    return Step("deleted", lambda: set(volume.phases()) == {"deleted"}, has_details)


def plain(volume):
    volume.create(fsType="ext4", volumeAttributes={"color": "red"})
    volume.add_pod()
    yield running(volume, has_details=True)
    volume.resize("2Gi")
    yield Step("expanded", lambda: volume.calls(EXPAND), True)
    yield deleted(volume, has_details=True)


def shared(volume):
    volume.create()
    volume.add_pod()
    yield running(volume)
    volume.add_pod()
    yield running(volume, "second pod")
    volume.api.ask("DELETE", storage.CORE + "pods/%s.1" % volume.name)
    yield Step("first deleted", lambda: volume.phases()[0] == "deleted")
    yield deleted(volume)


def mount_abandoned(method, outcome, volume):
    """The pod is deleted while the call fails. The code decides whether it must be undone."""
    volume.script(**{method: outcome})
    volume.create()
    volume.add_pod()
    yield failing(volume, method, outcome)
    if outcome == "hang":
        volume.delete_pods()
        yield Step("deleting")
        volume.script()
    yield deleted(volume)


def mount_recovers(method, outcome, volume):
    volume.script(**{method: outcome})
    volume.create()
    volume.add_pod()
    yield failing(volume, method, outcome)
    volume.script()
    yield running(volume)
    yield deleted(volume)


def unmount_recovers(method, outcome, volume):
    volume.script(**{method: outcome})
    volume.create()
    volume.add_pod()
    yield running(volume)
    volume.delete_pods()
    yield failing(volume, method, outcome)
    volume.script()
    yield Step("released", lambda: volume.phases() == ["deleted"] and not volume.is_in_use())


def never_mounted(method, undo, volume):
    """The driver does not know a volume whose mount has failed with an uncertain result."""
    volume.script(**{method: "UNAVAILABLE", undo: "NOT_FOUND"})
    volume.create()
    volume.add_pod()
    yield failing(volume, method, "UNAVAILABLE")
    volume.delete_pods()
    yield Step("deleting", lambda: volume.calls(undo))


def used_while_unstaging(outcome, volume):
    """As in a StatefulSet, the next pod comes while NodeUnstageVolume fails."""
    volume.script(**{UNSTAGE: outcome})
    volume.create()
    volume.add_pod()
    yield running(volume)
    volume.delete_pods()
    yield failing(volume, UNSTAGE, outcome)
    volume.add_pod()
    if outcome == "hang":
        yield Step("waiting")
        volume.script()
    yield running(volume, "second pod")
    volume.script()
    yield deleted(volume)


def expansion(outcome, volume):
    """The expansion fails for a running pod, and then for the pod that replaces it."""
    volume.script(**{EXPAND: outcome})
    volume.create()
    volume.add_pod()
    yield running(volume)
    volume.resize("2Gi")
    yield Step("failing", lambda: volume.calls(EXPAND))
    if outcome not in ("hang", "silent"):
        yield deleted(volume)
        volume.add_pod()
        yield Step("second pod", lambda: len(volume.calls(PUBLISH)) > 1)
    if outcome not in ("INVALID_ARGUMENT", "OUT_OF_RANGE", "NOT_FOUND", "FAILED_PRECONDITION"):
        volume.script()
        yield Step("expanded", lambda: volume.storage.claims[volume.name]["status"]["capacity"]
                   == {"storage": "2Gi"})


def smaller_request(volume):
    volume.script(**{EXPAND: "OUT_OF_RANGE"}, size_max=2 << 30)
    volume.create()
    volume.add_pod()
    yield running(volume)
    volume.resize("9Gi")
    yield Step("failing", lambda: volume.calls(EXPAND))
    volume.resize("2Gi")
    yield Step("expanded", lambda: not volume.calls(EXPAND)[-1]["outcome"])


def offline_expansion(volume):
    volume.create()
    volume.resize("2Gi")
    volume.add_pod()
    yield running(volume)


def read_only(is_in_volume, volume):
    """The claim waits for an expansion, which a read-only file system cannot have."""
    volume.create(readOnly=is_in_volume)
    volume.resize("2Gi")
    volume.add_pod(is_read_only=not is_in_volume)
    yield running(volume, has_details=True)


def attach_fails(outcome, volume):
    volume.script(attach=outcome)
    volume.create()
    volume.add_pod()
    yield Step("failing", lambda: volume.name in volume.storage.attachments)
    volume.script()
    yield running(volume)


def attach_limit(volume):
    volume.script(attach=RESOURCE_EXHAUSTED)
    volume.create()
    volume.add_pod()
    yield Step("failed", lambda: volume.phases() == ["Failed"])


def detach_fails(volume):
    volume.script(detach=INTERNAL)
    volume.create()
    volume.add_pod()
    yield running(volume)
    yield deleted(volume)
    volume.script()
    yield Step("detached", lambda: volume.name not in volume.storage.attachments)


def driver_starts_republishing(volume):
    volume.create("republish.test")
    volume.add_pod()
    yield running(volume, has_details=True)
    volume.api.ask("PATCH", storage.STORAGE + "csidrivers/republish.test",
                   {"spec": {"requiresRepublish": True, "podInfoOnMount": True}})
    yield Step("republished", lambda: len(volume.calls(PUBLISH)) > 1, True)


def driver_stops_attaching(volume):
    volume.script(attach="hang")
    volume.create("attach.test")
    volume.add_pod()
    yield Step("waiting", lambda: volume.name in volume.storage.attachments)
    volume.api.ask("DELETE", storage.STORAGE + "csidrivers/attach.test")
    volume.storage.declare_driver("attach.test", attachRequired=False)
    yield running(volume)


def inline(volume):
    """Another pod's inline volume has the same name, and hangs."""
    other = storage.Volume(volume.storage, volume.name + "-other")
    other.script(**{PUBLISH: "hang"})
    other.add_inline_pod()
    yield Step("other hangs", lambda: other.calls(PUBLISH))
    volume.add_inline_pod()
    yield running(volume, has_details=True)
    yield deleted(volume, has_details=True)


def inline_abandoned(outcome, volume):
    volume.script(**{PUBLISH: outcome})
    volume.add_inline_pod()
    yield failing(volume, PUBLISH, outcome)
    yield deleted(volume)


def all_cases():
    cases = {"plain": plain, "shared": shared, "smaller-request": smaller_request,
             "offline-expansion": offline_expansion, "attach-limit": attach_limit,
             "read-only-pod": functools.partial(read_only, False),
             "read-only-volume": functools.partial(read_only, True),
             "attach-internal": functools.partial(attach_fails, INTERNAL),
             "attach-hang": functools.partial(attach_fails, "hang"),
             "never-staged": functools.partial(never_mounted, STAGE, UNSTAGE),
             "never-published": functools.partial(never_mounted, PUBLISH, UNPUBLISH),
             "detach-internal": detach_fails, "inline": inline,
             "driver-starts-republishing": driver_starts_republishing,
             "driver-stops-attaching": driver_stops_attaching}

    def add(prefix, outcomes, *words):
        for outcome in outcomes.split():
            name = "%s-%s" % (prefix, outcome.lower().replace("_", "-"))
            cases[name] = functools.partial(*words, outcome)

    for prefix, method in ("stage", STAGE), ("publish", PUBLISH):
        add(prefix, "CANCELLED DEADLINE_EXCEEDED UNAVAILABLE RESOURCE_EXHAUSTED ABORTED NOT_FOUND "
            "INVALID_ARGUMENT ALREADY_EXISTS FAILED_PRECONDITION INTERNAL hang lost",
            mount_abandoned, method)
        add(prefix + "-recovers", "INTERNAL lost silent", mount_recovers, method)
    for prefix, method in ("unpublish", UNPUBLISH), ("unstage", UNSTAGE):
        add(prefix, "NOT_FOUND INTERNAL ABORTED hang lost silent", unmount_recovers, method)
    add("reuse", "INTERNAL hang lost", used_while_unstaging)
    add("expand", "INVALID_ARGUMENT OUT_OF_RANGE NOT_FOUND FAILED_PRECONDITION INTERNAL "
        "UNAVAILABLE hang lost silent", expansion)
    add("inline", "INTERNAL lost", inline_abandoned)
    return cases
