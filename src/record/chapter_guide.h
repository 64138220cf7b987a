/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A chapter's guide: in which of its pieces an object stands. A section is one piece or several,
 * and has whole records. The bytes are in docs/formats/chapter.md.
 *
 * Owner    the caller's storage; deinit accepts a zeroed one.
 * Thread   any: pure functions.
 */
#ifndef RECORD_CHAPTER_GUIDE_H
#define RECORD_CHAPTER_GUIDE_H

#include "base/buffer.h"

struct chapter_section {
    uint32_t piece;   /* Its first, counted from 0. */
    struct bytes key; /* Of its first object; empty in the first section. */
};

struct chapter_guide {
    struct buffer encoded;
    struct chapter_section *sections; /* They point into it. */
    uint32_t count;
};

void chapter_guide_deinit(struct chapter_guide *guide);

/* Append to `out` that a further section begins; the first one is not told of. ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err chapter_guide_add(struct buffer *out, const struct chapter_section *section);

/* Find the sections in `encoded`, of a chapter with so many pieces: one where that is empty.
 * ERR_MALFORMED, ERR_NO_MEMORY. */
MUST_USE enum err chapter_guide_decode(struct chapter_guide *guide, uint32_t pieces);

/* The number of the section in which `key` stands, if it is there. */
uint32_t chapter_guide_find(const struct chapter_guide *guide, struct bytes key);

#endif
