/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks a batch of exported audit records against the changes that a mirror has recorded.
 *
 * Thread   as past.h.
 */
#ifndef HISTORY_MIRROR_AUDIT_MATCHES_H
#define HISTORY_MIRROR_AUDIT_MATCHES_H

#include "base/doc.h"
#include "history/replay/past.h"

/*
 * Count the `records` that should explain a change (mirror_audit_is_expected()) and match none.
 * Records after `until_ms` are not counted, because their changes may not be recorded yet, nor are
 * those without an object's name. Errors as past_changes().
 */
MUST_USE enum err audit_matches_count_missing(
    const struct past_log *log, const struct doc *records, uint64_t until_ms, uint64_t *out_count);

#endif
