/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/field/field.h"
#include "schema/fill.h"

static struct doc lower_case(struct tree *tree, struct bytes text)
{
    uint8_t *copy = arena_copy(tree->arena, text);

    if (copy == NULL) {
        if (tree->err == ERR_OK) {
            tree->err = arena_refusal(tree->arena, text.size);
        }
        return doc_null();
    }
    for (size_t i = 0; i < text.size; i++) {
        copy[i] = copy[i] >= 'A' && copy[i] <= 'Z' ? (uint8_t)(copy[i] - 'A' + 'a') : copy[i];
    }
    return doc_string(bytes_of(copy, text.size));
}

static void fill_names(struct tree *tree, struct doc *names)
{
    struct bytes kind = GET_TEXT(names, CustomResourceDefinitionNames.kind);

    if (kind.size > 0 && GET_TEXT(names, CustomResourceDefinitionNames.singular).size == 0) {
        SET_FIELD(tree, names, CustomResourceDefinitionNames.singular, lower_case(tree, kind));
    }
    if (kind.size > 0 && GET_TEXT(names, CustomResourceDefinitionNames.listKind).size == 0) {
        SET_FIELD(tree, names, CustomResourceDefinitionNames.listKind,
            tree_format(tree, "%.*sList", (int)kind.size, kind.base));
    }
}

static void fill_stored_versions(struct tree *tree, struct doc *object)
{
    const struct doc *versions = GET(object, CustomResourceDefinition.spec.versions);
    struct doc *status = tree_member(object, "status");
    struct doc stored = doc_array();

    if (status == NULL || GET_COUNT(status, CustomResourceDefinitionStatus.storedVersions) > 0) {
        return;
    }
    FOR_EACH (version, versions) {
        if (GET_BOOL(version, CustomResourceDefinitionVersion.storage)) {
            tree_append(
                tree, &stored, doc_string(GET_TEXT(version, CustomResourceDefinitionVersion.name)));
            *status = tree_shallow(tree, status); /* The old object may share the status. */
            SET_FIELD(tree, status, CustomResourceDefinitionStatus.storedVersions, stored);
            return;
        }
    }
}

void fill_custom_resource_definition(struct tree *tree, struct doc *object)
{
    struct doc *spec = tree_member(object, "spec");
    struct doc conversion = doc_object();

    if (spec == NULL) {
        return;
    }
    fill_names(tree, tree_member(spec, "names"));
    if (!HAS(spec, CustomResourceDefinitionSpec.conversion)) {
        SET_FIELD(tree, &conversion, CustomResourceConversion.strategy, doc_text("None"));
        SET_FIELD(tree, spec, CustomResourceDefinitionSpec.conversion, conversion);
    }
    fill_stored_versions(tree, object);
}
