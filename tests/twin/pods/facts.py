# SPDX-License-Identifier: Apache-2.0
"""What is compared: a flat map of a pod's status, events, journal and containers' reports."""

import itertools
import re

import yaml

from tests.twin.pods import inputs
from tests.twin.pods.instance import is_init
from tests.twin.pods.lab import HERE, PROBES

INTENDED = [re.compile(pattern) for entry in yaml.safe_load((HERE / "intended.yaml").read_bytes())
            for pattern in entry["match"]]
# Only the presence of these fields is compared.
OPAQUE = {"containerID", "imageID", "startedAt", "finishedAt", "startTime", "lastTransitionTime"}
NODE_OPAQUE = re.compile(r"\.(lastHeartbeatTime|bootID|containerRuntimeVersion|kubeletVersion)$")
# Whether these events occur depends on timing.
RACY_EVENTS = {"Unhealthy", "BackOff", "Killing", "FailedSync", "SandboxChanged", "NodeNotReady",
               "TaintManagerEviction"}
PROCESS_STATUS = re.compile("Uid|Gid|Groups|Cap...|NoNewPrivs|Seccomp|SigIgn|SigBlk")


def item_key(item):
    if not isinstance(item, dict):
        return None
    if "state" in item and not item.get("containerID"):
        return item["name"] + " (not created)"
    return item.get("mountPath") or item.get("name") or item.get("type")


def flatten(value, path):
    if isinstance(value, list):
        value = {item_key(one) or place: one for place, one in enumerate(value)}
    if not isinstance(value, dict):
        yield path, value
        return
    for key, child in value.items():
        is_prose = key == "message" and not path.endswith("terminated")
        if child not in (None, "") and not is_prose:
            yield from flatten("set" if key in OPAQUE else child, "%s.%s" % (path, key))


def lasting_events(instance):
    """A mount also fails while a cache fills or a claim is being bound."""
    return [one for one in instance.events() if one["reason"] not in RACY_EVENTS
            and (one["reason"] != "FailedMount" or "absent" in one["message"])]


def journal_facts(instance):
    """Each container's events, and the order of those pairs that Kubernetes orders."""
    journal, spec = instance.journal(), instance.spec
    for name, event, *details in journal:
        yield "journal %s %s" % (name, event), "".join(details)
        yield "journal " + name, " ".join(
            one[1] for one in journal if one[0] == name and one[1] not in PROBES)
    entries = [tuple(one[:2]) for one in journal]
    for first, second in itertools.combinations(inputs.containers(spec), 2):
        early, late = first["name"], second["name"]
        pairs = [((early, "postStart"), (late, "start"))]
        if is_init(spec, first):
            pairs += [((early, "exit"), (late, "start"))]
        elif first in spec.get("initContainers", []):
            pairs += [((early, "startupProbe"), (late, "start")),
                      ((late, "signal"), (early, "signal")), ((late, "exit"), (early, "signal"))]
        for one, other in pairs:
            if one in entries and other in entries:
                yield ("order %s %s before %s %s" % (*one, *other),
                       entries.index(one) < entries.index(other))


def mount_labels(spec, name):
    """Label a container's secret, projected and downwardAPI mounts, for intended.yaml."""
    labels = {}
    for volume in spec["volumes"]:
        sources = {key for key, _ in inputs.objects_in(volume)}
        if sources & {"secret", "serviceAccountToken"}:
            labels[volume["name"]] = " (secret)"
        elif sources & {"projected", "downwardAPI"}:
            labels[volume["name"]] = " (public)"
    return {"/" + mount["mountPath"].strip("/"): labels.get(mount["name"], "")
            for one in inputs.containers(spec) if one["name"] == name
            for mount in one["volumeMounts"]}


def mount_facts(line, labels):
    left, right = (half.split() for half in line.split(" - "))
    name = left[4] + labels.get(left[4], "")
    flags = [one for one in left[5].split(",") if "atime" not in one]
    yield "mount " + name, " ".join([
        right[0], ",".join(flags), *(one.partition(":")[0] for one in left[6:])])
    if size := re.search(r"\bsize=(\w+)", right[-1]):
        yield "size " + name, size[1]


