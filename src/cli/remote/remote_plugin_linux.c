/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a kubeconfig's credential plugin. Its output comes through a pipe, never through a file. */
#include "cli/remote/remote_impl.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "security/pki.h"

enum { TIMEOUT_MS = 60000, OUTPUT_MAX = 1 << 20, ARENA_MAX = 16 << 20 };

static void finish_if_ended(struct remote_plugin *plugin)
{
    if (plugin->process == NULL && plugin->stream == NULL) {
        env_timer_stop(plugin->timer);
        plugin->on_done(plugin);
    }
}

static void end_process(struct remote_plugin *plugin)
{
    if (plugin->process != NULL) {
        (void)!env_process_kill(plugin->process, SIGKILL); /* It may have exited already. */
    }
    env_process_destroy(&plugin->process);
    env_stream_destroy(&plugin->stream);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    struct remote_plugin *plugin = data;

    if (result != ERR_OK) {
        env_stream_destroy(&plugin->stream);
    } else if (buffer_append(&plugin->output, chunk.base, chunk.size) != ERR_OK) {
        (void)error_set(&plugin->error, ERR_TOO_BIG, "it printed more than 1 MiB");
        end_process(plugin);
    }
    finish_if_ended(plugin);
}

static void on_exited(void *data, int exit_code, int signal)
{
    struct remote_plugin *plugin = data;

    if (signal != 0 || exit_code != 0) {
        (void)error_set(&plugin->error, ERR_REFUSED, "it ended with %s %d",
            signal != 0 ? "signal" : "exit code", signal != 0 ? signal : exit_code);
    }
    env_process_destroy(&plugin->process);
    finish_if_ended(plugin);
}

static void on_timer_expired(void *data)
{
    struct remote_plugin *plugin = data;

    (void)error_set(&plugin->error, ERR_TIMEOUT, "it did not exit within a minute");
    end_process(plugin);
    finish_if_ended(plugin);
}

static const char *c_text(struct tree *tree, struct bytes text)
{
    tree->err = text.base == NULL ? ERR_NO_MEMORY : tree->err;
    return (const char *)text.base;
}

/* Build the KUBERNETES_EXEC_INFO environment variable for the plugin. */
static const char *make_info(struct tree *tree, const struct client_config *config)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = ARENA_MAX};
    struct doc info = doc_object(), spec = doc_object(), cluster = doc_object();

    tree_set_some(tree, &cluster, "server", config->server);
    tree_set_some(tree, &cluster, "tls-server-name", config->server_name);
    if (config->skips_verification) {
        tree_set(tree, &cluster, "insecure-skip-tls-verify", doc_bool(true));
    }
    if (config->authority.data.size > 0) {
        tree_set(tree, &cluster, "certificate-authority-data", doc_binary(config->authority.data));
    }
    tree_set_some(tree, &cluster, "proxy-url", config->proxy);
    tree_set(tree, &cluster, "config", config->exec_config);
    if (GET_BOOL(&config->exec, ExecConfig.provideClusterInfo)) {
        tree_set(tree, &spec, "cluster", cluster);
    }
    tree_set(tree, &spec, "interactive", doc_bool(false));
    tree_set(tree, &info, "kind", doc_text("ExecCredential"));
    tree_set_some(tree, &info, "apiVersion", GET_TEXT(&config->exec, ExecConfig.apiVersion));
    tree_set(tree, &info, "spec", spec);
    if (tree->err == ERR_OK) {
        tree->err = doc_json_encode(&info, DOC_JSON_COMPACT, &json);
    }
    return c_text(
        tree, text_format(tree->arena, "KUBERNETES_EXEC_INFO=%.*s", TEXT_OF(buffer_bytes(&json))));
}

static bool is_set(const char *const *variables, size_t count, const char *variable)
{
    size_t size = strcspn(variable, "=") + 1;

    for (size_t i = 0; i < count; i++) {
        if (strncmp(variables[i], variable, size) == 0) {
            return true;
        }
    }
    return false;
}

