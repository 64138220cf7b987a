/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/cell.h"

#include "base/text.h"

static struct doc number_or_none(const struct doc *value)
{
    return value != NULL ? *value : doc_text("<none>");
}

struct doc cell_flow_distinguisher(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return cell_text_or(tree_at(object, "spec.distinguisherMethod.type"), "<none>");
}

struct doc cell_flow_dangling(struct tree *tree, const struct doc *object, int64_t now)
{
    const struct doc *conditions = tree_at(object, "status.conditions");

    (void)tree;
    (void)now;
    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        if (text_is(tree_text(&conditions->elements[i], "type"), "Dangling")) {
            return doc_string(tree_text(&conditions->elements[i], "status"));
        }
    }
    return doc_text("?");
}

struct doc cell_level_shares(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return number_or_none(tree_at(object, "spec.limited.nominalConcurrencyShares"));
}

struct doc cell_level_queues(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return number_or_none(tree_at(object, "spec.limited.limitResponse.queuing.queues"));
}

struct doc cell_level_hand_size(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return number_or_none(tree_at(object, "spec.limited.limitResponse.queuing.handSize"));
}

struct doc cell_level_queue_length(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return number_or_none(tree_at(object, "spec.limited.limitResponse.queuing.queueLengthLimit"));
}
