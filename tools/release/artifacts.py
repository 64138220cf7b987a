#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Links the static binaries and writes the release artifacts. `./package --all` calls this."""

import argparse
import dataclasses
import gzip
import hashlib
import io
import pathlib
import re
import shutil
import subprocess
import tarfile
import tempfile

import components
from components import Component

TOP = pathlib.Path(__file__).resolve().parents[2]
CHART = "packaging/chart/reckon-mirror"
USER = 65532
# What static_libraries builds: source package, licence, Debian release.
COMPILED = (("curl", "curl", 12), ("libisal", "BSD-3-Clause", 12),
            ("libmnl", "LGPL-2.1-or-later", 13), ("wslay", "MIT", 13))


@dataclasses.dataclass
class Target:
    architecture: str
    triplet: str
    build: pathlib.Path  # The CMake build.
    static: pathlib.Path  # The output of static_libraries, and the linked binary.
    root: pathlib.Path  # Where Debian's libraries are.

    @property
    def compiler(self) -> list[str]:
        # A cross compiler has its own glibc and libstdc++, which get no security updates.
        return [self.triplet + "-gcc", "--sysroot=%s" % self.root,
                "-B%s" % (self.root / "usr/lib" / self.triplet),
                "-B%s" % (self.root / "usr/lib/gcc" / self.triplet / "12")]


def run(*command: str | pathlib.Path) -> str:
    return subprocess.check_output(command, text=True, cwd=TOP).strip()


class Archive:
    """A tar archive that depends neither on the time of the build nor on its user."""

    def __init__(self, prefix: str = "") -> None:
        self.prefix = prefix
        self.time = int(run("git", "log", "-1", "--format=%ct"))
        self.entries: dict[str, tuple[tarfile.TarInfo, bytes]] = {}

    def add(self, name: str, content: bytes = b"", mode: int = 0o644) -> tarfile.TarInfo:
        parent = name.rpartition("/")[0]
        if parent and parent not in self.entries:
            self.directory(parent)
        info = tarfile.TarInfo(self.prefix + name)
        info.size, info.mode, info.mtime = len(content), mode, self.time
        self.entries[name] = info, content
        return info

    def directory(self, name: str, mode: int = 0o755, owner: int = 0) -> None:
        info = self.add(name, mode=mode)
        info.type, info.uid, info.gid = tarfile.DIRTYPE, owner, owner

    def link(self, name: str, target: str) -> None:
        info = self.add(name, mode=0o777)
        info.type, info.linkname = tarfile.SYMTYPE, target

    def tree(self, root: pathlib.Path) -> "Archive":
        for path in sorted(filter(pathlib.Path.is_file, root.rglob("*"))):
            self.add(str(path.relative_to(root)), path.read_bytes())
        return self

    def write(self, path: pathlib.Path) -> None:
        output = io.BytesIO()
        with tarfile.open(fileobj=output, mode="w") as tar:
            for info, content in self.entries.values():
                tar.addfile(info, io.BytesIO(content))
        data = output.getvalue()
        path.write_bytes(data if path.suffix == ".tar" else gzip.compress(data, 6, mtime=0))


def link(target: Target, parts: list[Component]) -> bytes:
    build, output = target.build, target.static / "reckon"
    source = TOP / "packaging/static/static_build.c"
    wrapped = sorted(set(re.findall(r"__wrap_(\w+)", source.read_text("utf-8"))))
    # Compiled on its own, so that its warning options do not apply to link-time optimization.
    compiled = output.with_name("static_build.o")
    run(*target.compiler, "-std=gnu17", "-O2", "-Wall", "-Wextra", "-Werror", "-D_GNU_SOURCE",
        "-I%s/src" % TOP, "-I%s/generated" % build, "-c", source, "-o", compiled)
    done = subprocess.run([
        *target.compiler, "-O2", "-flto=auto", str(compiled), "-o", str(output),
        "-static-pie", "-s", "-Wl,-z,relro,-z,now,-z,noexecstack",
        *("-Wl,--wrap=" + name for name in wrapped),
        "%s/CMakeFiles/reckon.dir/src/cli/main.c.o" % build, "-Wl,--start-group",
        *sorted(map(str, build.glob("lib*.a"))), *(word for one in parts for word in one.link),
        "-Wl,--end-group"], stderr=subprocess.PIPE, text=True, check=False)
    # A successful link warns of glibc's NSS modules, which static_build.c disables.
    if done.returncode != 0:
        raise SystemExit(done.stderr + "package: cannot link the static binary; a new library "
                         "needs a row in tools/release/components.py")
    return output.read_bytes()


def write_archive(path: pathlib.Path, binary: bytes, documents: dict[str, bytes]) -> None:
    archive = Archive(path.name.removesuffix(".tar.gz") + "/")
    archive.add("reckon", binary, 0o755)
    archive.link("kubectl-reckon", "reckon")
    archive.add("reckon.1", (TOP / "docs/man/reckon.1").read_bytes())
    for name, content in documents.items():
        archive.add(name, content)
    archive.write(path)


