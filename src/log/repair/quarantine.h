/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets the files of a damaged store aside, in the subdirectories `damaged-1`, `damaged-2`, ... of
 * the data directory. They stay there until the repair is complete.
 *
 * Thread   one at a time; blocking.
 * Promise  an interrupted call can be repeated.
 */
#ifndef LOG_REPAIR_QUARANTINE_H
#define LOG_REPAIR_QUARANTINE_H

#include "log/repair/watermark.h"

#define QUARANTINE_PREFIX "damaged-"

/* A disk that is damaged this often before a repair completes needs an operator. */
#define QUARANTINES_MAX 3

/* Move the journal, or for REBUILD_STORE also the archive and its segments, to directory
 * `number`. */
MUST_USE enum err quarantine_move(
    struct env *env, const char *dir, enum rebuild_scope scope, uint32_t number);

/* Delete the same files instead: the remains of an interrupted rebuild. */
MUST_USE enum err quarantine_discard(struct env *env, const char *dir, enum rebuild_scope scope);

/* Delete the directories with their files. */
MUST_USE enum err quarantine_remove(struct env *env, const char *dir);

/* Whether `dir` has journal files or segments, but no archive. */
bool quarantine_lacks_archive(struct env *env, const char *dir);

/* Whether `dir` has any journal files or segments, or cannot be listed. */
bool quarantine_may_have_log(struct env *env, const char *dir);

#endif
