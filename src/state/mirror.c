/* SPDX-License-Identifier: Apache-2.0 */
#include "state/mirror.h"

#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/history/history_field.h"
#include "schema/moment.h"
#include "schema/tree.h"
#include "state/copy_marker.h"
#include "state/fork.h"
#include "state/object_peek.h"
#include "state/view_encoded.h"

struct object *mirror_find(const struct view *view)
{
    return view_get_encoded(view, VIEW_CLUSTER_KEY(MIRROR_GROUP, MIRROR_RESOURCE, MIRROR_NAME));
}

bool view_is_mirror(const struct view *view)
{
    return mirror_find(view) != NULL;
}

struct bytes mirror_rbac_stale_since(const struct object *mirror)
{
    return mirror != NULL ? object_peek_text(mirror, "status", KEY_OF(MirrorStatus.rbacStaleSince))
                          : bytes_of(NULL, 0);
}

struct bytes mirror_rbac_problem(const struct view *view)
{
    return bytes_of_string(mirror_rbac_stale_since(mirror_find(view)).size > 0
                               ? "the mirror cannot follow the roles and bindings of its source"
                               : "");
}

bool view_is_copy(const struct view *view)
{
    return view_is_fork(view, NULL) || view_is_mirror(view) || copy_marker_find(view) != NULL;
}

enum err mirror_read(const struct view *view, struct arena *arena, struct doc *out_status)
{
    const struct object *object = mirror_find(view);
    const struct doc *status;
    struct doc body;

    if (object == NULL) {
        return ERR_NOT_FOUND;
    }
    TRY(doc_msgpack_decode(object_body(object), arena, &body, NULL));
    status = tree_at(&body, "status");
    if (status == NULL || status->type != DOC_OBJECT || !HAS(status, MirrorStatus.gaps) ||
        GET(status, MirrorStatus.gaps)->type != DOC_ARRAY) {
        return ERR_CORRUPT;
    }
    *out_status = *status;
    return ERR_OK;
}

uint64_t mirror_time_ms(const struct doc *object, const char *key)
{
    struct moment moment;

    return moment_parse(tree_text(object, key), &moment) == ERR_OK && moment.seconds >= 0
               ? (uint64_t)moment.seconds * 1000 + (uint64_t)moment.nanos / 1000000
               : 0;
}

const char *mirror_author_source(struct bytes method)
{
    static const char *const sources[][2] = {{MIRROR_BY_AUDIT, "audit"},
        {MIRROR_BY_FIELD_MANAGER, "fieldManager"}, {MIRROR_BY_NONE, "none"},
        {MIRROR_BY_INITIAL, "initial"}};

    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++) {
        if (text_is(method, sources[i][0])) {
            return sources[i][1];
        }
    }
    return NULL;
}
