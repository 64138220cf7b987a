/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/incarnation_file.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "server/data_dir.h"

enum { TEXT_MAX = 32 };

static enum err save(struct env *env, const char *dir, uint64_t number, struct error *error)
{
    char text[TEXT_MAX];

    snprintf(text, sizeof text, "%" PRIu64 "\n", number);
    return data_dir_write(env, dir, DATA_FILE_INCARNATION, bytes_of_string(text), error);
}

static void on_raised(void *data, uint64_t newest)
{
    struct incarnation_file *file = data;
    struct error error = {0};

    file->newest = newest;
    trace(TRACE_INFO, "agent",
        "the cluster is at incarnation %" PRIu64 "; servers from before that recovery are refused",
        newest);
    if (save(file->env, file->dir, newest, &error) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot save the cluster's incarnation: %s", error.text);
    }
}

enum err incarnation_file_load(
    struct incarnation_file *file, struct api_incarnation *out_incarnation, struct error *error)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = DATA_FILE_SIZE_MAX};
    struct error failure = {0};
    enum err err = data_dir_read(file->env, file->dir, DATA_FILE_INCARNATION, &content, &failure);
    struct bytes rest = buffer_bytes(&content), line = {0};
    uint64_t number = 0;

    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        return error_set(error, err, "%s", failure.text);
    }
    if (text_next(&rest, '\n', &line) && !text_read_uint(line, &number)) {
        return error_set(
            error, ERR_CORRUPT, "%s/incarnation does not contain a number: delete it", file->dir);
    }
    file->newest = number;
    *out_incarnation =
        (struct api_incarnation){.newest = number, .on_raised = on_raised, .data = file};
    return ERR_OK;
}

enum err incarnation_file_reset(struct env *env, const char *dir, struct error *error)
{
    return save(env, dir, 0, error);
}
