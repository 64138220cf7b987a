/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Diagnostics for operators: one line per happening on standard error.
 *
 * (The word "log" is kept for the replicated log.) Cores never trace; shells do, once per failure.
 *
 * Thread   any.
 * Limit    TRACE_LINE_MAX bytes per line; a longer one is cut.
 */
#ifndef BASE_TRACE_H
#define BASE_TRACE_H

#include <stdarg.h>
#include <stdbool.h>

struct env;

#define TRACE_LINE_MAX 1024

enum trace_level { TRACE_ERROR, TRACE_WARNING, TRACE_INFO, TRACE_DEBUG };

/* Where lines go instead of standard error; NULL restores that. */
typedef void (*trace_fn)(void *data, enum trace_level level, const char *line);
void trace_set_sink(trace_fn sink, void *data);

/* Begin each line on standard error with the time by this world's clock (RFC 3339, UTC), until that
 * is NULL, as at first. A sink gets lines without it. */
void trace_set_clock(struct env *env);

/* Drop what is less important than `level`; TRACE_INFO at first. */
void trace_set_level(enum trace_level level);

/* Print each line on standard error as a JSON object: time (if there is a clock), level, component
 * and message. A sink still gets plain lines. */
void trace_set_json(bool is_json);

/* `who` names the part that speaks: "log", "peer 2", "store". */
__attribute__((format(printf, 3, 4))) void trace(
    enum trace_level level, const char *who, const char *format, ...);

#endif
