/* SPDX-License-Identifier: Apache-2.0 */
#include "base/trace.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/env.h"
#include "base/env_stderr.h"
#include "base/timestamp.h"
#include "base/utf8.h"

static const char *const level_names[] = {
    [TRACE_ERROR] = "error",
    [TRACE_WARNING] = "warning",
    [TRACE_INFO] = "info",
    [TRACE_DEBUG] = "debug",
};

static pthread_mutex_t mutex =
    PTHREAD_MUTEX_INITIALIZER; /* Guards clock and sink, and its calls. */
static struct env *clock_env;
static bool prints_json;
static trace_fn sink;
static void *sink_data;
static size_t dropped; /* Lines since the last one that was printed. */
static atomic_int level_max = TRACE_INFO;

void trace_set_sink(trace_fn new_sink, void *data)
{
    CHECK(pthread_mutex_lock(&mutex) == 0);
    sink = new_sink;
    sink_data = data;
    CHECK(pthread_mutex_unlock(&mutex) == 0);
}

void trace_set_clock(struct env *env)
{
    CHECK(pthread_mutex_lock(&mutex) == 0);
    clock_env = env;
    CHECK(pthread_mutex_unlock(&mutex) == 0);
}

void trace_set_json(bool is_json)
{
    CHECK(pthread_mutex_lock(&mutex) == 0);
    prints_json = is_json;
    CHECK(pthread_mutex_unlock(&mutex) == 0);
}

void trace_set_level(enum trace_level level)
{
    atomic_store_explicit(&level_max, (int)level, memory_order_relaxed);
}

/* What a peer or a user wrote may stand in a line: it must not begin another one, nor steer a
 * terminal. */
static void make_printable(char *line, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        unsigned char byte = (unsigned char)line[i];

        if (byte < 0x20 || byte == 0x7f) {
            line[i] = '?';
        }
    }
}

/* A byte of a line takes at most three in JSON: those of U+FFFD, where it is not UTF-8. */
enum { JSON_TEXT_MAX = 3 * TRACE_LINE_MAX };

/* The inside of a JSON string for `text`, which has no control characters. */
static void escape(struct bytes text, char out[JSON_TEXT_MAX + 1])
{
    uint8_t valid[JSON_TEXT_MAX];
    size_t size = utf8_mend(text, valid, sizeof valid);

    for (size_t i = 0; i < size; i++) {
        if (valid[i] == '"' || valid[i] == '\\') {
            *out++ = '\\';
        }
        *out++ = (char)valid[i];
    }
    *out = '\0';
}

/* `line` is "LEVEL: WHO: MESSAGE", with the message at `message_at`. */
static int format_json(enum trace_level level, const char *line, size_t message_at,
    const char *moment, char *out, size_t size)
{
    size_t who_at = strlen(level_names[level]) + strlen(": ");
    char who[JSON_TEXT_MAX + 1], message[JSON_TEXT_MAX + 1];
    bool has_time = moment[0] != '\0';

    escape(bytes_of(line + who_at, message_at - who_at - strlen(": ")), who);
    escape(bytes_of_string(line + message_at), message);
    return snprintf(out, size, "{%s%s%s\"level\":\"%s\",\"component\":\"%s\",\"message\":\"%s\"}\n",
        has_time ? "\"time\":\"" : "", moment, has_time ? "\"," : "", level_names[level], who,
        message);
}

/* One write per line, so that lines of several processes do not mix. */
static bool print(enum trace_level level, const char *line, size_t message_at)
{
    char text[JSON_TEXT_MAX + 256];
    char moment[TIMESTAMP_MS_SIZE + 1] = "";
    int size;

    if (clock_env != NULL) {
        timestamp_write_ms(env_wall_ms(clock_env), moment);
    }
    size = prints_json ? format_json(level, line, message_at, moment, text, sizeof text)
                       : snprintf(text, sizeof text, "%s%s%s\n", moment,
                             moment[0] != '\0' ? " " : "", line);
    CHECK(size > 0 && (size_t)size < sizeof text);
    return env_stderr_write(bytes_of(text, (size_t)size));
}

/* Returns false if standard error is still blocked. */
static bool report_dropped(void)
{
    static const char prefix[] = "warning: output: ";
    char line[128];

    if (dropped > 0) {
        snprintf(line, sizeof line, "%sdropped %zu lines while standard error was blocked", prefix,
            dropped);
        dropped = print(TRACE_WARNING, line, sizeof prefix - 1) ? 0 : dropped;
    }
    return dropped == 0;
}

void trace(enum trace_level level, const char *who, const char *format, ...)
{
    char line[TRACE_LINE_MAX + 1];
    va_list args;
    int size;
    int more;
    size_t message_at;

    if ((int)level > atomic_load_explicit(&level_max, memory_order_relaxed)) {
        return;
    }
    size = snprintf(line, TRACE_LINE_MAX + 1, "%s: %.200s: ", level_names[level], who);
    CHECK(size > 0);
    message_at = (size_t)size;
    va_start(args, format);
    more = vsnprintf(line + size, (size_t)(TRACE_LINE_MAX + 1 - size), format, args);
    va_end(args);
    if (more > 0) {
        size += more < TRACE_LINE_MAX - size ? more : TRACE_LINE_MAX - size;
    }
    make_printable(line, (size_t)size);
    CHECK(pthread_mutex_lock(&mutex) == 0);
    if (sink != NULL) {
        sink(sink_data, level, line);
    } else if (!report_dropped() || !print(level, line, message_at)) {
        dropped++;
    }
    CHECK(pthread_mutex_unlock(&mutex) == 0);
}
