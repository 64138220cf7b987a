/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon service: switches reckon-server.service from root to its own user.
 */
#include <stdio.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/try.h"
#include "cli/output/shown_print.h"
#include "cli/service/file_watch_linux.h"
#include "cli/service/server_user_linux.h"

#define UNIT "reckon-server"

struct service {
    struct env *env;
    char config_dir[PATH_MAX];
    struct service_setup server;
    bool has_systemd; /* False in a chroot or a container. */
    bool has_moved_backup;
};

static void service_deinit(struct service *service)
{
    service_setup_close(&service->server);
    env_posix_destroy(&service->env);
}

static enum err service_init(
    struct service *service, const struct arguments *arguments, struct error *error)
{
    if (geteuid() != 0) {
        return error_set(error, ERR_FORBIDDEN, "run this command as root");
    }
    if (arguments->config_dir != NULL) {
        TRY(folder_path(service->config_dir, error, "%s", arguments->config_dir));
    } else {
        service_setup_find_config(service->config_dir);
    }
    service->has_systemd = folder_has("/run/systemd/system");
    TRY(env_posix_create(&service->env));
    return service_setup_open(
        &service->server, service->env, SUBCOMMAND_server, service->config_dir, error);
}

static enum exit_code finish(const char *words, enum err err, const struct error *error)
{
    if (err == ERR_OK) {
        return EXIT_CODE_OK;
    }
    (void)fflush(stdout);
    shown_text_print_error(words, err, error);
    return EXIT_CODE_FAILED;
}

/* -- Switching --------------------------------------------------------------------------------- */

/* `unit` may be NULL. */
static enum err systemctl(
    const struct service *service, const char *verb, const char *unit, struct error *error)
{
    const char *const args[] = {"systemctl", verb, unit, NULL};

    return service->has_systemd ? service_setup_run(service->env, args, NULL, error) : ERR_OK;
}

/* The drop-in exists whenever the user has any of the files. After an interruption, the unit's
 * `reckon service prepare` therefore gives it the rest. */
static enum err apply(
    struct service *service, bool is_confined, bool moves_backup, struct error *error)
{
    const struct server_files_options options = {
        .is_return = !is_confined, .moves_backup = moves_backup};

    if (is_confined) {
        TRY(server_user_enable(true, error));
        TRY(systemctl(service, "daemon-reload", NULL, error));
    }
    TRY(server_user_transfer(&service->server, options, &service->has_moved_backup, error));
    if (!is_confined) {
        TRY(server_user_enable(false, error));
        TRY(systemctl(service, "daemon-reload", NULL, error));
    }
    return service_setup_resume(&service->server, error);
}

static enum err go_back(struct service *service, bool was_confined, struct error *error)
{
    const char *const journal[] = {"journalctl", "--no-pager", "-n", "10", "-u", UNIT, NULL};
    const struct error cause = *error;

    (void)!systemctl(service, "stop", UNIT, NULL);
    if (service->server.was_active) {
        (void)!service_setup_run(service->env, journal, NULL, NULL);
    }
    if (apply(service, was_confined, service->has_moved_backup, error) != ERR_OK) {
        (void)!service_setup_resume(&service->server, NULL);
        error_prefix(error, "%.200s; going back failed too", cause.text);
        return error->code;
    }
    return error_set(error, cause.code, "%.400s; the service is back to the user %s", cause.text,
        was_confined ? SERVER_USER : "root");
}

static enum err print_plan(const struct service *service, struct error *error)
{
    char drop_in[PATH_MAX], hidden[PATH_MAX] = "";
    const struct server_files_options options = {
        .is_dry_run = true, .moves_backup = true, .report = stdout, .hidden = hidden};

    server_user_find_hidden(hidden);
    TRY(server_user_find_drop_in(drop_in, error));
    TRY(server_user_check_drop_ins(SERVER_USER_DROP_IN_DIR, error));
    printf("Changes that make " UNIT ".service run as the user " SERVER_USER ":\n");
    if (!server_user_load()) {
        printf("  /etc/passwd, /etc/group: " SERVER_USER " is added\n");
    }
    if (!server_user_is_enabled()) {
        printf("  " SERVER_USER_DROP_IN ": it is added\n");
    }
    return server_user_transfer(&service->server, options, NULL, error);
}

static void print_switched(const struct service *service)
{
    if (service->server.was_active) {
        printf("the server was restarted, and runs as " SERVER_USER "\n");
    } else if (service->server.was_starting) {
        printf("the server was not ready, and systemd is starting it as " SERVER_USER "\n");
    } else {
        printf("the server is stopped, and will run as " SERVER_USER "\n");
    }
}

static enum err confine(const struct arguments *arguments, struct error *error)
{
    AUTO(service_deinit) struct service service = {0};
    const bool was_confined = server_user_is_enabled();

    TRY(service_init(&service, arguments, error));
    if (print_plan(&service, error) != ERR_OK) {
        error_prefix(error, "nothing was changed");
        return error->code;
    }
    if (arguments->dry_run) {
        printf("dry run: nothing was changed\n");
        return ERR_OK;
    }
    server_user_ignore_interrupts();
    TRY(server_user_create(service.env, error));
    if (service.has_systemd) {
        TRY(service_setup_stop(&service.server, error));
    }
    if (apply(&service, true, true, error) != ERR_OK) {
        return go_back(&service, was_confined, error);
    }
    print_switched(&service);
    return ERR_OK;
}

enum exit_code run_service_confine(const struct arguments *arguments)
{
    struct error error = {0};

    return finish("service confine", confine(arguments, &error), &error);
}

/* -- Before each start ------------------------------------------------------------------------- */

static enum err prepare(const struct arguments *arguments, struct error *error)
{
    AUTO(service_deinit) struct service service = {0};
    char hidden[PATH_MAX];
    const struct server_files_options options = {
        .creates = true, .has_servers_environment = true, .report = stdout, .hidden = hidden};
    enum err err = service_init(&service, arguments, error);

    /* With invalid settings, the server still gets server.yaml, so that it reports them. */
    if (err != ERR_OK && service.server.former.size == 0) {
        return err;
    }
    server_user_find_hidden(hidden);
    return server_user_transfer(&service.server, options, NULL, error);
}

enum exit_code run_service_prepare(const struct arguments *arguments)
{
    struct error error = {0};

    return finish("service prepare", prepare(arguments, &error), &error);
}

/* -- While the server runs --------------------------------------------------------------------- */

static enum err watch(const struct arguments *arguments, struct error *error)
{
    AUTO(service_deinit) struct service service = {0};
    char hidden[PATH_MAX];

    server_user_find_hidden(hidden);
    TRY(service_init(&service, arguments, error));
    TRY(file_watch_detach(error));
    file_watch_run(&service.server, hidden);
}

enum exit_code run_service_watch(const struct arguments *arguments)
{
    struct error error = {0};

    return finish("service watch", watch(arguments, &error), &error);
}
