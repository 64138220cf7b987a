/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/event_limiter.h"

#include "base/auto.h"
#include "unit/unit.h"

static bool take(struct event_limiter *limiter, const char *user, uint64_t now_ms)
{
    const struct bytes keys[EVENT_LIMIT_TYPES] = {[EVENT_LIMIT_USER] = bytes_of_string(user)};

    return event_limiter_take(limiter, bytes_of_string("User:10:2:2"), keys, now_ms, NULL) ==
           ERR_OK;
}

TEST(each_key_has_a_bucket_that_refills_until_it_is_forgotten)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    static const struct {
        const char *user;
        uint64_t now_ms;
        bool is_allowed;
    } steps[] = {{"a", 0, true}, {"a", 0, true}, {"a", 99, false}, {"b", 99, true},
        {"a", 100, true}, {"a", 90, false}, {"a", 9000, true}, {"a", 9000, true}, {"c", 9000, true},
        {"a", 9000, false}, {"b", 9000, true}, {"c", 9000, true}, {"a", 9000, true}};
    AUTO(event_limiter_destroy) struct event_limiter *limiter = NULL;

    assert_int_equal(event_limiter_create(seed, &limiter), ERR_OK);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        assert_int_equal(take(limiter, steps[i].user, steps[i].now_ms), steps[i].is_allowed);
    }
}
