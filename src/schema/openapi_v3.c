/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/openapi_v3.h"

#include "base/text.h"
#include "schema/openapi_paths.h"

#define META "io.k8s.apimachinery.pkg.apis.meta.v1."

/* -- Definitions ------------------------------------------------------------------------------- */

static bool is_v3(const char *references)
{
    return strcmp(references, OPENAPI_SCHEMAS) == 0;
}

/* What a value that is no structure refers to; NULL where it is plain. */
static const char *named_type(enum schema_type type)
{
    switch (type) {
    case SCHEMA_TIME:
        return META "Time";
    case SCHEMA_MICRO_TIME:
        return META "MicroTime";
    case SCHEMA_QUANTITY:
        return "io.k8s.apimachinery.pkg.api.resource.Quantity";
    case SCHEMA_INT_OR_STRING:
        return "io.k8s.apimachinery.pkg.util.intstr.IntOrString";
    case SCHEMA_ANY:
        return META "FieldsV1";
    default:
        return NULL;
    }
}

static void set_plain_type(struct tree *tree, enum schema_type type, struct doc *made)
{
    struct doc text = doc_object();
    static const char *const types[] = {[SCHEMA_STRING] = "string",
        [SCHEMA_BOOL] = "boolean",
        [SCHEMA_INT32] = "integer",
        [SCHEMA_INT64] = "integer",
        [SCHEMA_BYTES] = "string",
        [SCHEMA_NUMBER] = "number"};
    static const char *const formats[] = {[SCHEMA_STRING] = NULL,
        [SCHEMA_BOOL] = NULL,
        [SCHEMA_INT32] = "int32",
        [SCHEMA_INT64] = "int64",
        [SCHEMA_BYTES] = "byte",
        [SCHEMA_NUMBER] = "double"};

    if (type == SCHEMA_STRINGS) {
        tree_set(tree, &text, "type", doc_text("string"));
        tree_set(tree, made, "type", doc_text("array"));
        tree_set(tree, made, "items", text);
        return;
    }
    tree_set(tree, made, "type", doc_text(types[type]));
    if (formats[type] != NULL) {
        tree_set(tree, made, "format", doc_text(formats[type]));
    }
}

/* One value: a plain type, or a reference. */
static void set_value(struct tree *tree, const struct schema_field *field, const char *references,
    bool has_siblings, struct doc *made)
{
    const char *name = field->type == SCHEMA_OBJECT ? field->object->name : named_type(field->type);
    struct doc reference = doc_object(), all = doc_array();

    if (name == NULL) {
        set_plain_type(tree, field->type, made);
        return;
    }
    if (!has_siblings || !is_v3(references)) {
        tree_set(tree, made, "$ref", tree_format(tree, "%s%s", references, name));
        return;
    }
    /* A reference may have nothing beside it in version 3. */
    tree_set(tree, &reference, "$ref", tree_format(tree, "%s%s", references, name));
    tree_append(tree, &all, reference);
    tree_set(tree, made, "allOf", all);
}

static void set_extensions(struct tree *tree, const struct schema_field *field, struct doc *made)
{
    static const char *const lists[] = {[SCHEMA_LIST_PLAIN] = NULL,
        [SCHEMA_LIST_ATOMIC] = "atomic",
        [SCHEMA_LIST_SET] = "set",
        [SCHEMA_LIST_KEYED] = "map"};
    bool is_merged = (field->flags & SCHEMA_MERGE) != 0;
    bool retains = (field->flags & SCHEMA_RETAIN_KEYS) != 0;

    if (lists[field->list] != NULL) {
        tree_set(tree, made,
            field->shape == SCHEMA_LIST ? "x-kubernetes-list-type" : "x-kubernetes-map-type",
            doc_text(lists[field->list]));
    }
    if (field->keys != NULL) {
        tree_set(tree, made, "x-kubernetes-list-map-keys", tree_strings(tree, field->keys));
    }
    if (field->merge_key != NULL) {
        tree_set(tree, made, "x-kubernetes-patch-merge-key", doc_text(field->merge_key));
    }
    if ((field->flags & SCHEMA_GRANULAR) != 0) {
        tree_set(tree, made, "x-kubernetes-map-type", doc_text("granular"));
    }
    if ((field->flags & SCHEMA_REPLACE) != 0) {
        tree_set(tree, made, "x-kubernetes-patch-strategy", doc_text("replace"));
    }
    if (is_merged || retains) {
        tree_set(tree, made, "x-kubernetes-patch-strategy",
            doc_text(is_merged && retains ? "merge,retainKeys"
                     : is_merged          ? "merge"
                                          : "retainKeys"));
    }
}

