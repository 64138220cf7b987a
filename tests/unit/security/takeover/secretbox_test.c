/* SPDX-License-Identifier: Apache-2.0 */
#include "security/takeover/secretbox.h"

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

TEST(the_box_is_that_of_libsodium)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 116};
    char text[100], hex[233] = "";

    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = (char)('0' + i % 10);
    }
    assert_int_equal(
        secretbox_seal((const uint8_t *)"0123456789abcdef0123456789abcdef",
            (const uint8_t *)"ABCDEFGHIJKLMNOPQRSTUVWX", bytes_of(text, sizeof text), &out),
        ERR_OK);
    text_write_hex(buffer_bytes(&out), hex);
    assert_string_equal(hex,
        "c90982aead14a638c5533c696e499e002d5f1def9842eac46a59f788a3436433baf18728f37f3a8f"
        "aa20bcb90c5cc57d04e6d3a07a0596a1dd14427fbbc03a9c18c104206c748625ed6cbc6e65f903ea"
        "96999fa142315c60ebdd9722ab1fe2367d11b2436248d9c988bb9dbe1fa7f0da54da9c78");
}
