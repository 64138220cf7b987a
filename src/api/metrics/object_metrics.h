/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prometheus metrics about objects, with the names that kube-state-metrics uses
 * (object_metrics.def), so a cluster does not need that component.
 *
 * The series form a list, grouped by kind. The text format requires all samples of a series to be
 * adjacent, so the caller iterates over the objects of a kind once per series. Only the part of the
 * object that the series needs is read.
 *
 * Thread   any: pure functions.
 */
#ifndef API_METRICS_OBJECT_METRICS_H
#define API_METRICS_OBJECT_METRICS_H

#include "base/arena.h"
#include "base/metric_text.h"
#include "state/object.h"

/*
 * The allowlists of exported labels and annotations, in the syntax of kube-state-metrics:
 * "pods=[app,team],nodes=[*]"; empty: none.
 */
struct object_metrics_allowed {
    struct bytes labels, annotations;
    bool hides_contents; /* Omit the annotations into which tools copy an object's contents. */
};

/* How many series there are. */
unsigned object_metrics_count(void);

/* The group and resource that the series with this index describes, as static strings. */
void object_metrics_kind(unsigned index, const char **out_group, const char **out_resource);

/* Begin the series. False: it is not exported. */
bool object_metrics_begin(
    unsigned index, const struct object_metrics_allowed *allowed, struct metric_text *text);

/*
 * Append the object's samples, skipping unreadable values. `scratch` is used only during the call.
 */
void object_metrics_write(unsigned index, const struct object *object,
    const struct object_metrics_allowed *allowed, struct arena *scratch, struct metric_text *text);

#endif
