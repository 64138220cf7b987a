/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/terminal_prompt_linux.h"

#include <stdio.h>
#include <unistd.h>

#include "base/text.h"

/* A terminal in canonical mode returns one line for each read, of at most this size. */
enum { LINE_SIZE = 4096 };

bool terminal_prompt_is_possible(void)
{
    /* Reading would stop a background job with SIGTTIN. */
    const pid_t foreground = tcgetpgrp(STDIN_FILENO);

    return isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 &&
           (foreground <= 0 || foreground == getpgrp());
}

bool terminal_prompt_confirm(const char *question)
{
    char line[LINE_SIZE];
    struct bytes reply;
    ssize_t size;

    (void)fflush(stdout);
    (void)fprintf(stderr, "%s [y/N] ", question);
    size = read(STDIN_FILENO, line, sizeof line);
    if (size <= 0) {
        (void)fputs("\n", stderr);
        return false;
    }
    reply = text_trim(bytes_of(line, (size_t)size - (line[size - 1] == '\n' ? 1 : 0)));
    return text_is_alike(reply, "y") || text_is_alike(reply, "yes");
}
