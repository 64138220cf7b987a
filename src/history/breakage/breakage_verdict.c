/* SPDX-License-Identifier: Apache-2.0 */
#include "history/breakage/breakage_verdict.h"

#include "base/text.h"
#include "schema/history/history_field.h"

struct bytes breakage_verdict_accepted(struct bytes lines, struct bytes id)
{
    struct bytes line;

    while (text_next(&lines, '\n', &line)) {
        line = text_trim(line);
        if (line.size > id.size && bytes_are_equal(bytes_of(line.base, id.size), id) &&
            text_begins(bytes_of(line.base + id.size, line.size - id.size), ": ")) {
            return text_trim(bytes_of(line.base + id.size + 1, line.size - id.size - 1));
        }
    }
    return bytes_of(NULL, 0);
}

void breakage_verdict_add(
    struct tree *tree, const struct breakage_finding *finding, struct doc item, struct doc *answer)
{
    field_id field = finding->is_uncertain ? FIELD(Plan.uncertain) : FIELD(Plan.breakage);
    struct doc list;

    SET_FIELD(tree, &item, BreakageFinding.check, doc_text(finding->check));
    SET_FIELD(tree, &item, BreakageFinding.id, doc_string(finding->id));
    SET_FIELD(tree, &item, BreakageFinding.when, doc_text(finding->is_latent ? "restart" : "now"));
    SET_FIELD(tree, &item, BreakageFinding.why, doc_string(finding->why));
    if (finding->accepted.size > 0) {
        field = FIELD(Plan.accepted);
        SET_FIELD(tree, &item, BreakageFinding.reason, doc_string(finding->accepted));
    }
    list = tree_count(field_get(answer, field)) > 0 ? *field_get(answer, field) : doc_array();
    tree_append(tree, &list, item);
    field_put(tree, answer, field, list);
}

/* An omitted consequence could be such an effect. */
static bool has_unpredicted_effect(const struct doc *answer)
{
    FOR_EACH (consequence, GET_LIST(answer, Plan.consequences)) {
        if (TEXT_IS(consequence, Consequence.effect, "unknown")) {
            return true;
        }
    }
    return GET_INT(answer, Plan.omitted) > 0 || GET_COUNT(answer, RollbackResult.notPredicted) > 0;
}

void breakage_verdict_set(struct tree *tree, struct doc *answer)
{
    const char *verdict = "fine";

    if (GET_COUNT(answer, Plan.breakage) > 0 ||
        (GET_INT(answer, Plan.dataLoss) > 0 && !GET_BOOL(answer, Plan.deleteData))) {
        verdict = "breaks";
    } else if (GET_COUNT(answer, Plan.uncertain) > 0 || GET_COUNT(answer, Plan.notChecked) > 0 ||
               GET_INT(answer, Plan.refused) > 0 || GET_BOOL(answer, Plan.incomplete) ||
               has_unpredicted_effect(answer)) {
        verdict = "uncertain";
    }
    SET_FIELD(tree, answer, Plan.verdict, doc_text(verdict));
}
