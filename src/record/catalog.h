/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A catalog: of CATALOG_ENTRIES entries, which of them changed anything, and where those stand that
 * are about an object, a namespace or a resource, or by somebody. With it a question about the past
 * takes as long as its answer is, however long the log is.
 *
 * Places are told by blocks, a bit for each; what is looked for by a hash. So a catalog may name a
 * block that has nothing, and never leaves one out that has.
 *
 * The bytes are in docs/formats/catalog.md; tests/golden/catalog-1.bin is read for ever.
 *
 * Owner    the caller's storage; deinit accepts a zeroed draft.
 * Thread   any: pure functions.
 * Limit    CATALOG_TERMS_MAX terms: blocks whose terms have no room are named for all.
 */
#ifndef RECORD_CATALOG_H
#define RECORD_CATALOG_H

#include "base/buffer.h"

#define CATALOG_BLOCK 256u /* Entries. */
#define CATALOG_BLOCKS 32u
#define CATALOG_ENTRIES (CATALOG_BLOCK * CATALOG_BLOCKS)
#define CATALOG_BUCKETS 64u
#define CATALOG_TERMS_MAX (1u << 20)
#define CATALOG_ALL UINT32_MAX /* Blocks. */

/* Bytes of the parts, in their order. */
#define CATALOG_HEAD_SIZE (16 + 4 * CATALOG_BUCKETS)
#define CATALOG_BODY_SIZE (24 * CATALOG_BLOCKS + CATALOG_ENTRIES / 8)
#define CATALOG_TERM_SIZE 8

/* What a term's text is. Numbers of the format: only added to, with a new format. */
enum catalog_word {
    CATALOG_KEY = 1,       /* Of an object, encoded. */
    CATALOG_RESOURCE = 2,  /* What the keys of a resource begin with, up to the namespace. */
    CATALOG_NAMESPACE = 3, /* That an object lies in, or is. */
    CATALOG_DEED = 4,      /* The same, or empty, where somebody asked for more than noise. */
    CATALOG_ACTOR = 5,     /* A user, or a reactor. */
    CATALOG_SESSION = 6,   /* Of kubectl. */
    CATALOG_REDACTION = 7  /* Empty: an entry of kind 6, or a blot. */
};

/* What finds terms. */
struct catalog_head {
    uint64_t last;                  /* Entry: a multiple of CATALOG_ENTRIES. */
    uint32_t unlisted;              /* Blocks that may have any term. */
    uint32_t ends[CATALOG_BUCKETS]; /* Count of terms up to the end of each bucket. */
};

struct catalog_block {
    uint64_t revision; /* Last one that was taken up to its end. */
    uint64_t time_ms;  /* Greatest of its entries. */
    uint64_t size;     /* Bytes of their headers and bodies. */
};

/* What is true of the entries. */
struct catalog_body {
    struct catalog_block blocks[CATALOG_BLOCKS];
    uint8_t effects[CATALOG_ENTRIES / 8]; /* A bit for each that changed objects. */
};

/* One that is being made. A zeroed one has nothing. */
struct catalog_draft {
    struct catalog_head head;
    struct catalog_body body;
    uint64_t *terms;   /* Each with its blocks in the lower half; 0: a free place. */
    uint32_t capacity; /* Places, a power of two; */
    uint32_t count;    /* of them in use. */
};

/* The last entry of the catalog that has the one at `index`, which is not 0. */
static inline uint64_t catalog_last(uint64_t index)
{
    return (index - 1) / CATALOG_ENTRIES * CATALOG_ENTRIES + CATALOG_ENTRIES;
}

/* The number of its block there. */
static inline uint32_t catalog_block(uint64_t index)
{
    return (uint32_t)((index - 1) % CATALOG_ENTRIES / CATALOG_BLOCK);
}

uint32_t catalog_term(enum catalog_word word, struct bytes text);

/* -- Writing ----------------------------------------------------------------------------------- */

void catalog_draft_deinit(struct catalog_draft *draft);

/* The entry at `index` has `term`; it has changed objects. */
void catalog_draft_add(struct catalog_draft *draft, uint64_t index, uint32_t term);
void catalog_draft_take_effect(struct catalog_draft *draft, uint64_t index);

/* Append all of it; no more is added then. ERR_TOO_BIG, ERR_NO_MEMORY of `out`. */
MUST_USE enum err catalog_draft_encode(struct catalog_draft *draft, struct buffer *out);

/* -- Reading ----------------------------------------------------------------------------------- */

/* The first CATALOG_HEAD_SIZE bytes. ERR_VERSION: a newer format; ERR_MALFORMED. */
MUST_USE enum err catalog_head_decode(struct bytes encoded, struct catalog_head *out_head);

/* The CATALOG_BODY_SIZE bytes behind them. ERR_MALFORMED. */
MUST_USE enum err catalog_body_decode(struct bytes encoded, struct catalog_body *out_body);

bool catalog_has_effect(const struct catalog_body *body, uint64_t index);

/* Where the bytes stand among which `term` is, if it is there: its bucket. */
void catalog_locate(
    const struct catalog_head *head, uint32_t term, size_t *out_offset, size_t *out_size);

/* The blocks that may have `term`, by its bucket. */
uint32_t catalog_find(const struct catalog_head *head, struct bytes bucket, uint32_t term);

#endif
