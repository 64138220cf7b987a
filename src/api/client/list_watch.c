/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/list_watch.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/backoff.h"
#include "base/doc_json.h"
#include "base/json_slice.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/field/field.h"

enum { PAUSE_FIRST_MS = 100, PAUSE_MAX_MS = 5000, REVISION_MAX = 32, WATCH_S = 300 };

/* A watch without bookmarks must end before the client's idle timeout treats it as failed. */
enum { MONITORED_WATCH_S = 120 };

enum {
    TOKEN_MAX = 2048, /* Bytes in a `continue` token. */
    PAGE_SHRINK = 8,  /* Divisor of the page size after a page could not be read. */
    /* After a page that used fewer bytes than this, the page size grows. */
    PAGE_SMALL_SIZE = 16 << 20,
    /* A watch that ends sooner than this without any event counts as failed. */
    SHORT_WATCH_MS = 1000,
    HTTP_GONE = 410,
    HTTP_TOO_MANY = 429,
    HTTP_BAD_GATEWAY = 502,
    HTTP_UNAVAILABLE = 503
};

struct list_watch {
    struct list_watch_options options;
    char *path;
    char *query;
    struct env_timer *timer;
    struct api_request *request;
    char revision[REVISION_MAX]; /* Empty if a list is needed first. */
    char exact[REVISION_MAX];    /* The revision of the next list; empty for the newest. */
    char token[TOKEN_MAX];       /* The `continue` token; empty for the first page. */
    uint32_t page_size;
    uint64_t pause_ms;
    uint64_t begun_ms;   /* When the server accepted the current watch, or 0. */
    uint64_t current_ms; /* Wall time until which all changes were delivered. */
    uint64_t asked_ms;   /* Wall time at which the first page was requested. */
    struct list_watch_progress progress;
    bool is_unpaged;    /* The next list has no limit. */
    bool has_events;    /* The current watch has delivered an event. */
    bool was_cut;       /* The previous watch lost its connection. */
    bool is_gone;       /* The watch lost a change or reported 410 Gone. */
    unsigned code;      /* The code of the watch's ERROR event, or 0. */
    struct error error; /* The ERROR event's message, or why a change was lost. */
};

static void take_revision(struct list_watch *watch, const struct doc *object)
{
    struct bytes revision = GET_TEXT(object, Object.metadata.resourceVersion);

    if (revision.size > 0 && revision.size < REVISION_MAX) {
        (void)snprintf(watch->revision, REVISION_MAX, "%.*s", TEXT_OF(revision));
    }
}

static void pause_for(struct list_watch *watch, uint64_t at_least_ms)
{
    uint64_t delay_ms =
        backoff_next(watch->options.env, &watch->pause_ms, PAUSE_FIRST_MS, PAUSE_MAX_MS);

    /* The owner of a single list may give up after some attempts, so jitter would hasten that. */
    delay_ms = watch->options.is_once ? watch->pause_ms : delay_ms;
    env_timer_start(watch->timer, delay_ms > at_least_ms ? delay_ms : at_least_ms, 0);
}

/* Whether the same request should be repeated later. A new list would add to the server's load. */
static bool is_busy(unsigned code)
{
    return code == HTTP_TOO_MANY || code == HTTP_BAD_GATEWAY || code == HTTP_UNAVAILABLE;
}

static void report(struct list_watch *watch, unsigned code, const char *text, uint64_t after_ms)
{
    const struct list_watch_failure failure = {
        .code = code, .text = text, .since_ms = watch->current_ms};
    uint64_t pause_ms = watch->options.hooks->on_failed(watch->options.data, &failure);

    if (!is_busy(code)) {
        watch->revision[0] = '\0';
    }
    pause_for(watch, pause_ms > after_ms ? pause_ms : after_ms);
}

/* -- Objects that cannot be decoded ------------------------------------------------------------ */

/* Decode only the metadata fields that identify an object or continue a list. */
static enum err read_reference(struct bytes text, struct arena *arena, struct doc *out_reference)
{
    static const char *const keys[] = {"name", "namespace", "resourceVersion", "continue"};
    struct bytes given = json_slice_member(text, "metadata");
    struct doc metadata = doc_object(), value;
    struct tree tree = {.arena = arena};

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (doc_json_decode(json_slice_member(given, keys[i]), arena, &value, NULL) == ERR_OK) {
            tree_set(&tree, &metadata, keys[i], value);
        }
    }
    *out_reference = doc_object();
    SET_FIELD(&tree, out_reference, Object.metadata, metadata);
    return metadata.count == 0 ? ERR_MALFORMED : tree.err;
}

