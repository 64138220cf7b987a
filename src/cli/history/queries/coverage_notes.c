/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/queries/coverage_notes.h"

#include <stdio.h>

#include "base/text.h"
#include "cli/output/word_wrap.h"
#include "schema/history/history_field.h"

const struct doc *coverage_notes_of(const struct doc *answer)
{
    return GET(answer, CoveredResult.coverage.missing);
}

bool coverage_notes_has(const struct doc *answer, const char *reason)
{
    FOR_EACH (omission, coverage_notes_of(answer)) {
        if (reason == NULL || TEXT_IS(omission, Omission.reason, reason)) {
            return true;
        }
    }
    return false;
}

void coverage_notes_print(const struct doc *omissions)
{
    FOR_EACH (omission, omissions) {
        if (!TEXT_IS(omission, Omission.reason, "limit")) {
            word_wrap_format(
                stderr, "Warning: %.*s.", TEXT_OF(GET_TEXT(omission, Omission.message)));
        }
    }
}

void coverage_notes_print_answer(const struct doc *answer)
{
    const struct bytes clamped = GET_TEXT(answer, RangeResult.clamped);

    if (clamped.size > 0 && !coverage_notes_has(answer, "retention")) {
        word_wrap_format(
            stderr, "The start time is %.*s: starting at the oldest revision.", TEXT_OF(clamped));
    }
    coverage_notes_print(coverage_notes_of(answer));
}

void coverage_notes_merge(struct tree *tree, const struct doc *earlier, struct doc *page)
{
    struct doc *covered = tree_member(page, KEY_OF(CoveredResult.coverage));
    const struct doc *own = GET(covered, Coverage.missing);
    struct doc missing = own != NULL ? tree_shallow(tree, own) : doc_array();

    FOR_EACH (omission, GET_LIST(earlier, CoveredResult.coverage.missing)) {
        if (!TEXT_IS(omission, Omission.reason, "limit") && !tree_has(&missing, omission)) {
            tree_append(tree, &missing, *omission);
        }
    }
    if (covered != NULL && missing.count > 0) {
        SET_FIELD(tree, covered, Coverage.missing, missing);
        SET_FIELD(tree, covered, Coverage.complete, doc_bool(false));
    }
}

void coverage_notes_print_entries(uint64_t first)
{
    struct error sentence = {0};

    (void)coverage_start_fail_entry(first, "part of the range is ", &sentence);
    word_wrap_format(stderr, "Warning: %s.", sentence.text);
}
