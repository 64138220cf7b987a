# SPDX-License-Identifier: Apache-2.0
"""The tests that are written in Python. See docs/internals/testing.md."""

import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[1]
