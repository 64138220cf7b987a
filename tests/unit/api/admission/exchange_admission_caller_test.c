/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/exchange_admission.h"
#include "support/identity_rig.h"
#include "unit/unit.h"

static struct exchange exchange;

TEST(denials_are_stored_for_deadlines_and_servers)
{
    static const char *const rows[][2] = {
        {"ann", "token"}, {"ann", "deadline"}, {"server:1", "certificate"}};

    FOR_ROWS (rows) {
        exchange.actor.user = bytes_of_string(rows[row][0]);
        exchange.actor.method = bytes_of_string(rows[row][1]);
        ASSERT_ROW(exchange_admission_caller(&exchange).is_recorded == (row > 0));
    }
}

TEST(only_deletions_have_delete_options)
{
    static const enum route_verb rows[] = {ROUTE_LIST, ROUTE_DELETE, ROUTE_DELETE_COLLECTION};

    FOR_ROWS (rows) {
        exchange.route.verb = rows[row];
        ASSERT_ROW((exchange_admission_caller(&exchange).delete_options != NULL) == (row > 0));
    }
}

TEST_WITH(policy_warnings_leave_room_for_other_headers, rig_setup, rig_teardown)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};

    rig_add_policy("validating", "configmaps",
        REPEAT("validations: [<80:{expression: 'false', message: m#}>]"),
        "validationActions: [Warn]");
    api_rig_request(&rig.api, "POST", ONE "configmaps", "",
        case_json(yaml_doc("{metadata: {name: a}}")), &answer);
    assert_int_equal(answer.code, 201);
    assert_in_range(answer.body_at, EXCHANGE_HEADERS_MAX / 2, EXCHANGE_HEADERS_MAX / 2 + 1024);
}

TEST_WITH(the_options_of_a_connection_have_no_metadata, rig_setup, rig_teardown)
{
    rig_create(ONE "pods", "{metadata: {name: p}, spec: {containers: [{name: c, image: i}]}}");
    rig_add_policy("validating", "pods/proxy",
        "validations: [{expression: 'has(object.metadata)', reason: Forbidden}]",
        "validationActions: [Deny]");
    kubelet_rig_ask(&rig, 403, "GET", ONE "pods/p/proxy/", "", "");
}
