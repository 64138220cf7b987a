/* SPDX-License-Identifier: Apache-2.0 */
#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

TEST_WITH(deleted_default_objects_return, NULL, teardown)
{
    static const char *const keys[] = {
        "rbac.authorization.k8s.io/clusterroles//system:aggregated-metrics-reader",
        "/namespaces//kube-node-lease", "/services/default/kubernetes"};
    const char *data = rig.servers[1].data;

    reckon_rig_init(&rig, RECKON);
    assert_int_equal(
        reckon_rig_start(&rig, 1, NULL, "--api", "127.0.0.1:0", NULL), RECKON_RIG_SERVING);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        reckon_rig_wait(&rig, "metadata", "object", "get", keys[i], "--data", data, NULL);
        assert_int_equal(
            reckon_rig_run(&rig, "object", "delete", keys[i], "--data", data, NULL), 0);
        reckon_rig_wait(&rig, "metadata", "object", "get", keys[i], "--data", data, NULL);
    }
}
