/* SPDX-License-Identifier: Apache-2.0 */
#include "api/audit/audit_observation.h"

#include "base/auto.h"
#include "support/packed.h"
#include "unit/unit.h"

#define NO_OBJECT "'subresource': '', 'group': '', 'resource': '', 'namespace': '', 'name': ''"

static void assert_record(const struct audit_observation *event, const char *expected)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1000}, wanted = {.size_max = 1000};
    const struct bytes map = packed(&wanted, expected);

    assert_int_equal(audit_observation_encode(event, 3, &body), ERR_OK);
    assert_int_equal(body.base[0], 0x90);
    assert_true(bytes_are_equal(bytes_of(body.base + 1, body.size - 1), map));
}

TEST(a_record_has_only_the_optional_keys_that_apply)
{
    const struct core_actor actor = {0};
    struct audit_observation event = {.actor = &actor, .verb = bytes_of_string("get")};

    assert_record(&event, "{" NO_OBJECT ", 'verb': 'get', 'count': 3}");
    event.refused = 401;
    assert_record(&event, "{" NO_OBJECT ", 'verb': 'get', 'count': 3, 'refused': 401}");
    event.refused = 403;
    event.is_unauthorized = true;
    event.path = bytes_of_string("/metrics");
    assert_record(&event, "{" NO_OBJECT ", 'verb': 'get', 'count': 3, 'path': '/metrics', "
                          "'refused': 403, 'decision': 'forbid'}");
}
