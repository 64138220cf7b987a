/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs operations on CSI, NFS, `local` and hostPath volumes on a separate pool of workers, so that
 * a volume that hangs blocks only the pods that need it. A call first does its local work, then
 * handles these volumes one at a time.
 */
#include "agent/volumes/volumes_host_impl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/event_recorder.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { REFRESH_MS = 60000 };

bool volumes_host_finds_driver(
    const struct volume_plan *plan, struct arena *arena, struct csi_kept *out_volume)
{
    const struct doc *answer = plan->type == VOLUME_CLAIM ? plan->parts[0].answer : NULL;

    if (!HAS(answer, PersistentVolume.spec.csi)) {
        return false;
    }
    *out_volume = (struct csi_kept){.driver = volume_text(answer, "spec.csi.driver", arena),
        .name = volume_text(answer, "metadata.name", arena),
        .handle = volume_text(answer, "spec.csi.volumeHandle", arena)};
    return out_volume->driver != NULL && out_volume->name != NULL;
}

static const char *socket_of(const struct volumes_host *host, struct bytes driver)
{
    const struct volumes_source *source = &host->volumes.source;

    return source->find_driver == NULL ? NULL : source->find_driver(source->driver_data, driver);
}

bool volumes_host_finds(const struct volumes_host *host, const struct doc *volume)
{
    const struct doc *driver = GET(volume, PersistentVolume.spec.csi.driver);

    return driver != NULL && socket_of(host, doc_bytes(driver)) != NULL;
}

void volumes_host_add(struct volumes_call *call, const struct csi_kept *volume)
{
    size_t csi_count = strchr(volume->name, ':') == NULL;

    for (size_t i = 0; i < call->volumes_count; i++) {
        csi_count += strchr(call->volumes[i].name, ':') == NULL;
        if (strcmp(call->volumes[i].name, volume->name) == 0) {
            return; /* Two volumes of the pod have the same claim. */
        }
    }
    if (csi_count <= CSI_VOLUMES_MAX && call->volumes_count < VOLUMES_COUNT_MAX) {
        call->volumes[call->volumes_count++] = *volume;
    } else {
        error_set(&call->error, ERR_TOO_MANY, "more than %d CSI volumes", CSI_VOLUMES_MAX);
    }
}

static bool is_same_volume(const struct csi_kept *one, const struct csi_kept *other)
{
    return strcmp(one->name, other->name) == 0 ||
           (one->handle != NULL && other->handle != NULL &&
               strcmp(one->handle, other->handle) == 0 && strcmp(one->driver, other->driver) == 0);
}

/* Prefer the worker that already has this volume, then an idle one, then a new one, then the least
 * busy. Each driver is limited to a share of the workers, so one that hangs cannot block the
 * others. */
static struct volumes_lane *find_lane(struct volumes_host *host, const struct csi_kept *volume)
{
    struct volumes_lane *least = NULL;
    bool has_driver[VOLUMES_LANES_MAX] = {false};
    unsigned drivers_lanes = 0;

    for (struct list *link = host->calls.next; link != &host->calls; link = link->next) {
        const struct volumes_call *call = LIST_ITEM(link, struct volumes_call, link);

        if (call->lane != NULL && is_same_volume(call->volume, volume)) {
            return call->lane;
        }
        if (call->lane != NULL && strcmp(call->volume->driver, volume->driver) == 0) {
            drivers_lanes += !has_driver[call->lane - host->lanes];
            has_driver[call->lane - host->lanes] = true;
        }
    }
    for (size_t i = 0; i < host->lanes_count; i++) {
        bool is_open = drivers_lanes < VOLUMES_LANES_OF_DRIVER_MAX || has_driver[i];

        if (is_open && (least == NULL || host->lanes[i].jobs_count < least->jobs_count)) {
            least = &host->lanes[i];
        }
    }
    if ((least == NULL || least->jobs_count > 0) && drivers_lanes < VOLUMES_LANES_OF_DRIVER_MAX &&
        host->lanes_count < VOLUMES_LANES_MAX &&
        env_worker_create(host->env, "csi", &host->lanes[host->lanes_count].worker) == ERR_OK) {
        least = &host->lanes[host->lanes_count++];
    }
    return least;
}

bool volumes_host_go_on(struct volumes_call *call)
{
    struct volumes_host *host = call->host;
    const char *socket;

    if (call->lane != NULL) {
        call->lane->jobs_count--;
        call->lane = NULL;
    }
    if (call->error.code != ERR_OK || call->volumes_next == call->volumes_count) {
        return false;
    }
    if (host->is_ending || call->is_late) {
        error_set(&call->error, ERR_CANCELED, "%s",
            host->is_ending ? "the volume manager is shutting down" : "the pod is being removed");
        return false;
    }
    call->volume = &call->volumes[call->volumes_next++];
    socket = socket_of(host, bytes_of_string(call->volume->driver));
    call->way = (struct csi_driver_way){
        .root = CSI_ROOT, .stop = &host->stop, .is_optional = host->volumes.source.is_node_removed};
    if (socket != NULL) {
        call->way.socket = (const char *)text_format(&call->arena, "%s", socket).base;
    }
    call->lane = find_lane(host, call->volume);
    if (call->lane == NULL) {
        error_set(&call->error, ERR_NO_MEMORY, "cannot start a worker for the volume");
        return false;
    }
    call->lane->jobs_count++;
    env_worker_submit(call->lane->worker, &call->job);
    return true;
}

