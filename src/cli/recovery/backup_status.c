/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/backup_status.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/timestamp.h"
#include "cli/access/leader_status.h"

enum { AGE_WARNING_MS = 10000 };

void backup_status_ask_leader(const struct console *console, struct status_record *record)
{
    struct status_record leader;

    if (record->backup.state != STATUS_BACKUP_STANDBY ||
        record->replica.leader_id == record->replica.id ||
        !leader_status_ask(console, record, &leader)) {
        return;
    }
    record->backup = leader.backup;
    if (leader.backup.state == STATUS_BACKUP_NONE) {
        record->backup.state = STATUS_BACKUP_FAILING;
        snprintf(record->backup.error, sizeof record->backup.error,
            "the leader, server %" PRIu64 ", has no --backup-to", leader.replica.id);
    }
}

void backup_status_describe(const struct status_backup *status, struct doctor_finding *out_finding)
{
    struct doctor_finding finding = {.name = "backup"};
    uint64_t age_s = status->age_ms / 1000;

    if (status->state == STATUS_BACKUP_FAILING) {
        finding.state = DOCTOR_ERROR;
        snprintf(finding.text, sizeof finding.text,
            "the backup is failing and %" PRIu64 " s behind: %.*s", age_s,
            (int)sizeof finding.text - 64, status->error);
    } else if (status->state == STATUS_BACKUP_STANDBY) {
        finding.state = DOCTOR_WARNING;
        snprintf(finding.text, sizeof finding.text,
            "the backup's age is unknown, because no leader answers");
    } else {
        finding.state = status->age_ms > AGE_WARNING_MS ? DOCTOR_WARNING : finding.state;
        snprintf(finding.text, sizeof finding.text, "the backup is %" PRIu64 " s behind; %s", age_s,
            status->state == STATUS_BACKUP_OK ? "a restore needs the key from reckon backup key"
                                              : "it is starting");
    }
    if (finding.state != DOCTOR_FINE) {
        snprintf(finding.next, sizeof finding.next, "journalctl -u reckon-server -g backup");
    }
    *out_finding = finding;
}

bool backup_status_describe_gaps(
    const struct status_backup_gaps *gaps, struct doctor_finding *out_finding)
{
    struct doctor_finding finding = {
        .name = "backup", .state = DOCTOR_WARNING, .next = "reckon backup list DESTINATION"};
    char from[TIMESTAMP_SIZE + 1] = "?", to[TIMESTAMP_SIZE + 1] = "?", count[64] = "a gap:";

    if (gaps->count == 0) {
        return false;
    }
    if (gaps->from_ms < TIMESTAMP_MS_MAX && gaps->to_ms < TIMESTAMP_MS_MAX) {
        timestamp_write(gaps->from_ms, from);
        timestamp_write(gaps->to_ms, to);
    }
    if (gaps->count > 1) {
        (void)snprintf(count, sizeof count, "%" PRIu64 " gaps; in the newest,", gaps->count);
    }
    (void)snprintf(finding.text, sizeof finding.text,
        "the backup has %s the history of revisions %" PRIu64 " to %" PRIu64
        " is missing, between %s and %s",
        count, gaps->first_revision, gaps->last_revision, from, to);
    *out_finding = finding;
    return true;
}
