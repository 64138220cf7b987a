# SPDX-License-Identifier: Apache-2.0
"""The virtual machine that tests/vm/image builds, under QEMU's software emulation.

The caller has a network namespace of its own, in which up to two guests are the only other hosts.
"""

import contextlib
import os
import pathlib
import subprocess

from tests.support.polling import Timeout, wait_for

ADDRESS = "192.168.90.2"
TIMEOUT_S = int(os.environ.get("RECKON_PATIENCE", 600))  # Emulation is slow.
TOP = pathlib.Path(__file__).resolve().parents[2]
BOOT_ATTEMPTS = 3


def build_image(name, *packages):
    """Install QEMU, build the image unless the cache has it, and return its directory."""
    image = pathlib.Path(os.environ.get("RECKON_CACHE", "/var/cache/reckon"), name)
    subprocess.run([TOP / "tools/install", "vm"], check=True)
    subprocess.run([TOP / "tests/vm/image", image, *packages], check=True)
    return image


class Guest:
    """Writes go to a copy of the image's disk in `work`, as does the console's output."""

    def __init__(self, image, work, is_second=False):
        self.image, self.work, self.qemu = pathlib.Path(image), pathlib.Path(work), None
        self.name, self.address = ("vm2", "192.168.90.3") if is_second else ("vm", ADDRESS)
        subprocess.run(["cp", "--sparse=always", self.image / "disk", self.work], check=True)
        lan = ["link set lo up", "link add lan address 52:54:00:00:00:01 up type bridge",
               "address add 192.168.90.1/24 dev lan"]
        for words in (*([] if is_second else lan), "tuntap add %s mode tap" % self.name,
                      "link set %s master lan up" % self.name):
            subprocess.run(["ip", *words.split()], check=True)

    def power_on(self, flags, masked):
        # With fixed addresses, QEMU translates a program once, and not at every start.
        kernel = ["root=/dev/vda rw console=ttyS0 loglevel=5 panic=-1 no_timer_check",
                  "mitigations=off norandmaps nokaslr init_on_alloc=0 cryptomgr.notests",
                  "systemd.show_status=no systemd.hostname=" + self.name,
                  "net.ifnames=0 systemd.setenv=ADDRESS=" + self.address,
                  *("systemd.mask=" + unit for unit in masked)]
        # The guest's clock runs on while other tests have the CPU, so its timeouts would expire.
        self.qemu = subprocess.Popen([
            "nice", "-n", "-10", "setpriv", "--pdeathsig", "KILL",
            "qemu-system-x86_64", "-accel", "tcg", "-m", "2048", "-nodefaults", "-no-reboot",
            "-display", "none", "-kernel", self.image / "kernel", "-initrd", self.image / "initrd",
            "-append", " ".join(kernel), "-device", "virtio-rng-pci",
            "-drive", "file=%s/disk,format=raw,if=virtio,cache=unsafe" % self.work,
            "-netdev", "tap,id=lan,ifname=%s,script=no,downscript=no" % self.name, "-device",
            "virtio-net-pci,netdev=lan,romfile=,mac=52:54:00:00:00:0" + self.address[-1],
            "-chardev", "file,id=console,append=on,path=%s/console.log" % self.work,
            "-serial", "chardev:console", *flags], stdin=subprocess.DEVNULL)

    def boot(self, *flags, masked=()):
        """QEMU exits when the guest reboots. The units in `masked` do not start."""
        for attempt in range(1, BOOT_ATTEMPTS + 1):
            self.cut_power()
            self.power_on(flags, masked)
            try:
                return self.until(lambda: self.ssh("true").returncode == 0, "the SSH server")
            except (AssertionError, Timeout):
                console = (self.work / "console.log").read_text(errors="replace")[-8000:]
                print(console, flush=True)
                # Under emulation, the kernel occasionally panics while it loads its drivers.
                if "Kernel panic" not in console or attempt == BOOT_ATTEMPTS:
                    raise

    def until(self, claim, what):
        """Fails early if QEMU exits."""
        def pause(_seconds):
            with contextlib.suppress(subprocess.TimeoutExpired):
                raise AssertionError("QEMU exited with code %d" % self.qemu.wait(timeout=3))

        wait_for(what, claim, retry_on=(), timeout_s=TIMEOUT_S, pause=pause)

    def ssh_command(self, *words):
        options = {"BatchMode": "yes", "IdentitiesOnly": "yes", "LogLevel": "ERROR",
                   "StrictHostKeyChecking": "accept-new", "ConnectTimeout": 30,
                   "UserKnownHostsFile": self.work / "known_hosts", "ServerAliveInterval": 200,
                   "KexAlgorithms": "curve25519-sha256", "ControlMaster": "auto",
                   "ControlPath": self.work / "ssh", "ControlPersist": TIMEOUT_S}
        return ["ssh", "-F", "none", "-i", self.image / "key",
                *("-o%s=%s" % option for option in options.items()),
                "root@" + self.address, *words]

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
            subprocess.run(self.ssh_command("-O", "exit"), capture_output=True, check=False)
