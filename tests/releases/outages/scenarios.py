# SPDX-License-Identifier: Apache-2.0
"""What the sets of scenarios share: their registration and the harmless releases.

Each scenario is a model-written adaptation of the fault in a public report, and its cause is
model-labelled. The tool, its settings and the harmless releases are the adaptation's.
"""

import base64
import collections

from tests.outages.client import manifest
from tests.releases.outages.cluster import IMAGE

Scenario = collections.namedtuple("Scenario", "name inject source is_mirrored")


class Scenarios(list):
    def add(self, source, is_mirrored=False):
        def register(inject):
            self.append(Scenario(inject.__name__.replace("_", "-"), inject,
                                 "github.com/" + source, is_mirrored))
        return register


def helper_container(name, script):
    return {"name": name, "image": IMAGE + "v1.0", "command": ["sh", "-c", script]}


def encode(text):
    return base64.b64encode(text.encode()).decode()


def dashboards():
    """The objects of a neighbouring release, which no pod uses."""
    return {"configmap/dashboards": manifest("ConfigMap", "dashboards", data={"panels": "1"})}


def release_dashboards(package):
    package.objects["configmap/dashboards"]["data"]["panels"] += "0"
    package.release()


def release_banner(package, name="web"):
    package.team.files(name)["banner"] += "!"
    package.release()


def settings(team):
    return team.objects["configmap/web-env"]["data"]


def release_theme(package):
    """Restarts web."""
    settings(package.team)["THEME"] = "winter"
    package.release()
