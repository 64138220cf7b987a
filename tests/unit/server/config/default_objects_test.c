/* SPDX-License-Identifier: Apache-2.0 */
#include "support/reckon_rig.h"
#include "unit/unit.h"

#define ROLE "rbac.authorization.k8s.io/clusterroles//system:aggregated-metrics-reader"

static struct reckon_rig rig;

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

TEST_WITH(the_role_that_metrics_server_takes_along_returns, NULL, teardown)
{
    const char *data = rig.servers[1].data;

    reckon_rig_init(&rig, RECKON);
    assert_int_equal(
        reckon_rig_start(&rig, 1, NULL, "--api", "127.0.0.1:0", NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(&rig, "metrics.k8s.io", "object", "get", ROLE, "--data", data, NULL);
    assert_int_equal(reckon_rig_run(&rig, "object", "delete", ROLE, "--data", data, NULL), 0);
    reckon_rig_wait(&rig, "metrics.k8s.io", "object", "get", ROLE, "--data", data, NULL);
}
