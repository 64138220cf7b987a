/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Configures and starts one of the package's systemd services.
 *
 * Owner    open/close; the caller's storage.
 * Thread   one; everything blocks.
 * Promise  if the service does not start, its configuration file is as it was before.
 */
#ifndef CLI_SETUP_SERVICE_SETUP_H
#define CLI_SETUP_SERVICE_SETUP_H

#include <limits.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/env.h"
#include "cli/arguments.h"

struct service_setup {
    struct env *env;
    const struct subcommand *subcommand; /* `server` or `agent`. */
    const char *config_dir;
    char path[PATH_MAX];        /* The service's configuration file. */
    struct buffer former, text; /* The file's original and edited contents. */
    struct arena arena;
    struct arguments settings; /* Parsed from the original file. */
    bool is_member;            /* Its data directory belongs to a cluster. */
    bool was_active;           /* It ran before this command stopped or restarted it. */
    bool was_starting;         /* It did not, but systemd was starting it or about to try again. */
};

/* The path PREFIX`name`, if this program is PREFIX/bin/reckon and that path exists. */
bool service_setup_find_installed(const char *name, char out_path[PATH_MAX]);

/* PREFIX/etc/reckon if that exists, and otherwise /etc/reckon. */
void service_setup_find_config(char out_dir[PATH_MAX]);

/* Read the service's configuration from `config_dir`, which must outlive `setup`. It is safe to
 * call service_setup_close() after a failure. */
MUST_USE enum err service_setup_open(struct service_setup *setup, struct env *env,
    enum subcommand_id id, const char *config_dir, struct error *error);

/* Accepts a zeroed struct. */
void service_setup_close(struct service_setup *setup);

/* Change a setting in memory. A relative path becomes absolute. */
MUST_USE enum err service_setup_set(
    struct service_setup *setup, int flag, const char *value, struct error *error);

/* Use ROOT/server or ROOT/agent as the data directory, also for `settings` and `is_member`.
 * ERR_EXISTS: that would leave the service's data behind. */
MUST_USE enum err service_setup_set_data(
    struct service_setup *setup, const char *root, struct error *error);

/* Write the token to a file that only root can read, and store its path in the settings. */
MUST_USE enum err service_setup_set_token(
    struct service_setup *setup, const char *token, struct error *error);

/* Check the paths in the edited settings, and create their directories. The start does this too. */
MUST_USE enum err service_setup_prepare_paths(
    const struct service_setup *setup, struct error *error);

/* Parse the edited settings. They point into `setup`. */
MUST_USE enum err service_setup_edited(
    struct service_setup *setup, struct arguments *out_settings, struct error *error);

/* Whether the service runs, and has reported that it is ready. */
bool service_setup_is_active(const struct service_setup *setup);

/* Start the service again if this command has stopped it. It waits only for one that was ready. */
MUST_USE enum err service_setup_resume(const struct service_setup *setup, struct error *error);

/* Stop the service, so that its data directory can be changed before service_setup_start(). */
MUST_USE enum err service_setup_stop(struct service_setup *setup, struct error *error);

/* Write the file and the unit's drop-in for its paths, start or restart the service, wait until it
 * is ready, and enable it. A failure prints the end of the service's journal. */
MUST_USE enum err service_setup_start(struct service_setup *setup, struct error *error);

/* Run a program and wait for it. Its standard output goes to the file `output`, unless that is
 * NULL. */
MUST_USE enum err service_setup_run(
    struct env *env, const char *const *args, const char *output, struct error *error);

#endif
