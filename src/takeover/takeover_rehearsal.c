/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the real server with its final configuration on a copy of the cluster, and compares it
 * with kube-apiserver (docs/internals/decisions/0230-rehearsals.md).
 */
#include <limits.h>
#include <signal.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "base/try.h"
#include "server/data_dir.h"
#include "takeover/migration.h"
#include "takeover/rehearsal_linux.h"

#define ANY_PORT "127.0.0.1:0"

enum { DECISIONS_FROZEN_MAX = 500 };

struct rehearsal {
    struct migration *migration;
    struct env_file *lock;
    struct env_process *process;
    bool has_exited, is_stopping;
};

static const char *path_of(struct migration *migration, const char *name)
{
    return migration_format(migration, "%s.rehearsal%s", migration_get(migration, "dataDir"), name);
}

static void on_exited(void *data, int exit_code, int signal)
{
    struct rehearsal *rehearsal = data;

    (void)exit_code;
    (void)signal;
    rehearsal->has_exited = true;
    if (rehearsal->is_stopping) {
        env_posix_stop(rehearsal->migration->env);
    }
}

static enum err write_files(struct migration *migration)
{
    TRY(migration->ops->write_config(migration, path_of(migration, "/data/server.yaml")));
    return folder_write(path_of(migration, "/data/" REHEARSAL_FILE),
        bytes_of_string(migration_format(migration, "%d", migration->ops->own_pid())), 0600, false,
        &migration->error);
}

static enum err spawn(struct rehearsal *rehearsal)
{
    struct migration *migration = rehearsal->migration;
    char program[PATH_MAX];
    const char *const args[] = {program, "server", "--config",
        path_of(migration, "/data/server.yaml"), "--data", path_of(migration, "/data"), "--listen",
        ANY_PORT, "--advertise", migration_get(migration, "listen"), "--api", ANY_PORT, NULL};
    const struct env_process_options options = {.path = program,
        .args = args,
        .dir = "/",
        .stdio = {-1, -1, -1},
        .files = {NULL, NULL, path_of(migration, "/data/stderr")}};

    TRY(migration->ops->own_path(program, &migration->error));
    return env_process_spawn(
        migration->env, &options, on_exited, rehearsal, &rehearsal->process, &migration->error);
}

static enum err report_exit(struct migration *migration)
{
    struct bytes text = {0}, line, last = bytes_of_string("no message");

    (void)!migration_read(migration, path_of(migration, "/data/stderr"), &text);
    while (text_next(&text, '\n', &line)) {
        last = line.size > 0 ? line : last;
    }
    findings_add(&migration->findings, FINDING_BLOCKER, "%.*s", TEXT_OF(last));
    return error_set(&migration->error, ERR_CANCELED, "the server exited during the rehearsal");
}

static enum err check_ready(struct migration *migration)
{
    AUTO(buffer_deinit) struct buffer address = {.size_max = DATA_FILE_SIZE_MAX};

    if (migration->rehearsal->has_exited) {
        return ERR_CANCELED;
    }
    if (data_dir_read(migration->env, path_of(migration, "/data"), DATA_FILE_API_ADDRESS, &address,
            NULL) != ERR_OK) {
        return error_set(&migration->error, ERR_UNAVAILABLE, "the rehearsal's server is starting");
    }
    json_client_close(&migration->rehearsal_api);
    TRY(migration_open_api(migration, migration_format(migration, "%.*s", TEXT_OF(address)),
        &migration->rehearsal_api));
    return json_client_call(&migration->rehearsal_api, "/readyz", NULL);
}

struct copying {
    struct env *env;
    bool has_succeeded;
};

static void on_copied(void *data, int exit_code, int signal)
{
    struct copying *copying = data;

    copying->has_succeeded = exit_code == 0 && signal == 0;
    env_posix_stop(copying->env);
}

static enum err copy_final_data(struct migration *migration)
{
    AUTO(env_process_destroy) struct env_process *process = NULL;
    const char *from = migration_get(migration, "dataDir"), *to = path_of(migration, "/data");
    const char *const args[] = {"cp", "-Rp", from, to, NULL};
    const struct env_process_options options = {.path = "cp", .args = args, .stdio = {-1, -1, 2}};
    struct copying copying = {.env = migration->env};

    TRY(env_process_spawn(
        migration->env, &options, on_copied, &copying, &process, &migration->error));
    env_posix_run(migration->env);
    return copying.has_succeeded
               ? ERR_OK
               : error_set(&migration->error, ERR_IO, "cannot copy %s to %s", from, to);
}

static enum err start(struct rehearsal *rehearsal)
{
    struct migration *migration = rehearsal->migration;

    TRY(folder_remove(path_of(migration, "/data"), &migration->error));
    TRY(migration->step > 0 ? copy_final_data(migration)
                            : migration->ops->create_data(migration, path_of(migration, "/data")));
    TRY(write_files(migration));
    return spawn(rehearsal);
}

static enum err run(struct rehearsal *rehearsal, migration_fn meanwhile)
{
    struct migration *migration = rehearsal->migration;
    AUTO(view_release) struct view *view = cluster_copy_view(&migration->copy);
    struct comparison comparison = {.expected = view,
        .target_name = "reckon",
        .revision = migration->copy.revision,
        .compared_revision = migration->rehearsed_revision,
        .severity = FINDING_BLOCKER,
        .asks_only_granted =
            tree_at(&migration->progress, "settings.authorization-webhook-config-file") != NULL,
        .decisions_max = migration->step > 0 ? DECISIONS_FROZEN_MAX : MIGRATION_DECISIONS_MAX};
    enum err err = start(rehearsal);

    if (err == ERR_OK && meanwhile != NULL) {
        err = meanwhile(migration);
    }
    if (err == ERR_OK) {
        err = migration_wait(migration, check_ready);
    }
    if (err == ERR_OK) {
        err = migration_compare(migration, &comparison);
    }
    migration->rehearsed_revision = err == ERR_OK ? migration->copy.revision : 0;
    return rehearsal->has_exited ? report_exit(migration) : err;
}

enum err takeover_remove_rehearsal(struct migration *migration)
{
    return folder_remove(path_of(migration, ""), &migration->error);
}

enum err takeover_rehearse(struct migration *migration, migration_fn meanwhile)
{
    struct rehearsal rehearsal = {.migration = migration};
    enum err removal, err = folder_make(path_of(migration, ""), &migration->error);

    if (err == ERR_OK) {
        err = env_file_open(migration->env, path_of(migration, "/lock"),
            ENV_FILE_CREATE | ENV_FILE_LOCK, &rehearsal.lock, &migration->error);
    }
    if (err != ERR_OK) {
        return err == ERR_BUSY ? error_set(&migration->error, err, "another check is running here")
                               : err;
    }
    migration->rehearsal = &rehearsal;
    err = run(&rehearsal, meanwhile);
    migration->rehearsal = NULL;
    json_client_close(&migration->rehearsal_api);
    rehearsal.is_stopping = true;
    if (rehearsal.process != NULL && env_process_kill(rehearsal.process, SIGKILL) == ERR_OK) {
        env_posix_run(migration->env);
    }
    env_process_destroy(&rehearsal.process);
    removal = takeover_remove_rehearsal(migration);
    env_file_close(&rehearsal.lock);
    TRY(err);
    return removal;
}
