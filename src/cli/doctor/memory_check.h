/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Names the user who holds most of each server's memory budget.
 *
 * Thread   any: a pure function.
 */
#ifndef CLI_DOCTOR_MEMORY_CHECK_H
#define CLI_DOCTOR_MEMORY_CHECK_H

#include "cli/doctor/doctor_machine_linux.h"
#include "cli/recovery/member_survey.h"

/* Warn of each server that limits that user. If none does, report the server that has least free.
 * Servers before version 0.12.0 do not tell. */
void memory_check_run(const struct member_survey *survey, doctor_finding_fn on_finding, void *data);

#endif
