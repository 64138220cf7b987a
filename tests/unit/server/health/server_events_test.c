/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <stdio.h>

#include "base/auto.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

TEST_WITH(damage_at_the_start_is_reported_once_writes_succeed, NULL, teardown)
{
    const char *data = rig.servers[2].data;
    char path[128];

    reckon_rig_init(&rig, RECKON);
    reckon_rig_start_cluster(&rig, 2);
    reckon_rig_wait(&rig, "", "object", "put", "/things//a", "--data", data, NULL);
    assert_int_equal(reckon_rig_stop(&rig, 2, SIGTERM), 0);
    snprintf(path, sizeof path, "%s/archive", data);
    assert_int_equal(remove(path), 0);
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(
        &rig, "StorageRepaired", "object", "list", "/events", "--json", "--data", data, NULL);
    assert_non_null(strstr(rig.out, "StorageDamaged"));
    assert_non_null(strstr(rig.out, "/archive is missing"));
}
