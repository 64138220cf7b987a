/* SPDX-License-Identifier: Apache-2.0 */
/* A key set and, after a line feed, a token. No input has a valid signature by chance. */
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "security/jose/jws.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(jws_keys_destroy) struct jws_keys *keys = NULL;
    AUTO(arena_deinit) struct arena arena = {0};
    struct bytes token = bytes_of(base, size), set = {0};
    struct error error = {0};
    struct jws jws;

    arena_init(&arena, 4 << 20);
    (void)text_next(&token, '\n', &set);
    CHECK(jws_keys_parse(set, &keys, &error) == error.code);
    if (jws_parse(token, &arena, &jws, NULL) == ERR_OK) {
        CHECK(jws.claims.type == DOC_OBJECT);
        CHECK(!jws_keys_verify(keys, &jws));
    }
    return 0;
}
