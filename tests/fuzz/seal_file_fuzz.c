/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes key files. Their plain form is stable, and accepted encryption keys survive a round trip.
 */
#include "base/auto.h"
#include "base/check.h"
#include "server/config/key_file.h"
#include "server/seal_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static void check_plain_form(const uint8_t *base, size_t size)
{
    AUTO(buffer_deinit) struct buffer once = {.size_max = size + 1};
    AUTO(buffer_deinit) struct buffer twice = {.size_max = size + 1};

    CHECK(buffer_append(&once, base, size) == ERR_OK);
    key_file_normalize(&once, 0);
    CHECK(once.size <= size);
    CHECK(buffer_append(&twice, once.base, once.size) == ERR_OK);
    key_file_normalize(&twice, 0);
    CHECK(bytes_are_equal(buffer_bytes(&once), buffer_bytes(&twice)));
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct seal_keys keys = {0};
    struct seal_keys back = {0};
    struct buffer text;

    check_plain_form(base, size);
    buffer_init(&text, SEAL_KEYS_MAX * SEAL_FILE_LINE_SIZE);
    if (seal_file_decode(bytes_of(base, size), &keys, NULL) == ERR_OK) {
        for (unsigned i = 0; i < keys.count; i++) {
            CHECK(seal_file_encode(keys.keys[i], &text) == ERR_OK);
        }
        CHECK(seal_file_decode(buffer_bytes(&text), &back, NULL) == ERR_OK);
        CHECK(back.count == keys.count);
    }
    seal_keys_deinit(&keys);
    seal_keys_deinit(&back);
    buffer_deinit(&text);
    return 0;
}
