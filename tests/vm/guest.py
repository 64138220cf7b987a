# SPDX-License-Identifier: Apache-2.0
"""The virtual machine that tests/vm/image builds, under QEMU's software emulation.

The caller has a network namespace of its own, in which the guest is the only other host.
"""

import contextlib
import pathlib
import subprocess
import time

ADDRESS = "192.168.90.2"
TIMEOUT_S = 600


class Guest:
    """Writes go to a copy of the image's disk in `work`, as does the console's output."""

    def __init__(self, image, work):
        self.image, self.work, self.qemu = pathlib.Path(image), pathlib.Path(work), None
        subprocess.run(["cp", "--sparse=always", self.image / "disk", self.work], check=True)
        for words in ("link set lo up", "tuntap add lan mode tap", "link set lan up",
                      "address add 192.168.90.1/24 dev lan"):
            subprocess.run(["ip", *words.split()], check=True)

    def boot(self, *flags, masked=()):
        """QEMU exits when the guest reboots. The units in `masked` do not start."""
        self.qemu = subprocess.Popen([
            "qemu-system-x86_64", "-accel", "tcg", "-m", "2048", "-nodefaults", "-no-reboot",
            "-display", "none", "-kernel", self.image / "kernel", "-initrd", self.image / "initrd",
            # With fixed addresses, QEMU translates a program once, and not at every start.
            "-append", "root=/dev/vda ro console=ttyS0 mitigations=off norandmaps"
            + "".join(" systemd.mask=" + unit for unit in masked),
            "-drive", "file=%s/disk,format=raw,if=virtio" % self.work, "-device", "virtio-rng-pci",
            "-nic", "tap,ifname=lan,script=no,downscript=no,model=virtio-net-pci",
            "-chardev", "file,id=console,append=on,path=%s/console.log" % self.work,
            "-serial", "chardev:console", *flags], stdin=subprocess.DEVNULL)
        self.until(lambda: self.ssh("true").returncode == 0,
                   "the guest's SSH server; see %s/console.log" % self.work)

    def until(self, claim, what):
        """Fails early if QEMU exits."""
        deadline = time.monotonic() + TIMEOUT_S
        while not claim():
            assert time.monotonic() < deadline, "timed out: " + what
            with contextlib.suppress(subprocess.TimeoutExpired):
                raise AssertionError("QEMU exited with code %d" % self.qemu.wait(timeout=2))

    def ssh_command(self, command):
        options = {"BatchMode": "yes", "IdentitiesOnly": "yes", "LogLevel": "ERROR",
                   "StrictHostKeyChecking": "accept-new", "ConnectTimeout": 30,
                   "UserKnownHostsFile": self.work / "known_hosts", "ServerAliveInterval": 60}
        return ["ssh", "-F", "none", "-i", self.image / "key",
                *("-o%s=%s" % option for option in options.items()), "root@" + ADDRESS, command]

    def ssh(self, command, data=b""):
        return subprocess.run(self.ssh_command(command), input=data, capture_output=True,
                              check=False, timeout=TIMEOUT_S)

    def run(self, command, data=b""):
        """The output of a shell script that must succeed."""
        done = self.ssh("set -e; " + command, data)
        assert done.returncode == 0, "%s: exit code %d\n%s" % (
            command, done.returncode, (done.stdout + done.stderr).decode())
        return done.stdout.decode()

    def upload(self, source, target):
        self.run("cat >" + target, pathlib.Path(source).read_bytes())

    def reboot(self):
        self.ssh("systemctl --no-block reboot")
        self.qemu.wait(timeout=TIMEOUT_S)
        self.boot()

    def cut_power(self):
        if self.qemu is not None:
            self.qemu.kill()
            self.qemu.wait()
