/* SPDX-License-Identifier: Apache-2.0 */
#include "server/alerts/incident_alerts.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "base/utf8.h"
#include "schema/history/history_field.h"
#include "schema/tree.h"

#define ALERT_NAME "ReckonIncident"

enum { ARENA_MAX = 128 << 20, AFFECTED_MAX = 20, FINGERPRINT_SIZE = 8 };

void incident_alerts_deinit(struct incident_alerts *alerts)
{
    arena_deinit(&alerts->arena);
    *alerts = (struct incident_alerts){0};
}

static bool is_label_name(struct bytes name)
{
    for (size_t i = 0; i < name.size; i++) {
        const uint8_t character = name.base[i];

        if (!(character >= 'a' && character <= 'z') && !(character >= 'A' && character <= 'Z') &&
            character != '_' && !(i > 0 && character >= '0' && character <= '9')) {
            return false;
        }
    }
    return name.size > 0;
}

bool incident_alerts_check_labels(struct bytes labels)
{
    struct bytes name, value;

    while (text_next(&labels, ',', &value)) {
        if (!text_next(&value, '=', &name) || !is_label_name(name) || value.size == 0 ||
            !utf8_is_valid(value) || text_is(name, "alertname") || text_is(name, "namespace") ||
            text_is(name, "workload")) {
            return false;
        }
    }
    return true;
}

/* -- One alert --------------------------------------------------------------------------------- */

/* Format an object's name, such as "deployment/web -n shop". */
static struct bytes name_of(struct tree *tree, const struct doc *object)
{
    const struct bytes namespace = GET_TEXT(object, HistoryObject.namespace);

    return text_format(tree->arena, "%.*s/%.*s%s%.*s",
        TEXT_OF(GET_TEXT(object, HistoryObject.type)),
        TEXT_OF(GET_TEXT(object, HistoryObject.name)), namespace.size > 0 ? " -n " : "",
        TEXT_OF(namespace));
}

/* Alert recipients are not subject to RBAC, so an alert names the changed field but not its
 * value. */
static struct doc make_annotations(struct tree *tree, const struct doc *incident)
{
    const struct doc *cause = GET(incident, Incident.cause), *who = GET(cause, IncidentCause.who),
                     *affected = GET(incident, Incident.affected);
    const struct bytes field = GET_TEXT(cause, IncidentCause.field);
    struct bytes names = bytes_of_string("");
    struct doc annotations = doc_object();

    tree_set(tree, &annotations, "summary",
        tree_format(tree, "%.*s: %.*s", TEXT_OF(name_of(tree, GET(incident, Incident.workload))),
            TEXT_OF(GET_TEXT(incident, Incident.symptom))));
    tree_set_some(tree, &annotations, "description", GET_TEXT(incident, Incident.explanation));
    tree_set_some(tree, &annotations, "incident", GET_TEXT(incident, Incident.id));
    if (cause != NULL) {
        tree_set(tree, &annotations, "cause",
            tree_format(tree, "%.*s %.*s by %.*s at revision %lld%s%.*s",
                TEXT_OF(name_of(tree, GET(cause, IncidentCause.object))),
                TEXT_OF(GET_TEXT(cause, IncidentCause.change)), TEXT_OF(GET_TEXT(who, Author.user)),
                (long long)GET_INT(who, Author.revision), field.size > 0 ? ": " : "",
                TEXT_OF(field)));
    }
    tree_set_some(tree, &annotations, "confidence", GET_TEXT(incident, Incident.confidence));
    tree_set_some(tree, &annotations, "release", GET_TEXT(incident, Incident.release.name));
    tree_set_some(tree, &annotations, "suspend", GET_TEXT(cause, IncidentCause.gitops.suspend));
    tree_set_some(tree, &annotations, "undo", GET_TEXT(cause, IncidentCause.undo.command));
    tree_set_some(tree, &annotations, "warning", GET_TEXT(cause, IncidentCause.warning));
    for (uint32_t i = 0; i < tree_count(affected) && i <= AFFECTED_MAX; i++) {
        const struct bytes name =
            i < AFFECTED_MAX ? name_of(tree, GET(&affected->elements[i], IncidentSymptom.workload))
                             : bytes_of_string("and more");

        names = text_format(
            tree->arena, "%.*s%s%.*s", TEXT_OF(names), i > 0 ? ", " : "", TEXT_OF(name));
    }
    tree_set_some(tree, &annotations, "affected", names);
    return annotations;
}

