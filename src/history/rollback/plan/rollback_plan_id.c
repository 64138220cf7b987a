/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/try.h"

enum { NAME_SIZE = 4, STEP_TEXT_MAX = 32 << 20 };

/* Add the step's action, key and documents to `hash`. */
static enum err hash_step(
    struct rollback *rollback, const struct rollback_step *step, uint8_t hash[SHA256_SIZE])
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = STEP_TEXT_MAX};
    const struct doc *documents[] = {&step->old, &step->wanted};
    size_t count = rollback->fork_changes != NULL ? 1 : 2;
    struct tree *tree = &rollback->tree;
    struct object_key_bytes key;

    TRY(object_key_encode(&step->key, &key));
    for (size_t i = 0; i < count; i++) {
        /* Skip the current document of an undelete step, so that the ID does not depend on whether
         * the object has been garbage-collected yet. */
        if (documents[i]->type == DOC_OBJECT && (i > 0 || step->verb != ROLLBACK_UNDELETE)) {
            struct doc fields = rollback_restorable_fields(tree, step->kind, documents[i]);

            TRY(tree->err);
            TRY(doc_json_encode(&fields, DOC_JSON_CANONICAL, &text));
        }
    }
    sha256_of_parts((struct bytes[]){bytes_of(hash, SHA256_SIZE),
                        bytes_of_string(rollback_verb_name(step->verb)), object_key_bytes_of(&key),
                        buffer_bytes(&text)},
        4, hash);
    return ERR_OK;
}

static enum err hash_changes(const struct doc *changes, uint8_t hash[SHA256_SIZE])
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = STEP_TEXT_MAX};
    enum err err = doc_json_encode(changes, DOC_JSON_CANONICAL, &text);
    const struct bytes part = buffer_bytes(&text);

    sha256_of_parts(&part, 1, hash);
    return err;
}

/* Add a predicted data loss to `hash`, so that confirming a plan ID approves only the losses that
 * the dry run listed. */
static void hash_data_loss(const struct rollback_consequence *loss, uint8_t hash[SHA256_SIZE])
{
    const uint8_t sizes[] = {
        (uint8_t)loss->effect, (uint8_t)loss->key.namespace.size, (uint8_t)loss->key.name.size};
    const struct bytes parts[] = {bytes_of(hash, SHA256_SIZE), bytes_of(sizes, sizeof sizes),
        loss->key.namespace, loss->key.name, loss->volume};

    sha256_of_parts(parts, sizeof parts / sizeof parts[0], hash);
}

enum err rollback_plan_id(struct rollback *rollback, uint64_t revision, struct bytes *out_name)
{
    struct arena *arena = rollback->tree.arena;
    uint8_t hash[SHA256_SIZE] = {0};
    char digits[2 * NAME_SIZE + 1] = "";
    enum err err = ERR_OK;

    if (rollback->fork_changes != NULL) {
        TRY(hash_changes(rollback->fork_changes, hash));
    }
    for (uint32_t i = 0; err == ERR_OK && i < rollback->count; i++) {
        struct arena_mark mark = arena_mark(arena);
        err = hash_step(rollback, &rollback->steps[i], hash);
        arena_release(arena, mark);
    }
    TRY(err);
    for (uint32_t i = 0; i < rollback->consequences_count; i++) {
        if (rollback_loses_data(rollback->consequences[i].effect)) {
            hash_data_loss(&rollback->consequences[i], hash);
        }
    }
    text_write_hex(bytes_of(hash, NAME_SIZE), digits);
    *out_name = text_format(arena, "%llu-%s", (unsigned long long)revision, digits);
    return out_name->size > 0 ? ERR_OK : ERR_NO_MEMORY;
}
