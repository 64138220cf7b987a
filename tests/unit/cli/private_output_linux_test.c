/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/private_output_linux.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include <cmocka.h>

static void a_file_is_left_to_its_owner(void **cmocka_state)
{
    FILE *file = tmpfile();
    struct stat status;

    (void)cmocka_state;
    assert_non_null(file);
    assert_int_equal(fchmod(fileno(file), 0666), 0);
    private_output_protect(file);
    assert_int_equal(fstat(fileno(file), &status), 0);
    assert_int_equal(status.st_mode & 0777, 0600);
    fclose(file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_is_left_to_its_owner),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
