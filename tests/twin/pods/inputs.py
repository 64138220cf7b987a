# SPDX-License-Identifier: Apache-2.0
"""Cases from features.yaml and from public manifests.

A case has a `name`, a `change` from steps.py, and `parts`: named partial pod specs to merge.
"""

import copy
import functools
import itertools
import random

import yaml

from tests.twin.pods.lab import HERE

FEATURES = yaml.safe_load((HERE / "features.yaml").read_bytes())
LISTS = ("initContainers", "containers")
SHAPES = (["main"], ["main"], ["main", "second"], ["init", "main"], ["sidecar", "main"],
          ["sidecar", "init", "sidecar2", "main"])
FEATURES_PER_POD = 10
LOCAL_VOLUMES = ("emptyDir", "hostPath", "configMap", "secret", "projected", "downwardAPI",
                 "persistentVolumeClaim", "ephemeral")


def merge(base, part, key=None):
    """Lists are concatenated, and containers of the same name merged."""
    if isinstance(base, dict):
        return {**base, **{name: merge(base.get(name), one, name) for name, one in part.items()}}
    if base and key in LISTS:
        return list(merge(*({one["name"]: one for one in side} for side in (base, part))).values())
    return base + part if isinstance(base, list) else part


def spec_of(parts):
    return copy.deepcopy(functools.reduce(merge, parts.values(), {}))


def containers(spec):
    return [one for key in (*LISTS, "ephemeralContainers") for one in spec.get(key, [])]


def in_container(name, fields):
    if name.startswith("sidecar"):
        # Its startup probe makes the order of the starts visible.
        fields = {"restartPolicy": "Always", "startupProbe": {"exec": {"command": []}}, **fields}
    return {LISTS[name in ("main", "second")]: [{"name": name, **fields}]}


def part_of(name, container="main"):
    feature = FEATURES[name]
    part = merge(feature.get("pod", {}), in_container(container, feature.get("container", {})))
    if "volume" in feature:
        mount = {"name": name, "mountPath": "/v/" + name, **feature.get("mount", {})}
        part = merge(part, {"volumes": [{"name": name, **feature["volume"]}],
                            **in_container(container, {"volumeMounts": [mount]})})
    return part


def deck(dice, cards):
    """Yield all cards in a random order, again and again."""
    while True:
        yield from dice.sample(cards, len(cards))


def generated(seed, changes, is_valid):
    """Yield cases without end. A part that would make the pod invalid moves to the next one."""
    dice = random.Random(seed)
    usual, blocking = (deck(dice, [name for name, one in FEATURES.items()
                                   if ("blocks" in one) == blocks]) for blocks in (False, True))
    shapes, left = deck(dice, SHAPES), []
    for number, change in enumerate(deck(dice, list(changes)), 1):
        shape = next(shapes)
        case = {"name": "%d-%d" % (seed, number), "change": change,
                "parts": {name: in_container(name, {}) for name in shape}}
        names = [next(blocking)] if number % 6 == 0 else []
        names, left = [*names, *left, *itertools.islice(usual, FEATURES_PER_POD)], []
        for name in dict.fromkeys(names):
            part = part_of(name, dice.choice(FEATURES[name].get("only", shape)))
            larger = {**case, "parts": {**case["parts"], name: part}}
            if is_valid(larger):
                case = larger
            elif "blocks" not in FEATURES[name]:
                left.append(name)
        yield case


def objects_in(value):
    """Yield (key, object) for every nested object. The items of a list have the list's key."""
    for key, child in value.items():
        for one in child if isinstance(child, list) else [child]:
            if isinstance(one, dict):
                yield key, one
                yield from objects_in(one)


def template_parts(owner, spec):
    """One part per field. Placement is dropped, and requests are lowered so that the pod fits."""
    for one in [spec, *(one for _, one in objects_in(spec))]:
        for key in [key for key, value in one.items() if value is None]:
            del one[key]
    for claim in owner.get("spec", {}).get("volumeClaimTemplates", []):
        name = claim["metadata"]["name"]
        spec["volumes"] = [*(one for one in spec.get("volumes", []) if one["name"] != name),
                           {"name": name, "persistentVolumeClaim": {"claimName": name}}]
    for volume in spec.get("volumes", []):
        for source in set(volume) - {"name", *LOCAL_VOLUMES}:
            del volume[source]  # An emptyDir remains.
    if not spec.get("priorityClassName", "").startswith("system-"):
        spec.pop("priorityClassName", None)
    parts = {key: {key: value} for key, value in spec.items()
             if key not in (*LISTS, "nodeSelector", "affinity", "activeDeadlineSeconds")}
    for key in LISTS:
        for one in spec.get(key, []):
            one.update(image="number" if any(
                holder.get("securityContext", {}).get("runAsNonRoot") for holder in (spec, one))
                else "plain", imagePullPolicy="IfNotPresent")
            if "command" in one:
                one["command"] = ["/twin/command", *one["command"]]
            resources = one.get("resources", {})
            for name, amount in ("cpu", "10m"), ("memory", "10Mi"), ("ephemeral-storage", "1Mi"):
                if any(name in amounts for amounts in resources.values()):
                    resources.setdefault("requests", {})[name] = amount
            parts.update({"%s.%s" % (one["name"], field): {
                key: [{"name": one["name"], field: value}]} for field, value in one.items()})
    return parts


class ManifestLoader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
    """Reads `=` and dates as strings, as Kubernetes does."""


for tag in "value", "timestamp":
    ManifestLoader.add_constructor("tag:yaml.org,2002:" + tag, ManifestLoader.construct_yaml_str)


def templates(folder):
    """Yield a case for each pod and pod template in the directory's manifests."""
    for path in sorted(folder.glob("*.y*ml")):
        for document in filter(None, yaml.load_all(path.read_bytes(), ManifestLoader)):
            for owner in document.get("items", [document]):
                for key, spec in list(objects_in(owner)):
                    if key == "spec" and isinstance(spec.get("containers"), list):
                        yield {"name": "%s/%s" % (path.stem, owner["metadata"]["name"]),
                               "change": "none", "parts": template_parts(owner, spec)}
