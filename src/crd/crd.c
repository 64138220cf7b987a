/* SPDX-License-Identifier: Apache-2.0 */
#include "crd/crd.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/once.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/try.h"
#include "crd/crd_fields.h"
#include "crd/crd_schema.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/apiextensions/version_order.h"

enum { MEMORY_MAX = 256 << 20 };

/* Versions with equal schemas share one compiled copy. */
struct shared_schema {
    struct bytes packed; /* MessagePack, without documentation. */
    const struct schema_struct *object, *list;
    uint64_t stamp;
    struct once compiled; /* A struct crd_schema, compiled by the first validation. */

    struct shared_schema *next; /* The CRD's next distinct schema. */
};

struct version {
    struct schema_custom custom; /* Must be first: validate() casts it to the version. */
    struct shared_schema *schema;
};

struct crd {
    struct arena arena;
    struct schema_kind *kinds;
    struct version *versions;
    size_t count; /* Length of `kinds` and `versions`. */
    struct shared_schema *schemas;
};

struct compiler {
    struct crd *crd;
    struct tree tree;    /* Allocates in the CRD's arena. */
    struct tree scratch; /* Allocates in an arena that is freed after compilation. */
    const struct doc *spec;
};

static const char *const verbs[] = {
    "create", "delete", "deletecollection", "get", "list", "patch", "update", "watch", NULL};
static const char *const subresource_verbs[] = {"get", "patch", "update", NULL};
static const char *const no_paths[] = {NULL};

static const struct schema_column name_column = {.name = "Name",
    .type = "string",
    .format = "name",
    .doc = "Name of the object.",
    .path = ".metadata.name"};
static const struct schema_column age_column = {.name = "Age",
    .type = "date",
    .format = "",
    .doc = "Time since the object was created.",
    .path = ".metadata.creationTimestamp"};

static void validate(const struct schema_kind *kind, const struct doc *object,
    const struct doc *old, struct issues *issues)
{
    struct shared_schema *schema = ((const struct version *)kind->custom)->schema;
    struct crd_schema *compiled = once_get(&schema->compiled);

    if (compiled == NULL) {
        enum err err = crd_schema_create(schema->packed, &compiled);

        if (err != ERR_OK) {
            issues->err = err;
            return;
        }
        if (!once_offer(&schema->compiled, compiled)) {
            crd_schema_destroy(&compiled);
            compiled = once_get(&schema->compiled);
        }
    }
    CHECK(compiled != NULL);
    crd_schema_validate(compiled, kind, object, old, issues);
}

/* -- Schemas ----------------------------------------------------------------------------------- */

/* Remove the documentation, which is most of a schema. DOC_DEPTH_MAX bounds the recursion. */
static void strip(struct doc *schema)
{
    static const char *const documentation[] = {"description", "title", "example", "externalDocs"};
    struct doc *properties;

    if (schema == NULL || schema->type != DOC_OBJECT) {
        return;
    }
    for (size_t i = 0; i < sizeof documentation / sizeof documentation[0]; i++) {
        (void)doc_object_remove(schema, bytes_of_string(documentation[i]));
    }
    strip(tree_member(schema, "items"));
    strip(tree_member(schema, "additionalProperties"));
    properties = tree_member(schema, "properties");
    for (uint32_t i = 0;
         properties != NULL && properties->type == DOC_OBJECT && i < properties->count; i++) {
        strip(&properties->members[i].value);
    }
}

static struct shared_schema *compile_schema(struct compiler *compiler, const struct doc *version)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = CRD_SIZE_MAX};
    const struct doc *declared =
        GET(version, CustomResourceDefinitionVersion.schema.openAPIV3Schema);
    struct doc root = declared != NULL ? *declared : doc_object();
    struct tree *tree = &compiler->tree;
    struct shared_schema *schema;
    uint8_t hash[SHA256_SIZE];

    if (declared == NULL) {
        tree_set(&compiler->scratch, &root, "x-kubernetes-preserve-unknown-fields", doc_bool(true));
    }
    strip(&root);
    if (tree->err == ERR_OK) {
        tree->err = doc_msgpack_encode(&root, DOC_WALK_CANONICAL, &packed);
    }
    for (schema = compiler->crd->schemas; tree->err == ERR_OK && schema != NULL;
         schema = schema->next) {
        if (bytes_are_equal(schema->packed, buffer_bytes(&packed))) {
            return schema;
        }
    }
    schema = crd_fields_allocate(tree, 1, sizeof *schema);
    if (schema == NULL) {
        return NULL;
    }
    schema->next = compiler->crd->schemas;
    compiler->crd->schemas = schema;
    sha256_of(buffer_bytes(&packed), hash);
    schema->stamp = bytes_get_u64(hash) | 1;
    schema->packed = bytes_of(crd_fields_string(tree, buffer_bytes(&packed)), packed.size);
    schema->object = crd_fields_compile(tree, &root, true).object;
    schema->list = crd_fields_list(tree, schema->object);
    return schema;
}

