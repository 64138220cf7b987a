/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "cli/arguments.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

/* tests/e2e/identity/signing_keys_test.py covers the signed tokens. */
TEST(a_key_is_added_with_the_algorithm_of_the_newest)
{
    static struct reckon_rig rig;
    const char *data = rig.servers[1].data;

    reckon_rig_init(&rig, RECKON);
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(
        reckon_rig_run(&rig, "signing-key", "rotate", "--after", "1", "--data", data, NULL),
        EXIT_CODE_USAGE);
    assert_int_equal(reckon_rig_run(&rig, "signing-key", "list", "--data", data, NULL), 0);
    assert_null(strstr(rig.out, "pending"));
    assert_int_equal(reckon_rig_run(&rig, "signing-key", "rotate", "--data", data, NULL), 0);
    assert_int_equal(reckon_rig_run(&rig, "signing-key", "list", "--data", data, NULL), 0);
    assert_non_null(strstr(rig.out, "ES256      signing"));
    assert_non_null(strstr(rig.out, "ES256      pending"));
    reckon_rig_deinit(&rig);
}
