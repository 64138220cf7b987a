#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""The commands of the getting-started pages work as printed.

    getting_started_test.py RELEASE-BINARY quickstart   from ./up through the tutorial
    getting_started_test.py RELEASE-BINARY install      from ./package to apt purge

They run in the clone, but in private namespaces and with a build directory that has only the
release, so a cluster that ./up has started there is not affected. The package is installed into
overlays of /etc, /usr and /var, where systemctl.py stands in for systemd (tests/debian/services
uses the real one). Exits with 77 (skipped) without root or the programs that nodes need.
"""

import pathlib
import subprocess
import sys
import tempfile

from tests.docs import blocks
from tests.e2e import machine

TOP = pathlib.Path(__file__).resolve().parents[2]

TIMEOUT_S = 840
PAGES = TOP / "docs/getting-started"
PRIVATE_BUILD = """
scratch=$1
overlay() {
    upper=$scratch/upper/$1 work=$scratch/work/$1
    mkdir -p "$upper" "$work"
    mount -t overlay -o "lowerdir=$1,upperdir=$upper,workdir=$work" overlay "$2"
}
mkdir -p "$scratch/build/release"
overlay build/release "$scratch/build/release"
mount --rbind "$scratch/build" build
set -x
"""
FRESH_MACHINE = """
for folder in /etc /usr /var; do overlay $folder $folder; done
mount -t tmpfs tmpfs /run
mkdir -p /run/systemd/system
rm -rf /etc/reckon
mkdir -p /var/lib/reckon "$scratch/data"
mount --bind "$scratch/data" /var/lib/reckon # A node's images cannot be stored on overlayfs.
cp --remove-destination tests/docs/systemctl.py /usr/bin/systemctl
export UNITS=$PWD/packaging HOME=$scratch
ip link add lan type bridge
ip link set lan up
ip address add 10.0.0.1/24 dev lan
ip route add default via 10.0.0.254
trap 'tail /var/log/reckon-*.log' ERR
"""
# Cgroups are not private: the default parent could be that of a real node.
OWN_CGROUP = 'echo "cgroup-parent: ${scratch##*/}" >>/etc/reckon/agent.yaml\n'
# As on a loaded machine, the daemons of ./up exec their programs some time after the fork.
SLOW_START = 'setsid() { sleep 0.5; exec setsid "$@"; }; export -f setsid\n'
NOTHING_LEFT = """
test ! -e /usr/bin/reckon -a ! -e /etc/reckon -a -d /var/lib/reckon/server
test -z "$(pgrep -x reckon)"
"""


def quickstart():
    *first, stop = blocks.commands(PAGES / "quickstart.md", languages=("bash", "sh"))
    tutorial = blocks.commands(PAGES / "tutorial-audit.md")
    return [SLOW_START, "trap './up --down' EXIT\n", *first, *tutorial, stop]


def install():
    package, *rest = blocks.commands(PAGES / "install.md")
    return [FRESH_MACHINE, package, OWN_CGROUP, *rest, NOTHING_LEFT]


def main():
    machine.enter()
    if pathlib.Path(sys.argv[1]).resolve() != TOP / "build/release/reckon":
        raise SystemExit("the pages use build/release/reckon, not %s" % sys.argv[1])
    script = PRIVATE_BUILD + "".join({"quickstart": quickstart, "install": install}[sys.argv[2]]())
    with tempfile.TemporaryDirectory(prefix="reckon-docs-") as folder:
        # As process 1, the shell reaps what the commands leave running in the background.
        return subprocess.run(["unshare", "--mount", "--pid", "--kill-child", "--mount-proc",
                               "bash", "-ec", script, "bash", folder], cwd=TOP,
                              stdin=subprocess.DEVNULL, check=False, timeout=TIMEOUT_S).returncode


if __name__ == "__main__":
    sys.exit(main())
