/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/cluster/transition.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/checked.h"
#include "schema/index_set.h"

/* -- Nodes ------------------------------------------------------------------------------------- */

static void check_node(struct validation *validation)
{
    struct location networks = location_field(NULL, "spec.podCIDRs");

    if (tree_at(validation->old, "spec.podCIDRs") != NULL &&
        checked_is_changed(validation, "spec.podCIDRs")) {
        issues_forbidden(validation->issues, &networks,
            "node updates may not change podCIDR except from \"\" to valid");
    }
    if (tree_at(validation->old, "spec.providerID") != NULL &&
        checked_is_changed(validation, "spec.providerID")) {
        checked_forbid(validation, NULL, "spec.providerID",
            "node updates may not change providerID except from \"\" to valid");
    }
    if (checked_is_changed(validation, "spec.externalID")) {
        checked_forbid(validation, NULL, "spec.externalID", "may not be updated");
    }
}

static void check_csi_node(struct validation *validation)
{
    const struct doc *drivers = tree_at(validation->object, "spec.drivers"),
                     *before = tree_at(validation->old, "spec.drivers");
    struct places names = places_of_member(&validation->tree, before, "name");
    struct location at = location_field(NULL, "spec.drivers");

    for (uint32_t i = 0; i < tree_count(drivers); i++) {
        const struct doc *driver = &drivers->elements[i];
        uint32_t place = places_first(&names, tree_text(driver, "name"));

        if (place != PLACES_NONE && (!doc_is_equal(tree_at(driver, "nodeID"),
                                         tree_at(&before->elements[place], "nodeID")) ||
                                        !doc_is_equal(tree_at(driver, "topologyKeys"),
                                            tree_at(&before->elements[place], "topologyKeys")))) {
            issues_invalid(validation->issues, &at, driver, "field is immutable");
        }
    }
}

/* -- Jobs -------------------------------------------------------------------------------------- */

static bool has_condition(const struct doc *job, const char *type)
{
    const struct doc *conditions = tree_at(job, "status.conditions");

    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        if (text_is(tree_text(&conditions->elements[i], "type"), type) &&
            text_is(tree_text(&conditions->elements[i], "status"), "True")) {
            return true;
        }
    }
    return false;
}

static void check_job_conditions(struct validation *validation)
{
    static const struct {
        const char *type;
        const char *needed; /* May be NULL. */
        const char *excluded[2];
    } rules[] = {{"Complete", "SuccessCriteriaMet", {"Failed", "FailureTarget"}},
        {"Failed", "FailureTarget", {NULL}}, {"FailureTarget", NULL, {NULL}},
        {"SuccessCriteriaMet", NULL, {"Failed", "FailureTarget"}}};
    struct location at = location_field(NULL, "status.conditions");

    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if (!has_condition(validation->object, rules[i].type)) {
            if (has_condition(validation->old, rules[i].type)) {
                issues_add(validation->issues, ISSUE_INVALID, &at, NULL,
                    "cannot disable the terminal %s=True condition", rules[i].type);
            }
            continue;
        }
        if (rules[i].needed != NULL && !has_condition(validation->object, rules[i].needed)) {
            issues_add(validation->issues, ISSUE_INVALID, &at, NULL,
                "cannot set %s=True condition without the %s=true condition", rules[i].type,
                rules[i].needed);
        }
        for (size_t k = 0; k < 2 && rules[i].excluded[k] != NULL; k++) {
            if (has_condition(validation->object, rules[i].excluded[k])) {
                issues_add(validation->issues, ISSUE_INVALID, &at, NULL,
                    "cannot set %s=True and %s=true conditions", rules[i].type,
                    rules[i].excluded[k]);
            }
        }
    }
}

static void refuse(struct validation *validation, const char *path, const char *detail)
{
    checked_refuse(validation, validation->object, NULL, path, detail);
}

