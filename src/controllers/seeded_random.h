/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All chance of a reactor's look, from a seed that its entry keeps: so the look can be had again.
 *
 * The bytes are a promise (docs/internals/formats/body.md): those of a stream are SHA-256 of seed,
 * stream and number of the block, one block behind the other.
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
    uint32_t blocks; /* That were made. */
    uint8_t block[SHA256_SIZE];
    size_t left; /* Bytes of the last one. */
};

/* Begin a stream: 0 for reactor_input.chance, 1 + origin_look.place for a command. */
void seeded_random_begin(struct seeded_random *seeded_random,
    const uint8_t seed[SEEDED_RANDOM_SEED_SIZE], uint32_t stream);

void seeded_random_fill(struct seeded_random *seeded_random, void *base, size_t size);

#endif
