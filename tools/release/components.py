# SPDX-License-Identifier: Apache-2.0
"""The third-party parts of a release, their licence texts, and the SBOM."""

import dataclasses
import hashlib
import json
import pathlib
import re
import subprocess
import urllib.parse

# The static binary is linked from this table, so a library cannot be left out of the SBOM.
# Debian package, licence of the part that is used, static libraries.
INSTALLED = (
    ("libarchive-dev", "BSD-2-Clause AND BSD-3-Clause", "archive"),
    ("libc6-dev", "LGPL-2.1-or-later", "m c"),
    ("libexpat1-dev", "MIT", "expat"),
    ("libldns-dev", "BSD-3-Clause", "ldns"),
    ("liblmdb-dev", "OLDAP-2.8", "lmdb"),
    ("libmsgpack-dev", "BSL-1.0", "msgpackc"),
    ("libnghttp2-dev", "MIT", "nghttp2"),
    ("libre2-dev", "BSD-3-Clause", "re2"),
    ("libseccomp-dev", "LGPL-2.1-only", "seccomp"),
    ("libsodium-dev", "ISC AND BSD-2-Clause AND CC0-1.0", "sodium"),
    ("libssl-dev", "Apache-2.0", "ssl crypto"),
    ("libstdc++-12-dev", "GPL-3.0-or-later WITH GCC-exception-3.1", "stdc++ gcc gcc_eh"),
    ("libuv1-dev", "MIT", "uv_a"),
    ("libxxhash-dev", "BSD-2-Clause", "xxhash"),
    ("libyaml-dev", "MIT", "yaml"),
    ("libzstd-dev", "BSD-3-Clause OR GPL-2.0-only", "zstd"),
    ("zlib1g-dev", "Zlib", "z"),
)
# Debian's copyright files refer to these. Other distributions do not have them.
COMMON_LICENCES = ("Apache-2.0", "BSD", "GPL-2", "GPL-3", "LGPL-2.1", "LGPL-3", "MPL-2.0")


@dataclasses.dataclass
class Component:
    name: str  # The name of the Debian source package.
    version: str
    licence: str  # An SPDX expression.
    notice: pathlib.Path
    link: list[str]  # Arguments for the linker.
    debian: int = 12

    @property
    def purl(self) -> str:
        return "pkg:deb/debian/%s@%s?arch=source&distro=debian-%s" % (
            self.name, urllib.parse.quote(self.version), self.debian)


def installed(package: str, licence: str, libraries: str = "",
              root: pathlib.Path = pathlib.Path("/")) -> Component:
    name, version = subprocess.check_output(
        ["dpkg-query", "--admindir", root / "var/lib/dpkg", "-W",
         "-f", "${source:Package} ${source:Version}\n", package], text=True).split()[:2]
    return Component(name, version, licence, root / "usr/share/doc" / package / "copyright",
                     ["-l" + one for one in libraries.split()])


def built(source: pathlib.Path, licence: str, library: pathlib.Path, debian: int) -> Component:
    """A library that was compiled from an unpacked source package."""
    name, version = (source / "debian/changelog").read_text("utf-8").split()[:2]
    return Component(name, version.strip("()"), licence, source / "debian/copyright",
                     [str(library)], debian)


def libraft(prefix: pathlib.Path) -> Component:
    """The build of tools/libraft. Debian 13's package has the same source, without patches."""
    (version,) = re.findall(r"Version: *(.*)",
                            (prefix / "lib/pkgconfig/raft.pc").read_text("utf-8"))
    return Component("raft", version + "-1", "LGPL-3.0-only WITH LGPL-3.0-linking-exception",
                     prefix / "LICENSE", [str(prefix / "lib/libraft.a")], 13)


def of_build(build: pathlib.Path, root: pathlib.Path) -> list[Component]:
    """The components taken unchanged from the CMake build `build`, which has the sysroot `root`."""
    d3 = re.findall(r"==== (\S+) ====", (build / "generated/copyright.d3").read_text("utf-8"))
    return [*(installed(*row, root) for row in INSTALLED),
            *(installed("node-" + name, "ISC" if name == "d3-array" else "BSD-3-Clause")
              for name in d3),
            installed("tzdata", "LicenseRef-public-domain")]


def notices(parts: list[Component], sources: str) -> bytes:
    texts = [("%s %s: %s" % (one.name, one.version, one.licence), one.notice) for one in parts]
    texts += [(name, pathlib.Path("/usr/share/common-licenses", name)) for name in COMMON_LICENCES]
    header = ("reckon includes the software below. glibc, libmnl, libraft and libseccomp are\n"
              "covered by the GNU LGPL. %s, which is distributed with this\n"
              "release, has the sources to relink reckon with a modified glibc, libmnl or\n"
              "libseccomp.\n" % sources)
    return header.encode() + b"".join(b"\n==== %s ====\n\n%s" % (title.encode(), path.read_bytes())
                                      for title, path in texts)


def debian_version() -> str:
    return pathlib.Path("/etc/debian_version").read_text("ascii").strip()


def scanner_files(parts: list[Component], architecture: str) -> dict[str, bytes]:
    """The files from which scanners learn an image's operating system and packages."""
    version = debian_version()
    files = {
        "etc/debian_version": version + "\n",
        "etc/os-release": 'NAME="Debian GNU/Linux"\nID=debian\nVERSION_ID="%s"\n'
                          % version.partition(".")[0],
        "var/lib/dpkg/status": "".join(
            "Package: %s\nStatus: install ok installed\nArchitecture: %s\nVersion: %s\n\n"
            % (one.name, architecture, one.version) for one in parts)}
    return {name: text.encode() for name, text in files.items()}


def sbom(version: str, binary: bytes, parts: list[Component]) -> str:
    """A CycloneDX document. Scanners choose their advisories by its operating system."""
    system = {"type": "operating-system", "bom-ref": "debian", "name": "debian",
              "version": debian_version()}
    libraries = [{"type": "library", "bom-ref": one.name, "name": one.name, "version": one.version,
                  "purl": one.purl, "licenses": [{"expression": one.licence}]} for one in parts]
    return json.dumps({
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
        "metadata": {"component": {
            "type": "application", "bom-ref": "reckon", "name": "reckon", "version": version,
            "licenses": [{"expression": "Apache-2.0"}],
            "hashes": [{"alg": "SHA-256", "content": hashlib.sha256(binary).hexdigest()}]}},
        "components": [system, *libraries],
        "dependencies": [{"ref": "reckon", "dependsOn": ["debian"]},
                         {"ref": "debian", "dependsOn": [one.name for one in parts]}],
    }, indent=2) + "\n"