/* -- Periodic refresh -------------------------------------------------------------------------- */

static struct volumes_driven *find_driven(
    const struct volumes_host *host, const char *pod_uid, const char *name)
{
    for (struct list *link = host->driven.next; link != &host->driven; link = link->next) {
        struct volumes_driven *driven = LIST_ITEM(link, struct volumes_driven, link);

        if (strcmp(driven->pod_uid, pod_uid) == 0 && strcmp(driven->name, name) == 0) {
            return driven;
        }
    }
    return NULL;
}

const struct volumes_driven *volumes_host_find_driven(
    const struct volumes_host *host, const char *pod_uid, const char *name)
{
    return find_driven(host, pod_uid, name);
}

void volumes_host_forget_driven(struct volumes_host *host, const char *pod_uid)
{
    for (struct list *link = host->driven.next; link != &host->driven;) {
        struct volumes_driven *driven = LIST_ITEM(link, struct volumes_driven, link);

        link = link->next;
        if (pod_uid == NULL || strcmp(driven->pod_uid, pod_uid) == 0) {
            list_remove(&driven->link);
            free(driven);
        }
    }
}

static void keep_size(struct volumes_driven *driven, const struct doc *size)
{
    if (size != NULL && size->type == DOC_STRING) {
        (void)snprintf(driven->size, sizeof driven->size, "%.*s", TEXT_OF(doc_bytes(size)));
    }
}

static void keep_one(struct volumes_call *call, const struct volume_plan *plan)
{
    struct volumes_host *host = call->host;
    const struct csi_plan *csi = plan->parts[0].csi;
    const struct doc *size = csi == NULL ? NULL : doc_lookup(csi->volume, "spec.capacity.storage");
    struct volumes_driven *driven = find_driven(host, call->pod_uid, plan->name);

    if (driven != NULL) {
        keep_size(driven, size);
        return;
    }
    driven = calloc(1, sizeof *driven);
    if (driven == NULL) {
        return; /* The volume stays mounted, but is not refreshed. */
    }
    keep_size(driven, size);
    memcpy(driven->pod_uid, call->pod_uid, strlen(call->pod_uid) + 1);
    memcpy(driven->name, plan->name, strlen(plan->name) + 1); /* At most 63 bytes. */
    driven->is_local = csi == NULL;
    driven->is_repeated = csi != NULL && csi_plan_is_repeated(csi);
    list_push_back(&host->driven, &driven->link);
}

static void warn_group_skipped(const struct volumes_call *call, const struct volume_plan *plan)
{
    char message[256];

    snprintf(message, sizeof message,
        "fsGroup is not applied to volume \"%.63s\": another pod has mounted it with another group",
        plan->name);
    event_recorder_warn(call->host->volumes.source.recorder, (struct event_about){.kind = "Pod"},
        &call->pod, "AlreadyMountedVolume", message);
}

void volumes_host_keep_driven(struct volumes_call *call)
{
    const struct volumes_source *source = &call->host->volumes.source;
    uint64_t at_ms = env_wall_ms(call->host->env) + REFRESH_MS;

    for (size_t i = 0; i < call->plans_count; i++) {
        const struct volume_plan *plan = &call->plans[i];
        const struct volume_part *part = plan->type == VOLUME_CLAIM ? &plan->parts[0] : NULL;

        if (part != NULL && !plan->has_failed &&
            (part->csi != NULL ||
                text_begins(GET_TEXT(part->answer, PersistentVolume.spec.local.path), "/"))) {
            keep_one(call, plan);
        }
        if (part != NULL && part->is_group_skipped) {
            warn_group_skipped(call, plan);
        }
        if (part != NULL && part->has_grown && source->on_grown != NULL) {
            const struct csi_plan local = {.volume = part->answer};
            struct doc patch =
                csi_plan_grown(part->csi != NULL ? part->csi : &local, part->claim, &call->arena);

            source->on_grown(source->driver_data, part->claim, &patch);
        }
        if (part != NULL &&
            volumes_host_find_driven(call->host, call->pod_uid, plan->name) != NULL &&
            (call->refresh_at_ms == 0 || at_ms < call->refresh_at_ms)) {
            call->refresh_at_ms = at_ms;
        }
    }
}

void volumes_host_end_lanes(struct volumes_host *host)
{
    for (size_t i = 0; i < host->lanes_count; i++) {
        env_worker_destroy(&host->lanes[i].worker);
    }
}
