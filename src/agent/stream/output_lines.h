/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A container's output as its conmon writes it down, line by line, and as people get it.
 *
 *   2026-12-18T15:04:05.123456789+00:00 stdout F a whole line
 *   2026-12-18T15:04:05.123456789+00:00 stderr P a part; the next one of stderr goes on with it
 *
 * That is the format of the CRI: time, stream, tag, text.
 *
 * Owner    the caller's storage; nothing is allocated.
 * Thread   one at a time: a pure state machine.
 * Limit    OUTPUT_LINE_MAX bytes of a line on disk; a longer one, and one that is in no such form,
 *          is not shown.
 */
#ifndef AGENT_STREAM_OUTPUT_LINES_H
#define AGENT_STREAM_OUTPUT_LINES_H

#include "base/buffer.h"
#include "schema/moment.h"

#define OUTPUT_LINE_MAX (32u << 10)

/* What of it is wanted: v1.PodLogOptions. */
struct output_filter {
    bool has_timestamps;
    bool hides_stdout, hides_stderr;
    bool has_since;
    struct moment since; /* Only lines written at that time and later. */
    bool has_limit;
    uint64_t limit; /* Bytes of text in all. */
};

struct output_lines {
    struct output_filter filter;
    uint64_t shown;    /* Bytes of text so far. */
    bool is_within[2]; /* Of stdout and stderr: the next text goes on with a line. */
    bool is_skipping;  /* Inside a line that is too long. */
    bool is_done;      /* A limit was reached: nothing more will be shown. */
    uint64_t left;     /* Lines that may still be shown; 0: no limit. */
};

void output_lines_init(struct output_lines *lines, const struct output_filter *filter);

/* Show at most `count` lines. Call it before the first output_lines_decode(). */
void output_lines_limit(struct output_lines *lines, uint64_t count);

/* Read the whole lines at the beginning of `input` and append their text to `text`; says how many
 * bytes were used. ERR_TOO_BIG, ERR_NO_MEMORY: `text` cannot take it. */
MUST_USE enum err output_lines_decode(
    struct output_lines *lines, struct bytes input, struct buffer *text, size_t *out_used);

/* The search for the place where the last lines begin. */
struct output_tail {
    uint64_t left; /* Lines that are wanted and not found yet. */
    bool hides_stdout, hides_stderr;
    bool has_begun; /* A line was seen. */
};

/* Look at the piece of a file that ends where the last one looked at began; `is_first`: nothing
 * stands before it. True where the place is in there, at `out_at`; else look next at what ends
 * there. */
bool output_tail_find(struct output_tail *tail, struct bytes piece, bool is_first, size_t *out_at);

#endif
