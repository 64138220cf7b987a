/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/kubectl/kubectl_call.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "base/uuid.h"
#include "cli/access/admin_api.h"
#include "schema/tree.h"
#include "server/data_dir.h"

enum { ARGS_MAX = 64, PATH_SIZE = 128, FORWARD_MS = 100 };

/* One kubectl invocation. The request and response can be large, so they go through files. */
struct run {
    struct env *env;
    const char *args[ARGS_MAX];
    int count;
    char dir[PATH_SIZE], request[PATH_SIZE], response[PATH_SIZE], errors[PATH_SIZE];
    size_t forwarded; /* Bytes of kubectl's standard error that were copied to ours. */
    bool is_unreachable, is_quiet;
    const char *output; /* The file that receives kubectl's standard output. */
    int exit_code;      /* -1 if kubectl was killed by a signal. */
};

static void add(struct run *run, const char *flag, const char *value)
{
    if (value != NULL) {
        run->args[run->count++] = flag;
        run->args[run->count++] = value;
    }
}

static enum err begin(struct run *run, const struct kubectl_call *call, struct error *error)
{
    uint8_t uuid[UUID_SIZE];
    char name[UUID_TEXT_SIZE + 1];
    enum err err = env_posix_create(&run->env);

    if (err == ERR_OK) {
        uuid_make(run->env, uuid);
        uuid_write(uuid, name);
        (void)snprintf(run->dir, sizeof run->dir, "/tmp/reckon-%s", name);
        (void)snprintf(run->request, sizeof run->request, "/tmp/reckon-%s/request", name);
        (void)snprintf(run->response, sizeof run->response, "/tmp/reckon-%s/answer", name);
        (void)snprintf(run->errors, sizeof run->errors, "/tmp/reckon-%s/errors", name);
        err = env_dir_make(run->env, run->dir);
    }
    run->output = run->response;
    run->is_quiet = call->is_quiet;
    run->args[run->count++] = "kubectl";
    add(run, "--kubeconfig", call->kubeconfig);
    add(run, "--context", call->context);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", run->dir, err_text(err));
}

static void end(struct run *run)
{
    if (run->env != NULL) {
        (void)!data_dir_remove(run->env, run->dir, NULL);
    }
    env_posix_destroy(&run->env);
}

static void on_exited(void *data, int exit_code, int signal)
{
    struct run *run = data;

    run->exit_code = signal == 0 ? exit_code : -1;
    env_posix_stop(run->env);
}

/* kubectl's exit code is always 1, so only its messages show that no server was reached. They are
 * forwarded while it runs, because a login plugin may print a prompt. */
static void forward_errors(void *data)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = KUBECTL_CALL_RESPONSE_MAX};
    struct run *run = data;
    struct bytes line;

    if (run->is_quiet || data_dir_read_path(run->env, run->errors, &text, NULL) != ERR_OK ||
        text.size <= run->forwarded) {
        return;
    }
    (void)fprintf(stderr, "%.*s", TEXT_OF(buffer_rest(&text, run->forwarded, SIZE_MAX)));
    run->forwarded = text.size;
    for (struct bytes rest = buffer_bytes(&text); text_next(&rest, '\n', &line);) {
        run->is_unreachable |= text_begins(line, "The connection to the server ") ||
                               text_begins(line, "Unable to connect to the server: dial ");
    }
}

/* Run kubectl and wait for it to exit. */
static enum err execute(struct run *run, struct error *error)
{
    struct env_process_options options = {.path = "kubectl",
        .args = run->args,
        .stdio = {-1, -1, -1},
        .files = {NULL, run->output, run->errors}};
    struct env_process *process = NULL;
    AUTO(env_timer_destroy) struct env_timer *timer = NULL;
    enum err err = env_timer_create(run->env, forward_errors, run, &timer);

