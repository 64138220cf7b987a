/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What became of an entry, worked out from the log itself: it stays as evidence where it was
 * refused, and its header does not say so.
 *
 * Each operation names the revision that it expects, and the entries before it tell which one the
 * object had. So this holds for logs of every version. An entry is called refused only where that
 * is certain from the entries that were shown: those before them, and purged ones, may have done
 * anything.
 *
 * Owner    create/destroy.
 * Thread   one.
 * Limit    LOG_OUTCOME_KEYS_MAX objects are remembered; those that changed last are.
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
