/* SPDX-License-Identifier: Apache-2.0 */
/* Converts what the log services of AWS, Google Cloud and Azure export to audit events. */
#include "api/mirror/source_audit_impl.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/json_slice.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "state/mirror.h"

enum { EVENT_ARENA_MAX = 64 << 20, NAME_PARTS_MAX = 7 };

/* Return the JSON text of the member `key`. Log exports often encode JSON as a string, which is
 * then unquoted. */
static struct bytes embedded(struct tree *tree, struct bytes text, const char *key)
{
    struct bytes member = json_slice_member(text, key);
    struct doc string;

    if (!text_begins(member, "\"")) {
        return member;
    }
    string = source_audit_read_member(tree, text, key);
    return string.type == DOC_STRING ? doc_bytes(&string) : bytes_of(NULL, 0);
}

/* GROUP/VERSION[/namespaces/NAMESPACE]/RESOURCE[/NAME[/SUBRESOURCE]] */
static struct doc gke_reference(struct tree *tree, struct bytes name)
{
    struct bytes parts[NAME_PARTS_MAX] = {0};
    struct doc reference = doc_object();
    size_t count = 0, at = 2;

    while (count < NAME_PARTS_MAX && text_next(&name, '/', &parts[count])) {
        count++;
    }
    if (!text_is(parts[0], "core")) {
        tree_set_some(tree, &reference, "apiGroup", parts[0]);
    }
    if (text_is(parts[2], "namespaces") && count > 4 && !text_is(parts[4], "status") &&
        !text_is(parts[4], "finalize")) {
        tree_set_some(tree, &reference, "namespace", parts[3]);
        at = 4;
    }
    tree_set_some(tree, &reference, "resource", parts[at]);
    tree_set_some(tree, &reference, "name", parts[at + 1]);
    tree_set_some(tree, &reference, "subresource", parts[at + 2]);
    return reference;
}

/* A LogEntry with a google.cloud.audit.AuditLog, whose status is a gRPC code. */
static struct doc gke_event(struct tree *tree, struct bytes entry, struct bytes payload)
{
    struct bytes request = json_slice_member(payload, "requestMetadata");
    struct bytes login = json_slice_member(payload, "authenticationInfo");
    struct bytes method = embedded(tree, payload, "methodName"), verb = {0}, word;
    struct doc outcome = source_audit_read_member(tree, payload, "status");
    struct doc event = doc_object(), user = doc_object(), status = doc_object();
    const struct bytes authority = embedded(tree, login, "authoritySelector");
    struct doc addresses = doc_array(), impersonated = doc_object();
    const bool is_dry_run =
        json_slice_member(json_slice_member(entry, "labels"), "command.gke.io/dryRun").size > 0;

    if (!text_is(json_slice_member(payload, "serviceName"), "\"k8s.io\"")) {
        return event;
    }
    while (text_next(&method, '.', &word)) {
        verb = word;
    }
    tree_set_some(tree, &user, "username", embedded(tree, login, "principalSubject"));
    tree_set_some(tree, &user, "username", embedded(tree, login, "principalEmail"));
    if (authority.size > 0 && !bytes_are_equal(authority, tree_text(&user, "username"))) {
        tree_set(tree, &impersonated, "username", doc_string(authority));
        tree_set(tree, &event, "impersonatedUser", impersonated);
    }
    tree_set(tree, &status, "code", doc_int(tree_int(&outcome, "code") == 0 ? 200 : 500));
    tree_append(tree, &addresses, source_audit_read_member(tree, request, "callerIp"));
    tree_set_some(tree, &event, "verb", verb);
    tree_set(tree, &event, "user", user);
    tree_set(tree, &event, "responseStatus", status);
    tree_set(tree, &event, "sourceIPs", addresses);
    tree_set(tree, &event, "stage", doc_text("ResponseComplete"));
    tree_set(tree, &event, "requestURI", doc_text(is_dry_run ? "/?dryRun=All" : "/"));
    tree_set(
        tree, &event, "objectRef", gke_reference(tree, embedded(tree, payload, "resourceName")));
    tree_set_some(tree, &event, "stageTimestamp", embedded(tree, entry, "timestamp"));
    tree_set_some(tree, &event, "userAgent", embedded(tree, request, "callerSuppliedUserAgent"));
    source_audit_read_request(tree, json_slice_member(payload, "request"), &event);
    source_audit_read_response(tree, json_slice_member(payload, "response"), &event);
    return event;
}

