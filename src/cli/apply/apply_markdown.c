/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/apply/apply_markdown.h"

#include "base/auto.h"
#include "base/shown_text.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/history/change_print.h"
#include "cli/history/rollback/plan_print.h"
#include "schema/history/history_field.h"

enum {
    MEMORY_MAX = 1 << 30,
    TEXT_MAX = 1000,        /* Bytes of one message, or of one line of the diff. */
    BACKTICKS_MAX = 16,     /* Renderers limit the length of a code span's delimiter. */
    OBJECT_LINES_MAX = 200, /* So that one object does not displace the others. */
    SHARE_MAX = 1500,       /* Bytes that are kept free for each later object. */
    /* No item begins after this. The rest is for that item, headings and counts. */
    CONTENT_MAX = APPLY_MARKDOWN_SIZE_MAX - 6 * TEXT_MAX
};

struct comment {
    struct tree tree; /* Temporary data, and the first failure. */
    struct buffer *out;
};

__attribute__((format(printf, 2, 3))) static void put(
    struct comment *comment, const char *format, ...)
{
    struct bytes text = {0};
    va_list arguments;

    va_start(arguments, format);
    if (comment->tree.err == ERR_OK) {
        comment->tree.err = text_vformat(comment->tree.arena, &text, format, arguments);
    }
    va_end(arguments);
    if (comment->tree.err == ERR_OK) {
        comment->tree.err = buffer_append(comment->out, text.base, text.size);
    }
}

static bool is_full(const struct comment *comment)
{
    return comment->out->size >= CONTENT_MAX;
}

static void put_start(struct comment *comment, struct bytes text, size_t size)
{
    const struct bytes start = bytes_of(
        text.base, text.size <= size ? text.size : utf8_valid_size(bytes_of(text.base, size)));

    put(comment, "%.*s%s", TEXT_OF(start), start.size < text.size ? "…" : "");
}

/* Append `prefix` and a code span, whose delimiter is longer than any run of backticks in it. */
static void put_code(struct comment *comment, const char *prefix, struct bytes raw)
{
    static const char backticks[BACKTICKS_MAX + 2] = "`````````````````";
    const struct bytes text = shown_text_make(comment->tree.arena, raw, false);
    int run = 0, longest = 0;
    size_t size = 0;

    if (text.size == 0) {
        return;
    }
    for (; size < text.size && size < TEXT_MAX && longest < BACKTICKS_MAX; size++) {
        run = text.base[size] == '`' ? run + 1 : 0;
        longest = run > longest ? run : longest;
    }
    put(comment, "%s%.*s%s", prefix, longest + 1, backticks, longest > 0 ? " " : "");
    put_start(comment, text, size);
    put(comment, "%s%.*s", longest > 0 ? " " : "", longest + 1, backticks);
}

/* -- Lists ------------------------------------------------------------------------------------- */

static void put_message(struct comment *comment, const struct doc *item)
{
    put_code(
        comment, "", item->type == DOC_STRING ? doc_bytes(item) : GET_TEXT(item, Omission.message));
}

static void put_finding(struct comment *comment, const struct doc *finding)
{
    put_code(comment, "", plan_print_name(finding, comment->tree.arena));
    put_code(comment,
        TEXT_IS(finding, BreakageFinding.when, "restart") ? ", at its next restart: " : ": ",
        GET_TEXT(finding, BreakageFinding.why));
    put_code(comment, ". ID: ", GET_TEXT(finding, BreakageFinding.id));
    put_code(comment, ". Reason: ", GET_TEXT(finding, BreakageFinding.reason));
}

static void put_consequence(struct comment *comment, const struct doc *consequence)
{
    put_code(comment, "", plan_print_consequence(consequence, comment->tree.arena));
}

static void put_list(struct comment *comment, const char *title, const struct doc *items,
    void (*put_item)(struct comment *comment, const struct doc *item))
{
    if (tree_count(items) > 0) {
        put(comment, "\n### %s (%u)\n\n", title, items->count);
    }
    FOR_EACH (item, items) {
        if (is_full(comment)) {
            put(comment, "- %u not shown, to fit the size limit\n",
                items->count - (uint32_t)INDEX_OF(item));
            break;
        }
        put(comment, "- ");
        put_item(comment, item);
        put(comment, "\n");
    }
}

/* -- The diff ---------------------------------------------------------------------------------- */

/* A comment has more readers than a Secret. Annotations can hold copies or checksums of its values,
 * and sizes help to guess them. */
static struct doc hide_values(struct tree *tree, const struct doc *visible)
{
    struct doc fields = doc_array();

    FOR_EACH (field, visible) {
        struct doc hidden = doc_object();

        SET_TEXT(tree, &hidden, FieldChange.path, GET_TEXT(field, FieldChange.path));
        if (HAS(field, FieldChange.before)) {
            SET_FIELD(tree, &hidden, FieldChange.before, doc_text("hidden"));
        }
        if (HAS(field, FieldChange.after)) {
            SET_FIELD(tree, &hidden, FieldChange.after, doc_text("hidden"));
        }
        tree_append(tree, &fields, hidden);
    }
    return fields;
}

/* An item for change_print_item() with only the fields to show. */
static struct doc item_of(struct tree *tree, const struct doc *change)
{
    const struct doc *contents = GET(change, PlanChange.contents);
    const struct doc *fields = contents != NULL ? contents : change_print_fields(change);
    struct doc item = doc_object();

    if (fields != NULL) {
        SET_FIELD(tree, &item, Change.fields,
            TEXT_IS(change, PlanChange.kind, "secret") ? hide_values(tree, fields) : *fields);
    }
    return item;
}

static const char *action_label(struct bytes action)
{
    if (text_is(action, "create")) {
        return "+ create";
    }
    return text_is(action, "delete") ? "- delete" : "! change";
}

