/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Faults of archives in memory, beside those of their disk.
 *
 * Thread   one: simulated workers have no threads.
 * Limit    ARCHIVE_FAULTS_MAX worlds at a time.
 */
#ifndef SIM_ARCHIVE_FAULTS_H
#define SIM_ARCHIVE_FAULTS_H

#include "base/env.h"

/* For all archives of one world or host. */
struct archive_faults {
    enum err write_error;   /* What every change fails with; ERR_OK for none. */
    uint64_t corrupt_index; /* Reading this entry gives ERR_CORRUPT; 0 for none. */
};

#define ARCHIVE_FAULTS_MAX 16

/* Where archives opened with `env` look for their faults from now on; NULL ends that. */
void archive_faults_set(struct env *env, struct archive_faults *faults);

/* Those set for `env`, or none. */
const struct archive_faults *archive_faults_of(const struct env *env);

/* The entries from `first` to `last` have been replaced or dropped. */
void archive_faults_repair(const struct env *env, uint64_t first, uint64_t last);

#endif
