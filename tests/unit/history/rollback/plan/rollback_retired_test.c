/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

#define GIVEN "crd/widgets; widget/w; manages operator widget/w spec; cm/a data.k: old"
#define RETIRES "; as account operator; delete widget/w"

TEST_WITH(an_object_that_its_operator_deleted_stays_deleted, NULL, script_teardown)
{
    script_given(GIVEN "; then");
    PLAN(RETIRES, "keep widget/w [deleted since; operator maintains it]");
    PLAN(RETIRES "; after", "keep widget/w");
    PLAN("cm/a data.k: new" RETIRES, "restore cm/a, keep widget/w");
    PLAN("as account operator; terminate widget/w", "keep widget/w");
    PLAN(RETIRES "; name widget/w", "undelete widget/w");
    PLAN(RETIRES "; --only-gone", "undelete widget/w");
    PLAN(RETIRES "; --no-history", "undelete widget/w");
    PLAN("redact widget/w" RETIRES, "undelete widget/w");
}

TEST_WITH(an_object_that_anyone_else_wrote_or_deleted_returns, NULL, script_teardown)
{
    script_given(GIVEN "; then");
    PLAN("delete widget/w", "undelete widget/w");
    PLAN("terminate widget/w" RETIRES, "undelete widget/w");
    PLAN("as account kubectl; delete widget/w", "undelete widget/w");
    PLAN("as account janitor; delete widget/w", "undelete widget/w");
    PLAN("manages kubectl widget/w metadata.labels" RETIRES, "undelete widget/w");
    PLAN("manages helm widget/w spec; then; manages helm widget/w" RETIRES, "undelete widget/w");
}

TEST_WITH(workloads_permissions_and_claims_return_whoever_deleted_them, NULL, script_teardown)
{
    script_given("as account operator; deploy/a; role/a; pvc/a; manages operator deploy/a spec; "
                 "manages operator role/a rules; manages operator pvc/a spec; then");
    PLAN("delete deploy/a", "undelete deploy/a");
    PLAN("delete role/a", "undelete role/a");
    PLAN("delete pvc/a", "undelete pvc/a");
}

TEST_WITH(an_object_returns_with_a_change_that_may_have_caused_its_deletion, NULL, script_teardown)
{
    script_given(GIVEN);
    PLAN("owns cm/a widget/w; then" RETIRES, "keep widget/w");
    PLAN("owns cm/a widget/w; then; cm/a data.k: new" RETIRES, "restore cm/a, undelete widget/w");
    PLAN("then; cm/a data.k: new; manages operator/status cm/a status" RETIRES,
        "restore cm/a, undelete widget/w");
    PLAN("widget/db; then; delete widget/db" RETIRES, "undelete widget/db, undelete widget/w");
    PLAN("ns/b; b:widget/db; then; delete b:widget/db" RETIRES,
        "undelete b:widget/db, keep widget/w");
    PLAN("then" RETIRES "; as user; delete crd/widgets", "undelete crd/widgets, undelete widget/w");
    PLAN("then" RETIRES "; as user; delete ns/default", "undelete ns/default, undelete widget/w");
    PLAN("then" RETIRES "; as user; recreate ns/default", "undelete widget/w");
}

TEST_WITH(dependents_stay_deleted_with_their_owner, NULL, script_teardown)
{
    script_given(GIVEN "; cm/b; controls widget/w cm/a; owns widget/w cm/b; "
                       "manages operator cm/a data");
    PLAN("then" RETIRES "; as cluster; delete cm/a cm/b", "keep widget/w");
    PLAN("then" RETIRES "; as cluster; delete cm/a cm/b; name widget/w",
        "undelete widget/w, undelete cm/a, undelete cm/b");
    PLAN("cm/c; owns cm/c cm/b; then; delete cm/b" RETIRES,
        "keep widget/w, undelete cm/b, keep cm/b");
}

TEST_WITH(without_a_deleter_only_the_status_shows_an_operator, NULL, script_teardown)
{
    script_given(GIVEN "; --mirror; then; as unknown");
    PLAN("delete widget/w", "undelete widget/w");
    PLAN("manages other/status widget/w status; delete widget/w", "undelete widget/w");
    PLAN("manages operator/status widget/w status; delete widget/w",
        "keep widget/w [by an unknown author]");
    PLAN("manages operator/status widget/w status; as user; delete widget/w", "undelete widget/w");
}
