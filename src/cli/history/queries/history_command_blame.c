/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon blame: shows who set each field of an object, and who wrote each line of a file.
 */
#include <stdio.h>

#include "base/shown_text.h"
#include "base/text.h"
#include "cli/history/history_command.h"
#include "schema/history/history_field.h"

static void add_row(struct history_printer *writing, const struct doc *who, struct bytes text)
{
    struct text_table *table = &writing->table;
    const struct bytes bound = GET_TEXT(who, Author.beforeTime);
    long long before = (long long)GET_INT(who, Author.before);

    if (before != 0) {
        text_table_format(table, "before %lld", before);
        text_table_format(table, "%s%.*s", bound.size > 0 ? "by " : "", TEXT_OF(bound));
    } else {
        text_table_format(table, "%lld", (long long)GET_INT(who, Author.revision));
        text_table_add(table, GET_TEXT(who, Author.time));
    }
    history_command_add_author(writing, who);
    text_table_add(table, text);
    text_table_end_line(table);
}

/* Write a field and its value, such as "spec.replicas: 2". */
static void write_value(struct history_printer *writing, const struct doc *item)
{
    const struct doc *value = GET(item, BlameItem.value),
                     size = doc_int(GET_INT(value, SecretSize.bytes));
    const struct diff_field field = {.is_hidden = GET_BOOL(item, BlameItem.secret)};
    const struct bytes text =
        diff_value_text(&writing->tree, &field, field.is_hidden ? &size : value);

    add_row(writing, GET(item, BlameItem.who),
        text_format(writing->tree.arena, "%.*s: %.*s", TEXT_OF(GET_TEXT(item, BlameItem.path)),
            TEXT_OF(text)));
}

/* Write a row for each line, such as "data[app.conf]:3: debug = on". A terminal is too narrow for
 * that, so it gets one row for consecutive lines by one author, and the lines below it. */
static void write_lines(struct history_printer *writing, struct bytes path, const struct doc *run)
{
    const struct doc *who = GET(run, LineRange.who);
    bool is_terminal = terminal_style_of(stdout).columns > 0;
    struct arena *arena = writing->tree.arena;
    struct bytes text = GET_TEXT(run, LineRange.text), line;

    if (is_terminal) {
        add_row(writing, who, text_format(arena, "%.*s:", TEXT_OF(path)));
    }
    for (uint32_t number = (uint32_t)GET_INT(run, LineRange.line); text_next(&text, '\n', &line);
         number++) {
        line = shown_text_make(arena, line, false); /* It may contain NUL. */
        if (is_terminal) {
            text_table_add_text(
                &writing->table, text_format(arena, "%8u  %.*s", number, TEXT_OF(line)));
        } else {
            add_row(writing, who,
                text_format(arena, "%.*s:%u: %.*s", TEXT_OF(path), number, TEXT_OF(line)));
        }
    }
}

static void write_blame(struct history_printer *writing, const struct doc *answer)
{
    const struct doc *items = GET(answer, BlameResult.items);
    const struct doc *deleted = GET(answer, BlameResult.deleted);
    struct text_table *table = &writing->table;

    writing->names_releases = terminal_style_of(stdout).columns > 0;
    text_table_add_line(
        table, (const char *const[]){"REVISION", "TIME", "USER", "CLIENT", "FIELD", NULL});
    FOR_EACH (item, items) {
        if (!HAS(item, BlameItem.lines)) {
            write_value(writing, item);
        }
        FOR_EACH (run, GET_LIST(item, BlameItem.lines)) {
            write_lines(writing, GET_TEXT(item, BlameItem.path), run);
        }
    }
    if (HAS(deleted, Author.before)) {
        fprintf(stderr, "The object was deleted before revision %lld.\n",
            (long long)GET_INT(deleted, Author.before));
    } else if (deleted != NULL) {
        fprintf(stderr, "The object was deleted at revision %lld.\n",
            (long long)GET_INT(deleted, Author.revision));
    }
}

enum exit_code run_blame(const struct arguments *arguments)
{
    return history_command_run(arguments, QUERY_BLAME, NULL, arguments->operands[0], write_blame);
}
