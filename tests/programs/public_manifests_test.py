#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Each file of ../shared/manifests that Kubernetes accepts applies whole, client- and server-side.

No pods run here, so a file's webhooks are deleted after it, or they would block the next files.
"""

import re
import subprocess

from tests.programs import harness
from tests.programs.harness import TIMEOUT_S, expect

# The errors that are expected, by file. None of the files contains Rook's CRDs.
REFUSED = {"rook-operator.yaml": 'no matches for kind .* "csi.ceph.io/v1"|ensure CRDs'}
# Client-side apply copies a CRD into an annotation, which reckon exempts from the size limit.
REFUSED_BY_KUBERNETES = {"keda-samples-crds.yaml": "metadata.annotations: Too long"}
BLOCKING = ["/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations",
            "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"]


def apply(cluster, path, flags):
    """The errors of `kubectl apply`; the file has a default namespace of its own."""
    namespace = path.stem
    for name in {namespace, *re.findall(r"(?m)^ +namespace: \"?([a-z0-9-]+)", path.read_text())}:
        cluster.ask("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    harness.wait_for("the default ServiceAccount exists", lambda: cluster.ask(
        "GET", "/api/v1/namespaces/%s/serviceaccounts/default" % namespace)[0] == 200)
    cluster.kubectl("config", "set-context", "--current", "--namespace", namespace)
    done = subprocess.run([cluster.kubectl_path, "apply", *flags, "-f", path], capture_output=True,
                          env=cluster.environment, text=True, timeout=TIMEOUT_S, check=False)
    for collection in BLOCKING:
        expect(cluster.ask("DELETE", collection)[0] == 200, "the webhooks are deleted")
    errors = [line for line in done.stderr.splitlines() if not line.startswith("Warning: ")]
    return errors or ["exit code %d" % done.returncode] if done.returncode != 0 else []


def main():
    harness.enter()
    paths = sorted(harness.shared("manifests").glob("*.y*ml"))
    # Apply files with fixed node ports first, so that random allocations cannot take those ports.
    paths.sort(key=lambda path: not re.search(r"nodePort: \d", path.read_text()))
    prometheus = [one for one in harness.public_definitions()  # For kube-prometheus.yaml.
                  if one["spec"]["group"] == "monitoring.coreos.com"]
    failures = []
    for flags in [], ["--server-side"]:
        with harness.Cluster() as cluster:
            cluster.define(*prometheus)
            refused = REFUSED if cluster.is_reckon or flags else REFUSED | REFUSED_BY_KUBERNETES
            for path in paths:
                errors, allowed = apply(cluster, path, flags), refused.get(path.name)
                failures += ["%s %s: %s" % (path.name, flags, line) for line in errors
                             if not (allowed and re.search(allowed, line))]
                expect(errors or not allowed, path.name + " is refused")
    expect(not failures, "no failures:\n" + "\n".join(failures))
    print("%d files apply, %d are refused" % (len(paths) - len(REFUSED), len(REFUSED)))


if __name__ == "__main__":
    main()
