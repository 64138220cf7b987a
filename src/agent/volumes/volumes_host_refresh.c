/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the volumes that are looked at again while their pod runs. */
#include "agent/volumes/volumes_host_impl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/event_recorder.h"
#include "agent/volumes/claim_resize.h"
#include "base/check.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { REFRESH_MS = 60000 };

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

static void keep_one(struct volumes_call *call, const struct volume_plan *plan)
{
    struct volumes_host *host = call->host;
    const struct csi_plan *csi = plan->parts[0].csi;
    struct volumes_driven *driven = find_driven(host, call->pod_uid, plan->name);

    if (driven != NULL) {
        return;
    }
    driven = calloc(1, sizeof *driven);
    CHECK(driven != NULL);
    memcpy(driven->pod_uid, call->pod_uid, strlen(call->pod_uid) + 1);
    memcpy(driven->name, plan->name, strlen(plan->name) + 1); /* At most 63 bytes. */
    driven->is_local = csi == NULL;
    if (csi != NULL) {
        const struct doc *spec = GET(csi->volume, PersistentVolume.spec);

        (void)snprintf(driven->csi_name, sizeof driven->csi_name, "%.*s",
            TEXT_OF(GET_TEXT(csi->volume, PersistentVolume.metadata.name)));
        driven->mount_flags = mount_options_of(spec, plan->is_read_only, &call->arena).flags;
    }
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

static void report_growth(struct volumes_call *call, const struct volume_part *part)
{
    const struct volumes_source *source = &call->host->volumes.source;
    struct tree tree = {.arena = &call->arena};
    struct doc patch = claim_resize_done(&tree, part->claim, part->answer);

    if (source->patch_claim != NULL && tree.err == ERR_OK) {
        source->patch_claim(source->driver_data, part->claim, &patch);
        claim_resize_tell_done(source->recorder, part->claim, &call->pod);
    }
}

void volumes_host_keep_driven(struct volumes_call *call)
{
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
        if (part != NULL && part->has_grown) {
            report_growth(call, part);
        }
        if (part != NULL &&
            volumes_host_find_driven(call->host, call->pod_uid, plan->name) != NULL &&
            (call->refresh_at_ms == 0 || at_ms < call->refresh_at_ms)) {
            call->refresh_at_ms = at_ms;
        }
    }
}
