/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "controllers/crew_impl.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"

static void events_live_for_an_hour_after_they_happened_last(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&event_expiry_reactor};
    struct crew_rig rig;

    (void)cmocka_state;
    crew_rig_init(&rig, reactors, 1);
    rig.now_ms = 1767225600000; /* 2026-01-01T00:00:00Z */
    crew_rig_put(&rig, "{apiVersion: v1, kind: Event, metadata: {name: a}, involvedObject: "
                       "{namespace: default}, lastTimestamp: '2026-01-01T00:00:00Z'}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Event, metadata: {name: b}, involvedObject: "
                       "{namespace: default}, eventTime: '2026-01-01T00:10:00.000000Z'}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Event, metadata: {name: old}, involvedObject: "
                       "{namespace: default}, lastTimestamp: '2025-01-01T00:00:00Z'}");
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "events"), 2);
    crew_rig_wait(&rig, 3599000);
    assert_int_equal(crew_rig_count(&rig, "events"), 2);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Event, metadata: {name: a}, involvedObject: "
                       "{namespace: default}, lastTimestamp: '2026-01-01T00:59:59Z'}");
    crew_rig_wait(&rig, 1000);
    assert_int_equal(crew_rig_count(&rig, "events"), 2);
    crew_rig_wait(&rig, 600000);
    assert_int_equal(crew_rig_count(&rig, "events"), 1);
    crew_rig_wait(&rig, 3000000);
    assert_int_equal(crew_rig_count(&rig, "events"), 0);
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}

static void put_event(struct crew_rig *rig, unsigned number)
{
    char text[256];

    snprintf(text, sizeof text,
        "{apiVersion: v1, kind: Event, metadata: {name: e%u}, involvedObject: {namespace: default},"
        " lastTimestamp: '2026-01-01T00:00:00Z'}",
        number);
    crew_rig_put(rig, text);
}

/* A reactor has room for a million; here for four. With more the crew went through all objects
 * again and again, and had no time for anything else. */
static void neither_events_that_went_nor_too_many_keep_the_crew_busy(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&event_expiry_reactor};
    struct crew_rig rig;
    struct map *tasks;

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 1);
    rig.now_ms = 1767225600000;
    tasks = &rig.crew->stations[0].tasks;
    tasks->count_max = 4;
    put_event(&rig, 0);
    crew_rig_settle(&rig);
    assert_int_equal(tasks->count, 1);
    crew_rig_drop(&rig, "events", "e0");
    crew_rig_settle(&rig);
    assert_int_equal(tasks->count, 0);

    for (unsigned i = 0; i < 7; i++) {
        put_event(&rig, i);
    }
    for (int i = 0; i < 10; i++) {
        crew_rig_turn(&rig);
    }
    assert_true(rig.next_ms > rig.now_ms);
    crew_rig_wait(&rig, 3700000);
    assert_int_equal(crew_rig_count(&rig, "events"), 0);
    crew_rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(events_live_for_an_hour_after_they_happened_last),
        cmocka_unit_test(neither_events_that_went_nor_too_many_keep_the_crew_busy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
