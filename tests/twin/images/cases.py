# SPDX-License-Identifier: Apache-2.0
"""Unusual but valid images."""

import struct
import subprocess
import tarfile

from tests.twin.images.registry import (ARCHITECTURE, Layer, directory, file, gzipped, symlink,
                                        tar)

ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 7, -1, 2, 7, 1000, 4, 5, -1, 16, 7, -1, 32, 0, -1)
CAPABILITY = struct.pack("<5I", 0x2000001, 1 << 10, 0, 0, 0)
SKIPPABLE_FRAME = struct.pack("<II", 0x184d2a50, 4) + b"toc!"
DATA = [directory("data", 0o2750, uid=1000), file("data/f", uid=1000), symlink("via", "data")]
# An image's configuration, and its container's security context.
CONFIGS = {
    **{"user-" + user.replace(":", "-"): ({"User": user}, {}) for user in
       "app 1000 app:app 1000:1000 app:44 1000:video 77 nosuch root:root".split()},
    "run-as": ({}, {"runAsUser": 1000}),
    "run-as-both": ({}, {"runAsUser": 1000, "runAsGroup": 1000}),
    "run-as-group": ({"User": "app"}, {"runAsGroup": 5}),
    "run-as-over": ({"User": "1000:44"}, {"runAsUser": 1000}),
    "non-root": ({"User": "1000:app"}, {"runAsNonRoot": True}),
    "workdir": ({"User": "app", "WorkingDir": "/new/dir"}, {}),
    "workdir-link": ({"WorkingDir": "/via"}, {}),
    "env": ({"Env": ["A=1", "A=2", "B=", "C=x=$(A)", "PATH=/bin"]}, {}),
    "env-bare": ({"Env": ["BARE"]}, {}),
    "volume": ({"User": "app", "Volumes": {"/data/": {}}}, {}),
    "volume-link": ({"Volumes": {"/via": {}}}, {}),
    "volume-relative": ({"Volumes": {"data": {}, "[/x]": {}}}, {}),
    "nulls": (dict.fromkeys(["Env", "Volumes", "Entrypoint", "User"]), {}),
    "entrypoint-empty": ({"Entrypoint": [""]}, {}),
    "entrypoint": ({"Entrypoint": ["/bin/busybox"], "Cmd": ["false"]}, {}),
    "lower-case": ({"user": "app", "env": ["A=1"], "workingdir": "/data"}, {})}


def link(name, target, **fields):
    return file(name, b"", type=tarfile.LNKTYPE, linkname=target, **fields)


def xattr(name, value):
    return {"pax_headers": {"SCHILY.xattr." + name: value.decode("utf8", "surrogateescape")}}


def zstd(data, *flags):
    return subprocess.check_output(["zstd", "-c", *flags], input=data)


def compressed(name, compress, suffix):
    return Layer([file(name, name.encode() * 99999)], compress, suffix)


def sparse(folder, form):
    with open(folder / form, "wb") as output:
        output.seek(1 << 20)
        output.write(b"x")
        output.truncate(2 << 20)
    return subprocess.check_output(["tar", "-C", folder, "-Sc", "--format", form, form])