/* What version 3 says a missing value is. */
static void set_default(struct tree *tree, const struct schema_field *field, struct doc *made)
{
    bool is_time =
        field->type == SCHEMA_TIME || field->type == SCHEMA_MICRO_TIME || field->type == SCHEMA_ANY;

    if (field->shape != SCHEMA_ONE || is_time) {
        return;
    }
    if (field->type == SCHEMA_OBJECT) {
        if ((field->flags & SCHEMA_ALWAYS) != 0) {
            tree_set(tree, made, "default", doc_object());
        }
        return;
    }
    if ((field->flags & SCHEMA_ALWAYS) == 0) {
        return;
    }
    switch (field->type) {
    case SCHEMA_BOOL:
        tree_set(tree, made, "default", doc_bool(false));
        break;
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        tree_set(tree, made, "default", doc_int(0));
        break;
    case SCHEMA_STRING:
        tree_set(tree, made, "default", doc_text(""));
        break;
    default:
        break;
    }
}

/* The values that a field can have: here in their order, whatever that of messages is. */
static struct doc sorted(struct tree *tree, const char *const *values)
{
    struct doc list = tree_strings(tree, values);

    for (uint32_t i = 1; i < tree_count(&list); i++) {
        struct doc value = list.elements[i];
        uint32_t place = i;

        for (; place > 0 &&
               bytes_compare(doc_bytes(&value), doc_bytes(&list.elements[place - 1])) < 0;
             place--) {
            list.elements[place] = list.elements[place - 1];
        }
        list.elements[place] = value;
    }
    return list;
}

static struct doc property(struct tree *tree, const struct schema_struct *owner,
    const struct schema_field *field, const char *references)
{
    /* In a JSON Schema, such a value need not be an object. */
    bool is_untyped = owner->is_recursive && field->type == SCHEMA_ANY;
    struct doc made = doc_object(), below = doc_object();

    tree_set(tree, &made, "description", doc_text(field->doc));
    if (field->shape == SCHEMA_ONE) {
        if (!is_untyped) {
            set_value(tree, field, references, true, &made);
        }
        if (field->values != NULL && field->type == SCHEMA_STRING) {
            tree_set(tree, &made, "enum", sorted(tree, field->values));
        }
    } else {
        if (!is_untyped) {
            set_value(tree, field, references, false, &below);
        }
        if (field->values != NULL && field->type == SCHEMA_STRING) {
            tree_set(tree, &below, "enum", sorted(tree, field->values));
        }
        tree_set(tree, &made, "type", doc_text(field->shape == SCHEMA_LIST ? "array" : "object"));
        tree_set(
            tree, &made, field->shape == SCHEMA_LIST ? "items" : "additionalProperties", below);
    }
    set_extensions(tree, field, &made);
    if (is_v3(references)) {
        set_default(tree, field, &made);
    }
    return made;
}

/* Kinds say which group versions they belong to; one structure may be several. */
static void set_kinds(struct tree *tree, const struct schema_struct *structure, struct doc *made)
{
    struct doc list = doc_array();
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    for (size_t i = 0; i < count; i++) {
        const char *suffix = structure == kinds[i].list ? "List" : "";
        struct doc entry = doc_object();

        if (structure != kinds[i].object && structure != kinds[i].list) {
            continue;
        }
        tree_set(tree, &entry, "group", doc_text(kinds[i].group));
        tree_set(tree, &entry, "kind", tree_format(tree, "%s%s", kinds[i].kind, suffix));
        tree_set(tree, &entry, "version", doc_text(kinds[i].version));
        tree_append(tree, &list, entry);
    }
    if (list.count > 0) {
        tree_set(tree, made, "x-kubernetes-group-version-kind", list);
    }
}

