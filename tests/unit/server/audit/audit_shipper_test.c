/* SPDX-License-Identifier: Apache-2.0 */
#include "server/audit/audit_shipper.h"

#include <signal.h>

#include "base/text.h"
#include "support/audit_rig.h"
#include "support/yaml_doc.h"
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

#define CREATED(name) "\"name\":\"" name "\",\"apiVersion\""

static void start(int number, const char *token, const char *name)
{
    assert_int_equal(
        reckon_rig_start(&rig, number, token, "--audit-log-path", audit_rig_path(&rig, name), NULL),
        RECKON_RIG_SERVING);
}

static unsigned count(const char *name, const char *part)
{
    return audit_rig_count(audit_rig_read(&rig, name), part);
}

TEST_WITH(delivery_starts_when_it_is_enabled_and_resumes_at_the_cursor, setup, teardown)
{
    reckon_rig_start_cluster(&rig, 1);
    audit_rig_put(&rig, 1, "early");
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    start(1, NULL, "log");
    audit_rig_put(&rig, 1, "first");
    audit_rig_await(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    assert_int_equal(reckon_rig_start(&rig, 1, NULL, NULL), RECKON_RIG_SERVING);
    audit_rig_put(&rig, 1, "meanwhile");
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGKILL), -1);
    start(1, NULL, "log");
    audit_rig_await(&rig, 1);
    assert_int_equal(count("log", CREATED("early")), 0);
    assert_int_equal(count("log", CREATED("first")), 1);
    assert_int_equal(count("log", CREATED("meanwhile")), 1);
}

TEST_WITH(a_damaged_cursor_causes_duplicates_and_no_loss, setup, teardown)
{
    start(1, NULL, "log");
    audit_rig_put(&rig, 1, "first");
    audit_rig_await(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    (void)audit_rig_write(&rig,
        (const char *)text_format(
            yaml_doc_arena(), "%s/audit-cursor", rig.servers[1].data + strlen(rig.dir))
            .base,
        "?");
    start(1, NULL, "log");
    audit_rig_await(&rig, 1);
    assert_int_equal(count("log", CREATED("first")), 2);
}

TEST_WITH(a_new_member_starts_where_it_joined, setup, teardown)
{
    reckon_rig_start_cluster(&rig, 1);
    audit_rig_put(&rig, 1, "early");
    start(2, reckon_rig_token(&rig, 1), "log");
    (void)reckon_rig_await_figure(&rig, 2, "auditIndex", 1);
    audit_rig_put(&rig, 2, "late");
    audit_rig_await(&rig, 2);
    assert_int_equal(count("log", CREATED("early")), 0);
    assert_int_equal(count("log", CREATED("late")), 1);
}