static void put_heading(struct comment *comment, const struct doc *change)
{
    struct arena *arena = comment->tree.arena;
    const struct bytes action = GET_TEXT(change, PlanChange.action);
    const struct bytes rename = change_print_rename(change, arena);

    put(comment, "%s ", action_label(action));
    put_start(comment,
        shown_text_make(arena,
            text_format(arena, "%.*s%s%.*s", TEXT_OF(plan_print_name(change, arena)),
                rename.size > 0 ? ", " : "", TEXT_OF(rename)),
            false),
        TEXT_MAX);
    put(comment, "\n");
}

/* Each line starts with a sign or four spaces, so none can close the code block. No line begins
 * after the comment has reached `size_max`. Returns false if only the heading is shown. */
static bool put_change(struct comment *comment, const struct doc *change, size_t size_max)
{
    AUTO(buffer_deinit) struct buffer printed = {.size_max = MEMORY_MAX};
    const struct doc shown = item_of(&comment->tree, change);
    struct bytes rest, line;

    put_heading(comment, change);
    if (!HAS(&shown, Change.fields)) {
        return !TEXT_IS(change, PlanChange.action, "create");
    }
    if (comment->out->size >= size_max) {
        return GET_COUNT(&shown, Change.fields) == 0;
    }
    if (comment->tree.err == ERR_OK) {
        /* With one column, the old and the new value get a line each. */
        comment->tree.err =
            change_print_item(&(struct change_print){.columns = 1}, &shown, &printed);
    }
    rest = buffer_bytes(&printed);
    (void)text_next(&rest, '\n', &line); /* Its heading. */
    for (unsigned count = 0; text_next(&rest, '\n', &line); count++) {
        const bool has_sign =
            text_begins(line, "    +") || text_begins(line, "    -") || text_begins(line, "     ");
        size_t skipped = 0;

        if (has_sign) {
            skipped = strlen("    +");
        } else if (text_begins(line, "  ")) {
            skipped = 2;
        }
        if (count == OBJECT_LINES_MAX || comment->out->size >= size_max) {
            put(comment, "# The rest of this change is not shown.\n");
            break;
        }
        put(comment, "%c   %s", has_sign ? line.base[skipped - 1] : ' ', has_sign ? "  " : "");
        put_start(comment, bytes_of(line.base + skipped, line.size - skipped), TEXT_MAX);
        put(comment, "\n");
    }
    return true;
}

static void put_diff(struct comment *comment, const struct doc *changes)
{
    const size_t room = is_full(comment) ? 0 : CONTENT_MAX - comment->out->size;
    uint32_t bare = 0;
    size_t share;

    if (tree_count(changes) == 0) {
        return;
    }
    share = room / changes->count < SHARE_MAX ? room / changes->count : SHARE_MAX;
    put(comment, "\n### Changes (%u)\n\n```diff\n", changes->count);
    FOR_EACH (change, changes) {
        if (is_full(comment)) {
            put(comment, "# %u not shown, to fit the size limit\n",
                changes->count - (uint32_t)INDEX_OF(change));
            break;
        }
        bare += !put_change(
            comment, change, CONTENT_MAX - share * (changes->count - 1 - INDEX_OF(change)));
    }
    if (bare > 0) {
        put(comment, "# The contents of %u listed object%s are not shown, to fit the size limit\n",
            bare, bare == 1 ? "" : "s");
    }
    put(comment, "```\n");
}

static const char *headline_of(const struct doc *answer)
{
    const struct bytes verdict = GET_TEXT(answer, ApplyResult.verdict);

    if (GET_INT(answer, ApplyResult.refused) > 0) {
        return "this change would be refused";
    }
    if (verdict.size == 0) {
        return "the check did not run; see the job's log";
    }
    if (GET_COUNT(answer, ApplyResult.breakage) == 0 && GET_INT(answer, ApplyResult.dataLoss) > 0) {
        return "this change would destroy data";
    }
    if (text_is(verdict, "breaks")) {
        return "this change would break something";
    }
    if (text_is(verdict, "fine")) {
        return "no breakage found";
    }
    return "could not tell whether this change is safe";
}

enum err apply_markdown_write(const struct doc *answer, struct bytes release, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = MEMORY_MAX};
    struct comment comment = {.tree.arena = &arena, .out = out};

    put(&comment, "## reckon");
    put_code(&comment, " check of ", release);
    put(&comment, ": %s\n", headline_of(answer));
    if (GET_INT(answer, ApplyResult.dataLoss) > 0) {
        put(&comment, "\n**This change destroys data.**\n");
    }
    if (GET_BOOL(answer, ApplyResult.incomplete)) {
        put(&comment, "\n**The change is too large to check completely.**\n");
    }
    put_list(&comment, "Errors", GET(answer, ApplyResult.errors), put_message);
    put_list(&comment, "Would break", GET(answer, ApplyResult.breakage), put_finding);
    put_list(&comment, "Could not tell", GET(answer, ApplyResult.uncertain), put_finding);
    put_list(&comment, "Accepted", GET(answer, ApplyResult.accepted), put_finding);
    put_list(&comment, "Not checked", GET(answer, ApplyResult.notChecked), put_message);
    put_list(&comment, "Consequences", GET(answer, ApplyResult.consequences), put_consequence);
    put_list(&comment, "Warnings", GET(answer, ApplyResult.warnings), put_message);
    put_diff(&comment, GET(answer, ApplyResult.changes));
    if (HAS(answer, ApplyResult.unchanged)) {
        put(&comment, "\nUnchanged objects: %lld\n",
            (long long)GET_INT(answer, ApplyResult.unchanged));
    }
    return comment.tree.err;
}
