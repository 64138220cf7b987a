# SPDX-License-Identifier: Apache-2.0
"""Finds the mutants of a C file, and writes all of them into one copy of it (mutant schemata).

The scanner relies on the project's layout: a function's braces are in the first column.
"""

import bisect
import collections
import hashlib
import re
from typing import Iterator, NamedTuple, Optional

INCLUDE = '#include "../tools/mutation/mutant.h"\n'
NOT_CODE = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'"""
                      r"|^#(?:\\\n|[^\n])*", re.S | re.M)
FUNCTION = re.compile(r"^\w[^;{}]*?[ *](\w+)\([^;{}]*\)\n(\{\n.*?^\})", re.S | re.M)
STATEMENT = re.compile(r"\b(if|for) \(|\breturn\s|\s=\s|\bTRY\(")
# These pass on an earlier error or a failed allocation, and decide nothing.
NO_GUARD = re.compile(r"(?:[\w.>*-]*err|buffer_(?:append|reserve)\w*\(.*\)) [!=]= ERR_OK", re.S)
ALLOCATION = re.compile(r"([\w.>-]+) =\s+(?:\w*alloc\w*|arena_copy|buffer_reserve|strdup)\(")
REFUSAL = re.compile(r"\b(?:return|continue|break|goto)\b|ERR_|error|fail|refuse|forbid|den[yi]")
CHECK_CALL = re.compile(r"\w*(?:check|verify|authorize|admit|validate|judge|require|refuse)\w*\(")
CALL = re.compile(r"(?:(?:[;{}]|\bcase \w+:|\bdefault:) *\n\s*(?P<void>\(void\))?"
                  r"|(?P<err> err =\s+|(?P<macro> TRY\()))(?P<name>[a-z]\w*)\(")
# Without sanitizers, a leak or an uninitialized value goes unnoticed. The others log or exit.
NOT_DROPPED = re.compile(r"(?:^|_)(?:init|deinit|free|unref|release|destroy|trace|assert|abort|exit"
                         r"|va)(?:_|$)")
TABLE = re.compile(r"^( *)static const [\w *]*?(\w+)\[\w*\] =\s+\{", re.M)
DESIGNATOR = re.compile(r"\[(\w+)\] = (.*)")
TERMINATOR = re.compile(r"NULL|\{(?:0|NULL)?(?:, (?:0|NULL))*\}")


class Mutant(NamedTuple):
    id: str  # stays the same when other code changes
    path: str
    line: int
    function: str
    operator: str
    change: str

    def __str__(self) -> str:
        return f"{self.path}:{self.line}: {self.function}: {self.change}"


