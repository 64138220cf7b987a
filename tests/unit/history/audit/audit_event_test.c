/* SPDX-License-Identifier: Apache-2.0 */
#include "history/audit/audit_event.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "history/audit/audit_reader.h"
#include "support/history_rig.h"
#include "support/packed.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct history_rig rig;
static struct audit_batch batch;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_init(&rig);
    rig.user = "ann";
    rig.time_ms = 1767323045678;
    buffer_init(&batch.lines, AUDIT_EVENT_OUTPUT_MAX);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    buffer_deinit(&batch.lines);
    history_rig_deinit(&rig);
    return 0;
}

static const struct doc *parse(struct bytes lines)
{
    struct doc *events = yaml_doc("[]"), event;
    struct bytes line;

    while (text_next(&lines, '\n', &line)) {
        assert_int_equal(doc_json_decode(line, yaml_doc_arena(), &event, NULL), ERR_OK);
        tree_append(yaml_doc_tree(), events, event);
    }
    return events;
}

/* The events of the whole log under a policy with this one rule. */
static const struct doc *events_of(const char *rule)
{
    const struct audit_policy policy = {.doc = *yaml_doc("{rules: [%s]}", rule)};
    AUTO(audit_reader_deinit) struct audit_reader reader = {.policy = &policy};

    assert_int_equal(audit_reader_read(&reader, &rig.log, 0, &batch), ERR_OK);
    return parse(buffer_bytes(&batch.lines));
}

static void assert_at(const struct doc *doc, const char *path, const char *yaml)
{
    if (tree_at(doc, path) == NULL) {
        fail_msg("there is no %s", path);
    }
    yaml_doc_assert(tree_at(doc, path), yaml);
}

static void assert_annotation(const struct doc *event, const char *key, const char *yaml)
{
    assert_non_null(doc_get(tree_at(event, "annotations"), bytes_of_string(key)));
    yaml_doc_assert(doc_get(tree_at(event, "annotations"), bytes_of_string(key)), yaml);
}

static struct bytes pack_yaml(const char *yaml)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 4096};

    assert_int_equal(doc_msgpack_encode(yaml_doc("%s", yaml), DOC_WALK_AS_IS, &out), ERR_OK);
    return bytes_of(arena_copy(yaml_doc_arena(), buffer_bytes(&out)), out.size);
}

static struct operation put(const char *resource, const char *name, const char *yaml)
{
    struct operation operation = operation_put(name, ANY_REVISION, pack_yaml(yaml));

    operation.key.resource = bytes_of_string(resource);
    return operation;
}

static void write_one(struct operation operation)
{
    assert_int_equal(history_rig_write(&rig, &operation, 1), ERR_OK);
}

static struct origin request(const char *verb, const char *uri)
{
    return (struct origin){.has_request = true,
        .request.verb = bytes_of_string(verb),
        .audit = uri != NULL ? pack_yaml(uri) : bytes_of(NULL, 0)};
}

static void write_access(const char *yaml)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct bytes record = pack_yaml(yaml);

    assert_int_equal(buffer_append(&body, "0123456789abcdef\x90", ENTRY_SALT_SIZE + 1), ERR_OK);
    assert_int_equal(buffer_append(&body, record.base, record.size), ERR_OK);
    (void)!history_rig_write_body(&rig, COMMAND_ACCESS, buffer_bytes(&body));
}

TEST_WITH(a_change_without_a_request_gets_the_one_that_would_make_it, setup, teardown)
{
    const struct doc *events;

    write_one(put("pods", "web", "{spec: {nodeName: a}}"));
    write_one(put("pods", "web", "{spec: {nodeName: a}, status: {phase: Running}}"));
    write_one(put("pods", "web", "{metadata: {deletionTimestamp: '2026-01-02T03:04:05Z'}}"));
    events = events_of("{level: Metadata}");
    assert_int_equal(events->count, 3);
    assert_at(events, "0.verb", "create");
    assert_at(events, "0.requestURI", "/api/v1/namespaces/default/pods");
    assert_at(
        events, "0.objectRef", "{resource: pods, namespace: default, name: web, apiVersion: v1}");
    assert_at(events, "0.responseStatus", "{metadata: {}, code: 201}");
    assert_at(events, "0.stageTimestamp", "'2026-01-02T03:04:05.678000Z'");
    assert_null(tree_at(events, "0.requestObject"));
    assert_at(events, "1.verb", "update");
    assert_at(events, "1.requestURI", "/api/v1/namespaces/default/pods/web/status");
    assert_annotation(tree_at(events, "1"), "reckon.dev/entry", "'2'");
    assert_annotation(tree_at(events, "1"), "reckon.dev/revision", "'2'");
    assert_at(events, "2.verb", "delete");
    assert_false(doc_is_equal(tree_at(events, "0.auditID"), tree_at(events, "1.auditID")));
}

