/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

TEST(extension_servers_get_the_ca_to_trust)
{
    static const struct reactor *const reactors[] = {&extension_trust_reactor};
    struct crew_rig rig;
    struct doc map;

    crew_rig_lead(&rig, reactors, 1);
    assert_int_equal(crew_rig_count(&rig, "configmaps"), 0);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: kube-system}}");
    crew_rig_settle(&rig);
    map = crew_rig_nth(&rig, "configmaps", 0);
    assert_string_equal(
        crew_rig_text(&rig, &map, "metadata.name"), "extension-apiserver-authentication");
    map = *doc_get(&map, bytes_of_string("data"));
    assert_true(text_is(tree_text(&map, "requestheader-client-ca-file"), "the root"));
    assert_true(
        text_is(tree_text(&map, "requestheader-allowed-names"), "[\"front-proxy-client\"]"));
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}
