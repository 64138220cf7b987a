/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports how far back a server's history reaches, and whether its size limit, a missing snapshot
 * or damage shortens that.
 *
 * Thread   any: pure functions.
 */
#ifndef CLI_DOCTOR_RETENTION_CHECK_H
#define CLI_DOCTOR_RETENTION_CHECK_H

#include "cli/doctor/doctor_machine_linux.h"
#include "log/status_pack.h"

/* Reports nothing if the server does not tell. `now_ms` is the wall time. */
void retention_check_run(
    const struct status_record *record, uint64_t now_ms, doctor_finding_fn on_finding, void *data);

#endif
