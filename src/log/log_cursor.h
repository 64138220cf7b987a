/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reading the log with its proofs: committed entries, each with chain value and revision, whether
 * they are in the archive already or still in memory.
 *
 * Owner    the caller embeds the cursor; it must stay until a read under way has been answered.
 * Thread   loop thread; archived entries are packed on the store's reader worker.
 * Limit    LOG_CURSOR_COUNT_MAX entries and about LOG_CURSOR_SIZE_MAX bytes per read.
 * Promise  entries come in order without a gap.
 */
#ifndef LOG_LOG_CURSOR_H
#define LOG_LOG_CURSOR_H

#include "base/pack.h"
#include "log/store.h"

#define LOG_CURSOR_COUNT_MAX 4096
#define LOG_CURSOR_SIZE_MAX (2u << 20)

struct log_cursor;

/* ERR_OK: `cursor->count` entries stand packed in `cursor->out`, none where there is none below
 * the limit. ERR_GONE: older than retention. ERR_CORRUPT: the record of `cursor->index`, the next
 * one to be read, fails its check. */
typedef void (*log_cursor_fn)(struct log_cursor *cursor, enum err result);

struct log_cursor {
    struct store *store;
    uint64_t index;           /* Next one to be read; moves on with each read. */
    bool has_bodies;          /* Otherwise bodies are left out, as if they were purged. */
    struct buffer out;        /* What the last read gave. */
    uint32_t count;           /* Entries in it. */
    bool is_anchored;         /* Private: chain and revision are those before index. */
    struct chain chain;       /* Private. */
    uint64_t revision;        /* Private: first one of the entry at index. */
    uint64_t limit;           /* Private. */
    uint32_t count_max;       /* Private. */
    log_cursor_fn done;       /* Private. */
    struct store_job job;     /* Private. */
    struct archive_mark mark; /* Private. */
};

void log_cursor_init(struct log_cursor *cursor, struct store *store, uint64_t index);

/* No read may be under way. Accepts a zeroed cursor. */
void log_cursor_deinit(struct log_cursor *cursor);

/* Read up to `count_max` entries from `cursor->index` to `limit`, which are committed. The answer
 * comes in a later turn. */
void log_cursor_read(
    struct log_cursor *cursor, uint64_t limit, uint32_t count_max, log_cursor_fn on_read);

/* One entry as it travels in replies: a MessagePack array (docs/internals/formats/client.md).
 * ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err log_cursor_encode(
    const struct archive_entry *entry, bool has_body, struct buffer *out);

/* Errors stick to the reader. What `out_entry` points to lives as long as the reader's bytes. */
void log_cursor_decode(struct pack_reader *reader, struct archive_entry *out_entry);

/* Call `on_entry` for each of `entries`, which stand behind each other. ERR_MALFORMED; what it
 * fails with ends the call. */
MUST_USE enum err log_cursor_decode_all(
    struct bytes entries, archive_entry_fn on_entry, void *data);

#endif
