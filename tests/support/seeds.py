# SPDX-License-Identifier: Apache-2.0
"""The seed of a randomized test, as in dice.h."""

import os
import random


def choose(default=None):
    """Print and return RECKON_SEED. If it is not set, that is `default`, or else a new seed."""
    if given := os.environ.get("RECKON_SEED"):
        seed = int(given)
    else:
        seed = random.randrange(1 << 32) if default is None else default
    print("RECKON_SEED=%d replays this run" % seed, flush=True)
    return seed
