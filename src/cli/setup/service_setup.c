/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/service_setup.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "cli/setup/config_edit.h"
#include "cli/syntax/settings.h"
#include "server/data_dir.h"

#define DROP_IN_DIR "/etc/systemd/system/reckon-%s.service.d"

enum { ARENA_MAX = 4 << 20, UNIT_SIZE = 32 };

/* -- Programs ---------------------------------------------------------------------------------- */

struct running {
    struct env *env;
    bool has_failed;
};

static void on_exited(void *data, int exit_code, int signal)
{
    struct running *running = data;

    running->has_failed = exit_code != 0 || signal != 0;
    env_posix_stop(running->env);
}

enum err service_setup_run(
    struct env *env, const char *const *args, const char *output, struct error *error)
{
    const struct env_process_options options = {.path = args[0],
        .args = args,
        .stdio = {-1, output != NULL ? -1 : STDOUT_FILENO, STDERR_FILENO},
        .files = {NULL, output, NULL}};
    AUTO(env_process_destroy) struct env_process *process = NULL;
    struct running running = {.env = env};
    enum err err;

    (void)fflush(stdout);
    err = env_process_spawn(env, &options, on_exited, &running, &process, error);
    if (err != ERR_OK) {
        return err;
    }
    env_posix_run(env);
    return running.has_failed ? error_set(error, ERR_IO, "%s %s failed", args[0], args[1]) : ERR_OK;
}

/* -- The configuration ------------------------------------------------------------------------- */

static bool has_file(const struct service_setup *setup, enum data_file file)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};

    return data_dir_read(setup->env, setup->settings.data, file, &text, NULL) == ERR_OK;
}

