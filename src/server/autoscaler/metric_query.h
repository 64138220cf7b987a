/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the request path for an autoscaler's custom or external metric.
 *
 * Thread   any: a pure function.
 */
#ifndef SERVER_AUTOSCALER_METRIC_QUERY_H
#define SERVER_AUTOSCALER_METRIC_QUERY_H

#include "schema/label_selector.h"
#include "schema/tree.h"
#include "state/view.h"

/* The path and query for `metric` of an autoscaler in `namespace` whose target selects `pods`.
 * Returns ERR_NOT_FOUND if no APIService serves the metric's group, ERR_INVALID if the described
 * object's kind is unknown, ERR_MALFORMED for a bad selector, ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err metric_query_path(const struct view *view, struct bytes namespace,
    const struct label_selector *pods, const struct doc *metric, struct arena *arena,
    struct bytes *out_path);

#endif
