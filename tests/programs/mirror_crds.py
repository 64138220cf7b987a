#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A mirror follows 2,000 CRDs under the usual soft limit of 1,024 open files.

usage: mirror_crds.py RECKON

The source is a reckon server, which needs far less time and memory for them than kube-apiserver.
"""

import resource
import sys

from tests.e2e import server_group
from tests.programs import harness
from tests.programs.harness import expect, wait_for
from tests.programs.source import Mirror

COUNT = 2000
FILES_SOFT, FILES_HARD = 1024, 8192


def definition(number):
    group = "g%d.example.com" % (number % 50)
    return harness.resource(
        "apiextensions.k8s.io/v1", "CustomResourceDefinition", "k%ds.%s" % (number, group), spec={
            "group": group, "scope": "Cluster",
            "names": {"plural": "k%ds" % number, "kind": "K%d" % number},
            "versions": [{"name": "v1", "served": True, "storage": True,
                          "schema": {"openAPIV3Schema": {"type": "object"}}}]})


def collection(number):
    return "/apis/%s/v1/k%ds" % (definition(number)["spec"]["group"], number)


def main():
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < FILES_HARD:
        print("not tested: this needs a hard limit of %d open files" % FILES_HARD)
        sys.exit(77)
    server_group.enter()
    resource.setrlimit(resource.RLIMIT_NOFILE, (FILES_HARD, FILES_HARD))
    with server_group.memory_folder() as folder, server_group.Group(sys.argv[1], folder) as group:
        group.begin(1)
        source = group.connect(1)
        for number in range(COUNT):
            source.ask("POST", harness.DEFINITIONS, definition(number))
        wait_for("the last CRD is served",
                 lambda: source.request("GET", collection(COUNT - 1))[0] == 200)
        mirror = Mirror(folder + "/mirror", folder + "/kubeconfig")
        mirror.command[:0] = ["prlimit", "--nofile=%d:" % FILES_SOFT]
        with mirror:
            status = mirror.wait_for_sync()
            expect(not status["problems"], "no problems: %s" % status["problems"][:3])
            for number in range(COUNT):
                source.ask("POST", collection(number), harness.resource(
                    definition(number)["spec"]["group"] + "/v1", "K%d" % number, "first"))
            for number in range(COUNT):
                mirror.wait("the mirror has an object of each CRD", collection(number) + "/first")
            expect("in sync" in mirror.run("mirror", "status"), "a new connection is accepted")


if __name__ == "__main__":
    main()
