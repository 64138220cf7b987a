/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/volume/volume_trash.h"

#include <string.h>

#include "base/timestamp.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/moment.h"
#include "schema/undeleted_volume.h"
#include "state/incarnation_key.h"
#include "state/object_peek.h"
#include "writer/admission/admission_volume.h"
#include "writer/admission/trash_retention.h"

enum {
    MS_PER_S = 1000,
    UPDATE_S = 600 /* A restart or an outage loses at most this much of the elapsed time. */
};

static void set_remaining(struct tree *tree, struct doc *trashed, int64_t seconds, uint64_t now_ms)
{
    char time[TIMESTAMP_SIZE + 1];

    timestamp_write(now_ms + (uint64_t)seconds * MS_PER_S, time);
    SET_STATUS(tree, trashed, TrashedVolumeStatus.remainingSeconds, doc_int(seconds));
    SET_STATUS(tree, trashed, TrashedVolumeStatus.expirationTimestamp,
        tree_copy_text(tree, bytes_of_string(time)));
}

/* The update that deletes the volume. If another finalizer delays that, the policy Retain keeps the
 * node from erasing it meanwhile. */
static struct doc deleted_volume(
    const struct reactor_input *input, struct tree *tree, const struct doc *volume)
{
    struct doc doc = tree_shallow(tree, volume);

    if (!HAS(volume, Object.metadata.deletionTimestamp)) {
        SET_METADATA(tree, &doc, ObjectMeta.deletionTimestamp, lookup_now(input, tree));
    }
    object_edit_remove_finalizer(tree, &doc, ADMISSION_VOLUME_FINALIZER);
    SET_SPEC(tree, &doc, PersistentVolumeSpec.persistentVolumeReclaimPolicy, doc_text("Retain"));
    SET_STATUS(tree, &doc, PersistentVolumeStatus.phase, doc_text("Released"));
    return doc;
}

static void annotate(struct tree *tree, struct doc *volume, const char *key, const char *value)
{
    struct doc metadata = tree_shallow(tree, GET(volume, Object.metadata));

    object_edit_set_entry(tree, &metadata, FIELD(ObjectMeta.annotations), key, doc_text(value));
    SET_FIELD(tree, volume, Object.metadata, metadata);
}

enum err volume_trash_add(const struct reactor_input *input, struct reaction *reaction,
    const struct doc *volume, struct bytes node, int64_t retention_s)
{
    struct tree tree = {.arena = input->arena};
    struct doc trashed = doc_object(), spec = doc_object();
    struct doc annotations = tree_shallow(&tree, GET(volume, Object.metadata.annotations));

    SET_METADATA(
        &tree, &trashed, ObjectMeta.name, doc_string(GET_TEXT(volume, Object.metadata.name)));
    object_edit_add_finalizer(&tree, &trashed, VOLUME_TRASH_FINALIZER);
    SET_FIELD(&tree, &spec, TrashedVolumeSpec.nodeName, doc_string(node));
    SET_OPTIONAL(&tree, &spec, TrashedVolumeSpec.volumeUID, GET(volume, Object.metadata.uid));
    SET_OPTIONAL(&tree, &spec, TrashedVolumeSpec.volumeLabels, GET(volume, Object.metadata.labels));
    if (doc_object_remove(&annotations, bytes_of_string(TERMINATING_VOLUME_ANNOTATION))) {
        annotate(&tree, &trashed, UNDELETED_VOLUME_ANNOTATION, "true");
    }
    SET_OPTIONAL(&tree, &spec, TrashedVolumeSpec.volumeAnnotations,
        annotations.count > 0 ? &annotations : NULL);
    SET_OPTIONAL(&tree, &spec, TrashedVolumeSpec.volume, GET(volume, PersistentVolume.spec));
    SET_FIELD(&tree, &trashed, TrashedVolume.spec, spec);
    set_remaining(&tree, &trashed, retention_s, input->now_ms);
    TRY(reaction_create(reaction, &tree, KIND_TRASHED_VOLUME, trashed));
    return reaction_update(
        reaction, &tree, KIND_PERSISTENT_VOLUME, deleted_volume(input, &tree, volume));
}