static struct doc make_alert(struct tree *tree, const struct doc *incident, struct bytes extra)
{
    const struct doc *workload = GET(incident, Incident.workload);
    const struct bytes identity[] = {name_of(tree, workload), extra};
    struct doc alert = doc_object(), labels = doc_object();
    char fingerprint[2 * FINGERPRINT_SIZE];
    uint8_t hash[SHA256_SIZE];
    struct bytes name, value;

    tree_set(tree, &labels, "alertname", doc_text(ALERT_NAME));
    tree_set_some(tree, &labels, "namespace", GET_TEXT(workload, HistoryObject.namespace));
    tree_set(tree, &labels, "workload",
        tree_format(tree, "%.*s/%.*s", TEXT_OF(GET_TEXT(workload, HistoryObject.type)),
            TEXT_OF(GET_TEXT(workload, HistoryObject.name))));
    tree_set(tree, &labels, "severity", doc_text("warning"));
    while (text_next(&extra, ',', &value) && text_next(&value, '=', &name)) {
        tree_set_bytes(tree, &labels, name, doc_string(value));
    }
    sha256_of_parts(identity, 2, hash);
    text_write_hex(bytes_of(hash, FINGERPRINT_SIZE), fingerprint);
    tree_set(tree, &alert, "labels", labels);
    tree_set(tree, &alert, "generatorURL", doc_text(""));
    tree_set(tree, &alert, "fingerprint",
        tree_copy_text(tree, bytes_of(fingerprint, sizeof fingerprint)));
    tree_set_some(tree, &alert, "startsAt", GET_TEXT(incident, Incident.start.time));
    return alert;
}

static bool is_firing(const struct doc *alert)
{
    return text_is(tree_text(alert, "status"), "firing");
}

/* -- Updates ----------------------------------------------------------------------------------- */

/* Remove and return the first of `alerts` that has `value` at `path`; null if there is none. */
static struct doc take(struct doc *alerts, const char *path, const struct doc *value)
{
    for (uint32_t i = 0; value != NULL && i < tree_count(alerts); i++) {
        const struct doc alert = alerts->elements[i];

        if (doc_is_equal(tree_at(&alert, path), value)) {
            alerts->elements[i] = alerts->elements[--alerts->count];
            return alert;
        }
    }
    return doc_null();
}

static void fire(struct tree *tree, struct incident_alerts *next, struct doc *previous,
    const struct doc *incident, struct bytes labels)
{
    const struct doc annotations = make_annotations(tree, incident);
    struct doc alert = make_alert(tree, incident, labels);
    struct doc known = take(previous, "fingerprint", tree_at(&alert, "fingerprint"));

    if (known.type == DOC_NULL) {
        known = take(previous, "annotations.incident", GET(incident, Incident.id));
    }
    if (known.type != DOC_NULL) {
        alert = tree_shallow(tree, &known);
    }
    next->ongoing++;
    next->total += !is_firing(&known);
    next->has_news |= !is_firing(&known) || !doc_is_equal(tree_at(&known, "annotations.cause"),
                                                tree_at(&annotations, "cause"));
    tree_set(tree, &alert, "status", doc_text("firing"));
    tree_set(tree, &alert, "endsAt", doc_text("0001-01-01T00:00:00Z"));
    tree_set(tree, &alert, "annotations", annotations);
    tree_append(tree, &next->items, alert);
}

