# SPDX-License-Identifier: Apache-2.0
"""kubectl for the guest's cluster, whose kubeconfig is in the working directory."""

import subprocess

from tests.e2e.host import workload
from tests.vm.guest import TIMEOUT_S


def kubectl(*words, check=True, data=None):
    done = subprocess.run(["kubectl", "--kubeconfig", "kubeconfig", "--cache-dir", "cache", *words],
                          input=data, capture_output=True, text=True, timeout=TIMEOUT_S + 60)
    assert done.returncode == 0 or not check, "kubectl %s: %s" % (" ".join(words), done.stderr)
    return done.stdout.strip()


def field(name, path):
    return kubectl("get", name, "-o", "jsonpath={%s}" % path, check=False)


def inside(pod, command):
    return kubectl("exec", pod, "--", "sh", "-c", command, check=False)


def apply(*objects):
    kubectl("apply", "--validate=false", "-f", "-", data=workload.as_list(*objects))


def wait_ready(*names):
    kubectl("wait", "--for=condition=Ready", "--timeout=%ds" % TIMEOUT_S, *names)
