/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a server knows about entries that it may have acknowledged and then lost to disk damage.
 *
 * Thread   any: pure functions.
 */
#ifndef LOG_REPAIR_LOG_LOSS_H
#define LOG_REPAIR_LOG_LOSS_H

#include <stdbool.h>
#include <stdint.h>

#define LOG_POSITION_UNKNOWN UINT64_MAX

/* The end of a log. Raft orders logs by term, then by index. */
struct log_position {
    uint64_t term;
    uint64_t index;
};

/* Bounds on where the log ended before the damage. All zero if nothing was lost. */
struct log_loss {
    struct log_position least; /* Entries up to here may be intact in files that were set aside. */
    struct log_position most;  /* No later entry was acknowledged. */
};

static inline bool log_position_is_before(struct log_position one, struct log_position other)
{
    return one.term != other.term ? one.term < other.term : one.index < other.index;
}

static inline struct log_position log_position_max(
    struct log_position one, struct log_position other)
{
    return log_position_is_before(one, other) ? other : one;
}

static inline bool log_loss_exists(const struct log_loss *loss)
{
    return loss->most.term != 0;
}

#endif
