/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/event_limiter.h"
#include "support/identity_rig.h"
#include "unit/unit.h"

static void post_event(unsigned code, const char *query, const char *pod)
{
    const struct doc *response = rig_post(code, PRINTED(ONE "events%s", query), "",
        PRINTED("{metadata: {name: e%u}, involvedObject: {namespace: one, name: %s}}",
            rig.api.writes, pod));

    yaml_doc_assert_text(case_field(response, "message"), code == 429 ? "SourceAndObject" : "");
}

/* The requests take less than the second of virtual time in which a bucket gains a token. */
TEST(only_stored_events_count_against_the_rate_limit)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    AUTO(event_limiter_destroy) struct event_limiter *limiter = NULL;

    assert_int_equal(event_limiter_create(seed, &limiter), ERR_OK);
    api_rig_init_simulated(&rig.api);
    api_rig_make_namespace(&rig.api, "one");
    rig_store(view_config_key(), "{spec: {enableAdmissionPlugins: EventRateLimit, eventRateLimits: "
                                 "'SourceAndObject:1:1:10'}}");
    post_event(201, "", "a");
    front_set_access(rig.api.front, &(struct exchange_access_settings){.event_limiter = limiter});
    post_event(201, "?dryRun=All", "a");
    post_event(201, "", "a");
    post_event(429, "", "a");
    post_event(201, "", "b");
    rig_create(ONE "configmaps", "{metadata: {name: a}}");
    rig_create(ONE "configmaps", "{metadata: {name: b}}");
    rig.api.propose_refusal = ERR_STALE;
    post_event(409, "", "c");
    rig.api.propose_refusal = ERR_OK;
    rig_store(view_config_key(), "{spec: {eventRateLimits: 'SourceAndObject:1:1:10'}}");
    post_event(201, "", "a");
    post_event(201, "", "a");
    api_rig_deinit(&rig.api);
}