static void check_job_times(struct validation *validation)
{
    const struct doc *spec = tree_at(validation->object, "spec"),
                     *status = tree_at(validation->object, "status");
    struct bytes start = tree_text(status, "startTime"), end = tree_text(status, "completionTime");
    bool is_complete = has_condition(validation->object, "Complete");
    bool is_idle = tree_is_true(spec, "suspend") && tree_at(spec, "completions") != NULL &&
                   tree_int(spec, "completions") == 0;

    if (end.size > 0 && !is_complete) {
        refuse(validation, "status.completionTime",
            "cannot set completionTime when there is no Complete=True condition");
    } else if (end.size == 0 && is_complete) {
        checked_require(validation, NULL, "status.completionTime",
            "completionTime is required for Complete jobs");
    }
    if (end.size > 0 && bytes_compare(end, start) < 0) {
        refuse(validation, "status.completionTime", "must be equal to or after `startTime`");
    }
    if (tree_at(validation->old, "status.completionTime") != NULL) {
        checked_unchanged(validation, "status.completionTime", "field is immutable");
    }
    if (start.size == 0 && !is_idle &&
        (is_complete || has_condition(validation->object, "Failed"))) {
        checked_require(
            validation, NULL, "status.startTime", "startTime is required for finished job");
    }
    if (tree_at(validation->old, "status.startTime") != NULL &&
        checked_is_changed(validation, "status.startTime") && !tree_is_true(spec, "suspend") &&
        !has_condition(validation->old, "Suspended")) {
        checked_require(validation, NULL, "status.startTime",
            "startTime cannot be removed for unsuspended job");
    }
}

/* Empty unless the indexes at `path` are new and well-formed. */
static struct index_set read_indexes(struct validation *validation, const char *path)
{
    const struct doc *text = tree_at(validation->object, path),
                     *completions = tree_at(validation->object, "spec.completions");
    struct index_set set = {0};
    struct error error = {0};
    struct location at = location_field(NULL, path);

    if (text != NULL && completions != NULL &&
        index_set_read(doc_bytes(text), (uint32_t)completions->integer, validation->tree.arena,
            &set, &error) != ERR_OK &&
        checked_is_changed(validation, path)) {
        issues_add(validation->issues, ISSUE_INVALID, &at, text, "error parsing %s: %s",
            path + strlen("status."), error.text);
    }
    return set;
}

static void check_job_indexes(struct validation *validation)
{
    const struct doc *spec = tree_at(validation->object, "spec");
    struct index_set completed = read_indexes(validation, "status.completedIndexes"), failed = {0};

    if (tree_at(validation->object, "status.completedIndexes") != NULL &&
        !text_is(tree_text(spec, "completionMode"), "Indexed")) {
        refuse(validation, "status.completedIndexes",
            "cannot set non-empty completedIndexes when non-indexed completion mode");
    }
    if (tree_at(spec, "backoffLimitPerIndex") != NULL) {
        failed = read_indexes(validation, "status.failedIndexes");
    } else if (tree_at(validation->object, "status.failedIndexes") != NULL) {
        refuse(validation, "status.failedIndexes",
            "cannot set non-null failedIndexes when backoffLimitPerIndex is null");
    }
    for (uint32_t c = 0, f = 0; c < completed.count && f < failed.count;) {
        if (completed.spans[c].last < failed.spans[f].first) {
            c++;
        } else if (failed.spans[f].last < completed.spans[c].first) {
            f++;
        } else {
            refuse(
                validation, "status.failedIndexes", "failedIndexes and completedIndexes overlap");
            return;
        }
    }
}

static void check_uncounted_pods(struct validation *validation, const struct doc *uncounted)
{
    static const char *const names[] = {"succeeded", "failed"};
    struct doc seen = doc_object();
    struct location above = location_field(NULL, "status.uncountedTerminatedPods");

    for (size_t k = 0; k < sizeof names / sizeof names[0]; k++) {
        const struct doc *uids = tree_at(uncounted, names[k]);
        struct location list = location_field(&above, names[k]);

        for (uint32_t i = 0; i < tree_count(uids); i++) {
            const struct doc *uid = &uids->elements[i];
            struct location element = location_index(&list, i);

            if (uid->count == 0) {
                issues_invalid(validation->issues, &element, uid, "must not be empty");
            } else if (doc_get(&seen, doc_bytes(uid)) != NULL) {
                issues_duplicate(validation->issues, &element, uid);
            }
            tree_set_bytes(&validation->tree, &seen, doc_bytes(uid), doc_null());
        }
    }
}

