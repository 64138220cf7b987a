/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/seeded_random.h"

void seeded_random_begin(struct seeded_random *seeded_random,
    const uint8_t seed[SEEDED_RANDOM_SEED_SIZE], uint32_t stream)
{
    *seeded_random = (struct seeded_random){.stream = stream};
    memcpy(seeded_random->seed, seed, SEEDED_RANDOM_SEED_SIZE);
}

static void make_block(struct seeded_random *seeded_random)
{
    uint8_t numbers[8];

    bytes_put_u32(numbers, seeded_random->stream);
    bytes_put_u32(numbers + 4, seeded_random->blocks++);
    sha256_of_parts((struct bytes[]){bytes_of(seeded_random->seed, sizeof seeded_random->seed),
                        bytes_of(numbers, sizeof numbers)},
        2, seeded_random->block);
    seeded_random->left = sizeof seeded_random->block;
}

void seeded_random_fill(struct seeded_random *seeded_random, void *base, size_t size)
{
    uint8_t *at = base;

    while (size > 0) {
        size_t part;
        if (seeded_random->left == 0) {
            make_block(seeded_random);
        }
        part = size < seeded_random->left ? size : seeded_random->left;
        memcpy(at, seeded_random->block + sizeof seeded_random->block - seeded_random->left, part);
        seeded_random->left -= part;
        at += part;
        size -= part;
    }
}