/* GKE omits the query, which may name the field manager, and the HTTP code that shows a creation.
 */
static void adapt_gke_record(struct tree *tree, struct doc *record)
{
    (void)doc_object_remove(record, bytes_of_string("manager"));
    if (text_is(tree_text(record, "change"), "update") &&
        tree_text(record, "subresource").size == 0) {
        tree_set(tree, record, "mayCreate", doc_bool(true));
    }
}

/* A row of the Log Analytics table AKSAudit or AKSAuditAdmin. */
static struct doc aks_event(struct tree *tree, struct bytes row)
{
    static const char *const texts[][2] = {{"requestURI", "RequestUri"}, {"stage", "Stage"},
        {"requestReceivedTimestamp", "RequestReceivedTime"},
        {"stageTimestamp", "StageReceivedTime"}, {"userAgent", "UserAgent"}, {"verb", "Verb"}};
    static const char *const documents[][2] = {{"objectRef", "ObjectRef"},
        {"responseStatus", "ResponseStatus"}, {"sourceIPs", "SourceIps"}, {"user", "User"}};
    struct doc event = doc_object(), value;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        tree_set_some(tree, &event, texts[i][0], embedded(tree, row, texts[i][1]));
    }
    for (size_t i = 0; i < sizeof documents / sizeof documents[0]; i++) {
        if (doc_json_decode(embedded(tree, row, documents[i][1]), tree->arena, &value, NULL) ==
            ERR_OK) {
            tree_set(tree, &event, documents[i][0], value);
        }
    }
    source_audit_read_request(tree, embedded(tree, row, "RequestObject"), &event);
    source_audit_read_response(tree, embedded(tree, row, "ResponseObject"), &event);
    return event;
}

/* The Event in an entry of CloudWatch, of the table AzureDiagnostics or of an Azure resource log.
 */
static struct bytes unwrap(struct tree *tree, struct bytes entry)
{
    const struct bytes candidates[] = {embedded(tree, entry, "message"),
        embedded(tree, entry, "log_s"), embedded(tree, embedded(tree, entry, "properties"), "log")};

    for (size_t i = 0; i < sizeof candidates / sizeof candidates[0]; i++) {
        if (candidates[i].size > 0) {
            return candidates[i];
        }
    }
    return entry;
}

static enum err take_entry(struct source_audit_export *log, struct bytes entry)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = EVENT_ARENA_MAX};
    struct bytes gke_payload = json_slice_member(entry, "protoPayload");
    struct doc event, records = doc_array();
    struct tree tree = {.arena = &arena};

    if (gke_payload.size > 0) {
        event = gke_event(&tree, entry, gke_payload);
    } else if (json_slice_member(entry, "StageReceivedTime").size > 0) {
        event = aks_event(&tree, entry);
    } else {
        event = source_audit_read_event(&tree, unwrap(&tree, entry));
    }
    if (GET_TEXT(&event, AuditEvent.verb).size == 0 ||
        mirror_time_ms(&event, "stageTimestamp") == 0) {
        log->skipped++;
        return tree.err;
    }
    log->events++;
    log->skipped += !source_audit_add_record(&tree, &event, &records);
    if (tree.err != ERR_OK || records.count == 0) {
        return tree.err;
    }
    if (gke_payload.size > 0) {
        adapt_gke_record(&tree, &records.elements[0]);
    }
    TRY(tree.err);
    return log->on_record(log->data, &records.elements[0]);
}

enum err source_audit_export_decode(struct source_audit_export *log, struct bytes text)
{
    static const char *const lists[] = {"items", "events", "logEvents", "entries", "records"};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct bytes list = json_slice_member(text, lists[i]), entry;

        if (!text_begins(list, "[")) {
            continue;
        }
        while (json_slice_next(&list, &entry)) {
            TRY(take_entry(log, entry));
        }
        return ERR_OK;
    }
    return take_entry(log, text);
}
