#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""OpenTofu's kubernetes_manifest manages a ConfigMap, a definition and a custom object.

The plan is empty after each apply.
"""

import shutil

from tests.programs import harness
from tests.programs.harness import expect

WIDGET = "/apis/example.com/v1/namespaces/default/widgets/first"
SETTINGS = "/api/v1/namespaces/default/configmaps/settings"


def tofu(cluster, verb, size, *flags, **options):
    cluster.run("tofu", verb, "-no-color", "-input=false", "-var=size=%d" % size, *flags, **options)


def converge(cluster, size, changes):
    tofu(cluster, "apply", size, "-auto-approve", says=changes)
    tofu(cluster, "plan", size, "-detailed-exitcode", says="No changes")
    expect(cluster.get(SETTINGS)["data"] == {"size": str(size)}, "the ConfigMap has the size")


def main():
    prefix = harness.enter("opentofu")[0]
    with harness.Cluster() as cluster:
        cluster.environment["CHECKPOINT_DISABLE"] = "1"
        for name in "tofu/main.tf", "chart/crds/widgets.yaml":
            shutil.copy(harness.HERE / name, cluster.folder)
        cluster.run("tofu", "init", "-no-color", "-plugin-dir", prefix / "plugins")
        converge(cluster, 0, "2 added, 0 changed, 0 destroyed")
        converge(cluster, 1, "1 added, 1 changed, 0 destroyed")
        converge(cluster, 2, "0 added, 2 changed, 0 destroyed")
        spec = cluster.get(WIDGET)["spec"]
        expect(spec == {"size": 2, "ratio": 0.5, "colour": "grey", "ports": [
            {"name": "web", "port": 80}, {"name": "admin", "port": "metrics"}]}, spec)

        tofu(cluster, "destroy", 2, "-auto-approve", says="3 destroyed")
        expect(not cluster.get(harness.DEFINITIONS)["items"], "the definition is deleted")


if __name__ == "__main__":
    main()