/* -- Versions ---------------------------------------------------------------------------------- */

static const char *string_of(struct compiler *compiler, const struct doc *object, field_id field)
{
    return crd_fields_string(&compiler->tree, field_get_text(object, field));
}

/* Read a path such as ".spec.replicas" without its leading dot; NULL if it has none. */
static const char *path_of(struct compiler *compiler, const struct doc *object, field_id field)
{
    const char *path = string_of(compiler, object, field);

    return path[0] == '.' ? path + 1 : NULL;
}

/* The length of `array`. More than `count_max` elements fail the compilation. */
static uint32_t count_of(struct compiler *compiler, const struct doc *array, uint32_t count_max)
{
    uint32_t count = array != NULL && array->type == DOC_ARRAY ? array->count : 0;

    if (count > count_max && compiler->tree.err == ERR_OK) {
        compiler->tree.err = ERR_TOO_BIG;
    }
    return count > count_max ? 0 : count;
}

static const char *column_doc(struct compiler *compiler, const struct doc *column)
{
    struct bytes text = GET_TEXT(column, CustomResourceColumnDefinition.description);

    if (text.size == 0) {
        text = text_format(compiler->scratch.arena,
            "Custom resource definition column (in JSONPath format): %.*s",
            TEXT_OF(GET_TEXT(column, CustomResourceColumnDefinition.jsonPath)));
    }
    return crd_fields_string(&compiler->tree, text);
}

static void compile_columns(
    struct compiler *compiler, const struct doc *version, struct schema_kind *kind)
{
    const struct doc *list = GET(version, CustomResourceDefinitionVersion.additionalPrinterColumns);
    uint32_t count = count_of(compiler, list, CRD_COLUMNS_MAX);
    uint8_t total = (uint8_t)(count == 0 ? 2 : count + 1);
    struct schema_column *columns = crd_fields_allocate(&compiler->tree, total, sizeof *columns);

    if (columns == NULL) {
        return;
    }
    columns[0] = name_column;
    columns[1] = age_column;
    for (uint32_t i = 0; i < count; i++) {
        const struct doc *column = &list->elements[i];
        int64_t priority = GET_INT(column, CustomResourceColumnDefinition.priority);

        columns[i + 1] = (struct schema_column){
            .name = string_of(compiler, column, FIELD(CustomResourceColumnDefinition.name)),
            .type = string_of(compiler, column, FIELD(CustomResourceColumnDefinition.type)),
            .format = string_of(compiler, column, FIELD(CustomResourceColumnDefinition.format)),
            .doc = column_doc(compiler, column),
            .path = string_of(compiler, column, FIELD(CustomResourceColumnDefinition.jsonPath)),
            .priority = priority < 0 || priority > UINT8_MAX ? UINT8_MAX : (uint8_t)priority};
    }
    kind->columns = columns;
    kind->column_count = total;
}

static void compile_selectables(
    struct compiler *compiler, const struct doc *version, struct schema_kind *kind)
{
    const struct doc *list = GET(version, CustomResourceDefinitionVersion.selectableFields);
    uint32_t count = count_of(compiler, list, CRD_SELECTABLE_FIELDS_MAX);
    struct schema_selectable *selectables =
        crd_fields_allocate(&compiler->tree, count, sizeof *selectables);

    for (uint32_t i = 0; selectables != NULL && i < count; i++) {
        const char *path = path_of(compiler, &list->elements[i], FIELD(SelectableField.jsonPath));

        if (path != NULL) {
            selectables[kind->selectable_count++] = (struct schema_selectable){path, path};
        }
    }
    kind->selectables = selectables;
}

static void compile_subresources(struct compiler *compiler, const struct doc *version,
    struct schema_kind *kind, struct schema_custom *custom)
{
    const struct doc *scale = GET(version, CustomResourceDefinitionVersion.subresources.scale);
    struct schema_subresource *items = crd_fields_allocate(&compiler->tree, 2, sizeof *items);

