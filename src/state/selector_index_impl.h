/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The layout of the selector index, shared by its updates and its searches.
 *
 * The key of a selector's entry consists of four 8-byte hashes and the order of index_order.h:
 *
 *   resource and namespace | one of its labels | all its keys | all its values | order
 *
 * Many selectors may share any one label, but they have few different sets of keys. For each set, a
 * search hashes the object's values and goes straight to the selectors that have them.
 *
 * Owner    selector_index.c; only the files selector_index*.c include this.
 */
#ifndef STATE_SELECTOR_INDEX_IMPL_H
#define STATE_SELECTOR_INDEX_IMPL_H

#include "base/pack.h"
#include "base/siphash.h"
#include "state/index_order.h"
#include "state/selector_index.h"

/* The first byte of an index key selects the table. These values must not collide with those of
 * view_deletion.h and occupancy.c. */
enum { ORPHANS_BY_NAMESPACE = 12, ORPHANS_BY_LABEL, AUTOSCALERS_BY_TARGET };

/* Where each part of a selector's key ends. */
enum {
    PART_SIZE = INDEX_LABEL_SIZE,
    SCOPE_END = 1 + PART_SIZE,
    LABEL_END = SCOPE_END + PART_SIZE,
    KEYS_END = LABEL_END + PART_SIZE,
    VALUES_END = KEYS_END + PART_SIZE,
    KEY_SIZE = VALUES_END + INDEX_ORDER_SIZE
};

/* Iterates over a packed map of labels, which may be empty. */
struct labels {
    struct pack_reader reader;
    uint32_t left;
    struct bytes key, value;
};

static inline struct labels read_labels(struct bytes packed)
{
    struct labels labels = {0};

    if (packed.size > 0) {
        pack_reader_init(&labels.reader, packed);
        labels.left = pack_read_map(&labels.reader, UINT32_MAX);
    }
    return labels;
}

static inline bool next_label(struct labels *labels)
{
    if (labels->left == 0) {
        return false;
    }
    labels->left--;
    labels->key = pack_read_str(&labels->reader, SIZE_MAX);
    labels->value = pack_read_str(&labels->reader, SIZE_MAX);
    return labels->reader.err == ERR_OK;
}

/* Add `text` to the hash in `part`, which begins as zeros. */
static inline void mix(uint8_t part[PART_SIZE], struct bytes text)
{
    uint8_t seed[SIPHASH_KEY_SIZE] = {0};

    memcpy(seed, part, PART_SIZE);
    bytes_put_key_u64(part, siphash(seed, text));
}

static inline void set_scope(uint8_t key[KEY_SIZE], struct bytes resource, struct bytes namespace)
{
    key[0] = INDEX_BY_SELECTOR;
    mix(key + 1, resource);
    mix(key + 1, namespace);
}

#endif
