/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The check of `reckon doctor` that reports each kind of the agent's child processes.
 *
 * Owner    the caller's storage, zeroed at first.
 * Thread   any: pure functions.
 */
#ifndef CLI_DOCTOR_CHILD_CHECK_H
#define CLI_DOCTOR_CHILD_CHECK_H

#include "agent/confinement/child_health.h"
#include "base/doc.h"
#include "cli/doctor/doctor_machine_linux.h"

struct child_check {
    uint32_t known;   /* Nodes that report their children. */
    uint32_t unknown; /* Agents that are too old for that, or silent. */
    struct child_check_kind {
        uint32_t count;         /* Nodes on which it has failed. */
        enum child_state state; /* The worst, and a node that has it. */
        char node[256];
    } kinds[CHILD_HEALTH_KINDS];
    struct child_check_pulls {
        uint32_t count;         /* Nodes with delayed pulls. */
        uint32_t slow, waiting; /* Of the one where most pulls wait. */
        char node[256];
    } pulls;
};

/* `name` is separate, because a stored object has it only in its key. Kubelets are left out. */
void child_check_add(struct child_check *check, struct bytes name, const struct doc *node);

/* One finding for each kind that has failed, one for delayed pulls, and one for the rest. */
void child_check_report(const struct child_check *check, doctor_finding_fn on_finding, void *data);

#endif
