/* SPDX-License-Identifier: Apache-2.0 */
/* At work they are tested with server_test and witness_keeper_test: here, that what was never
 * opened can be closed. */
#include "server/history/history_hosts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void what_was_never_opened_can_be_closed(void **cmocka_state)
{
    struct history_hosts hosts = {0};

    (void)cmocka_state;
    history_hosts_forget(&hosts);
    history_hosts_close(&hosts);
    history_hosts_close(&hosts);
    history_hosts_deinit(&hosts);
    assert_int_equal(witness_keeper_stat(hosts.witness).state, STATUS_WITNESS_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_never_opened_can_be_closed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
