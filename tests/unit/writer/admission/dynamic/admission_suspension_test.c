/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "base/timestamp.h"
#include "security/rbac.h"
#include "support/admission_rig.h"
#include "unit/unit.h"

static const char *suspension(struct admission_rig *rig, const char *fields, uint64_t for_ms)
{
    char end[TIMESTAMP_SIZE + 1];

    timestamp_write(rig->crew.now_ms + for_ms, end);
    return (const char *)text_format(&rig->crew.arena,
        "{apiVersion: reckon.dev/v1, kind: AdmissionSuspension, metadata: {name: s}, reason: why, "
        "expirationTimestamp: '%s', %s}",
        end, fields)
        .base;
}

TEST_WITH(
    a_suspension_covers_its_rule_until_it_expires, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_validate(rig, "p", "validations: [{expression: 'false'}],", "");
    crew_rig_put(&rig->crew, suspension(rig, "rule: q", 5000));
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_FORBIDDEN);
    crew_rig_put(&rig->crew, suspension(rig, "rule: p, resource: mutatingadmissionpolicies", 5000));
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_FORBIDDEN);
    crew_rig_put(&rig->crew, suspension(rig, "rule: p", 5000));
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    assert_int_equal(rig->warnings.count, 1);
    assert_non_null(doc_get(&rig->report.annotations,
        bytes_of_string("suspended.reckon.dev/validatingadmissionpolicies/p")));
    rig->crew.now_ms += 5000;
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_FORBIDDEN);
}

TEST_WITH(a_suspension_is_short_and_needs_its_verb, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;
    static const struct bytes masters = {(const uint8_t *)"system:masters", 14};

    assert_int_equal(admission_rig_write(rig, suspension(rig, "rule: '*'", 5000)), ERR_FORBIDDEN);
    rig->caller.groups = &masters;
    rig->caller.groups_count = 1;
    assert_int_equal(
        admission_rig_write(rig, suspension(rig, "rule: '*'", UINT64_C(24) * 3600000)), ERR_OK);
    admission_rig_assert_refused(
        rig, suspension(rig, "rule: '*'", UINT64_C(25) * 3600000), "at most 24 hours from now");
    assert_int_equal(
        admission_rig_write(rig, suspension(rig, "rule: p, resource: pods", 5000)), ERR_INVALID);
}

static bool allows_mutating_policies(
    void *data, const struct rbac_user *user, const struct rbac_action *action)
{
    (void)data, (void)user;
    return text_is(action->resource, "mutatingadmissionpolicies");
}

TEST_WITH(
    a_user_needs_the_verb_for_each_suspended_resource, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;
    const char *all = suspension(rig, "rule: p", 5000);

    rig->caller.is_allowed = allows_mutating_policies;
    assert_int_equal(admission_rig_write(rig,
                         suspension(rig, "rule: p, resource: mutatingadmissionpolicies", 5000)),
        ERR_OK);
    assert_int_equal(admission_rig_write(rig,
                         suspension(rig, "rule: p, resource: validatingadmissionpolicies", 5000)),
        ERR_FORBIDDEN);
    assert_int_equal(admission_rig_write(rig, all), ERR_FORBIDDEN);
    rig->caller.is_controller = true;
    assert_int_equal(admission_rig_write(rig, all), ERR_OK);
    rig->caller = (struct admission_caller){0};
    assert_int_equal(admission_rig_write(rig, all), ERR_OK);
}

TEST_WITH(a_wildcard_suspends_all_rules_of_a_resource, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_validate(rig, "p", "validations: [{expression: 'false'}],", "");
    crew_rig_put(
        &rig->crew, suspension(rig, "rule: '*', resource: validatingadmissionpolicies", 5000));
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
}
