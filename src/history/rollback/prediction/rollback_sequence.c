/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/prediction/rollback_sequence.h"

#include "base/text.h"
#include "history/rollback/rollback_impl.h"
#include "schema/builtin.h"

void rollback_sequence_init(struct rollback_sequence *sequence, struct view *now)
{
    uint8_t seed[SIPHASH_KEY_SIZE];

    *sequence = (struct rollback_sequence){.arena.size_max = ROLLBACK_SEQUENCE_MEMORY_MAX,
        .views = {view_ref(now)},
        .plan.tree.arena = &sequence->arena};
    memcpy(seed, &view_stat(now)->digest, sizeof seed);
    map_init(&sequence->kept, seed, MAP_COUNT_MAX);
    map_init(&sequence->restarted, seed, MAP_COUNT_MAX);
}

void rollback_sequence_deinit(struct rollback_sequence *sequence)
{
    for (uint32_t i = 0; i <= sequence->entries; i++) {
        view_release(&sequence->views[i]);
    }
    object_map_deinit(&sequence->changed);
    map_deinit(&sequence->kept);
    map_deinit(&sequence->restarted);
    arena_deinit(&sequence->arena);
}

static struct bytes copy(struct tree *tree, struct bytes text)
{
    const struct doc doc = text.size > 0 ? tree_copy_text(tree, text) : doc_null();

    return doc.type == DOC_STRING ? doc_bytes(&doc) : bytes_of_string("");
}

static struct object_key copy_key(struct tree *tree, const struct object_key *key)
{
    return (struct object_key){.group = copy(tree, key->group),
        .resource = copy(tree, key->resource),
        .namespace = copy(tree, key->namespace),
        .name = copy(tree, key->name)};
}

static enum err add_step(struct rollback_sequence *sequence, const struct rollback_step *step)
{
    const struct rollback_step own = {
        .verb = step->verb, .kind = step->kind, .key = copy_key(&sequence->plan.tree, &step->key)};
    const enum err err = rollback_add(&sequence->plan, &own);

    if (err == ERR_OK && step->wanted.type != DOC_NULL &&
        (step->kind->builtin == KIND_SERVICE || rollback_is_workload(step->kind))) {
        return map_set(&sequence->restarted, own.key.namespace, sequence);
    }
    return err;
}

/* Every plan repeats the `keep` lines of the one before. */
static enum err add_line(struct rollback_sequence *sequence, struct rollback_consequence line)
{
    struct tree *tree = &sequence->plan.tree;

    if (line.effect == ROLLBACK_KEEPS && tree->err == ERR_OK) {
        const struct arena_mark mark = arena_mark(tree->arena);
        const struct bytes text = text_format(tree->arena, "%.*s/%.*s/%.*s/%.*s/%.*s",
            TEXT_OF(line.key.group), TEXT_OF(line.key.resource), TEXT_OF(line.key.namespace),
            TEXT_OF(line.key.name), TEXT_OF(line.why));

        if (map_get(&sequence->kept, text) != NULL) {
            arena_release(tree->arena, mark);
            return ERR_OK;
        }
        tree->err = text.size == 0 ? ERR_NO_MEMORY : map_set(&sequence->kept, text, sequence);
    }
    line.key = copy_key(tree, &line.key);
    line.volume = copy(tree, line.volume);
    line.why = copy(tree, line.why);
    line.guard = NULL;
    return rollback_add_consequence(&sequence->plan, &line);
}

enum err rollback_sequence_add(struct rollback_sequence *sequence, const struct rollback *entry,
    const struct rollback_outcome *outcome)
{
    struct object_map_cursor cursor;
    struct object *object;
    enum err err = sequence->entries < ROLLBACK_SEQUENCE_ENTRIES_MAX ? ERR_OK : ERR_TOO_MANY;

    for (uint32_t i = 0; err == ERR_OK && i < entry->count; i++) {
        err = add_step(sequence, &entry->steps[i]);
    }
    for (uint32_t i = 0; err == ERR_OK && i < entry->consequences_count; i++) {
        err = add_line(sequence, entry->consequences[i]);
    }
    if (err != ERR_OK || outcome == NULL) {
        return err;
    }
    sequence->plan.is_incomplete |= entry->is_incomplete;
    sequence->views[++sequence->entries] = view_ref(outcome->settled);
    object_map_seek(&cursor, &outcome->changed, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        object_unref(object_map_put(&sequence->changed, object_ref(object)));
    }
    return ERR_OK;
}

bool rollback_sequence_changes_webhook(const struct rollback_sequence *sequence,
    const struct object *configuration, struct bytes namespace)
{
    return object_revision(configuration) > view_stat(sequence->views[0])->revision ||
           map_get(&sequence->restarted, namespace) != NULL;
}
