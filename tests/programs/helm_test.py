#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Helm installs, upgrades, rolls back and uninstalls a chart with CustomResourceDefinitions."""

from tests.programs import harness
from tests.programs.harness import DEFINITIONS, expect, wait_for

WIDGET = "/apis/example.com/v1/namespaces/default/widgets/demo"


def release(cluster, verb, size, ports, versions, **options):
    cluster.run("helm", verb, "demo", harness.HERE / "chart", "--wait", "--timeout=120s",
                "--set", "size=%d,ports={%s},versions={%s}" % (size, ports, versions), **options)


def expect_widget(cluster, size, *ports):
    spec = cluster.get(WIDGET)["spec"]
    expect(spec == {"size": size, "colour": "grey",
                    "ports": [{"name": name, "port": 80} for name in ports]}, spec)


def main():
    harness.enter("helm")
    with harness.Cluster() as cluster:
        release(cluster, "install", 1, "web,admin", "v1", says="STATUS: deployed")
        expect_widget(cluster, 1, "web", "admin")
        cluster.apply(harness.resource("example.com/v1", "Gadget", "old"))

        release(cluster, "upgrade", 2, "web", "v1,v2", says="REVISION: 2")
        expect_widget(cluster, 2, "web")
        wait_for("the old Gadget is served in the new version", lambda: cluster.ask(
            "GET", "/apis/example.com/v2/gadgets/old")[1]["apiVersion"] == "example.com/v2")
        stored = cluster.get(DEFINITIONS + "/gadgets.example.com")["status"]["storedVersions"]
        expect(stored == ["v1", "v2"], stored)

        release(cluster, "upgrade", 1, "api", "v1,v2", code=1, says="a widget cannot shrink")
        expect_widget(cluster, 2, "web")
        release(cluster, "upgrade", 2, "api", "v1,v2", says="REVISION: 4")
        expect_widget(cluster, 2, "api")
        cluster.run("helm", "rollback", "demo", "2", "--wait")
        expect_widget(cluster, 2, "web")

        cluster.run("helm", "uninstall", "demo", "--wait")
        expect(cluster.ask("GET", WIDGET)[0] == 404, "the Widget is deleted")
        left = [one["metadata"]["name"] for one in cluster.get(DEFINITIONS)["items"]]
        expect(left == ["widgets.example.com"], left)


if __name__ == "__main__":
    main()
