/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Says what the answer to a query leaves out, and how to get it. Defaults that hold for every
 * answer are named only on a terminal, or if the answer is empty.
 */
#include "base/text.h"
#include "cli/history/history_command.h"
#include "cli/output/word_wrap.h"
#include "schema/field/field.h"

#define NOTE(...) word_wrap_format(stderr, __VA_ARGS__)

int64_t history_command_count_unlisted(const struct doc *answer)
{
    const struct doc *range = tree_at(answer, "range");

    return tree_int(range, "to") - tree_int(range, "after") - tree_count(tree_at(answer, "items"));
}

static bool is_on_terminal(void)
{
    return terminal_style_of(stdout).columns > 0;
}

static long long last_revision(const struct doc *items)
{
    return tree_count(items) == 0
               ? 0
               : tree_int(tree_at(&items->elements[items->count - 1], "who"), "revision");
}

static void note_omissions(const struct doc *omissions)
{
    FOR_EACH (omission, omissions) {
        NOTE("Warning: %.*s.", TEXT_OF(tree_text(omission, "message")));
    }
}

static void note_incomplete(const struct doc *answer)
{
    FOR_EACH (omission, tree_at(answer, "omitted")) {
        if (!text_is(tree_text(omission, "reason"), "permissions")) {
            NOTE("Warning: %.*s.", TEXT_OF(tree_text(omission, "message")));
        }
    }
}

static void note_release(const struct doc *answer)
{
    if (tree_is_true(answer, "more")) {
        NOTE("This release has too many changes to show: select some with TYPE.");
    } else if (tree_is_true(answer, "restricted")) {
        NOTE("You see only what you may list. With a role in one namespace, name it with -n.");
    } else if (tree_count(tree_at(answer, "items")) == 0) {
        NOTE("No changes of this release were found.");
    }
    if (tree_is_true(tree_at(answer, "release"), "truncated")) {
        NOTE("Warning: the start of this release is no longer retained.");
    }
    note_incomplete(answer);
}

static void note_entry(const struct query_question *question, const struct doc *answer)
{
    const long long count = history_command_count_unlisted(answer);
    const struct bytes release = tree_text(tree_at(answer, "items.0.who.release"), "id");

    /* Only a user who may list everything is told whether there are other writes. */
    if (tree_is_true(answer, "more")) {
        NOTE("This entry has too many writes to show: select some with -n or TYPE.");
    } else if (tree_is_true(answer, "restricted")) {
        NOTE("You see only what you may list: try -n NAMESPACE, TYPE/NAME or --all.");
    } else if (question->namespace.size + question->type.size > 0) {
        NOTE("Any other writes of this entry are not shown: omit -n and TYPE.");
    } else if (count > 0) {
        NOTE("%lld write%s of this entry %s not shown. %s", count, count == 1 ? "" : "s",
            count == 1 ? "is" : "are",
            question->all.size == 0 ? "Add --all for automatic changes."
                                    : "reckon log show also lists internal and refused writes.");
    }
    note_incomplete(answer);
    if (release.size > 0 && !text_begins(release, "apply:")) {
        NOTE("This is part of a release: reckon show %.*s prints all of it.", TEXT_OF(release));
    }
}

static void note_defaults(const struct query_question *question, const struct doc *answer)
{
    const bool is_empty = tree_count(tree_at(answer, "items")) == 0;
    const struct schema_kind *kind =
        question->type.size > 0 ? schema_kind_named(question->type) : NULL;
    const bool is_in_namespace = question->namespace.size > 0 && question->name.size == 0 &&
                                 (kind == NULL || kind->is_namespaced);

    if (is_empty && is_in_namespace) {
        NOTE("No changes found in the namespace %.*s: use -n for another, or -A for all.",
            TEXT_OF(question->namespace));
    } else if (is_empty) {
        NOTE("No changes found.");
    } else if (is_in_namespace && is_on_terminal()) {
        NOTE("This is only the namespace %.*s: use -A for all.", TEXT_OF(question->namespace));
    }
    if (question->all.size == 0 && (is_empty || is_on_terminal())) {
        NOTE("Status and other automatic changes are hidden: add --all to see them.");
    }
}

/* --to selects whole entries, so it could not get past a list that lies within one. */
static bool spans_entries(const struct doc *items)
{
    return tree_count(items) > 1 &&
           tree_int(tree_at(items, "0.who"), "entry") !=
               tree_int(tree_at(&items->elements[items->count - 1], "who"), "entry");
}

static void note_history(const struct query_question *question, const struct doc *answer)
{
    const struct doc *oldest = tree_at(answer, "oldest"), *items = tree_at(answer, "items");

    if (tree_is_true(answer, "more") && spans_entries(items)) {
        NOTE("Older changes exist: use --last N to list more, or continue with --to %lld%s.",
            last_revision(items) - 1,
            tree_is_true(answer, "splitsEntry") ? ", which lists the last entry again, in full"
                                                : "");
    } else if (tree_is_true(answer, "more")) {
        NOTE("Older changes exist: use --last N to list more.");
    }
    FOR_EACH (item, items) {
        if (tree_at(item, "release") != NULL) {
            NOTE("Each release is one row: reckon show %.*s prints its objects.",
                TEXT_OF(tree_text(tree_at(item, "release"), "title")));
            break;
        }
    }
    if (oldest != NULL) {
        NOTE("Changes up to revision %lld (%.*s) are no longer retained. A backup may have them.",
            (long long)tree_int(oldest, "revision"), TEXT_OF(tree_text(oldest, "time")));
    }
    if (question->grep.size > 0 && question->secrets.size == 0) {
        NOTE("The values of Secrets were not searched: add --show-secrets, which needs "
             "permission to read Secrets.");
    }
    note_omissions(tree_at(answer, "omitted"));
}

static void note_why(const struct query_question *question, const struct doc *answer)
{
    if (tree_is_true(answer, "more")) {
        NOTE("The chain reached its limit: run reckon why on the last object with --to %lld.",
            last_revision(tree_at(answer, "steps")));
    } else {
        NOTE("The last step is revision %lld, which reckon show prints in full.",
            last_revision(tree_at(answer, "steps")));
    }
    if (question->all.size == 0 && is_on_terminal()) {
        NOTE("Only the newest cause of each step is followed: add --all for the others.");
    }
}

void history_command_print_notes(const struct query_question *question, const struct doc *answer)
{
    (void)fflush(stdout);
    if (tree_text(answer, "clamped").size > 0) {
        NOTE("The start time is %.*s: starting at the oldest revision.",
            TEXT_OF(tree_text(answer, "clamped")));
    }
    if (question->release.size > 0) {
        note_release(answer);
    } else if (question->revision.size > 0) {
        note_entry(question, answer);
    } else if (question->verb == QUERY_HISTORY || question->verb == QUERY_DIFF) {
        note_defaults(question, answer);
        note_history(question, answer);
    } else if (question->verb == QUERY_WHY) {
        note_why(question, answer);
    }
    if (question->verb == QUERY_WHY || question->verb == QUERY_BLAME) {
        note_omissions(tree_at(answer, "omitted"));
    }
    note_omissions(tree_at(answer, "notChecked"));
}
