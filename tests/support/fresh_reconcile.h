/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares a controller that has a cache with one that starts from nothing.
 *
 * Owner    the test; any failure in here fails the running test.
 */
#ifndef SUPPORT_FRESH_RECONCILE_H
#define SUPPORT_FRESH_RECONCILE_H

#include "support/crew_rig.h"

/* Settle the rig, which repeats each decision without the cache. Then check that a reconcile of the
 * encoded `key` without the cache finds nothing left to write. */
void fresh_reconcile_check(struct crew_rig *rig, const struct reactor *reactor, struct bytes key);

/* For the react() of a copy of `reactor`: run its own with the cache and without, and check that
 * the decisions, events and timers are the same. Unlike fresh_reconcile_check(), this also works
 * for controllers with timers. */
enum err fresh_reconcile_compare(const struct reactor *reactor, const struct reactor_input *input,
    struct reaction *out_reaction);

#endif
