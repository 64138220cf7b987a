/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The texts of `reckon --help` and of the man page, generated from subcommand.def and flag.def.
 *
 * Thread   any: pure functions.
 */
#ifndef CLI_HELP_TEXT_H
#define CLI_HELP_TEXT_H

#include "base/buffer.h"
#include "cli/arguments.h"

/* Append the help of `subcommand`. If it is NULL, list the subcommands whose first word is `group`,
 * or all of them by section if `group` is NULL too. Errors as buffer_append(). */
MUST_USE enum err help_text_write(
    const struct subcommand *subcommand, const char *group, struct buffer *out);

/* Append the man page (man 7 man). Errors as buffer_append(). */
MUST_USE enum err help_text_write_manual(struct buffer *out);

/* Whether the subcommand is internal: it works, but lists and completion leave it out. */
bool help_text_is_hidden(const struct subcommand *subcommand);

#endif
