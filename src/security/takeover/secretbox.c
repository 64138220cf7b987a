/* SPDX-License-Identifier: Apache-2.0 */
#include "security/takeover/secretbox.h"

#include <openssl/evp.h>

enum { WORDS = 16, BLOCK_SIZE = 64, TAG_SIZE = 16, MAC_KEY_SIZE = 32, ROUNDS = 20 };

/* Salsa20's state is a 4x4 matrix, with constants on its diagonal. */
static void init_state(uint32_t state[WORDS], const uint8_t *key, const uint8_t input[16])
{
    static const uint8_t constants[] = "expand 32-byte k";

    for (size_t i = 0; i < 4; i++) {
        state[5 * i] = bytes_get_u32(constants + 4 * i);
        state[1 + i] = bytes_get_u32(key + 4 * i);
        state[6 + i] = bytes_get_u32(input + 4 * i);
        state[11 + i] = bytes_get_u32(key + 16 + 4 * i);
    }
}

/* Rounds alternate between the columns and the rows, each read from its diagonal element on. */
static void permute(uint32_t state[WORDS])
{
    static const unsigned shifts[] = {7, 9, 13, 18};

    for (unsigned quarter = 0; quarter < 4 * ROUNDS; quarter++) {
        unsigned line = quarter % 4, at[4];

        for (unsigned i = 0; i < 4; i++) {
            at[i] = quarter / 4 % 2 == 0 ? (line + i) % 4 * 4 + line : line * 4 + (line + i) % 4;
        }
        for (unsigned i = 0; i < 4; i++) {
            uint32_t sum = state[at[i]] + state[at[(i + 3) % 4]];

            state[at[(i + 1) % 4]] ^= sum << shifts[i] | sum >> (32 - shifts[i]);
        }
    }
}

/* HSalsa20 of the first 16 bytes of the nonce. */
static void derive_key(const uint8_t *key, const uint8_t *nonce, uint8_t *out_key)
{
    uint32_t state[WORDS];

    init_state(state, key, nonce);
    permute(state);
    for (size_t i = 0; i < 4; i++) {
        bytes_put_u32(out_key + 4 * i, state[5 * i]);
        bytes_put_u32(out_key + 16 + 4 * i, state[6 + i]);
    }
}

static void make_block(
    const uint8_t *key, const uint8_t *nonce, uint64_t number, uint8_t *out_block)
{
    uint32_t state[WORDS], start[WORDS];
    uint8_t input[16];

    memcpy(input, nonce + 16, 8);
    bytes_put_u64(input + 8, number);
    init_state(start, key, input);
    memcpy(state, start, sizeof state);
    permute(state);
    for (size_t i = 0; i < WORDS; i++) {
        bytes_put_u32(out_block + 4 * i, state[i] + start[i]);
    }
}

enum err secretbox_seal(const uint8_t key[SECRETBOX_KEY_SIZE],
    const uint8_t nonce[SECRETBOX_NONCE_SIZE], struct bytes text, struct buffer *out)
{
    uint8_t derived[SECRETBOX_KEY_SIZE], mac_key[MAC_KEY_SIZE], block[BLOCK_SIZE];
    uint8_t *box = buffer_reserve(out, TAG_SIZE + text.size);

    if (box == NULL) {
        return ERR_TOO_BIG;
    }
    derive_key(key, nonce, derived);
    make_block(derived, nonce, 0, block);
    memcpy(mac_key, block, sizeof mac_key); /* The key stream begins with the key of the tag. */
    for (size_t i = 0, at = MAC_KEY_SIZE; i < text.size; i++, at++) {
        if (at % BLOCK_SIZE == 0) {
            make_block(derived, nonce, at / BLOCK_SIZE, block);
        }
        box[TAG_SIZE + i] = text.base[i] ^ block[at % BLOCK_SIZE];
    }
    if (EVP_Q_mac(NULL, "POLY1305", NULL, NULL, NULL, mac_key, sizeof mac_key, box + TAG_SIZE,
            text.size, box, TAG_SIZE, NULL) == NULL) {
        return ERR_NO_MEMORY;
    }
    buffer_commit(out, TAG_SIZE + text.size);
    return ERR_OK;
}
