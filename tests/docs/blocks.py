# SPDX-License-Identifier: Apache-2.0
"""Headings and command blocks of the manual's pages."""

import re

FENCE = re.compile(r"^( *)```(\w*)\n(.*?)^\1```\n", re.MULTILINE | re.DOTALL)
HEADING = re.compile(r"^(#+) (.*)$", re.MULTILINE)


def prose(text):
    """The text with its fenced blocks blanked out; offsets stay the same."""
    return FENCE.sub(lambda match: re.sub(r"[^\n]", " ", match.group()), text)


def section(text, heading):
    """The text below a heading, up to the next heading of the same or a higher level."""
    found = [(len(match.group(1)), match.group(2), match.start())
             for match in HEADING.finditer(prose(text))]
    for place, (level, title, start) in enumerate(found):
        if title == heading:
            ends = [begin for other, _, begin in found[place + 1:] if other <= level]
            return text[start:ends[0] if ends else len(text)]
    raise SystemExit("there is no heading %r" % heading)


def commands(path, heading=None, languages=("sh",)):
    """The command blocks of a page, or of one section with its subsections, in order."""
    text = path.read_text(encoding="utf-8")
    if heading is not None:
        text = section(text, heading)
    return [re.sub(r"(?m)^" + match.group(1), "", match.group(3))
            for match in FENCE.finditer(text) if match.group(2) in languages]
