#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The short pass in the virtual machine: the units, cgroup v2, a late network and a reboot.

It packages the build directory of RECKON, and stops at the first failure.
"""

import argparse
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from tests.e2e.host import workload
from tests.vm import package_test
from tests.vm.cluster import apply, field, inside, kubectl, wait_ready
from tests.vm.guest import Guest, build_image

SHARED = os.path.dirname(package_test.EVENTS)
POLICY = b"{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata, verbs: [create]}]}"
AWAIT_WARNING = "grep -q '%s: waiting for the network' <(journalctl -b -f -n all -t reckon 2>&1)"
# Under emulation, crun starts a container in half the time.
FLAGS = "--journal-size 16 --runtime-handler crun=crun --default-runtime-handler crun"
# Nothing waits for this unit, and it waits for the server's warning.
LATE_NETWORK = """cd /etc/systemd/system; sed -i /^Before=/d lan.service; cat >>lan.service <<'END'
[Service]
ExecStartPre=bash -c "%s"
END""" % (AWAIT_WARNING % "server")


def await_log(guest, pod, last_word):
    guest.until(lambda: last_word in kubectl("logs", pod, check=False), "the log of " + pod)
    return kubectl("logs", pod)


def await_agent(guest):
    guest.until(lambda: inside("low", "echo here") == "here", "the agent")


def install(guest):
    guest.boot()
    guest.upload("httpd.tar", "httpd.tar")
    guest.upload(next(pathlib.Path().glob("reckon_*.deb")), "reckon.deb")
    guest.run("dpkg -i reckon.deb; cat >/home/policy.yaml; cp /home/policy.yaml .", POLICY)


def check_sandbox_errors(guest):
    """Somebody edits server.yaml, and does not adapt the unit."""
    guest.run("install -d -m 700 -o nobody /var/lib/reckon/foreign")
    default = "data: /var/lib/reckon/server\naudit-log-path: '-'\naudit-policy-file: "
    for settings, hint in (("data: /srv/reckon", "ReadWritePaths="),
                           ("data: /var/lib/reckon/foreign", "reckon service confine"),
                           (default + "/root/policy.yaml", "/root/policy.yaml .*: move it to"),
                           (default + "/tmp/policy.yaml", "move it to /etc/reckon")):
        guest.run("cat >/etc/reckon/server.yaml; systemctl start reckon-server && exit 1; "
                  "systemctl stop reckon-server", settings.encode())
        guest.until(lambda: re.search("reckon server: .*" + hint,
                                      guest.run("journalctl -q -t reckon")), hint)
    guest.run("cp /usr/share/reckon/server.yaml /etc/reckon")


def check_init(guest):
    guest.run("ln -s /mnt /var/lib/reckon; mkdir /srv/audit; ln -s /srv/audit /var/log/reckon")
    guest.run("reckon init %s --data /home/reckon --audit-policy-file /home/policy.yaml "
              "--audit-log-path /var/log/reckon/log; reckon image import httpd.tar; "
              "test ! -e /var/lib/reckon/server -a ! -e /var/lib/reckon/agent" % FLAGS)
    pathlib.Path("kubeconfig").write_text(guest.run("cat /etc/reckon/kubeconfig"))
    wait_ready("node/vm")
    guest.until(lambda: guest.ssh("test -s /srv/audit/log").returncode == 0, "audit events")
    assert guest.run("ps -o uid= $(systemctl show -P MainPID reckon-server)").strip() == "60742"
    for unit in "reckon-server", "reckon-agent":
        shown = guest.run("systemctl show -p StartLimitIntervalUSec,RequiresMountsFor " + unit)
        assert "USec=0\n" in shown and "/home/reckon" in shown, shown
        assert "/var/lib/" + unit.replace("-", "/") in shown, shown


def check_system_oom(guest):
    """SysRq starts the OOM killer. Filling the memory would be a race with eviction."""
    victim = guest.run("sleep 86400 >/dev/null 2>&1 & echo 1000 >/proc/$!/oom_score_adj; "
                       "echo f >/proc/sysrq-trigger; echo $!").strip()
    guest.until(lambda: "pid: " + victim in kubectl(
        "get", "events", "--field-selector", "reason=SystemOOM"), "the event SystemOOM")
    score = guest.run("cat /proc/$(systemctl show -P MainPID reckon-server)/oom_score_adj")
    assert int(score) < -997, "a Guaranteed pod would outlast the server"


def check_workload(guest):
    kubectl("create", "--validate=false", "-f", "-", data=workload.manifest(SHARED))
    apply({"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "runc"},
           "handler": "runc"},
          workload.pod("users", "trap exit TERM; echo hello; sleep 86400 & wait", hostUsers=False,
                       runtimeClassName="runc"))
    wait_ready(*package_test.PODS, "pod/once", "pod/users")
    guest.until(package_test.is_served, "the LoadBalancer")
    assert await_log(guest, "users", "hello") == "hello", "the runtime wrote to the pod's log"


def check_limits(guest):
    limits = {"resources": {"limits": {"cpu": "500m", "memory": "32Mi"}}}
    apply(workload.pod("hungry", "cd /sys/fs/cgroup; cat cpu.max cpu.weight memory.max; "
                       "dd if=/dev/zero of=/dev/null bs=64M count=1", limits,
                       restartPolicy="Never"))
    guest.until(lambda: field("pod/hungry", "..state.terminated.reason") == "OOMKilled", "the kill")
    assert await_log(guest, "hungry", str(32 << 20)).split()[:3] == ["50000", "100000", "20"]
    assert package_test.UNIT + "/pods/" in package_test.cgroup_of(guest, "low")


def check_security_contexts(guest):
    apply(workload.pod("signals", "sleep 86400 & ls /proc/$!/root/ && kill $!; echo code=$?",
                       {"securityContext": {"allowPrivilegeEscalation": False}},
                       restartPolicy="Never"),
          workload.pod("privileged", "grep cgroup2.*nosuid /proc/mounts && "
                       "mkdir /sys/fs/cgroup/own; echo code=$?",
                       {"securityContext": {"privileged": True}}, restartPolicy="Never"))
    for pod in "signals", "privileged":
        log = await_log(guest, pod, "code=")
        assert "code=0" in log, log
    assert "nsdelegate" in guest.run("grep cgroup2 /proc/mounts")


def check_restart_by_pattern(guest):
    before = guest.run("pgrep -xf 'sleep 86400'").split()
    guest.run("systemctl restart 'reckon*' || true")
    await_agent(guest)
    guest.run("ls -d " + " ".join("/proc/" + pid for pid in before))


def check_agent_without_network(guest):
    guest.run("systemctl stop reckon-agent lan; systemctl start --no-block reckon-agent; "
              "%s; systemctl start lan" % (AWAIT_WARNING % "agent"))
    await_agent(guest)
    assert guest.run("systemctl show -P NRestarts reckon-agent") == "0\n"


def check_reboot_with_late_network(guest):
    package_test.wait_for_traffic(guest)  # The preStop hooks need it.
    guest.run(LATE_NETWORK)
    package_test.check_reboot(guest)
    guest.until(lambda: inside("users", "echo here") == "here", "the pod with a user namespace")


def check_deletion_without_agent(guest):
    guest.run("systemctl stop reckon-agent")
    kubectl("delete", "pod/low", "--force")
    guest.run("systemctl start reckon-agent")
    guest.until(lambda: b"low SIGTERM" in guest.ssh("cat " + package_test.EVENTS).stdout, "SIGTERM")


def check_late_disk(guest):
    """The audit log's directory appears after the server has failed to start."""
    guest.run("systemctl stop reckon-server; mv /srv/audit /srv/away; "
              "systemctl start reckon-server && exit 1; mv /srv/away /srv/audit")
    await_agent(guest)


