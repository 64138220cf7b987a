/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the API is asked for an autoscaler's metric that others serve.
 *
 * Thread   any: a pure function.
 */
#ifndef SERVER_METRIC_QUESTION_H
#define SERVER_METRIC_QUESTION_H

#include "schema/label_selector.h"
#include "schema/tree.h"
#include "state/view.h"

/* The path and query for `metric` of an autoscaler in `namespace` whose target selects `pods`.
 * ERR_NOT_FOUND: no APIService has the metric's group; ERR_INVALID: it is of an object whose kind
 * is not known; ERR_MALFORMED: a selector; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err metric_question_path(const struct view *view, struct bytes namespace,
    const struct label_selector *pods, const struct doc *metric, struct arena *arena,
    struct bytes *out_path);

#endif
