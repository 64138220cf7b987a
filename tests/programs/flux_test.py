#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The manifests of `flux install --export` apply, and Flux's client works with their kinds."""

from tests.programs import harness
from tests.programs.harness import expect


def main():
    harness.enter("flux")
    with harness.Cluster() as cluster:
        manifests = cluster.run("flux", "install", "--export", "--components-extra",
                                "image-reflector-controller,image-automation-controller")
        count = manifests.count("\nkind: ")
        applied = cluster.kubectl("apply", "-f", "-", stdin=manifests)
        expect(applied.count(" created\n") == count, "%d objects are created" % count)
        applied = cluster.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-",
                                  stdin=manifests)
        expect(applied.count(" serverside-applied\n") == count, "%d objects are applied" % count)
        cluster.kubectl("wait", "--for=condition=Established", "crd", "--all")
        # kubectl validates a List itself, against OpenAPI v2.
        cluster.kubectl("apply", "--dry-run=server", "-f", "-",
                        stdin=cluster.kubectl("get", "crd", "-o", "json"))

        source = cluster.run("flux", "create", "source", "git", "app", "--export", "--branch=main",
                             "--url=https://git.example/app")
        cluster.kubectl("apply", "-f", "-", stdin=source)
        cluster.run("flux", "suspend", "source", "git", "app")
        cluster.run("flux", "get", "sources", "git", says=r"app\s+True\s+False")
        cluster.kubectl("get", "gitrepo", "-n", "flux-system", says=r"URL.*https://git.example/app")
        cluster.kubectl("explain", "gitrepositories.spec.ref", says=r"branch\s+<string>")
        cluster.apply(harness.resource("helm.toolkit.fluxcd.io/v2", "HelmRelease", "empty",
                                       spec={"interval": "1m"}),
                      code=1, says="either chart or chartRef must be set")

        cluster.run("flux", "uninstall", "--silent")
        cluster.kubectl("wait", "--for=delete", "--timeout=120s", "namespace/flux-system")
        harness.wait_for("the definitions are deleted",
                         lambda: not cluster.get(harness.DEFINITIONS)["items"])


if __name__ == "__main__":
    main()
