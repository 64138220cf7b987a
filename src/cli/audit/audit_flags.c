/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/audit_flags.h"

#include <errno.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "server/audit/audit_file.h"
#include "server/audit/audit_webhook.h"
#include "server/config/service_sandbox.h"
#include "server/data_dir.h"

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

/* The defaults are kube-apiserver's. */
enum {
    SIZE_DEFAULT_MIB = 100,
    BACKUPS_DEFAULT = 100,
    AGE_DEFAULT_DAYS = 366,
    ARENA_MAX = 64 << 20
};

static bool is_standard_output(const char *path)
{
    return strcmp(path, "-") == 0 || strcmp(path, "/dev/stdout") == 0;
}

const char *audit_flags_problem(const struct arguments *arguments)
{
    const char *path = arguments->audit_log_path;
    const bool *given = arguments->given;

    if (arguments->audit_policy_file != NULL && path == NULL &&
        arguments->audit_webhook_config_file == NULL) {
        return "--audit-policy-file needs --audit-log-path or --audit-webhook-config-file";
    }
    if (path == NULL && (given[FLAG_audit_log_maxsize] || given[FLAG_audit_log_maxbackup] ||
                            given[FLAG_audit_log_maxage])) {
        return "--audit-log-maxsize, --audit-log-maxbackup and --audit-log-maxage need "
               "--audit-log-path";
    }
    return NULL;
}

static void on_warning_found(void *data, const char *text)
{
    const struct arguments *const *arguments = data;

    trace(TRACE_WARNING, "audit", "%s asks for events that reckon does not have: %s",
        (*arguments)->audit_policy_file, text);
}

static enum err load_policy(struct audit_flags *flags, struct env *env,
    const struct arguments *arguments, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = AUDIT_POLICY_SIZE_MAX};
    struct audit_policy *policy = &flags->settings.policy;
    enum err err;

    TRY(data_dir_read_path(env, arguments->audit_policy_file, &text, error));
    err = audit_policy_decode(buffer_bytes(&text), &flags->arena, policy, error);
    if (err != ERR_OK) {
        error_prefix(error, "%s", arguments->audit_policy_file);
        return err;
    }
    audit_policy_warn(policy, on_warning_found, &arguments);
    return ERR_OK;
}

static enum err print_lines(struct audit_sink *sink, struct bytes lines, const struct beacon *stop,
    size_t *out_size, struct error *error)
{
    (void)sink, (void)stop;
    if (printf("%.*s", TEXT_OF(lines)) < 0 || fflush(stdout) != 0) {
        return error_set(
            error, ERR_IO, "cannot write to standard output: %s", strerrordesc_np(errno));
    }
    *out_size = lines.size;
    return ERR_OK;
}

static enum err open_file(struct env *env, const struct arguments *arguments,
    struct audit_sink **out_sink, struct error *error)
{
    static const struct audit_sink_ops printing = {.name = "file", .send = print_lines};
    static struct audit_sink standard_output = {.ops = &printing};
    const bool *given = arguments->given;
    const struct audit_file_options options = {.path = arguments->audit_log_path,
        .size_max =
            (given[FLAG_audit_log_maxsize] ? arguments->audit_log_maxsize : SIZE_DEFAULT_MIB) << 20,
        .backups_max =
            given[FLAG_audit_log_maxbackup] ? arguments->audit_log_maxbackup : BACKUPS_DEFAULT,
        .age_max_ms = DAY_MS * (given[FLAG_audit_log_maxage] ? arguments->audit_log_maxage
                                                             : AGE_DEFAULT_DAYS)};

    if (is_standard_output(options.path)) {
        *out_sink = &standard_output;
        return ERR_OK;
    }
    /* A file in the systemd unit's private /tmp would be deleted when the unit stops. */
    if (env_posix_has_journal() && service_sandbox_check(options.path, NULL) != ERR_OK) {
        return error_set(error, ERR_INVALID,
            "systemd hides %s from the server; use a file in /var/log/reckon", options.path);
    }
    return audit_file_create(env, &options, out_sink, error);
}

enum err audit_flags_load(struct audit_flags *flags, struct env *env,
    const struct arguments *arguments, struct error *error)
{
    struct audit_settings *settings = &flags->settings;
    const char *flag = "--audit-policy-file";
    enum err err = ERR_OK;

    arena_init(&flags->arena, ARENA_MAX);
    if (arguments->audit_policy_file != NULL) {
        err = load_policy(flags, env, arguments, error);
    }
    if (err == ERR_OK && arguments->audit_webhook_config_file != NULL) {
        flag = "--audit-webhook-config-file";
        err = audit_webhook_create(env, arguments->audit_webhook_config_file,
            &settings->sinks[settings->sinks_count], error);
        settings->sinks_count += err == ERR_OK;
    }
    if (err == ERR_OK && arguments->audit_log_path != NULL) {
        flag = "--audit-log-path";
        err = open_file(env, arguments, &settings->sinks[settings->sinks_count], error);
        settings->sinks_count += err == ERR_OK;
    }
    if (err != ERR_OK) {
        error_prefix(error, "%s", flag);
    }
    return err;
}

void audit_flags_deinit(struct audit_flags *flags)
{
    for (unsigned i = 0; i < flags->settings.sinks_count; i++) {
        audit_sink_destroy(&flags->settings.sinks[i]);
    }
    arena_deinit(&flags->arena);
}
