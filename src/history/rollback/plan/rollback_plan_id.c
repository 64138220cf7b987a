/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/places.h"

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

static struct bytes copy_key(struct tree *tree, const struct object_key *key)
{
    struct object_key_bytes encoded;
    struct doc copy = doc_null();

    if (object_key_encode(key, &encoded) == ERR_OK) {
        copy = tree_copy_text(tree, object_key_bytes_of(&encoded));
    }
    return copy.type == DOC_STRING ? doc_bytes(&copy) : bytes_of(NULL, 0);
}

/* Each object counts once, and not at all if it has a step. Otherwise the ID would change as pods
 * come and go. */
enum err rollback_plan_id_add_removals(
    struct bytes *id, struct rollback *rollback, const struct view *now)
{
    struct tree *tree = &rollback->tree;
    struct places keys = places_make(tree, rollback->count + rollback->consequences_count);

    for (uint32_t i = 0; i < rollback->consequences_count; i++) {
        const struct rollback_consequence *line = &rollback->consequences[i];

        if ((line->effect == ROLLBACK_COLLECTS || line->effect == ROLLBACK_DELETES_PODS) &&
            view_get(now, &line->key) != NULL) {
            places_add(&keys, copy_key(tree, &line->key), 1);
        }
    }
    for (uint32_t i = 0; keys.count > 0 && i < rollback->count; i++) {
        places_add(&keys, copy_key(tree, &rollback->steps[i].key), 0);
    }
    TRY(tree->err);
    (void)places_first(&keys, *id); /* Sorts them. */
    for (uint32_t i = 0; i < keys.count; i++) {
        const struct place *item = &keys.items[i];

        if (item->at == 1 && (i == 0 || !bytes_are_equal(item->key, item[-1].key))) {
            TRY(rollback_plan_id_add(id, item->key,
                bytes_of(object_uid(object_map_get(view_map(now), item->key)), OBJECT_UID_SIZE),
                tree->arena));
        }
    }
    return ERR_OK;
}

enum err rollback_plan_id_add(
    struct bytes *id, struct bytes key, struct bytes fact, struct arena *arena)
{
    struct bytes parts[] = {*id, key, fact}, revision = {0};
    char digits[2 * NAME_SIZE + 1] = "";
    uint8_t hash[SHA256_SIZE];

    (void)text_next(&parts[0], '-', &revision);
    sha256_of_parts(parts, sizeof parts / sizeof parts[0], hash);
    text_write_hex(bytes_of(hash, NAME_SIZE), digits);
    *id = text_format(arena, "%.*s-%s", TEXT_OF(revision), digits);
    return id->size > 0 ? ERR_OK : ERR_NO_MEMORY;
}
