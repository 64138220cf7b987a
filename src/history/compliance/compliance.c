/* SPDX-License-Identifier: Apache-2.0 */
#include "history/compliance/compliance_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/history/history_field.h"
#include "state/mirror.h"

static enum err on_changed(void *data, const struct past_change *change)
{
    (void)data, (void)change;
    return ERR_EXISTS;
}

/* A misspelled name gives an error, not an empty report. Users who may not read the object during
 * the whole period are not told. */
static enum err check_name(const struct compliance *compliance, const char *type,
    struct object_key key, struct error *error)
{
    AUTO(partial_view_deinit) struct partial_view view = {0};
    struct object_key_bytes encoded;
    struct past_scope scope = {0};
    enum err err = object_key_encode(&key, &encoded);

    if (key.name.size == 0 || err != ERR_OK) {
        return key.name.size == 0 ? ERR_OK : err;
    }
    scope.key = object_key_bytes_of(&encoded);
    if (!query_is_visible(compliance->query,
            &(struct past_change){.key = scope.key,
                .revision = key.namespace.size > 0 ? compliance->from.revision : INT64_MAX})) {
        return ERR_OK;
    }
    TRY(past_state(compliance->query->log, &compliance->to, &scope, &view));
    if (view_get(view.known, &key) != NULL) {
        return ERR_OK;
    }
    err = compliance_walk(compliance, &scope, NULL, on_changed, NULL);
    if (err == ERR_OK) {
        return coverage_fail_absent(compliance->query->coverage,
            text_format(compliance->tree.arena, "the log has no %s \"%.*s\"%s%.*s in that period",
                type, TEXT_OF(key.name), key.namespace.size > 0 ? " in the namespace " : "",
                TEXT_OF(key.namespace)),
            error);
    }
    return err == ERR_EXISTS ? ERR_OK : err;
}

static enum err check_names(const struct compliance *compliance, struct error *error)
{
    const struct query_subject *subject = compliance->subject;
    const struct object_key namespace = {
        .resource = bytes_of_string("namespaces"), .name = subject->namespace};
    const bool is_account = subject->kind == builtin_kind(KIND_SERVICE_ACCOUNT);
    const struct object_key object = {
        .resource = bytes_of_string(is_account ? "serviceaccounts" : "secrets"),
        .namespace = subject->namespace,
        .name = subject->name};

    TRY(check_name(compliance, "namespace", namespace, error));
    return compliance->question->verb == QUERY_READS
               ? check_name(compliance, is_account ? "serviceaccount" : "secret", object, error)
               : ERR_OK;
}

static enum err check_access(const struct compliance *compliance, struct error *error)
{
    struct coverage *coverage = compliance->query->coverage;
    struct doc denied;

    /* Like an audit log, the activity has the names of all objects. Its route is the permission. */
    if (compliance->question->verb == QUERY_ACTIVITY ||
        coverage_check_access(coverage, compliance->from.revision)) {
        return ERR_OK;
    }
    denied = coverage_list(coverage, COVERAGE_PERMISSIONS);
    TRY(coverage->tree.err);
    return error_set(
        error, ERR_FORBIDDEN, "%.*s", TEXT_OF(GET_TEXT(&denied.elements[0], Omission.message)));
}

static enum err find_items(struct compliance *compliance, struct error *error)
{
    const enum query_verb verb = compliance->question->verb;
    const struct view *types = compliance->query->types;

    if ((compliance->query->flags & QUERY_UNWRITABLE) &&
        (verb == QUERY_READS || verb == QUERY_ACTIVITY || verb == QUERY_ACCESS)) {
        coverage_add(compliance->query->coverage, COVERAGE_UNRECORDED,
            bytes_of_string("the server has no quorum or its disk is full, so requests whose "
                            "records wait for the log are missing"));
    }
    if (types != NULL && view_is_mirror(types) && (verb == QUERY_READS || verb == QUERY_ACTIVITY)) {
        compliance_note(compliance, "scope",
            bytes_of_string("any listed reads, logins and credentials are those of the mirror "
                            "itself, and not of its source"));
    }
    switch (verb) {
    case QUERY_WHO_CAN:
        return compliance_find_grants(compliance, error);
    case QUERY_IMAGES:
        return compliance_find_images(compliance);
    case QUERY_READS:
        return compliance_find_secret_reads(compliance);
    case QUERY_ACTIVITY:
        return compliance_find_activity(compliance, error);
    case QUERY_ACCESS:
        return compliance_find_access(compliance);
    default:
        return compliance_find_changes(compliance);
    }
}

enum err compliance_run(const struct query_question *question,
    const struct history_query *history_query, const struct query_subject *subject,
    const struct coverage_period *period, struct doc *out_result, struct error *error)
{
    struct coverage *coverage = history_query->coverage;
    struct compliance compliance = {.question = question,
        .query = history_query,
        .subject = subject,
        .from = period->from,
        .to = period->to,
        .tree = {.arena = coverage->tree.arena},
        .items = doc_array(),
        .notes = doc_array()};
    struct tree *tree = &compliance.tree;

    TRY(compliance_open_page(&compliance, error));
    TRY(coverage_check_asked(coverage)); /* The errors below depend on it. */
    TRY(check_access(&compliance, error));
    TRY(check_names(&compliance, error));
    /* Users cannot predict this hash seed. */
    memcpy(compliance.seed, &coverage->question.now_ms, sizeof coverage->question.now_ms);
    TRY(find_items(&compliance, error));
    if (compliance.has_more && !compliance.is_paged) {
        return error_set(error, ERR_TOO_BIG, "more than %u rows: ask for pages with continue=start",
            compliance.rows_max);
    }
    *out_result = doc_object();
    compliance_close_page(&compliance, out_result);
    SET_FIELD(tree, out_result, ChangesReport.from,
        coverage_point(tree, compliance.from.revision, compliance.from.time_ms));
    SET_FIELD(tree, out_result, ChangesReport.to,
        coverage_point(tree, compliance.to.revision, compliance.to.time_ms));
    SET_FIELD(tree, out_result, ChangesReport.omitted, compliance.notes);
    SET_FIELD(tree, out_result, ChangesReport.items, compliance.items);
    return tree->err;
}
