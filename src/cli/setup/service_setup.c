/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/service_setup.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/try.h"
#include "cli/service/server_user_linux.h"
#include "cli/setup/config_edit.h"
#include "cli/setup/unit_paths_linux.h"
#include "cli/syntax/settings.h"
#include "server/data_dir.h"

#define CONFIG_DIR "/etc/reckon"
#define DROP_IN_DIR "/etc/systemd/system/reckon-%s.service.d"
#define DROP_IN "50-reckon-paths.conf" /* Sorts before the override.conf of systemctl edit. */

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

    (void)fflush(stdout);
    TRY(env_process_spawn(env, &options, on_exited, &running, &process, error));
    env_posix_run(env);
    return running.has_failed ? error_set(error, ERR_IO, "%s %s failed", args[0], args[1]) : ERR_OK;
}

/* -- The configuration ------------------------------------------------------------------------- */

bool service_setup_find_installed(const char *name, char out_path[PATH_MAX])
{
    char program[PATH_MAX];
    const char *bin =
        realpath("/proc/self/exe", program) != NULL ? strstr(program, "/bin/reckon") : NULL;

    return bin != NULL &&
           snprintf(out_path, PATH_MAX, "%.*s%s", (int)(bin - program), program, name) < PATH_MAX &&
           folder_has(out_path);
}

void service_setup_find_config(char out_dir[PATH_MAX])
{
    if (!service_setup_find_installed(CONFIG_DIR, out_dir)) {
        (void)snprintf(out_dir, PATH_MAX, CONFIG_DIR);
    }
}

static bool is_member(const struct service_setup *setup, const char *dir)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    bool is_server = setup->subcommand->id == SUBCOMMAND_server;

    return data_dir_read(setup->env, dir,
               is_server ? DATA_FILE_ADDRESSES : DATA_FILE_NODE_CERTIFICATE, &text, NULL) == ERR_OK;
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
    TRY(err);
    err = settings_apply(
        buffer_bytes(&setup->former), setup->subcommand, &setup->settings, &setup->arena, error);
    if (err == ERR_OK && setup->settings.data == NULL) {
        err = error_set(error, ERR_INVALID, "the setting \"data\" is missing");
    }
    if (err != ERR_OK) {
        error_prefix(error, "%s", setup->path);
        return err;
    }
    setup->is_member = is_member(setup, setup->settings.data);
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
    return flag->path_use != PATH_USE_NONE && value[0] != '/' && strcmp(value, "-") != 0 &&
           strstr(value, "://") == NULL;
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

enum err service_setup_set_data(struct service_setup *setup, const char *root, struct error *error)
{
    const char *separator = root[0] != '\0' && root[strlen(root) - 1] == '/' ? "" : "/";
    const char *dir = (const char *)text_format(
        &setup->arena, "%s%s%s", root, separator, setup->subcommand->words)
                          .base;

    if (dir == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if (setup->is_member && !is_member(setup, dir)) {
        return error_set(error, ERR_EXISTS,
            "--data: this machine already has its data in %.200s; move that to %.200s first",
            setup->settings.data, dir);
    }
    setup->settings.data = dir;
    setup->is_member = is_member(setup, dir);
    return service_setup_set(setup, FLAG_data, dir, error);
}

enum err service_setup_set_token(
    struct service_setup *setup, const char *token, struct error *error)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s.token", setup->config_dir, setup->subcommand->words);
    TRY(data_dir_write_path(setup->env, path, bytes_of_string(token), error));
    return service_setup_set(setup, FLAG_token_file, path, error);
}

/* -- The service ------------------------------------------------------------------------------- */

static enum err systemctl(
    const struct service_setup *setup, const char *verb, const char *unit, struct error *error)
{
    const char *const args[] = {"systemctl", verb, "--quiet", unit, NULL};

    return service_setup_run(setup->env, args, NULL, error);
}

static enum err make_drop_in(
    const struct service_setup *setup, struct bytes config, struct buffer *out, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct arguments settings = {0};

    TRY(settings_apply(config, setup->subcommand, &settings, &arena, error));
    return unit_paths_prepare(setup->subcommand->id, &settings, out, error);
}

static enum err transfer_files(
    const struct service_setup *setup, struct server_files_options options, struct error *error)
{
    return setup->subcommand->id == SUBCOMMAND_server && server_user_is_enabled()
               ? server_user_transfer(setup, options, NULL, error)
               : ERR_OK;
}

enum err service_setup_prepare_paths(const struct service_setup *setup, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SETTINGS_SIZE_MAX};

    TRY(make_drop_in(setup, buffer_bytes(&setup->text), &text, error));
    return transfer_files(setup, (struct server_files_options){.is_dry_run = true}, error);
}