static const char *const *make_environment(struct tree *tree, const struct client_config *config)
{
    const struct doc *given = GET_LIST(&config->exec, ExecConfig.env);
    size_t inherited = 0, count = 0, own;
    const char **variables;

    while (environ[inherited] != NULL) {
        inherited++;
    }
    variables = arena_alloc_array(tree->arena, inherited + tree_count(given) + 2, sizeof(char *));
    if (variables == NULL) {
        tree->err = ERR_NO_MEMORY;
        return NULL;
    }
    variables[count++] = make_info(tree, config);
    FOR_EACH (item, given) {
        variables[count++] = c_text(
            tree, text_format(tree->arena, "%.*s=%.*s", TEXT_OF(GET_TEXT(item, ExecEnvVar.name)),
                      TEXT_OF(GET_TEXT(item, ExecEnvVar.value))));
    }
    own = count;
    for (size_t i = 0; i < inherited && tree->err == ERR_OK; i++) {
        if (!is_set(variables, own, environ[i])) {
            variables[count++] = environ[i];
        }
    }
    variables[count] = NULL;
    return variables;
}

static const char *const *make_args(struct tree *tree, const char *path, const struct doc *exec)
{
    const struct doc *given = GET_LIST(exec, ExecConfig.args);
    struct bytes command = GET_TEXT(exec, ExecConfig.command);
    const char *slash = strrchr(path, '/');
    bool is_relative =
        slash != NULL && command.base[0] != '/' && memchr(command.base, '/', command.size) != NULL;
    const char **args = arena_alloc_array(tree->arena, tree_count(given) + 2, sizeof(char *));

    if (args == NULL) {
        tree->err = ERR_NO_MEMORY;
        return NULL;
    }
    args[0] = c_text(tree, text_format(tree->arena, "%.*s%.*s",
                               is_relative ? (int)(slash - path) + 1 : 0, path, TEXT_OF(command)));
    FOR_EACH (arg, given) {
        args[INDEX_OF(arg) + 1] =
            c_text(tree, text_format(tree->arena, "%.*s", TEXT_OF(doc_bytes(arg))));
    }
    args[tree_count(given) + 1] = NULL;
    return args;
}

enum err remote_plugin_start(struct remote_plugin *plugin, struct env *env, const char *path,
    const struct client_config *config, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct env_process_options options = {.stdio = {-1, -1, STDERR_FILENO}};
    struct tree tree = {.arena = &arena};
    int ends[2];
    enum err err;

    buffer_init(&plugin->output, OUTPUT_MAX);
    options.args = make_args(&tree, path, &config->exec);
    options.env = make_environment(&tree, config);
    err = tree.err;
    if (err == ERR_OK) {
        err = env_timer_create(env, on_timer_expired, plugin, &plugin->timer);
    }
    if (err != ERR_OK || pipe2(ends, O_CLOEXEC) != 0) {
        return error_set(error, ERR_NO_MEMORY, "out of memory or file descriptors");
    }
    options.path = options.args[0];
    options.stdio[1] = ends[1];
    err = env_adopt(env, ends[0], &plugin->stream);
    if (err == ERR_OK) {
        err = env_process_spawn(env, &options, on_exited, plugin, &plugin->process, error);
    } else {
        error_set(error, err, "%s", err_text(err));
    }
    (void)close(ends[1]);
    TRY(err);
    env_stream_read_start(plugin->stream, on_read, plugin);
    env_timer_start(plugin->timer, TIMEOUT_MS, 0);
    return ERR_OK;
}

void remote_plugin_stop(struct remote_plugin *plugin)
{
    end_process(plugin);
    env_timer_destroy(&plugin->timer);
    pki_secret_deinit(&plugin->output);
    plugin->error = (struct error){0};
}