static enum err take_text(struct list_watch *watch, enum list_watch_event event, struct bytes text)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = LIST_WATCH_OBJECT_MAX};
    const struct list_watch_hooks *hooks = watch->options.hooks;
    struct doc object;
    enum err cause = doc_json_decode(text, &arena, &object, NULL), err;

    if (cause == ERR_OK) {
        err = hooks->on_object(watch->options.data, event, &object);
    } else if (hooks->on_unreadable == NULL) {
        err = cause;
    } else {
        arena_reset(&arena);
        err = read_reference(text, &arena, &object);
        if (err == ERR_OK) {
            err = hooks->on_unreadable(watch->options.data, event, &object,
                cause == ERR_TOO_DEEP ? "nested deeper than the limit of 128 levels"
                                      : err_text(cause));
        }
    }
    if (err == ERR_OK && event != LIST_WATCH_LISTED) {
        take_revision(watch, &object);
    }
    return err;
}

/* -- Watching ---------------------------------------------------------------------------------- */

static enum err take_event(struct list_watch *watch, const struct doc *event)
{
    const struct doc *object = GET(event, WatchEvent.object);
    struct bytes type = GET_TEXT(event, WatchEvent.type);
    bool is_deleted = text_is(type, "DELETED");

    if (text_is(type, "ERROR")) {
        watch->code = (unsigned)GET_INT(object, Status.code);
        watch->is_gone = watch->code == HTTP_GONE;
        (void)error_set(&watch->error, ERR_IO, "%.*s", TEXT_OF(GET_TEXT(object, Status.message)));
        return ERR_OK;
    }
    if (object == NULL) {
        return ERR_MALFORMED;
    }
    watch->has_events = true;
    watch->pause_ms = 0;
    if (is_deleted || text_is(type, "ADDED") || text_is(type, "MODIFIED")) {
        TRY(watch->options.hooks->on_object(
            watch->options.data, is_deleted ? LIST_WATCH_DELETED : LIST_WATCH_CHANGED, object));
    }
    take_revision(watch, object);
    return ERR_OK;
}

static void on_watch_ended(void *data, const struct api_outcome *outcome)
{
    struct list_watch *watch = data;
    bool has_lasted =
        watch->has_events ||
        (watch->begun_ms != 0 && env_now_ms(watch->options.env) - watch->begun_ms > SHORT_WATCH_MS);
    bool has_error = watch->error.code != ERR_OK;
    /* Load balancers close idle connections, so resume the watch before reporting a failure. */
    bool is_cut = watch->begun_ms != 0 && (has_lasted || !watch->was_cut) &&
                  (outcome->result == ERR_CONNECTION || outcome->result == ERR_CLOSED);

    watch->request = NULL;
    watch->was_cut = is_cut;
    if (watch->progress.waiting_ms == 0) {
        watch->progress.waiting_ms = env_wall_ms(watch->options.env);
    }
    if (has_lasted && !has_error && outcome->result == ERR_OK) {
        watch->progress.current_ms = env_wall_ms(watch->options.env);
    }
    if (has_lasted && watch->options.hooks->on_failed != NULL) {
        watch->pause_ms = 0;
    }
    if (watch->is_gone || outcome->result == ERR_GONE) {
        watch->revision[0] = '\0';
    }
    /* The server is back, so the pause that grew during its outage must not delay the list. */
    if (watch->options.hooks->on_failed == NULL &&
        (watch->code == HTTP_GONE || outcome->result == ERR_GONE)) {
        watch->pause_ms = 0;
    }
    if (has_lasted && !watch->is_gone && outcome->result != ERR_TIMEOUT) {
        watch->current_ms = env_wall_ms(watch->options.env);
    }
    if (watch->options.hooks->on_failed == NULL) {
        if (outcome->result == ERR_OK && watch->has_events) {
            env_timer_start(watch->timer, 0, 0);
        } else {
            pause_for(watch, outcome->retry_after_ms);
        }
    } else if (has_error) {
        report(watch, watch->code, watch->error.text, 0);
    } else if (outcome->result != ERR_OK && !is_cut) {
        report(watch, outcome->code, outcome->text, outcome->retry_after_ms);
    } else if (!has_lasted && !is_cut) {
        report(watch, 0, "the server ended the watch at once", 0);
    } else {
        env_timer_start(watch->timer, 0, 0);
    }
}

