/* SPDX-License-Identifier: Apache-2.0 */
#include "log/merkle.h"

#include "base/check.h"
#include "base/sha256.h"
#include "base/try.h"

_Static_assert(ENTRY_HASH_SIZE == SHA256_SIZE, "the tree is made of SHA-256");

enum { SPAN_BITS = 8, DEPTH_MAX = MERKLE_ROW_MAX - 1 };

_Static_assert(1 << SPAN_BITS == MERKLE_SPAN, "a tile is a whole subtree");

/* -- Hashes ------------------------------------------------------------------------------------ */

/* The byte ranges of an entry that are hashed. They must match those of chain_step(). */
static size_t parts_of(const struct entry *entry, uint8_t *type, struct bytes out_parts[2])
{
    if (entry->type == ENTRY_COMMAND) {
        out_parts[0] = entry->header;
        return 1;
    }
    *type = (uint8_t)entry->type;
    out_parts[0] = bytes_of(type, 1);
    out_parts[1] = entry->body;
    return 2;
}

struct merkle_hash merkle_leaf(const struct entry *entry)
{
    static const uint8_t prefix = 0;
    struct bytes parts[3] = {bytes_of(&prefix, 1)};
    struct merkle_hash hash;
    uint8_t type;

    sha256_of_parts(parts, 1 + parts_of(entry, &type, parts + 1), hash.bytes);
    return hash;
}

struct merkle_hash merkle_leaf_of(struct bytes content)
{
    static const uint8_t prefix = 0;
    const struct bytes parts[2] = {bytes_of(&prefix, 1), content};
    struct merkle_hash hash;

    sha256_of_parts(parts, 2, hash.bytes);
    return hash;
}

enum err merkle_content(const struct entry *entry, struct buffer *out)
{
    struct bytes parts[2];
    uint8_t type;
    size_t count = parts_of(entry, &type, parts);

    for (size_t i = 0; i < count; i++) {
        TRY(buffer_append(out, parts[i].base, parts[i].size));
    }
    return ERR_OK;
}

static struct merkle_hash join(const struct merkle_hash *left, const struct merkle_hash *right)
{
    static const uint8_t prefix = 1;
    const struct bytes parts[3] = {bytes_of(&prefix, 1), bytes_of(left->bytes, sizeof left->bytes),
        bytes_of(right->bytes, sizeof right->bytes)};
    struct merkle_hash hash;

    sha256_of_parts(parts, 3, hash.bytes);
    return hash;
}

/* -- Roots ------------------------------------------------------------------------------------- */

void merkle_row_add(struct merkle_row *row, const struct merkle_hash *hash, unsigned level)
{
    struct merkle_hash sum = *hash;

    while (row->count > 0 && row->levels[row->count - 1] == level) {
        sum = join(&row->hashes[--row->count], &sum);
        level++;
    }
    CHECK(row->count <= DEPTH_MAX);
    row->levels[row->count] = level;
    row->hashes[row->count++] = sum;
}

struct merkle_hash merkle_row_root(const struct merkle_row *row)
{
    struct merkle_hash root;

    if (row->count == 0) {
        sha256_of(bytes_of(NULL, 0), root.bytes);
        return root;
    }
    root = row->hashes[row->count - 1];
    for (unsigned i = row->count - 1; i > 0; i--) {
        root = join(&row->hashes[i - 1], &root);
    }
    return root;
}

struct merkle_hash merkle_fold(const struct merkle_hash *hashes, uint32_t count)
{
    struct merkle_row row = {0};

    for (uint32_t i = 0; i < count; i++) {
        merkle_row_add(&row, &hashes[i], 0);
    }
    return merkle_row_root(&row);
}

/* Read one hash of level 0 or 1, and cache its tile. */
static enum err read_hash(
    struct merkle *tree, unsigned level, uint64_t number, struct merkle_hash *out_hash)
{
    struct merkle_tile *tile = &tree->tiles[level];
    uint64_t left = (tree->size >> (level * SPAN_BITS)) - number / MERKLE_SPAN * MERKLE_SPAN;
    enum err err = ERR_OK;

