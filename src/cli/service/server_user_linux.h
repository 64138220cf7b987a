/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The server's own user, and the drop-in that makes reckon-server.service run as that user
 * (docs/internals/decisions/0442-server-user.md).
 *
 * Owner    nothing is kept between calls but the user of server_user_load().
 * Thread   one; blocking.
 */
#ifndef CLI_SERVICE_SERVER_USER_LINUX_H
#define CLI_SERVICE_SERVER_USER_LINUX_H

#include "cli/doctor/doctor_machine_linux.h"
#include "cli/service/server_files_linux.h"
#include "cli/setup/service_setup.h"

#define SERVER_USER_DROP_IN_DIR "/etc/systemd/system/reckon-server.service.d"
#define SERVER_USER_DROP_IN SERVER_USER_DROP_IN_DIR "/40-reckon-user.conf"

/* If the user exists and this process is root, work in the user's directories as that user from
 * now on (base/env_posix_user.h). Returns whether it does. */
bool server_user_load(void);

/* Keep Ctrl-C and a closed terminal from ending a switch while the server is stopped. */
void server_user_ignore_interrupts(void);

/* Create the user if it is missing. */
MUST_USE enum err server_user_create(struct env *env, struct error *error);

/* Whether the unit has the drop-in. */
bool server_user_is_enabled(void);

/* The installed file to which the drop-in links. ERR_NOT_FOUND. */
MUST_USE enum err server_user_find_drop_in(char out_path[PATH_MAX], struct error *error);

/* The paths that systemd hides from the server, for `server_files_options.hidden`. Empty if systemd
 * cannot tell. */
void server_user_find_hidden(char out_paths[PATH_MAX]);

/* ERR_INVALID if a drop-in in `dir` adds flags to the server's command line, because only the paths
 * in server.yaml are transferred. */
MUST_USE enum err server_user_check_drop_ins(const char *dir, struct error *error);

/* Add or remove the drop-in. systemd is not reloaded. */
MUST_USE enum err server_user_enable(bool is_enabled, struct error *error);

/* Transfer the files that the edited settings of `server` name. A dry run works before the user
 * exists. `out_has_moved_backup` may be NULL, and is also set on failure. */
MUST_USE enum err server_user_transfer(const struct service_setup *server,
    struct server_files_options options, bool *out_has_moved_backup, struct error *error);

/* The check of `reckon doctor`. Reports nothing on a machine without a packaged server. */
void server_user_check(doctor_finding_fn on_finding, void *data);

#endif
