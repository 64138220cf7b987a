/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/access/admin_login.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/client/blocking_call.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/try.h"
#include "cli/remote/remote.h"
#include "schema/history/history_field.h"
#include "schema/tree.h"
#include "server/remote/client_config.h"

enum { ARENA_MAX = 64 << 20 };

/* Choose the kubeconfig: the flag's value, else the first file in $KUBECONFIG, else
 * ~/.kube/config. */
static void find_path(const struct arguments *arguments, char out_path[PATH_MAX])
{
    const char *list = getenv("KUBECONFIG"), *home = getenv("HOME");

    if (arguments->login != NULL) {
        snprintf(out_path, PATH_MAX, "%s", arguments->login);
    } else if (list != NULL && list[0] != '\0') {
        snprintf(out_path, PATH_MAX, "%.*s", (int)strcspn(list, ":"), list);
    } else {
        snprintf(out_path, PATH_MAX, "%s/.kube/config", home != NULL ? home : "");
    }
}

bool admin_login_is_wanted(const struct console *console)
{
    const struct arguments *arguments = console->arguments;
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_MAX];

    if (arguments->data != NULL || arguments->cert != NULL || arguments->key != NULL ||
        arguments->ca != NULL) {
        return false;
    }
    find_path(arguments, path);
    return arguments->login != NULL || arguments->context != NULL ||
           env_file_open(console->env, path, 0, &file, NULL) == ERR_OK;
}

static bool copy(struct buffer *to, struct bytes from)
{
    return from.size > 0 && buffer_append(to, from.base, from.size) == ERR_OK;
}

static enum err find_address(struct console *console, const char *path, struct error *error)
{
    const struct remote_options options = {.env = console->env,
        .kubeconfig = path,
        .context = console->arguments->context,
        .agent = "reckon/" RECKON_VERSION};
    AUTO(remote_destroy) struct remote *remote = NULL;
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct api_ask ask = {
        .method = "GET", .target = "/record/server", .timeout_ms = (uint32_t)console->timeout_ms};
    struct api_outcome outcome;

    TRY(remote_create(&options, &remote, error));
    TRY(blocking_call_send(console->env, remote_client(remote), ask, &arena, &outcome, error));
    if (!copy(&console->addresses, GET_TEXT(outcome.doc, ServerAddress.address)) ||
        !copy(&console->addresses, bytes_of("", 1))) {
        return error_set(error, outcome.code == 0 ? ERR_TIMEOUT : ERR_REFUSED,
            "cannot ask the API for the server's address (give --server or --data): %s",
            outcome.text);
    }
    return ERR_OK;
}

enum err admin_login_load(struct console *console, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct client_config_options options = {
        .context = console->arguments->context, .is_api = true};
    struct client_config config;
    struct pki_identity identity;
    char path[PATH_MAX];

    find_path(console->arguments, path);
    TRY(client_config_load(console->env, path, &options, &arena, &config, error));
    if (pki_identity_read(config.certificate.data, &identity, NULL) != ERR_OK ||
        identity.role != PKI_ROLE_ADMIN || identity.cluster_id[0] == '\0' ||
        !copy(&console->certificate, config.certificate.data) ||
        !copy(&console->key, config.key.data) ||
        !copy(&console->authority, config.authority.data)) {
        return error_set(error, ERR_INVALID,
            "%s has no administrator's certificate from reckon kubeconfig: run this as root on a "
            "server, or give --data DIR",
            path);
    }
    return console->arguments->server != NULL ? ERR_OK : find_address(console, path, error);
}
