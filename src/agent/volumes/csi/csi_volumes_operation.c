/* SPDX-License-Identifier: Apache-2.0 */
/* The driver calls of a volume's life cycle, and the reports of their results. */
#include "agent/volumes/csi/csi_volumes_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/event_recorder.h"
#include "agent/volumes/claim_resize.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { UNSTAGE_REPORT_EVERY = 32 };

/* -- Parameters -------------------------------------------------------------------------------- */

void csi_objects_init(struct csi_objects *objects)
{
    *objects = (struct csi_objects){
        .volume = doc_null(), .secrets = doc_null(), .claim = doc_null(), .pod = doc_null()};
    arena_init(&objects->arena, CSI_VOLUMES_ARENA_MAX);
}

static bool copy(const struct doc *doc, struct arena *arena, struct doc *out_copy)
{
    return doc == NULL || doc_copy(doc, arena, out_copy) == ERR_OK;
}

static struct doc reduce_pod(struct tree *tree, const struct doc *pod)
{
    struct doc reduced = doc_object(), metadata = doc_object(), spec = doc_object();
    const struct doc *context = GET(pod, Pod.spec.securityContext);

    tree_set_some(tree, &metadata, "namespace", GET_TEXT(pod, Pod.metadata.namespace));
    tree_set_some(tree, &metadata, "name", GET_TEXT(pod, Pod.metadata.name));
    tree_set_some(tree, &metadata, "uid", GET_TEXT(pod, Pod.metadata.uid));
    tree_set_some(tree, &spec, "nodeName", GET_TEXT(pod, Pod.spec.nodeName));
    if (context != NULL) {
        SET_FIELD(tree, &spec, PodSpec.securityContext, *context);
    }
    SET_FIELD(tree, &reduced, Pod.metadata, metadata);
    SET_FIELD(tree, &reduced, Pod.spec, spec);
    return reduced;
}

enum err csi_objects_set(struct csi_objects *objects, const struct doc *volume,
    const struct doc *secrets, const struct doc *claim, const struct doc *pod)
{
    struct csi_objects fresh;
    struct tree tree = {.arena = &fresh.arena};
    struct doc reduced;

    csi_objects_init(&fresh);
    reduced = reduce_pod(&tree, pod);
    if (tree.err != ERR_OK || !copy(volume, &fresh.arena, &fresh.volume) ||
        !copy(secrets, &fresh.arena, &fresh.secrets) || !copy(claim, &fresh.arena, &fresh.claim) ||
        !copy(&reduced, &fresh.arena, &fresh.pod)) {
        arena_deinit(&fresh.arena);
        return ERR_NO_MEMORY;
    }
    arena_deinit(&objects->arena);
    *objects = fresh;
    return ERR_OK;
}

static const char *copy_text(struct arena *arena, const char *text)
{
    return (const char *)text_format(arena, "%s", text).base;
}

enum err csi_volumes_access(
    const struct node_volume *volume, struct arena *arena, struct csi_access *out_access)
{
    const struct csi_volumes_options *options = &volume->owner->options;
    const struct volumes_source *source = options->source;
    const char *socket = source->find_driver == NULL ? NULL
                                                     : source->find_driver(source->driver_data,
                                                           bytes_of_string(volume->kept.driver));
    struct csi_access access = {.way = {.root = options->root,
                                    .socket = socket == NULL ? NULL : copy_text(arena, socket),
                                    .stop = options->stop,
                                    .is_optional = source->is_node_removed},
        .staging = copy_text(arena, volume->kept.staging)};

    if (access.staging == NULL || (socket != NULL && access.way.socket == NULL) ||
        !copy(&volume->attachment, arena, &access.attachment)) {
        return ERR_NO_MEMORY;
    }
    *out_access = access;
    return ERR_OK;
}

static enum err prepare(struct csi_operation *operation)
{
    const struct node_volume *volume = operation->volume;
    bool is_resize = operation->action == VOLUME_DO_EXPAND;
    const struct csi_objects *from = is_resize ? &volume->resize : &volume->stage;
    struct csi_objects *own = &operation->objects;
    const struct doc *group;

    if (csi_objects_set(own, &from->volume, &from->secrets, &from->claim, &from->pod) != ERR_OK ||
        csi_volumes_access(volume, &own->arena, &operation->access) != ERR_OK) {
        return error_set(&operation->error, ERR_NO_MEMORY, "out of memory");
    }
    group = GET(&own->pod, Pod.spec.securityContext.fsGroup);
    operation->request = (struct csi_volume){.way = operation->access.way,
        .pod_uid = volume_text(&own->pod, "metadata.uid", &own->arena),
        .name = volume_text(&own->volume, "metadata.name", &own->arena),
        .spec = GET(&own->volume, PersistentVolume.spec),
        .staging = operation->access.staging,
        .is_inline = volume->is_inline,
        .attachment = &operation->access.attachment,
        .stage_secrets = &own->secrets,
        .expand_secrets = &own->secrets,
        .group = group != NULL && group->type == DOC_INT ? group->integer : VOLUME_NO_GROUP};
    if (is_resize) {
        operation->error = volume->resize_error;
    }
    return operation->error.code;
}

