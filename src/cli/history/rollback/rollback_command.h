/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by `reckon rollback` and `reckon undelete`: sends a request to /record/rollback and prints
 * the plan.
 *
 * Thread   any.
 */
#ifndef CLI_HISTORY_ROLLBACK_ROLLBACK_COMMAND_H
#define CLI_HISTORY_ROLLBACK_ROLLBACK_COMMAND_H

#include "cli/arguments.h"
#include "cli/history/kubectl/kubectl_call.h"
#include "schema/tree.h"

/* Run a rollback. With `only_gone`, it only recreates deleted objects, as `reckon undelete`
 * does. With a `revision` in the arguments, it is `reckon revert`. */
enum exit_code rollback_command_run(const struct arguments *arguments, bool only_gone);

/* The shell command that repeats the subcommand `name`, with the revisions of its `answer`. */
struct bytes rollback_command_line(const char *name, const struct arguments *arguments,
    bool has_plan_file, const struct doc *answer, struct arena *arena);

/* Whether the arguments are those of `reckon revert`, which sets `revision` or `tool_release`. */
static inline bool rollback_command_is_revert(const struct arguments *arguments)
{
    return arguments->revision != 0 || arguments->tool_release != NULL;
}

#endif
