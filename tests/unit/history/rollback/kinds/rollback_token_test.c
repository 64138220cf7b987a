/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(a_token_secret_matches_its_service_account, NULL, script_teardown)
{
    script_given("as cluster; sa/a; secret/t type: kubernetes.io/service-account-token, "
                 "data.token: b2xk, metadata.annotations: {kubernetes.io/service-account.name: a, "
                 "kubernetes.io/service-account.uid: <sa/a>}; then");
    PLAN("secret/t metadata.labels.k: new", "restore secret/t []");
    PLAN("secret/t data.token: bmV3; --fork", "restore secret/t [valid again]");
    PLAN("delete secret/t", "undelete secret/t [valid again]");
    PLAN("delete secret/t; --fork", "undelete secret/t [new token]");
    PLAN("recreate sa/a; secret/t data.token: bmV3", "");
    PLAN("recreate sa/a; delete secret/t; name secret/t", "undelete secret/t [new token]");
    PLAN("delete sa/a; then; delete secret/t", "keep secret/t [does not exist]");
    PLAN("delete sa/a; then; delete secret/t; name secret/t", "refuse secret/t [does not exist]");
    PLAN("terminate sa/a; then; delete sa/a secret/t", "keep secret/t [does not exist]");
}
