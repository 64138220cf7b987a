/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records diagnostics, so that a test can count them.
 *
 * Owner    the test; start/stop.
 * Thread   one.
 */
#ifndef SUPPORT_TRACE_RECORD_H
#define SUPPORT_TRACE_RECORD_H

#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/trace.h"

static inline void trace_record_add(void *data, enum trace_level level, const char *line)
{
    (void)level;
    CHECK(buffer_append(data, line, strlen(line) + 1) == ERR_OK);
}

static inline void trace_record_start(struct buffer *lines)
{
    buffer_init(lines, 1u << 20);
    trace_set_sink(trace_record_add, lines);
}

static inline void trace_record_stop(struct buffer *lines)
{
    trace_set_sink(NULL, NULL);
    buffer_deinit(lines);
}

/* The number of lines that contain `text`. */
static inline unsigned trace_record_count(const struct buffer *lines, const char *text)
{
    const char *base = (const char *)lines->base;
    unsigned count = 0;

    for (size_t at = 0; at < lines->size; at += strlen(base + at) + 1) {
        count += strstr(base + at, text) != NULL;
    }
    return count;
}

#endif
