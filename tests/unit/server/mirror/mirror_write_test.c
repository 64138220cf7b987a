/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_write.h"

#include "server/mirror/mirror_routine.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define OWNED "ownerReferences: [{controller: true}]"
#define ENTRY(time, rest) "{manager: a, time: '1970-01-01T00:" time "Z', " rest "}"
#define REPLICAS "fieldsV1: {'f:spec': {'f:replicas': {}}}"
#define READY "subresource: status, fieldsV1: {'f:status': {'f:ready': {}}}"
#define OBJECT(entries, rest)                                                                      \
    yaml_doc("{metadata: {" OWNED ", managedFields: [" entries "]}, " rest "}")

static struct mirror_write_versions versions;

static struct mirror_write describe(const struct doc *before, const struct doc *after)
{
    versions = (struct mirror_write_versions){.before = before, .after = after, .seen_ms = 600000};
    return mirror_write_describe(&versions, yaml_doc_arena());
}

static bool is_routine(const struct mirror_write *write, const char *resource)
{
    const struct object_key key = object_key_of("apps", resource, "shop", "a");

    return mirror_routine_includes(&(struct mirror_routine_change){write, &versions, &key, false});
}

TEST(a_late_change_has_the_time_of_the_source)
{
    struct mirror_write write = describe(OBJECT(ENTRY("01:00", REPLICAS), "spec: {replicas: 1}"),
        OBJECT(ENTRY("02:00", REPLICAS), "spec: {replicas: 2}"));

    assert_true(write.is_dated);
    assert_int_equal(write.request.from_ms, 120000);
    assert_int_equal(write.request.to_ms, 120999);
    write = describe(versions.before, OBJECT(ENTRY("01:00", REPLICAS), "spec: {replicas: 2}"));
    assert_false(write.is_dated);
    assert_int_equal(write.request.manager, 0);
    assert_int_equal(write.request.from_ms, 600000 - MIRROR_AUDIT_LATE_MS);
}

TEST(an_entry_that_owns_no_changed_field_does_not_narrow_the_search)
{
    struct mirror_write write = describe(OBJECT("", "spec: {replicas: 1, paused: true}"),
        OBJECT(ENTRY("02:00", REPLICAS), "spec: {replicas: 1}"));

    assert_false(write.is_dated);
    assert_int_equal(write.request.manager, 0);
    assert_int_equal(write.request.from_ms, 120000);
    assert_true(write.request.to_ms >= versions.seen_ms);
    write = describe(yaml_doc("{metadata: {labels: {a: b}}}"),
        yaml_doc("{metadata: {managedFields: [" ENTRY("09:59", READY) "]}}"));
    assert_int_equal(write.request.part, MIRROR_AUDIT_ANY_PART);
}

TEST(a_status_write_does_not_explain_or_hide_a_removal)
{
    const struct mirror_write write =
        describe(OBJECT(ENTRY("09:50", READY), "spec: {paused: true}, status: {ready: 1}"),
            OBJECT(ENTRY("09:59", READY), "spec: {}, status: {ready: 2}"));

    assert_null(write.manager);
    assert_int_equal(write.request.part, MIRROR_AUDIT_NOT_STATUS);
    assert_int_equal(write.request.from_ms, 590000);
    assert_false(is_routine(&write, "deployments"));
    assert_false(is_routine(&write, "replicasets"));
}

TEST(only_deletions_of_managed_workloads_are_routine)
{
    const struct mirror_write write = describe(OBJECT("", "spec: {}"), NULL);

    assert_int_equal(write.request.type, MIRROR_AUDIT_DELETE);
    assert_true(is_routine(&write, "replicasets"));
    assert_false(is_routine(&write, "deployments"));
}

TEST(a_terminating_object_with_finalizers_is_removed_by_an_update)
{
    static const char deleted[] = "deletionTimestamp: '1970-01-01T00:09:50Z'";
    const struct mirror_write write =
        describe(yaml_doc("{metadata: {" OWNED ", %s, finalizers: [a]}}", deleted), NULL);

    assert_int_equal(write.request.type, MIRROR_AUDIT_FINALIZE);
    assert_false(write.ends_deletion);
    assert_true(is_routine(&write, "replicasets"));
    assert_true(describe(yaml_doc("{metadata: {%s}}", deleted), NULL).ends_deletion);
    assert_int_equal(describe(yaml_doc("{metadata: {finalizers: [a]}}"), NULL).request.type,
        MIRROR_AUDIT_DELETE);
}

TEST(the_owner_of_a_struct_did_not_remove_its_member)
{
    assert_null(describe(OBJECT(ENTRY("09:59", "fieldsV1: {'f:spec': {}}"), "spec: {paused: true}"),
        OBJECT(ENTRY("09:59", "fieldsV1: {'f:spec': {}}"), "spec: {}"))
                    .manager);
}