/* -- Reports ----------------------------------------------------------------------------------- */

static const struct volumes_source *source_of(const struct csi_operation *operation)
{
    return operation->volume->owner->options.source;
}

/* A claim that another node has already finished is left alone. */
static void patch_claim(
    const struct csi_operation *operation, const struct tree *tree, struct doc patch)
{
    const struct volumes_source *source = source_of(operation);

    if (source->patch_claim != NULL && tree->err == ERR_OK && patch.type != DOC_NULL &&
        claim_resize_is_pending(&operation->objects.claim)) {
        source->patch_claim(source->driver_data, &operation->objects.claim, &patch);
    }
}

static void report_resize(const struct csi_operation *operation, enum volume_resize_report report)
{
    const struct csi_objects *objects = &operation->objects;
    struct event_recorder *recorder = source_of(operation)->recorder;
    AUTO(arena_deinit) struct arena arena = {.size_max = CSI_VOLUMES_ARENA_MAX};
    struct tree tree = {.arena = &arena};
    char message[2 * ERROR_TEXT_MAX];

    if (report == VOLUME_RESIZE_DONE) {
        patch_claim(operation, &tree, claim_resize_done(&tree, &objects->claim, &objects->volume));
        claim_resize_tell_done(recorder, &objects->claim, &objects->pod);
        return;
    }
    patch_claim(operation, &tree,
        claim_resize_failed(&tree, &objects->claim, report == VOLUME_RESIZE_INFEASIBLE,
            operation->error.text, env_wall_ms(operation->volume->owner->options.env)));
    if (operation->outcome == CSI_OUTCOME_PRECONDITION) {
        return; /* The driver expands only volumes that are not in use, which is no fault. */
    }
    (void)snprintf(message, sizeof message, "NodeExpandVolume failed for volume \"%.*s\" : %s",
        TEXT_OF(GET_TEXT(&objects->volume, PersistentVolume.metadata.name)), operation->error.text);
    event_recorder_warn(recorder, (struct event_about){.kind = "Pod"}, &objects->pod,
        "VolumeResizeFailed", message);
}

void csi_operation_report(const struct csi_operation *operation, enum volume_resize_report report)
{
    const struct volumes_source *source = source_of(operation);
    uint32_t failures = operation->volume->life.retry.failures;
    /* An uninstalled driver fails every few seconds, for ever. */
    bool is_due = (failures & (failures - 1)) == 0 || failures % UNSTAGE_REPORT_EVERY == 0;
    char message[2 * ERROR_TEXT_MAX];

    if (operation->action == VOLUME_DO_EXPAND) {
        report_resize(operation, report);
    } else if (operation->action == VOLUME_DO_UNSTAGE && operation->outcome != CSI_OUTCOME_DONE &&
               is_due) {
        (void)snprintf(message, sizeof message,
            "NodeUnstageVolume failed for volume \"%.300s\" : %s", operation->volume->key,
            operation->error.text);
        event_recorder_warn(source->node == NULL ? NULL : source->recorder,
            (struct event_about){.kind = "Node"}, source->node, "FailedUnstage", message);
    }
}

/* -- Calls ------------------------------------------------------------------------------------- */

/* Runs on the volume's worker. */
static void run(struct env_job *job)
{
    struct csi_operation *operation = LIST_ITEM(job, struct csi_operation, job);
    struct arena *arena = &operation->objects.arena;
    struct error *error = &operation->error;

    if (error->code != ERR_OK) {
        operation->outcome = CSI_OUTCOME_NOT_SENT;
    } else if (operation->action == VOLUME_DO_STAGE) {
        operation->outcome = csi_stage(&operation->request, operation->was_staged, arena, error);
    } else if (operation->action == VOLUME_DO_EXPAND) {
        int64_t bytes = volume_storage(GET(operation->request.spec, PersistentVolumeSpec.capacity));

        operation->outcome = csi_expand(&operation->request, (uint64_t)bytes, arena, error);
    } else {
        operation->outcome =
            csi_unstage(&operation->access.way, operation->access.staging, arena, error);
    }
}

void csi_operation_start(
    struct node_volume *volume, enum volume_action action, void (*on_done)(struct env_job *job))
{
    struct csi_operation *operation = calloc(1, sizeof *operation);

    CHECK(operation != NULL);
    CHECK(action == VOLUME_DO_STAGE || action == VOLUME_DO_EXPAND || action == VOLUME_DO_UNSTAGE);
    CHECK(volume->life.running == action);
    operation->job = (struct env_job){.run = run, .on_done = on_done};
    operation->volume = volume;
    operation->action = action;
    operation->was_staged = volume->life.staging == VOLUME_WAS_STAGED;
    csi_objects_init(&operation->objects);
    if (prepare(operation) == ERR_OK && action == VOLUME_DO_EXPAND) {
        struct tree tree = {.arena = &operation->objects.arena};

        patch_claim(operation, &tree, claim_resize_started(&tree, &operation->objects.claim));
    }
    volume_workers_submit(volume->owner->options.workers, volume->key, &operation->job);
}

void csi_operation_destroy(struct csi_operation **operation)
{
    arena_deinit(&(*operation)->objects.arena);
    free(*operation);
    *operation = NULL;
}
