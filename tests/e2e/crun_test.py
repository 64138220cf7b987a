#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""A node that has crun and no runc starts, probes, executes in and stops containers.

    crun_test.py RECKON

Exits 77 (ctest: skipped) if crun or kubectl is missing.
"""

import json
import os
import pathlib
import shutil
import stat
import subprocess
import sys
import tempfile

from tests.e2e import machine

CGROUPS = "/sys/fs/cgroup"


def hide_cgroup_v2():
    """crun refuses a machine that has controllers in both cgroup versions."""
    old = tempfile.mkdtemp()
    subprocess.run(["mount", "--move", CGROUPS, old], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "none", CGROUPS], check=True)
    for name in set(os.listdir(old)) - {"unified"}:
        source, target = os.path.join(old, name), os.path.join(CGROUPS, name)
        if os.path.islink(source):
            os.symlink(os.readlink(source), target)
        else:
            os.mkdir(target)
            subprocess.run(["mount", "--bind", source, target], check=True)
    subprocess.run(["umount", "--lazy", old], check=True)
    os.rmdir(old)


def hide_runc():
    """Continues in a mount namespace where runc cannot be executed."""
    if os.environ.get("RECKON_CRUN_INSIDE") is None:
        machine.enter()
        os.environ["RECKON_CRUN_INSIDE"] = "yes"
        os.execvp("unshare", ["unshare", "--mount", *sys.orig_argv])
    while (runc := shutil.which("runc")) is not None:
        subprocess.run(["mount", "--bind", "/dev/null", runc], check=True)
    if os.path.ismount(CGROUPS + "/unified"):
        hide_cgroup_v2()


def create(here, name, script, container=None, **spec):
    path = os.path.join(here.folder, name + ".json")
    container = {"name": "c", "image": machine.image()[0] + ":1",
                 "command": ["/bin/busybox", "sh", "-c", script], **(container or {})}
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
                   "spec": {"restartPolicy": "Never", "containers": [container], **spec}}, file)
    here.k("create", "-f", path, expect="created")


def a_container_runs_with_its_settings(here):
    create(here, "shell", "trap 'exit 0' TERM; echo started; while sleep 1; do :; done",
           {"readinessProbe": {"exec": {"command": ["/bin/busybox", "true"]}, "periodSeconds": 1},
            "resources": {"limits": {"memory": "64Mi", "cpu": "1"}},
            "workingDir": "/relative", "env": [{"name": "COLOR", "value": "blue"}],
            "securityContext": {"allowPrivilegeEscalation": False},
            "volumeMounts": [{"name": "data", "mountPath": "relative"}]},
           securityContext={"runAsUser": 1000, "runAsGroup": 3000,
                            "seccompProfile": {"type": "RuntimeDefault"}},
           volumes=[{"name": "data", "emptyDir": {}}])
    here.k("wait", "--for=condition=Ready", "pod/shell", "--timeout=120s")
    here.await_output("logs", "shell", expect="started")
    busybox = ["exec", "shell", "--", "/bin/busybox"]
    here.k(*busybox, "cat", "/proc/1/status", expect="Groups:\t3000", tells=False)
    here.k(*busybox, "touch", "/relative/file")
    here.k(*busybox, "sh", "-c", "pwd; echo $COLOR; grep -E 'Uid|Groups|NoNew' /proc/self/status",
           expect=r"/relative\nblue\nUid:\s1000\s.*Groups:\s3000\s+NoNewPrivs:\s1")
    here.k(*busybox, "sh", "-c", "exit 7", code=7)
    here.k("exec", "shell", "--", "/missing", code=1, expect="/missing")


def the_umask_does_not_hide_cgroups(here):
    """A pod with a user namespace must be able to enter them."""
    uid = here.k("get", "pod/shell", "-o", "jsonpath={.metadata.uid}").strip()
    root = pathlib.Path(CGROUPS + "/pids" if os.path.isdir(CGROUPS + "/pids") else CGROUPS)
    path = next(root.glob("reckon-*/" + uid))
    if not path.stat().st_mode & path.parent.stat().st_mode & stat.S_IXOTH:
        raise SystemExit("only root can enter %s" % path)


def a_command_answers_while_it_runs(here):
    with subprocess.Popen(here.command(["exec", "-i", "shell", "--", "/bin/busybox", "cat"]),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as cat:
        print("echo", file=cat.stdin, flush=True)
        if cat.stdout.readline() != "echo\n":
            raise SystemExit("kubectl exec -i gave no output")
    if cat.returncode != 0:
        raise SystemExit("kubectl exec -i exited with %d" % cat.returncode)


def a_command_has_the_containers_oom_score_and_open_pipes(here):
    """Only the pipes' mode lets a user namespace open /dev/stderr."""
    script = "read _; cat /proc/1/oom_score_adj /proc/$$/oom_score_adj; ls -Ll /dev/stderr"
    words = ["exec", "-i", "shell", "--", "/bin/busybox", "sh", "-c", script]
    output = subprocess.check_output(here.command(words), input="\n", text=True,
                                     timeout=machine.TIMEOUT_S)
    container_score, command_score, mode = output.split()[:3]
    if command_score != container_score or mode != "prw-rw-rw-":
        raise SystemExit("unexpected OOM score or mode:\n" + output)


def an_exit_code_is_reported(here):
    create(here, "fails", "exit 3")
    here.k("wait", "--for=jsonpath={.status.containerStatuses[0].state.terminated.exitCode}=3",
           "pod/fails", "--timeout=120s")


def pods_get_sigterm_when_the_cluster_stops(here):
    """A pod that ignores the signal must not use up the time of a more important one."""
    create(here, "stubborn", "echo started; exec sleep 999")
    create(here, "saves", "trap 'echo >/out/saved; exit' TERM; echo started; sleep 999 & wait",
           {"volumeMounts": [{"name": "out", "mountPath": "/out"}]}, restartPolicy="Always",
           priorityClassName="system-node-critical",
           volumes=[{"name": "out", "hostPath": {"path": here.folder}}])
    for name in "stubborn", "saves":
        here.await_output("logs", name, expect="started")
    here.stop()
    if not os.path.exists(here.folder + "/saved"):
        raise SystemExit("the pod got no SIGTERM")
    here.start()
    here.await_output("get", "pod", "saves", expect=r"Running +1 ")


def main():
    hide_runc()
    kubectls = machine.kubectls()
    if not kubectls or shutil.which("crun") is None:
        print("this needs crun and kubectl")
        return 77
    os.umask(0o077)  # As on a hardened host.
    with tempfile.TemporaryDirectory(prefix="reckon-crun-") as folder, \
            machine.Machine(sys.argv[1], folder, servers=1, nodes=1,
                            registry=int(machine.image()[1])) as here:
        here.kubectl = kubectls[-1]
        here.expect_nodes()
        a_container_runs_with_its_settings(here)
        the_umask_does_not_hide_cgroups(here)
        a_command_answers_while_it_runs(here)
        a_command_has_the_containers_oom_score_and_open_pipes(here)
        an_exit_code_is_reported(here)
        here.k("delete", "pod", "shell", "fails", expect="deleted")
        pods_get_sigterm_when_the_cluster_stops(here)
    return 0


if __name__ == "__main__":
    sys.exit(main())