enum err incident_alerts_update(
    struct incident_alerts *alerts, const struct doc *result, struct bytes labels)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = ARENA_MAX};
    const struct doc *incidents = GET(result, IncidentsResult.items),
                     *to = GET(result, IncidentsResult.to);
    struct incident_alerts next = {.arena.size_max = ARENA_MAX,
        .items = doc_array(),
        .revision = GET_INT(to, HistoryPoint.revision),
        .total = alerts->total,
        .has_news = alerts->has_news};
    struct tree tree = {.arena = &scratch};
    struct doc previous = tree_shallow(&tree, &alerts->items);

    for (uint32_t i = 0; tree.err == ERR_OK && i < tree_count(incidents); i++) {
        const struct doc *incident = &incidents->elements[i];

        if (!HAS(incident, Incident.end)) {
            fire(&tree, &next, &previous, incident, labels);
        } else if (alerts->revision > 0 &&
                   GET_INT(incident, Incident.start.revision) > alerts->revision) {
            next.total++;
        }
    }
    for (uint32_t i = 0; i < tree_count(&previous) && next.items.count < INCIDENT_ALERTS_MAX; i++) {
        struct doc alert = tree_shallow(&tree, &previous.elements[i]);

        if (is_firing(&alert)) {
            next.has_news = true;
            tree_set(&tree, &alert, "status", doc_text("resolved"));
            tree_set_some(&tree, &alert, "endsAt", GET_TEXT(to, HistoryPoint.time));
        }
        tree_append(&tree, &next.items, alert);
    }
    if (tree.err == ERR_OK) {
        tree.err = doc_copy(&next.items, &next.arena, &next.items);
    }
    if (tree.err != ERR_OK) {
        incident_alerts_deinit(&next);
        return tree.err;
    }
    incident_alerts_deinit(alerts);
    *alerts = next;
    return ERR_OK;
}

/* -- Bodies ------------------------------------------------------------------------------------ */

enum err incident_alerts_encode(
    const struct incident_alerts *alerts, uint64_t expiry_ms, struct buffer *out)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = ARENA_MAX};
    struct tree tree = {.arena = &scratch};
    struct doc body = doc_array();
    char expiry[TIMESTAMP_SIZE + 1];

    timestamp_write(expiry_ms, expiry);
    FOR_EACH (item, &alerts->items) {
        struct doc alert = tree_shallow(&tree, item);

        TRY(tree.err);
        if (is_firing(&alert)) {
            tree_set(&tree, &alert, "endsAt", doc_text(expiry));
        }
        (void)doc_object_remove(&alert, bytes_of_string("status"));
        (void)doc_object_remove(&alert, bytes_of_string("fingerprint"));
        tree_append(&tree, &body, alert);
    }
    TRY(tree.err);
    return doc_json_encode(&body, DOC_JSON_COMPACT, out);
}

/* The labels or annotations that all alerts share. */
static struct doc find_common(struct tree *tree, const struct doc *alerts, const char *part)
{
    const struct doc *first = tree_count(alerts) > 0 ? tree_at(&alerts->elements[0], part) : NULL;
    struct doc common = doc_object();

    for (uint32_t i = 0; i < tree_count(first); i++) {
        const struct doc_member *member = &first->members[i];
        uint32_t count = 1;

        while (count < alerts->count &&
               doc_is_equal(doc_get(tree_at(&alerts->elements[count], part), doc_key(member)),
                   &member->value)) {
            count++;
        }
        if (count == alerts->count) {
            tree_set_bytes(tree, &common, doc_key(member), member->value);
        }
    }
    return common;
}

enum err incident_alerts_encode_notification(
    const struct incident_alerts *alerts, struct buffer *out)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = ARENA_MAX};
    struct tree tree = {.arena = &scratch};
    struct doc body = doc_object(), group = doc_object();

    tree_set(&tree, &group, "alertname", doc_text(ALERT_NAME));
    tree_set(&tree, &body, "version", doc_text("4"));
    tree_set(&tree, &body, "receiver", doc_text("reckon"));
    tree_set(&tree, &body, "status", doc_text(alerts->ongoing > 0 ? "firing" : "resolved"));
    tree_set(&tree, &body, "groupKey", doc_text("{}:{alertname=\"" ALERT_NAME "\"}"));
    tree_set(&tree, &body, "groupLabels", group);
    tree_set(&tree, &body, "commonLabels", find_common(&tree, &alerts->items, "labels"));
    tree_set(&tree, &body, "commonAnnotations", find_common(&tree, &alerts->items, "annotations"));
    tree_set(&tree, &body, "externalURL", doc_text(""));
    tree_set(&tree, &body, "truncatedAlerts", doc_int(0));
    tree_set(&tree, &body, "alerts", alerts->items);
    TRY(tree.err);
    return doc_json_encode(&body, DOC_JSON_COMPACT, out);
}

void incident_alerts_confirm(struct incident_alerts *alerts)
{
    /* Keep only the firing alerts, which come first. */
    alerts->items.count = (uint32_t)alerts->ongoing;
    alerts->has_news = false;
}
