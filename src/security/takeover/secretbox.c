/* SPDX-License-Identifier: Apache-2.0 */
#include "security/takeover/secretbox.h"

#include <sodium.h>

_Static_assert(SECRETBOX_KEY_SIZE == crypto_secretbox_KEYBYTES, "libsodium's key size");
_Static_assert(SECRETBOX_NONCE_SIZE == crypto_secretbox_NONCEBYTES, "libsodium's nonce size");

enum err secretbox_seal(const uint8_t key[SECRETBOX_KEY_SIZE],
    const uint8_t nonce[SECRETBOX_NONCE_SIZE], struct bytes text, struct buffer *out)
{
    const size_t size = crypto_secretbox_MACBYTES + text.size;
    uint8_t *box = buffer_reserve(out, size);

    if (box == NULL) {
        return ERR_TOO_BIG;
    }
    if (sodium_init() < 0 || crypto_secretbox_easy(box, text.base, text.size, nonce, key) != 0) {
        return ERR_NO_MEMORY;
    }
    buffer_commit(out, size);
    return ERR_OK;
}
