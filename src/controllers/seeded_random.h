/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The random numbers of a reconcile run. They are derived from a seed that is stored in the log
 * entry, so the run can be repeated.
 *
 * The output is a stable format (docs/internals/formats/body.md): a stream is a sequence of blocks,
 * each the SHA-256 of the seed, the stream and the block number.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_SEEDED_RANDOM_H
#define CONTROLLERS_SEEDED_RANDOM_H

#include "base/sha256.h"

#define SEEDED_RANDOM_SEED_SIZE 16

struct seeded_random {
    uint8_t seed[SEEDED_RANDOM_SEED_SIZE];
    uint32_t stream;
    uint32_t blocks; /* Blocks generated so far. */
    uint8_t block[SHA256_SIZE];
    size_t left; /* Unused bytes of the last block. */
};

/* Begin a stream: 0 for reactor_input.chance, 1 + origin_look.place for a command. */
void seeded_random_begin(struct seeded_random *seeded_random,
    const uint8_t seed[SEEDED_RANDOM_SEED_SIZE], uint32_t stream);

void seeded_random_fill(struct seeded_random *seeded_random, void *base, size_t size);

#endif
