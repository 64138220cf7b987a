/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/migration_check.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "server/data_dir.h"
#include "unit/unit.h"

static void keep(void *data, const struct doctor_finding *finding)
{
    *(struct doctor_finding *)data = *finding;
}

TEST(an_unfinished_migration_names_the_command_that_ends_it)
{
    static const struct {
        const char *progress, *next;
        enum doctor_state state;
    } cases[] = {{"{\"takeover\":\"done\",\"handback\":\"\"}", "", DOCTOR_FINE},
        {"{", "", DOCTOR_WARNING}, {"{\"takeover\":\"copy\"}", "reckon takeover", DOCTOR_ERROR},
        {"{\"takeover\":\"done\",\"handback\":\"abort\"}", "reckon handback --abort",
            DOCTOR_ERROR}};
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(env_file_close) struct env_file *lock = NULL;
    char dir[] = "/tmp/reckon-migration-XXXXXX", path[96];
    struct doctor_finding finding = {0};

    assert_int_equal(env_posix_create(&env), ERR_OK);
    migration_check_run(mkdtemp(dir), keep, &finding);
    assert_null(finding.name);
    (void)snprintf(path, sizeof path, "%s/reckon-takeover", dir);
    assert_int_equal(env_dir_make(env, path), ERR_OK);
    (void)snprintf(path, sizeof path, "%s/reckon-takeover/progress.json", dir);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(
            data_dir_write_path(env, path, bytes_of_string(cases[i].progress), NULL), ERR_OK);
        migration_check_run(dir, keep, &finding);
        assert_int_equal(finding.state, cases[i].state);
        assert_string_equal(finding.next, cases[i].next);
    }
    (void)snprintf(path, sizeof path, "%s/reckon-takeover/lock", dir);
    assert_int_equal(
        env_file_open(env, path, ENV_FILE_CREATE | ENV_FILE_LOCK, &lock, NULL), ERR_OK);
    migration_check_run(dir, keep, &finding);
    assert_non_null(strstr(finding.text, "a handback is running"));
    assert_int_equal(folder_remove(dir, &(struct error){0}), ERR_OK);
}
