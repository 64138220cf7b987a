/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/reclaim.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/volumes/volume_disk_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/field/field.h"

enum { ROUND_MS = 10000, NAME_MAX_SIZE = 254, WORK_MAX = 4096, NAMES_SIZE_MAX = 2 << 20 };

/* Each round fetches the PersistentVolume of every directory and of every unreported removal, one
 * at a time. */
struct reclaim {
    struct env *env;
    struct api_client *client;
    struct env_timer *timer;
    struct env_worker *worker;
    struct api_request *request;
    char dir[VOLUMES_PATH_MAX - NAME_MAX_SIZE - 1];
    struct arena arena; /* Holds `names`. */
    const char *names[RECLAIM_DIRECTORIES_MAX];
    bool is_unreported[RECLAIM_DIRECTORIES_MAX]; /* Removed, but the API does not know yet. */
    size_t count, next;
    bool is_busy;
    char last[NAME_MAX_SIZE]; /* Where a round that reached its limit ended; else empty. */
    struct env_job job;
    struct error error; /* The job's result. */
};

static void check_next(struct reclaim *reclaim);

static void on_reported(void *data, const struct api_outcome *outcome)
{
    struct reclaim *reclaim = data;

    reclaim->is_unreported[reclaim->next - 1] = outcome->result != ERR_OK;
    reclaim->request = NULL;
    check_next(reclaim);
}

/* Send a request about the current volume. Returns false if it cannot be sent. */
static bool send_request(struct reclaim *reclaim, const char *method, const char *part,
    const struct doc *body, api_answered_fn on_answered)
{
    char target[NAME_MAX_SIZE + 64];
    struct api_ask request_options = {.method = method,
        .target = target,
        .content_type = body == NULL ? NULL : API_CLIENT_MERGE_PATCH,
        .body = body,
        .on_answered = on_answered,
        .data = reclaim};

    snprintf(target, sizeof target, "/api/v1/persistentvolumes/%s%s",
        reclaim->names[reclaim->next - 1], part);
    return api_client_ask(reclaim->client, &request_options, &reclaim->request) == ERR_OK;
}

static void on_failure_reported(void *data, const struct api_outcome *outcome)
{
    struct reclaim *reclaim = data;

    (void)outcome; /* The next round reports again. */
    reclaim->request = NULL;
    check_next(reclaim);
}

static void report(
    struct reclaim *reclaim, const char *reason, const char *message, api_answered_fn on_answered)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    struct doc body = doc_object(), status = doc_object();
    struct tree tree = {.arena = &arena};

    SET_FIELD(&tree, &status, PersistentVolumeStatus.reason, doc_text(reason));
    SET_FIELD(&tree, &status, PersistentVolumeStatus.message, doc_text(message));
    SET_FIELD(&tree, &body, PersistentVolume.status, status);
    if (tree.err != ERR_OK || !send_request(reclaim, "PATCH", "/status", &body, on_answered)) {
        check_next(reclaim);
    }
}

/* -- Removal ----------------------------------------------------------------------------------- */

