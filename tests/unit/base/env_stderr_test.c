/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_stderr.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/trace.h"
#include "unit/unit.h"

TEST(a_full_pipe_blocks_nobody_and_dropped_lines_are_counted)
{
    static char filler[ENV_STDERR_QUEUE_MAX / 2];
    int saved = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0), ends[2];
    char line[256], expected[256];
    unsigned accepted = 0, matching = 0;
    FILE *output;

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    assert_true(fcntl(ends[1], F_SETPIPE_SZ, 4096) > 0);
    output = fdopen(ends[0], "r");
    assert_int_equal(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    env_stderr_start_queue();
    /* This line does not fit into the pipe, so the queue cannot shrink until the test reads. */
    (void)env_stderr_write(bytes_of(filler, sizeof filler));
    do {
        snprintf(line, sizeof line, "%0200u\n", accepted);
    } while (env_stderr_write(bytes_of_string(line)) && ++accepted > 0);
    trace(TRACE_ERROR, "test", "lost");
    trace(TRACE_ERROR, "test", "lost");
    (void)!fread(filler, 1, sizeof filler, output);
    for (unsigned i = 0; i < accepted; i++) {
        snprintf(expected, sizeof expected, "%0200u\n", i);
        matching += fgets(line, sizeof line, output) != NULL && strcmp(line, expected) == 0;
    }
    trace(TRACE_ERROR, "test", "kept");
    (void)!fgets(line, sizeof line, output);
    (void)!fgets(expected, sizeof expected, output);
    env_stderr_flush();
    dup2(saved, STDERR_FILENO);
    fclose(output);
    assert_true(accepted > 0);
    assert_int_equal(matching, accepted);
    assert_non_null(strstr(line, "dropped 2 lines"));
    assert_string_equal(expected, "error: test: kept\n");
}
