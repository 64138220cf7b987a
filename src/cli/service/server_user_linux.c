/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/server_user_linux.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/try.h"
#include "cli/service/file_watch_linux.h"
#include "cli/syntax/settings.h"

/* useradd takes the highest free ID of this range, which lies above those of ordinary users and
 * below systemd's dynamic ones. Images use the usual system IDs, and a process can look into
 * another that has its ID. Servers that share a backup directory also need equal IDs. */
#define ID_MIN "60700"
#define ID_MAX "60742"

#define HOME_DIRS "/home /root /run/user"

enum { ID_EXPECTED = 60742, ARENA_MAX = 4 << 20, MODE_PUBLIC = 0755 };

bool server_user_load(void)
{
    struct env_posix_user user;
    const bool is_found = geteuid() == 0 && env_posix_user_find(SERVER_USER, &user);

    env_posix_user_set(is_found ? &user : NULL);
    return is_found;
}

void server_user_ignore_interrupts(void)
{
    (void)signal(SIGINT, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
}

enum err server_user_create(struct env *env, struct error *error)
{
    const char *const args[] = {"/usr/sbin/useradd", "--system", "--user-group",
        "--key=SYS_UID_MIN=" ID_MIN, "--key=SYS_UID_MAX=" ID_MAX, "--key=SYS_GID_MIN=" ID_MIN,
        "--key=SYS_GID_MAX=" ID_MAX, "--no-create-home", "--home-dir=/nonexistent",
        "--shell=/usr/sbin/nologin", SERVER_USER, NULL};

    if (server_user_load()) {
        return ERR_OK;
    }
    TRY(service_setup_run(env, args, NULL, error));
    return server_user_load()
               ? ERR_OK
               : error_set(error, ERR_NOT_FOUND, "/etc/passwd has no user " SERVER_USER);
}

bool server_user_is_enabled(void)
{
    return access(SERVER_USER_DROP_IN, F_OK) == 0;
}

enum err server_user_find_drop_in(char out_path[PATH_MAX], struct error *error)
{
    return service_setup_find_installed("/share/reckon/server-user.conf", out_path)
               ? ERR_OK
               : error_set(error, ERR_NOT_FOUND,
                     "share/reckon/server-user.conf is missing: install reckon's package");
}

/* Whether `word` is a variable, a flag other than --config, or another file for that flag. */
static bool adds_settings(struct bytes previous, struct bytes word)
{
    if (text_is(previous, "--config") || text_begins(word, "--config=")) {
        return !text_ends_with(word, "/reckon/server.yaml");
    }
    return text_begins(word, "$") || (text_begins(word, "--") && !text_is(word, "--config"));
}

/* Whether an ExecStart= line, with its continuation lines, has settings outside server.yaml. */
static bool adds_flags(struct bytes text)
{
    bool is_command = false;
    struct bytes line, word, previous = {0};

    while (text_next(&text, '\n', &line)) {
        line = text_trim(line);
        is_command |= text_begins(line, "ExecStart=");
        for (struct bytes rest = line; is_command && text_next(&rest, ' ', &word);) {
            if (word.size == 0 || text_is(word, "\\")) {
                continue;
            }
            if (adds_settings(previous, word)) {
                return true;
            }
            previous = word;
        }
        is_command &= line.size > 0 && line.base[line.size - 1] == '\\';
    }
    return false;
}

struct drop_ins {
    const char *dir;
    struct error *error;
};

static void on_drop_in_listed(void *data, const char *name)
{
    const struct drop_ins *drop_ins = data;
    AUTO(buffer_deinit) struct buffer text = {.size_max = ARENA_MAX};
    const char *extension = strrchr(name, '.');
    char path[FOLDER_PATH_MAX];

    if (extension != NULL && strcmp(extension, ".conf") == 0 &&
        folder_path(path, NULL, "%s/%s", drop_ins->dir, name) == ERR_OK &&
        folder_read(path, &text, NULL) == ERR_OK && adds_flags(buffer_bytes(&text))) {
        (void)error_set(drop_ins->error, ERR_INVALID,
            "%.200s has settings in ExecStart=: move them to server.yaml", path);
    }
}

enum err server_user_check_drop_ins(const char *dir, struct error *error)
{
    struct drop_ins drop_ins = {dir, error};

    *error = (struct error){0};
    TRY(folder_has(dir) ? folder_list(dir, on_drop_in_listed, &drop_ins, error) : ERR_OK);
    return error->code;
}

static void add_hidden(char paths[PATH_MAX], struct bytes list)
{
    for (struct bytes path; text_next(&list, ' ', &path);) {
        const size_t size = strlen(paths), skipped = text_begins(path, "-") ? 1 : 0;

        if (size + path.size + 1 < PATH_MAX) {
            (void)snprintf(paths + size, PATH_MAX - size, " %.*s", (int)(path.size - skipped),
                (const char *)path.base + skipped);
        }
    }
}

void server_user_find_hidden(char out_paths[PATH_MAX])
{
    const char *const args[] = {"systemctl", "show",
        "--property=ProtectHome,PrivateTmp,InaccessiblePaths,BindPaths,BindReadOnlyPaths",
        "reckon-server", NULL};
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(buffer_deinit) struct buffer text = {.size_max = ARENA_MAX};
    AUTO(folder_close) int fd = memfd_create("systemctl", MFD_CLOEXEC);
    char path[PATH_MAX];
    struct bytes value, name = {0};
    bool has_binds = false, has_empty_home = false, has_private_tmp = false;

    out_paths[0] = '\0';
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    if (!folder_has("/run/systemd/system") || env_posix_create(&env) != ERR_OK ||
        service_setup_run(env, args, path, NULL) != ERR_OK ||
        folder_read(path, &text, NULL) != ERR_OK) {
        return;
    }
    for (struct bytes rest = buffer_bytes(&text); text_next(&rest, '\n', &value);) {
        has_empty_home |= text_is(value, "ProtectHome=tmpfs");
        has_private_tmp |= text_is(value, "PrivateTmp=yes");
        if (text_is(value, "ProtectHome=yes")) {
            add_hidden(out_paths, bytes_of_string(HOME_DIRS));
        }
        if (text_next(&value, '=', &name) && text_is(name, "InaccessiblePaths")) {
            add_hidden(out_paths, value);
        }
        has_binds |= text_begins(name, "Bind") && value.size > 0;
    }
    /* A bind mount can bring a file back into a directory that is only replaced by an empty one. */
    add_hidden(out_paths, bytes_of_string(has_empty_home && !has_binds ? HOME_DIRS : ""));
    add_hidden(out_paths, bytes_of_string(has_private_tmp && !has_binds ? "/tmp /var/tmp" : ""));
}

/* It is a link, so that upgrades update the settings. */
enum err server_user_enable(bool is_enabled, struct error *error)
{
    static const char *const dirs[] = {
        "/etc/systemd", "/etc/systemd/system", SERVER_USER_DROP_IN_DIR};
    char target[PATH_MAX];

    if (is_enabled && server_user_is_enabled()) {
        return ERR_OK;
    }
    if (unlink(SERVER_USER_DROP_IN) != 0 && errno != ENOENT) {
        return folder_fail(error, "remove", SERVER_USER_DROP_IN);
    }
    if (!is_enabled) {
        return ERR_OK;
    }
    TRY(server_user_find_drop_in(target, error));
    for (size_t i = 0; i < sizeof dirs / sizeof dirs[0]; i++) {
        (void)mkdir(dirs[i], MODE_PUBLIC);
    }
    return symlink(target, SERVER_USER_DROP_IN) == 0
               ? ERR_OK
               : folder_fail(error, "create", SERVER_USER_DROP_IN);
}

enum err server_user_transfer(const struct service_setup *server,
    struct server_files_options options, bool *out_has_moved_backup, struct error *error)
{
    AUTO(service_setup_close) struct service_setup agent = {0};
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct arguments settings = {0};
    struct server_files files = {.env = server->env,
        .user = {.uid = ID_EXPECTED, .gid = ID_EXPECTED},
        .config = server->path,
        .server = &settings,
        .agent = &agent.settings,
        .options = options};
    enum err err;

    if (!env_posix_user_find(SERVER_USER, &files.user) && !options.is_dry_run) {
        return error_set(error, ERR_NOT_FOUND,
            "the user " SERVER_USER " is missing: run reckon service confine");
    }
    TRY(settings_apply(buffer_bytes(&server->text), server->subcommand, &settings, &arena, error));
    /* A machine need not have an agent. */
    (void)!service_setup_open(
        &agent, server->env, SUBCOMMAND_agent, server->config_dir, &(struct error){0});
    env_posix_user_set(&files.user);
    err = server_files_transfer(&files);
    (void)server_user_load();
    if (out_has_moved_backup != NULL) {
        *out_has_moved_backup = files.has_moved_backup;
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s", files.error.text);
}

static void check_files(
    const struct service_setup *server, doctor_finding_fn on_finding, void *data)
{
    struct doctor_finding finding;

    if (server_user_is_enabled() && service_setup_is_active(server)) {
        file_watch_check(FILE_WATCH_STATUS, &finding);
        on_finding(data, &finding);
    }
}

void server_user_check(doctor_finding_fn on_finding, void *data)
{
    static const struct doctor_finding confined = {
        .name = "user", .text = "the server's service runs as the user " SERVER_USER};
    static const struct doctor_finding root = {.name = "user",
        .state = DOCTOR_WARNING,
        .text = "the server's service runs as root, without a system call filter",
        .next = "reckon service confine"};
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(service_setup_close) struct service_setup server = {0};
    char dir[PATH_MAX], drop_in[PATH_MAX];
    struct error ignored = {0};

    service_setup_find_config(dir);
    if (server_user_find_drop_in(drop_in, &ignored) == ERR_OK && env_posix_create(&env) == ERR_OK &&
        service_setup_open(&server, env, SUBCOMMAND_server, dir, &ignored) == ERR_OK &&
        server.is_member) {
        on_finding(data, server_user_is_enabled() ? &confined : &root);
        check_files(&server, on_finding, data);
    }
}
