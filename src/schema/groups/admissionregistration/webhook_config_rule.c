/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "schema/validation/validate.h"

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
    FOR_EACH_AT (item, element, list, at) {
        if (!schema_list_has(operations, doc_bytes(item))) {
            issues_unsupported(issues, &element, doc_bytes(item), operations);
        }
    }
}

static void check_versions(struct issues *issues, const struct doc *list, const struct location *at)
{
    check_list(issues, list, at, "if '*' is present, must not specify other API versions");
    FOR_EACH_AT (item, element, list, at) {
        if (item->count == 0) {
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
    /* Kubernetes checks only the last resource that has no subresource. */
    bool is_last_plain_named = false;
    struct places all = places_of_strings(&validation->tree, list);

    validate_has_items(validation, list, at, "");
    FOR_EACH_AT (item, element, list, at) {
        struct bytes text = doc_bytes(item), subresource = text, resource;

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

    check_operations(validation->issues, GET(value, RuleWithOperations.operations),
        PATH_TO(at, RuleWithOperations.operations));
    check_list(validation->issues, GET(value, RuleWithOperations.apiGroups),
        PATH_TO(at, RuleWithOperations.apiGroups),
        "if '*' is present, must not specify other API groups");
    check_versions(validation->issues, GET(value, RuleWithOperations.apiVersions),
        PATH_TO(at, RuleWithOperations.apiVersions));
    check_resources(validation, GET(value, RuleWithOperations.resources),
        PATH_TO(at, RuleWithOperations.resources));
    validate_enum_if_set(validation, value, at, FIELD(RuleWithOperations.scope), scopes);
}
