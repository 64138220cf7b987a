#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Two small images of a web server, and their way into a registry.

Makes FOLDER/httpd, an OCI image layout (image-layout.md of the OCI image specification) with the
tags 1 and 2: Debian's busybox-static and a page that says "v1" or "v2". Where REGISTRY (host:port,
without TLS) is given, both are pushed there with skopeo as httpd:1 and httpd:2.
"""

import argparse
import gzip
import hashlib
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile

VERSIONS = ("1", "2")

# The first process of a container must catch SIGTERM itself: the kernel does not end it.
START = """#!/bin/sh
trap 'kill "$server"; exit 0' TERM INT
httpd -f -p "${PORT:-80}" -h /www &
server=$!
echo "serving $(cat /www/index.html) on port ${PORT:-80}"
wait
"""

ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def fail(text):
    raise SystemExit("sample_images: %s" % text)


def busybox():
    """The path of a busybox that needs no libraries."""
    path = shutil.which("busybox", path=os.environ.get("PATH", "") + ":/bin:/usr/bin")
    if path is None:
        fail("there is no busybox: install busybox-static")
    with open(path, "rb") as file:
        # Dynamic programs name their loader (elf(5), PT_INTERP).
        if b"/ld-linux" in file.read():
            fail("%s needs shared libraries: install busybox-static" % path)
    return path


class Layer:
    """A tar archive with times and owners that are always the same."""

    def __init__(self):
        self.bytes = io.BytesIO()
        self.tar = tarfile.open(fileobj=self.bytes, mode="w", format=tarfile.PAX_FORMAT)

    def add(self, name, content=None, mode=0o644, kind=tarfile.REGTYPE, target=""):
        info = tarfile.TarInfo(name)
        info.mode, info.type, info.linkname = mode, kind, target
        info.size = len(content) if content is not None else 0
        self.tar.addfile(info, io.BytesIO(content) if content is not None else None)

    def folder(self, name, mode=0o755):
        self.add(name, mode=mode, kind=tarfile.DIRTYPE)

    def finish(self):
        self.tar.close()
        return self.bytes.getvalue()


def base_layer():
    path = busybox()
    layer = Layer()
    for name, mode in (("bin", 0o755), ("etc", 0o755), ("root", 0o700), ("tmp", 0o1777)):
        layer.folder(name, mode)
    with open(path, "rb") as file:
        layer.add("bin/busybox", file.read(), 0o755)
    names = subprocess.run([path, "--list"], capture_output=True, text=True, check=True).stdout
    for name in sorted(set(names.split()) - {"busybox"}):
        layer.add("bin/" + name, kind=tarfile.SYMTYPE, target="busybox", mode=0o777)
    layer.add("etc/passwd", b"root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n")
    layer.add("etc/group", b"root:x:0:\nnogroup:x:65534:\n")
    return layer.finish()


def page_layer(version):
    layer = Layer()
    layer.folder("www")
    layer.add("www/index.html", b"v%s\n" % version.encode())
    layer.add("start", START.encode(), 0o755)
    return layer.finish()


class Layout:
    """An OCI image layout on disk."""

    def __init__(self, folder):
        self.folder = folder
        self.manifests = []
        os.makedirs(os.path.join(folder, "blobs", "sha256"), exist_ok=True)

    def write(self, name, text):
        with open(os.path.join(self.folder, name), "w", encoding="utf-8") as file:
            file.write(text)

    def blob(self, media_type, content):
        digest = hashlib.sha256(content).hexdigest()
        with open(os.path.join(self.folder, "blobs", "sha256", digest), "wb") as file:
            file.write(content)
        return {"mediaType": media_type, "digest": "sha256:" + digest, "size": len(content)}

    def document(self, media_type, value):
        return self.blob(media_type, json.dumps(value, sort_keys=True).encode())

    def image(self, tag, layers):
        machine = os.uname().machine
        config = self.document("application/vnd.oci.image.config.v1+json", {
            "architecture": ARCHITECTURES.get(machine, machine),
            "os": "linux",
            "config": {"Cmd": ["/bin/sh", "/start"], "Env": ["PATH=/bin"],
                       "WorkingDir": "/", "ExposedPorts": {"80/tcp": {}}},
            "rootfs": {"type": "layers", "diff_ids": [
                "sha256:" + hashlib.sha256(layer).hexdigest() for layer in layers]},
        })
        manifest = self.document("application/vnd.oci.image.manifest.v1+json", {
            "schemaVersion": 2,
            "mediaType": "application/vnd.oci.image.manifest.v1+json",
            "config": config,
            "layers": [self.blob("application/vnd.oci.image.layer.v1.tar+gzip",
                                 gzip.compress(layer, 1, mtime=0)) for layer in layers],
        })
        manifest["annotations"] = {"org.opencontainers.image.ref.name": tag}
        self.manifests.append(manifest)

    def finish(self):
        self.write("oci-layout", json.dumps({"imageLayoutVersion": "1.0.0"}))
        self.write("index.json", json.dumps({"schemaVersion": 2, "manifests": self.manifests}))


def push(folder, registry):
    if shutil.which("skopeo") is None:
        fail("there is no skopeo to push with")
    for version in VERSIONS:
        target = "docker://%s/httpd:%s" % (registry, version)
        done = subprocess.run(
            ["skopeo", "--insecure-policy", "copy", "--quiet", "--dest-tls-verify=false",
             "oci:%s:%s" % (folder, version), target], stdin=subprocess.DEVNULL,
            capture_output=True, text=True, check=False)
        if done.returncode != 0:
            fail("%s: %s" % (target, done.stderr.strip()))
        print("pushed %s/httpd:%s" % (registry, version))


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", metavar="FOLDER")
    parser.add_argument("registry", metavar="REGISTRY", nargs="?")
    arguments = parser.parse_args()
    folder = os.path.join(arguments.folder, "httpd")
    layout = Layout(folder)
    base = base_layer()
    for version in VERSIONS:
        layout.image(version, [base, page_layer(version)])
    layout.finish()
    if arguments.registry is not None:
        push(folder, arguments.registry)
    return 0


if __name__ == "__main__":
    sys.exit(main())