void volume_trash_exempt(struct tree *tree, struct doc *volume)
{
    annotate(tree, volume, TRASH_RETENTION, "0s");
}

struct doc volume_trash_content(struct tree *tree, const struct doc *trashed)
{
    struct doc volume = doc_object(), metadata = doc_object();

    SET_OPTIONAL(tree, &metadata, ObjectMeta.name, GET(trashed, Object.metadata.name));
    SET_OPTIONAL(tree, &metadata, ObjectMeta.labels, GET(trashed, TrashedVolume.spec.volumeLabels));
    SET_OPTIONAL(tree, &metadata, ObjectMeta.annotations,
        GET(trashed, TrashedVolume.spec.volumeAnnotations));
    SET_FIELD(tree, &volume, Object.metadata, metadata);
    SET_OPTIONAL(tree, &volume, PersistentVolume.spec, GET(trashed, TrashedVolume.spec.volume));
    object_edit_add_finalizer(tree, &volume, ADMISSION_VOLUME_FINALIZER);
    return volume;
}

/* The time of the last restore or recovery in Unix seconds, or 0. */
static int64_t restored_s(const struct view *view)
{
    const struct object_key key = incarnation_key();
    const struct object *object = view_get(view, &key);

    return object != NULL ? object_peek_int(object, "spec", "number") / MS_PER_S : 0;
}

void volume_trash_mark_undeleted(const struct view *view, struct tree *tree, struct doc *volume)
{
    if (restored_s(view) != 0) {
        annotate(tree, volume, UNDELETED_VOLUME_ANNOTATION, "true");
    }
}

/* -- The controller ---------------------------------------------------------------------------- */

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_TRASHED_VOLUME) {
        reactor_hear(touch, change_key(change));
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_PERSISTENT_VOLUME) {
        struct object_key key = lookup_cluster_key(KIND_TRASHED_VOLUME,
            lookup_key(change->after != NULL ? change->after : change->before).name);

        if (view_get(view, &key) != NULL) {
            lookup_touch(touch, &key);
        }
    }
}

/* Such a volume may have been undeleted and used in the history that the restore discarded. */
static bool is_restored(const struct view *view, const struct doc *trashed)
{
    struct moment created;

    if (tree_text(GET(trashed, Object.metadata.annotations), UNDELETED_VOLUME_ANNOTATION).size >
        0) {
        return true;
    }
    return moment_parse(GET_TEXT(trashed, Object.metadata.creationTimestamp), &created) == ERR_OK &&
           created.seconds < restored_s(view);
}

static enum err cancel_expiry(struct tree *tree, struct reaction *reaction, struct doc trashed)
{
    struct doc status = doc_object();

    if (!HAS(&trashed, TrashedVolume.status.expirationTimestamp)) {
        return ERR_OK;
    }
    SET_OPTIONAL(tree, &status, TrashedVolumeStatus.remainingSeconds,
        GET(&trashed, TrashedVolume.status.remainingSeconds));
    SET_FIELD(tree, &trashed, TrashedVolume.status, status);
    return reaction_update(reaction, tree, KIND_TRASHED_VOLUME, trashed);
}

