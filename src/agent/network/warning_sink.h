/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A callback through which the node's network components report an object that they cannot program.
 * The agent records a Warning event on the object.
 *
 * Thread   loop thread.
 */
#ifndef AGENT_NETWORK_WARNING_SINK_H
#define AGENT_NETWORK_WARNING_SINK_H

#include "base/doc.h"

/* How often such an object is retried and reported again. */
#define WARNING_SINK_RETRY_MS 600000

/* Arguments live until the call returns. */
typedef void (*warning_fn)(void *data, const struct doc *object, const char *message);

struct warning_sink {
    warning_fn on_warning; /* NULL: nothing is reported. */
    void *data;
};

static inline void warning_sink_report(
    const struct warning_sink *sink, const struct doc *object, const char *message)
{
    if (sink->on_warning != NULL) {
        sink->on_warning(sink->data, object, message);
    }
}

#endif
