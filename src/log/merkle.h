/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tree over the log: a Merkle tree (RFC 6962, 2.1) whose leaf number i - 1 is what the chain
 * hashes of entry i (docs/internals/formats/tree.md).
 *
 * Its root stands for all entries, and a few hashes prove that an entry is among them, or that one
 * log is the beginning of another.
 *
 * Owner    the caller's storage.
 * Thread   one at a time, any that `read` may be called on.
 * Limit    2^62 entries; a proof has at most MERKLE_PROOF_MAX hashes.
 */
#ifndef LOG_MERKLE_H
#define LOG_MERKLE_H

#include "base/buffer.h"
#include "log/entry.h"
#include "log/run.h"

#define MERKLE_SPAN 256 /* Hashes that are kept, read and served together: a tile. */
#define MERKLE_PROOF_MAX 64

struct merkle_hash {
    uint8_t bytes[ENTRY_HASH_SIZE];
};

/* Give the first `count` hashes of a tile: at level 0 of entries, the first of which is entry
 * tile * MERKLE_SPAN + 1; at level 1 the roots of so many tiles of level 0. */
typedef enum err (*merkle_read_fn)(
    void *data, unsigned level, uint64_t tile, uint32_t count, struct merkle_hash *out_hashes);

struct merkle_tile {
    uint64_t number;
    uint32_t count; /* 0: none was read yet. */
    struct merkle_hash hashes[MERKLE_SPAN];
};

struct merkle {
    uint64_t size; /* Entries. */
    merkle_read_fn read;
    void *data;
    struct merkle_tile tiles[2]; /* Private: those of each level that were read last. */
};

struct merkle_proof {
    uint32_t count;
    struct merkle_hash hashes[MERKLE_PROOF_MAX];
};

/* A tree being built: whole subtrees side by side, the larger ones to the left. A zeroed one is
 * empty. */
#define MERKLE_ROW_MAX 63

struct merkle_row {
    unsigned count;
    unsigned levels[MERKLE_ROW_MAX];
    struct merkle_hash hashes[MERKLE_ROW_MAX];
};

/* Add the root over the next 2^level leaves; what is there before is a multiple of that. */
void merkle_row_add(struct merkle_row *row, const struct merkle_hash *hash, unsigned level);
struct merkle_hash merkle_row_root(const struct merkle_row *row);

/* What stands for an entry, and for what the chain hashes of one. */
struct merkle_hash merkle_leaf(const struct entry *entry);
struct merkle_hash merkle_leaf_of(struct bytes content);

/* The root over `count` hashes that stand side by side, from 1 on: MERKLE_SPAN at most. */
struct merkle_hash merkle_fold(const struct merkle_hash *hashes, uint32_t count);

/* Append what the chain hashes of `entry`. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err merkle_content(const struct entry *entry, struct buffer *out);

/* These fail as `read` does. The root; of an empty tree the hash of nothing. */
MUST_USE enum err merkle_root(struct merkle *tree, struct merkle_hash *out_root);

/* That entry `index`, from 1 on, is in the tree. ERR_INVALID: it is not. */
MUST_USE enum err merkle_prove_entry(
    struct merkle *tree, uint64_t index, struct merkle_proof *out_proof);

/* That the tree begins with that of its first `size` entries. ERR_INVALID: it has fewer, or `size`
 * is 0. */
MUST_USE enum err merkle_prove_prefix(
    struct merkle *tree, uint64_t size, struct merkle_proof *out_proof);

/* The first `count` hashes of any tile, as C2SP tlog-tiles numbers levels and tiles. ERR_INVALID:
 * the tree has not so many. */
MUST_USE enum err merkle_read_tile(struct merkle *tree, unsigned level, uint64_t tile,
    uint32_t count, struct merkle_hash *out_hashes);

/* Whether `proof` shows that the entry is in the tree with that size and root. */
bool merkle_has_entry(const struct merkle_proof *proof, uint64_t index,
    const struct merkle_hash *leaf, uint64_t size, const struct merkle_hash *root);

/* Whether `proof` shows that it begins with that of `before` entries and the root `old`. */
bool merkle_has_prefix(const struct merkle_proof *proof, uint64_t before,
    const struct merkle_hash *old, uint64_t size, const struct merkle_hash *root);

#endif
