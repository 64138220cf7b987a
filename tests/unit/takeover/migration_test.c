/* SPDX-License-Identifier: Apache-2.0 */
/* The step runner. tests/kubeadm/takeover_test.py covers the real steps. */
#include "takeover/migration.h"

#include <stdlib.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "cli/migration/migration_command.h"
#include "server/data_dir.h"
#include "support/golden_file.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static char root[64], calls[16];
static const char *failing;

static enum err call(char name)
{
    calls[strlen(calls)] = name;
    return strchr(failing, name) != NULL ? ERR_IO : ERR_OK;
}

static enum err on_open(struct migration *migration)
{
    (void)migration;
    return ERR_OK;
}

static enum err on_step(struct migration *migration)
{
    return call(migration->plan->steps[migration->step].name[0]);
}

static enum err on_allow(struct migration *migration)
{
    (void)migration;
    return call('?');
}

static enum err on_undo(struct migration *migration)
{
    (void)migration;
    return call('-');
}

static void expect_run(
    struct migration_options options, const char *failures, const char *expected, bool succeeds)
{
    static const struct migration_step steps[] = {
        {"a", "", on_step}, {"b", "", on_step}, {"c", "", on_step}};
    static const struct migration_plan plan = {
        "takeover", "Takeover", steps, 3, on_open, on_allow, on_undo};

    memset(calls, 0, sizeof calls);
    failing = failures;
    options.kubernetes_dir = root;
    assert_int_equal(migration_run(&plan, &options, &migration_command_ops) == ERR_OK, succeeds);
    assert_string_equal(calls, expected);
}

static const char *path_of(const char *name)
{
    return (const char *)tree_format(yaml_doc_tree(), "%s/%s", root, name).text;
}

static void make_root(void)
{
    (void)snprintf(root, sizeof root, "/tmp/reckon-migration-XXXXXX");
    assert_non_null(mkdtemp(root));
    assert_int_equal(folder_make(path_of("manifests"), NULL), ERR_OK);
}

TEST(a_run_resumes_after_the_last_completed_step)
{

    make_root();
    expect_run((struct migration_options){.is_check = true}, "", "a", true);
    assert_false(folder_has(path_of("reckon-takeover")));
    expect_run((struct migration_options){0}, "a", "a", false);
    expect_run((struct migration_options){.stop_after = "b"}, "", "ab", true);
    expect_run((struct migration_options){0}, "c?", "c?", false);
    expect_run((struct migration_options){0}, "", "c", true);
    expect_run((struct migration_options){0}, "", "", true);
    assert_int_equal(folder_remove(root, NULL), ERR_OK);
}

TEST(an_interrupted_abort_can_only_be_finished)
{

    make_root();
    expect_run((struct migration_options){0}, "b-", "ab?-", false);
    expect_run((struct migration_options){0}, "", "", false);
    expect_run((struct migration_options){.is_abort = true}, "", "-", true);
    expect_run((struct migration_options){0}, "c", "abc?-", false);
    assert_int_equal(folder_remove(root, NULL), ERR_OK);
}

TEST(the_first_format_is_read)
{
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("takeover-1.json");
    AUTO(env_posix_destroy) struct env *env = NULL;

    make_root();
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(folder_make(path_of("reckon-takeover"), NULL), ERR_OK);
    assert_int_equal(data_dir_write_path(env, path_of("reckon-takeover/progress.json"),
                         buffer_bytes(&golden), NULL),
        ERR_OK);
    expect_run((struct migration_options){0}, "", "", true);
    assert_int_equal(folder_remove(root, NULL), ERR_OK);
}
