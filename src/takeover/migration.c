/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/migration.h"

#include <signal.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/try.h"

#define ARENA_MAX ((size_t)8 << 30)

static void deinit(struct migration *migration)
{
    cluster_copy_deinit(&migration->copy);
    json_client_close(&migration->etcd);
    json_client_close(&migration->api);
    json_client_close(&migration->rehearsal_api);
    authority_deinit(&migration->authority);
    if (migration->lock != NULL) {
        env_file_close(&migration->lock);
    }
    arena_deinit(&migration->arena);
    env_posix_destroy(&migration->env);
}

unsigned migration_find_step(const struct migration_plan *plan, const char *name)
{
    unsigned step = 0;

    while (step < plan->count && strcmp(plan->steps[step].name, name) != 0) {
        step++;
    }
    return step;
}

static void ignore_signal(void *data, int number)
{
    (void)data;
    (void)number;
}

static enum err lock(struct migration *migration)
{
    enum err err;

    TRY(folder_make(migration->dir, &migration->error));
    err = env_dir_sync(migration->env, migration_path(migration, ".."));
    if (err == ERR_OK) {
        err = env_file_open(migration->env, migration_path(migration, "lock"),
            ENV_FILE_CREATE | ENV_FILE_LOCK, &migration->lock, &migration->error);
    }
    if (err == ERR_BUSY) {
        return error_set(&migration->error, err, "another takeover or handback is running here");
    }
    /* Ignore SIGHUP, so that a lost SSH connection cannot interrupt the migration while the API is
     * down. */
    TRY(err);
    return env_posix_on_signal(migration->env, SIGHUP, ignore_signal, NULL);
}

static enum err read_progress(struct migration *migration)
{
    enum err err = migration_read_json(migration, "progress.json", &migration->progress);

    if (err == ERR_NOT_FOUND) {
        migration->error = (struct error){0};
        return ERR_OK;
    }
    TRY(err);
    if (!migration_is(migration, "format", "1")) {
        return error_set(&migration->error, ERR_VERSION, "%s/progress.json has an unknown format",
            migration->dir);
    }
    return ERR_OK;
}

static enum err open_plan(struct migration *migration)
{
    if (!migration->options->is_check) {
        TRY(lock(migration));
    }
    TRY(read_progress(migration));
    return migration->plan->open(migration);
}

static enum err begin(struct migration *migration)
{
    const char *root = migration->options->kubernetes_dir;
    const char *next;
    enum err err = env_posix_create(&migration->env);

    root = root != NULL ? root : "/etc/kubernetes";
    migration->manifests = migration_format(migration, "%s/manifests", root);
    migration->dir = migration_format(migration, "%s/" MIGRATION_DIRECTORY, root);
    if (!folder_has(migration->manifests)) {
        return error_set(&migration->error, ERR_NOT_FOUND,
            "%s is missing: run this as root on a control-plane machine of a kubeadm cluster",
            migration->manifests);
    }
    if (err == ERR_OK) {
        err = open_plan(migration);
    }
    next = migration_get(migration, migration->plan->name);
    migration->step = next[0] == '\0' ? 0 : migration_find_step(migration->plan, next);
    return err;
}

static void print_error(struct migration *migration, enum err err)
{
    migration->ops->print_error(migration->plan->name, err, &migration->error);
    migration->error = (struct error){0};
}

static enum err run_abort(struct migration *migration)
{
    const struct migration_plan *plan = migration->plan;

    if (migration->step == 0) {
        migration_print(migration, "%s aborted: nothing had been changed.", plan->title);
        return ERR_OK;
    }
    if (!migration_is(migration, plan->name, MIGRATION_ABORTING)) {
        TRY(plan->allow_abort(migration));
    }
    TRY(migration_save(migration, plan->name, MIGRATION_ABORTING));
    TRY(plan->undo(migration));
    TRY(migration_save(migration, plan->name, ""));
    migration_print(migration, "%s aborted.", plan->title);
    return ERR_OK;
}

static enum err run_steps(struct migration *migration)
{
    const struct migration_plan *plan = migration->plan;
    const char *last = migration->options->stop_after;

    for (; migration->step < plan->count; migration->step++) {
        const struct migration_step *step = &plan->steps[migration->step];

        if (last != NULL && migration->step > migration_find_step(plan, last)) {
            migration_print(migration, "Stopped before the step %s. Run reckon %s to resume.",
                step->name, plan->name);
            return ERR_OK;
        }
        migration_print(migration, "[%u/%u] %s: %s", migration->step + 1, plan->count, step->name,
            step->summary);
        migration->error = (struct error){0};
        TRY(step->run(migration));
        TRY(migration_save(migration, plan->name,
            migration->step + 1 < plan->count ? step[1].name : MIGRATION_DONE));
    }
    migration_print(migration, "%s complete.", plan->title);
    return ERR_OK;
}

static enum err run_check(struct migration *migration)
{
    if (migration->step > 0) {
        return error_set(&migration->error, ERR_CONFLICT,
            "the %s has already begun; its step is \"%s\"", migration->plan->name,
            migration_get(migration, migration->plan->name));
    }
    TRY(migration->plan->steps[0].run(migration));
    migration_print(migration, "Nothing blocks the %s.", migration->plan->name);
    return ERR_OK;
}

static enum err run(struct migration *migration)
{
    enum err err;

    if (migration->options->is_check) {
        return run_check(migration);
    }
    if (migration->options->is_abort) {
        return run_abort(migration);
    }
    if (migration_is(migration, migration->plan->name, MIGRATION_ABORTING)) {
        return error_set(
            &migration->error, ERR_CONFLICT, "an abort was interrupted: finish it with --abort");
    }
    err = run_steps(migration);
    if (err == ERR_OK || migration->step == 0) {
        return err;
    }
    print_error(migration, err);
    TRY(run_abort(migration));
    return error_set(&migration->error, ERR_CANCELED,
        "the step %s failed, and was undone with all before it",
        migration->plan->steps[migration->step].name);
}

enum err migration_run(const struct migration_plan *plan, const struct migration_options *options,
    const struct migration_ops *ops)
{
    AUTO(deinit)
    struct migration migration = {.options = options,
        .ops = ops,
        .plan = plan,
        .arena = {.size_max = ARENA_MAX},
        .findings = {.name_of = options->name_of},
        .progress = doc_object()};
    enum err err;

    tree_init(&migration.findings.tree, &migration.arena);
    err = begin(&migration);
    if (err == ERR_OK) {
        err = run(&migration);
    }
    if (err != ERR_OK) {
        print_error(&migration, err);
    }
    return err;
}
