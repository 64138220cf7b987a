/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The censor takes out of chapters what was redacted. A purge takes those along that stand behind
 * its entry; but a version of an object may be older than every entry that is kept, and the oldest
 * chapter cannot be made again. What is to go stands in the log, as blots (state/origin.h): a
 * server that was away finds it there.
 *
 * Thread   any that may call the archive's R functions; takes long: never the loop thread.
 * Limit    one whole state while a chapter is made anew.
 */
#ifndef HISTORY_REDACT_SNAPSHOT_REDACTOR_H
#define HISTORY_REDACT_SNAPSHOT_REDACTOR_H

#include "history/replay/snapshot_writer.h"

/* Make anew the next chapter behind entry `*seen`, 0 at first, that has a version which is blotted
 * out: the object is what is left of a purged one there (redacted.h). `*seen` moves to it; where
 * there is none the draft's index is 0. Errors as snapshot_writer_draft(), and ERR_GONE. */
MUST_USE enum err snapshot_redactor_draft(
    struct snapshot_writer_draft *draft, const struct past_log *log, uint64_t *seen);

#endif
