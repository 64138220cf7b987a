/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The standard Prometheus process metrics.
 *
 * Thread   any; reads /proc/self, which takes some microseconds.
 */
#ifndef BASE_ENV_METRICS_H
#define BASE_ENV_METRICS_H

#include "base/metric_text.h"

/* `version` is the implemented Kubernetes version, such as "v1.36.0+...". Metrics that cannot be
 * read are omitted. */
void env_metrics_write(struct metric_text *text, const char *version);

/* Only the start time of the process. */
void env_metrics_write_start(struct metric_text *text);

#endif
