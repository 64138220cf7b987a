/* SPDX-License-Identifier: Apache-2.0 */
#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/env_stderr.h"

void check_failed(const char *condition, const char *file, int line, const char *function)
{
    char text[1024];

    snprintf(text, sizeof text, "reckon: check failed: %.500s (%.300s:%d, %.100s)\n", condition,
        file, line, function);
    (void)env_stderr_write(bytes_of_string(text));
    env_stderr_flush();
    abort();
}
