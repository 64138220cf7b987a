/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests that wait in a recorder's memory (audit.h) may have a value that is being erased. After
 * each erasure, all recorders therefore log them, and `reckon redact` searches these entries too.
 *
 * Owner    the core.
 * Thread   any.
 */
#ifndef API_AUDIT_AUDIT_DRAIN_H
#define API_AUDIT_AUDIT_DRAIN_H

#include <stdbool.h>

#include "base/beacon.h"

struct core;

struct audit_drain {
    struct beacon recorders; /* Their number. */
    struct beacon erasures;  /* Calls of core_erased(). */
    struct beacon drained;   /* The sum of the erasures that each recorder has dealt with. */
};

struct audit_drain *core_audit_drain(struct core *core);

/* Whether the log has all requests that were waiting at the last erasure. */
static inline bool audit_drain_is_done(const struct audit_drain *drain)
{
    return beacon_see(&drain->drained) >=
           beacon_see(&drain->erasures) * beacon_see(&drain->recorders);
}

#endif
