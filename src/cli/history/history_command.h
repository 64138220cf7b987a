/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Code shared by `reckon history`, `diff`, `blame` and `why`: builds the query from the arguments,
 * runs it offline or through the user's kubectl, and formats parts of the result.
 *
 * Thread   one.
 */
#ifndef CLI_HISTORY_HISTORY_COMMAND_H
#define CLI_HISTORY_HISTORY_COMMAND_H

#include "cli/arguments.h"
#include "cli/text_table.h"
#include "history/query/query_question.h"

/* An answer that is written down. */
struct history_writing {
    const struct arguments *arguments;
    struct tree tree;        /* For texts that are made. */
    struct text_table table; /* What is printed. */
};

typedef void (*history_write_fn)(struct history_writing *writing, const struct doc *answer);

/* Ask as the arguments say, `range` for the moments ("4703..4710", NULL: none) and `object` for
 * "TYPE/NAME" (NULL: none), and print the answer: by `on_answered`, or as -o says. */
enum exit_code history_command_run(const struct arguments *arguments, enum query_verb verb,
    const char *range, const char *object, history_write_fn on_answered);

/* The answer to `question` from the data directory of a server that is stopped. Whoever holds it
 * may know everything; Secrets are opened where their keys are at hand. Errors as data_log_open()
 * and query_question_answer(). */
MUST_USE enum err history_command_ask_offline(const char *dir,
    const struct query_question *question, struct arena *arena, struct doc *out_answer,
    struct error *error);

/* "configmap/settings", and its namespace where there are several. */
struct bytes history_command_name(struct history_writing *writing, const struct doc *object);

/* Add two cells: who did it, and with what or because of what. */
void history_command_add_who(struct history_writing *writing, const struct doc *who);

/* What differs, as text; at most `count_max` fields. */
struct bytes history_command_fields(struct history_writing *writing, const struct doc *fields,
    enum diff_form form, uint32_t count_max);

#endif
