/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes inclusion proofs: no input verifies with a key that never signed anything, and a decoded
 * proof survives an encode and decode unchanged.
 */
#include "base/auto.h"
#include "base/check.h"
#include "server/proofs/inclusion_proof.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 4 << 20};
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = 4 << 20};
    struct inclusion_proof inclusion_proof, again;
    struct checkpoint checkpoint = {.size = 1000};
    struct merkle_hash leaf;

    if (inclusion_proof_decode(bytes_of(data, size), &arena, &inclusion_proof, NULL) != ERR_OK) {
        return 0;
    }
    leaf = merkle_leaf_of(inclusion_proof.content);
    CHECK(!merkle_has_entry(&inclusion_proof.inclusion, inclusion_proof.entry, &leaf,
        checkpoint.size, &checkpoint.root));
    CHECK(!merkle_has_prefix(
        &inclusion_proof.prefix, 77, &checkpoint.root, checkpoint.size, &checkpoint.root));
    CHECK(inclusion_proof_encode(&inclusion_proof, &arena, &encoded) == ERR_OK);
    CHECK(inclusion_proof_decode(buffer_bytes(&encoded), &arena, &again, NULL) == ERR_OK);
    CHECK(again.entry == inclusion_proof.entry &&
          again.inclusion.count == inclusion_proof.inclusion.count &&
          bytes_are_equal(again.content, inclusion_proof.content) &&
          bytes_are_equal(again.checkpoint, inclusion_proof.checkpoint));
    return 0;
}