class Source:
    def __init__(self, path: str, text: str) -> None:
        self.path, self.text = path, text
        self.code = NOT_CODE.sub(
            lambda found: re.sub(".", "_" if found[0][0] in "\"'" else " ", found[0]), text)
        self.newlines = [found.start() for found in re.finditer("\n", text)]
        self.mutants: list[Mutant] = []
        self.insertions: list[tuple[int, str]] = []
        self.macros: list[str] = []
        self.bodies: list[tuple[int, int, str]] = []
        self.repeats: collections.Counter[str] = collections.Counter()
        for function in FUNCTION.finditer(self.code):
            self.function = function[1]
            self.allocation_checks = {f"{name} {test} NULL" for test in ("==", "!=")
                                      for name in ALLOCATION.findall(function[2])}
            self.scan(*function.span(2))
            self.scan_calls(*function.span(2))
            self.bodies.append((*function.span(2), function[1]))
        for table in TABLE.finditer(self.code):
            self.scan_table(table)

    def instrumented(self) -> str:
        table = ", ".join(f"{{0x{mutant.id}}}" for mutant in self.mutants)
        # The flag 3 marks a system header, for which the compiler gives no warnings.
        parts = [f'# 1 "{self.path}" 3\n', INCLUDE,
                 f"static struct mutant mutants[] = {{{table}}};\n", *self.macros, "#line 1\n"]
        done = 0
        # The suffix of a table's name comes before any bracket that closes at the same place.
        for offset, text in sorted(self.insertions,
                                   key=lambda one: (one[0], one[1][0] != "_", one[1])):
            parts += [self.text[done:offset], text]
            done = offset
        return "".join(parts) + self.text[done:] if self.mutants else self.text

    def outermost(self, start: int, end: int) -> Iterator[int]:
        """The offsets outside of brackets, up to and including an unmatched closing one."""
        depth = 0
        for offset in range(start, end):
            if depth == 0:
                yield offset
            depth += (self.code[offset] in "([{") - (self.code[offset] in ")]}")
            if depth < 0:
                return

    def find(self, start: int, characters: str) -> int:
        return next(offset for offset in self.outermost(start, len(self.code))
                    if self.code[offset] in characters)

    def add(self, start: int, end: int, operator: str, result: str) -> str:
        change = f"{' '.join(self.text[start:end].split())} => {result}"
        name = f"{self.path} {self.function} {change}"
        self.repeats[name] += 1
        digest = hashlib.sha256(f"{name} {self.repeats[name]}".encode()).hexdigest()
        self.mutants.append(Mutant(digest[:12], self.path, bisect.bisect(self.newlines, start) + 1,
                                   self.function, operator, change))
        return f"&mutants[{len(self.mutants) - 1}]"

    def scan(self, start: int, end: int) -> None:
        while found := STATEMENT.search(self.code, start, end):
            first = found.end()
            if found[1] is None:
                start = self.find(first, ";,)}")
                self.scan_value(first, start)
                continue
            start = self.find(first, ")")
            body_end = self.find(self.code.index("{", start) + 1, "}")
            body = self.code[start:body_end]
            if found[1] == "if":
                if "ERR_NO_MEMORY" not in body.split(";")[0] or "?" in body:
                    self.scan_if(first, start, bool(REFUSAL.search(body)))
            elif re.search(r"\breturn\b(?! err;| ERR_NO_MEMORY)", body):
                mutant = self.add(found.start(), start + 1, "loop", "first item only")
                self.insertions.append((body_end, f"if (mutant_applies({mutant})) break; "))

    def scan_if(self, start: int, end: int, refuses: bool) -> None:
        before = len(self.mutants)
        self.scan_condition(start, end, not refuses)
        outline = "".join(self.code[offset] for offset in self.outermost(start, end))
        # Dropping a clause of `a && b` refuses more, so the check itself needs a mutant.
        if refuses and "&&" in outline and len(self.mutants) > before:
            mutant = self.add(start, end, "check", "false")
            self.insertions += [(start - 1, "("), (end + 1, f" && !mutant_applies({mutant}))")]

    def scan_value(self, start: int, end: int) -> None:
        question = self.find(start, "?;,)}")
        choices = self.code[question:end]
        if "ERR_NO_MEMORY" in choices:
            return
        if self.code[:start].endswith(("err = ", "TRY(")) and CHECK_CALL.match(self.code, start):
            mutant = self.add(start, end, "check", "ERR_OK")
            self.insertions += [(start, f"mutant_result({mutant}, "), (end, ")")]
        else:
            self.scan_condition(start, question,
                                choices.startswith("? ERR_OK") if "ERR_OK" in choices else None)

    def scan_condition(self, start: int, end: int, neutral: Optional[bool]) -> None:
        """`neutral` is the value that takes this condition's effect away, if it is one."""
        code = self.code[start:end]
        words = " ".join(code.split())
        start, end = end - len(code.lstrip()), start + len(code.rstrip())
        offsets = list(self.outermost(start, end))
        is_choice = any(self.code[offset] == "?" for offset in offsets)
        for operator in () if is_choice else ("||", "&&"):
            if cuts := [offset for offset in offsets if self.code.startswith(operator, offset)]:
                for first, last in zip([start - 2] + cuts, cuts + [end]):
                    self.scan_condition(first + 2, last, operator == "&&")
                return
        outline = "".join(self.code[offset] for offset in offsets)
        if outline in ("(", "!(") and re.search(r"&&|\|\|", code):
            self.scan_condition(start + len(outline), end - 1,
                                None if neutral is None else neutral == (outline == "("))
        elif not (neutral is None or NO_GUARD.fullmatch(words) or words in self.allocation_checks):
            value = str(neutral).lower()
            pair = self.add(start, end, "drop", value)
            self.add(start, end, "negate", "negated")
            self.insertions += [(start, f"mutant_clause({pair}, {value}, ("), (end, "))")]

    def scan_calls(self, start: int, end: int) -> None:
        """Calls that are a statement, or whose result is only assigned to `err` or given to TRY."""
        for call in CALL.finditer(self.code, start, end):
            first, last = call.start("name"), self.find(call.end(), ")") + 1
            before = self.code[start:call.start()]
            is_in_for = before.count("(") > before.count(")")
            is_whole = self.code.startswith(");" if call["macro"] else ";", last)
            if not is_whole or is_in_for or NOT_DROPPED.search(call["name"]):
                continue
            if call["err"] is None:
                mutant = self.add(first, last, "call", "dropped")
                self.insertions.append((first - len(call["void"] or ""),
                                        f"if (!mutant_applies({mutant})) "))
            elif not CHECK_CALL.match(self.code, first):
                mutant = self.add(first, last, "call", "dropped")
                self.insertions.append((first, f"mutant_applies({mutant}) ? 0 : "))

    def entries(self, start: int, end: int) -> list[tuple[int, int, str, str]]:
        """The span, index and value of each entry. Empty if the indexes cannot be told."""
        cuts = [offset for offset in self.outermost(start, end) if self.code[offset] == ","]
        entries: list[tuple[int, int, str, str]] = []
        for first, last in zip([start - 1] + cuts, cuts + [end]):
            code = self.code[first + 1:last]
            first, last = last - len(code.lstrip()), first + 1 + len(code.rstrip())
            if words := " ".join(self.text[first:last].split()):
                found = DESIGNATOR.fullmatch(words)
                entries.append((first, last, found[1], found[2]) if found
                               else (first, last, str(len(entries)), words))
        own_macros = tuple(re.findall(r"^#define (\w+\()", self.text, re.M))
        if ("\n#" in self.text[start:end]
                or len({self.code[first] == "[" for first, *_ in entries}) > 1
                or any(value.startswith(("[", *own_macros)) for *_, value in entries)):
            return []
        return [entry for entry in entries if not TERMINATOR.fullmatch(entry[3])]

    def uses(self, name: str, start: int, end: int) -> list[int]:
        """Where the name ends in functions, except in initializers that must be constant."""
        pattern = re.compile(rf"(?<![\w.>])(?<!struct )(?<!enum ){name}\b(?!\.)")
        return [use.end() for first, last, _ in self.bodies
                for use in pattern.finditer(self.code, max(first, start), min(last, end))
                if not re.search(r"\bstatic\b[^;]*$", self.code[first:use.start()])]

    def scan_table(self, table: re.Match[str]) -> None:
        """Each entry takes the next value that differs, or false if all are true."""
        name, end = table[2], self.find(table.end(), "}")
        entries = self.entries(table.end(), end)
        uses = self.uses(name, end, self.find(end + 1, "}") if table[1] else len(self.code))
        self.function = next((function for first, last, function in self.bodies
                              if first < end < last), name)
        base, pairs = len(self.mutants), []
        for place, (first, last, index, value) in enumerate(entries if uses else []):
            others = [(other, text) for _, _, other, text in entries[place:] + entries[:place]
                      if text != value]
            if others or value == "true":
                other, text = others[0] if others else ("-1", "false")
                self.add(first, last, "table", text)
                pairs.append(f"{{{index}, {other}}}")
        if pairs:
            self.macros.append(f"#define {name}_mutant{base} MUTANT_TABLE({name}, "
                               f"&mutants[{base}], {len(pairs)}, {', '.join(pairs)})\n")
            self.insertions += [(use, f"_mutant{base}") for use in uses]
