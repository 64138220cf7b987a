#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Stands in for systemctl in tests: start, stop, restart, kill, is-active, show, enable, and
disable --now.

It runs the ExecStart line of the package's unit in $UNITS, and like Type=notify it returns when the
service reports that it is ready. Failed services are not restarted. Of the server's drop-in it
obeys ExecStartPre, ExecStartPost, User and UMask.
"""

import contextlib
import os
import pathlib
import re
import select
import signal
import socket
import subprocess
import sys


def running(unit):
    """A pidfd of the unit's process, or None."""
    try:
        with open("/run/%s.pid" % unit, encoding="ascii") as file:
            process = os.pidfd_open(int(file.read()))
    except (FileNotFoundError, ProcessLookupError):
        return None
    return None if select.select([process], [], [], 0)[0] else process


def stop(unit, number=signal.SIGTERM):
    process = running(unit)
    if process is not None:
        signal.pidfd_send_signal(process, number)
        select.select([process], [], [])
    stop_background(unit)


def stop_background(unit):
    """End what ExecStartPost has left running. Its process group stands in for the cgroup."""
    path = pathlib.Path("/run/%s.group" % unit)
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        group = int(path.read_text(encoding="ascii"))
        path.unlink()
        os.killpg(group, signal.SIGKILL)


def read_drop_in(unit):
    path = "/etc/systemd/system/%s.service.d/40-reckon-user.conf" % unit
    if not os.path.exists(path):
        return {}
    with open(path, encoding="utf-8") as file:
        return dict(re.findall(r"^(\w+)=[-+]*(.*)", file.read(), re.MULTILINE))


def run_as_root(unit, command):
    """Returns the command's process group."""
    with open("/var/log/%s.log" % unit, "a", encoding="utf-8") as log, subprocess.Popen(
            command.split(), stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/",
            start_new_session=True) as process:
        return process.pid


def start(unit):
    if running(unit) is not None:
        return
    stop_background(unit)
    drop_in, user = read_drop_in(unit), {}
    os.umask(int(drop_in.get("UMask", "022"), 8))
    if drop_in:
        run_as_root(unit, drop_in["ExecStartPre"])
        user = {"user": drop_in["User"], "group": drop_in["User"], "extra_groups": []}
    with open("%s/%s.service.in" % (os.environ["UNITS"], unit), encoding="utf-8") as file:
        command = re.search(r"^ExecStart=(.*)", file.read(), re.MULTILINE).group(1)
    command = command.replace("@CMAKE_INSTALL_FULL_BINDIR@/", "")
    command = command.replace("@CMAKE_INSTALL_FULL_SYSCONFDIR@", "/etc")
    path = "/run/%s.%d.notify" % (unit, os.getpid())
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify, \
            open("/var/log/%s.log" % unit, "a", encoding="utf-8") as log:
        notify.bind(path)
        os.chmod(path, 0o666)
        service = subprocess.Popen(
            command.split(), stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/",
            env={**os.environ, "NOTIFY_SOCKET": path}, start_new_session=True, **user)
        with open("/run/%s.pid" % unit, "w", encoding="ascii") as file:
            file.write(str(service.pid))
        if notify not in select.select([notify, os.pidfd_open(service.pid)], [], [])[0]:
            sys.exit("%s failed with exit code %d" % (unit, service.wait()))
    if "ExecStartPost" in drop_in:
        pathlib.Path("/run/%s.group" % unit).write_text(
            str(run_as_root(unit, drop_in["ExecStartPost"])), encoding="ascii")


def main():
    verb = [word for word in sys.argv[1:] if not word.startswith("reckon-")]
    if verb == ["is-active", "--quiet"]:
        sys.exit(3 if running(sys.argv[-1].removesuffix(".service")) is None else 0)
    if verb == ["show", "--property=ActiveState,Job"]:
        print("ActiveState=%s\nJob=" % ("inactive" if running(sys.argv[-1]) is None else "active"))
        return
    if verb[0] == "show" and verb[1].startswith("--property=ProtectHome,"):
        return  # There is no sandbox here.
    if verb[-1] == "--quiet":
        verb.pop()
        sys.argv.remove("--quiet")
    if verb == ["enable"]:
        return
    if verb == ["kill", "--kill-whom=main", "--signal=USR1"]:
        signal.pidfd_send_signal(running(sys.argv[-1].removesuffix(".service")), signal.SIGUSR1)
        return
    if verb not in (["start"], ["stop"], ["restart"], ["enable", "--now"], ["disable", "--now"],
                    ["kill", "--signal=KILL"], ["daemon-reload"]):
        sys.exit("systemctl %s is not supported here" % " ".join(verb))
    for unit in (word.removesuffix(".service") for word in sys.argv[1 + len(verb):]):
        if verb[0] in ("stop", "restart", "kill", "disable"):
            stop(unit, signal.SIGKILL if verb[0] == "kill" else signal.SIGTERM)
        if verb[0] in ("start", "restart", "enable"):
            start(unit)


if __name__ == "__main__":
    main()