/* Only the monotonic time since the last update counts, so a wrong clock erases nothing. */
static enum err count_down(
    const struct reactor_input *input, struct reaction *reaction, struct doc trashed)
{
    struct tree tree = {.arena = input->arena};
    int64_t remaining_s = GET_INT(&trashed, TrashedVolume.status.remainingSeconds);
    int64_t due_s = remaining_s < UPDATE_S ? remaining_s : UPDATE_S;
    /* If the measurement was lost, an update starts another. */
    bool is_measured = input->silent_ms != REACTOR_SILENT;
    int64_t elapsed_s = is_measured ? (int64_t)(input->silent_ms / MS_PER_S) : 1;

    if (is_restored(input->view, &trashed)) {
        return cancel_expiry(&tree, reaction, trashed);
    }
    if (elapsed_s >= remaining_s) {
        return reaction_delete(reaction, KIND_TRASHED_VOLUME, trashed);
    }
    if (is_measured && elapsed_s < due_s) {
        reaction->again_ms = input->now_ms + (uint64_t)(due_s - elapsed_s) * MS_PER_S;
        return ERR_OK;
    }
    set_remaining(&tree, &trashed, remaining_s - elapsed_s, input->now_ms);
    return reaction_update(reaction, &tree, KIND_TRASHED_VOLUME, trashed);
}

/* The volume that makes the node erase the data. No claim has the UID in its claimRef. */
static struct doc volume_to_erase(struct tree *tree, const struct doc *trashed)
{
    struct doc volume = volume_trash_content(tree, trashed);
    struct doc holder = tree_shallow(tree, GET(&volume, PersistentVolume.spec.claimRef));

    SET_OPTIONAL(tree, &holder, ObjectReference.uid, GET(trashed, Object.metadata.uid));
    SET_SPEC(tree, &volume, PersistentVolumeSpec.claimRef, holder);
    volume_trash_exempt(tree, &volume);
    return volume;
}

/* Whether the path in a volume's source, which is still encoded, contains `directory`. */
static bool has_path(const struct object *volume, const char *source, struct bytes directory)
{
    struct bytes value = object_peek_value(volume, "spec", source);

    return value.size > 0 && memmem(value.base, value.size, directory.base, directory.size) != NULL;
}

bool volume_trash_is_directory_used(
    const struct view *view, struct bytes directory, const struct object *own)
{
    const struct object *volume;
    struct view_list volumes;

    lookup_list_all(&volumes, view, KIND_PERSISTENT_VOLUME);
    while ((volume = view_list_next(&volumes)) != NULL) {
        if (volume != own &&
            (has_path(volume, "local", directory) || has_path(volume, "hostPath", directory))) {
            return true;
        }
    }
    return false;
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct tree tree = {.arena = input->arena};
    const struct object *object, *volume;
    struct object_key key;
    struct doc trashed;
    enum err err = ERR_OK;

    TRY(lookup_reconciled(input, &key, &trashed, &object));
    if (object == NULL || !object_edit_has_finalizer(&trashed, VOLUME_TRASH_FINALIZER)) {
        return ERR_OK;
    }
    key = lookup_cluster_key(KIND_PERSISTENT_VOLUME, key.name);
    volume = view_get(input->view, &key);
    if (volume != NULL && object_peek_has(volume, "metadata", "deletionTimestamp")) {
        return ERR_OK; /* Another finalizer still holds the deleted volume. */
    }
    /* If an administrator has recreated the volume, only the record is removed. */
    if (!HAS(&trashed, Object.metadata.deletionTimestamp)) {
        return volume == NULL ? count_down(input, out_reaction, trashed)
                              : reaction_delete(out_reaction, KIND_TRASHED_VOLUME, trashed);
    }
    if (volume == NULL &&
        !volume_trash_is_directory_used(input->view,
            GET_TEXT(GET(&trashed, TrashedVolume.spec.volume), PersistentVolumeSpec.local.path),
            NULL)) {
        err = reaction_create(
            out_reaction, &tree, KIND_PERSISTENT_VOLUME, volume_to_erase(&tree, &trashed));
    }
    object_edit_remove_finalizer(&tree, &trashed, VOLUME_TRASH_FINALIZER);
    TRY(err);
    return reaction_update(out_reaction, &tree, KIND_TRASHED_VOLUME, trashed);
}

const struct reactor volume_trash_reactor = {.name = "volume-trash-controller",
    .version = 4,
    .simulation = REACTOR_SKIPPED,
    .on_change = on_change,
    .react = react};