static void check_job_counts(struct validation *validation)
{
    const struct doc *spec = tree_at(validation->object, "spec");
    const struct doc *status = tree_at(validation->object, "status"),
                     *before = tree_at(validation->old, "status");
    const struct doc *uncounted = tree_at(status, "uncountedTerminatedPods");
    bool is_finished = has_condition(validation->object, "Complete") ||
                       has_condition(validation->object, "Failed");
    /* An elastic Job forgets the successes of the indexes that it loses. */
    bool is_elastic = text_is(tree_text(spec, "completionMode"), "Indexed") &&
                      tree_int(spec, "completions") == tree_int(spec, "parallelism");

    if (is_finished && tree_int(status, "active") > 0) {
        refuse(validation, "status.active", "active>0 is invalid for finished job");
    }
    if (is_finished && tree_int(status, "terminating") > 0) {
        refuse(validation, "status.terminating", "terminating>0 is invalid for finished job");
    }
    if (is_finished && tree_count(uncounted) > 0) {
        refuse(validation, "status.uncountedTerminatedPods", "must be empty for finished job");
    }
    if (tree_at(status, "ready") != NULL &&
        tree_int(status, "ready") > tree_int(status, "active")) {
        refuse(validation, "status.ready", "cannot set more ready pods than active");
    }
    if (tree_int(status, "failed") < tree_int(before, "failed")) {
        refuse(validation, "status.failed", "cannot decrease the failed counter");
    }
    if (!is_elastic && tree_int(status, "succeeded") < tree_int(before, "succeeded")) {
        refuse(validation, "status.succeeded", "cannot decrease the succeeded counter");
    }
    check_uncounted_pods(validation, uncounted);
}

/* -- CertificateSigningRequests ---------------------------------------------------------------- */

static void check_signing_status(struct validation *validation)
{
    static const char begin[] = "-----BEGIN CERTIFICATE-----";
    static const char *const decisions[] = {"Approved", "Denied", "Failed", NULL};
    static const char *const statuses[] = {"False", "True", "Unknown", NULL};
    static const char *const only_true[] = {"True", NULL};
    AUTO(buffer_deinit) struct buffer text = {.size_max = DOC_SIZE_MAX};
    const struct doc *conditions = tree_at(validation->object, "status.conditions");
    const struct doc *certificate = tree_at(validation->object, "status.certificate");
    struct location list = location_field(NULL, "status.conditions");
    struct location at = location_field(NULL, "status.certificate");

    checked_unique(validation, conditions, &list, "type", false);
    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        const struct doc *condition = &conditions->elements[i];
        struct location element = location_index(&list, i);
        struct bytes status = tree_text(condition, "status");
        const char *const *allowed =
            schema_list_has(decisions, tree_text(condition, "type")) ? only_true : statuses;
        struct location at_status = location_field(&element, "status");

        if (tree_text(condition, "type").size == 0) {
            checked_require(validation, &element, "type", "");
        }
        if (status.size == 0) {
            issues_required(validation->issues, &at_status, "");
        } else if (!schema_list_has(allowed, status)) {
            issues_unsupported(validation->issues, &at_status, status, allowed);
        }
    }
    if (tree_at(validation->old, "status.certificate") != NULL &&
        checked_is_changed(validation, "status.certificate")) {
        issues_forbidden(
            validation->issues, &at, "updates may not modify existing certificate content");
    } else if (certificate != NULL &&
               (base64_decode(doc_bytes(certificate), &text) != ERR_OK || text.size == 0 ||
                   memmem(text.base, text.size, begin, sizeof begin - 1) == NULL)) {
        issues_invalid_text(validation->issues, &at, bytes_of_string("<certificate data>"),
            "must contain at least one CERTIFICATE PEM block");
    }
}

void transition_check(const struct schema_kind *kind, const struct doc *object,
    const struct doc *old, struct issues *issues)
{
    struct validation validation = {.issues = issues, .kind = kind, .object = object, .old = old};

    tree_init(&validation.tree, issues->arena);
    if (kind->builtin == KIND_NODE) {
        check_node(&validation);
    } else if (kind->builtin == KIND_CSI_NODE) {
        check_csi_node(&validation);
    } else if (kind->builtin == KIND_CERTIFICATE_SIGNING_REQUEST) {
        check_signing_status(&validation);
    } else if (kind->builtin == KIND_JOB && checked_is_changed(&validation, "status")) {
        check_job_conditions(&validation);
        check_job_times(&validation);
        check_job_indexes(&validation);
        check_job_counts(&validation);
    }
    issues->err = issues->err == ERR_OK ? validation.tree.err : issues->err;
}
