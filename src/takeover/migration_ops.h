/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a migration needs from the program that runs it: output, the configuration and the service
 * of `reckon server`, its data directory, and the machine's processes.
 *
 * Owner    constant. Returned strings and errors are stored in the migration.
 * Thread   one; everything blocks.
 */
#ifndef TAKEOVER_MIGRATION_OPS_H
#define TAKEOVER_MIGRATION_OPS_H

#include "base/buffer.h"
#include "base/env.h"
#include "state/view.h"

struct migration;

/* The settings of server.yaml that a takeover depends on. */
struct migration_config {
    const char *path, *data;
    const char *listen;     /* NULL if it is not set. */
    bool has_join_settings; /* It sets advertise, join or token-file. */
    bool is_member;         /* Its data directory belongs to a cluster. */
};

struct migration_ops {
    /* Show one line, which may contain untrusted text. */
    void (*print)(struct bytes line);
    void (*print_error)(const char *command, enum err err, const struct error *error);

    enum err (*read_config)(
        struct migration *migration, const char *dir, struct migration_config *out_config);
    /* Write a copy of server.yaml that has the translated settings. */
    enum err (*write_config)(struct migration *migration, const char *path);
    /* Validate the translated settings, and encode the first ClusterConfig from them. */
    enum err (*encode_settings)(struct migration *migration, struct buffer *out_config);
    /* Report the security settings that the returning kube-apiserver would not have, as losses. */
    void (*check_settings)(struct migration *migration, const struct view *view);
    /* Add the translated settings to server.yaml, and start the service. `token_path` is NULL on
     * the first machine. */
    enum err (*start_server)(struct migration *migration, const char *token_path);

    /* Create the data directory `dir` from the copied objects. */
    enum err (*create_data)(struct migration *migration, const char *dir);
    /* Ask the first server for a join token, with the certificate and key in `identity_path`. */
    enum err (*create_token)(struct migration *migration, const char *identity_path,
        const char *ca_path, const char **out_token);
    /* Read the state from the data directory. ERR_BUSY: the server is running. */
    enum err (*read_stopped)(struct migration *migration, struct view **out_view);
    enum err (*read_running)(struct migration *migration, struct view **out_view);
    /* Format the last term and index of the stopped server's log, so that a more up-to-date log
     * sorts later. */
    enum err (*log_end)(struct migration *migration, const char **out_text);

    /* Run a program and wait for it. Its output goes to the file `output`, unless that is NULL. */
    enum err (*run_program)(
        struct env *env, const char *const *args, const char *output, struct error *error);
    /* The PID of the `program` that listens on `port`, or 0. */
    int (*find_listener)(uint16_t port, const char *program);
    enum err (*send_signal)(int pid, int signal);
    int (*own_pid)(void);
    /* `out_path` has PATH_MAX bytes. */
    enum err (*own_path)(char *out_path, struct error *error);
};

#endif
