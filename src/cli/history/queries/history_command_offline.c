/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a history, diff, blame or why query offline, directly on a stored log.
 */
#include "cli/history/history_command.h"

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/try.h"
#include "cli/data_log.h"
#include "server/history/secret_reader.h"
#include "server/seal_file.h"

enum err history_command_query_offline(const char *dir, const struct query_question *question,
    struct arena *arena, struct doc *out_answer, struct error *error)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(data_log_close) struct data_log data_log = {0};
    struct past_log log;
    AUTO(secret_reader_deinit) struct secret_reader reader = {0};
    AUTO(view_release) struct view *types = NULL;
    struct history_query history_query = {.log = &log,
        .flags = QUERY_ACTORS,
        .open = secret_reader_open,
        .keys = secret_reader_keys(&reader),
        .decrypt = secret_reader_decrypt,
        .data = &reader};
    struct error ignored = {0};
    enum err err = env_posix_create(&env);

    if (err != ERR_OK) {
        return error_set(error, err, "%s", err_text(err));
    }
    TRY(data_log_open_history(env, dir, &data_log, &log, error));
    secret_reader_init(&reader, &log, NULL);
    /* The keys are optional: the sizes of Secret values can be shown without them. */
    (void)!seal_file_load(env, dir, &reader.keys, &ignored);
    err = query_read_types(&log, &types);
    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        return error_set(
            error, err, "cannot read the CustomResourceDefinitions: %s", err_text(err));
    }
    history_query.types = types;
    return query_question_run(question, &history_query, env_wall_ms(env), arena, out_answer, error);
}
