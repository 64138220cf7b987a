#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The mirror's Helm chart obeys or refuses each value."""

import subprocess

from tests.programs import harness
from tests.programs.harness import expect

DIGEST = "sha256:" + "a" * 64
# The values, Helm's exit code, and a part of its output.
CASES = [("retention: 365", 1, "retention"),
         ("ui: {ingress: {enable: true}}", 1, "enable"),
         ("image: {tag: 1.10}", 1, "tag"),
         ("retentionDays: 365", 0, "--retention-days=365"),
         ("image: {tag: 20261230}", 0, 'reckon:20261230"'),
         ("image: {tag: v1, digest: '%s'}" % DIGEST, 0, "reckon:v1@" + DIGEST),
         ("rbac:\n  extraGroups:\n  excludedGroups:", 0, "- apiregistration.k8s.io"),
         ("priorityClassName: high", 0, 'priorityClassName: "high"'),
         ("affinity: {nodeAffinity: {}}", 0, 'affinity: {"nodeAffinity":{}}')]


def main():
    harness.enter("helm")
    chart = harness.HERE.parents[1] / "packaging/chart/reckon-mirror"
    for values, code, text in CASES:
        done = subprocess.run(["helm", "template", "reckon", chart, "--values=-",
                               "--set=image.repository=registry.example/reckon"],
                              input=values, capture_output=True, text=True)
        expect(done.returncode == code and text in done.stdout + done.stderr,
               "%s gives %s: %s" % (values, text, done))


if __name__ == "__main__":
    main()
