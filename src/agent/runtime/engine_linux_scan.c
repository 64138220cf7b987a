/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/engine_linux_impl.h"

#include <stdio.h>
#include <string.h>

#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/trace.h"

struct scan {
    struct engine *engine;
    engine_found_fn on_found;
    void *data;
};

/* A start that a crash broke off: the process that waits to be let go is nobody's. */
static void undo_start(struct engine *engine, const char *id)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record = {0};
    char path[FOLDER_PATH_MAX];
    struct error error = {0};

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    if (engine_read_container(engine, id, &arena, &record, &error) != ERR_OK) {
        record.program = NULL;
    }
    if (engine_delete_state(engine, record.program, id, &error) != ERR_OK) {
        trace(TRACE_WARNING, "runtime", "container %s: %s", id, error.text);
    }
    if (folder_path(path, &error, "%s/%s", engine->exit_dir, id) == ERR_OK) {
        (void)!folder_remove(path, &error); /* Its removal does it again. */
    }
}

static void look_at_container(void *data, const char *id)
{
    struct scan *scan = data;
    struct engine_status status;
    struct error error = {0};

    engine_repair_container(scan->engine, id);
    if (engine_container_look(scan->engine, id, &status, &error) == ERR_OK) {
        if (status.status.phase == RUNTIME_CREATED) {
            undo_start(scan->engine, id);
        }
        scan->on_found(scan->data, &status);
        return;
    }
    /* Without a record it was half made or half removed. */
    error = (struct error){0};
    if (engine_drop_container(scan->engine, id, &error) != ERR_OK) {
        trace(
            TRACE_WARNING, "runtime", "cannot clean up orphaned container %s: %s", id, error.text);
    }
}

/* Control groups do not outlive the machine's restart, as its namespaces and mounts do not. */
static void look_at_sandbox(void *data, const char *pod_uid)
{
    struct scan *scan = data;
    AUTO(arena_deinit) struct arena arena = {0};
    char group[CGROUP_PATH_MAX];
    struct engine_status status = {.status = {.image_id = "", .message = ""}};
    struct runtime_sandbox sandbox = {0};
    struct error error = {0};
    bool is_lost;
    enum err err;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    cgroup_path(scan->engine->cgroup, pod_uid, NULL, group);
    is_lost = !cgroup_has(scan->engine->cgroup, group);
    err = engine_read_sandbox(scan->engine, pod_uid, &arena, &sandbox, &error);
    /* A power cut may have emptied the record. Those of its containers still say what has run. */
    if (err == ERR_OK || (err != ERR_NOT_FOUND && is_lost)) {
        (void)snprintf(status.status.pod_uid, sizeof status.status.pod_uid, "%.36s", pod_uid);
        status.status.attempt = sandbox.attempt;
        status.status.phase = is_lost ? RUNTIME_EXITED : RUNTIME_CREATED;
        scan->on_found(scan->data, &status);
        return;
    }
    error = (struct error){0};
    if (engine_sandbox_remove(scan->engine, pod_uid, &error) != ERR_OK) {
        trace(TRACE_WARNING, "runtime", "cannot clean up orphaned sandbox %s: %s", pod_uid,
            error.text);
    }
}

/* An exit code whose container is gone. */
static void drop_exit(void *data, const char *id)
{
    struct scan *scan = data;
    char path[FOLDER_PATH_MAX];
    struct error error;

    if (engine_container_path(scan->engine, id, NULL, path, &error) == ERR_OK &&
        !folder_has(path) &&
        folder_path(path, &error, "%s/%s", scan->engine->exit_dir, id) == ERR_OK) {
        (void)!folder_remove(path, &error); /* The next scan does it again. */
    }
}

/* Commands end with the agent that ran them. */
static void drop_exec(void *data, const char *name)
{
    struct scan *scan = data;
    char path[FOLDER_PATH_MAX];
    struct error error;

    if (folder_path(path, &error, "%s/execs/%s", scan->engine->dir, name) == ERR_OK) {
        (void)!folder_remove(path, &error); /* The next scan does it again. */
    }
}

enum err engine_scan(
    struct engine *engine, engine_found_fn on_found, void *data, struct error *error)
{
    struct scan scan = {.engine = engine, .on_found = on_found, .data = data};
    const struct {
        const char *name;
        folder_name_fn look;
    } folders[] = {{"sandboxes", look_at_sandbox}, {"containers", look_at_container},
        {"exits", drop_exit}, {"execs", drop_exec}};

    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        char path[FOLDER_PATH_MAX];
        enum err err = folder_path(path, error, "%s/%s", engine->dir, folders[i].name);

        if (err == ERR_OK) {
            err = folder_list(path, folders[i].look, &scan, error);
        }
        if (err != ERR_OK) {
            return err;
        }
    }
    return ERR_OK;
}

struct search {
    char dir[FOLDER_PATH_MAX];
    bool is_found;
};

static void on_container_listed(void *data, const char *id)
{
    struct search *search = data;
    char bundle[FOLDER_PATH_MAX];

    search->is_found =
        search->is_found || (folder_path(bundle, NULL, "%s/%s", search->dir, id) == ERR_OK &&
                                conmon_is_running(bundle));
}

bool engine_has_running_container(const char *data_dir)
{
    struct search search = {0};

    return folder_path(search.dir, NULL, "%s/runtime/containers", data_dir) == ERR_OK &&
           folder_list(search.dir, on_container_listed, &search, NULL) == ERR_OK && search.is_found;
}
