/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/validation/transition.h"

#include "support/validation_case.h"
#include "unit/unit.h"

static void check(enum builtin builtin, const char *before, const char *after, const char *fields)
{
    AUTO(arena_deinit) struct arena arena;
    struct issues issues;
    struct doc old, object;

    arena_init(&arena, VALIDATION_CASE_MEMORY);
    old = validation_case_object(&arena, builtin_kind(builtin), before);
    object = validation_case_object(&arena, builtin_kind(builtin), after);
    issues_init(&issues, &arena);
    transition_check(builtin_kind(builtin), &object, &old, &issues);
    validation_case_expect(&issues, fields);
}

TEST(a_terminating_object_gets_no_new_finalizer)
{
    const char *deleted = "{metadata: {deletionTimestamp: '2026-01-01T00:00:00Z', finalizers: "
                          "[a.io/a, a.io/b]}}";

    check(KIND_CONFIG_MAP, deleted, "{metadata: {finalizers: [a.io/a, a.io/c]}}",
        "metadata.finalizers ");
    check(KIND_CONFIG_MAP, deleted, "{metadata: {finalizers: [a.io/b, a.io/a]}}", "");
    check(KIND_CONFIG_MAP, deleted, "{}", "");
    check(KIND_CONFIG_MAP, "{}", "{metadata: {finalizers: [a.io/c]}}", "");
}

TEST(the_pod_cidr_of_a_node_is_set_once)
{
    check(KIND_NODE, "{}", "{spec: {podCIDR: 10.0.0.0/24}}", "");
    check(KIND_NODE, "{spec: {podCIDR: 10.0.1.0/24}}", "{spec: {podCIDR: 10.0.0.0/24}}",
        "spec.podCIDRs ");
}

TEST(the_status_of_a_job_cannot_regress)
{
    check(KIND_JOB, "{status: {failed: 2}}", "{status: {failed: 1}}", "status.failed ");
    check(KIND_JOB, "{status: {conditions: [{type: FailureTarget, status: 'True'}]}}", "{}",
        "status.conditions ");
}

TEST(an_issued_certificate_stays)
{
    check(KIND_CERTIFICATE_SIGNING_REQUEST, "{status: {certificate: YQ==}}", "{}",
        "status.certificate ");
}