def text_facts(lines, labels):
    for path, group in itertools.groupby(lines, lambda line: line.partition(":")[0]):
        rows = [" ".join(line.partition(":")[2].split()) for line in group]
        if path.endswith("/mountinfo"):
            for row in rows:
                yield from mount_facts(row, labels)
        elif path == "/proc/self/status":
            for key, _, value in (row.partition(":") for row in rows):
                if PROCESS_STATUS.fullmatch(key):
                    yield "process " + key, value.strip()
        elif re.fullmatch(r"/proc/\d+/limits", path):
            for row in rows[1:]:
                name, values = re.match(r"Max (.*?) ((?:\d|unlimited).*)", row).groups()
                yield "limit " + name, values
        else:
            rows = list(dict.fromkeys(row for row in rows if row and not row.startswith("#")))
            if path == "/etc/resolv.conf":  # The kubelet's options are in random order.
                rows = sorted((" ".join(["options", *sorted(row.split()[1:])])
                               if row.startswith("options") else row for row in rows),
                              key=lambda row: row.split()[0])
            yield "file " + re.sub(r"^/proc/\d+", "/proc/self", path), "; ".join(rows)


def report_facts(instance, path):
    for section in path.read_text(errors="replace").removeprefix("## ").split("\n## "):
        title, *lines = section.splitlines()
        if title == "text":
            yield from text_facts(lines, mount_labels(instance.pod["spec"], path.stem))
            continue
        for line in lines:
            key, _, value = line.partition("=" if title == "env" else " ")
            if title == "namespace":
                of_host = instance.node.machine.path(key.replace("self", "1")).stat().st_ino
                value = "host" if int(value) == of_host else "own"
            yield "%s %s" % (title, key), value


def outcome(instance):
    status = instance.pod["status"]
    return " ".join([status["phase"], *filter(None, [status.get("reason")]), *(
        "%s=%s" % (name, state.get("reason", kind))
        for name, one in sorted(instance.statuses().items())
        for kind, state in one["state"].items())])


def collect(instance):
    found = [("outcome", outcome(instance)), *journal_facts(instance),
             *flatten(instance.pod["status"], "status" if instance.statuses() else "rejected")]
    found += [("event %s %s" % (one["involvedObject"].get("fieldPath", "pod"), one["reason"]),
               one["type"]) for one in lasting_events(instance)]
    for path in instance.out.glob("*.report"):
        found += [("%s: %s" % (path.stem, key), value)
                  for key, value in report_facts(instance, path)]
    text = "\0".join("%s\1%s" % pair for pair in found).translate({10: r"\n", 13: r"\r"})
    for pattern, name in (
            (instance.pod["metadata"]["uid"], "UID"), (instance.namespace, "NAMESPACE"),
            (r"(?<!-)" + instance.node.name, "NODE"),
            (re.escape(instance.node.machine.address) + r"\b", "HOST"),
            (r"10\.244\.\d+\.\d+", "POD"), (r"eyJ[\w.-]+", "TOKEN"),
            (r"kube-api-access-\w+", "kube-api-access"), (r"/\.\.(?!data)\w[\w.]*", "/..VERSION")):
        text = re.sub(pattern, name, text)
    return dict(pair.split("\1", 1) for pair in text.split("\0"))


def of_node(node):
    """The facts of a Node's status."""
    status = node.read()["status"]
    status["runtimeHandlers"] = [{**one, "name": one.get("name") or "(default)"}
                                 for one in status.get("runtimeHandlers", [])]
    storage = status["allocatable"]["ephemeral-storage"]  # The agent rounds it down to KiB.
    status["allocatable"]["ephemeral-storage"] = "%dMi" % (
        int(storage.removesuffix("Ki")) >> (10 if storage.endswith("Ki") else 20))
    found = {key: "set" if NODE_OPAQUE.search(key) else str(value)
             for key, value in flatten(status, "node")}
    found.update({"node.conditions.%s.message" % one["type"]: one["message"]
                  for one in status["conditions"]})
    return {"outcome": "registered", **{
        key: value.replace(node.machine.address, "HOST").replace(node.name, "NODE")
        for key, value in found.items()}}


def differences(theirs, ours):
    """Map each fact that differs to its line, unless intended.yaml matches the line."""
    # Different outcomes make most other facts differ.
    keys = sorted({*theirs, *ours}) if theirs["outcome"] == ours["outcome"] else ["outcome"]
    lines = {key: "%s | %s | %s" % (key, theirs.get(key, "-"), ours.get(key, "-"))
             for key in keys if theirs.get(key) != ours.get(key)}
    return {key: line for key, line in lines.items()
            if not any(pattern.search(line) for pattern in INTENDED)}
