# SPDX-License-Identifier: Apache-2.0
"""Random autoscalers and edits, whose outcome does not depend on timing.

Windows and policy periods are 0 or longer than the test. No ratio of a value to its target lies on
the edge of the tolerance, where Kubernetes' floating point would decide.
"""

GROUP = "example.com"
VALUES = [100, 200, 300, 400, 500, 600, 800, 1200]
TARGETS = [100, 200, 400]
FREE = {"stabilizationWindowSeconds": 0,
        "policies": [{"type": "Pods", "value": 100, "periodSeconds": 1}]}
STEPS = {**FREE, "policies": [{"type": "Pods", "value": 2, "periodSeconds": 1800}]}
SHARES = {**FREE, "policies": [{"type": "Percent", "value": 50, "periodSeconds": 1800}]}
STABLE = {**FREE, "stabilizationWindowSeconds": 3600}
RULES = [FREE] * 5 + [STEPS, SHARES, STABLE, {**FREE, "selectPolicy": "Disabled"}]
DESCRIBED = [{"apiVersion": "v1", "kind": "Service"}, {"kind": "Service"},
             {"apiVersion": "networking.k8s.io/v1beta1", "kind": "Ingress"}]


def metric_name(metric):
    """The name that the adapter is asked for; None for a resource metric."""
    return metric.get(metric["type"].lower(), {}).get("metric", {}).get("name")


class Case:
    """One autoscaler, its target, and the values of its metrics in the shared dict `values`."""

    def __init__(self, name, dice, values):
        self.name, self.dice, self.values = name, dice, values
        self.made = 0
        self.replicas = dice.randint(1, 8)  # None after an edit that leaves them alone.
        self.spec = {
            "scaleTargetRef": {"apiVersion": GROUP + dice.choice(["/v1", "/v1alpha1"]),
                               "kind": "Worker", "name": name},
            "behavior": {"scaleUp": dice.choice(RULES), "scaleDown": dice.choice(RULES)},
            "metrics": [self.new_metric() for _ in range(dice.choice([1, 1, 2, 3]))]}
        self.edit_bounds()

    def new_value(self):
        return None if self.dice.random() < 0.15 else self.dice.choice(VALUES)

    def new_metric(self):
        kind = self.dice.choices(["External", "Object", "Pods", "Resource", "ContainerResource"],
                                 [10, 5, 5, 1, 1])[0]
        is_total = kind in ("External", "Object") and self.dice.random() < 0.3
        amount = str(self.dice.choice(TARGETS))
        source = {"target": {"type": "Value", "value": amount} if is_total
                  else {"type": "AverageValue", "averageValue": amount}}
        if kind.endswith("Resource"):  # These fail, because neither cluster has nodes.
            source.update(name="cpu", **({} if kind == "Resource" else {"container": "app"}))
        else:
            self.made += 1
            source["metric"] = {"name": "%s-metric-%d" % (self.name, self.made)}
            self.values[source["metric"]["name"]] = self.new_value()
        if kind == "Object":
            source["describedObject"] = {"name": "web", **self.dice.choice(DESCRIBED)}
        return {"type": kind, kind[0].lower() + kind[1:]: source}

    def names(self):
        return [name for name in map(metric_name, self.spec["metrics"]) if name]

    def edit_value(self):
        for name in self.dice.sample(self.names(), min(1, len(self.names()))):
            self.values[name] = self.new_value()

    def edit_bounds(self):
        self.spec.update(minReplicas=self.dice.choice([1, 1, 2, 3]),
                         maxReplicas=self.dice.choice([4, 6, 9, 9]))

    def edit_replicas(self):
        self.replicas = self.dice.choice([0, 0, 1, 2, 4, 6, 8, 12])

    def add_metric(self):
        metrics = self.spec["metrics"]
        metrics.insert(self.dice.randint(0, len(metrics)), self.new_metric())
        del metrics[3:]

    def replace_metric(self):
        metrics = self.spec["metrics"]
        metrics[self.dice.randrange(len(metrics))] = self.new_metric()

    def remove_metric(self):
        self.spec["metrics"] = self.spec["metrics"][1:] or self.spec["metrics"]

    def reverse_metrics(self):
        self.spec["metrics"].reverse()

    def edit(self, replicas):
        """Change one thing, and return its name. The target has `replicas` now."""
        self.replicas = None
        edit = self.edit_replicas if replicas == 0 else self.dice.choice([
            self.edit_value, self.edit_value, self.edit_value, self.edit_bounds, self.edit_replicas,
            self.edit_replicas, self.add_metric, self.replace_metric, self.remove_metric,
            self.reverse_metrics])
        edit()
        return edit.__name__
