/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/confinement_check.h"

#include <stdio.h>

#include "agent/node_doc.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { STEPS_SHOWN_MAX = 64 };

void confinement_check_add(
    struct confinement_check *check, struct bytes name, const struct doc *node)
{
    struct bytes steps = tree_text(GET(node, Node.metadata.annotations), NODE_DOC_SKIPPED);
    char others[48] = "";

    if (steps.size == 0) {
        return;
    }
    if (check->count++ > 0) {
        (void)snprintf(others, sizeof others, " (%u nodes skip a step)", check->count);
    }
    steps.size = steps.size < STEPS_SHOWN_MAX ? steps.size : STEPS_SHOWN_MAX;
    check->finding = (struct doctor_finding){.name = "confinement", .state = DOCTOR_WARNING};
    (void)snprintf(check->finding.text, sizeof check->finding.text,
        "the agent's child processes on %.*s run without these steps, which its kernel or "
        "container "
        "forbids: %.*s%s",
        TEXT_OF(name), TEXT_OF(steps), others);
    (void)snprintf(check->finding.next, sizeof check->finding.next, "kubectl describe node %.*s",
        TEXT_OF(name));
}

void confinement_check_report(
    const struct confinement_check *check, doctor_finding_fn on_finding, void *data)
{
    if (check->count > 0) {
        on_finding(data, &check->finding);
    }
}
