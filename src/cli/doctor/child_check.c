/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/child_check.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"

#define RUNTIME_PREFIX "reckon://"

static void add_pulls(struct child_check_pulls *pulls, struct bytes name, struct bytes annotation)
{
    const uint32_t slow = child_health_read_count(annotation, CHILD_HEALTH_SLOW_PULLS);
    const uint32_t waiting = child_health_read_count(annotation, CHILD_HEALTH_WAITING_PULLS);

    if (slow == 0 && waiting == 0) {
        return;
    }
    if (pulls->count++ == 0 || waiting > pulls->waiting) {
        pulls->slow = slow;
        pulls->waiting = waiting;
        (void)snprintf(pulls->node, sizeof pulls->node, "%.*s", TEXT_OF(name));
    }
}

void child_check_add(struct child_check *check, struct bytes name, const struct doc *node)
{
    const struct bytes version = GET_TEXT(node, Node.status.nodeInfo.containerRuntimeVersion);
    const struct bytes failed =
        tree_text(GET(node, Node.metadata.annotations), CHILD_HEALTH_ANNOTATION);
    const struct doc *ready = condition_find(node, "Ready");

    if (!text_begins(version, RUNTIME_PREFIX)) {
        return;
    }
    if (ready == NULL || TEXT_IS(ready, NodeCondition.status, "Unknown")) {
        check->unknown++;
        return;
    }
    check->known++;
    add_pulls(&check->pulls, name, failed);
    for (size_t i = 0; i < CHILD_HEALTH_KINDS; i++) {
        const enum child_state state = child_health_read(failed, i);
        struct child_check_kind *kind = &check->kinds[i];

        kind->count += state != CHILD_WORKING;
        if (state > kind->state) {
            kind->state = state;
            (void)snprintf(kind->node, sizeof kind->node, "%.*s", TEXT_OF(name));
        }
    }
}

static struct doctor_finding describe_failure(const struct child_check_kind *kind, const char *name)
{
    const bool is_down = kind->state == CHILD_DOWN;
    struct doctor_finding finding = {.name = "children",
        .state = is_down ? DOCTOR_ERROR : DOCTOR_WARNING,
        .next = "kubectl get events -A --field-selector reason=ChildProcessFailed"};
    char others[48] = "";

    if (kind->count > 1) {
        (void)snprintf(others, sizeof others, " (it has failed on %u nodes)", kind->count);
    }
    (void)snprintf(finding.text, sizeof finding.text, "%s on %s %s%s", name, kind->node,
        is_down ? "has failed, and no replacement has answered yet"
                : "has failed in the last 10 minutes, and was replaced",
        others);
    return finding;
}

static struct doctor_finding describe_pulls(const struct child_check_pulls *pulls)
{
    struct doctor_finding finding = {.name = "children",
        .state = DOCTOR_WARNING,
        .next = "kubectl get events -A | grep -E 'PullSlow|PullWaiting'"};
    char others[48] = "";

    if (pulls->count > 1) {
        (void)snprintf(others, sizeof others, " (pulls are delayed on %u nodes)", pulls->count);
    }
    (void)snprintf(finding.text, sizeof finding.text,
        "image pulls on %s have taken over a minute: %u running, %u waiting for others%s",
        pulls->node, pulls->slow, pulls->waiting, others);
    return finding;
}

static void append(struct doctor_finding *finding, const char *first, const char *second)
{
    const size_t size = strlen(finding->text);

    (void)snprintf(finding->text + size, sizeof finding->text - size, "%s%s", first, second);
}

void child_check_report(const struct child_check *check, doctor_finding_fn on_finding, void *data)
{
    struct doctor_finding working = {.name = "children"};
    char unknown[96];

    for (size_t i = 0; i < CHILD_HEALTH_KINDS && check->known > 0; i++) {
        if (check->kinds[i].state != CHILD_WORKING) {
            const struct doctor_finding failure =
                describe_failure(&check->kinds[i], child_health_name(i));

            on_finding(data, &failure);
        } else {
            append(&working, working.text[0] == '\0' ? "no failure in the last 10 minutes: " : ", ",
                child_health_name(i));
        }
    }
    if (check->pulls.count > 0) {
        const struct doctor_finding delay = describe_pulls(&check->pulls);

        on_finding(data, &delay);
    }
    if (check->unknown > 0) {
        (void)snprintf(unknown, sizeof unknown, "unknown on %u of %u nodes, whose agent is silent",
            check->unknown, check->unknown + check->known);
        append(&working, working.text[0] == '\0' ? "" : "; ", unknown);
    }
    if (working.text[0] != '\0') {
        on_finding(data, &working);
    }
}
