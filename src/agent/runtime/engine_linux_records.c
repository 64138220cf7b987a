/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A container's records. STARTED is written once, before its process is released, and stands in
 * for CURRENT if that is damaged or older (docs/internals/decisions/0300-pods-run-once.md).
 */
#include "agent/runtime/engine_linux_impl.h"

#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/trace.h"
#include "base/try.h"

static const char CURRENT[] = "container.json";
static const char STARTED[] = "started.json";

static enum err read_record(struct engine *engine, const char *id, const char *name,
    struct arena *arena, struct runtime_record *out_record, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = RUNTIME_RECORD_SIZE_MAX};
    char path[FOLDER_PATH_MAX];

    TRY(engine_container_path(engine, id, name, path, error));
    TRY(folder_read(path, &text, error));
    return runtime_record_decode(buffer_bytes(&text), arena, out_record, error);
}

enum err engine_read_container(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_record *out_record, struct error *error)
{
    struct error cause = {0}, ignored;
    enum err err = read_record(engine, id, CURRENT, arena, out_record, &cause);

    if ((err != ERR_OK || out_record->status.phase == RUNTIME_CREATED) &&
        read_record(engine, id, STARTED, arena, out_record, &ignored) == ERR_OK) {
        return ERR_OK;
    }
    if (err != ERR_OK) {
        (void)error_set(error, err, "%s", cause.text);
    }
    return err;
}

enum err engine_read_running(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_record *out_record, struct error *error)
{
    struct runtime_record record;

    TRY(engine_read_container(engine, id, arena, &record, error));
    if (record.status.phase != RUNTIME_RUNNING || record.start_ticks == 0 ||
        conmon_start_ticks(record.status.pid) != record.start_ticks) {
        return error_set(error, ERR_NOT_FOUND, "container %s is not running", id);
    }
    *out_record = record;
    return ERR_OK;
}

static enum err write_record(struct engine *engine, const struct runtime_record *record,
    const char *name, bool is_durable, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = RUNTIME_RECORD_SIZE_MAX};
    char path[FOLDER_PATH_MAX];
    enum err err = runtime_record_encode(record, &text);

    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", name, err_text(err));
    }
    TRY(engine_container_path(engine, record->status.id, name, path, error));
    return folder_write(path, buffer_bytes(&text), 0600, is_durable, error);
}

enum err engine_write_container(
    struct engine *engine, const struct runtime_record *record, struct error *error)
{
    return write_record(engine, record, CURRENT,
        record->runs_once && record->status.phase == RUNTIME_EXITED, error);
}

void engine_update_container(struct engine *engine, const struct runtime_record *record)
{
    struct error error = {0};

    if (engine_write_container(engine, record, &error) != ERR_OK) {
        trace(TRACE_WARNING, "runtime", "container %s: %s", record->status.id, error.text);
    }
}

enum err engine_write_start(
    struct engine *engine, const struct runtime_record *record, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    enum err err;

    TRY(write_record(engine, record, STARTED, record->runs_once, error));
    if (!record->runs_once) {
        return ERR_OK;
    }
    err = folder_path(path, error, "%s/containers", engine->dir);
    if (err == ERR_OK) {
        err = env_dir_sync(engine->env, path);
    }
    return err == ERR_OK ? err
                         : error_set(error, err, "cannot record the start: %s", err_text(err));
}

/* The OCI runtime refuses if the process was released already. */
static void release_process(struct engine *engine, const struct runtime_record *record)
{
    enum { TIMEOUT_MS = 10000 };
    const char *const args[] = {record->program != NULL ? record->program : engine->runc, "--root",
        engine->runc_root, "start", record->status.id, NULL};
    struct error ignored;

    (void)!command_run(args, TIMEOUT_MS, &ignored);
}

void engine_repair_container(struct engine *engine, const char *id)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = (size_t)RUNTIME_RECORD_SIZE_MAX * 4};
    struct runtime_record record;
    struct error ignored;
    bool is_intact = read_record(engine, id, CURRENT, &arena, &record, &ignored) == ERR_OK;

    if ((is_intact && record.status.phase != RUNTIME_CREATED) ||
        read_record(engine, id, STARTED, &arena, &record, &ignored) != ERR_OK) {
        return;
    }
    if (is_intact) {
        release_process(engine, &record);
    } else {
        trace(TRACE_WARNING, "runtime", "container %s: restoring the damaged %s", id, CURRENT);
    }
    engine_update_container(engine, &record);
}
