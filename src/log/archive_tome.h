/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Entries that stay where the journal wrote them.
 *
 * A slot file of the journal that is full of committed entries becomes a tome of the archive:
 * its bytes are not written a second time. The archive keeps a reference for each record in it.
 * Layout: docs/internals/formats/archive.md.
 *
 * Owner    references are values; views point into the payload they were opened on.
 * Thread   any: pure functions.
 * Promise  nothing in a payload is believed beyond what its checksum vouches for: sizes are
 *          checked before they are followed.
 */
#ifndef LOG_ARCHIVE_TOME_H
#define LOG_ARCHIVE_TOME_H

#include "log/archive.h"

/* Consecutive committed entries of one record. */
struct archive_reference {
    uint64_t first_index;
    uint32_t count;
    uint64_t revision;     /* First one that they take, or would. */
    uint64_t revision_end; /* The one behind their last. */
    struct chain before;   /* Chain value behind the entry before the first. */
    struct journal_place place;
    bool is_columnar; /* They are in a bundle that omits body hashes. */
};

#define ARCHIVE_REFERENCE_SIZE 112

void archive_reference_encode(
    const struct archive_reference *reference, uint8_t out[ARCHIVE_REFERENCE_SIZE]);

/* Whether a group's record is a reference, and not the group itself. */
bool archive_reference_is_one(struct bytes record);

/* ERR_CORRUPT. */
MUST_USE enum err archive_reference_decode(
    uint64_t first_index, struct bytes record, struct archive_reference *out_reference);

/* Entries of a record's payload being read. */
struct archive_tome_view {
    struct bytes payload;
    uint64_t index; /* Of the next entry. */
    uint64_t end;
    struct bytes packed; /* Of the run at hand, from the next entry on. */
    uint64_t packed_end; /* Where a later run takes over, or this one ends. */
    struct chain chain;
    bool leaves_chain; /* May be set: nobody will look at it, and it is not worked out. */
    bool omits_hashes; /* Unless `leaves_chain` is set, they are restored in the payload. */
    uint64_t revision;
};

void archive_tome_view_open(struct archive_tome_view *view,
    const struct archive_reference *reference, struct bytes payload);

/* False at the end, and where the payload holds nothing more that makes sense: then `view->index`
 * is short of `view->end`. */
bool archive_tome_view_next(struct archive_tome_view *view, struct archive_entry *out_entry);

#endif
