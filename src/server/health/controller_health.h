/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controllers' conflicts and stalled keys, as Prometheus metrics and for the server's status.
 *
 * Thread   any: pure functions.
 */
#ifndef SERVER_HEALTH_CONTROLLER_HEALTH_H
#define SERVER_HEALTH_CONTROLLER_HEALTH_H

#include "controllers/retry/crew_retry.h"
#include "log/status_pack.h"

/* ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err controller_health_write_metrics(
    const struct crew_retry_report *report, struct buffer *out);

struct status_controllers controller_health_status(const struct crew_retry_report *report);

#endif