def check_server_that_starts_offline(guest):
    guest.run("systemd-run --unit offline -p Type=notify -p PrivateNetwork=yes "
              "reckon server --data /srv/offline --api 0.0.0.0:0 --journal-size 16; "
              "grep ^127 /srv/offline/api-address; "
              "nsenter --net -t $(systemctl show -P MainPID offline) ip -batch -",
              b"link add v0 up type veth peer v1\nlink set v1 up\naddr add 192.0.2.1/24 dev v0\n")
    guest.until(lambda: "192.0.2.1:" in guest.run("cat /srv/offline/api-address"), "the address")
    guest.run("systemctl stop offline")


def check_second_machine(guest):
    os.mkdir("second")
    second = Guest(guest.image, guest.work / "second", is_second=True)
    try:
        install(second)
        check_sandbox_errors(second)
        token = re.search(r"reckon1\.\S+", guest.run("reckon member add"))[0]
        second.run("reckon join --role server --data /srv/reckon %s %s; "
                   "reckon image import httpd.tar" % (FLAGS, token))
        pathlib.Path("kubeconfig").write_text(second.run("cat /etc/reckon/kubeconfig"))
        apply(workload.pod("remote", nodeName="vm2"))
        second.until(lambda: inside("remote", "timeout 60 wget -qO- http://high") == "high",
                     "a Service on the other machine")
        second.run("dpkg --purge reckon; test ! -e /sys/fs/cgroup/reckon.slice; "
                   "! ls -d /etc/systemd/system/* | cat - /proc/mounts | grep reckon")
    finally:
        second.cut_power()


CHECKS = [install, check_init, check_system_oom, check_workload, check_limits,
          check_security_contexts, check_restart_by_pattern, check_agent_without_network,
          check_reboot_with_late_network]
LONG_CHECKS = [check_deletion_without_agent, check_late_disk, check_server_that_starts_offline,
               check_second_machine]


def run(guest, checks):
    for check in checks:
        if not package_test.run_check(check, guest):
            print(pathlib.Path(check.__name__ + ".log").read_text(errors="replace")[-12000:])
            sys.exit(check.__name__ + " failed; its traceback is above the journal")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reckon", type=os.path.abspath)
    parser.add_argument("--long", action="store_true", help="also join a second machine")
    options = parser.parse_args()
    if os.geteuid() != 0 or os.uname().machine != "x86_64" or not os.path.exists("/dev/net/tun"):
        print("not tested: this needs root, amd64 and /dev/net/tun")
        sys.exit(77)
    image = build_image("vm-small")
    if os.environ.get("RECKON_INSIDE") is None:
        os.environ["RECKON_INSIDE"] = "yes"
        os.execvp("unshare", ["unshare", "--net", *sys.orig_argv])
    with tempfile.TemporaryDirectory(prefix="reckon-vm-") as folder:
        os.chdir(folder)
        subprocess.run(["cpack", "--config", os.path.dirname(options.reckon) + "/CPackConfig.cmake",
                        "-D", "CPACK_INSTALL_PREFIX=/usr"], check=True, stdout=subprocess.DEVNULL)
        workload.write_image(".")
        guest = Guest(image, folder)
        try:
            run(guest, CHECKS + LONG_CHECKS if options.long else CHECKS)
        finally:
            guest.cut_power()


if __name__ == "__main__":
    main()
