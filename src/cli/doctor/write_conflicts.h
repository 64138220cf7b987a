/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds two writers that keep undoing each other's changes to a field.
 *
 * Thread   one; blocks while it reads the log.
 * Limit    the last 4,000 entries; the 5 objects with the most reversals are reported.
 */
#ifndef CLI_DOCTOR_WRITE_CONFLICTS_H
#define CLI_DOCTOR_WRITE_CONFLICTS_H

#include "cli/console.h"
#include "cli/doctor/doctor_machine_linux.h"

/* Report the conflicts of the last 10 minutes, or that there are none, or why that is unknown. */
void write_conflicts_check(struct console *console, doctor_finding_fn on_finding, void *data);

#endif
