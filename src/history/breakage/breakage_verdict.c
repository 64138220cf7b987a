/* SPDX-License-Identifier: Apache-2.0 */
#include "history/breakage/breakage_verdict.h"

#include "base/text.h"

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
    const char *name = finding->is_uncertain ? "uncertain" : "breakage";
    struct doc list;

    tree_set(tree, &item, "check", doc_text(finding->check));
    tree_set(tree, &item, "id", doc_string(finding->id));
    tree_set(tree, &item, "when", doc_text(finding->is_latent ? "restart" : "now"));
    tree_set(tree, &item, "why", doc_string(finding->why));
    if (finding->accepted.size > 0) {
        name = "accepted";
        tree_set(tree, &item, "reason", doc_string(finding->accepted));
    }
    list = tree_count(tree_at(answer, name)) > 0 ? *tree_at(answer, name) : doc_array();
    tree_append(tree, &list, item);
    tree_set(tree, answer, name, list);
}

void breakage_verdict_set(struct tree *tree, struct doc *answer)
{
    const char *verdict = "fine";

    if (tree_count(tree_at(answer, "breakage")) > 0 ||
        (tree_int(answer, "dataLoss") > 0 && !tree_is_true(answer, "deleteData"))) {
        verdict = "breaks";
    } else if (tree_count(tree_at(answer, "uncertain")) > 0 ||
               tree_count(tree_at(answer, "notChecked")) > 0 || tree_int(answer, "refused") > 0 ||
               tree_is_true(answer, "incomplete")) {
        verdict = "uncertain";
    }
    tree_set(tree, answer, "verdict", doc_text(verdict));
}
