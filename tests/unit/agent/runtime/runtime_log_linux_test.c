/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/runtime_log_linux.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "unit/unit.h"

TEST(warnings_and_torn_lines_are_skipped)
{
    char path[] = "/tmp/reckon-runtime-log-XXXXXX", message[RUNTIME_LOG_MESSAGE_SIZE];
    int file = mkstemp(path);

    assert_true(dprintf(file, "{\"level\":\"warning\",\"msg\":\"harmless\"}\n") > 0);
    assert_false(runtime_log_read_error(path, message));
    assert_true(dprintf(file, "{\"level\":\"error\",\"msg\":\"cause\"}\n{\"level\":\"err") > 0);
    assert_true(runtime_log_read_error(path, message));
    assert_string_equal(message, "cause");
    close(file);
    assert_int_equal(unlink(path), 0);
}
