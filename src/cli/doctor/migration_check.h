/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds an unfinished takeover or handback on this machine (docs/internals/formats/takeover.md).
 *
 * Thread   one; blocking.
 */
#ifndef CLI_DOCTOR_MIGRATION_CHECK_H
#define CLI_DOCTOR_MIGRATION_CHECK_H

#include "cli/doctor/doctor_machine_linux.h"

/* Reports nothing if there is none. */
void migration_check_run(const char *kubernetes_dir, doctor_finding_fn on_finding, void *data);

#endif
