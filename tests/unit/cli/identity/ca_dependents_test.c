/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/identity/ca_dependents.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

static bool is_kubelet(const char *yaml)
{
    return ca_dependents_is_kubelet(yaml_doc("%s", yaml));
}

/* tests/e2e/identity/ca_rotation_test.py has the pods. */
TEST(kubelets_are_told_from_agents_by_their_runtime)
{
    assert_true(is_kubelet("{status: {nodeInfo: {containerRuntimeVersion: 'containerd://2'}}}"));
    assert_false(is_kubelet("{status: {nodeInfo: {containerRuntimeVersion: 'reckon://0.9.0'}}}"));
    assert_false(is_kubelet("{}"));
}
