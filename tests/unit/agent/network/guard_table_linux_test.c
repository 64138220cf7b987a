/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/guard_table_linux.h"

#include <sched.h>

#include "agent/network/nftables_linux.h"
#include "base/auto.h"
#include "unit/unit.h"

static void check_family(bool is_v6, const char *list)
{
    static const char *const parts[] = {"flags owner",
        "hook forward priority filter + 1; policy accept", "ct state ! new accept",
        "ct mark & 0x00001000 == 0x00001000 accept", "iifname \"pods0\" drop",
        "oifname \"pods0\" drop"};
    AUTO(guard_table_close) struct guard_table table = {0};
    AUTO(guard_table_close) struct guard_table second = {0};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 16};
    const char *rest;

    assert_int_equal(guard_table_open(&table, is_v6, "pods0", NULL), ERR_OK);
    assert_int_equal(guard_table_open(&second, is_v6, "pods0", NULL), ERR_UNSUPPORTED);
    assert_int_equal(nftables_run("flush ruleset", NULL), ERR_OK);
    assert_int_equal(nftables_ask(list, &text, NULL), ERR_OK);
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    rest = (const char *)text.base;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0] && rest != NULL; i++) {
        rest = strstr(rest, parts[i]);
    }
    if (rest == NULL) {
        fail_msg("unexpected rules: %s", text.base);
    }
    guard_table_close(&table);
    assert_int_equal(nftables_run(list, NULL), ERR_UNSUPPORTED);
}

TEST(the_table_survives_a_flush_and_ends_with_its_owner)
{
    assert_int_equal(unshare(CLONE_NEWNET), 0);
    check_family(false, "list table ip reckon-guard");
    check_family(true, "list table ip6 reckon-guard");
}
