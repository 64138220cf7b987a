/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks the user for a confirmation on the terminal.
 *
 * Thread   one, which blocks.
 */
#ifndef CLI_OUTPUT_TERMINAL_PROMPT_LINUX_H
#define CLI_OUTPUT_TERMINAL_PROMPT_LINUX_H

#include <stdbool.h>

/* Whether standard input and standard error are terminals, and this is not a background job. */
bool terminal_prompt_is_possible(void);

/* Print the question to standard error, and read a line. True only for "y" or "yes". */
bool terminal_prompt_confirm(const char *question);

#endif
