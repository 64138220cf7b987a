/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of the incidents query that turn an analysis into the result.
 */
#ifndef HISTORY_INCIDENTS_RESULT_INCIDENTS_RESULT_H
#define HISTORY_INCIDENTS_RESULT_INCIDENTS_RESULT_H

#include "history/incidents/incidents_analysis.h"

/* incidents_diagnose.c: returns the incident at the end of the chain of `through`; NULL: error. */
struct incident *incidents_diagnose(struct incident_search *search, struct incident *incident);

/* incidents_finding.c: set the diagnosis from the analysis. */
void incidents_conclude(struct incident_analysis *analysis, struct incident_diagnosis *diagnosis);

/* incidents_undo.c: set "cause", with the command that undoes it, and "release". */
void incidents_offer_undo(
    struct incident_search *search, const struct incident *origin, struct doc *item);

/* -- incidents_outage.c ------------------------------------------------------------------------ */

/* Analyse the incidents, and set "items" and "more". */
void incidents_report(struct incident_search *search, struct doc *answer);

/* Build an object with the keys "revision" and "time". */
struct doc incidents_describe_time(struct tree *tree, uint64_t revision, uint64_t time_ms);

#endif
