/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "schema/checked.h"

static bool has_word(const struct doc *list, const char *word)
{
    struct doc element = doc_text(word);

    return tree_has(list, &element);
}

/* The list must not be empty, and a wildcard must be its only element. */
static void check_list(
    struct issues *issues, const struct doc *list, const struct location *at, const char *detail)
{
    if (tree_count(list) == 0) {
        issues_required(issues, at, "");
    } else if (tree_count(list) > 1 && has_word(list, "*")) {
        issues_invalid(issues, at, list, detail);
    }
}

static void check_operations(
    struct issues *issues, const struct doc *list, const struct location *at)
{
    static const char *const operations[] = {"*", "CONNECT", "CREATE", "DELETE", "UPDATE", NULL};

    check_list(issues, list, at, "if '*' is present, must not specify other operations");
    for (uint32_t i = 0; i < tree_count(list); i++) {
        struct location element = location_index(at, i);

        if (!schema_list_has(operations, doc_bytes(&list->elements[i]))) {
            issues_unsupported(issues, &element, doc_bytes(&list->elements[i]), operations);
        }
    }
}

static void check_versions(struct issues *issues, const struct doc *list, const struct location *at)
{
    check_list(issues, list, at, "if '*' is present, must not specify other API versions");
    for (uint32_t i = 0; i < tree_count(list); i++) {
        struct location element = location_index(at, i);

        if (list->elements[i].count == 0) {
            issues_required(issues, &element, "");
        }
    }
}

/* Report a subresource that an earlier element covers with the wildcard `pattern`. */
static void check_not_covered(struct issues *issues, struct places *all, struct bytes pattern,
    struct bytes text, const struct location *at)
{
    struct bytes detail;

    if (places_first(all, pattern) < at->index) {
        detail = text_format(issues->arena, "if '%.*s' is present, must not specify %.*s",
            TEXT_OF(pattern), TEXT_OF(text));
        issues_invalid_text(issues, at, text, detail.base == NULL ? "" : (const char *)detail.base);
    }
}

static void check_resources(
    struct validation *validation, const struct doc *list, const struct location *at)
{
    struct issues *issues = validation->issues;
    bool is_last_plain_named = false; /* Kubernetes looks only at the last plain resource. */
    struct places all = places_make(&validation->tree, tree_count(list));

    if (tree_count(list) == 0) {
        issues_required(issues, at, "");
    }
    for (uint32_t i = 0; i < tree_count(list); i++) {
        places_add(&all, doc_bytes(&list->elements[i]), i);
    }
    for (uint32_t i = 0; i < tree_count(list); i++) {
        struct bytes text = doc_bytes(&list->elements[i]), subresource = text, resource;
        struct location element = location_index(at, i);

        if (!text_next(&subresource, '/', &resource)) {
            issues_required(issues, &element, "");
        } else if (resource.size == text.size) {
            is_last_plain_named = !text_is(text, "*");
        } else {
            check_not_covered(issues, &all, text_format(issues->arena, "%.*s/*", TEXT_OF(resource)),
                text, &element);
            check_not_covered(issues, &all,
                text_format(issues->arena, "*/%.*s", TEXT_OF(subresource)), text, &element);
        }
    }
    if (tree_count(list) > 1 && has_word(list, "*/*")) {
        issues_invalid(issues, at, list, "if '*/*' is present, must not specify other resources");
    }
    if (is_last_plain_named && has_word(list, "*")) {
        issues_invalid(issues, at, list,
            "if '*' is present, must not specify other resources without subresources");
    }
}

void checked_admission_rule(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const scopes[] = {"*", "Cluster", "Namespaced", NULL};
    struct location operations = location_field(at, "operations");
    struct location groups = location_field(at, "apiGroups");
    struct location versions = location_field(at, "apiVersions");
    struct location resources = location_field(at, "resources");
    struct location at_scope = location_field(at, "scope");
    const struct doc *scope = tree_at(value, "scope");

    check_operations(validation->issues, tree_at(value, "operations"), &operations);
    check_list(validation->issues, tree_at(value, "apiGroups"), &groups,
        "if '*' is present, must not specify other API groups");
    check_versions(validation->issues, tree_at(value, "apiVersions"), &versions);
    check_resources(validation, tree_at(value, "resources"), &resources);
    if (scope != NULL && !schema_list_has(scopes, doc_bytes(scope))) {
        issues_unsupported(validation->issues, &at_scope, doc_bytes(scope), scopes);
    }
}
