/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/content/digest_linux.h"

#include "unit/unit.h"

/* From sha256sum: of "abc", and of that digest twice with a space between. */
#define ABC "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
#define CHAIN "sha256:95bbd0d1bf2f6edd073d53e1caa6d4b4778912f6b19bad7a45d56c58e23533bd"

TEST(content_is_verified)
{
    assert_int_equal(digest_verify_bytes(bytes_of_string("abc"), ABC, NULL), ERR_OK);
    assert_int_equal(digest_verify_bytes(bytes_of_string("abd"), ABC, NULL), ERR_CORRUPT);
}

TEST(a_chain_id_covers_the_lower_layers)
{
    char chain[REFERENCE_DIGEST_SIZE + 1] = "";

    digest_extend_chain(chain, ABC);
    assert_string_equal(chain, ABC);
    digest_extend_chain(chain, ABC);
    assert_string_equal(chain, CHAIN);
}
