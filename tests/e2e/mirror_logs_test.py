#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""`reckon incidents --logs-from` reads the logs of a mirror's source, and the mirror stores none.

    mirror_logs_test.py RECKON

Exits 77 (ctest: skipped) where something is missing.
"""

import contextlib
import json
import pathlib
import re
import sys
import tempfile

import yaml

from tests.e2e import machine
from tests.e2e.incidents_test import SCRIPT, Shop, let_pods_prove_themselves
from tests.support import daemon

WORD = "customer4711"  # Only the log has it.
UNDECIDED = r".*cause unknown.*configmap/cart: data.mode fast → fsat"
DIAGNOSIS = WORD + UNDECIDED
NO_LOG = "cannot be read" + UNDECIDED


def expect_output(text, pattern):
    if not re.search(pattern, text, re.DOTALL):
        raise SystemExit("nothing like %r" % pattern)


def stop_later(stack, process):
    stack.callback(process.wait)
    stack.callback(process.terminate)


def the_log_is_shown_beside_two_edits(shop, command):
    shop.deploy("cart", command=["sh", "-c", "echo unknown customer$((4700 + 11)); " + SCRIPT])
    let_pods_prove_themselves()
    shop.k("patch", "configmap", "cart", "-p", '{"data":{"mode":"fsat"}}')
    shop.k("set", "env", "deployment/cart", "POOL=20")
    # The command fails until the mirror has recorded the Deployment.
    shop.here.until(lambda: "CrashLoop" in shop.shell(command + " || true"),
                    "the mirror has the incident")
    expect_output(shop.shell(command), "add --logs-from KUBECONFIG" + UNDECIDED)
    shop.here.until(lambda: re.search(DIAGNOSIS, shop.shell(
        "%s --logs-from %s" % (command, shop.here.config)), re.DOTALL), "the log is shown")


def the_permissions_are_those_of_the_kubeconfig(shop, command):
    config = yaml.safe_load(pathlib.Path(shop.here.config).read_text("utf-8"))
    config["users"][0]["user"]["as"] = "guest"
    guest = pathlib.Path(shop.here.folder, "guest.kubeconfig")
    guest.write_text(json.dumps(config), "utf-8")
    shop.k("create", "role", "pods", "--verb", "get", "--resource", "pods")
    shop.k("create", "rolebinding", "pods", "--role", "pods", "--user", "guest")
    expect_output(shop.shell("%s --logs-from %s 2>&1" % (command, guest)),
                  "Forbidden.*pods/log.*" + NO_LOG)


def another_cluster_is_not_believed(shop, command):
    pod = json.loads(shop.shell(command + " -o json"))["items"][0]["log"]["pod"]
    with contextlib.ExitStack() as stack:
        process, other = daemon.simulate(shop.here.reckon, shop.here.folder + "/other", 1)
        stop_later(stack, process)
        kubectl = "kubectl --kubeconfig %s -n shop " % other
        shop.shell(kubectl + "create namespace shop")
        shop.shell(kubectl + "wait --for create serviceaccount/default")
        shop.shell(kubectl + "run %s --image test.example/other" % pod)
        expect_output(shop.shell("%s --logs-from %s 2>&1" % (command, other)),
                      "not the mirror's source.*" + NO_LOG)


def wrong_flags_are_refused(shop, command):
    flag = " --logs-from " + shop.here.config
    expect_output(shop.shell(command + flag + " --logs-context absent 2>&1"), "absent.*" + NO_LOG)
    expect_output(shop.shell(command + flag + " --to -1s 2>&1", 2), "cannot be combined")
    expect_output(shop.shell(command + " --logs-context admin 2>&1", 2), "requires --logs-from")
    expect_output(shop.shell("reckon incidents%s 2>&1" % flag, 1), "needs a mirror")


def use_mirror(shop):
    data, source = shop.here.folder + "/mirror", shop.here.config
    command = "reckon incidents deployment/cart -n shop --data " + data
    with contextlib.ExitStack() as stack:
        stop_later(stack, daemon.start([shop.here.reckon, "mirror", "--data", data, "--kubeconfig",
                                        source, "--api", "127.0.0.1:0"], data + ".log"))
        shop.here.until(lambda: "in sync" in shop.shell("reckon mirror status --data %s || true"
                                                        % data), "the mirror is in sync")
        for test in (the_log_is_shown_beside_two_edits, the_permissions_are_those_of_the_kubeconfig,
                     another_cluster_is_not_believed, wrong_flags_are_refused):
            test(shop, command)
        shop.shell("reckon kubeconfig --data {0} > {0}.kubeconfig".format(data))
        shop.here.until(lambda: re.search(DIAGNOSIS, shop.shell(
            "reckon incidents -n shop --kubeconfig %s.kubeconfig --logs-from %s" % (data, source)),
            re.DOTALL), "the log is also shown through the mirror's API")
        shop.shell("reckon log export --data {0} > {0}.export".format(data))
    shop.shell("grep -q fsat %s.export" % data)
    shop.shell("grep -rl -e %s %s*" % (WORD, data), 1)
    expect_output(shop.shell("%s --logs-from %s 2>&1" % (command, source), 1), "a running mirror")


def main():
    machine.enter()
    kubectls = machine.kubectls()
    if not kubectls:
        print("no kubectl is installed")
        return 77
    with tempfile.TemporaryDirectory(prefix="reckon-mirror-logs-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=1,
                            registry=int(machine.image()[1])) as here:
        here.kubectl = kubectls[-1]
        here.expect_nodes()
        here.k("create", "namespace", "shop")
        use_mirror(Shop(here))
    return 0


if __name__ == "__main__":
    sys.exit(main())