static void on_line(void *data, struct bytes line)
{
    struct list_watch *watch = data;
    AUTO(arena_deinit) struct arena arena = {.size_max = LIST_WATCH_OBJECT_MAX};
    struct doc event;
    enum err err;

    if (line.size == 0 || watch->is_gone) {
        return;
    }
    err = doc_json_decode(line, &arena, &event, NULL);
    if (err == ERR_OK) {
        err = take_event(watch, &event);
    } else if (watch->options.hooks->on_unreadable != NULL) {
        bool is_deleted = text_is(json_slice_member(line, "type"), "\"DELETED\"");

        err = take_text(watch, is_deleted ? LIST_WATCH_DELETED : LIST_WATCH_CHANGED,
            json_slice_member(line, "object"));
    }
    if (err == ERR_OK) {
        if (watch->code == 0) {
            watch->current_ms = watch->progress.current_ms = env_wall_ms(watch->options.env);
        }
        return;
    }
    watch->is_gone = true;
    (void)error_set(&watch->error, err, "a change was lost: %s", err_text(err));
    api_client_cancel(watch->options.client, &watch->request);
    on_watch_ended(watch, &(struct api_outcome){.result = err});
}

static void on_watch_begun(void *data)
{
    struct list_watch *watch = data;

    watch->begun_ms = env_now_ms(watch->options.env);
    watch->progress.waiting_ms = 0;
    if (watch->options.hooks->on_watching != NULL) {
        watch->options.hooks->on_watching(watch->options.data);
    }
}

/* -- Listing ----------------------------------------------------------------------------------- */

static enum err take_page(struct list_watch *watch, const struct api_outcome *outcome)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = LIST_WATCH_OBJECT_MAX};
    const struct list_watch_hooks *hooks = watch->options.hooks;
    const struct doc *page = outcome->doc, *items = doc_lookup(page, "items");
    struct bytes texts = {0}, text;
    struct doc reference;
    enum err err = ERR_OK;

    if (page == NULL && hooks->on_unreadable != NULL) {
        texts = json_slice_member(outcome->body, "items");
        err = read_reference(outcome->body, &arena, &reference);
        page = &reference;
    }
    if (err != ERR_OK || (items == NULL && texts.size == 0) ||
        GET_TEXT(page, ObjectList.metadata.continue_).size >= TOKEN_MAX) {
        return page == NULL ? ERR_TOO_BIG : ERR_MALFORMED;
    }
    if (watch->token[0] == '\0') {
        hooks->on_list_begun(
            watch->options.data, GET_TEXT(page, ObjectList.metadata.resourceVersion));
    }
    for (uint32_t i = 0; i < tree_count(items) && items->type == DOC_ARRAY; i++) {
        TRY(hooks->on_object(watch->options.data, LIST_WATCH_LISTED, &items->elements[i]));
    }
    while (json_slice_next(&texts, &text)) {
        TRY(take_text(watch, LIST_WATCH_LISTED, text));
    }
    (void)snprintf(
        watch->token, TOKEN_MAX, "%.*s", TEXT_OF(GET_TEXT(page, ObjectList.metadata.continue_)));
    if (watch->token[0] == '\0') {
        take_revision(watch, page);
        TRY(hooks->on_listed(watch->options.data));
    }
    return ERR_OK;
}

/* A page that was too large, or too slow, is asked for again with fewer objects, and one that
 * was throttled as it was. After any other failure the list begins again. */
static void fail_page(struct list_watch *watch, const struct api_outcome *outcome, enum err err)
{
    bool is_large = (err == ERR_TOO_BIG || err == ERR_TIMEOUT) && watch->page_size > 1;
    const char *text = outcome->result != ERR_OK ? outcome->text : err_text(err);

    watch->revision[0] = '\0';
    if (is_large) {
        watch->page_size = (watch->page_size + PAGE_SHRINK - 1) / PAGE_SHRINK;
        watch->is_unpaged = false;
    } else if (!is_busy(outcome->code)) {
        /* Another paged list would outlast the server's compaction again. */
        watch->is_unpaged = outcome->code == HTTP_GONE && watch->token[0] != '\0';
        watch->token[0] = '\0';
        watch->exact[0] = '\0';
    }
    if (watch->options.hooks->on_failed != NULL) {
        report(watch, outcome->code, text, outcome->retry_after_ms);
        return;
    }
    trace(is_large && err == ERR_TOO_BIG ? TRACE_DEBUG : TRACE_WARNING, "client",
        "cannot list %s: %s", watch->path, text);
    pause_for(watch, outcome->retry_after_ms);
}

