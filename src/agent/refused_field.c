/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/refused_field.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/location.h"

enum { PATH_MAX_SIZE = 1024 };

static const struct refused_field {
    const char *object; /* As schema_struct.go_name. */
    const char *field;
    const char *harmless;
    const char *reason;
} refused[] = {
#define REFUSED(object, field, harmless, reason) {object, field, harmless, reason},
#include "agent/refused_field.def"
};

static const struct refused_field *find(const struct schema_struct *object, const char *field)
{
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        if (strcmp(refused[i].object, object->go_name) == 0 &&
            strcmp(refused[i].field, field) == 0) {
            return &refused[i];
        }
    }
    return NULL;
}

static struct bytes scalar_text(const struct doc *value)
{
    if (value->type == DOC_BOOL) {
        return bytes_of_string(value->boolean ? "true" : "false");
    }
    return value->type == DOC_STRING ? doc_bytes(value) : bytes_of(NULL, 0);
}

/* Whether the value is set to something other than one of the `harmless` values. */
static bool is_unsupported(const struct doc *value, const char *harmless)
{
    struct bytes rest = bytes_of_string(harmless);
    struct bytes text = scalar_text(value);
    struct bytes word;

    if (value->type == DOC_ARRAY || value->type == DOC_OBJECT) {
        return value->count > 0;
    }
    while (text_next(&rest, ' ', &word)) {
        if (bytes_are_equal(word, text)) {
            return false;
        }
    }
    return value->type != DOC_NULL && (value->type != DOC_STRING || text.size > 0);
}

static enum err refuse(const struct location *at, const char *reason, struct error *error)
{
    AUTO(buffer_deinit) struct buffer path = {.size_max = PATH_MAX_SIZE};

    return location_write(at, &path) == ERR_OK
               ? error_set(error, ERR_UNSUPPORTED, "%.*s: %s", TEXT_OF(buffer_bytes(&path)), reason)
               : error_set(error, ERR_UNSUPPORTED, "%s", reason);
}

static enum err check_object(const struct schema_struct *object, const struct doc *doc,
    const struct location *at, bool has_selinux, struct error *error);

static enum err check_value(const struct schema_field *field, const struct doc *value,
    const struct location *at, bool has_selinux, struct error *error)
{
    if (field->shape == SCHEMA_ONE) {
        return check_object(field->object, value, at, has_selinux, error);
    }
    for (uint32_t i = 0; field->shape == SCHEMA_LIST && i < tree_count(value); i++) {
        struct location element = location_index(at, i);

        TRY(check_object(field->object, &value->elements[i], &element, has_selinux, error));
    }
    return ERR_OK;
}

static enum err check_object(const struct schema_struct *object, const struct doc *doc,
    const struct location *at, bool has_selinux, struct error *error)
{
    static const char *const containers[] = {
        "containers", "ephemeralContainers", "initContainers", NULL};

    for (uint32_t i = 0; i < object->field_count; i++) {
        const struct schema_field *field = &object->fields[i];
        const struct doc *value = tree_at(doc, field->name);
        const struct refused_field *row = find(object, field->name);
        struct location below = location_field(at, field->name);

        if (value == NULL || (!has_selinux && strcmp(field->name, "seLinuxOptions") == 0)) {
            continue;
        }
        if (row != NULL) {
            if (is_unsupported(value, row->harmless)) {
                TRY(refuse(&below, row->reason, error));
            }
        } else if (field->object != NULL &&
                   !schema_list_has(containers, bytes_of_string(field->name))) {
            TRY(check_value(field, value, &below, has_selinux, error));
        }
    }
    return ERR_OK;
}

enum err refused_field_find(
    const struct pod_spec *spec, uint32_t i, bool has_selinux, struct error *error)
{
    const struct schema_struct *object = schema_struct_find("io.k8s.api.core.v1.PodSpec");
    const struct schema_field *list =
        schema_field_find(object, bytes_of_string(pod_spec_list(&spec->containers[i])));

    TRY(check_object(object, GET(spec->pod, Pod.spec), NULL, has_selinux, error));
    return check_object(list->object, spec->containers[i].doc, NULL, has_selinux, error);
}

enum err refused_field_find_in_spec(const struct doc *spec, bool has_selinux, struct error *error)
{
    static const char *const lists[] = {"initContainers", "containers"};
    const struct schema_struct *object = schema_struct_find("io.k8s.api.core.v1.PodSpec");

    TRY(check_object(object, spec, NULL, has_selinux, error));
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        struct location list = location_field(NULL, lists[i]);

        TRY(check_value(schema_field_find(object, bytes_of_string(lists[i])),
            tree_at(spec, lists[i]), &list, has_selinux, error));
    }
    return ERR_OK;
}
