# SPDX-License-Identifier: Apache-2.0
"""Generated images in a real registry (docker-registry)."""

import contextlib
import gzip
import hashlib
import http.client
import io
import json
import os
import pathlib
import socket
import subprocess
import tarfile

from tests.programs import harness
from tools import sample_images

OCI = "application/vnd.oci.image."
ARCHITECTURE = sample_images.ARCHITECTURES[os.uname().machine]
REPOSITORY = "images"


def digest_of(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def file(name, data=b"x", **fields):
    header = tarfile.TarInfo(name)
    for key, value in {"size": len(data), "mtime": 10 ** 9, **fields}.items():
        setattr(header, key, value)
    return header, data


def directory(name, mode=0o755, **fields):
    return file(name, b"", type=tarfile.DIRTYPE, mode=mode, **fields)


def symlink(name, target):
    return file(name, b"", type=tarfile.SYMTYPE, linkname=target)


def tar(*entries, **options):
    output = io.BytesIO()
    with tarfile.open(fileobj=output, mode="w", **options) as archive:
        for header, data in entries:
            archive.addfile(header, io.BytesIO(data))
    return output.getvalue()


def gzipped(data):
    return gzip.compress(data, 1, mtime=0)


class Layer:
    """`content` is a tar archive, or a list of its entries."""

    def __init__(self, content, compress=gzipped, suffix="+gzip"):
        content = tar(*content) if isinstance(content, list) else content
        self.diff_id, self.blob, self.suffix = digest_of(content), compress(content), suffix


def base_layer():
    return Layer([
        directory("bin"), directory("etc"),
        file("bin/busybox", pathlib.Path(sample_images.busybox()).read_bytes(), mode=0o755),
        *(symlink("bin/" + name, "busybox") for name in ("sh", "sleep", "fallocate")),
        file("etc/passwd", b"root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\n"),
        file("etc/group", b"root:x:0:\napp:x:1000:\nvideo:x:44:app\nwheel:x:10:root\n")])


class Registry(contextlib.AbstractContextManager):
    def __init__(self, folder, host, **settings):
        self.host, self.port, self.blobs = host, harness.free_port(), set()
        self.address = "%s:%d" % (host, self.port)
        config = folder / "registry.json"
        config.write_text(json.dumps({
            "version": "0.1", "log": {"level": "error", "accesslog": {"disabled": True}},
            "storage": {"filesystem": {"rootdirectory": str(folder / "registry")}},
            "http": {"addr": self.address}, "validation": {"disabled": True}, **settings}))
        self.process = subprocess.Popen(["docker-registry", "serve", config],
                                        stderr=subprocess.DEVNULL,
                                        env={**os.environ, "OTEL_TRACES_EXPORTER": "none"})
        harness.wait_for("the registry listens", self.listens)

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex((self.host, self.port)) == 0

    def call(self, method, path, body=None, headers=()):
        """Returns the response's headers and body. `path` may be relative to the repository."""
        with contextlib.closing(http.client.HTTPConnection(self.address)) as connection:
            connection.request(method, path if "://" in path else "/v2/%s/%s" % (REPOSITORY, path),
                               body, dict(headers))
            response = connection.getresponse()
            data = response.read()
        harness.expect(response.status < 300, "the registry accepts %s: %s" % (path, data[:200]))
        return response.headers, data

    def reference(self, tag):
        return "%s/%s:%s" % (self.address, REPOSITORY, tag)

    def push_blob(self, data, kind):
        digest = digest_of(data)
        if digest not in self.blobs:
            location = self.call("POST", "blobs/uploads/")[0]["Location"]
            self.call("PUT", location + "&digest=" + digest, data)
            self.blobs.add(digest)
        return {"mediaType": OCI + kind, "digest": digest, "size": len(data)}

    def push_manifest(self, tag, kind, **fields):
        data = json.dumps({"schemaVersion": 2, "mediaType": OCI + kind, **fields}).encode()
        self.call("PUT", "manifests/" + tag, data, {"Content-Type": OCI + kind})
        return {"mediaType": OCI + kind, "digest": digest_of(data), "size": len(data)}

    def push_index(self, tag, *entries):
        return self.push_manifest(tag, "index.v1+json", manifests=entries)

    def push(self, tag, layers, config=None, **platform):
        """Returns the image's entry for an index."""
        platform = {"os": "linux", "architecture": ARCHITECTURE, **platform}
        layers = [one if isinstance(one, Layer) else Layer(one) for one in layers]
        text = json.dumps({**platform, "config": config, "rootfs": {
            "type": "layers", "diff_ids": [one.diff_id for one in layers]}}).encode()
        return {"platform": platform, **self.push_manifest(
            tag, "manifest.v1+json", config=self.push_blob(text, "config.v1+json"),
            layers=[self.push_blob(one.blob, "layer.v1.tar" + one.suffix) for one in layers])}
