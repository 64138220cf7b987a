/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(fields_of_an_operator_keep_their_latest_values, NULL, script_teardown)
{
    script_given("cm/a data.k: old; manages operator cm/a data.k; then");
    PLAN("as account; cm/a data.k: new", "keep cm/a [operator maintains it]");
    PLAN("as account; cm/a data.k: new; name cm/a", "restore cm/a []");
    PLAN("as account; cm/a data.l: new", "restore cm/a []");
    PLAN("as account; cm/a data.l: new; manages newcomer cm/a data.l", "restore cm/a []");
    PLAN("as account; cm/a data.l: new; manages operator/scale cm/a data.l", "restore cm/a []");
    PLAN("cm/a data.k: new", "restore cm/a []");
    PLAN("cm/a data.k: new; --mirror", "restore cm/a [may be an operator]");
    PLAN("cm/a data.k: new; --mirror --no-history", "restore cm/a []");
    PLAN("as account; cm/a data.k: new; delete cm/a", "undelete cm/a, keep cm/a");
    WANTS("cm/a", "data.k: new");
    PLAN("as account; cm/a data.k: new; delete cm/a; --fork", "undelete cm/a");
    WANTS("cm/a", "data.k: old, metadata.generation: null");
}

TEST_WITH(an_operator_goes_on_owning_the_fields_that_it_added, NULL, script_teardown)
{
    PLAN("cm/a data: {k: old, u: old}, metadata.managedFields: [{manager: empty}]; "
         "manages kubectl cm/a data.u; manages operator/scale cm/a spec; "
         "manages operator cm/a data.k; then; as account; cm/a data: {l: new, u: new}; "
         "manages operator cm/a data.k data.l",
        "restore cm/a, keep cm/a");
    WANTS("cm/a", "data: {k: old, l: new, u: old}");
    assert_non_null(doc_lookup(&script_step("cm/a")->managers, "3.fieldsV1.f:data.f:l"));
}

TEST_WITH(a_new_object_stays_if_only_an_operator_wrote_it, NULL, script_teardown)
{
    script_given("then; as account; cm/a");
    PLAN("", "delete cm/a");
    PLAN("manages operator cm/a data", "keep cm/a [operator maintains it]");
    PLAN("manages operator cm/a data; after", "keep cm/a [operator maintains it]");
    PLAN("manages operator cm/a data; manages kubelet cm/a a; manages kubectl/status cm/a status",
        "keep cm/a");
    PLAN("cm/a metadata.managedFields: [{manager: operator, fieldsV1: {invalid: 1}}]",
        "delete cm/a");
    PLAN("as user; manages operator cm/a data", "delete cm/a");
    PLAN("manages operator cm/a data; name cm/a", "delete cm/a");
    PLAN("then; as cluster; cm/b; manages operator cm/b data", "delete cm/b");
}

TEST_WITH(
    workloads_permissions_and_extensions_are_rolled_back_whoever_wrote_them, NULL, script_teardown)
{
    script_given("then; as account");
    PLAN("pod/a; manages operator pod/a spec", "delete pod/a");
    PLAN("role/a; manages operator role/a rules", "delete role/a");
    PLAN("ns/a; manages operator ns/a spec", "delete ns/a");
    PLAN("crd/widgets; manages operator crd/widgets spec", "delete crd/widgets");
    PLAN("apiservice/a; manages operator apiservice/a spec", "delete apiservice/a");
    PLAN("validatingadmissionpolicy/a; manages operator validatingadmissionpolicy/a spec",
        "delete validatingadmissionpolicy/a");
}

TEST_WITH(a_gitops_tool_is_named_only_where_it_will_act, NULL, script_teardown)
{
    script_given("cm/owner; cm/a; manages argocd cm/a data; then");
    PLAN("delete cm/a", "undelete cm/a [may prune it]");
    PLAN("delete cm/a; --fork", "undelete cm/a []");
    PLAN("terminate cm/a", "refuse cm/a [!argocd]");
    PLAN("owns cm/owner cm/a; then; delete cm/a", "undelete cm/a []");
}

TEST_WITH(a_custom_resource_returns_with_its_last_status, NULL, script_teardown)
{
    script_given("crd/widgets; widget/w status.k: old; then; widget/w status.k: last");
    PLAN("terminate widget/w; widget/w status.k: ending; delete widget/w", "undelete widget/w");
    WANTS("widget/w", "status.k: last");
    PLAN("recreate widget/w; widget/w status.k: other; replace widget/w", "undelete widget/w");
    WANTS("widget/w", "status.k: last");
    PLAN("redact widget/w; delete widget/w", "undelete widget/w [cannot be read]");
    WANTS("widget/w", "status: null");
}

TEST_WITH(a_redacted_last_version_matters_only_with_an_operator, NULL, script_teardown)
{
    script_given("cm/a; then");
    PLAN("redact cm/a; delete cm/a", "undelete cm/a []");
    PLAN("manages operator cm/a data; then; redact cm/a; delete cm/a",
        "undelete cm/a [cannot be read]");
    PLAN("manages operator cm/a data; then; redact cm/a; delete cm/a; name cm/a",
        "undelete cm/a []");
    PLAN("manages operator cm/a data; then; delete cm/a", "undelete cm/a []");
    WANTS("cm/a", "metadata.generation: null");
}
