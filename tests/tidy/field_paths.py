# SPDX-License-Identifier: Apache-2.0
"""The rule field-paths of tidy.py: literal field names in document lookups must exist.

A lookup of a misspelled field compiles and reads as "unset". Each literal path must therefore lead
through the schema tables, starting at any structure. Nested lookups count as one path, and a
function that passes a parameter on to a lookup is a lookup itself. Fields of other documents (OCI
images, kubeconfigs) are listed in other_fields.txt. The history API has only typed paths.
"""

import json
import pathlib
import re
import subprocess
import sys
import types
from typing import Any, Dict, Iterator, List, NamedTuple, Optional, Set, Tuple

STRUCTURES = pathlib.Path(__file__).resolve().parents[2] / "tools/schema_structures.py"
OTHER_FIELDS = "tests/tidy/other_fields.txt"


class Lookup(NamedTuple):
    """Which arguments of a function name fields."""
    places: Tuple[int, ...]
    is_path: bool  # Dots separate the levels; otherwise each argument is one key.


KEY, PATH, TWO_KEYS = Lookup((1,), False), Lookup((1,), True), Lookup((1, 2), False)
LOOKUPS = {"doc_lookup": PATH, "doc_get": KEY, "object_peek_text": TWO_KEYS,
           "object_peek_has": TWO_KEYS, "object_peek_value": TWO_KEYS, "object_peek_int": TWO_KEYS,
           "answer_text_at": TWO_KEYS, "tree_member": KEY, "tree_object_in": Lookup((2,), False)}
CALL = re.compile(r"\b([a-z_]\w*)\(")
TEXT = re.compile(r'(?:bytes_of_string\(\s*)?(?:"([^"\\]*)"|(\w+))\s*\)?$')
# The typed macros that use only the last key of a path, and which argument that path is.
SINGLE_KEY = {"KEY_OF": 0, "PATH_TO": 1, "SET_FIELD": 2, "FOR_EACH_IN": 4, "SET_TEXT": 2,
              "KEY_BYTES": 0}


class Schema:
    """The structures of the tables."""

    def __init__(self, root: pathlib.Path) -> None:
        paths = sorted((root / "src/schema/groups").glob("*/*.def"))
        listing = json.loads(subprocess.check_output([sys.executable, STRUCTURES, *paths]))
        structs = {name: [types.SimpleNamespace(**field) for field in fields]
                   for name, fields in listing.items()}
        self.by_name: Dict[str, List[Any]] = {}
        for fields in structs.values():
            for field in fields:
                field.fields = structs[field.target] if field.target else []
                self.by_name.setdefault(field.name, []).append(field)

    def has(self, keys: List[str]) -> bool:
        while keys and keys[0].isdigit():
            keys = keys[1:]
        return not keys or keys in (["apiVersion"], ["kind"]) or any(
            continues(field, keys[1:]) for field in self.by_name.get(keys[0], []))


def continues(field: Any, keys: List[str]) -> bool:
    """Whether `keys` is a valid path below `field`."""
    if keys and field.shape != "ONE":
        if field.shape != "MAP" and not keys[0].isdigit():
            return False
        keys = keys[1:]
    if not keys or field.type == "ANY":
        return True
    return field.type == "OBJECT" and any(
        inner.name == keys[0] and continues(inner, keys[1:]) for inner in field.fields)


def arguments(source: Any, start: int) -> List[Tuple[int, int]]:
    """The spans of the arguments of the call whose parenthesis opens before `start`."""
    spans, depth = [], 0
    for offset in range(start, len(source.code)):
        char = source.code[offset]
        if depth == 0 and char in ",)":
            text = source.text[start:offset]
            spans.append((start + len(text) - len(text.lstrip()), offset))
            start = offset + 1
            if char == ")":
                break
        else:
            depth += (char in "({[") - (char in ")}]")
    return spans


