/* SPDX-License-Identifier: Apache-2.0 */
/* tests/e2e/contention asks a follower that has a leader. */
#include "cli/access/leader_status.h"

#include "unit/unit.h"

TEST(a_server_without_a_leader_has_nobody_to_ask)
{
    const struct console console = {.arguments = &(struct arguments){0}};
    const struct status_record record = {.replica = {.id = 1}};
    struct status_record leader;

    assert_false(leader_status_ask(&console, &record, &leader));
}
