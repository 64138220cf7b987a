/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/retention_check.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/timestamp.h"

enum { HOUR_MS = 3600000, DAY_MS = 24 * HOUR_MS };

void retention_check_run(
    const struct status_record *record, uint64_t now_ms, doctor_finding_fn on_finding, void *data)
{
    const struct status_history *history = &record->history;
    const uint64_t age_ms = now_ms > history->oldest_ms ? now_ms - history->oldest_ms : 0;
    struct doctor_finding finding = {.name = "history"};
    char time[TIMESTAMP_SIZE + 1];

    if (history->oldest_revision == 0 || history->oldest_ms >= TIMESTAMP_MS_MAX) {
        return;
    }
    timestamp_write(history->oldest_ms, time);
    if (history->is_cut_by_size) {
        finding.state = DOCTOR_WARNING;
        (void)snprintf(finding.text, sizeof finding.text,
            "reaches back only %" PRIu64 "d%" PRIu64 "h, to %s: --retention-size %" PRIu64
            " is too small for --retention-days %" PRIu64 "; raise the size, or lower the days",
            age_ms / DAY_MS, age_ms % DAY_MS / HOUR_MS, time, history->retention_bytes >> 20,
            history->retention_ms / DAY_MS);
    } else if (history->has_unreadable_states) {
        finding.state = DOCTOR_WARNING;
        (void)snprintf(finding.text, sizeof finding.text,
            "this server cannot read the states of all retained entries: its oldest state is from "
            "%s, revision %" PRIu64 "; another server or a continuous backup may have the rest",
            time, history->oldest_revision);
    } else if (record->replica.repair.is_damaged) {
        finding.state = DOCTOR_WARNING;
        (void)snprintf(finding.text, sizeof finding.text,
            "starts at %s, revision %" PRIu64
            ", but parts may be unreadable until the damage is repaired",
            time, history->oldest_revision);
    } else {
        (void)snprintf(finding.text, sizeof finding.text, "reaches back to %s, revision %" PRIu64,
            time, history->oldest_revision);
    }
    on_finding(data, &finding);
}
