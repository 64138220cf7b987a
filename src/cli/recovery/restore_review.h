/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists what needs an operator's attention after a restore or recovery: nodes that have not
 * reconnected, volumes that differ from the nodes' disks, and Jobs that may run twice.
 *
 * Thread   one; blocking.
 * Limit    Jobs and CronJobs are listed for 24 hours. The rest is listed until it is resolved.
 */
#ifndef CLI_RECOVERY_RESTORE_REVIEW_H
#define CLI_RECOVERY_RESTORE_REVIEW_H

#include "cli/console.h"
#include "cli/doctor/doctor_machine_linux.h"
#include "state/view.h"

/* Report the findings of a running cluster; none if it was never restored. */
MUST_USE enum err restore_review_check(
    struct console *console, doctor_finding_fn on_finding, void *data, struct error *error);

/* Give the nodes a few seconds to reconnect, then print those findings. */
MUST_USE enum err restore_review_print_running(struct console *console, struct error *error);

/* Print what is known without the nodes, from a state or a data directory that was just restored.
 * A failure is printed as a warning. */
void restore_review_print_stopped(struct env *env, const struct view *view);
void restore_review_print_directory(struct env *env, const char *dir);

/* Get the cluster's incarnation, which is 0 if it was never restored. */
MUST_USE enum err restore_review_incarnation(
    struct console *console, uint64_t *out_incarnation, struct error *error);

#endif
