/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_output.h"

#include <stdio.h>

#include "base/text.h"
#include "base/trace.h"

struct folder {
    struct env *env;
    char path[POD_FILES_PATH_MAX];
    uint64_t attempts_end; /* Remove the files of the attempts before this one. */
};

/* "ATTEMPT.log", or what was put aside of it. */
static void remove_file(void *data, const char *name)
{
    const struct folder *folder = data;
    struct bytes rest = bytes_of_string(name);
    struct bytes number = {0};
    uint64_t attempt;
    char path[2 * POD_FILES_PATH_MAX];

    (void)text_next(&rest, '.', &number);
    if (!text_read_uint(number, &attempt)) {
        attempt = UINT64_MAX - 1; /* None of ours: it goes when all does. */
    }
    if (attempt >= folder->attempts_end) {
        return;
    }
    snprintf(path, sizeof path, "%s/%s", folder->path, name);
    if (env_path_remove(folder->env, path) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot remove %s", path);
    }
}

void pod_output_remove(struct env *env, const char *data_dir, const struct pod_spec *spec)
{
    struct folder folder = {.env = env, .attempts_end = UINT64_MAX};
    char above[POD_FILES_PATH_MAX];

    if (pod_files_folder(data_dir, spec, above) != ERR_OK) {
        return;
    }
    for (uint32_t i = 0; i < spec->count; i++) {
        int size = snprintf(
            folder.path, sizeof folder.path, "%s/%.*s", above, TEXT_OF(spec->containers[i].name));
        if (size > 0 && (size_t)size < sizeof folder.path &&
            env_dir_list(env, folder.path, remove_file, &folder) == ERR_OK &&
            env_path_remove(env, folder.path) != ERR_OK) {
            trace(TRACE_WARNING, "agent", "cannot remove %s", folder.path);
        }
    }
    (void)!env_path_remove(env, above); /* A pod that never had a container has no folder. */
}

void pod_output_trim(struct env *env, const char *data_dir, const struct pod_spec *spec,
    uint32_t container, uint32_t attempt)
{
    struct folder folder = {.env = env, .attempts_end = attempt == 0 ? 0 : attempt - 1};
    char *name;

    if (pod_files_output(data_dir, spec, spec->containers[container].name, attempt, folder.path) !=
        ERR_OK) {
        return;
    }
    name = strrchr(folder.path, '/');
    *name = '\0';
    (void)!env_dir_list(env, folder.path, remove_file, &folder); /* None: nothing was written. */
}
