/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/name_epoch.h"

#include <xxhash.h>

#include "base/text.h"
#include "base/try.h"
#include "state/level.h"

enum { EPOCHS = 4096 }; /* All servers must use the same number. */

enum err name_epoch_advance(struct writing *writing, const struct bytes *parts, size_t count)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {[OBJECT_UID_SIZE - 1] = 1};
    static const uint8_t empty_map[] = {0x80};
    struct operation rewrite = {.kind = OPERATION_PUT,
        .key = object_key_of(LEVEL_GROUP, "epochs", "", ""),
        .uid = uid,
        .payload = bytes_of(empty_map, sizeof empty_map)};
    const struct object *epoch;
    uint64_t hash = 0;

    for (size_t i = 0; i < count; i++) {
        hash = XXH3_64bits_withSeed(parts[i].base, parts[i].size, hash);
    }
    rewrite.key.name = text_format(writing->source.arena, "devices-%u", (unsigned)(hash % EPOCHS));
    if (rewrite.key.name.size == 0) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < writing->count; i++) {
        const struct object_key *key = &writing->operations[i].key;

        if (text_is(key->resource, "epochs") && bytes_are_equal(key->name, rewrite.key.name)) {
            return ERR_OK;
        }
    }
    epoch = view_get(writing->source.view, &rewrite.key);
    TRY(writing_guard(writing, &rewrite.key, epoch == NULL ? 0 : object_revision(epoch)));
    return writing_add(writing, &rewrite);
}
