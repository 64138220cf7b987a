/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The record layer against an authenticated client. The first two bytes choose the sizes of chunks
 * and reads. Each following piece is a length byte and that many bytes: the inner plaintext of a
 * record or, if the length has its top bit set, raw bytes. How the stream is cut must not matter.
 */
#include "base/auto.h"
#include "base/check.h"
#include "support/tls_forger.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

enum { PIECES_MAX = 32, IS_RAW = 0x80 };

static enum err play(struct tls_forger *forger, struct bytes input, size_t chunk, size_t read)
{
    tls_forger_init(forger);
    for (size_t at = 0, count = 0; at < input.size && count < PIECES_MAX; count++) {
        uint8_t head = input.base[at++];
        size_t size = head % IS_RAW;
        struct bytes piece =
            bytes_of(input.base + at, size < input.size - at ? size : input.size - at);

        if (head >= IS_RAW) {
            CHECK(buffer_append(&forger->to_server, piece.base, piece.size) == ERR_OK);
        } else {
            tls_forger_seal(forger, piece);
        }
        if (piece.size == 6 && piece.base[5] == SSL3_RT_HANDSHAKE) {
            tls_forger_update_key(forger);
        }
        at += piece.size;
    }
    return tls_forger_deliver(forger, chunk, read);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(tls_forger_deinit) struct tls_forger cut = {0};
    AUTO(tls_forger_deinit) struct tls_forger whole = {0};

    if (size > 2) {
        struct bytes input = bytes_of(base + 2, size - 2);
        enum err err = play(&whole, input, 1 << 16, 1 << 16);

        CHECK(play(&cut, input, 1 + (size_t)base[0], 1 + (size_t)base[1]) == err);
        CHECK(bytes_are_equal(buffer_bytes(&cut.received), buffer_bytes(&whole.received)));
        CHECK(bytes_are_equal(buffer_bytes(&cut.from_server), buffer_bytes(&whole.from_server)));
    }
    return 0;
}
