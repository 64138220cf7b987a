/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/memory_check.h"

#include <inttypes.h>
#include <stdio.h>

enum { MIB_SHIFT = 20 };

static struct doctor_finding describe(const struct status_record *record)
{
    const struct memory_report *memory = &record->memory;
    struct doctor_finding finding = {.name = "memory"};
    enum memory_use most = MEMORY_CONNECTIONS;
    uint64_t held = 0;

    if (!memory->is_limited) {
        (void)snprintf(finding.text, sizeof finding.text,
            "server %" PRIu64 " uses %" PRIu64 " MiB of its memory budget of %" PRIu64 " MiB",
            record->replica.id, memory->used >> MIB_SHIFT, memory->budget >> MIB_SHIFT);
        return finding;
    }
    for (unsigned use = 0; use < MEMORY_USES; use++) {
        held += memory->held[use];
        most = memory->held[use] > memory->held[most] ? use : most;
    }
    finding.state = DOCTOR_WARNING;
    (void)snprintf(finding.text, sizeof finding.text,
        "server %" PRIu64 " refuses new watches of %s, who holds %" PRIu64
        " MiB of its memory budget of %" PRIu64 " MiB, mostly for %s%s",
        record->replica.id, memory->user, held >> MIB_SHIFT, memory->budget >> MIB_SHIFT,
        memory_user_use_name(most), most == MEMORY_CONNECTIONS ? " and watches" : "");
    return finding;
}

void memory_check_run(const struct member_survey *survey, doctor_finding_fn on_finding, void *data)
{
    const struct status_record *fullest = NULL;
    bool has_warned = false;
    struct doctor_finding finding;

    for (uint32_t i = 0; i < survey->asked->replica.members_count; i++) {
        const struct status_record *record = &survey->records[i];

        if (!survey->has_answered[i] || record->memory.budget == 0) {
            continue;
        }
        if (record->memory.is_limited) {
            finding = describe(record);
            on_finding(data, &finding);
            has_warned = true;
        }
        if (fullest == NULL || record->memory.budget + fullest->memory.used <
                                   fullest->memory.budget + record->memory.used) {
            fullest = record;
        }
    }
    if (!has_warned && fullest != NULL) {
        finding = describe(fullest);
        on_finding(data, &finding);
    }
}
