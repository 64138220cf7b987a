/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/kubectl/kubectl_proxy.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/try.h"
#include "base/uuid.h"
#include "cli/history/kubectl/socket_path_linux.h"
#include "server/data_dir.h"

enum { ARGS_MAX = 16, POLL_MS = 10 };

/* The path of a UNIX socket has at most 107 bytes, of which the name below TMPDIR takes 48. */
enum { PATH_SIZE = 108, TMPDIR_MAX = 59 };

struct kubectl_proxy {
    struct kubectl_proxy_options options;
    struct env_process *process;
    struct env_timer *timer; /* Polls until the socket accepts connections. */
    char dir[PATH_SIZE], socket[PATH_SIZE];
};

static void on_poll_due(void *data)
{
    struct kubectl_proxy *proxy = data;
    struct env_stream *stream = NULL;

    if (kubectl_proxy_connect(proxy, &stream) == ERR_OK) {
        env_stream_destroy(&stream);
        env_timer_stop(proxy->timer);
        proxy->options.on_ready(proxy->options.data);
    }
}

static void on_exited(void *data, int exit_code, int signal)
{
    struct kubectl_proxy *proxy = data;

    (void)exit_code;
    (void)signal;
    env_timer_stop(proxy->timer);
    env_process_destroy(&proxy->process);
    proxy->options.on_ended(proxy->options.data);
}

static void add(const char **args, int *count, const char *flag, const char *value)
{
    if (value != NULL) {
        args[(*count)++] = flag;
        args[(*count)++] = value;
    }
}

/* setpriv(1) makes the kernel terminate kubectl when this process dies, even by SIGKILL. */
static enum err spawn(struct kubectl_proxy *proxy, struct error *error)
{
    const char *args[ARGS_MAX] = {"setpriv", "--pdeathsig", "TERM", "kubectl", "proxy"};
    const struct env_process_options options = {
        .path = args[0], .args = args, .stdio = {-1, -1, 2}};
    int count = 5;

    add(args, &count, "--unix-socket", proxy->socket);
    add(args, &count, "--kubeconfig", proxy->options.call.kubeconfig);
    add(args, &count, "--context", proxy->options.call.context);
    add(args, &count, "--server", proxy->options.server);
    return env_process_spawn(
        proxy->options.env, &options, on_exited, proxy, &proxy->process, error);
}

static const char *temporary_dir(void)
{
    const char *dir = getenv("TMPDIR");

    return dir != NULL && dir[0] != '\0' && strlen(dir) <= TMPDIR_MAX ? dir : "/tmp";
}

enum err kubectl_proxy_create(const struct kubectl_proxy_options *options,
    struct kubectl_proxy **out_proxy, struct error *error)
{
    struct kubectl_proxy *proxy = calloc(1, sizeof *proxy);
    uint8_t uuid[UUID_SIZE];
    char name[UUID_TEXT_SIZE + 1];
    enum err err;

    if (proxy == NULL) {
        return error_set(error, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
    }
    proxy->options = *options;
    uuid_make(options->env, uuid);
    uuid_write(uuid, name);
    (void)snprintf(
        proxy->dir, sizeof proxy->dir, "%.*s/reckon-%s", TMPDIR_MAX, temporary_dir(), name);
    (void)snprintf(proxy->socket, sizeof proxy->socket, "%.*s/reckon-%s/api", TMPDIR_MAX,
        temporary_dir(), name);
    err = env_dir_make(options->env, proxy->dir);
    if (err != ERR_OK) {
        (void)error_set(error, err, "%s: %s", proxy->dir, err_text(err));
        free(proxy);
        return err;
    }
    err = env_timer_create(options->env, on_poll_due, proxy, &proxy->timer);
    if (err == ERR_OK) {
        err = spawn(proxy, error);
    } else {
        error_set(error, err, "%s", err_text(err));
    }
    if (err != ERR_OK) {
        kubectl_proxy_destroy(&proxy);
        return err;
    }
    env_timer_start(proxy->timer, POLL_MS, POLL_MS);
    *out_proxy = proxy;
    return ERR_OK;
}

enum err kubectl_proxy_connect(struct kubectl_proxy *proxy, struct env_stream **out_stream)
{
    int socket = -1;

    TRY(socket_path_connect(proxy->socket, &socket));
    return env_adopt(proxy->options.env, socket, out_stream);
}

void kubectl_proxy_destroy(struct kubectl_proxy **pointer)
{
    struct kubectl_proxy *proxy = *pointer;

    *pointer = NULL;
    if (proxy == NULL) {
        return;
    }
    if (proxy->process != NULL) {
        (void)!env_process_kill(proxy->process, SIGTERM); /* It may have exited already. */
        env_process_destroy(&proxy->process);
    }
    env_timer_destroy(&proxy->timer);
    (void)!data_dir_remove(proxy->options.env, proxy->dir, NULL);
    free(proxy);
}
