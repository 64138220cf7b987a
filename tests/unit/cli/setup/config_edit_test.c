/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/config_edit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"

static void expect(const char *before, const char *name, const char *value, const char *after)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 4096};

    assert_int_equal(buffer_append(&text, before, strlen(before)), ERR_OK);
    assert_int_equal(config_edit_set(&text, name, value), ERR_OK);
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    assert_string_equal((const char *)text.base, after);
}

static void comments_and_other_settings_stay(void **cmocka_state)
{
    (void)cmocka_state;
    expect("#api: x\napi-more: 1\napi : y\ndata: /d", "api", "z",
        "#api: x\napi-more: 1\ndata: /d\napi: z\n");
}

static void a_list_is_replaced_with_all_its_lines(void **cmocka_state)
{
    (void)cmocka_state;
    expect("\xef\xbb\xbftls-san:\r\n- a\r\n  - b\r\ndata: /d\r\n", "tls-san", "*.c",
        "data: /d\r\ntls-san: '*.c'\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(comments_and_other_settings_stay),
        cmocka_unit_test(a_list_is_replaced_with_all_its_lines),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
