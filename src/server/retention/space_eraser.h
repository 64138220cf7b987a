/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Overwrites what expired entries have left in the journal and in the archive's unused space. It
 * runs only on a quiet server: a busy one reuses that space, and could not spare the I/O.
 *
 *   idle ──▶ scrub the journal ──▶ erase the archive ──▶ idle
 *
 * Owner    the caller's storage, which outlives the store.
 * Thread   loop thread; the work runs on the archive worker.
 * Limit    it then pauses a hundred times as long as it took, and at most for a week.
 */
#ifndef SERVER_RETENTION_SPACE_ERASER_H
#define SERVER_RETENTION_SPACE_ERASER_H

#include "log/store.h"

struct space_eraser {
    /* Set by the caller. */
    struct env *env;
    struct store *store;

    struct env_timer *timer; /* NULL unless it is open. */
    enum { SPACE_ERASER_IDLE, SPACE_ERASER_JOURNAL, SPACE_ERASER_ARCHIVE } phase;
    struct store_job job;
    struct archive_erasure erasure;
    uint64_t first, snapshot;        /* The log's start at the last erasure; 0 before the first. */
    uint64_t window_ms, window_size; /* The start of a measurement of the journal's writes. */
    bool is_quiet;                   /* The result of the last one. */
    uint64_t begun_ms, next_ms;      /* Of the current erasure, and the earliest next one. */
};

/* ERR_NO_MEMORY. */
MUST_USE enum err space_eraser_open(struct space_eraser *eraser);

/* Call periodically with the oldest entry and snapshot of a trimmed log. */
void space_eraser_note_start(struct space_eraser *eraser, uint64_t first, uint64_t snapshot);

/* Start no more work. Accepts a zeroed struct. */
void space_eraser_close(struct space_eraser *eraser);

#endif
