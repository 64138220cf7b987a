#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""OPA mutates and denies as an admission webhook."""

from tests.programs import harness, webhooks
from tests.programs.harness import expect, wait_for

CONFIGMAPS = "/api/v1/namespaces/default/configmaps"
CHECKED = {"checked": "yes"}


def config_map(name, labels, **data):
    return harness.resource("v1", "ConfigMap", name, labels, data=data)


def main():
    harness.enter("opa")
    with harness.Cluster() as cluster:
        opa = webhooks.Opa(cluster)
        cluster.apply(opa.configuration("Mutating", "label", ["configmaps"], CHECKED),
                      opa.configuration("Validating", "judge", ["configmaps"], CHECKED))
        bad = config_map("bad", CHECKED, password="1234")
        wait_for("the webhooks are in effect",
                 lambda: cluster.ask("POST", CONFIGMAPS + "?dryRun=All", bad)[0] == 403)

        for name, flags in ("client", []), ("server", ["--server-side"]):
            cluster.apply(config_map(name, CHECKED, colour="red"), flags=flags,
                          says="Warning: checked by OPA")
            labels = cluster.get("%s/%s" % (CONFIGMAPS, name))["metadata"]["labels"]
            expect(labels == {**CHECKED, "requested-as": "create-configmap"}, labels)
            cluster.apply(bad, flags=flags, code=1, says='admission webhook "judge.example.com" '
                          "denied the request: no passwords here")
        expect(cluster.ask("GET", CONFIGMAPS + "/bad")[0] == 404, "a denied object is not stored")

        opa.stop()
        cluster.apply(config_map("late", CHECKED), code=1,
                      says='InternalError.*failed calling webhook "label.example.com"')
        cluster.apply(config_map("unchecked", None, password="1234"), says="created")
        if cluster.is_reckon:
            cluster.run(cluster.group.reckon, "blame", "configmap/client",
                        says=r"requested-as[^\n]*label\.example\.com|"
                             r"label\.example\.com[^\n]*requested-as")


if __name__ == "__main__":
    main()