enum err service_setup_open(struct service_setup *setup, struct env *env, enum subcommand_id id,
    const char *config_dir, struct error *error)
{
    enum err err;

    *setup = (struct service_setup){.env = env,
        .subcommand = arguments_subcommand(id),
        .config_dir = config_dir,
        .former.size_max = SETTINGS_SIZE_MAX,
        .text.size_max = SETTINGS_SIZE_MAX};
    arena_init(&setup->arena, ARENA_MAX);
    snprintf(setup->path, sizeof setup->path, "%s/%s.yaml", config_dir, setup->subcommand->words);
    err = data_dir_read_path(env, setup->path, &setup->former, error);
    if (err == ERR_NOT_FOUND) {
        return error_set(error, err, "%.200s is missing: install reckon's package", setup->path);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = settings_apply(
        buffer_bytes(&setup->former), setup->subcommand, &setup->settings, &setup->arena, error);
    if (err == ERR_OK && setup->settings.data == NULL) {
        err = error_set(error, ERR_INVALID, "the setting \"data\" is missing");
    }
    if (err != ERR_OK) {
        error_prefix(error, "%s", setup->path);
        return err;
    }
    setup->is_member =
        has_file(setup, id == SUBCOMMAND_server ? DATA_FILE_ADDRESSES : DATA_FILE_NODE_CERTIFICATE);
    return buffer_append(&setup->text, setup->former.base, setup->former.size);
}

void service_setup_close(struct service_setup *setup)
{
    buffer_deinit(&setup->former);
    buffer_deinit(&setup->text);
    arena_deinit(&setup->arena);
}

static bool is_relative_path(const struct arguments_flag *flag, const char *value)
{
    struct bytes placeholder = bytes_of_string(flag->placeholder != NULL ? flag->placeholder : "");

    return (text_begins(placeholder, "FILE") || text_begins(placeholder, "DIR")) &&
           value[0] != '/' && strcmp(value, "-") != 0 && strstr(value, "://") == NULL;
}

enum err service_setup_set(
    struct service_setup *setup, int flag, const char *value, struct error *error)
{
    const struct arguments_flag row = arguments_flag(setup->subcommand, flag);
    char here[PATH_MAX];
    enum err err;

    if (is_relative_path(&row, value) && getcwd(here, sizeof here) != NULL) {
        value = (const char *)text_format(&setup->arena, "%s/%s", here, value).base;
    }
    err = value == NULL ? ERR_NO_MEMORY : config_edit_set(&setup->text, row.name, value);
    return err == ERR_OK ? err : error_set(error, err, "--%s: %s", row.name, err_text(err));
}

enum err service_setup_set_token(
    struct service_setup *setup, const char *token, struct error *error)
{
    char path[PATH_MAX];
    enum err err;

    snprintf(path, sizeof path, "%s/%s.token", setup->config_dir, setup->subcommand->words);
    err = data_dir_write_path(setup->env, path, bytes_of_string(token), error);
    return err == ERR_OK ? service_setup_set(setup, FLAG_token_file, path, error) : err;
}

/* -- The service ------------------------------------------------------------------------------- */

static enum err systemctl(
    const struct service_setup *setup, const char *verb, const char *unit, struct error *error)
{
    const char *const args[] = {"systemctl", verb, "--quiet", unit, NULL};

    return service_setup_run(setup->env, args, NULL, error);
}

enum err service_setup_allow_writing(
    const struct service_setup *setup, const char *name, const char *path, struct error *error)
{
    const char *const reload[] = {"systemctl", "daemon-reload", NULL};
    char real[PATH_MAX], file[PATH_MAX], text[2 * PATH_MAX];
    enum err err = env_dir_make(setup->env, path);

    if ((err != ERR_OK && err != ERR_EXISTS) || realpath(path, real) == NULL) {
        return error_set(error, ERR_IO, "cannot create %s: %s", path, err_text(err));
    }
    if (strpbrk(real, "\"\\%\n") != NULL) {
        return error_set(error, ERR_INVALID, "%s: the path has one of \" \\ %% or a newline", path);
    }
    snprintf(file, sizeof file, DROP_IN_DIR, setup->subcommand->words);
    (void)!env_dir_make(setup->env, file);
    snprintf(file, sizeof file, DROP_IN_DIR "/%s.conf", setup->subcommand->words, name);
    /* The "-" prefix lets the service start even if the directory does not exist. */
    snprintf(text, sizeof text, "[Service]\nReadWritePaths=\"-%s\"\n", real);
    err = data_dir_write_path(setup->env, file, bytes_of_string(text), error);
    return err == ERR_OK ? service_setup_run(setup->env, reload, NULL, error) : err;
}

/* Restore the previous configuration. Stop the service first: otherwise systemd would restart it,
 * and a server with the old settings would create its own cluster. */
static void undo(const struct service_setup *setup, const char *unit, bool was_active)
{
    const char *const journal[] = {"journalctl", "--no-pager", "-n", "10", "-u", unit, NULL};

    (void)!systemctl(setup, "stop", unit, NULL);
    (void)!service_setup_run(setup->env, journal, NULL, NULL);
    (void)!data_dir_write_path(setup->env, setup->path, buffer_bytes(&setup->former), NULL);
    if (was_active) {
        (void)!systemctl(setup, "start", unit, NULL);
    }
}

enum err service_setup_start(struct service_setup *setup, struct error *error)
{
    char unit[UNIT_SIZE];
    bool was_active;
    enum err err = data_dir_write_path(setup->env, setup->path, buffer_bytes(&setup->text), error);

    if (err != ERR_OK) {
        return err;
    }
    snprintf(unit, sizeof unit, "reckon-%s", setup->subcommand->words);
    printf("starting %s with %s\n", unit, setup->path);
    was_active = systemctl(setup, "is-active", unit, NULL) == ERR_OK;
    err = systemctl(setup, "restart", unit, error);
    if (err != ERR_OK) {
        undo(setup, unit, was_active);
        error_prefix(error, "%s did not start, and its configuration is unchanged", unit);
        return err;
    }
    return systemctl(setup, "enable", unit, error);
}
