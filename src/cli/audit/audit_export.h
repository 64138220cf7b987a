/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon log export --format audit: prints the log of a running cluster, or of a stopped server, as
 * audit events.
 */
#ifndef CLI_AUDIT_AUDIT_EXPORT_H
#define CLI_AUDIT_AUDIT_EXPORT_H

#include "cli/arguments.h"

/* The caller has checked that --last, --from and --to agree. */
enum exit_code audit_export_run(const struct arguments *arguments);

#endif
