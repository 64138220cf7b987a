/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of the continuous backup, for reckon status and reckon doctor.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_RECOVERY_BACKUP_STATUS_H
#define CLI_RECOVERY_BACKUP_STATUS_H

#include "cli/console.h"
#include "cli/doctor/doctor_machine_linux.h"

/* Only the leader uploads backups, so replace a follower's `record->backup` with the leader's. */
void backup_status_ask_leader(const struct console *console, struct status_record *record);

/* Describe a backup that is configured. */
void backup_status_describe(const struct status_backup *status, struct doctor_finding *out_finding);

/* Describe the periods that the backup cannot restore. Returns false if it has none. */
bool backup_status_describe_gaps(
    const struct status_backup_gaps *gaps, struct doctor_finding *out_finding);

#endif
