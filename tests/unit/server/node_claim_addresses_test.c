/* SPDX-License-Identifier: Apache-2.0 */
#include "server/join_record.h"
#include "server/node_claim.h"
#include "support/identity_rig.h"
#include "unit/unit.h"

TEST_WITH(every_address_of_servers_and_other_nodes_is_taken, rig_setup, rig_teardown)
{
    static const struct replica_status status = {
        .members = {{.address = "192.0.2.1:1"}, {.address = "a.invalid:1"}, {.address = "no port"},
            {.address = "192.0.2.2:1"}},
        .members_count = 4};
    static const struct {
        const char *name, *address;
        enum err result;
    } rows[] = {{"n2", "192.0.2.2:1", ERR_FORBIDDEN}, {"n2", "192.0.2.4:1", ERR_FORBIDDEN},
        {"n1", "192.0.2.4:1", ERR_OK}, {"n2", "192.0.2.5:1", ERR_OK}};
    AUTO(view_release) struct view *view = NULL;

    rig_store(object_key_of(JOIN_RECORD_GROUP, JOIN_RECORD_API_SERVERS, "", "1"), "{}");
    rig_store(object_key_of("", "nodes", "", "n0"), "{}");
    rig_store(object_key_of("", "nodes", "", "n1"),
        "{status: {addresses: [{address: n1}, {address: 192.0.2.4}]}}");
    view = state_view(rig.api.state);
    FOR_ROWS (rows) {
        const struct node_claim claim = {.name = rows[row].name,
            .address = rows[row].address,
            .source = "192.0.2.9:1",
            .expected = bytes_of_string(rows[row].name)};

        ASSERT_ROW(node_claim_judge(&claim, view, &status, NULL) == rows[row].result);
    }
}
