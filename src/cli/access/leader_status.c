/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/access/leader_status.h"

#include "base/auto.h"

enum { LEADER_TIMEOUT_S = 2 };

bool leader_status_ask(const struct console *console, const struct status_record *record,
    struct status_record *out_leader)
{
    AUTO(console_close) struct console other = {0};
    struct arguments arguments = *console->arguments;
    struct error ignored = {0};

    arguments.server = record->replica.leader_address;
    arguments.timeout = LEADER_TIMEOUT_S;
    return record->replica.leader_id != 0 && console_open(&other, &arguments, &ignored) == ERR_OK &&
           console_status(&other, out_leader, &ignored) == ERR_OK;
}
