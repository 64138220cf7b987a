/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/restore_review.h"

#include <signal.h>
#include <stdio.h>

#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

#define DATA(number) "--data", rig.servers[number].data

/* tests/docs/drill_test.py has the findings about nodes, volumes and Jobs. */
TEST_WITH(doctor_mentions_a_restore_only_after_one, setup, teardown)
{
    reckon_rig_start_cluster(&rig, 1);
    (void)reckon_rig_run(&rig, "doctor", DATA(1), NULL);
    assert_non_null(strstr(rig.out, "has no nodes"));
    assert_null(strstr(rig.out, " restore "));
    (void)reckon_rig_stop(&rig, 1, SIGTERM);
    assert_int_equal(reckon_rig_run(&rig, "recover", DATA(1), NULL), 0);
    assert_int_equal(reckon_rig_start(&rig, 1, NULL, NULL), RECKON_RIG_SERVING);
    (void)reckon_rig_run(&rig, "doctor", DATA(1), NULL);
    assert_non_null(strstr(rig.out, "nothing needs attention after the restore"));
    assert_true(reckon_rig_figure(&rig, 1, "appliedRevision") > 4000000);
}
