/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports HorizontalPodAutoscalers whose status says that they lack a metric or cannot scale.
 *
 * Thread   that of the console.
 */
#ifndef CLI_DOCTOR_AUTOSCALER_CHECK_H
#define CLI_DOCTOR_AUTOSCALER_CHECK_H

#include "base/doc.h"
#include "cli/console.h"
#include "cli/doctor/doctor_machine_linux.h"
#include "state/object_key.h"

enum autoscaler_problem {
    AUTOSCALER_LACKS_METRIC,
    AUTOSCALER_CANNOT_SCALE,
    AUTOSCALER_IS_UNKNOWN, /* It has no conditions yet. */
    AUTOSCALER_PROBLEMS
};

/* Begins zeroed. */
struct autoscaler_check {
    unsigned count;
    struct {
        unsigned count;
        struct doctor_finding example; /* About the first one. */
    } problems[AUTOSCALER_PROBLEMS];
};

/* Examine one autoscaler. */
void autoscaler_check_add(
    struct autoscaler_check *check, const struct object_key *key, const struct doc *autoscaler);

/* Report the problems, or that there are none. Reports nothing without autoscalers. */
void autoscaler_check_report(
    const struct autoscaler_check *check, doctor_finding_fn on_finding, void *data);

/* Examine and report all autoscalers of the cluster. Fails like console_query_read(). */
MUST_USE enum err autoscaler_check_run(
    struct console *console, doctor_finding_fn on_finding, void *data, struct error *error);

#endif
