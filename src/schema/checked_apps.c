/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "schema/builtin.h"
#include "schema/checked.h"
#include "schema/label_selector.h"
#include "schema/tree.h"

#define PERCENT_RULE                                                                               \
    "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or "   \
    "'93%', regex used for validation is '[0-9]+%')"

/* -- Pods of a template ------------------------------------------------------------------------ */

static bool is_valid_selector(const struct validation *validation, const struct doc *selector)
{
    struct issues issues;
    struct validation alone = {.issues = &issues, .tree = validation->tree};
    struct location at = location_field(NULL, "selector");

    if (validation->kind == NULL || validation->kind->builtin == KIND_REPLICATION_CONTROLLER) {
        return true;
    }
    issues_init(&issues, validation->issues->arena);
    checked_label_selector(&alone, selector, &at);
    return issues.count == 0;
}

void checked_selector_matches(struct validation *validation, const struct doc *selector_doc)
{
    const struct doc *labels = tree_at(validation->object, "spec.template.metadata.labels");
    struct location shown = location_field(NULL, "spec.template.metadata.labels");
    struct label_selector selector;
    enum err err = label_selector_read(selector_doc, validation->issues->arena, &selector);

    if (err != ERR_OK && err != ERR_INVALID) {
        validation->issues->err = err;
    } else if (selector_doc != NULL && !is_valid_selector(validation, selector_doc)) {
        struct location at = location_field(NULL, "spec.selector");

        if (validation->kind->builtin != KIND_DAEMON_SET && validation->kind->builtin != KIND_JOB) {
            issues_invalid(validation->issues, &at, selector_doc, "invalid label selector");
        }
    } else if (err == ERR_OK && !label_selector_matches(&selector, labels)) {
        issues_invalid(
            validation->issues, &shown, labels, "`selector` does not match template `labels`");
    }
}

void checked_selector_of(struct validation *validation, const struct doc *selector,
    const struct location *at, const char *kind)
{
    char detail[64];

    if (selector == NULL || selector->count > 0) {
        checked_selector_matches(validation, selector);
        return;
    }
    (void)snprintf(detail, sizeof detail, "empty selector is invalid for %s", kind);
    issues_invalid(validation->issues, at, selector, detail);
}

void checked_selector_of_pods(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    checked_selector_of(validation, value, at, "deployment");
}

/* Pods that are kept running start their containers again. */
void checked_template(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const policies[] = {"Always", NULL};
    const struct doc *policy = tree_at(value, "spec.restartPolicy");
    struct location spec = location_field(at, "spec");
    struct location below = location_field(&spec, "restartPolicy");

    if (policy != NULL && !tree_is_word(doc_bytes(policy), "Always")) {
        issues_unsupported(validation->issues, &below, doc_bytes(policy), policies);
    }
    if (tree_at(value, "spec.activeDeadlineSeconds") != NULL) {
        struct location deadline = location_field(&spec, "activeDeadlineSeconds");

        issues_forbidden(
            validation->issues, &deadline, "activeDeadlineSeconds in ReplicaSet is not Supported");
    }
}

/* -- Strategy ---------------------------------------------------------------------------------- */

/* A number, or a percentage; what is neither counts as above zero. */
static bool read_share(const struct doc *value, int64_t *out_share, bool *out_is_percent)
{
    *out_is_percent = false;
    *out_share = 0;
    if (value == NULL) {
        return true;
    }
    if (value->type == DOC_INT) {
        *out_share = value->integer;
        return true;
    }
    if (value->count < 2 || value->count > 8 || value->text[value->count - 1] != '%') {
        return false;
    }
    *out_is_percent = true;
    for (uint32_t i = 0; i + 1 < value->count; i++) {
        if (value->text[i] < '0' || value->text[i] > '9') {
            return false;
        }
        *out_share = *out_share * 10 + (value->text[i] - '0');
    }
    return true;
}

bool checked_share(struct validation *validation, const struct doc *value,
    const struct location *at, int64_t *out_share, bool *out_is_percent)
{
    if (!read_share(value, out_share, out_is_percent)) {
        issues_invalid(validation->issues, at, value, PERCENT_RULE);
        return false;
    }
    if (*out_share < 0) {
        issues_invalid(validation->issues, at, value, "must be greater than or equal to 0");
        return false;
    }
    return true;
}

static void check_rolling_update(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *unavailable = tree_at(value, "maxUnavailable");
    const struct doc *surge = tree_at(value, "maxSurge");
    struct location at_unavailable = location_field(at, "maxUnavailable");
    struct location at_surge = location_field(at, "maxSurge");
    int64_t missing, more;
    bool is_percent, is_percent_of_more;
    bool is_right = checked_share(validation, unavailable, &at_unavailable, &missing, &is_percent);

    is_right = checked_share(validation, surge, &at_surge, &more, &is_percent_of_more) && is_right;
    if (is_right && missing == 0 && more == 0) {
        issues_invalid(
            validation->issues, &at_unavailable, unavailable, "may not be 0 when `maxSurge` is 0");
    }
    if (is_right && is_percent && missing > 100) {
        issues_invalid(
            validation->issues, &at_unavailable, unavailable, "must not be greater than 100%");
    }
}

