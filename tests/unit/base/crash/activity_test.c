/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crash/activity.h"

#include "unit/unit.h"

static bool is_skipped(const char *name, const char *key)
{
    return activity_is_skipped(
        &(struct activity){.kind = ACTIVITY_JOB, .name = name, .key = bytes_of_string(key)});
}

TEST(a_skip_covers_its_key_or_prefix_until_it_expires)
{
    static const struct activity_skip skips[] = {
        {{ACTIVITY_JOB, "a", "shop/web"}, false, 20}, {{ACTIVITY_JOB, "b", "shop/"}, true, 10}};

    activity_set_skips(skips, 2);
    assert_false(is_skipped("a", "shop/web2"));
    assert_true(is_skipped("b", "shop/web2"));
    assert_false(is_skipped("b", "shop2/web"));
    activity_expire_skips(10);
    assert_true(is_skipped("a", "shop/web"));
    assert_false(is_skipped("b", "shop/web"));
}
