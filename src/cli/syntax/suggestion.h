/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Suggests what a mistyped subcommand or flag was meant to be.
 *
 * Thread   any: a pure function.
 */
#ifndef CLI_SYNTAX_SUGGESTION_H
#define CLI_SYNTAX_SUGGESTION_H

#include "cli/arguments.h"

/* The subcommand or group that is nearest to the typed words, within two edits; empty if there is
 * none. `second` may be NULL. Static storage. */
struct bytes suggestion_find(const char *first, const char *second);

/* The same for a flag of `subcommand`. `typed` has no leading dashes, and may end in =VALUE. */
struct bytes suggestion_find_flag(const struct subcommand *subcommand, const char *typed);

/* Whether `word` is a common command of kubectl. */
bool suggestion_is_for_kubectl(const char *word);

#endif
