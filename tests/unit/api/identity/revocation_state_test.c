/* SPDX-License-Identifier: Apache-2.0 */
#include "api/identity/revocation.h"
#include "support/identity_rig.h"
#include "unit/unit.h"

TEST_WITH(a_server_record_revokes_only_a_removed_server, rig_setup, rig_teardown)
{
    static const struct pki_identity rows[] = {{.role = PKI_ROLE_SERVER, .server_id = 1},
        {.role = PKI_ROLE_SERVER, .server_id = 2}, {.role = PKI_ROLE_CLIENT, .server_id = 1}};
    AUTO(view_release) struct view *view = NULL;

    rig_store(object_key_of("reckon.dev", "servers", "", "1"), "{removed: true}");
    rig_store(object_key_of("reckon.dev", "servers", "", "2"), "{removed: false}");
    view = state_view(rig.api.state);
    FOR_ROWS (rows) {
        ASSERT_ROW(revocation_has_identity(view, &rows[row]) == (row == 0));
    }
}

TEST_WITH(a_revocation_is_found_among_other_changes, rig_setup, rig_teardown)
{
    rig.api.has_log = true;
    rig_create("/api/v1/nodes", "{metadata: {name: a}}");
    rig_create("/apis/reckon.dev/v1/measurements", "{metadata: {name: a}}");
    rig_store(object_key_of("reckon.dev.example.com", "revocations", "", "a"), "{}");
    assert_false(revocation_is_among(&rig.api.log));
    rig_create("/apis/reckon.dev/v1/revocations", "{metadata: {name: a}}");
    assert_true(revocation_is_among(&rig.api.log));
}

TEST(an_empty_reason_is_not_stored)
{
    static const char *const rows[] = {"", "lost"};

    FOR_ROWS (rows) {
        AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
        struct doc doc;

        ASSERT_ROW(revocation_encode(0, rows[row], &body) == ERR_OK);
        ASSERT_ROW(doc_msgpack_decode(buffer_bytes(&body), yaml_doc_arena(), &doc, NULL) == ERR_OK);
        ASSERT_ROW((tree_at(&doc, "reason") != NULL) == (row == 1));
    }
}
