/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon history: lists who changed what, newest first.
 */
#include "cli/history/history_command.h"

#include "cli/output/word_wrap.h"
#include "history/releases/release.h"
#include "schema/history/history_field.h"

static void write_history(struct history_printer *writing, const struct doc *answer)
{
    enum { OBJECT = 4 };
    static const char *const titles[] = {
        "REVISION", "TIME", "USER", "CLIENT", [OBJECT] = "OBJECT", "CHANGE"};
    const struct doc *items = GET(answer, HistoryResult.items);
    struct text_table *table = &writing->table;
    bool is_one = history_command_is_single_object(writing->arguments);

    writing->names_releases = terminal_style_of(stdout).columns > 0;
    for (size_t i = 0; !writing->is_continued && i < sizeof titles / sizeof titles[0]; i++) {
        if (!is_one || i != OBJECT) {
            text_table_add(table, bytes_of_string(titles[i]));
        }
    }
    if (!writing->is_continued) {
        text_table_end_line(table);
    }
    FOR_EACH (item, items) {
        const struct doc *who = GET(item, HistoryItem.who);
        text_table_format(table, "%lld", (long long)GET_INT(who, Author.revision));
        text_table_add(table, history_command_time(item));
        if (HAS(item, HistoryItem.release)) {
            history_command_add_release(writing, item);
            text_table_end_line(table);
            continue;
        }
        history_command_add_author(writing, who);
        if (!is_one) {
            text_table_add(table, history_command_name(writing, GET(item, HistoryItem.object)));
        }
        text_table_add(table, tree_at(item, "summary") != NULL
                                  ? tree_text(item, "summary")
                                  : history_command_summary(writing, item));
        text_table_end_line(table);
    }
}

enum exit_code run_history(const struct arguments *arguments)
{
    const history_write_fn on_answered =
        arguments->patch ? history_command_write_patches : write_history;
    const char *object = arguments->operands[0];

    if (object != NULL && release_is_reference(bytes_of_string(object))) {
        if (arguments->patch || arguments->watch) {
            word_wrap_format(stderr, "reckon history: a list of releases excludes -p and --watch. "
                                     "reckon show prints the changes of one.");
            return EXIT_CODE_USAGE;
        }
        return history_command_run(
            arguments, QUERY_HISTORY, NULL, object, history_command_write_revisions);
    }
    return arguments->watch ? history_command_watch(arguments, on_answered)
                            : history_command_run(arguments, QUERY_HISTORY, NULL,
                                  arguments->operands[0], on_answered);
}