def layers(folder):
    """The layers above the base layer, by the name of the case."""
    small = [directory("a"), file("a/1")]
    tree = [*small, directory("a/s"), file("a/s/2"), file("b")]
    application = [file("srv/app/main")]
    return {
        "whiteout": [tree, [file(name, b"") for name in ("a/.wh.s", ".wh.b", ".wh.never")]],
        "opaque": [tree, [directory("a"), file("a/0"), directory("a/s"),
                          file("a/.wh..wh..opq", b"")]],
        "retype": [[*tree, symlink("c", "a")], [file("a"), directory("b"), directory("c")],
                   [directory("a")]],
        "link": [[file("h"), link("p/q/i", "h"), symlink("l", "h"), link("n", "/h")],
                 [file(".wh.h", b"")]],
        "link-across": [[file("h")], [link("i", "h")]],
        "link-mode": [[file("h"), link("i", "h", mode=0o755, uid=5)]],
        "link-dangling": [[symlink("sbin", "usr/bin"), link("s2", "sbin")]],
        "xattr": [[file("c", uid=5, **xattr("security.capability", CAPABILITY)),
                   file("u", **xattr("user.a", b"\0\1b")), directory("v", **xattr("user.b", b"c"))],
                  [file("v/x")]],
        "acl": [[directory("a", 0o770, **xattr("system.posix_acl_access", ACL)),
                 directory("b", **xattr("system.posix_acl_default", ACL)), file("b/f")]],
        "macos": [[file("._m", b"\0\5\x16\7" + bytes(99)), file("m", **xattr("com.apple", b"1"))]],
        "modes": [[file("s", mode=0o6755, uid=7, gid=8), directory("t", 0o1777), file("z", mode=0),
                   directory("g", 0o2775, gid=9), file("g/i/f"), file("u", uid=3000000000)]],
        "sparse-pax": [sparse(folder, "pax")],
        "sparse-gnu": [sparse(folder, "gnu")],
        "long": [[file("/".join(["n" * 255] * 8)), symlink("l", "t" * 900)],
                 tar(file("g" * 200), format=tarfile.GNU_FORMAT)],
        "unicode": [[file("cafe\u0301"), file("\u304b\u3099"), file("F\u0151"), file("a b\n\\c"),
                     symlink("s", "cafe\u0301"), link("h", "F\u0151")]],
        "latin1": [[file("caf\udce9")], tar(file("g\udce9"), format=tarfile.GNU_FORMAT)],
        "many": [[file("l%d" % i), file("top", b"%d" % i)] for i in range(20)],
        "duplicate": [small, [file(".wh.a", b"")], small, small],
        "empty": [bytes(1024), small, bytes(1024), b""],
        "no-trailer": [tar(file("e"))[:513]],
        "plain": [compressed("plain", bytes, "")],
        "zstd": [compressed("long", lambda data: zstd(data, "--long=28"), "+zstd"), compressed(
            "frames", lambda data: zstd(data[:700]) + zstd(data[700:]) + SKIPPABLE_FRAME, "+zstd")],
        "gzip-members": [compressed(
            "parts", lambda data: b"".join(map(gzipped, (data[:700], data[700:], b""))), "+gzip")],
        "paths": [[directory("./"), file("./a//b"), file("/abs"), file("two"), file("two", b"y"),
                   file("a/../c")]],
        "path-outside": [[file("../outside")]],
        "devices": [[file("p", b"", type=tarfile.FIFOTYPE), file("w", b"", type=tarfile.CHRTYPE),
                     file("n", b"", type=tarfile.CHRTYPE, devmajor=1, devminor=3)]],
        "root-mode": [[directory("./", 0o775, uid=1000)]],
        "global-header": [tar(file("g"), pax_headers={"comment": "abc"})],
        "times": [[file("zero", mtime=0), file("nano", mtime=1.5), file("far", mtime=5e9)]],
        "parent-mode": [[directory("tmp", 0o1777, uid=3)], [file("tmp/x")]],
        "parent-link": [[directory("usr"), directory("usr/lib"), symlink("lib", "usr/lib")],
                        [file("lib/x")]],
        "base-a": [[directory("srv"), directory("srv/app", 0o700)], application],
        "base-b": [[directory("srv"), directory("srv/app", uid=1000)], application]}


def push_indexes(registry, base):
    """Returns their tags."""
    def image(name, **platform):
        return registry.push("entry", [base, [file(name)]], **platform)

    native, foreign = image("native"), image("foreign", architecture="s390x")
    indexes = {
        "platforms": [image("attestation", os="unknown", architecture="unknown"), foreign,
                      image("windows", os="windows"), native],
        "nested": [registry.push_index("entry", foreign, native)],
        "nested-second": [registry.push_index("entry", one) for one in (foreign, native)],
        "only-foreign": [foreign]}
    if ARCHITECTURE == "amd64":
        indexes.update({"variants": [image("v3", variant="v3"), native, image("v2", variant="v2")],
                        "only-386": [image("386", architecture="386")],
                        "alias": [image("alias", architecture="x86_64")]})
    for tag, entries in indexes.items():
        registry.push_index(tag, *entries)
    return list(indexes)