/* Runs on the worker thread. */
static void run_removal(struct env_job *job)
{
    struct reclaim *reclaim = LIST_ITEM(job, struct reclaim, job);
    char path[VOLUMES_PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", reclaim->dir, reclaim->names[reclaim->next - 1]);
    reclaim->error.code = volume_disk_check_erasable(path, &reclaim->error);
    if (reclaim->error.code == ERR_OK) {
        reclaim->error.code = volume_disk_remove(path, &reclaim->error);
    }
    /* After a power cut, no PersistentVolume would be left to remove the directory again. */
    if (reclaim->error.code == ERR_OK && env_dir_sync(reclaim->env, reclaim->dir) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot flush the removal of %s", path);
    }
}

static void on_removed(struct env_job *job)
{
    struct reclaim *reclaim = LIST_ITEM(job, struct reclaim, job);

    if (reclaim->error.code != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot remove a released volume: %s", reclaim->error.text);
        report(reclaim, "VolumeFailedDelete", reclaim->error.text, on_failure_reported);
        return;
    }
    trace(TRACE_INFO, "agent", "removed the directory of volume %s",
        reclaim->names[reclaim->next - 1]);
    reclaim->is_unreported[reclaim->next - 1] = true;
    report(reclaim, "FolderRemoved", "the node has removed the volume's directory", on_reported);
}

bool reclaim_is_due(const struct doc *volume)
{
    const struct doc *spec = GET(volume, PersistentVolume.spec),
                     *status = GET(volume, PersistentVolume.status);

    return TEXT_IS(status, PersistentVolumeStatus.phase, "Released") &&
           TEXT_IS(spec, PersistentVolumeSpec.persistentVolumeReclaimPolicy, "Delete") &&
           text_begins(GET_TEXT(spec, PersistentVolumeSpec.local.path), "persistent/");
}

static void on_fetched(void *data, const struct api_outcome *outcome)
{
    struct reclaim *reclaim = data;

    reclaim->request = NULL;
    if (outcome->result == ERR_OK && outcome->doc != NULL && reclaim_is_due(outcome->doc)) {
        reclaim->job = (struct env_job){.run = run_removal, .on_done = on_removed};
        env_worker_submit(reclaim->worker, &reclaim->job);
        return;
    }
    if (outcome->result == ERR_OK || outcome->result == ERR_NOT_FOUND) {
        /* There is no removal left to report for this volume. */
        reclaim->is_unreported[reclaim->next - 1] = false;
    }
    check_next(reclaim);
}

/* -- Rounds ------------------------------------------------------------------------------------ */

static void check_next(struct reclaim *reclaim)
{
    while (reclaim->next < reclaim->count) {
        reclaim->next++;
        if (send_request(reclaim, "GET", "", NULL, on_fetched)) {
            return;
        }
    }
    reclaim->is_busy = false;
    env_timer_start(reclaim->timer, ROUND_MS, 0);
}

static void add_name(struct reclaim *reclaim, const char *name, bool is_unreported)
{
    /* Accept only valid volume names, which need no escaping in a URL. */
    if (reclaim->count < RECLAIM_DIRECTORIES_MAX && strlen(name) < NAME_MAX_SIZE &&
        strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") == strlen(name) && name[0] != '.') {
        reclaim->names[reclaim->count] =
            (const char *)text_format(&reclaim->arena, "%s", name).base;
        reclaim->is_unreported[reclaim->count] = is_unreported;
        reclaim->count += reclaim->names[reclaim->count] != NULL;
    }
}

static void on_listed(void *data, const char *name)
{
    struct reclaim *reclaim = data;

    if (strcmp(name, reclaim->last) > 0) {
        add_name(reclaim, name, false);
    }
}

/* Drop the last round's names, except for unreported removals, whose directories can no longer be
 * listed. */
static void keep_unreported(struct reclaim *reclaim)
{
    struct arena previous = reclaim->arena;
    size_t count = reclaim->count;

    arena_init(&reclaim->arena, NAMES_SIZE_MAX);
    reclaim->count = 0;
    for (size_t i = 0; i < count; i++) {
        if (reclaim->is_unreported[i]) {
            add_name(reclaim, reclaim->names[i], true);
        }
    }
    arena_deinit(&previous);
}

static void on_time(void *data)
{
    struct reclaim *reclaim = data;

    reclaim->next = 0;
    reclaim->is_busy = true;
    keep_unreported(reclaim);
    /* The directory does not exist until the first volume is created. */
    (void)!env_dir_list(reclaim->env, reclaim->dir, on_listed, reclaim);
    (void)snprintf(reclaim->last, sizeof reclaim->last, "%s",
        reclaim->count == RECLAIM_DIRECTORIES_MAX ? reclaim->names[reclaim->count - 1] : "");
    check_next(reclaim);
}

enum err reclaim_create(
    struct env *env, struct api_client *client, const char *data_dir, struct reclaim **out_reclaim)
{
    struct reclaim *reclaim = calloc(1, sizeof *reclaim);
    enum err err;

    CHECK(reclaim != NULL);
    reclaim->env = env;
    reclaim->client = client;
    arena_init(&reclaim->arena, NAMES_SIZE_MAX);
    err = (size_t)snprintf(reclaim->dir, sizeof reclaim->dir, "%s/persistent", data_dir) >=
                  sizeof reclaim->dir
              ? ERR_TOO_BIG
              : env_worker_create(env, "reclaim", &reclaim->worker);
    if (err == ERR_OK) {
        err = env_timer_create(env, on_time, reclaim, &reclaim->timer);
    }
    if (err != ERR_OK) {
        reclaim_destroy(&reclaim);
        return err;
    }
    env_timer_start(reclaim->timer, ROUND_MS, 0);
    *out_reclaim = reclaim;
    return ERR_OK;
}

void reclaim_destroy(struct reclaim **pointer)
{
    struct reclaim *reclaim = *pointer;

    *pointer = NULL;
    if (reclaim != NULL) {
        env_worker_destroy(&reclaim->worker);
        env_timer_destroy(&reclaim->timer);
        api_client_cancel(reclaim->client, &reclaim->request);
        arena_deinit(&reclaim->arena);
        free(reclaim);
    }
}

bool reclaim_is_idle(const struct reclaim *reclaim)
{
    return !reclaim->is_busy;
}

void reclaim_start_round(struct reclaim *reclaim)
{
    if (!reclaim->is_busy) {
        env_timer_start(reclaim->timer, 0, 0);
    }
}
