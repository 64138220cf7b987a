/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/controller_check.h"

#include <stdio.h>

#include "cli/access/leader_status.h"

void controller_check_run(const struct console *console, const struct status_record *record,
    doctor_finding_fn on_finding, void *data)
{
    struct doctor_finding finding = {
        .name = "controllers", .text = "no reconcile has been failing for a minute"};
    struct status_record leader = *record;

    if (record->replica.leader_id != record->replica.id &&
        !leader_status_ask(console, record, &leader)) {
        finding.state = DOCTOR_WARNING;
        (void)snprintf(finding.text, sizeof finding.text, "unknown, because no leader answers");
    } else if (!leader.controllers.is_known) {
        return;
    } else if (leader.controllers.stalled > 0) {
        finding.state = DOCTOR_WARNING;
        (void)snprintf(finding.text, sizeof finding.text,
            "%u %s been failing for a minute or longer, such as %s", leader.controllers.stalled,
            leader.controllers.stalled == 1 ? "reconcile has" : "reconciles have",
            leader.controllers.example);
        (void)snprintf(finding.next, sizeof finding.next,
            "kubectl get events -A --field-selector type=Warning");
    }
    on_finding(data, &finding);
}