struct doc openapi_v3_definition(
    struct tree *tree, const struct schema_struct *structure, const char *references)
{
    struct doc made = doc_object(), properties = doc_object(), required = doc_array();

    tree_set(tree, &made, "description", doc_text(structure->doc));
    if (structure->is_union) {
        return made;
    }
    tree_set(tree, &made, "type", doc_text("object"));
    for (uint16_t i = 0; i < structure->field_count; i++) {
        const struct schema_field *field = &structure->fields[i];

        if ((field->flags & SCHEMA_REQUIRED) != 0) {
            tree_append(tree, &required, doc_text(field->name));
        }
        tree_set(tree, &properties, field->name, property(tree, structure, field, references));
    }
    if (required.count > 0) {
        tree_set(tree, &made, "required", required);
    }
    if (structure->field_count > 0) {
        tree_set(tree, &made, "properties", properties);
    }
    if (structure->is_atomic) {
        tree_set(tree, &made, "x-kubernetes-map-type", doc_text("atomic"));
    }
    set_kinds(tree, structure, &made);
    return made;
}

static struct doc plain_definition(
    struct tree *tree, const char *type, const char *format, const char *text)
{
    struct doc made = doc_object();

    tree_set(tree, &made, "description", doc_text(text));
    if (type != NULL) {
        tree_set(tree, &made, "type", doc_text(type));
    }
    if (format != NULL) {
        tree_set(tree, &made, "format", doc_text(format));
    }
    return made;
}

static struct doc int_or_string(struct tree *tree, const char *references)
{
    struct doc either = doc_array(), whole = doc_object(), text = doc_object();
    struct doc made = plain_definition(
        tree, is_v3(references) ? NULL : "string", "int-or-string", "An integer or a string.");

    tree_set(tree, &whole, "type", doc_text("integer"));
    tree_set(tree, &text, "type", doc_text("string"));
    tree_append(tree, &either, whole);
    tree_append(tree, &either, text);
    if (is_v3(references)) {
        tree_set(tree, &made, "oneOf", either);
    }
    return made;
}

void openapi_v3_add_named_type(
    struct tree *tree, enum schema_type type, const char *references, struct doc *schemas)
{
    static const struct {
        const char *type, *format, *text;
    } plain[] = {
        [SCHEMA_TIME] = {"string", "date-time", "A time (RFC 3339), to the second."},
        [SCHEMA_MICRO_TIME] = {"string", "date-time", "A time (RFC 3339), to the microsecond."},
        [SCHEMA_QUANTITY] = {"string", NULL,
            "A quantity: a number with a suffix such as m, k, M, G or Ki, Mi, Gi."},
        [SCHEMA_ANY] = {"object", NULL, "An arbitrary object."},
    };
    const char *name = named_type(type);

    if (name != NULL) {
        tree_set(tree, schemas, name,
            type == SCHEMA_INT_OR_STRING
                ? int_or_string(tree, references)
                : plain_definition(tree, plain[type].type, plain[type].format, plain[type].text));
    }
}

/* -- Which definitions a document needs -------------------------------------------------------- */

enum { STRUCTS_MAX = 2048 };

struct needed {
    const struct schema_struct *all[STRUCTS_MAX];
    size_t count;
    uint32_t types; /* A bit for each enum schema_type that is used. */
};

static void need(struct needed *needed, const struct schema_struct *structure)
{
    if (structure == NULL || needed->count == STRUCTS_MAX) {
        return;
    }
    for (size_t i = 0; i < needed->count; i++) {
        if (needed->all[i] == structure) {
            return;
        }
    }
    needed->all[needed->count++] = structure;
}

/* What paths refer to. Recurses along what openapi_paths.c builds. */
static void need_references(struct needed *needed, const struct doc *doc)
{
    struct bytes reference = tree_text(doc, "$ref");

    if (reference.size > 0) {
        /* Texts that the tree made end in a zero byte. */
        need(needed, schema_struct_find((const char *)reference.base + strlen(OPENAPI_SCHEMAS)));
    }
    for (uint32_t i = 0; doc->type == DOC_OBJECT && i < doc->count; i++) {
        need_references(needed, &doc->members[i].value);
    }
}

