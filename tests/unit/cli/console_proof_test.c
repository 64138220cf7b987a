/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/console_proof.h"

#include "unit/unit.h"

TEST(a_path_that_is_too_long_is_not_sent)
{
    struct console unconnected = {0};
    struct buffer answer = {0};
    char path[300] = "";

    memset(path, 'x', sizeof path - 1);
    assert_int_not_equal(console_proof_fetch(&unconnected, path, &answer, NULL), ERR_OK);
}
