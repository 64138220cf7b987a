/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/common/reaction_write.h"

#include "base/try.h"
#include "schema/field/field.h"

enum err reaction_write(struct reaction *reaction, const struct tree *tree, enum builtin kind,
    struct doc doc, bool is_new)
{
    TRY(tree->err);
    return reaction_decide(
        reaction, is_new ? DECISION_CREATE : DECISION_UPDATE, builtin_kind(kind), doc);
}

enum err reaction_create(
    struct reaction *reaction, const struct tree *tree, enum builtin kind, struct doc doc)
{
    return reaction_write(reaction, tree, kind, doc, true);
}

enum err reaction_update(
    struct reaction *reaction, const struct tree *tree, enum builtin kind, struct doc doc)
{
    return reaction_write(reaction, tree, kind, doc, false);
}

enum err reaction_delete(struct reaction *reaction, enum builtin kind, struct doc doc)
{
    return reaction_decide(reaction, DECISION_DELETE, builtin_kind(kind), doc);
}

enum err reaction_force_delete_pod(struct reaction *reaction, struct doc pod)
{
    TRY(reaction_delete(reaction, KIND_POD, pod));
    reaction->decisions[reaction->decisions_count - 1].grace_seconds = 0;
    return ERR_OK;
}

enum err reaction_update_status(struct reaction *reaction, struct tree *tree, enum builtin kind,
    const struct doc *owner, struct doc status)
{
    uint32_t earlier = reaction->decisions_count;
    struct doc updated = tree_shallow(tree, owner);

    SET_FIELD(tree, &updated, Object.status, status);
    TRY(reaction_update(reaction, tree, kind, updated));
    reaction->decisions[earlier].is_fence = earlier > 0;
    return ERR_OK;
}

void reaction_requeue_at(struct reaction *reaction, uint64_t at_ms)
{
    if (reaction->again_ms == 0 || at_ms < reaction->again_ms) {
        reaction->again_ms = at_ms;
    }
}
