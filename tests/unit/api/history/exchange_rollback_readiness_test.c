/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define CLAIM "{\"resource\":\"persistentvolumeclaims\",\"namespace\":\"shop\",\"name\":\"data\""
#define SET                                                                                        \
    "{\"group\":\"apps\",\"resource\":\"statefulsets\",\"namespace\":\"shop\",\"name\":\"db\""

static void expect(const char *workloads, int passed, const char *verdict)
{
    rollback_rig_post("rollback",
        (const char *)text_format(&rollback_rig.arena,
            "\"readiness\":{\"workloads\":[%s],\"passed\":%d}", workloads, passed)
            .base,
        200);
    assert_true(text_is(api_answer_text(&rollback_rig.answer, "readiness.verdict"), verdict));
}

TEST_WITH(three_checks_in_a_row_give_a_verdict, rollback_rig_setup, rollback_rig_teardown)
{
    expect(SET "}", 2, "waiting");
    rollback_rig_create_set(1, "");
    expect(SET "}", 2, "waiting");
    assert_true(rollback_rig_says("\"passed\":0"));
    rollback_rig_settle();
    expect(SET "}", 0, "waiting");
    assert_true(rollback_rig_says("\"passed\":1"));
    expect(SET "}," SET "}", 2, "ready");
    assert_int_equal(tree_count(tree_at(&rollback_rig.answer.doc, "readiness.workloads")), 1);
}

TEST_WITH(a_claim_is_awaited, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("persistentvolumeclaims/data",
        "spec: {storageClassName: '', accessModes: [ReadWriteOnce], resources: {requests: "
        "{storage: 1Mi}}}");
    rollback_rig_mark();
    rollback_rig_patch("persistentvolumeclaims/data", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
    rollback_rig_ask(ROLLBACK_RIG_SHOP, 200);
    assert_true(rollback_rig_says("\"name\":\"data\",\"version\":\"v1\""));
    expect(CLAIM "}", 2, "waiting");
    assert_true(rollback_rig_says("is not bound"));
    expect(CLAIM ",\"object\":{\"status\":{\"phase\":\"Bound\"}}}", 2, "ready");
    expect(CLAIM ",\"object\":{}}", 2, "waiting");
}

TEST_WITH(a_hidden_workload_looks_like_a_missing_one, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create_set(1, "");
    rollback_rig_settle();
    rollback_rig_add_tenant("{apiGroups: [''], resources: [configmaps], verbs: ['*']}");
    expect(SET "}", 2, "waiting");
    assert_true(rollback_rig_says("does not exist, or cannot be read"));
}

TEST_WITH(a_malformed_question_is_refused, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_post("rollback", "\"readiness\":1", 400);
    rollback_rig_post("rollback", "\"readiness\":{\"workloads\":{}}", 400);
    rollback_rig_post("rollback", "\"readiness\":{\"workloads\":[]},\"to\":1", 400);
    expect("1,{},{\"name\":[]}," SET ",\"object\":{\"spec\":1,\"status\":[]}}", 2, "waiting");
}
