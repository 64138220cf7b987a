# SPDX-License-Identifier: Apache-2.0
"""Polling for a condition without keeping a core busy."""

import time

PAUSE_MIN_S = 0.005
PAUSE_MAX_S = 1.0


def attempts(timeout_s: float, pause=time.sleep, pause_min_s: float = PAUSE_MIN_S):
    """Yield once per attempt; the last one starts after `timeout_s` seconds.

    The pause between attempts is a quarter of the time spent so far, and at least as long as the
    last attempt. A short wait therefore ends promptly, and a long one leaves the CPU to others.
    """
    start = time.monotonic()
    while (elapsed := time.monotonic() - start) < timeout_s:
        yield
        attempt_s = time.monotonic() - start - elapsed
        pause(min(max(elapsed / 4, attempt_s, pause_min_s), PAUSE_MAX_S))
    yield


def until(condition, what: str, timeout_s: float, pause=time.sleep):
    """Call `condition` until it returns something true, and return that."""
    for _ in attempts(timeout_s, pause):
        if found := condition():
            return found
    raise SystemExit("timed out waiting until " + what)
