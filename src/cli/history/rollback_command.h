/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What `reckon rollback` and `reckon undelete` share: one request to /record/rollback, and its
 * answer for people.
 *
 * Thread   any.
 */
#ifndef CLI_HISTORY_ROLLBACK_COMMAND_H
#define CLI_HISTORY_ROLLBACK_COMMAND_H

#include "cli/arguments.h"

/* `only_gone`: nothing but what was deleted is made again. */
enum exit_code rollback_command_run(const struct arguments *arguments, bool only_gone);

#endif