    if (tile->count == 0 || tile->number != number / MERKLE_SPAN) {
        tile->number = number / MERKLE_SPAN;
        tile->count = left < MERKLE_SPAN ? (uint32_t)left : MERKLE_SPAN;
        err = tree->read(tree->data, level, tile->number, tile->count, tile->hashes);
    }
    if (err != ERR_OK) {
        tile->count = 0;
        return err;
    }
    CHECK(number % MERKLE_SPAN < tile->count);
    *out_hash = tile->hashes[number % MERKLE_SPAN];
    return ERR_OK;
}

/* The root over the leaves from `begin` to before `end`, where `begin` is a multiple of the least
 * power of two that is not less than their count. */
static enum err range_root(
    struct merkle *tree, uint64_t begin, uint64_t end, struct merkle_hash *out_root)
{
    struct merkle_row row = {0};

    while (begin < end) {
        bool is_whole = begin % MERKLE_SPAN == 0 && end - begin >= MERKLE_SPAN;
        struct merkle_hash hash;

        TRY(is_whole ? read_hash(tree, 1, begin / MERKLE_SPAN, &hash)
                     : read_hash(tree, 0, begin, &hash));
        merkle_row_add(&row, &hash, is_whole ? SPAN_BITS : 0);
        begin += is_whole ? MERKLE_SPAN : 1;
    }
    *out_root = merkle_row_root(&row);
    return ERR_OK;
}

enum err merkle_root(struct merkle *tree, struct merkle_hash *out_root)
{
    return range_root(tree, 0, tree->size, out_root);
}

/* -- Proofs ------------------------------------------------------------------------------------ */

/* The size of the left subtree of `count` > 1 leaves: the largest power of two below `count`. */
static uint64_t left_size(uint64_t count)
{
    return 1ull << (63 - __builtin_clzll(count - 1));
}

static enum err add_range(
    struct merkle *tree, uint64_t begin, uint64_t end, struct merkle_proof *proof)
{
    CHECK(proof->count < MERKLE_PROOF_MAX);
    return range_root(tree, begin, end, &proof->hashes[proof->count++]);
}

/* Proofs are computed from the root down, but listed from the leaf up. */
static void reverse(struct merkle_proof *proof)
{
    for (uint32_t i = 0; i < proof->count / 2; i++) {
        struct merkle_hash other = proof->hashes[proof->count - 1 - i];

        proof->hashes[proof->count - 1 - i] = proof->hashes[i];
        proof->hashes[i] = other;
    }
}

enum err merkle_prove_entry(struct merkle *tree, uint64_t index, struct merkle_proof *out_proof)
{
    uint64_t begin = 0;
    uint64_t end = tree->size;
    uint64_t leaf = index - 1;
    enum err err = ERR_OK;

    out_proof->count = 0;
    if (index == 0 || index > tree->size) {
        return ERR_INVALID;
    }
    while (err == ERR_OK && end - begin > 1) {
        uint64_t middle = begin + left_size(end - begin);
        bool is_left = leaf < middle;

        err = is_left ? add_range(tree, middle, end, out_proof)
                      : add_range(tree, begin, middle, out_proof);
        begin = is_left ? begin : middle;
        end = is_left ? middle : end;
    }
    reverse(out_proof);
    return err;
}

enum err merkle_prove_prefix(struct merkle *tree, uint64_t size, struct merkle_proof *out_proof)
{
    uint64_t begin = 0;
    uint64_t end = tree->size;
    enum err err = ERR_OK;

