# SPDX-License-Identifier: Apache-2.0
"""The wait function of all tests, and its time limit."""

import contextlib
import http.client
import os
import subprocess
import sys
import time

# This only ends a wait or a command that hangs. A bound that a test checks has its own name.
TIMEOUT_S = int(os.environ.get("RECKON_PATIENCE", 180))
PAUSE_MIN_S = 0.005
PAUSE_MAX_S = 1.0
UNAVAILABLE = (OSError, http.client.HTTPException, subprocess.CalledProcessError)
DATA = (str, bytes, int, float, list, tuple, set, dict)
SHOWN_VALUES = 8
SHOWN_CHARACTERS = 3000


class Timeout(SystemExit):
    """Fails the test."""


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


@contextlib.contextmanager
def record_values(condition, values):
    """Record the variables of `condition` and the results of its calls in the dict `values`.

    Most conditions are comparisons, whose result says nothing about what was compared. Lambdas,
    comprehensions and nested functions that the condition calls count as a part of it.
    """
    def add(name, value):
        values.pop(name, None)
        values[name] = value

    def on_event(frame, event, result):
        code = frame.f_code
        is_inner = "<" in code.co_qualname and frame.f_back in frames
        if event == "call" and (is_inner or code is getattr(condition, "__code__", None)):
            frames.add(frame)
        elif event == "return" and frame in frames:
            for name, value in frame.f_locals.items():
                if isinstance(value, DATA) and name.isidentifier() and name not in values:
                    add(name, value)
        elif event == "return" and frame.f_back in frames:
            add(code.co_qualname + "()", result)

    frames, outer = set(), sys.getprofile()
    sys.setprofile(on_event)
    try:
        yield
    finally:
        sys.setprofile(outer)


def describe(name, value):
    text = value if isinstance(value, str) and "\n" in value else repr(value)
    if len(text) > SHOWN_CHARACTERS:  # An object's name is at its start, its status at its end.
        text = text[:SHOWN_CHARACTERS // 2] + " [...] " + text[-SHOWN_CHARACTERS // 2:]
    return "\n  %s: %s" % (name, text)


def wait_for(what, condition, retry_on=UNAVAILABLE, timeout_s=TIMEOUT_S, pause=time.sleep):
    """Call `condition` until it returns something true, and return that.

    An exception in `retry_on` counts as false. The Timeout shows what the last attempt saw.
    """
    deadline = time.monotonic() + timeout_s
    for _ in attempts(timeout_s, pause):
        values, is_late = {}, time.monotonic() >= deadline
        try:
            with record_values(condition, values) if is_late else contextlib.nullcontext():
                result = condition()
        except retry_on as error:
            result = "%s: %s %s" % (type(error).__name__, error, getattr(error, "stderr", "") or "")
        else:
            if result:
                return result
    seen = [*list(values.items())[-SHOWN_VALUES:], ("result", result)]
    raise Timeout("timed out after %g s waiting until %s. The last attempt saw:%s" % (
        timeout_s, what, "".join(describe(*one) for one in seen)))
