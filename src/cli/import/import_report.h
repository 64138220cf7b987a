/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the user's report of an import from its plan and the server's results.
 *
 * Owner    the strings belong to the plan's arena.
 * Thread   any: pure functions.
 */
#ifndef CLI_IMPORT_IMPORT_REPORT_H
#define CLI_IMPORT_IMPORT_REPORT_H

#include "cli/import/import_plan.h"

/* The lists are arrays of lines. */
struct import_report {
    struct doc refused;     /* Objects that cannot be imported. */
    struct doc differences; /* Objects that would not run as they do in the source. */
    struct doc duplicates;  /* Work that would start while the source still does it. */
    struct doc volumes;     /* Data that has to be moved. */
    struct doc left_out;    /* The number of skipped objects for each reason. */
    uint32_t created, existing;
};

/* Build the report. An allocation failure is recorded in plan->tree.err. */
void import_report_make(struct import_plan *plan, struct import_report *out_report);

#endif
