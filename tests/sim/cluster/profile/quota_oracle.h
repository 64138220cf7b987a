/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks ResourceQuotas against the test's own count, which follows Kubernetes' page "Resource
 * Quotas" and shares no code with quota admission.
 *
 * Thread   one.
 * Limit    quotas without scopes, and pods without init containers or overhead. A resource that the
 *          test cannot count fails the run.
 */
#ifndef SIM_CLUSTER_PROFILE_QUOTA_ORACLE_H
#define SIM_CLUSTER_PROFILE_QUOTA_ORACLE_H

#include "sim/cluster/cluster_queries.h"

/* Check that an entry which takes more of a resource leaves its usage within every hard limit. */
void quota_oracle_check_entry(struct cluster_queries *look, const struct change_list *changes);

/* Returns how the quota's status.used differs from the count, or NULL if it does not. The text
 * lives in the arena of `look`. */
const char *quota_oracle_find_drift(struct cluster_queries *look, const struct object *quota);

#endif
