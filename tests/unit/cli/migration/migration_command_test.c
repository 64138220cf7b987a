/* SPDX-License-Identifier: Apache-2.0 */
/* Flags and output. tests/kubeadm/takeover_test.py covers the operations. */
#include "cli/migration/migration_command.h"

#include <stdio.h>

#include "cli/arguments.h"
#include "unit/unit.h"

TEST(wrong_flags_are_usage_errors)
{
    struct arguments arguments = {.kubernetes_dir = "/nonexistent", .stop_after = "freeze"};

    assert_int_equal(run_takeover(&arguments), EXIT_CODE_FAILED);
    assert_int_equal(run_handback(&arguments), EXIT_CODE_USAGE);
    arguments.check = true;
    assert_int_equal(run_takeover(&arguments), EXIT_CODE_USAGE);
}

TEST(lines_are_printed_without_control_characters)
{
    char text[64] = "";
    FILE *file = fmemopen(text, sizeof text, "w"), *former = stdout;

    stdout = file;
    migration_command_ops.print(bytes_of_string("b\033[2J"));
    stdout = former;
    assert_int_equal(fclose(file), 0);
    assert_non_null(strstr(text, "[2J\n"));
    assert_null(strchr(text, '\033'));
}
