/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/arguments.h"
#include "support/reckon_rig.h"
#include "unit/server/copy/copy_rig.h"

static struct copy_rig rig;

static int setup(void **state)
{
    (void)state;
    return copy_rig_init(&rig, TESTS_DIR "/golden/copy-1");
}

static int teardown(void **state)
{
    (void)state;
    return copy_rig_deinit(&rig);
}

TEST_WITH(a_missing_flag_or_a_wrong_key_file_is_a_usage_error, setup, teardown)
{
    static struct reckon_rig reckon;
    const char *dir = rig.dir;

    reckon_rig_init(&reckon, RECKON);
    assert_int_equal(
        reckon_rig_run(&reckon, "copy", "create", dir, "--data", dir, NULL), EXIT_CODE_USAGE);
    assert_non_null(strstr(reckon.err, "--backup-key"));
    assert_int_equal(reckon_rig_run(&reckon, "copy", "serve", dir, NULL), EXIT_CODE_USAGE);
    assert_non_null(strstr(reckon.err, "--kubeconfig"));
    assert_int_equal(reckon_rig_run(&reckon, "copy", "verify", dir, NULL), EXIT_CODE_USAGE);
    assert_non_null(strstr(reckon.err, "--key"));
    assert_int_equal(reckon_rig_run(&reckon, "copy", "verify", dir, "--key",
                         TESTS_DIR "/golden/continuous-backup-1.key", NULL),
        EXIT_CODE_USAGE);
    assert_non_null(strstr(reckon.err, "no public key"));
    reckon_rig_deinit(&reckon);
}
