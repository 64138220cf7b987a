/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/migration_check.h"

#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "server/data_dir.h"
#include "takeover/migration.h"

enum { ARENA_MAX = 16 << 20 };

static bool is_running(struct env *env, const char *kubernetes_dir)
{
    AUTO(env_file_close) struct env_file *lock = NULL;
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/" MIGRATION_DIRECTORY "/lock", kubernetes_dir);
    return env_file_open(env, path, ENV_FILE_READ_ONLY | ENV_FILE_LOCK_SHARED, &lock, NULL) ==
           ERR_BUSY;
}

static struct doctor_finding describe(const char *name, struct bytes step, bool is_locked)
{
    struct doctor_finding finding = {.name = name, .state = DOCTOR_ERROR};

    if (is_locked) {
        finding.state = DOCTOR_WARNING;
        (void)snprintf(finding.text, sizeof finding.text, "a %s is running, at its step %.*s", name,
            TEXT_OF(step));
    } else if (text_is(step, MIGRATION_ABORTING)) {
        (void)snprintf(
            finding.text, sizeof finding.text, "the abort of a %s was interrupted", name);
        (void)snprintf(finding.next, sizeof finding.next, "reckon %s --abort", name);
    } else {
        (void)snprintf(finding.text, sizeof finding.text,
            "a %s was interrupted at its step %.*s: resume it, or add --abort", name,
            TEXT_OF(step));
        (void)snprintf(finding.next, sizeof finding.next, "reckon %s", name);
    }
    return finding;
}

void migration_check_run(const char *kubernetes_dir, doctor_finding_fn on_finding, void *data)
{
    const char *const names[] = {takeover_plan.name, handback_plan.name};
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(buffer_deinit) struct buffer text = {.size_max = ARENA_MAX};
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct doctor_finding finding = {.name = names[0], .state = DOCTOR_WARNING};
    struct doc progress = doc_object();
    char path[PATH_MAX];
    enum err err = env_posix_create(&env);

    (void)snprintf(path, sizeof path, "%s/" MIGRATION_DIRECTORY "/progress.json", kubernetes_dir);
    if (err == ERR_OK) {
        err = data_dir_read_path(env, path, &text, NULL);
    }
    if (err == ERR_OK) {
        err = doc_json_decode(buffer_bytes(&text), &arena, &progress, NULL);
    }
    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        (void)snprintf(
            finding.text, sizeof finding.text, "cannot read %.300s: %s", path, err_text(err));
        on_finding(data, &finding);
    }
    for (size_t i = 0; err == ERR_OK && i < sizeof names / sizeof names[0]; i++) {
        const struct bytes step = tree_text(&progress, names[i]);

        if (step.size > 0 && !text_is(step, MIGRATION_DONE)) {
            finding = describe(names[i], step, is_running(env, kubernetes_dir));
            on_finding(data, &finding);
        }
    }
}
