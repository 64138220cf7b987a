/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/writing_guard.h"

#include "base/text.h"
#include "state/level.h"

enum { RECENT_MAX = 16 /* Guards that a new one is compared with; a repeated one is harmless. */ };

static bool is_same_key(const struct object_key *a, const struct object_key *b)
{
    return bytes_are_equal(a->name, b->name) && bytes_are_equal(a->namespace, b->namespace) &&
           bytes_are_equal(a->resource, b->resource) && bytes_are_equal(a->group, b->group);
}

enum err writing_guard(struct writing *writing, const struct object_key *key, uint64_t revision)
{
    uint32_t count = writing->guards_count;

    if (view_level(writing->source.view) < LEVEL_EXTENSIONS) {
        return ERR_OK;
    }
    for (uint32_t i = count > RECENT_MAX ? count - RECENT_MAX : 0; i < count; i++) {
        if (writing->guards[i].revision == revision && is_same_key(&writing->guards[i].key, key)) {
            return ERR_OK;
        }
    }
    if (count == GUARD_COUNT_MAX) {
        return ERR_TOO_BIG;
    }
    /* The array doubles whenever the count is a power of two. */
    if ((count & (count - 1)) == 0) {
        struct guard *grown = arena_alloc_array(
            writing->source.arena, count == 0 ? 1 : 2 * (size_t)count, sizeof *grown);

        if (grown == NULL) {
            return ERR_NO_MEMORY;
        }
        for (uint32_t i = 0; i < count; i++) {
            grown[i] = writing->guards[i];
        }
        writing->guards = grown;
    }
    writing->guards[writing->guards_count++] = (struct guard){.key = *key, .revision = revision};
    return ERR_OK;
}

static bool changes_rules(const struct writing *writing)
{
    for (uint32_t i = 0; i < writing->count; i++) {
        const struct object_key *key = &writing->operations[i].key;

        if (text_is(key->group, ADMISSION_GROUP) ||
            (text_is(key->group, LEVEL_GROUP) && text_is(key->resource, ADMISSION_SUSPENSIONS))) {
            return true;
        }
    }
    return false;
}

enum err writing_guard_epoch(struct writing *writing)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {[OBJECT_UID_SIZE - 1] = 1};
    static const uint8_t empty_map[] = {0x80};
    const struct operation rewrite = {.kind = OPERATION_PUT,
        .key = guard_admission_epoch(),
        .uid = uid,
        .payload = bytes_of(empty_map, sizeof empty_map)};
    enum err err = ERR_OK;

    if (writing->is_admitted) {
        const struct object *epoch = view_get(writing->source.view, &rewrite.key);

        err = writing_guard(writing, &rewrite.key, epoch == NULL ? 0 : object_revision(epoch));
    }
    return err == ERR_OK && changes_rules(writing) ? writing_add(writing, &rewrite) : err;
}