TEST_WITH(side_effects_are_events_of_their_own, setup, teardown)
{
    struct origin origin = request("create", "/api/v1/namespaces/default/pods?fieldManager=me");
    struct operation operations[] = {put("pods", "web", "{}"), put("resourcequotas", "all", "{}"),
        put(AUDIT_CURSORS, "webhook", "{}"), put("jointokens", "1", "{hash: hidden}")};
    const struct doc *events;

    operations[2].key.group = operations[3].key.group = bytes_of_string("reckon.dev");
    origin.user = pack_yaml("{uid: '7', extra: {team: [a]}, issuer: 'https://id.example'}");
    rig.origin = &origin;
    assert_int_equal(history_rig_write(&rig, operations, 4), ERR_OK);
    events = events_of("{level: RequestResponse}");
    assert_int_equal(events->count, 3);
    assert_at(events, "0.requestURI", "/api/v1/namespaces/default/pods?fieldManager=me");
    assert_at(events, "0.user", "{username: ann, uid: '7', extra: {team: [a]}}");
    assert_annotation(tree_at(events, "0"), "reckon.dev/issuer", "https://id.example");
    assert_at(events, "1.requestURI", "/api/v1/namespaces/default/resourcequotas");
    assert_annotation(tree_at(events, "1"), "reckon.dev/part-of",
        "/api/v1/namespaces/default/pods?fieldManager=me");
    assert_false(doc_is_equal(tree_at(events, "0.auditID"), tree_at(events, "1.auditID")));
    assert_at(events, "2.objectRef.resource", "jointokens");
    assert_null(memmem(batch.lines.base, batch.lines.size, "hidden", 6));
}

TEST_WITH(the_audit_id_names_the_request_and_not_an_earlier_side_effect, setup, teardown)
{
    struct origin origin = request("create", "/api/v1/namespaces/default/pods/web/eviction");
    struct operation operations[] = {
        put("poddisruptionbudgets", "all", "{}"), put("pods", "web", "{}")};
    const struct doc *events;

    rig.origin = &origin;
    rig.has_audit_id = true;
    assert_int_equal(history_rig_write(&rig, operations, 2), ERR_OK);
    events = events_of("{level: Metadata}");
    assert_at(events, "1.requestURI", "/api/v1/namespaces/default/pods/web/eviction");
    assert_at(events, "1.auditID", "00000000-0000-8000-0100-000000000000");
    assert_false(doc_is_equal(tree_at(events, "0.auditID"), tree_at(events, "1.auditID")));
}

TEST_WITH(a_patch_is_derived_and_secret_values_are_hidden, setup, teardown)
{
    const struct origin origin = request("patch", NULL);
    const struct doc *events;

    write_one(put("secrets", "key",
        "{metadata: {annotations: {kubectl.kubernetes.io/last-applied-configuration: aGlkZGVu,"
        " note: it is aGlkZGVu},"
        " managedFields: []}, data: {kept: aGlkZGVu, old: aGlkZGVu}}"));
    rig.origin = &origin;
    write_one(put("secrets", "key",
        "{metadata: {labels: {a: b}, managedFields: []}, data: {kept: aGlkZGVu, new: aGlkZGVu}}"));
    events = events_of("{level: RequestResponse}");
    assert_null(memmem(batch.lines.base, batch.lines.size, "aGlkZGVu", 8));
    assert_at(events, "0.requestObject.data", "{kept: REDACTED, old: REDACTED}");
    assert_at(events, "1.requestURI", "/api/v1/namespaces/default/secrets/key");
    assert_at(events, "1.requestObject",
        "{metadata: {labels: {a: b}, annotations: null}, data: {new: REDACTED, old: null}}");
    assert_at(events, "1.responseObject.metadata.managedFields", "[]");
    events = events_of("{level: RequestResponse, omitManagedFields: true}");
    assert_at(events, "1.responseObject.metadata.resourceVersion", "'2'");
    assert_null(tree_at(events, "1.responseObject.metadata.managedFields"));
    assert_null(tree_at(events_of("{level: Request}"), "1.responseObject"));
}

