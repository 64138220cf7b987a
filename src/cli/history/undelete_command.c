/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon undelete: what was deleted is there again, as the same object.
 */
#include "cli/history/rollback_command.h"

enum exit_code run_undelete(const struct arguments *arguments)
{
    return rollback_command_run(arguments, true);
}
