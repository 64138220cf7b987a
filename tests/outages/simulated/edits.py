# SPDX-License-Identifier: Apache-2.0
"""Edits of manifests. An edit is a function that changes a dictionary of objects in place.

An object's key is `namespace/Kind/name`, or `/Kind/name`. A path has spaces between its steps,
and finds a list item by its index or name.
"""

import copy

POD = "spec template spec "
MAIN = POD + "containers main "


def index_of(parent, step):
    if isinstance(parent, dict):
        return step
    return int(step) if step.isdigit() else [item["name"] for item in parent].index(step)


def locate(objects, key, path):
    parent = objects[key]
    *steps, last = path.split()
    for step in steps:
        is_map = isinstance(parent, dict)
        parent = parent.setdefault(step, {}) if is_map else parent[index_of(parent, step)]
    return parent, index_of(parent, last)


def at(key, path, action):
    return lambda objects: action(*locate(objects, key, path))


def put(key, path, value):
    def action(parent, index):
        parent[index] = copy.deepcopy(value)
    return at(key, path, action)


def append(key, path, value):
    return at(key, path, lambda parent, name: parent.setdefault(name, []).append(
        copy.deepcopy(value)))


def remove(key, path):
    return at(key, path, lambda parent, index: parent.pop(index))


def rename(key, path, new):
    return at(key, path, lambda parent, name: parent.update({new: parent.pop(name)}))


def replace(key, path, old, new):
    def action(parent, index):
        assert old in parent[index], (key, path, old)
        parent[index] = parent[index].replace(old, new)
    return at(key, path, action)


def create(key, body):
    return lambda objects: objects.update({key: copy.deepcopy(body)})


def duplicate(key, new):
    return lambda objects: objects.update({new: copy.deepcopy(objects[key])})


def move(key, new):
    return lambda objects: objects.update({new: objects.pop(key)})


def delete(key):
    return lambda objects: objects.pop(key)


def label(key, name, value):
    return put(key, "metadata labels " + name, value)


def annotate(key, name, value):
    return put(key, "metadata annotations " + name, value)


def restart(key):
    return put(key, "spec template metadata annotations kubectl.kubernetes.io/restartedAt",
               "2026-03-02T10:00:00Z")


def upgrade(key, version):
    return replace(key, MAIN + "image", "3.4.0", version)


def add_env(key, name, value):
    return append(key, MAIN + "env", {"name": name, "value": value})


def taint(node, name, effect):
    return append(node, "spec taints", {"key": name, "effect": effect})


def edited(objects, edits):
    result = copy.deepcopy(objects)
    for edit in edits:
        edit(result)
    return result