def find_wrappers(source: Any, lookups: Dict[str, Lookup]) -> Iterator[Tuple[str, bool, Lookup]]:
    """Name, whether static, and kind of each function that passes a parameter on to a lookup."""
    for found in re.finditer(r"^(\w[^\n(;]*?)(\w+)\(([^{;]*)\)\n\{\n.*?^\}", source.code,
                             re.MULTILINE | re.DOTALL):
        names = [part.split("*")[-1].strip() if "const char *" in part else None
                 for part in found.group(3).split(",")]
        for call in CALL.finditer(source.code, found.end(3), found.end()):
            lookup = lookups.get(call.group(1))
            if lookup is None or len(lookup.places) != 1:
                continue
            start, end = arguments(source, call.end())[lookup.places[0]]
            text = TEXT.match(source.text[start:end])
            if text and text.group(2) and text.group(2) in names:
                yield (found.group(2), found.group(1).startswith("static"),
                       Lookup((names.index(text.group(2)),), lookup.is_path))
                break


def keys_of(source: Any, call: "re.Match[str]", lookups: Dict[str, Lookup]) -> Optional[List[str]]:
    """The literal keys of a call, after those of a lookup that gives its first argument."""
    lookup = lookups.get(call.group(1))
    if lookup is None:
        return None
    spans, keys = arguments(source, call.end()), []
    for place in lookup.places:
        text = TEXT.match(source.text[slice(*spans[place])]) if place < len(spans) else None
        if text is None or not text.group(1):
            break
        keys += text.group(1).split(".") if lookup.is_path else [text.group(1)]
    inner = CALL.match(source.code, spans[0][0])
    if keys and inner and inner.group(1) in ("tree_at", "doc_lookup", "doc_get") and \
            arguments(source, inner.end())[-1][1] + 1 == spans[0][1]:
        return (keys_of(source, inner, lookups) or []) + keys
    return keys


def read_other_fields(root: pathlib.Path) -> Dict[Tuple[str, str], int]:
    """The line of each (path prefix, field name) in OTHER_FIELDS."""
    listed: Dict[Tuple[str, str], int] = {}
    path, prefix = root / OTHER_FIELDS, ""
    for number, line in enumerate(path.read_text().split("\n") if path.exists() else [], 1):
        for word in line.split("#")[0].split():
            if word.endswith(":"):
                prefix = word[:-1]
            else:
                listed[(prefix, word)] = number
    return listed


def all_lookups(sources: List[Any]) -> Dict[str, Dict[str, Lookup]]:
    """The lookup functions that each file can call."""
    shared = dict(LOOKUPS)
    for _ in range(2):  # Wrappers of wrappers.
        for source in sources:
            shared.update({name: lookup for name, is_static, lookup
                           in list(find_wrappers(source, shared))
                           if not is_static and name not in shared})
    return {source.path: {**shared, **{name: lookup for name, is_static, lookup
                                       in find_wrappers(source, shared) if is_static}}
            for source in sources}


def findings(root: pathlib.Path, sources: List[Any]) -> Iterator[Tuple[str, int, str]]:
    """(path, line, text) of each unknown field, and of each listed one that nothing looks up."""
    schema, listed = Schema(root), read_other_fields(root)
    used: Set[Tuple[str, str]] = set()
    lookups = all_lookups(sources)
    for source in sources:
        for call in re.finditer(r"\b(%s) ?\(" % "|".join(SINGLE_KEY), source.code):
            start, end = arguments(source, call.end())[SINGLE_KEY[call.group(1)]]
            if source.code.count(".", start, end) > 1:
                yield source.path, source.line_of(start), call.group(1) + " takes a single key"
        for call in CALL.finditer(source.code):
            keys = keys_of(source, call, lookups[source.path])
            # A key with a slash is a label or an annotation.
            if not keys or schema.has(keys) or (len(keys) == 1 and "/" in keys[0]):
                continue
            path = ".".join(keys)
            allowed = {entry for entry in listed
                       if entry[1] == path and source.path.startswith(entry[0])}
            used |= allowed
            if not allowed:
                yield (source.path, source.line_of(call.start()),
                       'no schema table has "%s": fix it, or add it to %s' % (path, OTHER_FIELDS))
    for entry in set(listed) - used:
        yield OTHER_FIELDS, listed[entry], 'nothing in %s looks up "%s": remove it' % entry