void checked_strategy(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *rolling = tree_at(value, "rollingUpdate");
    struct bytes type = tree_text(value, "type");
    struct location below = location_field(at, "rollingUpdate");

    if (tree_is_word(type, "Recreate") && rolling != NULL) {
        issues_forbidden(
            validation->issues, &below, "may not be specified when strategy `type` is 'Recreate'");
    } else if (tree_is_word(type, "RollingUpdate")) {
        if (rolling == NULL) {
            issues_required(
                validation->issues, &below, "this should be defaulted and never be nil");
        } else {
            check_rolling_update(validation, rolling, &below);
        }
    }
}

void checked_progress_deadline(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (value == NULL) {
        return;
    }
    if (value->integer < 0) {
        issues_invalid(validation->issues, at, value, "must be greater than or equal to 0");
    }
    if (value->integer <= tree_int(tree_at(validation->object, "spec"), "minReadySeconds")) {
        issues_invalid(validation->issues, at, value, "must be greater than minReadySeconds");
    }
}

void checked_deployment(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    (void)value;
    (void)at;
    checked_unchanged(validation, "spec.selector", "field is immutable");
}

void checked_replica_set(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    (void)value;
    (void)at;
    checked_unchanged(validation, "spec.selector", "field is immutable");
}

/* -- Rights ------------------------------------------------------------------------------------ */

void checked_policy_rule(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *paths = tree_at(value, "nonResourceURLs");
    struct location at_paths = location_field(at, "nonResourceURLs");
    struct location groups = location_field(at, "apiGroups");
    struct location resources = location_field(at, "resources");
    bool has_resources = tree_at(value, "apiGroups") != NULL ||
                         tree_at(value, "resources") != NULL ||
                         tree_at(value, "resourceNames") != NULL;

    if (tree_count(paths) > 0) {
        if (validation->kind != NULL && validation->kind->is_namespaced) {
            issues_invalid(validation->issues, &at_paths, paths,
                "namespaced rules cannot apply to non-resource URLs");
        }
        if (has_resources) {
            issues_invalid(validation->issues, &at_paths, paths,
                "rules cannot apply to both regular resources and non-resource URLs");
        }
        return;
    }
    if (tree_count(tree_at(value, "apiGroups")) == 0) {
        issues_required(
            validation->issues, &groups, "resource rules must supply at least one api group");
    }
    if (tree_count(tree_at(value, "resources")) == 0) {
        issues_required(
            validation->issues, &resources, "resource rules must supply at least one resource");
    }
}

void checked_role_kind(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const both[] = {"Role", "ClusterRole", NULL};
    static const char *const one[] = {"ClusterRole", NULL};
    const char *const *kinds =
        validation->kind != NULL && validation->kind->is_namespaced ? both : one;
    struct bytes kind = value == NULL ? bytes_of_string("") : doc_bytes(value);

    if (!schema_list_has(kinds, kind)) {
        issues_unsupported(validation->issues, at, kind, kinds);
    }
}

/* An account's group is that of the core; users and groups are only names, of this API's. */
void checked_subject(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const core[] = {"", NULL};
    static const char *const own[] = {"rbac.authorization.k8s.io", NULL};
    struct bytes kind = tree_text(value, "kind"), group = tree_text(value, "apiGroup");
    struct bytes name = tree_text(value, "name");
    struct location at_group = location_field(at, "apiGroup"), at_name = location_field(at, "name");
    struct location at_namespace = location_field(at, "namespace");
    bool is_account = tree_is_word(kind, "ServiceAccount");
    const char *const *groups = is_account ? core : own;

    if (!is_account && !tree_is_word(kind, "User") && !tree_is_word(kind, "Group")) {
        return;
    }
    if (is_account && name.size > 0) {
        checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, name, &at_name);
    }
    if (!schema_list_has(groups, group)) {
        issues_unsupported(validation->issues, &at_group, group, groups);
    }
    if (is_account && tree_text(value, "namespace").size == 0 && validation->kind != NULL &&
        !validation->kind->is_namespaced) {
        issues_required(validation->issues, &at_namespace, "");
    }
}

void checked_binding(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *role = tree_at(value, "roleRef");
    const struct doc *before = tree_at(validation->old, "roleRef");
    struct location below = location_field(at, "roleRef");
    struct doc shown = doc_object();
    struct tree tree;

    if (validation->old == NULL || role == NULL || before == NULL || doc_is_equal(role, before)) {
        return;
    }
    tree_init(&tree, validation->issues->arena);
    tree_set(&tree, &shown, "APIGroup", doc_string(tree_text(role, "apiGroup")));
    tree_set(&tree, &shown, "Kind", doc_string(tree_text(role, "kind")));
    tree_set(&tree, &shown, "Name", doc_string(tree_text(role, "name")));
    issues_invalid(validation->issues, &below, &shown, "cannot change roleRef");
}

void checked_aggregation_rule(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *selectors = tree_at(value, "clusterRoleSelectors");
    struct location list = location_field(at, "clusterRoleSelectors");

    if (selectors == NULL) {
        issues_required(validation->issues, &list,
            "at least one clusterRoleSelector required if aggregationRule is non-nil");
    }
    for (uint32_t i = 0; i < tree_count(selectors); i++) {
        const struct doc *selector = &selectors->elements[i];
        struct location element = location_index(&list, i);

        if (!is_valid_selector(validation, selector)) {
            issues_invalid(validation->issues, &element, selector, "invalid label selector");
        }
    }
}
