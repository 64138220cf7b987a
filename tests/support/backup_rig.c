/* SPDX-License-Identifier: Apache-2.0 */
#include "support/backup_rig.h"

#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { TEXT_MAX = 1 << 20 };

void backup_rig_init(struct backup_rig *rig, const char *program)
{
    reckon_rig_init(&rig->reckon, program);
    snprintf(rig->url, sizeof rig->url, "%s/backup", rig->reckon.dir);
    snprintf(rig->key, sizeof rig->key, "%s/backup.key", rig->reckon.dir);
}

void backup_rig_deinit(struct backup_rig *rig)
{
    reckon_rig_deinit(&rig->reckon);
}

void backup_rig_start(struct backup_rig *rig, int number, const char *flag, const char *value)
{
    struct reckon_rig *reckon = &rig->reckon;
    FILE *file;

    assert_int_equal(
        reckon_rig_start(reckon, number, NULL, "--backup-to", rig->url, flag, value, NULL),
        RECKON_RIG_SERVING);
    assert_int_equal(
        reckon_rig_run(reckon, "backup", "key", "--data", reckon->servers[number].data, NULL), 0);
    file = fopen(rig->key, "w");
    assert_non_null(file);
    assert_true(fputs(reckon->out, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

uint64_t backup_rig_put(struct backup_rig *rig, int number, const char *name, const char *text)
{
    static char value[TEXT_MAX + 16];
    struct reckon_rig *reckon = &rig->reckon;
    char key[BACKUP_RIG_PATH_SIZE];

    snprintf(key, sizeof key, "/things//%s", name);
    snprintf(value, sizeof value, "{\"a\":\"%s\"}", text);
    reckon_rig_wait(reckon, "", "object", "put", key, "--value", value, "--data",
        reckon->servers[number].data, NULL);
    return reckon_rig_figure(reckon, number, "appliedRevision");
}

void backup_rig_await(struct backup_rig *rig, int number)
{
    uint64_t index = reckon_rig_figure(&rig->reckon, number, "appliedIndex");

    (void)reckon_rig_await_figure(&rig->reckon, number, "backupIndex", index);
}

size_t backup_rig_find(
    const struct backup_rig *rig, const char *prefix, char out_path[BACKUP_RIG_PATH_SIZE])
{
    char pattern[BACKUP_RIG_PATH_SIZE];
    glob_t found = {0};
    size_t count;

    snprintf(pattern, sizeof pattern, "%s/%s*", rig->url, prefix);
    count = glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    if (count > 0 && out_path != NULL) {
        snprintf(out_path, BACKUP_RIG_PATH_SIZE, "%s", found.gl_pathv[0]);
    }
    globfree(&found);
    return count;
}

int backup_rig_restore(struct backup_rig *rig, int number, const char *flag, const char *value)
{
    return reckon_rig_run(&rig->reckon, "restore", rig->url, "--backup-key", rig->key, "--data",
        rig->reckon.servers[number].data, "--advertise", rig->reckon.servers[1].address, flag,
        value, NULL);
}

bool backup_rig_has(struct backup_rig *rig, int number, const char *name)
{
    char key[BACKUP_RIG_PATH_SIZE];

    snprintf(key, sizeof key, "/things//%s", name);
    return reckon_rig_run(&rig->reckon, "object", "get", key, "--data",
               rig->reckon.servers[number].data, NULL) == 0;
}
