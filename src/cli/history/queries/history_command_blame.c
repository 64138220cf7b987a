/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon blame: shows who set each field of an object, and who wrote each line of a file.
 */
#include <stdio.h>

#include "base/shown_text.h"
#include "base/text.h"
#include "cli/history/history_command.h"
#include "schema/field/field.h"

static void add_row(struct history_printer *writing, const struct doc *who, struct bytes text)
{
    struct text_table *table = &writing->table;
    long long before = (long long)tree_int(who, "before");

    if (before != 0) {
        text_table_format(table, "before %lld", before);
    } else {
        text_table_format(table, "%lld", (long long)tree_int(who, "revision"));
    }
    text_table_add(table, tree_text(who, "time"));
    history_command_add_author(writing, who);
    text_table_add(table, text);
    text_table_end_line(table);
}

/* Write a field and its value, such as "spec.replicas: 2". */
static void write_value(struct history_printer *writing, const struct doc *item)
{
    const struct doc *value = tree_at(item, "value"), size = doc_int(tree_int(value, "bytes"));
    const struct diff_field field = {.is_hidden = tree_is_true(item, "secret")};
    const struct bytes text =
        diff_value_text(&writing->tree, &field, field.is_hidden ? &size : value);

    add_row(writing, tree_at(item, "who"),
        text_format(
            writing->tree.arena, "%.*s: %.*s", TEXT_OF(tree_text(item, "path")), TEXT_OF(text)));
}

/* Write a row for each line, such as "data[app.conf]:3: debug = on". A terminal is too narrow for
 * that, so it gets one row for consecutive lines by one author, and the lines below it. */
static void write_lines(struct history_printer *writing, struct bytes path, const struct doc *run)
{
    const struct doc *who = tree_at(run, "who");
    bool is_terminal = terminal_style_of(stdout).columns > 0;
    struct arena *arena = writing->tree.arena;
    struct bytes text = tree_text(run, "text"), line;

    if (is_terminal) {
        add_row(writing, who, text_format(arena, "%.*s:", TEXT_OF(path)));
    }
    for (uint32_t number = (uint32_t)tree_int(run, "line"); text_next(&text, '\n', &line);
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
    const struct doc *items = doc_get(answer, bytes_of_string("items"));
    const struct doc *deleted = doc_get(answer, bytes_of_string("deleted"));
    struct text_table *table = &writing->table;

    writing->names_releases = terminal_style_of(stdout).columns > 0;
    text_table_add_line(
        table, (const char *const[]){"REVISION", "TIME", "USER", "CLIENT", "FIELD", NULL});
    FOR_EACH (item, items) {
        if (tree_at(item, "lines") == NULL) {
            write_value(writing, item);
        }
        FOR_EACH (run, tree_at(item, "lines")) {
            write_lines(writing, tree_text(item, "path"), run);
        }
    }
    if (deleted != NULL) {
        fprintf(stderr, "The object was deleted at revision %lld.\n",
            (long long)tree_int(deleted, "revision"));
    }
}

enum exit_code run_blame(const struct arguments *arguments)
{
    return history_command_run(arguments, QUERY_BLAME, NULL, arguments->operands[0], write_blame);
}
