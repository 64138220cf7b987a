/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/node_selector.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

enum { ARENA_MAX = 16 << 20 };

/* The operators of label selectors, in their order; Gt and Lt are the node's own. */
static const char *const operators[] = {"In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"};

static enum err read_requirement(
    const struct doc *doc, struct arena *arena, struct label_requirement *requirement)
{
    const struct doc *values = GET(doc, NodeSelectorRequirement.values);
    struct bytes word = GET_TEXT(doc, NodeSelectorRequirement.operator);
    uint32_t count = tree_count(values);
    uint8_t op = 0;

    while (op <= LABEL_BELOW && !text_is(word, operators[op])) {
        op++;
    }
    if (op > LABEL_BELOW || ((op == LABEL_ABOVE || op == LABEL_BELOW) && count != 1)) {
        return ERR_INVALID;
    }
    *requirement = (struct label_requirement){
        .key = GET_TEXT(doc, NodeSelectorRequirement.key), .op = op, .value_count = count};
    requirement->values = arena_alloc_array(arena, count, sizeof *requirement->values);
    if (requirement->values == NULL) {
        return arena_refusal(arena, count * sizeof *requirement->values);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (values->elements[i].type != DOC_STRING) {
            return ERR_INVALID;
        }
        requirement->values[i] = doc_bytes(&values->elements[i]);
    }
    return ERR_OK;
}

static enum err read_requirements(
    const struct doc *list, struct arena *arena, struct label_selector *selector)
{
    uint32_t count = tree_count(list);

    *selector = (struct label_selector){.count = count, .capacity = count};
    selector->items = arena_alloc_array(arena, count, sizeof *selector->items);
    if (selector->items == NULL) {
        return arena_refusal(arena, count * sizeof *selector->items);
    }
    for (uint32_t i = 0; i < count; i++) {
        TRY(read_requirement(&list->elements[i], arena, &selector->items[i]));
    }
    return ERR_OK;
}

enum err node_selector_read_term(
    const struct doc *doc, struct arena *arena, struct node_selector_term *term)
{
    TRY(read_requirements(GET(doc, NodeSelectorTerm.matchExpressions), arena, &term->labels));
    return read_requirements(GET(doc, NodeSelectorTerm.matchFields), arena, &term->fields);
}

bool node_selector_term_matches(
    const struct node_selector_term *term, struct bytes node_name, const struct doc *labels)
{
    struct doc_member name = {.key = (const uint8_t *)"metadata.name",
        .key_size = sizeof "metadata.name" - 1,
        .value = doc_string(node_name)};
    struct doc fields = {.type = DOC_OBJECT, .count = 1, .members = &name};

    return term->labels.count + term->fields.count > 0 &&
           label_selector_matches(&term->labels, labels) &&
           label_selector_matches(&term->fields, &fields);
}

bool node_selector_matches(const struct doc *selector, const struct doc *node)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};

    FOR_EACH (doc, GET_LIST(selector, NodeSelector.nodeSelectorTerms)) {
        struct node_selector_term term = {0};

        if (node_selector_read_term(doc, &arena, &term) == ERR_OK &&
            node_selector_term_matches(
                &term, GET_TEXT(node, Node.metadata.name), GET(node, Node.metadata.labels))) {
            return true;
        }
    }
    return selector == NULL;
}