    out_proof->count = 0;
    if (size == 0 || size > tree->size) {
        return ERR_INVALID;
    }
    while (err == ERR_OK && size < end) {
        uint64_t middle = begin + left_size(end - begin);
        bool is_left = size <= middle;

        err = is_left ? add_range(tree, middle, end, out_proof)
                      : add_range(tree, begin, middle, out_proof);
        begin = is_left ? begin : middle;
        end = is_left ? middle : end;
    }
    /* Add the subtree at which the old tree ends, unless it is the whole old tree, whose root the
     * verifier already has. */
    if (err == ERR_OK && begin > 0) {
        err = add_range(tree, begin, end, out_proof);
    }
    reverse(out_proof);
    return err;
}

enum err merkle_read_tile(struct merkle *tree, unsigned level, uint64_t tile, uint32_t count,
    struct merkle_hash *out_hashes)
{
    uint64_t available = level * SPAN_BITS <= DEPTH_MAX ? tree->size >> (level * SPAN_BITS) : 0;

    if (count == 0 || count > MERKLE_SPAN || tile >= available / MERKLE_SPAN + 1 ||
        tile * MERKLE_SPAN + count > available) {
        return ERR_INVALID;
    }
    for (uint32_t i = 0; i < count; i++) {
        uint64_t number = tile * MERKLE_SPAN + i;

        TRY(range_root(tree, number << (level * SPAN_BITS), (number + 1) << (level * SPAN_BITS),
            &out_hashes[i]));
    }
    return ERR_OK;
}

/* -- Checks (RFC 9162, 2.1.3.2 and 2.1.4.2) ---------------------------------------------------- */

static bool is_equal(const struct merkle_hash *one, const struct merkle_hash *other)
{
    return memcmp(one, other, sizeof *one) == 0;
}

/* Skip the levels at which the node is the last one and has no right sibling. */
static void skip_lone(uint64_t *leaf, uint64_t *last)
{
    while ((*leaf & 1) == 0 && *leaf != 0) {
        *leaf >>= 1;
        *last >>= 1;
    }
}

bool merkle_has_entry(const struct merkle_proof *proof, uint64_t index,
    const struct merkle_hash *leaf, uint64_t size, const struct merkle_hash *root)
{
    struct merkle_hash sum = *leaf;
    uint64_t at = index - 1;
    uint64_t last = size - 1;

    if (index == 0 || index > size) {
        return false;
    }
    for (uint32_t i = 0; i < proof->count; i++) {
        if (last == 0) {
            return false;
        }
        if ((at & 1) != 0 || at == last) {
            sum = join(&proof->hashes[i], &sum);
            skip_lone(&at, &last);
        } else {
            sum = join(&sum, &proof->hashes[i]);
        }
        at >>= 1;
        last >>= 1;
    }
    return last == 0 && is_equal(&sum, root);
}

bool merkle_has_prefix(const struct merkle_proof *proof, uint64_t before,
    const struct merkle_hash *old, uint64_t size, const struct merkle_hash *root)
{
    uint64_t at = before - 1;
    uint64_t last = size - 1;
    struct merkle_hash old_sum;
    struct merkle_hash sum;
    uint32_t next = 0;

    if (before == 0 || before > size) {
        return false;
    }
    if (before == size) {
        return proof->count == 0 && is_equal(old, root);
    }
    while ((at & 1) != 0) {
        at >>= 1;
        last >>= 1;
    }
    /* If `at` is 0, the old tree is a perfect subtree, and the proof omits its root. */
    if (at != 0 && proof->count == 0) {
        return false;
    }
    old_sum = at == 0 ? *old : proof->hashes[next++];
    sum = old_sum;
    for (; next < proof->count; next++) {
        const struct merkle_hash *hash = &proof->hashes[next];
        if (last == 0) {
            return false;
        }
        if ((at & 1) != 0 || at == last) {
            old_sum = join(hash, &old_sum);
            sum = join(hash, &sum);
            skip_lone(&at, &last);
        } else {
            sum = join(&sum, hash);
        }
        at >>= 1;
        last >>= 1;
    }
    return last == 0 && is_equal(&old_sum, old) && is_equal(&sum, root);
}
