/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The audit log recorder: writes Secret reads and denied requests to the log.
 *
 * No request waits for it. The first occurrence of an event is proposed immediately. Repeats are
 * counted in a memo, and the count is written after AUDIT_PAUSE_MS, or earlier if the
 * memory is needed. A memo without repeats is dropped at that time.
 *
 * A client that has more than its share of memos gets less detailed ones, so it cannot flood the
 * log. Secret reads and other events have separate shares and separate memory.
 *
 * Owner    one per API I/O thread, create/destroy.
 * Thread   the API I/O thread.
 * Limit    for Secret reads and for other events: AUDIT_MEMORY_MAX bytes of memos that count
 *          repeats, and as many of memos that wait for the log.
 * Promise  events of different credentials are never merged, nor are Secret reads from different
 *          addresses. An event that cannot be kept is counted in a record that says so. Pending
 *          writes are counted in `waiting`, so that the thread can wait for them.
 */
#ifndef API_AUDIT_AUDIT_H
#define API_AUDIT_AUDIT_H

#include "api/audit/audit_observation.h"

#define AUDIT_PAUSE_MS COVERAGE_REPEATS_MS
#define AUDIT_MEMORY_MAX ((size_t)8 << 20)
#define AUDIT_SHARE 64U       /* A client's memos at each level of detail. */
#define AUDIT_ADDRESSES 1024U /* Beyond so many memos, a user's denials have no address. */

struct audit;

/* `waiting` counts the writes that are pending on the core thread. Fails with ERR_NO_MEMORY. */
MUST_USE enum err audit_create(
    struct env *env, struct core *core, unsigned *waiting, struct audit **out_audit);

/* Free the recorder, if any, and set `*audit` to NULL. No write may be in flight. */
void audit_destroy(struct audit **audit);

/* Whether so many Secret reads wait for the log that no further one may be served. */
bool audit_is_full(const struct audit *audit);

void audit_record(struct audit *audit, const struct audit_observation *event);

/* Write the counts that are due; call this periodically. */
void audit_tick(struct audit *audit);

/* Write all counts, because the server stops. From now on, a failed write is not retried. */
void audit_flush(struct audit *audit);

#endif
