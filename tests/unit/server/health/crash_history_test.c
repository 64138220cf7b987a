/* SPDX-License-Identifier: Apache-2.0 */
#include "server/health/crash_history.h"

#include <stdio.h>

#include "unit/unit.h"

#define ON(key) "0 1.0 reconcile c " key "\n"

static struct crash_history history;

TEST(repeated_crashes_widen_and_prolong_the_skip)
{
    static const struct {
        const char *text, *key;
        unsigned minutes;
    } cases[] = {{ON("a/x"), NULL, 0}, {ON("a/x") ON("a/y"), NULL, 0},
        {ON("a/x") "0 0.9 reconcile c a/x\n", NULL, 0},
        {"0 1.0 other log-entry \n0 1.0 other log-entry \n", NULL, 0},
        {"0 1.0 job log-index \n0 1.0 job log-index \n", "", 10},
        {ON("a/x") "damaged\n" ON("a/x"), "a/x", 10}, {ON("a/x") ON("a/x") ON("a/x"), "a/x", 20},
        {ON("a/x") ON("a/x") ON("a/y") ON("a/z"), "a/", 10},
        {ON("a/x") ON("b/x") ON("c/x"), "", 10}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        crash_history_read(bytes_of_string(cases[i].text), "1.0", 1000, &history);
        assert_int_equal(history.skips_count, cases[i].key != NULL);
        if (cases[i].key != NULL) {
            assert_string_equal(history.skips[0].id.key, cases[i].key);
            assert_int_equal(history.skips[0].until_ms / 60000, cases[i].minutes);
        }
    }
}

TEST(the_first_format_is_read)
{
    FILE *file = fopen(TESTS_DIR "/golden/crashes-1.txt", "re");
    char text[1024];
    size_t size = fread(text, 1, sizeof text, file);

    fclose(file);
    crash_history_read(bytes_of(text, size), "0.7.0", 1798700003000, &history);
    assert_int_equal(history.count, 3);
    assert_string_equal(history.skips[0].id.key, "apps/deployments/shop/web");
    crash_history_read(bytes_of(text, size), "0.7.0", 1798700602000, &history);
    assert_int_equal(history.skips_count, 0);
}
