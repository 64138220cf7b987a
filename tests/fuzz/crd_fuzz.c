/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A CRD and two of its objects, as the YAML list [spec, old, new]. Any decoded spec can be
 * validated and compiled. A valid one compiles and can be published. Its objects decode to
 * themselves, and can be validated, applied and printed.
 */
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/doc_yaml.h"
#include "crd/crd.h"
#include "crd/crd_openapi.h"
#include "crd/crd_validate.h"
#include "schema/builtin.h"
#include "schema/managed_fields.h"
#include "schema/print_table.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "schema/schema_validate.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static bool decode(const struct schema_kind *kind, const struct doc *raw, struct arena *arena,
    struct doc *out_object)
{
    return schema_decode(kind->object, raw, arena, out_object, NULL, NULL) == ERR_OK &&
           schema_default(kind->object, out_object, arena) == ERR_OK;
}

static void use(const struct schema_kind *kind, const struct doc *input, struct tree *tree)
{
    const struct managed_fields_writer writer = {.manager = bytes_of_string("a")};
    struct managed_fields_apply apply = {0};
    struct doc old, object, pruned, again, row;
    struct issues issues;

    if (!decode(kind, &input->elements[1], tree->arena, &old) ||
        !decode(kind, &input->elements[2], tree->arena, &object)) {
        return;
    }
    if (schema_decode(kind->object, &input->elements[2], tree->arena, &pruned, NULL, NULL) ==
            ERR_OK &&
        schema_decode(kind->object, &pruned, tree->arena, &again, NULL, NULL) == ERR_OK) {
        CHECK(doc_is_equal(&pruned, &again));
    }
    issues_init(&issues, tree->arena);
    schema_validate(kind, &object, NULL, &issues);
    issues_init(&issues, tree->arena);
    schema_validate(kind, &object, &old, &issues);
    (void)managed_fields_update(tree, kind->object, &old, &object, true, &writer);
    (void)!managed_fields_apply(
        tree, kind->object, &old, &input->elements[2], &writer, &apply, NULL);
    (void)!print_table_row(kind, &object, PRINT_TABLE_NONE, 0, tree->arena, &row);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 16 << 20};
    AUTO(buffer_deinit) struct buffer packed = {.size_max = 16 << 20};
    AUTO(crd_destroy) struct crd *crd = NULL;
    struct doc input, duplicates = doc_array(), raw = doc_object(), definition;
    struct tree tree = {.arena = &arena};
    struct issues issues;
    bool is_valid;

    if (doc_yaml_decode_loose(bytes_of(base, size), &arena, &input, &duplicates, NULL) != ERR_OK ||
        input.type != DOC_ARRAY || input.count != 3) {
        return 0;
    }
    tree_set(&tree, &raw, "spec", input.elements[0]);
    if (!decode(builtin_kind(KIND_CUSTOM_RESOURCE_DEFINITION), &raw, &arena, &definition) ||
        doc_msgpack_encode(&definition, DOC_WALK_AS_IS, &packed) != ERR_OK) {
        return 0;
    }
    issues_init(&issues, &arena);
    crd_validate(&definition, NULL, &issues);
    is_valid = issues.err == ERR_OK && issues.count == 0;
    if (crd_compile(buffer_bytes(&packed), &crd, NULL) != ERR_OK) {
        CHECK(!is_valid);
        return 0;
    }
    (void)crd_openapi_definitions(
        &tree, crd_storage_kind(crd), tree_at(&definition, "spec.versions.0"), size % 2 == 0);
    use(crd_storage_kind(crd), &input, &tree);
    return 0;
}
