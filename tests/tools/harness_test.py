#!/usr/bin/env tools/python
# SPDX-License-Identifier: Apache-2.0
"""Tests the modules of tests/support that need no server."""

import unittest

from tests.support import polling


def read_pod():
    return {"phase": "Pending"}


def refuse():
    raise ConnectionRefusedError("nobody listens")


class WaitFor(unittest.TestCase):
    def timeout_of(self, condition):
        with self.assertRaises(polling.Timeout) as caught:
            polling.wait_for("the pod runs", condition, timeout_s=0.01)
        return str(caught.exception)

    def test_the_first_true_result_is_returned(self):
        self.assertEqual(polling.wait_for("a number", iter([None, 0, 7, 8]).__next__), 7)

    def test_a_timeout_shows_what_was_compared(self):
        phase = "Running"
        for condition in (lambda: read_pod()["phase"] == phase,
                          lambda: all(read_pod()["phase"] == phase for _ in range(2))):
            text = self.timeout_of(condition)
            for part in ("until the pod runs", "read_pod(): {'phase': 'Pending'}",
                         "phase: 'Running'", "result: False"):
                self.assertIn(part, text)

    def test_a_timeout_shows_the_last_error(self):
        self.assertIn("ConnectionRefusedError: nobody listens", self.timeout_of(refuse))

    def test_other_errors_fail_at_once(self):
        with self.assertRaises(ConnectionRefusedError):
            polling.wait_for("a response", refuse, retry_on=())
        with self.assertRaises(KeyError):
            polling.wait_for("a field", lambda: read_pod()["status"])


if __name__ == "__main__":
    unittest.main()
