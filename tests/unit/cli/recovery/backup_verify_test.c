/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/backup_verify.h"

#include <stdio.h>

#include "base/auto.h"
#include "server/data_dir.h"
#include "support/history_rig.h"
#include "unit/unit.h"

static void damage(struct env *env, const char *path, const char *text)
{
    AUTO(buffer_deinit) struct buffer file = {.size_max = 16 << 20};
    uint8_t *found;

    assert_int_equal(data_dir_read_path(env, path, &file, NULL), ERR_OK);
    while ((found = memmem(file.base, file.size, text, strlen(text))) != NULL) {
        *found ^= 1;
    }
    assert_int_equal(data_dir_write_path(env, path, buffer_bytes(&file), NULL), ERR_OK);
}

TEST(damage_is_found_in_an_entry_that_the_state_does_not_need)
{
    static struct history_rig rig;
    struct error error = {0};
    struct env *env;
    char path[sizeof rig.archive.rig.dir + 16];

    history_rig_init(&rig);
    env = rig.archive.rig.env;
    (void)history_rig_put(&rig, "a", "{'k': 'an early value'}");
    (void)history_rig_delete(&rig, "a");
    history_rig_fill(&rig, 200);
    history_rig_image(&rig);
    snprintf(path, sizeof path, "%s/copy", rig.archive.rig.dir);
    assert_int_equal(rig.log.ops->backup(rig.log.archive, path, &error), ERR_OK);
    assert_int_equal(backup_verify_foreign(env, path, &error), ERR_OK);
    assert_int_equal(backup_verify_file(env, path, &error), ERR_OK);
    damage(env, path, "an early value");
    assert_int_equal(backup_verify_foreign(env, path, &error), ERR_CORRUPT);
    assert_int_equal(backup_verify_file(env, path, &error), ERR_CORRUPT);
    assert_non_null(strstr(error.text, "the record of entry 1:"));
    history_rig_deinit(&rig);
}
