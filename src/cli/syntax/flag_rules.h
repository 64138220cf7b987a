/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Flags that a subcommand accepts, but that have no effect beside other arguments. Such a flag gets
 * a warning. It is refused if the command would otherwise write to an unintended cluster.
 *
 * Thread   any.
 */
#ifndef CLI_SYNTAX_FLAG_RULES_H
#define CLI_SYNTAX_FLAG_RULES_H

#include <stdio.h>

#include "cli/arguments.h"

/* Print a line to `out` for each flag of `typed`, the command line, that has no effect. `settled`
 * also has the flags of the configuration file. Returns false if the command must not run. */
MUST_USE bool flag_rules_check(const struct subcommand *subcommand, const struct arguments *typed,
    const struct arguments *settled, FILE *out);

#endif
