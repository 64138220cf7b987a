/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/restore_redactions.h"

#include <signal.h>
#include <stdio.h>

#include "support/backup_rig.h"
#include "unit/unit.h"

static struct backup_rig rig;

#define RUN(number, ...)                                                                           \
    reckon_rig_run(&rig.reckon, __VA_ARGS__, "--data", rig.reckon.servers[number].data, NULL)

static int teardown(void **state)
{
    (void)state;
    backup_rig_deinit(&rig);
    return 0;
}

static uint64_t put(int number, const char *value)
{
    assert_int_equal(RUN(number, "object", "put", "/configmaps/default/a", "--value", value), 0);
    return reckon_rig_figure(&rig.reckon, number, "appliedRevision");
}

/* Restore, and check the object through a server that continues the backup. */
static void restore(int number, uint64_t revision, const char *kept, const char *erased)
{
    char text[24];

    snprintf(text, sizeof text, "%llu", (unsigned long long)revision);
    assert_int_equal(reckon_rig_stop(&rig.reckon, number - 1, SIGTERM), 0);
    assert_int_equal(backup_rig_restore(&rig, number, "--to", text), 0);
    memcpy(rig.reckon.servers[number].address, rig.reckon.servers[1].address,
        sizeof rig.reckon.servers[1].address);
    backup_rig_start(&rig, number, NULL, NULL);
    backup_rig_await(&rig, number);
    assert_int_equal(RUN(number, "object", "get", "/configmaps/default/a"), 0);
    assert_non_null(strstr(rig.reckon.out, kept));
    assert_null(strstr(rig.reckon.out, erased));
}

TEST_WITH(redactions_of_one_entry_add_up_across_timelines, NULL, teardown)
{
    uint64_t leak;

    backup_rig_init(&rig, RECKON);
    backup_rig_start(&rig, 1, NULL, NULL);
    backup_rig_await(&rig, 1);
    leak = put(1, "{\"data\":{\"a\":\"leaked-a\",\"b\":\"leaked-b\",\"c\":\"harmless\"}}");
    backup_rig_await(&rig, 1);
    (void)put(1, "{}");
    assert_int_equal(RUN(1, "redact", "configmap/a", "--field", "a", "--yes"), 0);
    restore(2, leak, "leaked-b", "leaked-a");
    (void)put(2, "{}");
    assert_int_equal(RUN(2, "redact", "configmap/a", "--field", "b", "--yes"), 0);
    restore(3, leak, "harmless", "leaked");
    assert_int_equal(RUN(3, "log", "verify"), 0);
}
