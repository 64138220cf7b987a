# SPDX-License-Identifier: Apache-2.0
"""Images of the servers that are installed on the host."""

import pathlib
import re
import shutil
import subprocess

from tests.e2e import machine
from tools import sample_images

SERVERS = ("beanstalkd", "dnsmasq", "lighttpd", "memcached", "mosquitto")
PROGRAMS = (*SERVERS, "mosquitto_passwd", "mosquitto_pub", "openssl")
PROXY_MODULE = "/usr/lib/lighttpd/mod_proxy.so"


def image(name, tag=1):
    return f"127.0.0.1:{machine.image()[1]}/{name}:{tag}"


def missing_programs():
    return [name for name in PROGRAMS if not shutil.which(name)]


def program_layer():
    files = {"/bin/" + name: shutil.which(name) for name in PROGRAMS}
    libraries = subprocess.check_output(["ldd", *files.values()], text=True)
    files.update((path, path) for path in (PROXY_MODULE, *re.findall(r"(/\S+) \(0x", libraries)))
    layer = sample_images.Layer()
    for target, source in files.items():
        layer.add(target[1:], pathlib.Path(source).read_bytes(), 0o755)
    return layer.finish()


def push(host):
    """All images share their layers. Tags 1 and 2 differ only in /www/index.html."""
    layout = sample_images.Layout(host.folder + "/servers")
    layers = [sample_images.base_layer(), program_layer()]
    for tag in sample_images.VERSIONS:
        layout.image(tag, [*layers, sample_images.page_layer(tag)])
        layout.finish()
        for name in (*SERVERS, "ingest"):
            subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet",
                            "--dest-tls-verify=false", f"oci:{layout.folder}:{tag}",
                            f"docker://{host.gateway()}:{host.port}/{name}:{tag}"],
                           check=True, timeout=machine.TIMEOUT_S)