/* What the structures use, and what that uses. */
static void need_uses(struct needed *needed)
{
    for (size_t i = 0; i < needed->count; i++) {
        for (uint16_t place = 0; place < needed->all[i]->field_count; place++) {
            need(needed, needed->all[i]->fields[place].object);
            needed->types |= 1u << needed->all[i]->fields[place].type;
        }
    }
}

struct doc openapi_v3_definitions(
    struct tree *tree, const struct doc *paths, const char *references)
{
    struct needed needed = {.count = 0};
    struct doc made = doc_object();

    need_references(&needed, paths);
    need_uses(&needed);
    for (size_t i = 0; i < needed.count; i++) {
        tree_set(tree, &made, needed.all[i]->name,
            openapi_v3_definition(tree, needed.all[i], references));
    }
    for (unsigned type = 0; type <= SCHEMA_OBJECT; type++) {
        if ((needed.types >> type & 1) != 0) {
            openapi_v3_add_named_type(tree, type, references, &made);
        }
    }
    return made;
}

/* -- Documents --------------------------------------------------------------------------------- */

/* Add the path at which `place` itself is found, which tells what there is. */
static void add_discovery(
    struct tree *tree, struct bytes place, struct openapi_plain_path plain, struct doc *paths)
{
    struct bytes path = text_format(tree->arena, "/%.*s/", TEXT_OF(place));

    if (path.size == 0 || plain.tag == NULL || plain.id == NULL) {
        tree->err = ERR_NO_MEMORY;
        return;
    }
    openapi_paths_add_plain(tree, (const char *)path.base, &plain, paths);
}

static void add_kinds(struct tree *tree, const struct schema_group_version *of, struct doc *paths)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    for (size_t i = 0; i < count; i++) {
        if (kinds[i].plural[0] != '\0' && strcmp(of->group, kinds[i].group) == 0 &&
            strcmp(of->version, kinds[i].version) == 0) {
            openapi_paths_add_kind(tree, &kinds[i], paths);
        }
    }
}

static bool has_resources(const struct schema_group_version *of)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    for (size_t i = 0; i < count; i++) {
        if (kinds[i].plural[0] != '\0' && strcmp(of->group, kinds[i].group) == 0 &&
            strcmp(of->version, kinds[i].version) == 0) {
            return true;
        }
    }
    return false;
}

/* "api/v1", "apis/apps/v1"; of a group "apis/apps". */
static struct bytes place_of(
    struct tree *tree, const struct schema_group_version *of, bool is_group)
{
    bool is_core = of->group[0] == '\0';

    return text_format(tree->arena, "%s%s%s%s%s", is_core ? "api" : "apis", is_core ? "" : "/",
        of->group, is_group ? "" : "/", is_group ? "" : of->version);
}

static const struct {
    const char *place;
    struct openapi_plain_path plain;
} roots[] = {
    {".well-known/openid-configuration",
        {"WellKnown", "getServiceAccountIssuerOpenIDConfiguration", NULL, "application/json"}},
    {"api", {"core", "getCoreAPIVersions", META "APIVersions", NULL}},
    {"apis", {"apis", "getAPIVersions", META "APIGroupList", NULL}},
    {"openid/v1/jwks",
        {"openid", "getServiceAccountIssuerOpenIDKeyset", NULL, "application/jwk-set+json"}},
    {"version",
        {"version", "getCodeVersion", "io.k8s.apimachinery.pkg.version.Info", "application/json"}},
};

struct doc openapi_v3_places(struct tree *tree)
{
    struct doc places = doc_array();
    size_t count;
    const struct schema_group_version *versions = schema_group_versions(&count);
    const char *last = "";

    for (size_t i = 0; i < sizeof roots / sizeof roots[0]; i++) {
        tree_append(tree, &places, doc_text(roots[i].place));
    }
    for (size_t i = 0; i < count; i++) {
        if (has_resources(&versions[i])) {
            if (strcmp(last, versions[i].group) != 0) {
                tree_append(tree, &places, doc_string(place_of(tree, &versions[i], true)));
            }
            tree_append(tree, &places, doc_string(place_of(tree, &versions[i], false)));
            last = versions[i].group;
        }
    }
    return places;
}

struct doc openapi_v3_paths(struct tree *tree, struct bytes place)
{
    struct doc paths = doc_object();
    size_t count;
    const struct schema_group_version *versions = schema_group_versions(&count);

