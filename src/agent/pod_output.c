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

static void remove_container(void *data, const char *name)
{
    const struct folder *pod = data;
    struct folder folder = {.env = pod->env, .attempts_end = UINT64_MAX};
    int size = snprintf(folder.path, sizeof folder.path, "%s/%s", pod->path, name);

    if (size > 0 && (size_t)size < sizeof folder.path &&
        env_dir_list(pod->env, folder.path, remove_file, &folder) == ERR_OK &&
        env_path_remove(pod->env, folder.path) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot remove %s", folder.path);
    }
}

/* A pod that never had a container has no folder. */
static void remove_pod(struct folder *pod)
{
    if (env_dir_list(pod->env, pod->path, remove_container, pod) == ERR_OK) {
        (void)!env_path_remove(pod->env, pod->path);
    }
}

void pod_output_remove(struct env *env, const char *data_dir, const struct pod_spec *spec)
{
    struct folder pod = {.env = env};

    if (pod_files_folder(data_dir, spec, pod.path) == ERR_OK) {
        remove_pod(&pod);
    }
}

struct sweep {
    struct folder logs;
    bool (*is_known)(void *data, const char *pod_uid);
    void *data;
};

/* `name` is "NAMESPACE_POD_UID". */
static void remove_if_orphaned(void *data, const char *name)
{
    const struct sweep *sweep = data;
    const char *separator = strrchr(name, '_');
    struct folder pod = {.env = sweep->logs.env};
    int size = snprintf(pod.path, sizeof pod.path, "%s/%s", sweep->logs.path, name);

    if (separator != strchr(name, '_') && size > 0 && (size_t)size < sizeof pod.path &&
        !sweep->is_known(sweep->data, separator + 1)) {
        remove_pod(&pod);
    }
}

void pod_output_remove_orphans(struct env *env, const char *data_dir,
    bool (*is_known)(void *data, const char *pod_uid), void *data)
{
    struct sweep sweep = {.logs.env = env, .is_known = is_known, .data = data};

    (void)snprintf(sweep.logs.path, sizeof sweep.logs.path, "%s/logs", data_dir);
    (void)!env_dir_list(env, sweep.logs.path, remove_if_orphaned, &sweep); /* None: no pod ran. */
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