static enum err update_drop_in(
    const struct service_setup *setup, struct bytes config, struct error *error)
{
    const char *const reload[] = {"systemctl", "daemon-reload", NULL};
    AUTO(buffer_deinit) struct buffer text = {.size_max = SETTINGS_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer former = {.size_max = SETTINGS_SIZE_MAX};
    char dir[PATH_MAX], file[PATH_MAX];
    enum err err = make_drop_in(setup, config, &text, error);

    snprintf(dir, sizeof dir, DROP_IN_DIR, setup->subcommand->words);
    snprintf(file, sizeof file, DROP_IN_DIR "/" DROP_IN, setup->subcommand->words);
    if (err != ERR_OK ||
        (text.size == 0 && data_dir_read_path(setup->env, file, &former, NULL) != ERR_OK)) {
        return err;
    }
    printf("writing %s for the configured paths\n", file);
    (void)!env_dir_make(setup->env, dir);
    err = data_dir_write_path(setup->env, file, buffer_bytes(&text), error);
    (void)chmod(file, 0644); /* Otherwise systemd logs a warning at every reload. */
    TRY(err);
    return service_setup_run(setup->env, reload, NULL, error);
}

/* Restore the previous configuration. Stop the service first: otherwise systemd would restart it,
 * and a server with the old settings would create its own cluster. */
static void undo(const struct service_setup *setup, const char *unit)
{
    const char *const journal[] = {"journalctl", "--no-pager", "-n", "10", "-u", unit, NULL};

    (void)!systemctl(setup, "stop", unit, NULL);
    (void)!service_setup_run(setup->env, journal, NULL, NULL);
    (void)!data_dir_write_path(setup->env, setup->path, buffer_bytes(&setup->former), NULL);
    (void)!update_drop_in(setup, buffer_bytes(&setup->former), &(struct error){0});
    (void)!service_setup_resume(setup, NULL);
}

enum err service_setup_edited(
    struct service_setup *setup, struct arguments *out_settings, struct error *error)
{
    *out_settings = (struct arguments){0};
    return settings_apply(
        buffer_bytes(&setup->text), setup->subcommand, out_settings, &setup->arena, error);
}

bool service_setup_is_active(const struct service_setup *setup)
{
    char unit[UNIT_SIZE];

    snprintf(unit, sizeof unit, "reckon-%s", setup->subcommand->words);
    return systemctl(setup, "is-active", unit, NULL) == ERR_OK;
}

enum err service_setup_resume(const struct service_setup *setup, struct error *error)
{
    char unit[UNIT_SIZE];
    const char *const queue[] = {"systemctl", "start", "--no-block", unit, NULL};

    snprintf(unit, sizeof unit, "reckon-%s", setup->subcommand->words);
    if (setup->was_active) {
        return systemctl(setup, "start", unit, error);
    }
    return setup->was_starting ? service_setup_run(setup->env, queue, NULL, error) : ERR_OK;
}

/* Between two attempts a service is activating or deactivating. One that waits for another unit is
 * inactive, but has a job. */
static bool is_starting(const struct service_setup *setup, const char *unit)
{
    const char *const args[] = {"systemctl", "show", "--property=ActiveState,Job", unit, NULL};
    AUTO(buffer_deinit) struct buffer text = {.size_max = PATH_MAX};
    AUTO(folder_close) int fd = memfd_create("systemctl", MFD_CLOEXEC);
    char path[PATH_MAX];
    struct bytes line;

    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    if (service_setup_run(setup->env, args, path, NULL) != ERR_OK ||
        data_dir_read_path(setup->env, path, &text, NULL) != ERR_OK) {
        return false;
    }
    for (struct bytes rest = buffer_bytes(&text); text_next(&rest, '\n', &line);) {
        if (text_is(line, "ActiveState=active") || text_ends_with(line, "activating") ||
            (text_begins(line, "Job=") && !text_is(line, "Job="))) {
            return true;
        }
    }
    return false;
}

static void note_state(struct service_setup *setup, const char *unit)
{
    setup->was_active |= service_setup_is_active(setup);
    setup->was_starting |= !setup->was_active && is_starting(setup, unit);
}

enum err service_setup_stop(struct service_setup *setup, struct error *error)
{
    char unit[UNIT_SIZE];

    snprintf(unit, sizeof unit, "reckon-%s", setup->subcommand->words);
    note_state(setup, unit);
    return systemctl(setup, "stop", unit, error);
}

enum err service_setup_start(struct service_setup *setup, struct error *error)
{
    char unit[UNIT_SIZE];
    enum err err;

    TRY(service_setup_prepare_paths(setup, error));
    TRY(transfer_files(setup, (struct server_files_options){.report = stdout}, error));
    TRY(update_drop_in(setup, buffer_bytes(&setup->text), error));
    TRY(data_dir_write_path(setup->env, setup->path, buffer_bytes(&setup->text), error));
    snprintf(unit, sizeof unit, "reckon-%s", setup->subcommand->words);
    printf("starting %s with %s\n", unit, setup->path);
    note_state(setup, unit);
    err = systemctl(setup, "restart", unit, error);
    if (err != ERR_OK) {
        undo(setup, unit);
        error_prefix(error, "%s did not start, and its configuration is unchanged", unit);
        return err;
    }
    return systemctl(setup, "enable", unit, error);
}
