# SPDX-License-Identifier: Apache-2.0
"""A shape is one change beside a population of N objects. This module also has common effects."""

from typing import Callable, NamedTuple

from bench.growth.changes.control_plane import ControlPlane, Effect
from bench.support.servers import Json


class Shape(NamedTuple):
    """`change` gets a number below CHANGES_MAX, which is never repeated in one cluster."""
    name: str
    change: Callable[[ControlPlane, int], None]
    has_peer: bool = True
    has_larger_result: bool = False  # The change rewrites an object that grows with N.


class Population(NamedTuple):
    """`grow` adds the items of a range. Its shapes share one cluster."""
    name: str
    size: int
    grow: Callable[[ControlPlane, range], None]
    shapes: list[Shape]
    without: tuple[str, ...] = ()  # Parts of the production profile.


CHANGES_MAX = 24


def name_of(event: Json) -> str:
    return event["object"]["metadata"]["name"]


def is_added(prefix: str = "") -> Effect:
    return lambda event: event["type"] == "ADDED" and name_of(event).startswith(prefix)


def is_deleted(prefix: str = "") -> Effect:
    return lambda event: event["type"] == "DELETED" and name_of(event).startswith(prefix)


def is_placed(prefix: str) -> Effect:
    return lambda event: (name_of(event).startswith(prefix)
                          and event["object"]["spec"].get("nodeName"))


def has_status(name: str, field: str, value: object) -> Effect:
    return lambda event: (name_of(event) == name
                          and event["object"].get("status", {}).get(field) == value)


def has_condition(name: str, kind: str, status: str = "True") -> Effect:
    return lambda event: name_of(event) == name and any(
        (one["type"], one["status"]) == (kind, status)
        for one in event["object"].get("status", {}).get("conditions") or [])
