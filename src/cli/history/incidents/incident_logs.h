/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the last log lines of failing containers for `reckon incidents`. The client does this with
 * kubectl, so that the user's own permissions apply. The lines are only shown: the diagnosis
 * does not depend on them.
 *
 * Thread   one, which blocks.
 * Limit    INCIDENT_LOGS_MAX containers.
 */
#ifndef CLI_HISTORY_INCIDENTS_INCIDENT_LOGS_H
#define CLI_HISTORY_INCIDENTS_INCIDENT_LOGS_H

#include "cli/history/kubectl/kubectl_call.h"
#include "schema/tree.h"

#define INCIDENT_LOGS_MAX 8

/* Read the logs that the answer of `call` names in "log" and "pathLogs", and add "lines" or
 * "unreadable" to them. For a mirror, `source` is the cluster that has the logs, and the reasons
 * for failures are printed. Otherwise it is NULL. */
void incident_logs_attach(struct kubectl_call call, const struct kubectl_call *source,
    struct tree *tree, struct doc *answer);

/* Whether the line states the error above a stack trace, as Go's "panic:" does. */
bool incident_logs_is_headline(struct bytes line);

/* The last ten lines of a log, after the last headline if that is earlier. Tabs become spaces. */
struct doc incident_logs_excerpt(struct tree *tree, struct bytes log);

#endif
