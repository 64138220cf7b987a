/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the program says of itself: help, version, completion, manual page.
 */
#ifndef CLI_HELP_COMMAND_H
#define CLI_HELP_COMMAND_H

#include "cli/arguments.h"

/* Print the help of a subcommand, or without one the list that `arguments` ask for. */
enum exit_code help_command_show(
    const struct subcommand *subcommand, const struct arguments *arguments);

#endif
