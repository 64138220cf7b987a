/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/prediction/rollback_sequence.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/rollback_impl.h"
#include "schema/builtin.h"

static void init_map(struct map *map, const struct view *view)
{
    uint8_t seed[SIPHASH_KEY_SIZE];

    memcpy(seed, &view_stat(view)->digest, sizeof seed);
    map_init(map, seed, MAP_COUNT_MAX);
}

void rollback_sequence_init(struct rollback_sequence *sequence, struct view *now)
{
    *sequence = (struct rollback_sequence){.arena.size_max = ROLLBACK_SEQUENCE_MEMORY_MAX,
        .views = {view_ref(now)},
        .plan.tree.arena = &sequence->arena};
    init_map(&sequence->restarted, now);
    init_map(&sequence->warned, now);
}

void rollback_sequence_deinit(struct rollback_sequence *sequence)
{
    for (uint32_t i = 0; i <= sequence->entries; i++) {
        view_release(&sequence->views[i]);
    }
    object_map_deinit(&sequence->changed);
    map_deinit(&sequence->restarted);
    map_deinit(&sequence->warned);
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

    TRY(rollback_add(&sequence->plan, &own));
    if (step->kind->builtin == KIND_SERVICE || rollback_is_workload(step->kind)) {
        return map_set(&sequence->restarted, own.key.namespace, sequence);
    }
    return ERR_OK;
}

static struct bytes text_of(struct arena *arena, const struct object_key *key)
{
    return text_format(arena, "%.*s/%.*s/%.*s/%.*s", TEXT_OF(key->group), TEXT_OF(key->resource),
        TEXT_OF(key->namespace), TEXT_OF(key->name));
}

static enum err add_key(struct map *set, struct arena *arena, const struct object_key *key)
{
    const struct bytes text = text_of(arena, key);

    return text.size == 0 ? ERR_NO_MEMORY : map_set(set, text, set);
}

/* Remove the `keep` lines of the objects that `entry` recreates, or has a newer line for. */
static enum err drop_outdated_keeps(
    struct rollback_sequence *sequence, const struct rollback *entry)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = ROLLBACK_SEQUENCE_MEMORY_MAX};
    AUTO(map_deinit) struct map newer = {0};
    struct rollback *plan = &sequence->plan;
    uint32_t count = 0;
    enum err err = ERR_OK;

    init_map(&newer, sequence->views[0]);
    for (uint32_t i = 0; err == ERR_OK && i < entry->count; i++) {
        if (entry->steps[i].now == NULL) {
            err = add_key(&newer, &scratch, &entry->steps[i].key);
        }
    }
    for (uint32_t i = 0; err == ERR_OK && i < entry->consequences_count; i++) {
        if (entry->consequences[i].effect == ROLLBACK_KEEPS) {
            err = add_key(&newer, &scratch, &entry->consequences[i].key);
        }
    }
    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        const struct rollback_consequence line = plan->consequences[i];

        if (line.effect != ROLLBACK_KEEPS ||
            map_get(&newer, text_of(&scratch, &line.key)) == NULL) {
            plan->consequences[count++] = line;
        }
    }
    plan->consequences_count = count;
    return err;
}

void rollback_sequence_drop_warned(const struct rollback_sequence *sequence, struct rollback *plan)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        const struct rollback_consequence line = plan->consequences[i];

        if (line.effect != ROLLBACK_WARNS ||
            map_get(&sequence->warned, text_of(plan->tree.arena, &line.key)) == NULL) {
            plan->consequences[count++] = line;
        }
    }
    plan->consequences_count = count;
}

static enum err add_line(struct rollback_sequence *sequence, struct rollback_consequence line)
{
    struct tree *tree = &sequence->plan.tree;

    line.key = copy_key(tree, &line.key);
    line.volume = copy(tree, line.volume);
    line.why = copy(tree, line.why);
    line.guard = NULL;
    if (line.effect == ROLLBACK_WARNS) {
        TRY(add_key(&sequence->warned, &sequence->arena, &line.key));
    }
    return rollback_add_consequence(&sequence->plan, &line);
}

enum err rollback_sequence_add(struct rollback_sequence *sequence, const struct rollback *entry,
    const struct rollback_outcome *outcome)
{
    struct object_map_cursor cursor;
    struct object *object;

    if (sequence->entries >= ROLLBACK_SEQUENCE_ENTRIES_MAX) {
        return ERR_TOO_MANY;
    }
    TRY(drop_outdated_keeps(sequence, entry));
    for (uint32_t i = 0; i < entry->count; i++) {
        TRY(add_step(sequence, &entry->steps[i]));
    }
    for (uint32_t i = 0; i < entry->consequences_count; i++) {
        TRY(add_line(sequence, entry->consequences[i]));
    }
    if (outcome == NULL) {
        return ERR_OK;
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

static bool is_selected(const struct doc *selector, const struct object *pod)
{
    for (uint32_t i = 0; i < selector->count; i++) {
        struct bytes value;

        if (!object_peek_label(pod, doc_key(&selector->members[i]), &value) ||
            !bytes_are_equal(value, doc_bytes(&selector->members[i].value))) {
            return false;
        }
    }
    return !rollback_is_terminating(pod);
}

/* A Service without a selector may have a server anywhere. */
static bool may_have_server(const struct view *view, const struct object_key *key)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = OBJECT_BODY_MAX};
    const struct object *service = view_get(view, key), *pod;
    struct view_list pods;
    struct doc selector;

    if (service == NULL ||
        doc_msgpack_decode(
            object_peek_value(service, "spec", "selector"), &scratch, &selector, NULL) != ERR_OK ||
        tree_count(&selector) == 0) {
        return service != NULL;
    }
    lookup_list(&pods, view, KIND_POD, key->namespace);
    while ((pod = view_list_next(&pods)) != NULL && !is_selected(&selector, pod)) {
    }
    return pod != NULL;
}

bool rollback_sequence_removes_server(
    const struct rollback_sequence *sequence, struct bytes namespace, struct bytes service)
{
    const struct object_key key = lookup_key_in(KIND_SERVICE, namespace, service);

    return may_have_server(sequence->views[0], &key) &&
           !may_have_server(rollback_sequence_view(sequence), &key);
}
