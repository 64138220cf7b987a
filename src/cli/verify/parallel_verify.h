/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verifies the archived entries of a stopped server on all CPUs. Each thread takes a range of
 * entries and starts at the last entry of the range before, so the hash chain links the ranges.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_VERIFY_PARALLEL_VERIFY_H
#define CLI_VERIFY_PARALLEL_VERIFY_H

#include "cli/data_log.h"
#include "cli/log_verify.h"
#include "cli/progress.h"

#define PARALLEL_VERIFY_RANGE 32768u /* Entries per range. */

/* Advance `verify`, which has checked at least one entry, to at most entry `last`. It stops before
 * a range that fails for any reason. The caller continues entry by entry, and so finds the fault.
 */
void parallel_verify_advance(struct log_verify *verify, const struct data_log *log, uint64_t last,
    uint32_t range_size, struct progress *progress);

#endif
