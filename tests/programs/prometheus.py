# SPDX-License-Identifier: Apache-2.0
"""Runs the Prometheus that is on the PATH."""

import contextlib
import json
import subprocess
import urllib.parse
import urllib.request

from tests import ROOT
from tests.programs import harness

RULES = ROOT / "docs/examples/prometheus-alerts.yaml"


@contextlib.contextmanager
def running(folder, jobs, rules=(), interval="1s"):
    """Evaluates RULES and `rules`. Yields a function that evaluates an expression."""
    (folder / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": interval, "evaluation_interval": interval},
        "rule_files": [str(one) for one in (RULES, *rules)], "scrape_configs": jobs}))
    address = "127.0.0.1:%d" % harness.free_port()

    def query(text):
        url = "http://%s/api/v1/query?query=%s" % (address, urllib.parse.quote(text))
        with urllib.request.urlopen(url, timeout=60) as response:
            return json.load(response)["data"]["result"]

    with subprocess.Popen(["prometheus", "--web.listen-address=" + address, "--log.level=warn",
                           "--config.file=prometheus.yml", "--storage.tsdb.path=series"],
                          cwd=folder) as process:
        try:
            yield query
        finally:
            process.kill()
