/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command line of the reckon binary; this header generates its help and man page.
 *
 * Two tables define the interface: subcommand.def and flag.def. The parser (arguments.h), the help
 * texts and shell completion are all derived from them, and main() calls the run_NAME() function of
 * the chosen subcommand. The daemons (`server`, `agent`, `mirror`) connect the other modules to the
 * operating system. Other subcommands reach a cluster in one of three ways: through a server's
 * admin RPC port (console.h), through the Kubernetes API with the user's kubectl or the admin
 * certificate (kubectl_call.h), or by reading a stopped server's data directory (data_log.h). They
 * block, by running an event loop until each response arrives.
 *
 * Thread   any: pure functions.
 */
#ifndef CLI_SYNTAX_HELP_TEXT_H
#define CLI_SYNTAX_HELP_TEXT_H

#include "base/buffer.h"
#include "cli/arguments.h"

/* Append the help of `subcommand`. If it is NULL, list the subcommands whose first word is `group`,
 * or the common ones if `group` is NULL too. Errors as buffer_append(). */
MUST_USE enum err help_text_write(
    const struct subcommand *subcommand, const char *group, struct buffer *out);

/* Append the list of all subcommands, by section. Errors as buffer_append(). */
MUST_USE enum err help_text_write_all(struct buffer *out);

/* Append the man page (man 7 man). Errors as buffer_append(). */
MUST_USE enum err help_text_write_manual(struct buffer *out);

/* Whether the subcommand is internal: it works, but lists and completion leave it out. */
bool help_text_is_hidden(const struct subcommand *subcommand);

#endif