TEST_WITH(sessions_reads_and_denials_come_from_access_records, setup, teardown)
{
    const struct doc *events;

    write_access("{resource: pods, subresource: exec, namespace: shop, name: web,"
                 " options: {command: [sh, a b&c], container: app, stdin: true, tty: false}}");
    write_access("{resource: secrets, verb: list, count: 3, user: {uid: '7'}}");
    write_access("{verb: get, path: /metrics, refused: 403, decision: forbid, count: 1}");
    write_access("{resource: secrets, verb: create, code: 201, count: 1}");
    events = events_of("{level: Request}");
    assert_at(events, "0.requestURI",
        "/api/v1/namespaces/shop/pods/web/"
        "exec?command=sh&command=a+b%26c&container=app&stdin=true");
    assert_at(events, "0.stage", "ResponseStarted");
    assert_at(events, "0.responseStatus.code", "101");
    assert_at(events, "1.requestURI", "/api/v1/secrets");
    assert_at(events, "1.user.uid", "'7'");
    assert_annotation(tree_at(events, "1"), "reckon.dev/count", "'3'");
    assert_at(events, "2.responseStatus",
        "{metadata: {}, status: Failure, reason: Forbidden, code: 403}");
    assert_annotation(tree_at(events, "2"), "authorization.k8s.io/decision", "forbid");
    assert_null(tree_at(events, "2.objectRef"));
    assert_annotation(tree_at(events, "3"), "reckon.dev/unchanged", "'true'");
    assert_at(events_of("{level: Request, omitStages: [ResponseStarted]}"), "0.stage",
        "ResponseComplete");
    assert_int_equal(events_of("{level: Request, omitStages: [ResponseComplete]}")->count, 1);
    assert_int_equal(events_of("{level: Request, nonResourceURLs: [/metrics]}")->count, 1);
}

TEST_WITH(an_event_says_how_many_requests_were_not_recorded, setup, teardown)
{
    const struct doc *events;

    write_access("{resource: secrets, verb: unknown, count: 3, lost: 3}");
    events = events_of("{level: Metadata}");
    assert_at(events, "0.responseStatus.code", "410");
    assert_annotation(tree_at(events, "0"), "reckon.dev/lost-requests", "'3'");
}

TEST_WITH(a_purged_change_keeps_its_event_without_the_data, setup, teardown)
{
    const struct doc *before, *after;

    write_one(put("configmaps", "a", "{data: {password: hidden}}"));
    write_one(put("configmaps", "a", "{}"));
    before = events_of("{level: RequestResponse}");
    history_rig_redact(&rig, 1);
    after = events_of("{level: RequestResponse}");
    assert_null(memmem(batch.lines.base, batch.lines.size, "hidden", 6));
    assert_true(doc_is_equal(tree_at(before, "0.auditID"), tree_at(after, "0.auditID")));
    assert_at(after, "2.objectRef",
        "{resource: logentries, name: '1', apiGroup: reckon.dev, apiVersion: v1}");
}

TEST_WITH(a_purged_access_keeps_its_user_and_is_marked, setup, teardown)
{
    const struct doc *events;

    write_access("{resource: pods, subresource: exec, name: web, options: {command: [hidden]}}");
    history_rig_purge(&rig,
        &(struct purge){.indices = {1}, .taken = {pack_yaml("[]")}, .count = 1, .has_taken = true});
    events = events_of("{level: Request}");
    assert_at(events, "0.verb", "unknown");
    assert_at(events, "0.user.username", "ann");
    assert_annotation(tree_at(events, "0"), "reckon.dev/erased", "request");
}

TEST_WITH(an_event_can_be_truncated_once, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 4096};
    const struct doc *whole, *truncated;

    write_one(put("configmaps", "a", "{data: {a: b}}"));
    whole = events_of("{level: RequestResponse}");
    assert_int_equal(audit_event_truncate(buffer_bytes(&batch.lines), &out), ERR_OK);
    truncated = parse(buffer_bytes(&out));
    assert_true(doc_is_equal(tree_at(whole, "0.auditID"), tree_at(truncated, "0.auditID")));
    assert_annotation(tree_at(truncated, "0"), "audit.k8s.io/truncated", "'true'");
    assert_int_equal(audit_event_truncate(buffer_bytes(&out), &batch.lines), ERR_NOT_FOUND);
}

TEST_WITH(a_gap_is_an_event, setup, teardown)
{
    const struct doc *events;

    assert_int_equal(audit_event_write_gap(5, 9, rig.time_ms, &batch.lines), ERR_OK);
    events = parse(buffer_bytes(&batch.lines));
    assert_at(events, "0.responseStatus.code", "410");
    assert_annotation(tree_at(events, "0"), "reckon.dev/lost-entries", "'5-9'");
}
