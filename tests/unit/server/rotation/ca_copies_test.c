/* SPDX-License-Identifier: Apache-2.0 */
#include "server/rotation/ca_copies.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "server/authority.h"
#include "support/kubelet_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define SECRETS "/api/v1/namespaces/default/secrets"

static unsigned step(struct kubelet_rig *rig, struct ca_copies *copies)
{
    AUTO(view_release) struct view *view = state_view(rig->api.state);
    unsigned sent;

    ca_copies_step(copies, view);
    for (sent = copies->pending; copies->pending > 0;) {
        api_rig_run_for(&rig->api, 5);
    }
    return sent;
}

TEST(token_secrets_are_updated_once_in_batches)
{
    AUTO(kubelet_rig_deinit) struct kubelet_rig rig = {0};
    AUTO(authority_deinit) struct authority ca = {0};
    struct ca_copies copies = {.roots = &rig.api.roots};
    char yaml[2048];

    kubelet_rig_init(&rig);
    copies.client = rig.client;
    for (int i = 0; i <= 300; i++) {
        snprintf(yaml, sizeof yaml,
            "{type: %s, metadata: {name: s%d, annotations: "
            "{kubernetes.io/service-account.name: a}}}",
            i == 0 ? "Opaque" : "kubernetes.io/service-account-token", i);
        kubelet_rig_ask(&rig, 201, "POST", SECRETS, "", yaml);
    }
    assert_int_equal(step(&rig, &copies), 0);
    authority_init(&ca, (uint8_t[16]){1});
    assert_int_equal(authority_make(rig.api.world.env, &ca, NULL), ERR_OK);
    snprintf(yaml, sizeof yaml, "{metadata: {name: kube-root-ca.crt}, data: {ca.crt: \"");
    for (struct bytes rest = buffer_bytes(&ca.certificate), line; text_next(&rest, '\n', &line);) {
        snprintf(yaml + strlen(yaml), sizeof yaml - strlen(yaml), "%.*s\\n", TEXT_OF(line));
    }
    snprintf(yaml + strlen(yaml), sizeof yaml - strlen(yaml), "\"}}");
    kubelet_rig_ask(&rig, 201, "POST", "/api/v1/namespaces/kube-system/configmaps", "", yaml);
    assert_int_equal(step(&rig, &copies), 256);
    assert_int_equal(step(&rig, &copies), 44);
    assert_int_equal(step(&rig, &copies), 0);
    assert_null(tree_at(kubelet_rig_ask(&rig, 200, "GET", SECRETS "/s0", "", ""), "data"));
    assert_non_null(tree_at(kubelet_rig_ask(&rig, 200, "GET", SECRETS "/s99", "", ""), "data"));
}
