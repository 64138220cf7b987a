/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/kubelet/node_label.h"

#include "unit/unit.h"

TEST(nodes_describe_themselves_but_take_no_roles)
{
    static const char *const cases[][2] = {{"kubernetes.io", "kubernetes.io/role"},
        {"topology.kubernetes.io/zone", "node-role.kubernetes.io/worker"},
        {"a.node.kubernetes.io/b", "a.node-restriction.kubernetes.io/b"},
        {"notk8s.io/a", "x.k8s.io/a"}, {"kubelet.kubernetes.io/a", "notkubelet.kubernetes.io/a"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(node_label_is_self_assignable(bytes_of_string(cases[i][0])));
        assert_false(node_label_is_self_assignable(bytes_of_string(cases[i][1])));
    }
}

/* The labels that Kubernetes' NodeRestriction allows by name. */
TEST(a_node_may_set_each_well_known_label)
{
    static const char *const keys[] = {"kubernetes.io/hostname", "kubernetes.io/arch",
        "kubernetes.io/os", "beta.kubernetes.io/instance-type", "node.kubernetes.io/instance-type",
        "failure-domain.beta.kubernetes.io/region", "failure-domain.beta.kubernetes.io/zone",
        "topology.kubernetes.io/region", "topology.kubernetes.io/zone", "beta.kubernetes.io/arch",
        "beta.kubernetes.io/os"};

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        assert_true(node_label_is_self_assignable(bytes_of_string(keys[i])));
    }
}
