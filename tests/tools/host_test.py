#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""What ./up, tools/install and tools/libraft do on other hosts.

A host is imitated by its /etc/os-release and by replaced programs. Needs root.
"""

import functools
import http.server
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
MANUAL = "docs/getting-started/install.md"
FILES = ("up", "packages.txt", "tools/check_host", "tools/install", "tools/libraft", MANUAL)
UBUNTU = "ID=ubuntu\nID_LIKE=debian\nVERSION_ID=24.04\n"
AS_NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")


class Host(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.work.chmod(0o755)
        self.clone = self.work / "clone"
        for name in FILES:
            (self.clone / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(TOP / name, self.clone / name).chmod(0o755)
        (self.work / "bin").mkdir()
        self.environment = {"PATH": "%s/bin:/usr/bin:/usr/sbin:/bin:/sbin" % self.work,
                            "RECKON_CACHE": str(self.work / "cache")}
        self.replace("apt-get", 'echo "apt-get $*" >&2')
        self.replace("cmake", 'echo "cmake $*" >&2; exit 1')

    def replace(self, program, script):
        (self.work / "bin" / program).write_text("#!/bin/sh\n%s\n" % script)
        (self.work / "bin" / program).chmod(0o755)

    def output(self, *command, system=UBUNTU, code=1):
        (self.work / "os-release").write_text(system)
        done = subprocess.run(
            [shutil.which("unshare"), "--mount", "sh", "-ec",
             'mount --bind ../os-release /etc/os-release; exec "$@"', "sh", *command],
            cwd=self.clone, env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout


class Refusals(Host):
    def refuses(self, advice, command=("./up",), system=UBUNTU):
        before = set(self.clone.rglob("*"))
        text = self.output(*command, system=system)
        self.assertRegex(text, advice)
        self.assertNotRegex(text, "(?m)^(apt-get|cmake) ")
        self.assertEqual(set(self.clone.rglob("*")), before)
        self.assertFalse((self.work / "cache").exists())

    def test_macos(self):
        self.replace("uname", "echo Darwin arm64")
        self.refuses("needs Linux.*docker.md")

    def test_32_bit_arm(self):
        self.replace("uname", "echo Linux armv7l")
        self.refuses("needs amd64 or arm64")

    def test_old_releases(self):
        self.refuses("22.04 is too old", system=UBUNTU.replace("24", "22"))
        self.refuses("11 is too old", system="ID=debian\nVERSION_ID=11\n")

    def test_fedora_without_libraries(self):
        self.replace("pkg-config", "exit 1")
        self.refuses(r"(?s)missing: .*libuv.*\ndnf install .*libuv-devel.*\nnpm install [^\n]*\nup",
                     system="ID=fedora\nVERSION_ID=42\n")

    def test_unprivileged_container(self):
        self.replace("unshare", "exit 1")
        self.refuses("must be privileged")

    def test_a_windows_drive_in_wsl(self):
        self.replace("stat", "echo v9fs")
        self.refuses("v9fs; clone to a local")

    def test_without_root(self):
        self.refuses("./up --simulate", (*AS_NOBODY, "./up"))

    def test_simulation_without_root_or_libraries(self):
        self.replace("pkg-config", "exit 1")
        self.refuses("sudo tools/install build", (*AS_NOBODY, "./up", "--simulate"))

    def test_an_unavailable_package_prevents_all_installations(self):
        (self.clone / "packages.txt").write_text("offered build\nold>=2 build\nabsent build\n")
        self.replace("apt-cache", r"printf '%s:\n  Candidate: 1\n' offered old")
        text = self.output("tools/install", "build")
        self.assertIn("apt does not offer: old>=2 absent.", text)
        self.assertNotRegex(text, "apt-get .*install")


class RunningCluster(Host):
    def test_it_is_kept_after_a_rebuild(self):
        for name in "up", "release":
            (self.clone / "build" / name).mkdir(parents=True)
        reckon = shutil.copy("/bin/sh", self.clone / "build/release/reckon")
        with subprocess.Popen([reckon], stdin=subprocess.PIPE) as cluster:
            reckon.unlink()
            (self.clone / "build/up/up.pid").write_text(str(cluster.pid))
            for name in "check_host", "install":
                (self.clone / "tools" / name).write_text("#!/bin/sh\necho apt\n")
            (self.work / "link").symlink_to(self.clone)
            self.replace("kubectl", "true")
            for script in "./up", "../link/up":
                self.assertIn("already running", self.output(script, code=0))


class Libraft(Host):
    def setUp(self):
        super().setUp()
        archive = subprocess.check_output([TOP / "tools/libraft", "archive"], text=True).strip()
        self.served = shutil.copy(archive, self.work / "raft.tar.gz")
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), functools.partial(
            http.server.SimpleHTTPRequestHandler, directory=self.work)))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.environment["RECKON_LIBRAFT_URL"] = "http://%s:%d/raft.tar.gz" % server.server_address

    def test_it_is_built_if_the_distribution_has_an_older_one(self):
        (self.clone / "packages.txt").write_text("".join(
            line + "\n" for line in (TOP / "packages.txt").read_text().splitlines()
            if line.startswith("libraft-dev")))
        self.replace("dpkg-query", "true")
        self.replace("apt-cache", r"printf 'libraft-dev:\n  Candidate: 0.18.1-1\n'")
        self.output("tools/install", "build", code=0)
        (self.clone / "main.c").write_text(
            "#include <raft.h>\nint main(void) { return raft_version_number() == 0; }\n")
        prefix = self.work / "cache/libraft/release"
        self.output("gcc", "main.c", "-I", prefix / "include", "-Wl,--whole-archive",
                    prefix / "lib/libraft.a", "-Wl,--no-whole-archive", code=0)
        self.output("./a.out", code=0)
        self.assertEqual(self.output("tools/install", "build", code=0), "")

    def test_a_changed_archive_is_refused(self):
        self.served.write_bytes(self.served.read_bytes() + b"\0")
        self.assertIn("wrong checksum", self.output("tools/libraft", "release"))
        self.assertFalse((self.work / "cache").exists())

    def test_a_failed_download_is_explained(self):
        self.served.unlink()
        self.assertRegex(self.output("tools/libraft", "release"), "(?s)404.*RECKON_LIBRAFT_URL")


if __name__ == "__main__":
    if os.geteuid() != 0:
        print("not tested: this needs root")
        sys.exit(77)
    os.umask(0o022)  # Some tests run as another user.
    unittest.main()
