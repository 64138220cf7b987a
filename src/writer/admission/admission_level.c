/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_level.h"

#include "base/text.h"
#include "base/try.h"
#include "state/level.h"
#include "state/view_resource.h"

struct search {
    struct arena *arena;
    unsigned level;    /* Of the cluster. */
    struct bytes path; /* Of the field that was found, with a leading dot. */
};

static const struct doc *value_at(const struct doc *container, uint32_t index)
{
    return container->type == DOC_ARRAY ? &container->elements[index]
                                        : &container->members[index].value;
}

/* The first field of `value` above the cluster's level, or NULL. The tables bound the recursion. */
static const struct schema_field *find_newer_field(
    struct search *search, const struct schema_struct *object, const struct doc *value)
{
    if (object->level <= search->level || value->type != DOC_OBJECT) {
        return NULL;
    }
    for (unsigned i = 0; i < object->field_count; i++) {
        const struct schema_field *field = &object->fields[i];
        const struct doc *member = doc_get(value, bytes_of_string(field->name));
        const struct schema_field *found = field->level > search->level ? field : NULL;
        uint32_t count;

        if (member == NULL) {
            continue;
        }
        count = field->shape == SCHEMA_ONE ? 1 : tree_count(member);
        for (uint32_t k = 0; found == NULL && field->object != NULL && k < count; k++) {
            found = find_newer_field(
                search, field->object, field->shape == SCHEMA_ONE ? member : value_at(member, k));
        }
        if (found != NULL) {
            search->path = text_format(search->arena, ".%s%s%.*s", field->name,
                found != field && field->shape != SCHEMA_ONE ? "[*]" : "", TEXT_OF(search->path));
            return found;
        }
    }
    return NULL;
}

static enum err refuse(const struct admission *admission, unsigned level, struct bytes path)
{
    const struct writing_source *source = &admission->writing->source;
    struct bytes why = text_format(source->arena, "all servers must run reckon %s or newer%s%.*s",
        level_version(level), path.size > 0 ? " for the field " : "", TEXT_OF(path));
    const struct object *object;
    struct view_list list;

    TRY(view_list_resource(&list, source->view, bytes_of_string(LEVEL_GROUP),
        bytes_of_string(LEVEL_RESOURCE), VIEW_ALL_NAMESPACES));
    while ((object = view_list_next(&list)) != NULL) {
        struct level_record record = level_of(object);
        struct object_key key;

        TRY(object_key_decode(object_key_encoded(object), &key));
        if (record.level < level && !text_is(key.name, LEVEL_CLUSTER)) {
            why = text_format(source->arena, "%.*s; server %.*s runs %.*s", TEXT_OF(why),
                TEXT_OF(key.name), TEXT_OF(record.version));
        }
    }
    return admission_forbid(admission, why);
}

enum err admission_level_check(const struct admission *admission)
{
    const struct writing_source *source = &admission->writing->source;
    const struct schema_kind *kind = admission->kind;
    struct search search = {.arena = source->arena, .path = bytes_of_string("")};
    const struct schema_field *field;

    if (kind->level == 0 && kind->object->level == 0) {
        return ERR_OK;
    }
    search.level = view_level(source->view);
    if (admission->old == NULL && kind->level > search.level) {
        return refuse(admission, kind->level, search.path);
    }
    field = find_newer_field(&search, kind->object, admission->object);
    return field == NULL ? ERR_OK : refuse(admission, field->level, search.path);
}