    if (items == NULL) {
        return;
    }
    custom->spec_replicas_path =
        path_of(compiler, scale, FIELD(CustomResourceSubresourceScale.specReplicasPath));
    custom->status_replicas_path =
        path_of(compiler, scale, FIELD(CustomResourceSubresourceScale.statusReplicasPath));
    custom->label_selector_path =
        path_of(compiler, scale, FIELD(CustomResourceSubresourceScale.labelSelectorPath));
    if (custom->spec_replicas_path != NULL && custom->status_replicas_path != NULL) {
        items[kind->subresource_count++] =
            (struct schema_subresource){"scale", "autoscaling", "v1", "Scale", subresource_verbs};
    }
    if (HAS(version, CustomResourceDefinitionVersion.subresources.status)) {
        items[kind->subresource_count++] =
            (struct schema_subresource){"status", "", "", kind->kind, subresource_verbs};
    }
    kind->subresources = items;
}

/* The default warning recommends the most preferred version that is served and not deprecated. */
static const char *deprecation_warning(
    struct compiler *compiler, const struct doc *version, const struct schema_kind *kind)
{
    const struct doc *versions = GET(compiler->spec, CustomResourceDefinitionSpec.versions);
    struct bytes best = GET_TEXT(version, CustomResourceDefinitionVersion.name), text;

    if (!GET_BOOL(version, CustomResourceDefinitionVersion.deprecated)) {
        return NULL;
    }
    if (HAS(version, CustomResourceDefinitionVersion.deprecationWarning)) {
        return string_of(
            compiler, version, FIELD(CustomResourceDefinitionVersion.deprecationWarning));
    }
    for (uint32_t i = 0; i < versions->count; i++) {
        const struct doc *other = &versions->elements[i];

        if (GET_BOOL(other, CustomResourceDefinitionVersion.served) &&
            !GET_BOOL(other, CustomResourceDefinitionVersion.deprecated) &&
            version_order_compare(GET_TEXT(other, CustomResourceDefinitionVersion.name), best) <
                0) {
            best = GET_TEXT(other, CustomResourceDefinitionVersion.name);
        }
    }
    text = text_format(
        compiler->scratch.arena, "%s/%s %s is deprecated", kind->group, kind->version, kind->kind);
    if (!text_is(best, kind->version)) {
        text = text_format(compiler->scratch.arena, "%.*s; use %s/%.*s %s", TEXT_OF(text),
            kind->group, TEXT_OF(best), kind->kind);
    }
    return crd_fields_string(&compiler->tree, text);
}

/* Add a version. `common` and `custom` hold what all versions have in common. */
static void compile_version(struct compiler *compiler, const struct doc *source,
    const struct schema_kind *common, const struct schema_custom *custom)
{
    struct crd *crd = compiler->crd;
    struct schema_kind *kind = &crd->kinds[crd->count];
    struct version *version = &crd->versions[crd->count];

    CHECK(crd->count < custom->version_count);
    *version = (struct version){.custom = *custom, .schema = compile_schema(compiler, source)};
    if (version->schema == NULL) {
        return;
    }
    *kind = *common;
    kind->version = string_of(compiler, source, FIELD(CustomResourceDefinitionVersion.name));
    kind->object = version->schema->object;
    kind->list = version->schema->list;
    kind->custom = &version->custom;
    compile_columns(compiler, source, kind);
    compile_selectables(compiler, source, kind);
    compile_subresources(compiler, source, kind, &version->custom);
    version->custom.stamp = version->schema->stamp;
    version->custom.is_served = GET_BOOL(source, CustomResourceDefinitionVersion.served);
    version->custom.deprecation_warning = deprecation_warning(compiler, source, kind);
    crd->count++;
}

/* -- Definitions ------------------------------------------------------------------------------- */

/* Return the name `key` from status.acceptedNames, or from spec.names if it is not accepted yet. */
static const char *name_of(struct compiler *compiler, const struct doc *definition, field_id key)
{
    const struct doc *accepted = GET(definition, CustomResourceDefinition.status.acceptedNames);

    return string_of(compiler,
        field_get_text(accepted, key).size > 0
            ? accepted
            : GET(compiler->spec, CustomResourceDefinitionSpec.names),
        key);
}

static struct schema_kind common_kind(struct compiler *compiler, const struct doc *definition)
{
    const struct doc *names = GET(definition, CustomResourceDefinition.status.acceptedNames);
    const char *group =
        string_of(compiler, compiler->spec, FIELD(CustomResourceDefinitionSpec.group));

