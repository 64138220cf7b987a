/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access to the log of a running cluster for subcommands: reads entries and purges entry bodies.
 */
#ifndef CLI_HISTORY_LOG_CONSOLE_ENTRIES_H
#define CLI_HISTORY_LOG_CONSOLE_ENTRIES_H

#include "cli/console.h"
#include "log/archive.h"
#include "log/purge.h"

typedef enum err (*console_entries_fn)(
    void *data, const struct archive_entry *entry, struct error *error);

/*
 * The read barrier: wait until the server has every entry that was committed before the call. If it
 * cannot confirm that, warn on standard error, and say where its log ends.
 */
MUST_USE enum err console_entries_await(struct console *console, struct error *error);

/*
 * Call `on_entry` for `count` (0: all) committed entries with their bodies, starting at `from`.
 * With `is_following`, also for future entries. An error from the callback ends the call.
 */
MUST_USE enum err console_entries_read(struct console *console, uint64_t from, uint64_t count,
    bool is_following, console_entries_fn on_entry, void *data, struct error *error);

/* Get the cluster's storage format version, which determines what a purge entry may contain. */
MUST_USE enum err console_entries_level(
    struct console *console, unsigned *out_level, struct error *error);

/*
 * Make every server permanently erase the bodies of these entries. Any outcome other than ERR_OK is
 * an error. With replacements, `planned` is the last entry that they take into account, and else 0.
 * ERR_CONFLICT: nothing was logged, because a later entry may be another purge or redaction.
 */
MUST_USE enum err console_entries_purge(struct console *console, const struct purge *purge,
    uint64_t planned, struct console_outcome *out_outcome, struct error *error);

#endif
