/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The FlowSchemas of a view, compiled for classifying requests.
 *
 * A missing `exempt` or `catch-all` object is replaced by its default. If the view has no
 * FlowSchema at all, as below cluster level 7, all defaults apply.
 *
 * Owner    the caller's storage; it keeps no reference to the view.
 * Thread   one at a time.
 * Limit    FLOW_SCHEMAS_MEMORY_MAX bytes for the objects of both kinds.
 */
#ifndef API_FAIRNESS_FLOW_SCHEMAS_H
#define API_FAIRNESS_FLOW_SCHEMAS_H

#include "api/fairness/fairness.h"
#include "api/fairness/fairness_metrics.h"
#include "security/rbac.h"
#include "state/view.h"

#define FLOW_SCHEMAS_MEMORY_MAX (32u << 20)

enum flow_distinguisher { FLOW_BY_NOTHING, FLOW_BY_USER, FLOW_BY_NAMESPACE };

struct flow_schema {
    struct bytes name;
    int64_t precedence;
    enum flow_distinguisher distinguisher;
    struct fairness_level *level;
    struct fairness_series *series;
    struct bytes headers; /* Response header lines with the UIDs; empty for a missing object. */
    struct flow_subject *subjects; /* The subjects of all its rules. */
    uint32_t subjects_count;
};

struct flow_schemas {
    struct arena arena;
    struct flow_schema *items; /* Sorted by precedence; omits schemas whose level is missing. */
    uint32_t count;
};

/* Load `schemas`, which may be zeroed, and the priority levels of `fairness` from `view`, or from
 * the defaults if it is NULL. On ERR_TOO_BIG, ERR_NO_MEMORY or ERR_CORRUPT, `schemas` is empty. */
MUST_USE enum err flow_schemas_read(struct flow_schemas *schemas, const struct view *view,
    struct fairness *fairness, struct fairness_metrics *metrics);

/* Accepts a zeroed struct. */
void flow_schemas_deinit(struct flow_schemas *schemas);

/* The first schema that matches, else `catch-all`. NULL only if there are no schemas. */
const struct flow_schema *flow_schemas_match(const struct flow_schemas *schemas,
    const struct rbac_user *user, const struct rbac_action *action);

#endif
