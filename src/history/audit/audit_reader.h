/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the log as audit events (audit_event.h), batch by batch.
 *
 * An entry does not store whether it took effect, and may hold only a delta. The reader therefore
 * replays the log, and keeps the replayed state between batches.
 *
 * Owner    the caller's storage: set the public fields and zero the rest; deinit.
 * Thread   one at a time, any that may read the log; never the loop thread of a server.
 * Limit    one copy of the state in memory. A batch ends with the entry at which it reaches
 *          AUDIT_READER_BATCH_SIZE bytes or AUDIT_READER_BATCH_ENTRIES entries.
 */
#ifndef HISTORY_AUDIT_AUDIT_READER_H
#define HISTORY_AUDIT_AUDIT_READER_H

#include "history/audit/audit_event.h"
#include "history/replay/replay.h"

#define AUDIT_READER_BATCH_SIZE (1u << 20)
#define AUDIT_READER_BATCH_ENTRIES 4096u

struct audit_reader {
    const struct audit_policy *policy;
    /* Index of the first entry that may be uncommitted; 0 if all are committed. */
    uint64_t uncommitted;
    uint64_t undone; /* The first entry that a restore undid; 0: none. */
    uint64_t last;   /* Last entry that yields events; 0: no limit. Later purges still apply. */
    struct secret_keys keys; /* For the arguments of sessions; may be zeroed. */
    struct replay *replay;   /* Private. */
};

struct audit_batch {
    uint64_t last;       /* The last entry that was read. */
    uint64_t time_ms;    /* Time of the first command read; 0 if there was none. */
    struct buffer lines; /* Owned by the caller; limited to AUDIT_EVENT_OUTPUT_MAX. */
};

/* Free the replayed state. The reader can be used again. */
void audit_reader_deinit(struct audit_reader *reader);

/*
 * Replace `batch` with the events of the next entries after entry `after`. At the end of the log,
 * batch->last is `after`. ERR_GONE: the log cannot be replayed from there (replay_find_base()).
 * Other errors as past_log_read() and replay_apply().
 */
MUST_USE enum err audit_reader_read(struct audit_reader *reader, const struct past_log *log,
    uint64_t after, struct audit_batch *batch);

#endif