    if (GET_TEXT(names, CustomResourceDefinitionNames.kind).size == 0 &&
        GET_TEXT(names, CustomResourceDefinitionNames.plural).size == 0) {
        names = GET(compiler->spec, CustomResourceDefinitionSpec.names);
    }
    return (struct schema_kind){.group = group,
        .stored_group = group,
        .kind = name_of(compiler, definition, FIELD(CustomResourceDefinitionNames.kind)),
        .plural = name_of(compiler, definition, FIELD(CustomResourceDefinitionNames.plural)),
        .singular = name_of(compiler, definition, FIELD(CustomResourceDefinitionNames.singular)),
        .short_names = crd_fields_strings(
            &compiler->tree, GET(names, CustomResourceDefinitionNames.shortNames)),
        .categories = crd_fields_strings(
            &compiler->tree, GET(names, CustomResourceDefinitionNames.categories)),
        .verbs = verbs,
        .counted = no_paths,
        .level = builtin_kind(KIND_CUSTOM_RESOURCE_DEFINITION)->level,
        .name_format = SCHEMA_FORMAT_dns_subdomain,
        .builtin = KIND_NONE,
        .is_namespaced =
            text_is(GET_TEXT(compiler->spec, CustomResourceDefinitionSpec.scope), "Namespaced")};
}

static enum err compile_definition(struct compiler *compiler, const struct doc *definition)
{
    struct crd *crd = compiler->crd;
    const struct doc *versions = GET(compiler->spec, CustomResourceDefinitionSpec.versions);
    uint32_t count = count_of(compiler, versions, CRD_VERSIONS_MAX);
    struct schema_kind common = common_kind(compiler, definition);
    struct schema_custom custom = {.validate = validate,
        .list_kind = name_of(compiler, definition, FIELD(CustomResourceDefinitionNames.listKind)),
        .version_count = count,
        .has_conversion_webhook = text_is(
            GET_TEXT(compiler->spec, CustomResourceDefinitionSpec.conversion.strategy), "Webhook")};

    custom.versions = crd->kinds = crd_fields_allocate(&compiler->tree, count, sizeof *crd->kinds);
    crd->versions = crd_fields_allocate(&compiler->tree, count, sizeof *crd->versions);
    TRY(compiler->tree.err);
    for (uint32_t i = 0; i < count; i++) {
        if (GET_BOOL(&versions->elements[i], CustomResourceDefinitionVersion.storage)) {
            custom.storage = &crd->kinds[i];
        }
    }
    if (custom.storage == NULL || common.kind[0] == '\0' || common.plural[0] == '\0') {
        return ERR_INVALID;
    }
    for (uint32_t i = 0; compiler->tree.err == ERR_OK && i < count; i++) {
        compile_version(compiler, &versions->elements[i], &common, &custom);
    }
    TRY(compiler->tree.err);
    return compiler->scratch.err;
}

enum err crd_compile(struct bytes definition, struct crd **out_crd, struct error *error)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = MEMORY_MAX};
    struct compiler compiler = {0};
    struct doc doc;
    enum err err;

    TRY(doc_msgpack_decode(definition, &scratch, &doc, error));
    compiler.spec = GET(&doc, CustomResourceDefinition.spec);
    compiler.crd = calloc(1, sizeof *compiler.crd);
    CHECK(compiler.crd != NULL);
    arena_init(&compiler.crd->arena, MEMORY_MAX);
    tree_init(&compiler.tree, &compiler.crd->arena);
    tree_init(&compiler.scratch, &scratch);
    err = compile_definition(&compiler, &doc);
    if (err != ERR_OK) {
        crd_destroy(&compiler.crd);
        return error_set(error, err, "cannot compile the CustomResourceDefinition: %s",
            err == ERR_INVALID ? "it lacks a kind, a plural or a storage version" : err_text(err));
    }
    CHECK(compiler.crd->count > 0);
    CHECK(compiler.crd->count == compiler.crd->versions[0].custom.version_count);
    *out_crd = compiler.crd;
    return ERR_OK;
}

void crd_destroy(struct crd **crd)
{
    if (*crd == NULL) {
        return;
    }
    for (struct shared_schema *schema = (*crd)->schemas; schema != NULL; schema = schema->next) {
        struct crd_schema *compiled = once_get(&schema->compiled);

        crd_schema_destroy(&compiled);
    }
    arena_deinit(&(*crd)->arena);
    free(*crd);
    *crd = NULL;
}

const struct schema_kind *crd_kind(const struct crd *crd, struct bytes version)
{
    for (size_t i = 0; i < crd->count; i++) {
        if (text_is(version, crd->kinds[i].version)) {
            return &crd->kinds[i];
        }
    }
    return NULL;
}

const struct schema_kind *crd_storage_kind(const struct crd *crd)
{
    return crd->versions[0].custom.storage;
}
