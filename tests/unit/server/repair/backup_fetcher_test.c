/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "support/backup_rig.h"
#include "unit/unit.h"

static struct backup_rig rig;

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    backup_rig_deinit(&rig);
    return 0;
}

#define RUN(...)                                                                                   \
    reckon_rig_run(&rig.reckon, __VA_ARGS__, "--data", rig.reckon.servers[1].data, NULL)

/* Damage every copy of `text` in the archive. */
static void damage(const char *text)
{
    static char bytes[16 << 20];
    size_t size, count = 0;
    char path[128];
    FILE *file;

    snprintf(path, sizeof path, "%s/archive", rig.reckon.servers[1].data);
    file = fopen(path, "r+b");
    assert_non_null(file);
    size = fread(bytes, 1, sizeof bytes, file);
    for (char *at = bytes; (at = memmem(at, size - (size_t)(at - bytes), text, strlen(text)));) {
        assert_int_equal(fseek(file, at - bytes, SEEK_SET), 0);
        assert_int_not_equal(fputc(*at++ ^ 1, file), EOF);
        count++;
    }
    assert_int_equal(fclose(file), 0);
    assert_true(count > 0);
}

TEST_WITH(a_single_server_repairs_an_entry_from_its_backup, NULL, teardown)
{
    backup_rig_init(&rig, RECKON);
    backup_rig_start(&rig, 1, NULL, NULL);
    (void)backup_rig_put(&rig, 1, "a", "the first version");
    (void)backup_rig_put(&rig, 1, "a", "the second version");
    backup_rig_await(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig.reckon, 1, SIGTERM), 0);
    backup_rig_start(&rig, 1, NULL, NULL);
    assert_true(backup_rig_has(&rig, 1, "a"));
    damage("the first version");
    assert_int_equal(RUN("log", "verify"), EXIT_CODE_DAMAGED);
    reckon_rig_wait(&rig.reckon, "StorageRepaired", "object", "list", "/events", "--json", "--data",
        rig.reckon.servers[1].data, NULL);
    assert_int_equal(RUN("log", "verify"), 0);
}