    for (size_t i = 0; i < sizeof roots / sizeof roots[0]; i++) {
        if (text_is(place, roots[i].place)) {
            add_discovery(tree, place, roots[i].plain, &paths);
            return paths;
        }
    }
    for (size_t i = 0; i < count; i++) {
        bool is_group = bytes_are_equal(place, place_of(tree, &versions[i], true));
        if (has_resources(&versions[i]) &&
            (is_group || bytes_are_equal(place, place_of(tree, &versions[i], false)))) {
            const char *version = is_group ? "" : versions[i].version;
            struct bytes name = openapi_paths_name(tree, versions[i].group, version);
            struct openapi_plain_path plain = {
                .tag = (const char *)openapi_paths_tag(tree, versions[i].group, version).base,
                .id = (const char *)text_format(
                    tree->arena, "get%.*s%s", TEXT_OF(name), is_group ? "APIGroup" : "APIResources")
                          .base,
                .structure = is_group ? META "APIGroup" : META "APIResourceList"};
            add_discovery(tree, place, plain, &paths);
            if (!is_group) {
                add_kinds(tree, &versions[i], &paths);
            }
            return paths;
        }
    }
    return paths;
}

/* `references` has the "$ref" of each definition that is needed. */
static enum err make_document(
    struct tree *tree, struct doc paths, const struct doc *references, struct doc *out_doc)
{
    struct doc made = doc_object(), components = doc_object(), schemes = doc_object();

    if (tree->err != ERR_OK) {
        return tree->err;
    }
    tree_set(tree, &schemes, OPENAPI_TOKEN, openapi_paths_token(tree));
    tree_set(
        tree, &components, "schemas", openapi_v3_definitions(tree, references, OPENAPI_SCHEMAS));
    tree_set(tree, &components, "securitySchemes", schemes);
    tree_set(tree, &made, "openapi", doc_text("3.0.0"));
    tree_set(tree, &made, "info", openapi_paths_info(tree));
    tree_set(tree, &made, "paths", paths);
    tree_set(tree, &made, "components", components);
    if (tree->err == ERR_OK) {
        *out_doc = made;
    }
    return tree->err;
}

enum err openapi_v3_document(struct bytes place, struct arena *arena, struct doc *out_doc)
{
    struct tree tree;
    struct doc paths;

    tree_init(&tree, arena);
    paths = openapi_v3_paths(&tree, place);
    if (tree.err == ERR_OK && paths.count == 0) {
        return ERR_NOT_FOUND;
    }
    return make_document(&tree, paths, &paths, out_doc);
}

enum err openapi_v3_custom_base(struct arena *arena, struct doc *out_doc)
{
    static const char *const names[] = {META "DeleteOptions", META "ListMeta", META "ObjectMeta",
        META "Patch", META "Status", "io.k8s.api.autoscaling.v1.Scale"};
    struct doc references = doc_object();
    struct tree tree;

    tree_init(&tree, arena);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct doc reference = doc_object();

        tree_set(&tree, &reference, "$ref", tree_format(&tree, OPENAPI_SCHEMAS "%s", names[i]));
        tree_set(&tree, &references, names[i], reference);
    }
    return make_document(&tree, doc_object(), &references, out_doc);
}

enum err openapi_v3_index(
    const struct openapi_v3_entry *entries, size_t count, struct arena *arena, struct doc *out_doc)
{
    struct doc made = doc_object(), paths = doc_object();
    struct tree tree;

    tree_init(&tree, arena);
    for (size_t i = 0; i < count; i++) {
        struct doc entry = doc_object();
        struct doc path = tree_copy_text(&tree, bytes_of_string(entries[i].path));

        tree_set(&tree, &entry, "serverRelativeURL",
            tree_format(&tree, "/openapi/v3/%s?hash=%s", entries[i].path, entries[i].hash));
        if (tree.err == ERR_OK) {
            tree_set_bytes(&tree, &paths, doc_bytes(&path), entry);
        }
    }
    tree_set(&tree, &made, "paths", paths);
    if (tree.err == ERR_OK) {
        *out_doc = made;
    }
    return tree.err;
}
