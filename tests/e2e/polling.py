# SPDX-License-Identifier: Apache-2.0
"""Polling for a condition without keeping a core busy."""

import time

PAUSE_MIN_S = 0.005
PAUSE_MAX_S = 1.0


def attempts(timeout_s: float):
    """Yield once per attempt; the last one starts after `timeout_s` seconds.

    The pause between attempts is an eighth of the time spent so far. A short wait therefore ends
    promptly, and a long one leaves the CPU to other tests.
    """
    start = time.monotonic()
    while (elapsed := time.monotonic() - start) < timeout_s:
        yield
        time.sleep(min(max(elapsed / 8, PAUSE_MIN_S), PAUSE_MAX_S))
    yield


def until(condition, what: str, timeout_s: float):
    """Call `condition` until it returns something true, and return that."""
    for _ in attempts(timeout_s):
        if found := condition():
            return found
    raise SystemExit("timed out waiting until " + what)
