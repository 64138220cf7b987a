/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file `watermark`: a second copy of the server's identity, term and vote, and of where its
 * journal ends (docs/internals/formats/watermark.md). It shows that a journal has lost flushed
 * records, and lets a server with a damaged store rejoin safely.
 *
 * Thread   one at a time; the file functions block.
 * Promise  the file never claims a record that was not flushed. It may lag behind the journal
 *          after a power cut, except for term and vote.
 */
#ifndef LOG_REPAIR_WATERMARK_H
#define LOG_REPAIR_WATERMARK_H

#include "log/archive.h"
#include "log/repair/log_loss.h"

#define WATERMARK_SIZE 512 /* One sector, so that a write does not tear. */
#define WATERMARK_CAUSE_MAX 320

/* The files that a repair replaces. */
enum rebuild_scope { REBUILD_NOTHING, REBUILD_JOURNAL, REBUILD_STORE };

/* The part of the watermark that the replica maintains. */
struct repair_state {
    struct log_loss loss;
    uint64_t first;                  /* The oldest retained entry before any repair; 0: unknown. */
    uint32_t quarantines;            /* Directories of files that were set aside. */
    bool has_peers;                  /* Another server votes. */
    bool lacks_history;              /* Another server may have older entries. */
    char cause[WATERMARK_CAUSE_MAX]; /* The damage that is being repaired, or "". */
};

struct watermark {
    struct archive_identity identity; /* The server ID is 0 until the server has one. */
    uint64_t sequence;                /* Of the last flushed journal record. */
    uint64_t term;
    uint64_t voted_for;
    struct log_position last;
    bool is_closed;             /* The server stopped cleanly, so `last` is exact. */
    enum rebuild_scope rebuild; /* Due, or interrupted. */
    bool is_set_aside;          /* The rebuild has moved the damaged files. */
    struct repair_state repair;
};

void watermark_encode(const struct watermark *watermark, uint8_t out[WATERMARK_SIZE]);

/* ERR_CORRUPT. */
MUST_USE enum err watermark_decode(struct bytes bytes, struct watermark *out_watermark);

/* Read the file in `dir`. ERR_NOT_FOUND, ERR_CORRUPT, ERR_IO. */
MUST_USE enum err watermark_read(struct env *env, const char *dir, struct watermark *out_watermark);

/* Open the file for writing, and create it if it is missing. */
MUST_USE enum err watermark_open(
    struct env *env, const char *dir, struct env_file **out_file, struct error *error);

/* Overwrite the file, and flush it if `is_durable`. */
MUST_USE enum err watermark_write(
    struct env_file *file, const struct watermark *watermark, bool is_durable);

#endif
