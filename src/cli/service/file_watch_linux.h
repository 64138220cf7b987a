/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The process that keeps the server's input files readable for its user while the server runs
 * (docs/internals/decisions/0443-replaced-files.md).
 *
 * Thread   one; blocking.
 * Promise  it takes no input from the server. Its only output is FILE_WATCH_STATUS, which holds
 *          the first failure of the last round, or nothing.
 */
#ifndef CLI_SERVICE_FILE_WATCH_LINUX_H
#define CLI_SERVICE_FILE_WATCH_LINUX_H

#include "cli/doctor/doctor_machine_linux.h"
#include "cli/setup/service_setup.h"

#define FILE_WATCH_STATUS "/run/reckon-server-files"

/* Continue in the background, with only the capabilities that the work needs. The calling process
 * exits, unless this fails. */
MUST_USE enum err file_watch_detach(struct error *error);

/* Repeat the transfer of the input files in the settings of `server`, until a signal comes.
 * `hidden` is from server_user_find_hidden(). */
_Noreturn void file_watch_run(const struct service_setup *server, const char *hidden);

/* The finding of `reckon doctor` for a running server, from the file at `status_path`. */
void file_watch_check(const char *status_path, struct doctor_finding *out_finding);

#endif
