#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Field descriptions state the defaults and constraints of the schema tables."""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from tests import ROOT
from tools.schema_constraints import FORMATS, Constraints, describe

TABLE = """order sample
group sample v1 sample.v1
struct Sample
| A sample.
  %s
  | A "quoted" text.
"""


def generate(field):
    """Run the generator on a table with one field. Return its error output and the C source."""
    with tempfile.TemporaryDirectory() as directory:
        table, output = pathlib.Path(directory, "sample.def"), pathlib.Path(directory, "out.c")
        table.write_text(TABLE % field)
        run = subprocess.run([sys.executable, ROOT / "tools/schema_tables.py", output, table],
                             capture_output=True, text=True, check=False)
        return run.stderr, output.read_text() if run.returncode == 0 else None


class Sentences(unittest.TestCase):
    def test_each_word_has_its_sentence(self):
        for words, expected in [
            ({}, ""),
            ({"default": 0}, " Defaults to 0."),
            ({"default": False}, " Defaults to false."),
            ({"default": "25%"}, " Defaults to `25%`."),
            ({"default": ""}, ""),
            ({"default": {}}, ""),
            ({"minimum": 0}, " Must be at least 0."),
            ({"maximum": 0}, " Must be at most 0."),
            ({"minimum": 0, "maximum": 100}, " Must be between 0 and 100."),
            ({"minimum": 1, "is_collection": True}, " Each value must be at least 1."),
            ({"values": ["Always", "Never"]}, " Allowed values: `Always`, `Never`."),
            ({"format": "ip"}, " Must be an IPv4 or IPv6 address."),
            ({"format": "dns_label"}, " Must be a lowercase DNS label with at most 63 characters."),
        ]:
            with self.subTest(words):
                self.assertEqual(describe("Text.", Constraints(**words)), "Text." + expected)

    def test_every_format_is_described(self):
        rules = (ROOT / "src/schema/rule.def").read_text()
        self.assertEqual(set(FORMATS), set(re.findall(r"^FORMAT\((\w+)\)", rules, re.MULTILINE)))

    def test_lengths_are_those_that_validation_checks(self):
        source = (ROOT / "src/schema/syntax.c").read_text()
        for constant, formats in [("LABEL_MAX", ["dns_label", "label_value", "qualified_name"]),
                                  ("SUBDOMAIN_MAX", ["dns_subdomain", "host_name", "config_key"]),
                                  ("PORT_NAME_MAX", ["port_name"])]:
            limit = int(re.search(r"\b%s = (\d+)" % constant, source).group(1))
            self.assertEqual({FORMATS[name][1] for name in formats}, {limit})


class Generator(unittest.TestCase):
    def test_the_words_of_a_table_reach_the_c_string(self):
        for field, expected in [
            ("count int32 default=10 range=0..100", "Defaults to 10. Must be between 0 and 100."),
            ("counts []int32 min=0", "Each value must be at least 0."),
            ("type string enum=,File", r'Allowed values: `\"\"`, `File`.'),
        ]:
            with self.subTest(field):
                self.assertIn(r'.doc = "A \"quoted\" text. %s",' % expected, generate(field)[1])

    def test_an_unknown_format_stops_the_build_with_its_line(self):
        errors, source = generate("name string format=other")
        self.assertIsNone(source)
        self.assertIn("sample.def:5: format other is not described", errors)

    def test_a_bad_inline_check_stops_the_build_with_its_line(self):
        for check, expected in [("other:1", "unknown form other"),
                                ("max_items:1:2", "wrong number of arguments"),
                                ("unique:name", "there is no field name"),
                                ("immutable:names", "immutable is allowed only")]:
            with self.subTest(check):
                self.assertIn("sample.def:5: " + expected,
                              generate("names []string check=" + check)[0])


if __name__ == "__main__":
    unittest.main()
