# SPDX-License-Identifier: Apache-2.0
"""Keeps the answers of kube-apiserver in RECKON_CACHE, so that a comparison need not start it."""

import gzip
import hashlib
import json
import os
import pathlib
import shlex
import sys
import tempfile
import zlib

from tests import ROOT
from tests.programs import conda

# The imported modules in these directories count as inputs. Those of tests/e2e only run reckon.
SOURCES = [ROOT / "tests" / name for name in ("programs", "support", "twin")]


def as_json(value):
    """The value in the form that answers have: lists for tuples, and strings as keys."""
    return json.loads(json.dumps(value))


def hash_sources():
    paths = {pathlib.Path(module.__file__).resolve() for module in list(sys.modules.values())
             if getattr(module, "__file__", None)}
    return {str(path.relative_to(ROOT)): hashlib.sha256(path.read_bytes()).hexdigest()
            for path in sorted(paths) if any(map(path.is_relative_to, SOURCES))}


def read(path):
    """A list with the answers, or an empty one if the entry is missing or damaged."""
    try:
        return [json.loads(gzip.decompress(path.read_bytes()))]
    except FileNotFoundError:
        return []
    except (OSError, EOFError, ValueError, zlib.error) as error:
        print("ignoring the damaged cache entry %s: %s" % (path, error))
        return []


def write(path, data):
    path.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=path.parent) as folder:
        partial = pathlib.Path(folder, "partial")
        partial.write_bytes(data)
        partial.replace(path)


class PeerCache:
    """Put the whole comparison into its with statement.

    New answers are stored only if that ends without a failure. An answer that the peer gave by
    accident, such as a timeout, would otherwise fail every later run.
    """

    def __init__(self, folder=None):
        self.folder = folder or pathlib.Path(
            os.environ.get("RECKON_CACHE", "/var/cache/reckon"), "peers")
        self.common = [conda.PACKAGES["kubernetes"], sys.version_info[:2], hash_sources()]
        self.is_usable = "RECKON_KUBERNETES" not in os.environ  # That has an unknown version.
        self.hits, self.new = 0, {}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        print("Kubernetes' answers: %d from the cache, %d new" % (self.hits, len(self.new)))
        if failure is None:
            self.store()
        elif self.hits:
            print("This run used cached answers from %s. To ask Kubernetes again and refresh them:"
                  "\n  RECKON_LONG=1 %s" % (self.folder, shlex.join(
                      [str(ROOT / "tools/python"), *sys.argv])))

    def answers(self, ask, *inputs):
        """What ask() returns. `inputs` are all that it depends on, apart from source code."""
        key = hashlib.sha256(json.dumps([self.common, inputs]).encode()).hexdigest()
        path = self.folder / (key[:32] + ".json.gz")
        if self.is_usable and os.environ.get("RECKON_LONG") != "1" and (found := read(path)):
            self.hits += 1
            return found[0]
        text = json.dumps(ask())
        self.new[path] = gzip.compress(text.encode(), 1)
        return json.loads(text)

    def store(self):
        for path, data in self.new.items() if self.is_usable else ():
            try:
                write(path, data)
            except OSError as error:
                print("warning: the peer's answers are not cached: %s" % error)
