/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/retry_events.h"

#include "support/case_text.h"

TEST(only_listed_events_after_the_given_time_count)
{
    static struct retry_events_log log;
    struct retry_events events = {0};

    retry_events_add(&events, RETRY_EVENT_NODE);
    retry_events_note(&log, RETRY_EVENT_NAMESPACE);
    assert_false(retry_events_happened(&events, &log, 0));
    retry_events_note(&log, RETRY_EVENT_NODE);
    assert_true(retry_events_happened(&events, &log, 0));
    assert_false(retry_events_happened(&events, &log, log.now));
}

TEST(a_pod_that_waits_for_too_many_events_waits_for_all)
{
    static struct retry_events_log log;
    struct retry_events events = {0};

    for (unsigned i = 0; i < 2 * RETRY_EVENTS_MAX; i++) {
        retry_events_add_scoped(
            &events, RETRY_EVENT_VOLUME, bytes_of(NULL, 0), bytes_of_string(PRINTED("v%u", i)));
    }
    assert_false(retry_events_happened(&events, &log, 0));
    retry_events_note(&log, RETRY_EVENT_NODE);
    assert_true(retry_events_happened(&events, &log, 0));
}
