/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks for reckon doctor whether nodes could confine their child processes.
 *
 * Owner    the caller's storage, zeroed at first.
 * Thread   any: pure functions.
 */
#ifndef CLI_DOCTOR_CONFINEMENT_CHECK_H
#define CLI_DOCTOR_CONFINEMENT_CHECK_H

#include "base/doc.h"
#include "cli/doctor/doctor_machine_linux.h"

struct confinement_check {
    uint32_t count;                /* Nodes that have skipped a step. */
    struct doctor_finding finding; /* About the last of them. */
};

/* `name` is separate, because a stored object has it only in its key. */
void confinement_check_add(
    struct confinement_check *check, struct bytes name, const struct doc *node);

/* Warn if any of the nodes has skipped a step. */
void confinement_check_report(
    const struct confinement_check *check, doctor_finding_fn on_finding, void *data);

#endif
