/* SPDX-License-Identifier: Apache-2.0 */
#include "history/mirror/mirror_digest.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

/* The expected value is from Python's hashlib. Stored digests depend on it. */
TEST(the_digest_is_a_keyed_sha256)
{
    static const uint8_t key[MIRROR_DIGEST_KEY_SIZE] = {1};
    struct tree tree = {.arena = yaml_doc_arena()};
    const struct doc digest = mirror_digest_of(
        &tree, key, bytes_of_string("uid"), bytes_of_string("word"), bytes_of_string("YQ=="));

    assert_true(text_is(doc_bytes(&digest), "b21pdHRlZDoga3780d67e160a4ed"));
}
