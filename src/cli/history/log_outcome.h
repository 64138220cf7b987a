/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives from the log itself whether an entry was applied or rejected. A rejected entry stays in
 * the log as evidence, and its header does not mark it.
 *
 * Each operation names the revision that it expects, and the earlier entries show which revision
 * the object had, so this works for logs of every version. An entry is reported as rejected only if
 * the entries seen so far prove it: older and purged entries may have done anything.
 *
 * Owner    create/destroy.
 * Thread   one.
 * Limit    the LOG_OUTCOME_KEYS_MAX most recently changed objects are remembered.
 */
#ifndef CLI_HISTORY_LOG_OUTCOME_H
#define CLI_HISTORY_LOG_OUTCOME_H

#include "base/siphash.h"
#include "log/archive.h"

/* Entries to be shown before the first whose outcome matters: who proposes expects what was true
 * moments before. */
#define LOG_OUTCOME_AHEAD 2048u
#define LOG_OUTCOME_KEYS_MAX (1u << 20)

struct log_outcome;

/* `seed` is random: the names in a log are other people's. ERR_NO_MEMORY. */
MUST_USE enum err log_outcome_create(
    const uint8_t seed[SIPHASH_KEY_SIZE], struct log_outcome **out_outcome);
void log_outcome_destroy(struct log_outcome **outcome);

/* Show the next entry, each with its body. Returns what applying it gave: ERR_OK where it took
 * effect; ERR_DUPLICATE where an entry before has the same command, which took effect there. */
enum err log_outcome_step(struct log_outcome *outcome, const struct archive_entry *entry);

#endif
