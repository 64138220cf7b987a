/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers across a restart whether the audit log has all requests that the server served. */
#include <limits.h>
#include <stdio.h>

#include "api/front.h"
#include "base/auto.h"
#include "base/trace.h"
#include "base/version_skew.h"
#include "server/api_host.h"
#include "server/data_dir.h"
#include "server/join_record.h"
#include "state/level.h"

/* Versions before 0.11.0 leave no file however they stop. Reports name the time in which they ran
 * from the same record. */
static bool ran_old_version(const struct api_host_options *options)
{
    char name[JOIN_RECORD_NAME_MAX];
    const struct object *record;
    struct object_key key;

    join_record_name_server(options->server_id, name);
    key = object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", name);
    record = state_get(state_machine_state(options->machine), &key);
    return record != NULL && version_skew_is_before(level_of(record).version, "0.11.0");
}

/* The file is removed before the first request, and written after the last record. If the disk is
 * full, the next start therefore reports a loss too many rather than too few. */
enum err api_host_check_last_stop(
    const struct api_host_options *options, struct front *front, struct error *error)
{
    AUTO(buffer_deinit) struct buffer address = {.size_max = DATA_FILE_SIZE_MAX};
    char path[PATH_MAX];
    enum err err;

    snprintf(path, sizeof path, "%s/%s", options->dir, data_dir_name(DATA_FILE_AUDITED));
    err = env_path_remove(options->env, path);
    if (err == ERR_OK) {
        err = env_dir_sync(options->env, options->dir);
    } else if (err == ERR_NOT_FOUND) {
        const bool has_served = data_dir_read(options->env, options->dir, DATA_FILE_API_ADDRESS,
                                    &address, NULL) != ERR_NOT_FOUND;

        err =
            has_served && !ran_old_version(options)
                ? front_record_crash(front, state_stat(state_machine_state(options->machine)).index)
                : ERR_OK;
    }
    return err == ERR_OK ? err : error_set(error, err, "cannot remove %s: %s", path, err_text(err));
}

void api_host_note_clean_stop(const struct api_host_options *options)
{
    struct error error = {0};

    if (data_dir_write(
            options->env, options->dir, DATA_FILE_AUDITED, bytes_of_string(""), &error) != ERR_OK) {
        trace(TRACE_WARNING, "api", "%s", error.text);
    }
}
