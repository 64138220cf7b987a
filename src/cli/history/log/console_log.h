/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Presents the log of a running cluster as a past_log (history/replay/past_log.h). Entries, and the
 * snapshots from which a replay can start, are requested from the connected server.
 *
 * Owner    open/close; the console outlives it.
 * Thread   one; blocking.
 * Errors   ERR_SHUTDOWN after SIGINT or SIGTERM; ERR_UNAVAILABLE if the server lacks an entry.
 */
#ifndef CLI_HISTORY_LOG_CONSOLE_LOG_H
#define CLI_HISTORY_LOG_CONSOLE_LOG_H

#include "cli/console.h"
#include "history/replay/past_log.h"

struct console_log {
    struct past_log log; /* Ends at the server's applied index at the time of opening. */
    uint64_t first;      /* The oldest retained index at the time of opening. */
};

/* `error` also receives the errors of later calls. */
MUST_USE enum err console_log_open(
    struct console *console, struct console_log *out_log, struct error *error);

/* Read compressed entries as they are stored, which is many times faster. They then lack chain
 * values and body hashes. */
void console_log_skip_hashes(struct console_log *log);

/* Replay from the historical snapshots of another server, whose console outlives the log. */
void console_log_use_snapshots(struct console_log *log, struct console *other);

/* Accepts a zeroed struct. */
void console_log_close(struct console_log *log);

#endif
