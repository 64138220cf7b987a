/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shell completion. The script of each shell runs `reckon __complete WORD...`, which prints the
 * candidates for the last word. If there are none, the shell completes file names.
 *
 * Thread   one, which blocks while kubectl lists namespaces, types or names.
 */
#ifndef CLI_SYNTAX_COMPLETION_H
#define CLI_SYNTAX_COMPLETION_H

#include <stdio.h>

#include "base/buffer.h"
#include "base/error.h"

#define COMPLETION_COMMAND "__complete"

/* Append the script for "bash", "zsh" or "fish". ERR_INVALID for any other shell. */
MUST_USE enum err completion_write(const char *shell, struct buffer *out, struct error *error);

/* Print the candidates for the last of the `count` words that follow "reckon", one per line. A tab
 * and a description may follow. Names that a shell would interpret are left out. */
void completion_print(int count, char **words, FILE *out);

#endif
