/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps Helm's records consistent, and says what deployment tools believe after a plan. */
#include "history/rollback/rollback_impl.h"

#include "base/auto.h"
#include "base/map.h"
#include "base/text.h"
#include "history/releases/undo/release_undo.h"
#include "schema/field/field.h"
#include "state/registry/type_registry.h"

/* Whether the step gives a Helm record the status that it had at the target. */
static bool restores_record(const struct rollback_step *step)
{
    struct bytes status;

    return step->verb <= ROLLBACK_UNDELETE && release_is_helm_record(step->then) &&
           object_peek_label(step->then, bytes_of_string("status"), &status) &&
           bytes_are_equal(status, tree_text(GET(&step->wanted, Object.metadata.labels), "status"));
}

static void put(struct object_map *map, struct bytes key, const struct object *object)
{
    object_unref(object == NULL ? object_map_delete(map, key)
                                : object_map_put(map, object_ref((void *)(uintptr_t)object)));
}

static struct view *view_of(const struct rollback_planner *planner, const struct object_map *map)
{
    return view_create(map, NULL, NULL, view_stat(planner->source->now));
}

static enum err add_line(struct rollback_planner *planner, enum rollback_effect effect,
    const struct object *object, struct bytes why)
{
    struct rollback_consequence line = {.effect = effect, .why = why};
    const enum err err = object_key_decode(object_key_encoded(object), &line.key);

    if (err != ERR_OK) {
        return err;
    }
    line.kind = registry_kind_of(planner->source->now, &line.key);
    return line.kind != NULL ? rollback_add_consequence(planner->rollback, &line) : ERR_OK;
}

/* Remove the step at `place` if it would make a second revision the deployed one. */
static enum err review_record(
    struct rollback_planner *planner, struct object_map *planned, uint32_t place)
{
    AUTO(view_release) struct view *view = view_of(planner, planned);
    struct rollback *plan = planner->rollback;
    const struct rollback_step step = plan->steps[place];
    const struct bytes pending = release_undo_pending(planner->tree, step.then);

    if (release_undo_rival(view, step.then) == NULL ||
        (step.now != NULL && release_undo_rival(view, step.now) != NULL)) {
        return pending.size > 0 ? add_line(planner, ROLLBACK_WARNS, step.then, pending) : ERR_OK;
    }
    put(planned, object_key_encoded(step.then), step.now);
    memmove(&plan->steps[place], &plan->steps[place + 1], (--plan->count - place) * sizeof step);
    return add_line(planner, ROLLBACK_KEEPS, step.then,
        bytes_of_string("Helm would have two deployed revisions"));
}

static enum err add_beliefs(struct rollback_planner *planner, const struct object_map *planned)
{
    AUTO(view_release) struct view *view = view_of(planner, planned);
    const struct release_views views = {planner->source->then, planner->source->after, view};
    const struct rollback *plan = planner->rollback;
    AUTO(map_deinit) struct map owners = {0};
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err = ERR_OK;

    /* The digest covers random UIDs, so users cannot predict it. */
    memcpy(seed, &view_stat(view)->digest, sizeof seed);
    map_init(&owners, seed, MAP_COUNT_MAX);
    for (uint32_t i = 0; err == ERR_OK && i < plan->count; i++) {
        const struct rollback_step *step = &plan->steps[i];
        const struct object *object = step->now != NULL ? step->now : step->then;
        const struct bytes owner = release_undo_owner(planner->tree, object);
        struct release_belief belief;

        if (step->verb == ROLLBACK_RESTART || owner.size == 0 || map_get(&owners, owner) != NULL) {
            continue;
        }
        err = map_set(&owners, owner, planner);
        belief = release_undo_belief(planner->tree, &views, object);
        if (err == ERR_OK && belief.record != NULL) {
            err = add_line(planner, ROLLBACK_WARNS, belief.record, belief.text);
        }
    }
    return err == ERR_OK ? planner->tree->err : err;
}

enum err rollback_releases_review(struct rollback_planner *planner)
{
    AUTO(object_map_deinit) struct object_map planned = {0}; /* As far as Helm's records go. */
    const struct rollback *plan = planner->rollback;
    enum err err = ERR_OK;

    if (planner->source->is_fork || planner->options->is_exact) {
        return ERR_OK;
    }
    object_map_ref(view_map(planner->source->now), &planned);
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct rollback_step *step = &plan->steps[i];

        if (step->verb == ROLLBACK_DELETE && release_is_helm_record(step->now)) {
            put(&planned, object_key_encoded(step->now), NULL);
        } else if (restores_record(step)) {
            put(&planned, object_key_encoded(step->then), step->then);
        }
    }
    for (uint32_t i = plan->count; err == ERR_OK && i-- > 0;) {
        if (restores_record(&plan->steps[i])) {
            err = review_record(planner, &planned, i);
        }
    }
    return err == ERR_OK ? add_beliefs(planner, &planned) : err;
}
