/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the documents that an Application's AppProject does not permit. They make the verdict
 * uncertain and are not refused, because a global project can add permissions (argo-cd,
 * docs/user-guide/projects.md, "Configuring Global Projects").
 */
#include "api/apply/exchange_batch_impl.h"

#include "api/encryption/exchange_secret.h"
#include "base/text.h"
#include "base/text_match.h"
#include "schema/field/field.h"
#include "state/registry/type_registry.h"

bool exchange_batch_read_project(struct exchange *exchange, const struct doc *application)
{
    const struct bytes name = tree_text(tree_at(application, "spec"), "project");
    const struct bytes home = tree_text(tree_at(application, "status"), "controllerNamespace");
    struct object_key key = object_key_of("argoproj.io", "appprojects", "", "default");
    const struct schema_kind *kind;
    const struct object *object;
    struct doc project;

    key.name = name.size > 0 ? name : key.name;
    key.namespace = home.size > 0 ? home : GET_TEXT(application, Object.metadata.namespace);
    kind = registry_kind_of(exchange->view, &key);
    object = kind != NULL ? view_get(exchange->view, &key) : NULL;
    if (kind == NULL || !exchange_rollback_may_get(exchange, kind, &key)) {
        return true;
    }
    if (object != NULL && exchange_open_object(exchange, kind, object, &project) == ERR_OK) {
        exchange_batch_of(exchange)->project = tree_at(&project, "spec");
    }
    return object != NULL;
}

/* A pattern with one "*" is evaluated. For any other wildcard, the result is `otherwise`. */
static bool matches(struct bytes pattern, struct bytes text, bool otherwise)
{
    struct bytes suffix = pattern, prefix;

    if (text_contains(pattern, "?") || text_contains(pattern, "[") || text_contains(pattern, "{")) {
        return otherwise;
    }
    if (!text_contains(pattern, "*") || !text_next(&suffix, '*', &prefix)) {
        return bytes_are_equal(pattern, text);
    }
    if (text_contains(suffix, "*")) {
        return otherwise;
    }
    return text.size >= prefix.size + suffix.size &&
           bytes_are_equal(bytes_of(text.base, prefix.size), prefix) &&
           bytes_are_equal(bytes_of(text.base + text.size - suffix.size, suffix.size), suffix);
}

static bool lists(const struct doc *list, const struct rollback_scope *scope, bool is_blacklist)
{
    FOR_EACH (item, list) {
        const struct bytes name = tree_text(item, "name");

        if (matches(tree_text(item, "group"), bytes_of_string(scope->kind->group), is_blacklist) &&
            matches(tree_text(item, "kind"), bytes_of_string(scope->kind->kind), is_blacklist) &&
            (name.size == 0 || matches(name, scope->name, is_blacklist))) {
            return true;
        }
    }
    return false;
}

/* argo-cd, isDestinationMatched() in pkg/apis/application/v1alpha1/app_project_types.go. Unlike
 * there, the cluster of a destination is not compared. */
static bool permits_namespace(const struct doc *project, struct bytes namespace)
{
    bool is_permitted = false;

    FOR_EACH (destination, tree_at(project, "destinations")) {
        const struct bytes pattern = tree_text(destination, "namespace");

        if (!text_begins(pattern, "!")) {
            is_permitted |= matches(pattern, namespace, false);
        } else if (matches(bytes_of(pattern.base + 1, pattern.size - 1), namespace, true)) {
            return false;
        } else {
            is_permitted = true;
        }
    }
    return is_permitted;
}

/* argo-cd, IsGroupKindNamePermitted() in the same file. */
bool exchange_batch_project_permits(const struct doc *project, const struct rollback_scope *scope)
{
    const struct doc *whitelist = tree_at(project, "namespaceResourceWhitelist");

    if (!scope->kind->is_namespaced) {
        return lists(tree_at(project, "clusterResourceWhitelist"), scope, false) &&
               !lists(tree_at(project, "clusterResourceBlacklist"), scope, true);
    }
    return (whitelist == NULL || lists(whitelist, scope, false)) &&
           !lists(tree_at(project, "namespaceResourceBlacklist"), scope, true) &&
           permits_namespace(project, scope->namespace);
}
