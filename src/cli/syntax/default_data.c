/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/default_data.h"

#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "cli/syntax/settings.h"
#include "server/copy/history_copy.h"
#include "server/data_dir.h"

#define SERVER_FILE "pki/server.crt"
#define NODE_FILE "pki/node.crt"

static bool is_set(const char *variable)
{
    return variable != NULL && variable[0] != '\0';
}

static bool has_file(struct env *env, const char *parent, const char *dir, const char *name)
{
    char path[PATH_MAX];
    struct env_file *file = NULL;
    bool exists = snprintf(path, sizeof path, "%s/%s/%s", parent, dir, name) < (int)sizeof path &&
                  env_file_open(env, path, 0, &file, NULL) == ERR_OK;

    env_file_close(&file);
    return exists;
}

/* The name of the server's directory inside `parent`, or NULL. */
static const char *find_server(struct env *env, const char *parent)
{
    if (has_file(env, parent, "server", SERVER_FILE)) {
        return "server";
    }
    return has_file(env, parent, "server1", SERVER_FILE) ? "server1" : NULL;
}

/* The name of the node's directory inside `parent`, or NULL. Each node has its own images, so there
 * is no default if there are several nodes. */
static const char *find_node(struct env *env, const char *parent)
{
    if (has_file(env, parent, "agent", NODE_FILE)) {
        return "agent";
    }
    return has_file(env, parent, "node1", NODE_FILE) && !has_file(env, parent, "node2", NODE_FILE)
               ? "node1"
               : NULL;
}

static bool has_kubeconfig(struct env *env, const struct default_data_variables *variables,
    const struct arguments *arguments)
{
    return arguments->login != NULL || arguments->context != NULL ||
           is_set(variables->kubeconfig) ||
           (is_set(variables->home) && has_file(env, variables->home, ".kube", "config"));
}

/* The directory that a packaged service is configured with, if it is in use; otherwise NULL. */
static const char *find_configured(struct env *env, bool is_server, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SETTINGS_SIZE_MAX};
    const char *path = is_server ? "/etc/reckon/server.yaml" : "/etc/reckon/agent.yaml";
    const struct subcommand *service =
        arguments_subcommand(is_server ? SUBCOMMAND_server : SUBCOMMAND_agent);
    struct arguments settings = {0};
    struct error ignored = {0};

    if (data_dir_read_path(env, path, &text, &ignored) != ERR_OK ||
        settings_apply(buffer_bytes(&text), service, &settings, arena, &ignored) != ERR_OK ||
        settings.data == NULL) {
        return NULL;
    }
    return has_file(env, settings.data, "pki", is_server ? "server.crt" : "node.crt")
               ? settings.data
               : NULL;
}

void default_data_find(struct env *env, const struct default_data_variables *variables,
    const struct subcommand *subcommand, struct arguments *arguments, struct arena *arena)
{
    const char *parent = is_set(variables->root) ? variables->root : DEFAULT_DATA_ROOT;
    const char *found;
    const bool uses_settings = arguments->data == NULL && !is_set(variables->root);
    bool needs_server = false, needs_node = false;
    bool uses_server_port = subcommand->has[FLAG_cert];
    bool uses_api = subcommand->has[FLAG_login] && subcommand->has[FLAG_data] &&
                    subcommand->id != SUBCOMMAND_fork && subcommand->id != SUBCOMMAND_mirror;

    if (arguments->data != NULL) {
        parent = arguments->data;
        needs_server = (uses_server_port || uses_api) && !has_file(env, parent, ".", SERVER_FILE) &&
                       !history_copy_exists(env, parent);
    } else if (uses_server_port) {
        /* With any of these flags the cluster may be remote, so do not default to a local
         * server. */
        bool is_remote = arguments->server != NULL || arguments->cert != NULL ||
                         arguments->key != NULL || arguments->ca != NULL ||
                         arguments->login != NULL || arguments->context != NULL;
        needs_server = !is_remote;
    } else if (uses_api) {
        needs_server = !has_kubeconfig(env, variables, arguments);
    } else {
        needs_server = subcommand->id == SUBCOMMAND_backup_key;
        needs_node = arguments_is_in_group(subcommand->words, "image") ||
                     subcommand->id == SUBCOMMAND_reconnect;
    }
    if (!needs_server && !needs_node) {
        return;
    }
    if (uses_settings) {
        arguments->data = find_configured(env, needs_server, arena);
        if (arguments->data != NULL) {
            return;
        }
    }
    found = needs_server ? find_server(env, parent) : find_node(env, parent);
    if (found != NULL) {
        struct bytes path = text_format(arena, "%s/%s", parent, found);
        arguments->data = path.base != NULL ? (const char *)path.base : arguments->data;
    } else if (uses_settings && subcommand->id == SUBCOMMAND_doctor) {
        arguments->data = find_configured(env, false, arena);
    }
}
