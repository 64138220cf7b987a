/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by `reckon rollback` and `reckon undelete`: sends a request to /record/rollback and prints
 * the plan.
 *
 * Thread   any.
 */
#ifndef CLI_HISTORY_ROLLBACK_COMMAND_H
#define CLI_HISTORY_ROLLBACK_COMMAND_H

#include "cli/arguments.h"

/* `only_gone`: only recreate deleted objects. */
enum exit_code rollback_command_run(const struct arguments *arguments, bool only_gone);

#endif
