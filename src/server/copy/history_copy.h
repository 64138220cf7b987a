/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A read-only copy of a cluster's history, opened for reading (docs/internals/formats/copy.md). It
 * has one part, with an archive of its own, for each run of entries between gaps and restores.
 *
 * Owner    open/close. The parts and their logs live as long as the copy.
 * Thread   open and close block. An open copy never changes, and may be read on any thread.
 */
#ifndef SERVER_COPY_HISTORY_COPY_H
#define SERVER_COPY_HISTORY_COPY_H

#include "server/copy/copy_redactions.h"

#define HISTORY_COPY_TEXT_SIZE 320

struct copy_part {
    const struct copy_record *record;
    char dir[PATH_MAX];
    struct past_log log;
    struct copy_tail tail;
    struct effects effects;
};

struct history_copy {
    struct env_file *lock;
    struct copy_manifest manifest;
    struct copy_part *parts; /* Oldest first; at least one. */
    size_t count;            /* 1 if the directory of a part was opened. */
};

/* Whether `dir` is a copy or a part of one, even an unfinished one. */
bool history_copy_exists(struct env *env, const char *dir);

/* Read the manifest, without verifying it, and set only the parts' records and directories.
 * ERR_BUSY: the copy is being extended; ERR_NOT_FOUND: there is none, or it is unfinished;
 * ERR_CORRUPT, ERR_VERSION. */
MUST_USE enum err history_copy_list(
    struct env *env, const char *dir, struct history_copy **out_copy, struct error *error);

/* Open the logs of a listed copy. */
MUST_USE enum err history_copy_open_logs(
    struct history_copy *copy, struct env *env, struct error *error);

/* Both steps. */
MUST_USE enum err history_copy_open(
    struct env *env, const char *dir, struct history_copy **out_copy, struct error *error);
void history_copy_close(struct history_copy **copy);

/* The position of the newest part that has `when` (NULL: now). If none has, that of the newest one
 * that had begun then, or else 0. */
size_t history_copy_find(const struct history_copy *copy, const struct when *when);

/* Whether `when` is not earlier than the start of a part. */
bool history_copy_has_begun(const struct copy_part *part, const struct when *when);

/* Whether `when` is later than the end of a part. */
bool history_copy_is_after(const struct copy_part *part, const struct when *when);

/* Say what follows the part at `position`: a gap, a restore, or the end of the copy. */
void history_copy_describe_end(
    const struct history_copy *copy, size_t position, char out_text[HISTORY_COPY_TEXT_SIZE]);

/* Write the file with the effects of a part's newest entries, which no log index covers. */
MUST_USE enum err history_copy_save_effects(
    const struct effects *effects, struct env *env, const char *part_dir, struct error *error);

/* Decode that file into empty effects. ERR_MALFORMED, ERR_NO_MEMORY. */
MUST_USE enum err history_copy_decode_effects(struct bytes content, struct effects *effects);

#endif