static void on_page(void *data, const struct api_outcome *outcome)
{
    struct list_watch *watch = data;
    uint32_t page_max = watch->options.page_max;
    enum err err = outcome->result;

    if (err == ERR_OK) {
        err = take_page(watch, outcome);
    }
    watch->request = NULL;
    if (err != ERR_OK) {
        fail_page(watch, outcome, err);
        return;
    }
    if (outcome->arena != NULL && outcome->arena->size < PAGE_SMALL_SIZE) {
        watch->page_size = watch->page_size < page_max / 2 ? 2 * watch->page_size : page_max;
    }
    /* If the watch keeps failing, the lists between its attempts must become rarer. */
    if (watch->options.hooks->on_failed == NULL || watch->current_ms == 0) {
        watch->pause_ms = 0;
    }
    watch->is_unpaged = false;
    if (watch->token[0] != '\0' || !watch->options.is_once) {
        env_timer_start(watch->timer, 0, 0);
    }
    if (watch->token[0] == '\0') {
        watch->exact[0] = '\0';
        watch->progress.current_ms = watch->asked_ms;
        watch->current_ms = env_wall_ms(watch->options.env);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void on_timer_expired(void *data)
{
    struct list_watch *watch = data;
    char target[API_CLIENT_TARGET_MAX];
    struct api_ask ask = {.method = "GET", .target = target, .data = watch};
    const char *separator = watch->query[0] != '\0' ? "&" : "";

    if (watch->revision[0] == '\0') {
        const char *name = "";

        if (watch->token[0] != '\0') {
            name = "&continue=";
        } else if (watch->exact[0] != '\0') {
            name = "&resourceVersionMatch=Exact&resourceVersion=";
        }
        (void)snprintf(target, sizeof target, "%s?%s%slimit=%u%s%s", watch->path, watch->query,
            separator, watch->is_unpaged ? 0 : watch->page_size, name,
            watch->token[0] != '\0' ? watch->token : watch->exact);
        if (watch->token[0] == '\0') {
            watch->asked_ms = env_wall_ms(watch->options.env);
        }
        ask.timeout_ms = watch->options.timeout_ms;
        ask.on_answered = on_page;
    } else {
        (void)snprintf(target, sizeof target,
            "%s?%s%swatch=true&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%s",
            watch->path, watch->query, separator,
            watch->options.hooks->on_failed != NULL ? MONITORED_WATCH_S : WATCH_S, watch->revision);
        watch->has_events = watch->is_gone = false;
        watch->begun_ms = 0;
        watch->code = 0;
        watch->error = (struct error){0};
        ask.on_begun = on_watch_begun;
        ask.on_line = on_line;
        ask.on_answered = on_watch_ended;
    }
    if (api_client_ask(watch->options.client, &ask, &watch->request) != ERR_OK) {
        pause_for(watch, 0);
    }
}

enum err list_watch_create(const struct list_watch_options *options, struct list_watch **out_watch)
{
    struct list_watch *watch = calloc(1, sizeof *watch);
    enum err err;

    if (watch == NULL) {
        return ERR_NO_MEMORY;
    }
    watch->options = *options;
    watch->options.page_max = options->page_max != 0 ? options->page_max : LIST_WATCH_PAGE_MAX;
    watch->page_size = watch->options.page_max;
    watch->progress.waiting_ms = env_wall_ms(options->env);
    watch->path = strdup(options->path);
    watch->query = strdup(options->query == NULL ? "" : options->query);
    if (options->revision.size > 0) {
        (void)snprintf(watch->exact, REVISION_MAX, "%.*s", TEXT_OF(options->revision));
    }
    if (watch->path == NULL || watch->query == NULL) {
        err = ERR_NO_MEMORY;
    } else if (strlen(watch->path) + strlen(watch->query) >
               API_CLIENT_TARGET_MAX - TOKEN_MAX - 256) {
        err = ERR_TOO_BIG;
    } else {
        err = env_timer_create(options->env, on_timer_expired, watch, &watch->timer);
    }
    if (err != ERR_OK) {
        list_watch_destroy(&watch);
        return err;
    }
    env_timer_start(watch->timer, 0, 0);
    *out_watch = watch;
    return ERR_OK;
}

struct list_watch_progress list_watch_progress(const struct list_watch *watch)
{
    return watch->progress;
}

void list_watch_destroy(struct list_watch **pointer)
{
    struct list_watch *watch = *pointer;

    *pointer = NULL;
    if (watch == NULL) {
        return;
    }
    api_client_cancel(watch->options.client, &watch->request);
    env_timer_destroy(&watch->timer);
    free(watch->path);
    free(watch->query);
    free(watch);
}
