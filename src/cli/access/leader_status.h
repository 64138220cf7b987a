/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks the leader for its status, because only it runs the controllers and the backup.
 *
 * Thread   one; blocks for at most 2 s.
 */
#ifndef CLI_ACCESS_LEADER_STATUS_H
#define CLI_ACCESS_LEADER_STATUS_H

#include "cli/console.h"

/* `record` is the status of the server behind `console`. Returns false if no leader answers. */
bool leader_status_ask(const struct console *console, const struct status_record *record,
    struct status_record *out_leader);

#endif
