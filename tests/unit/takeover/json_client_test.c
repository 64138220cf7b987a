/* SPDX-License-Identifier: Apache-2.0 */
/* tests/kubeadm/takeover_test.py covers the requests to etcd. */
#include "takeover/json_client.h"

#include "support/api_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(a_call_returns_the_response_or_names_the_failure)
{
    struct json_client client;
    struct error error;
    struct api_rig rig;

    api_rig_init(&rig, NULL);
    assert_int_equal(
        json_client_open(&client, rig.world.env, front_address(rig.front), NULL, &error), ERR_OK);
    assert_int_equal(json_client_call(&client, "/api/v1/namespaces/a", NULL), ERR_NOT_FOUND);
    yaml_doc_assert_text(error.text, "/api/v1/namespaces/a: ");
    assert_int_equal(
        json_client_call(&client, "/api/v1/namespaces", yaml_doc("metadata: {name: a}")), ERR_OK);
    assert_int_equal(error.code, ERR_OK);
    assert_int_equal(
        etcd_number(&client, "metadata.resourceVersion"), state_stat(rig.state).revision);
    json_client_close(&client);
    api_rig_deinit(&rig);
}
