/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/trash_retention.h"

#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

enum { MS_PER_S = 1000 };

static const struct doc *setting_of(const struct doc *object)
{
    return doc_get(GET(object, Object.metadata.annotations), bytes_of_string(TRASH_RETENTION));
}

/* A missing value is no reason to erase data, nor is an invalid one that an older server stored. */
static int64_t seconds_of(const struct doc *setting)
{
    uint64_t duration_ms = 0;

    if (setting == NULL || !text_read_duration(doc_bytes(setting), &duration_ms)) {
        (void)text_read_duration(bytes_of_string(TRASH_RETENTION_DEFAULT), &duration_ms);
    }
    return (int64_t)((duration_ms + MS_PER_S - 1) / MS_PER_S);
}

enum err trash_retention_of(
    const struct view *view, const struct doc *volume, struct arena *arena, int64_t *out_seconds)
{
    struct bytes name = GET_TEXT(volume, PersistentVolume.spec.storageClassName);
    const struct doc *setting = setting_of(volume);

    if (setting == NULL && name.size > 0) {
        const struct object *class =
            view_get_named(view, "storage.k8s.io", "storageclasses", VIEW_NO_NAMESPACE, name);
        struct doc doc = doc_null();

        if (class != NULL) {
            TRY(object_doc_of(class, builtin_kind(KIND_STORAGE_CLASS), 0, arena, &doc));
        }
        setting = setting_of(&doc);
    }
    *out_seconds = view_level(view) < LEVEL_0_7 ? 0 : seconds_of(setting);
    return ERR_OK;
}

enum err trash_retention_admit(const struct admission *admission)
{
    const struct doc *setting = setting_of(admission->object);
    uint64_t duration_ms;

    if (setting == NULL || doc_is_equal(setting, setting_of(admission->old)) ||
        text_read_duration(doc_bytes(setting), &duration_ms)) {
        return ERR_OK;
    }
    issues_invalid(&admission->writing->issues,
        PATH_TO(PATH_TO(NULL, Object.metadata), ObjectMeta.annotations), setting,
        TRASH_RETENTION " must be a duration, such as 72h or 0s");
    return ERR_INVALID;
}
