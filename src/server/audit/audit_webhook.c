/* SPDX-License-Identifier: Apache-2.0 */
#include "server/audit/audit_webhook.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "history/audit/audit_event.h"
#include "server/remote/json_poster.h"

#define LIST_HEAD                                                                                  \
    "{\"kind\":\"EventList\",\"apiVersion\":\"audit.k8s.io/v1\",\"metadata\":{},\"items\":["

enum { TOO_LARGE = 413 };

struct audit_webhook {
    struct audit_sink sink;
    struct json_poster poster;
    const struct beacon *stop;
    size_t size_max;    /* The current limit on the bytes of events per request. */
    uint64_t loaded_ms; /* poster.loaded_ms at the last reset of `size_max`. */
};

/* -- Sending ----------------------------------------------------------------------------------- */

static enum err write_list(struct bytes lines, struct buffer *body)
{
    struct bytes line;

    TRY(buffer_append(body, LIST_HEAD, sizeof LIST_HEAD - 1));
    while (text_next(&lines, '\n', &line)) {
        TRY(buffer_append(body, line.base, line.size));
        TRY(lines.size > 0 ? buffer_append(body, ",", 1) : buffer_append(body, "]}", 2));
    }
    return ERR_OK;
}

static enum err refusal_of(long status)
{
    if (status == TOO_LARGE) {
        return ERR_TOO_BIG;
    }
    return status == 400 || status == 422 ? ERR_INVALID : ERR_UNAVAILABLE;
}

/* Returns ERR_TOO_BIG for HTTP status 413, and ERR_INVALID for 400 or 422. */
static enum err post(struct audit_webhook *webhook, struct bytes lines, struct error *error)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = lines.size + sizeof LIST_HEAD + 1};
    struct json_post request = {.stop = webhook->stop};
    long status;
    enum err err;

    if (write_list(lines, &body) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    request.body = buffer_bytes(&body);
    err = json_poster_post(&webhook->poster, &request, error);
    if (err != ERR_OK && request.status != TOO_LARGE) {
        return err;
    }
    status = request.status;
    if (status < 200 || status > 299) {
        return error_set(error, refusal_of(status), "the response has the status %ld", status);
    }
    return ERR_OK;
}

/* The lines of the next request: at least one. */
static struct bytes take_lines(struct bytes lines, size_t size_max, unsigned *out_count)
{
    struct bytes taken = bytes_of(lines.base, 0), line;

    *out_count = 0;
    while (*out_count < AUDIT_WEBHOOK_EVENTS_MAX && text_next(&lines, '\n', &line) &&
           (*out_count == 0 || taken.size + line.size < size_max)) {
        taken.size += line.size + 1;
        ++*out_count;
    }
    return taken;
}

/* Post the event without its objects. If it has none, return ERR_TOO_BIG and leave `error`
 * unchanged. */
static enum err post_truncated(
    struct audit_webhook *webhook, struct bytes line, struct error *error)
{
    AUTO(buffer_deinit) struct buffer truncated = {.size_max = AUDIT_EVENT_OUTPUT_MAX};

    if (audit_event_truncate(line, &truncated) != ERR_OK) {
        return ERR_TOO_BIG;
    }
    TRY(post(webhook, buffer_bytes(&truncated), error));
    trace(TRACE_WARNING, "audit",
        "the webhook refused an event of %zu bytes as too large: sent it without its objects",
        line.size);
    return ERR_OK;
}

/* Send a placeholder for a rejected event. If that is rejected too, the sink itself is at fault and
 * the event is kept for a retry. */
static enum err post_substitute(
    struct audit_webhook *webhook, struct bytes line, struct error *error)
{
    AUTO(buffer_deinit) struct buffer substitute = {.size_max = AUDIT_EVENT_OUTPUT_MAX};

    if (audit_event_substitute(line, &substitute) != ERR_OK) {
        return ERR_INVALID;
    }
    TRY(post(webhook, buffer_bytes(&substitute), error));
    trace(TRACE_WARNING, "audit", "the webhook refused an event as invalid: sent %.*s instead",
        (int)substitute.size - 1, (const char *)substitute.base);
    return ERR_OK;
}

static enum err post_some(
    struct audit_webhook *webhook, struct bytes lines, size_t *out_size, struct error *error)
{
    for (size_t size_max = webhook->size_max;;) {
        unsigned count;
        struct bytes taken = take_lines(lines, size_max, &count);
        enum err err = post(webhook, taken, error);

        *out_size = taken.size;
        if (err != ERR_TOO_BIG && err != ERR_INVALID) {
            return err;
        }
        if (count == 1) {
            return err == ERR_TOO_BIG ? post_truncated(webhook, taken, error)
                                      : post_substitute(webhook, taken, error);
        }
        size_max = taken.size / 2;
        if (err == ERR_TOO_BIG) {
            webhook->size_max = size_max;
        }
    }
}

static enum err send_lines(struct audit_sink *sink, struct bytes lines, const struct beacon *stop,
    size_t *out_size, struct error *error)
{
    struct audit_webhook *webhook = LIST_ITEM(sink, struct audit_webhook, sink);
    enum err err;

    TRY(json_poster_refresh(&webhook->poster, error));
    if (webhook->loaded_ms != webhook->poster.loaded_ms) {
        webhook->loaded_ms = webhook->poster.loaded_ms;
        webhook->size_max = AUDIT_WEBHOOK_SIZE_MAX;
    }
    webhook->stop = stop;
    err = post_some(webhook, lines, out_size, error);
    if (err != ERR_OK) {
        json_poster_disconnect(&webhook->poster);
    }
    return err;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void destroy(struct audit_sink *sink)
{
    struct audit_webhook *webhook = LIST_ITEM(sink, struct audit_webhook, sink);

    json_poster_deinit(&webhook->poster);
    free(webhook);
}

enum err audit_webhook_create(
    struct env *env, const char *path, struct audit_sink **out_sink, struct error *error)
{
    static const struct audit_sink_ops ops = {
        .name = "webhook", .is_shared = true, .send = send_lines, .destroy = destroy};
    struct audit_webhook *webhook = calloc(1, sizeof *webhook);
    enum err err;

    if (webhook == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    *webhook = (struct audit_webhook){.sink.ops = &ops, .size_max = AUDIT_WEBHOOK_SIZE_MAX};
    err = json_poster_init(&webhook->poster, env, path, AUDIT_WEBHOOK_SECONDS, error);
    if (err != ERR_OK) {
        free(webhook);
        return err;
    }
    *out_sink = &webhook->sink;
    return ERR_OK;
}
