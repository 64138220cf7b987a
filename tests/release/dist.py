# SPDX-License-Identifier: Apache-2.0
"""The directory of release artifacts, which is each test's first argument."""

import os
import pathlib
import subprocess
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
UNPACKED = pathlib.Path(os.environ.get("RECKON_CACHE", "/var/cache/reckon"), "unpacked")


def artifact(pattern):
    (path,) = pathlib.Path(sys.argv[1]).resolve().glob(pattern)
    return path


def version():
    return artifact("*.deb").name.split("_")[1]


def install_archive(directory, architecture="amd64"):
    directory.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-xf", artifact("*-%s.tar.gz" % architecture), "--strip-components=1",
                    "-C", directory], check=True)
