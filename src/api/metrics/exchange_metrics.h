/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The group metrics.k8s.io: what nodes and pods use, made for each answer of their own objects and
 * of what the agents measured last (Measurement, schema/measurement.h).
 *
 * Owner    only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_METRICS_EXCHANGE_METRICS_H
#define API_METRICS_EXCHANGE_METRICS_H

#include "api/exchange_impl.h"

/* Whether the route leads there. */
bool exchange_has_metrics(const struct exchange *exchange);

/* The NodeMetrics or PodMetrics of `object`, a Node or Pod of exchange->view. ERR_NOT_FOUND: the
 * node is silent, or there is nothing measured of it yet. */
MUST_USE enum err exchange_metrics_doc(struct exchange *exchange, const struct object *object,
    struct arena *arena, struct doc *out_doc);

#endif
