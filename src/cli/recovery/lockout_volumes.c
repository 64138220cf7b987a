/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Marks the local volumes whose claims were being deleted at the restored point, so that the trash
 * holds them like the volumes that were in it already.
 */
#include "cli/recovery/lockout_impl.h"

#include "agent/restore/lost_volume.h"
#include "base/auto.h"
#include "base/try.h"
#include "base/uuid.h"
#include "controllers/common/object_edit.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/undeleted_volume.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

enum { SCRATCH_MAX = 64 << 20 };

static bool is_going(const struct object *object)
{
    return object == NULL || object_peek_has(object, "metadata", "deletionTimestamp");
}

static bool is_losing_claim(const struct view *view, const struct doc *volume)
{
    const struct doc *holder = GET(volume, PersistentVolume.spec.claimRef);
    const struct object_key key = {.resource = bytes_of_string("persistentvolumeclaims"),
        .namespace = GET_TEXT(holder, ObjectReference.namespace),
        .name = GET_TEXT(holder, ObjectReference.name)};
    const struct object_key namespace = {
        .resource = bytes_of_string("namespaces"), .name = key.namespace};
    const struct object *claim = view_get(view, &key);
    uint8_t uid[UUID_SIZE];

    return uuid_read(GET_TEXT(holder, ObjectReference.uid), uid) &&
           (is_going(claim) || memcmp(uid, object_uid(claim), sizeof uid) != 0 ||
               is_going(view_get(view, &namespace)));
}

static enum err mark_volume(struct lockout *lockout, const struct object *object)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    struct tree tree = {.arena = &arena};
    struct doc volume, metadata;
    struct object_key key;

    TRY(object_doc_of(object, builtin_kind(KIND_PERSISTENT_VOLUME), 0, &arena, &volume));
    if (lost_volume_directory(&volume).size == 0 ||
        TEXT_IS(&volume, PersistentVolume.status.phase, "Released") ||
        !is_losing_claim(lockout->options->view, &volume)) {
        return ERR_OK;
    }
    metadata = tree_shallow(&tree, GET(&volume, Object.metadata));
    object_edit_set_entry(&tree, &metadata, FIELD(ObjectMeta.annotations),
        TERMINATING_VOLUME_ANNOTATION, doc_text("true"));
    SET_FIELD(&tree, &volume, Object.metadata, metadata);
    TRY(tree.err);
    TRY(object_doc_pack(&volume, &arena, &body));
    TRY(object_key_decode(object_key_encoded(object), &key));
    return lockout_add(lockout, key, buffer_bytes(&body), NULL);
}

enum err lockout_add_volumes(struct lockout *lockout)
{
    const struct object *object;
    struct view_list list;

    TRY(view_list_resource(&list, lockout->options->view, bytes_of(NULL, 0),
        bytes_of_string("persistentvolumes"), VIEW_ALL_NAMESPACES));
    while ((object = view_list_next(&list)) != NULL) {
        TRY(mark_volume(lockout, object));
    }
    return ERR_OK;
}
