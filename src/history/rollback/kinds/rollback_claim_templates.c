/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A StatefulSet creates an empty claim for each one that is missing. If the data of such a claim is
 * in the trash, the claim therefore returns with the StatefulSet, even if it is outside the scope.
 */
#include "history/rollback/rollback_impl.h"

#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/kinds/rollback_trash.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

/* Remove `word` and a hyphen from the start of `text`. */
static bool skip_word(struct bytes *text, struct bytes word)
{
    if (text->size <= word.size || text->base[word.size] != '-' ||
        !bytes_are_equal(bytes_of(text->base, word.size), word)) {
        return false;
    }
    *text = bytes_of(text->base + word.size + 1, text->size - word.size - 1);
    return true;
}

/* Whether the claim is TEMPLATE-SET-ORDINAL for a pod of the restored StatefulSet. */
static bool is_used_by(const struct rollback_step *set, struct bytes claim)
{
    const struct doc *spec = GET(&set->wanted, StatefulSet.spec);
    const uint64_t first = (uint64_t)GET_INT(spec, StatefulSetSpec.ordinals.start);

    FOR_EACH (template, GET_LIST(spec, StatefulSetSpec.volumeClaimTemplates)) {
        struct bytes rest = claim;
        uint64_t ordinal;

        if (skip_word(&rest, GET_TEXT(template, PersistentVolumeClaim.metadata.name)) &&
            skip_word(&rest, set->key.name) && text_read_uint(rest, &ordinal) && ordinal >= first &&
            ordinal - first < (uint64_t)GET_INT(spec, StatefulSetSpec.replicas)) {
            return true;
        }
    }
    return false;
}

static bool has_step(const struct rollback *plan, const struct object *claim)
{
    for (uint32_t i = 0; i < plan->count; i++) {
        if (plan->steps[i].then == claim) {
            return true;
        }
    }
    return false;
}

/* `set` is a copy, because new steps move the others. */
static enum err plan_claims(struct rollback_planner *planner, struct rollback_step set)
{
    const struct rollback_source *source = planner->source;
    const struct object *claim;
    struct view_list claims;

    lookup_list(&claims, source->then, KIND_PERSISTENT_VOLUME_CLAIM, set.key.namespace);
    while ((claim = view_list_next(&claims)) != NULL) {
        const struct object_key key = lookup_key(claim);

        if (is_used_by(&set, key.name) && view_get(source->now, &key) == NULL &&
            !rollback_is_terminating(claim) && rollback_trash_has_data(source->now, claim) &&
            !has_step(planner->rollback, claim)) {
            TRY(rollback_plan_object(planner, builtin_kind(KIND_PERSISTENT_VOLUME_CLAIM), &key));
        }
    }
    return ERR_OK;
}

enum err rollback_claim_plan_templates(struct rollback_planner *planner)
{
    const struct rollback *plan = planner->rollback;
    const uint32_t count = plan->count;
    struct rollback_source whole = *planner->source;
    struct rollback_planner inner = *planner;
    enum err err = ERR_OK;

    if (planner->options->is_exact || whole.is_fork) {
        return ERR_OK;
    }
    whole.after = NULL; /* A controller deleted the claims after the reverted change. */
    inner.source = &whole;
    for (uint32_t i = 0; err == ERR_OK && i < plan->count; i++) {
        if (plan->steps[i].kind->builtin == KIND_STATEFUL_SET) {
            err = plan_claims(&inner, plan->steps[i]);
        }
        plan->steps[i].is_optional |= i >= count;
    }
    return err;
}
