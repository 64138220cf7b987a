# SPDX-License-Identifier: Apache-2.0
"""Makes sequences of the steps in steps.py."""

from tests.twin import client
from tests.twin.sequences import objects

MOVE = ["move"]
POLICIES = ["Background", "Foreground", "Orphan", None]
COMPANIONS = ["Service", "PodDisruptionBudget", "ResourceQuota", "Secret", "Widget", "ConfigMap",
              "PersistentVolumeClaim", "PersistentVolume"]
# Only tours have these. An APIService without a server blocks the deletion of all namespaces, a
# ServiceCIDR changes the addresses of all Services, and a takeover refuses beta versions.
DISRUPTIVE = {"APIService", "ServiceCIDR", *client.OLDER}
# What controllers make of a kind.
DEPENDENTS = {"Deployment": ["ReplicaSet/deployment"], "CronJob": ["Job/cronjob"],
              "StatefulSet": ["PersistentVolumeClaim/data"], "Service": ["EndpointSlice/service"]}
NODE_UPDATES = [{"unschedulable": True}, {"unschedulable": None}]
REPORTS = [["Running", False], ["Running", True], ["Failed", False], ["Succeeded", False]]


def target_of(kind):
    return "%s/%s" % (kind, kind.lower())


def policy_for(target, dice, policies):
    """intended.yaml: Kubernetes ignores the policy for a CRD."""
    return None if target.startswith("CustomResourceDefinition/") else dice.choice(policies)


def tour(kind, dice):
    """Make the garbage collector edit an object of this kind, as a dependent and as an owner."""
    target, owner, dependent = target_of(kind), "ClusterRole/owner", "Secret/dependent"
    return [["create", target, objects.OPTIONS.get(kind, [{}])[0]], ["create", owner],
            ["own", target, owner, True], ["delete", owner, "Orphan"],
            ["create", dependent], ["own", dependent, target, True], ["hold", target, True],
            ["delete", target, policy_for(target, dice, ["Foreground", "Orphan"])],
            ["hold", target, False]]


def broken_bindings():
    """A bound volume is created again, or its claimRef is changed."""
    volume, claim = target_of("PersistentVolume"), target_of("PersistentVolumeClaim")
    bind = [["create", volume], ["create", claim]]
    clear = ["update", volume, {"spec": {"claimRef": None}}]
    return [bind + [["delete", volume, None], ["update", volume, {"metadata": {"finalizers": []}}],
                    ["create", volume]],
            bind + [["update", volume, {"spec": {"claimRef": {"name": "other", "uid": None}}}],
                    clear]]


def volume_zones():
    """A pod waits until the nodes are in a zone that its volume's label lists."""
    def label(target, key, zones):
        return ["update", target, {"metadata": {"labels": {key + ".kubernetes.io/zone": zones}}}]

    volume, claim = target_of("PersistentVolume"), target_of("PersistentVolumeClaim")
    source = {"name": "data", "persistentVolumeClaim": {"claimName": claim.partition("/")[2]}}
    return [[["create", volume], ["create", claim], label(volume, key, "a__b"),
             label("Node/", "topology", "c"), ["create", target_of("Pod"), {"volumes": [source]}],
             label("Node/", "topology", "b")] for key in ("topology", "failure-domain.beta")]


def unusual_budgets():
    """A budget without a bound, and one whose workload has a scalable controller."""
    budget, workload = target_of("PodDisruptionBudget"), target_of("StatefulSet")
    owner = target_of("ReplicationController")
    return [[["create", workload], ["create", budget, {}], ["evict", "Pod/", 0]],
            [["create", workload], ["create", owner], ["scale", owner, 0],
             ["own", workload, owner, True, True], ["create", budget, {"maxUnavailable": 1}]]]


def applies_beside_controllers():
    """An apply keeps a controller's annotation, and conflicts with an autoscaler."""
    workload = target_of("Deployment")
    scaled = {"minReplicas": 3, "metrics": None, "behavior": None,
              "scaleTargetRef": {"name": "deployment"}}
    scaler = target_of("HorizontalPodAutoscaler")
    return [[["apply", workload, {}, {"team": "a"}], ["apply", workload, {}, {}],
             ["enforce", "baseline"], ["create", scaler], ["update", scaler, {"spec": scaled}],
             ["delete", scaler, "Background"], ["apply", workload, {}, {}]],
            [["create", "Pod/a"], ["create", "Pod/b"], ["create", "Pod/c", {"hostPID": True}],
             ["enforce", "baseline"], ["enforce", "restricted"]]]


def next_step(kinds, resources, dice):
    """A step for one of `kinds`, of which the first is a workload."""
    kind = dice.choice([kinds[0], dice.choice(kinds)])
    target, index = target_of(kind), dice.randrange(6)
    pods = "Pod/" + (kind.lower() if kind in objects.WORKLOADS else "")
    related = dice.choice([target, target, pods, *DEPENDENTS.get(kind, [])])
    # Owners come later in `kinds`: which object of a cycle goes first is a race.
    owners = [target_of(one) for one in kinds[kinds.index(kind) + 1:]
              if resources[kind]["namespaced"] or not resources[one]["namespaced"]]
    choices = [
        (3, ["delete", related, policy_for(related, dice, POLICIES), index]),
        (2, ["hold", related, True]),
        (1, ["update", target, {"metadata": {"annotations": {"note": str(index)}}}]),
        (2, ["evict", pods, index]),
        (3, ["report", pods, index, *dice.choice(REPORTS)]),
        (0.5, ["update", pods, {"metadata": {"labels": {"app": "released"}}}]),
        (0.5, ["update", "Node/node", {"spec": dice.choice(NODE_UPDATES)}]),
        (3 * (kind in objects.SCALABLE), ["scale", target, dice.randrange(4)]),
    ]
    if owners:
        choices.append((2, ["own", target, dice.choice(owners), dice.random() < 0.7]))
    if kind in objects.UPDATES:
        choices.append((5, ["update", target, {"spec": dice.choice(objects.UPDATES[kind])}]))
    weights, steps = zip(*choices)
    return dice.choices(steps, weights)[0]


def sequence(workload, resources, length, moves, dice):
    others = sorted(set(resources) - DISRUPTIVE)
    kinds = list(dict.fromkeys([workload, *dice.sample(COMPANIONS, 3), dice.choice(others)]))
    creations = {kind: ["create", target_of(kind), dice.choice(objects.OPTIONS.get(kind, [{}]))]
                 for kind in dice.sample(kinds, len(kinds))}
    steps = list(creations.values())
    steps += [["miss", "CronJob/"]] * (workload == "CronJob")
    later = []  # Steps that undo earlier ones.
    while len(steps) < length:
        step = later.pop(0) if later and dice.random() < 0.3 else next_step(kinds, resources, dice)
        steps.append(step)
        kind = step[1].partition("/")[0]
        if step[0] == "hold" and step[2]:
            later.append(["hold", step[1], False])
        elif step[0] == "delete" and step[1] == target_of(kind):
            later.append(creations[kind])
    if dice.random() < 0.4:
        steps.append(["delete", "Namespace/", dice.choice(POLICIES)])
        steps += [step for step in later if step[0] == "hold"]
    for _ in range(moves):
        steps.insert(dice.randint(len(kinds), max(length - 2, len(kinds))), MOVE)
    return steps
