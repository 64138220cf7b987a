/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/claim_resize.h"

#include <stdio.h>

#include "agent/event_recorder.h"
#include "base/text.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/moment.h"

static struct bytes status_of(const struct doc *claim)
{
    return tree_text(GET(claim, PersistentVolumeClaim.status.allocatedResourceStatuses), "storage");
}

bool claim_resize_is_pending(const struct doc *claim)
{
    struct bytes status = status_of(claim);

    /* Older resizers write only the condition. */
    return status.size == 0
               ? condition_is_true(claim, "FileSystemResizePending")
               : text_is(status, "NodeResizePending") || text_is(status, "NodeResizeInProgress");
}

static struct doc storage(struct tree *tree, struct doc value)
{
    struct doc resources = doc_object();

    tree_set(tree, &resources, "storage", value);
    return resources;
}

/* The UID keeps the patch from a new claim of the same name. */
static struct doc patch_of(
    struct tree *tree, const struct doc *claim, struct doc status, bool is_for_version)
{
    struct doc patch = doc_object(), metadata = doc_object();

    tree_set_some(tree, &metadata, "uid", GET_TEXT(claim, PersistentVolumeClaim.metadata.uid));
    if (is_for_version) {
        tree_set_some(tree, &metadata, "resourceVersion",
            GET_TEXT(claim, PersistentVolumeClaim.metadata.resourceVersion));
    }
    SET_FIELD(tree, &patch, PersistentVolumeClaim.metadata, metadata);
    SET_FIELD(tree, &patch, PersistentVolumeClaim.status, status);
    return patch;
}

struct doc claim_resize_started(struct tree *tree, const struct doc *claim)
{
    struct doc status = doc_object();

    if (!text_is(status_of(claim), "NodeResizePending")) {
        return doc_null();
    }
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.allocatedResourceStatuses,
        storage(tree, doc_text("NodeResizeInProgress")));
    return patch_of(tree, claim, status, true);
}

struct doc claim_resize_done(struct tree *tree, const struct doc *claim, const struct doc *volume)
{
    static const char *const types[] = {
        "Resizing", "FileSystemResizePending", "ControllerResizeError", "NodeResizeError"};
    struct bytes size = tree_text(GET(volume, PersistentVolume.spec.capacity), "storage");
    struct doc status = doc_object(), conditions = doc_array();

    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        struct doc condition = doc_object();

        SET_FIELD(tree, &condition, PersistentVolumeClaimCondition.type, doc_text(types[i]));
        tree_set(tree, &condition, "$patch", doc_text("delete"));
        tree_append(tree, &conditions, condition);
    }
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.capacity, storage(tree, doc_string(size)));
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.allocatedResourceStatuses,
        storage(tree, doc_null()));
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.conditions, conditions);
    return patch_of(tree, claim, status, false);
}

struct doc claim_resize_failed(struct tree *tree, const struct doc *claim, bool is_infeasible,
    const char *cause, uint64_t now_ms)
{
    struct doc status = doc_object(), conditions = doc_array(), condition = doc_object();
    char now[MOMENT_TEXT_MAX];
    size_t size = moment_write(&(struct moment){.seconds = (int64_t)(now_ms / 1000)}, false, now);

    SET_FIELD(tree, &condition, PersistentVolumeClaimCondition.type, doc_text("NodeResizeError"));
    SET_FIELD(tree, &condition, PersistentVolumeClaimCondition.status, doc_text("True"));
    SET_FIELD(tree, &condition, PersistentVolumeClaimCondition.message,
        tree_format(tree, "failed to expand pvc with %s", cause));
    if (!condition_is_true(claim, "NodeResizeError")) {
        SET_FIELD(tree, &condition, PersistentVolumeClaimCondition.lastTransitionTime,
            tree_copy_text(tree, bytes_of(now, size)));
    }
    tree_append(tree, &conditions, condition);
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.conditions, conditions);
    if (is_infeasible) {
        SET_FIELD(tree, &status, PersistentVolumeClaimStatus.allocatedResourceStatuses,
            storage(tree, doc_text("NodeResizeInfeasible")));
    }
    return patch_of(tree, claim, status, false);
}

static void tell_done(struct event_recorder *recorder, const char *kind, const struct doc *object,
    const char *message)
{
    const struct event_about about = {.kind = kind,
        .namespace = GET_TEXT(object, Object.metadata.namespace),
        .name = GET_TEXT(object, Object.metadata.name),
        .uid = GET_TEXT(object, Object.metadata.uid)};

    event_recorder_tell(
        recorder, &about, false, "FileSystemResizeSuccessful", bytes_of_string(message));
}

void claim_resize_tell_done(
    struct event_recorder *recorder, const struct doc *claim, const struct doc *pod)
{
    char message[640];

    if (recorder == NULL) {
        return;
    }
    (void)snprintf(message, sizeof message,
        "MountVolume.NodeExpandVolume succeeded for volume \"%.*s\" %.*s",
        TEXT_OF(GET_TEXT(claim, PersistentVolumeClaim.spec.volumeName)),
        TEXT_OF(GET_TEXT(pod, Pod.spec.nodeName)));
    tell_done(recorder, "PersistentVolumeClaim", claim, message);
    tell_done(recorder, "Pod", pod, message);
}
