/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the kubeconfig that says where a webhook or an API server is and how to authenticate to it.
 *
 * Owner    the result belongs to the arena.
 * Thread   any; client_config_load() blocks.
 * Limit    CLIENT_CONFIG_SIZE_MAX bytes per file.
 * Promise  errors never show credentials.
 */
#ifndef SERVER_REMOTE_CLIENT_CONFIG_H
#define SERVER_REMOTE_CLIENT_CONFIG_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/doc.h"
#include "base/env.h"

#define CLIENT_CONFIG_SIZE_MAX (4u << 20)

/* A value that is inline in the kubeconfig, or in a separate file. Both fields are empty if it is
 * absent. */
struct client_config_value {
    struct bytes data;
    struct bytes file;
};

struct client_config {
    struct bytes server, proxy, username, password;
    bool skips_verification;
    struct client_config_value authority, certificate, key, token;
    struct bytes context;     /* The context's name; may be empty. */
    struct bytes server_name; /* tls-server-name. */
    struct doc exec;          /* The credential plugin; null: there is none. */
    struct doc exec_config;   /* The cluster's extension for that plugin, or null. */
};

/* Takes the place of the file system, to learn which files a loader opens. The loaded
 * configuration then lacks their contents. */
struct client_config_visitor {
    /* A file that can name others. Append its text, or fail to stop the loader. */
    enum err (*read)(void *data, const char *path, struct buffer *out, struct error *error);
    /* A certificate, key or token. */
    void (*note)(void *data, const char *path);
    void *data;
};

struct client_config_options {
    const char *context; /* NULL: the current one. */
    bool is_api;         /* For an API server: also accept `exec` and `tls-server-name`. */
    const struct client_config_visitor *visitor; /* May be NULL. */
};

/*
 * Decode the cluster and user of the context or, without one, the only cluster and user.
 * ERR_INVALID names the field; other errors as doc_yaml_decode().
 */
MUST_USE enum err client_config_decode(struct bytes text,
    const struct client_config_options *options, struct arena *arena,
    struct client_config *out_config, struct error *error);

/* Read and decode the file, and fill in all `data` from the files that it names. Relative paths
 * start at its directory. */
MUST_USE enum err client_config_load(struct env *env, const char *path,
    const struct client_config_options *options, struct arena *arena,
    struct client_config *out_config, struct error *error);

/* Like client_config_load(), but only for one `user` entry of the kubeconfig at `path`. */
MUST_USE enum err client_config_load_user(struct env *env, const char *path, const struct doc *user,
    const struct client_config_visitor *visitor, struct arena *arena,
    struct client_config *out_config, struct error *error);

/* Whether both have the same server and credentials. Only the fields of a webhook count. */
bool client_config_is_same(const struct client_config *one, const struct client_config *other);

/* The directory of `path` with its last slash; empty for the working directory. */
struct bytes client_config_dir(const char *path);

#endif
