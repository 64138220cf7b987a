/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A run: consecutive packed entries in one slab of memory.
 *
 * The packed form is the same on the wire, in the journal and in memory, so the frame that a
 * follower received is what its journal writes and what its memory keeps: no entry is copied in
 * between. Layout: docs/internals/formats/entry.md.
 *
 * Owner    reference-counted; immutable once shared.
 * Thread   reference counts on the loop thread only; the bytes may be read by a worker while
 *          somebody on the loop thread holds a reference for it.
 * Limit    RUN_SIZE_MAX bytes, RUN_ENTRIES_MAX entries.
 */
#ifndef LOG_RUN_H
#define LOG_RUN_H

#include "base/bytes.h"
#include "base/err.h"

#define RUN_SIZE_MAX (8u << 20)
#define RUN_ENTRIES_MAX 65536
#define RUN_ENTRY_OVERHEAD 20 /* Bytes of packed entry before its header. */

enum entry_type {
    ENTRY_COMMAND = 1,       /* Header and body of a command. */
    ENTRY_BARRIER = 2,       /* Nothing: opens a leader's term (thesis 6.4). */
    ENTRY_CONFIGURATION = 3, /* Body: the members, as libraft encodes them. */
};

struct entry {
    uint64_t term;
    enum entry_type type;
    struct bytes header; /* Empty unless type is ENTRY_COMMAND. */
    struct bytes body;   /* Salt and operations; empty where it was purged. */
};

struct run;

/* An empty run to be filled, with room for `size_hint` bytes at first. NULL without memory. */
struct run *run_create(size_t size_hint);

/* Append a packed entry. Only while nobody else holds a reference. The bytes of `entry` lie outside
 * the run. ERR_TOO_BIG, ERR_NO_MEMORY; the run is as before then. */
MUST_USE enum err run_append(struct run *run, const struct entry *entry);

/* Append what lies packed in `packed` (whole entries). ERR_MALFORMED, ERR_TOO_BIG,
 * ERR_NO_MEMORY; the run is as before then. */
MUST_USE enum err run_append_packed(struct run *run, struct bytes packed);

/* Make a run of received bytes without copying them: the packed entries lie in `base` from
 * `offset` to `size`; none gives an empty run. Takes `base` (from malloc) on success. Every bound
 * is checked; terms and what headers and bodies hold are not.
 * ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err run_adopt(uint8_t *base, size_t offset, size_t size, struct run **out_run);

struct run *run_ref(struct run *run);
/* Leaves NULL; accepts NULL inside. */
void run_unref(struct run **run);

uint32_t run_count(const struct run *run);

/* Index in the log of the first entry; 0 until it was set. */
uint64_t run_first_index(const struct run *run);
void run_set_first_index(struct run *run, uint64_t index);

/* Index of the last entry. The run must not be empty. */
uint64_t run_last_index(const struct run *run);

/* The entry at `position` (0 to count - 1); points into the run. */
void run_entry(const struct run *run, uint32_t position, struct entry *out_entry);

/* Take the first entry off `packed`; points into it. ERR_MALFORMED, ERR_TOO_BIG: `packed` is as
 * before. */
MUST_USE enum err run_unpack(struct bytes *packed, struct entry *out_entry);

/* The packed bytes of `count` entries from `position` on. */
struct bytes run_packed(const struct run *run, uint32_t position, uint32_t count);

/* Write the term that a leader gave to every entry from `position` on. Only unshared. */
void run_set_term(struct run *run, uint32_t position, uint64_t term);

/* Compute the hash of the body into the end of the header, which must be writable memory. */
void run_restore_body_hash(const struct entry *entry);

#endif
