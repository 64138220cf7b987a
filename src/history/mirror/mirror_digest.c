/* SPDX-License-Identifier: Apache-2.0 */
#include "history/mirror/mirror_digest.h"

#include "base/sha256.h"
#include "base/text.h"
#include "state/mirror.h"

enum { SHOWN_SIZE = 8 };

struct doc mirror_digest_of(
    struct tree *tree, const uint8_t *key, struct bytes uid, struct bytes name, struct bytes value)
{
    const struct bytes parts[] = {
        bytes_of(key, MIRROR_DIGEST_KEY_SIZE), uid, name, bytes_of_string("\n"), value};
    uint8_t hash[SHA256_SIZE];
    char hex[2 * SHOWN_SIZE];

    sha256_of_parts(parts, sizeof parts / sizeof parts[0], hash);
    text_write_hex(bytes_of(hash, SHOWN_SIZE), hex);
    return tree_format(tree, MIRROR_OMITTED "%.*s", (int)sizeof hex, hex);
}