def image_layer(binary: bytes, documents: dict[str, bytes]) -> Archive:
    layer = Archive()
    layer.add("usr/bin/reckon", binary, 0o755)
    layer.add("etc/passwd", b"reckon:x:%d:%d::/data:/sbin/nologin\n" % (USER, USER))
    layer.add("etc/group", b"reckon:x:%d:\n" % USER)
    # Not this machine's bundle, which may include private CAs.
    roots = sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").iterdir())
    layer.add("etc/ssl/certs/ca-certificates.crt", b"\n".join(one.read_bytes() for one in roots))
    layer.directory("data", owner=USER)
    layer.directory("tmp", 0o1777)
    layer.directory("var/tmp", 0o1777)
    for name, content in documents.items():
        layer.add("usr/share/doc/reckon/" + name, content)
    return layer


def write_image(path: pathlib.Path, version: str, architecture: str, layer: Archive) -> None:
    commit, created = run("git", "log", "-1", "--format=%H %cI").split()
    labels = {"title": "reckon", "version": version, "revision": commit}
    with tempfile.TemporaryDirectory() as name:
        work = pathlib.Path(name)
        image = "--image=%s/layout:%s" % (work, version)
        layer.write(work / "layer.tar")
        run("umoci", "init", "--layout", work / "layout")
        run("umoci", "new", image)
        run("umoci", "raw", "add-layer", image, "--history.created", created, work / "layer.tar")
        run("umoci", "config", image, "--no-history", "--created", created,
            "--config.user=%d:%d" % (USER, USER), "--config.entrypoint=/usr/bin/reckon",
            "--config.env=PATH=/usr/bin", "--config.workingdir=/data",
            "--architecture", architecture,
            *("--config.label=org.opencontainers.image.%s=%s" % one for one in labels.items()))
        run("umoci", "gc", "--layout", work / "layout")
        Archive().tree(work / "layout").write(path)


def write_chart(path: pathlib.Path, version: str) -> None:
    chart = Archive("reckon-mirror/").tree(TOP / CHART)
    if re.findall(r"(?m)^(?:version|appVersion): (.*)",
                  (TOP / CHART / "Chart.yaml").read_text("utf-8")) != [version, version]:
        raise SystemExit("package: set both versions in %s/Chart.yaml to %s" % (CHART, version))
    chart.write(path)


def write_sources(path: pathlib.Path, targets: list[Target]) -> None:
    sources = Archive(path.stem + "/")
    sources.add("reckon.tar.gz", subprocess.check_output(
        ["git", "archive", "--format=tar.gz", "--prefix=reckon/", "HEAD"], cwd=TOP))
    for target in targets:
        for name in "glibc", "libmnl", "libseccomp":
            for file in sorted(target.static.glob("%s/%s_*" % (name, name))):
                sources.add(file.name, file.read_bytes())
    sources.write(path)


def write_checksums(output: pathlib.Path) -> None:
    (output / "SHA256SUMS").write_text("".join(
        "%s  %s\n" % (hashlib.sha256(path.read_bytes()).hexdigest(), path.name)
        for path in sorted(output.iterdir())))


def write_target(output: pathlib.Path, target: Target, version: str, sources: str) -> None:
    """Write the archive, the image and the SBOM of one architecture."""
    static = target.static
    parts = components.of_build(target.build, target.root)
    parts += components.installed("ca-certificates", "MPL-2.0"), components.libraft(static / "raft")
    parts += [components.built(static / name / "source", licence, static / name / "library.a",
                               debian) for name, licence, debian in COMPILED]
    parts.sort(key=lambda one: one.name)
    binary = link(target, parts)
    stem = "reckon-%s-linux-%s" % (version, target.architecture)
    documents = {"LICENSE": (TOP / "LICENSE").read_bytes(),
                 "THIRD-PARTY-NOTICES": components.notices(parts, sources)}
    write_archive(output / (stem + ".tar.gz"), binary, documents)
    layer = image_layer(binary, documents)
    for name, content in components.scanner_files(parts, target.architecture).items():
        layer.add(name, content)
    write_image(output / (stem + ".oci.tar"), version, target.architecture, layer)
    (output / (stem + ".cdx.json")).write_text(components.sbom(version, binary, parts))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, help="the directory of a release build")
    build = parser.parse_args().build.resolve()
    cross, output = TOP / "build/arm64", TOP / "build/dist"
    targets = [Target("amd64", "x86_64-linux-gnu", build, TOP / "build/static", pathlib.Path("/")),
               Target("arm64", "aarch64-linux-gnu", cross, cross / "static", cross / "sysroot")]
    version = run(build / "reckon", "version").split()[1]
    sources = "reckon-%s-sources.tar" % version
    shutil.rmtree(output, ignore_errors=True)
    output.mkdir()
    shutil.copy(TOP / ("build/reckon_%s_amd64.deb" % version), output)
    for target in targets:
        write_target(output, target, version, sources)
    write_chart(output / ("reckon-mirror-%s.tgz" % version), version)
    write_sources(output / sources, targets)
    write_checksums(output)


if __name__ == "__main__":
    main()