    if (err == ERR_OK) {
        err = env_process_spawn(run->env, &options, on_exited, run, &process, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    env_timer_start(timer, FORWARD_MS, FORWARD_MS);
    env_posix_run(run->env);
    env_process_destroy(&process);
    forward_errors(run);
    if (run->exit_code != 0 && run->is_unreachable) {
        return error_set(error, ERR_UNAVAILABLE, "no server is reachable");
    }
    return run->exit_code == 0 ? ERR_OK : error_set(error, ERR_REFUSED, "kubectl failed");
}

/* Run kubectl and decode its output as JSON. */
static enum err finish(
    struct run *run, struct arena *arena, struct doc *out_answer, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = KUBECTL_CALL_RESPONSE_MAX};
    struct bytes copy;
    enum err err = execute(run, error);

    if (err == ERR_OK) {
        err = data_dir_read_path(run->env, run->response, &text, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    copy = bytes_of(arena_copy(arena, buffer_bytes(&text)), text.size);
    return copy.base == NULL ? error_set(error, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY))
                             : doc_json_decode(copy, arena, out_answer, error);
}

enum err kubectl_call_raw(const struct kubectl_call *call, const char *path, struct bytes body,
    struct arena *arena, struct doc *out_answer, struct error *error)
{
    AUTO(end) struct run run = {0};
    enum err err;

    if (call->data != NULL) {
        return admin_api_call(call->data, path, body, arena, out_answer, error);
    }
    err = begin(&run, call, error);
    if (err == ERR_OK && body.size > 0) {
        err = data_dir_write_path(run.env, run.request, body, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    run.args[run.count++] = body.size > 0 ? "create" : "get";
    add(&run, "--raw", path);
    add(&run, "-f", body.size > 0 ? run.request : NULL);
    return finish(&run, arena, out_answer, error);
}

enum err kubectl_call_run(
    const struct kubectl_call *call, const char *const *words, struct error *error)
{
    return kubectl_call_read(call, words, NULL, error);
}

enum err kubectl_call_read(const struct kubectl_call *call, const char *const *words,
    struct buffer *out, struct error *error)
{
    AUTO(end) struct run run = {0};
    enum err err = begin(&run, call, error);

    for (; *words != NULL; words++) {
        if (run.count == ARGS_MAX - 1) {
            return error_set(error, ERR_TOO_MANY, "too many arguments for kubectl");
        }
        run.args[run.count++] = *words;
    }
    if (err == ERR_OK) {
        err = execute(&run, error);
    }
    return err == ERR_OK && out != NULL ? data_dir_read_path(run.env, run.response, out, error)
                                        : err;
}

enum err kubectl_call_delete(const struct kubectl_call *call, const char *path, struct error *error)
{
    AUTO(end) struct run run = {0};
    enum err err;

    if (call->data != NULL) {
        return admin_api_delete(call->data, path, error);
    }
    err = begin(&run, call, error);
    run.args[run.count++] = "delete";
    add(&run, "--raw", path);
    return err == ERR_OK ? execute(&run, error) : err;
}

enum err kubectl_call_fetch(
    const struct kubectl_call *call, const char *path, const char *file, struct error *error)
{
    AUTO(end) struct run run = {0};
    enum err err = begin(&run, call, error);

    run.output = file;
    run.args[run.count++] = "get";
    add(&run, "--raw", path);
    return err == ERR_OK ? execute(&run, error) : err;
}

enum err kubectl_call_kustomize(const char *dir, struct buffer *out, struct error *error)
{
    const char *const words[] = {"kustomize", "--", dir, NULL};

    return kubectl_call_read(&(struct kubectl_call){0}, words, out, error);
}

/* Read the kubeconfig, reduced to the selected context with its cluster and user. */
static enum err read_config(const struct kubectl_call *call, struct arena *arena,
    struct doc *out_config, struct error *error)
{
    AUTO(end) struct run run = {0};
    enum err err = begin(&run, call, error);

    if (err != ERR_OK) {
        return err;
    }
    run.args[run.count++] = "config";
    run.args[run.count++] = "view";
    run.args[run.count++] = "--minify";
    add(&run, "-o", "json");
    return finish(&run, arena, out_config, error);
}

enum err kubectl_call_namespace(const struct kubectl_call *call, struct arena *arena,
    struct bytes *out_namespace, struct error *error)
{
    struct doc config = {0};
    enum err err = call->data != NULL ? ERR_OK : read_config(call, arena, &config, error);

    if (err == ERR_OK) {
        *out_namespace = tree_text(tree_at(&config, "contexts.0.context"), "namespace");
        *out_namespace = out_namespace->size > 0 ? *out_namespace : bytes_of_string("default");
    }
    return err;
}

enum err kubectl_call_cluster(const struct kubectl_call *call, struct arena *arena,
    struct kubectl_cluster *out_cluster, struct error *error)
{
    struct doc config;
    enum err err = read_config(call, arena, &config, error);

    if (err == ERR_OK) {
        out_cluster->name = tree_text(tree_at(&config, "clusters.0"), "name");
        out_cluster->server = tree_text(tree_at(&config, "clusters.0.cluster"), "server");
    }
    return err;
}

struct kubectl_call kubectl_call_of(const struct arguments *arguments)
{
    return (struct kubectl_call){
        .kubeconfig = arguments->login, .context = arguments->context, .data = arguments->data};
}

enum exit_code kubectl_call_exit_code(enum err err)
{
    return err == ERR_OK            ? EXIT_CODE_OK
           : err == ERR_UNAVAILABLE ? EXIT_CODE_UNREACHED
           : err == ERR_CORRUPT     ? EXIT_CODE_DAMAGED
                                    : EXIT_CODE_FAILED;
}
