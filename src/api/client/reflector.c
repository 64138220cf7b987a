/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/reflector.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/map.h"
#include "base/text.h"
#include "base/trace.h"

enum { PAUSE_FIRST_MS = 100, PAUSE_MAX_MS = 5000, REVISION_MAX = 32, WATCH_S = 300 };

enum {
    TOKEN_MAX = 2048, /* Of a `continue` token. */
    PAGE_SHRINK = 8,  /* After a page that could not be read, the next is this much smaller. */
    PAGE_SMALL_SIZE = 16 << 20 /* Bytes of memory of a page below which the next may be larger. */
};

struct item {
    char key[REFLECTOR_KEY_MAX];
    struct arena arena;
    struct doc doc;
    uint64_t round; /* Of the list that it was seen in. */
};

struct reflector {
    struct reflector_options options;
    char *path;
    char *query;
    struct env_timer *timer;
    struct api_request *request;
    struct map items;
    uint64_t round;
    char revision[REVISION_MAX]; /* "": list first. */
    char token[TOKEN_MAX];       /* Of the next page; "": the first. */
    uint32_t page_size;
    uint64_t pause_ms;
    bool is_synced;
    bool was_heard; /* The present watch has told of something. */
    bool is_gone;   /* It told that the revision is gone. */
};

static void list(struct reflector *reflector);
static void watch(struct reflector *reflector);

static void free_item(struct item *item)
{
    arena_deinit(&item->arena);
    free(item);
}

/* -- The copy ---------------------------------------------------------------------------------- */

static struct bytes text_at(const struct doc *doc, const char *path)
{
    const struct doc *value = doc_lookup(doc, path);

    return value != NULL && value->type == DOC_STRING ? doc_bytes(value) : bytes_of(NULL, 0);
}

static bool make_key(const struct doc *object, char out[REFLECTOR_KEY_MAX])
{
    struct bytes name = text_at(object, "metadata.name");
    struct bytes namespace = text_at(object, "metadata.namespace");
    int size = namespace.size > 0 ? snprintf(out, REFLECTOR_KEY_MAX, "%.*s/%.*s",
                                        TEXT_OF(namespace), TEXT_OF(name))
                                  : snprintf(out, REFLECTOR_KEY_MAX, "%.*s", TEXT_OF(name));

    return name.size > 0 && size > 0 && size < REFLECTOR_KEY_MAX;
}

static void forget(struct reflector *reflector, struct item *item)
{
    (void)map_remove(&reflector->items, bytes_of_string(item->key));
    reflector->options.hooks->on_changed(
        reflector->options.data, bytes_of_string(item->key), &item->doc, NULL);
    free_item(item);
}

/* Take a copy of `object`; tell where it is new or differs. */
static enum err take(struct reflector *reflector, const struct doc *object)
{
    struct item *item = calloc(1, sizeof *item);
    struct item *before;
    enum err err;

    if (item == NULL) {
        return ERR_NO_MEMORY;
    }
    arena_init(&item->arena, REFLECTOR_OBJECT_MAX);
    item->round = reflector->round;
    err = make_key(object, item->key) ? doc_copy(object, &item->arena, &item->doc) : ERR_MALFORMED;
    before = err == ERR_OK ? map_get(&reflector->items, bytes_of_string(item->key)) : NULL;
    if (before != NULL) {
        before->round = reflector->round;
        if (bytes_are_equal(text_at(&before->doc, "metadata.resourceVersion"),
                text_at(object, "metadata.resourceVersion"))) {
            free_item(item);
            return ERR_OK;
        }
    }
    if (err == ERR_OK) {
        err = map_set(&reflector->items, bytes_of_string(item->key), item);
    }
    if (err != ERR_OK) {
        free_item(item);
        return err;
    }
    reflector->options.hooks->on_changed(reflector->options.data, bytes_of_string(item->key),
        before == NULL ? NULL : &before->doc, &item->doc);
    if (before != NULL) {
        free_item(before);
    }
    return ERR_OK;
}

static void take_gone(struct reflector *reflector, const struct doc *object)
{
    char key[REFLECTOR_KEY_MAX];
    struct item *item =
        make_key(object, key) ? map_get(&reflector->items, bytes_of_string(key)) : NULL;

    if (item != NULL) {
        forget(reflector, item);
    }
}

static void take_revision(struct reflector *reflector, const struct doc *object)
{
    struct bytes revision = text_at(object, "metadata.resourceVersion");

    if (revision.size > 0 && revision.size < REVISION_MAX) {
        snprintf(reflector->revision, REVISION_MAX, "%.*s", TEXT_OF(revision));
    }
}

/* -- Waiting ----------------------------------------------------------------------------------- */

static void on_timer_expired(void *data)
{
    struct reflector *reflector = data;

    if (reflector->revision[0] == '\0') {
        list(reflector);
    } else {
        watch(reflector);
    }
}

static void pause_for(struct reflector *reflector, uint64_t at_least_ms)
{
    uint64_t delay_ms = reflector->pause_ms > at_least_ms ? reflector->pause_ms : at_least_ms;

    reflector->pause_ms =
        reflector->pause_ms * 2 > PAUSE_MAX_MS ? PAUSE_MAX_MS : reflector->pause_ms * 2;
    env_timer_start(reflector->timer, delay_ms, 0);
}

/* -- Watching ---------------------------------------------------------------------------------- */

static void on_line(void *data, struct bytes line)
{
    struct reflector *reflector = data;
    AUTO(arena_deinit) struct arena arena = {0};
    const struct doc *object;
    struct bytes type;
    struct doc doc;
    enum err err = ERR_OK;

    arena_init(&arena, REFLECTOR_OBJECT_MAX);
    if (line.size == 0 || reflector->is_gone) {
        return;
    }
    if (doc_json_decode(line, &arena, &doc, NULL) != ERR_OK) {
        reflector->is_gone = true; /* A change is lost: list again. */
        return;
    }
    type = text_at(&doc, "type");
    object = doc_lookup(&doc, "object");
    if (text_is(type, "ERROR")) {
        const struct doc *code = doc_lookup(object, "code");
        reflector->is_gone = code != NULL && code->type == DOC_INT && code->integer == 410;
        return;
    }
    reflector->was_heard = true;
    reflector->pause_ms = PAUSE_FIRST_MS;
    if (text_is(type, "ADDED") || text_is(type, "MODIFIED")) {
        err = take(reflector, object);
    } else if (text_is(type, "DELETED")) {
        take_gone(reflector, object);
    }
    if (err == ERR_OK) {
        take_revision(reflector, object);
    } else {
        reflector->is_gone = true; /* It could not be kept: begin anew. */
    }
}

static void on_watch_ended(void *data, const struct api_outcome *outcome)
{
    struct reflector *reflector = data;

    reflector->request = NULL;
    if (reflector->is_gone || outcome->result == ERR_GONE) {
        reflector->revision[0] = '\0';
    }
    if (outcome->result == ERR_OK && reflector->was_heard) {
        env_timer_start(reflector->timer, 0, 0);
        return;
    }
    pause_for(reflector, outcome->retry_after_ms);
}

static void ask(struct reflector *reflector, const char *target, api_line_fn on_each,
    api_answered_fn on_answered)
{
    struct api_ask request = {.method = "GET",
        .target = target,
        .on_line = on_each,
        .on_answered = on_answered,
        .data = reflector};

    if (api_client_ask(reflector->options.client, &request, &reflector->request) != ERR_OK) {
        pause_for(reflector, 0);
    }
}

static void watch(struct reflector *reflector)
{
    char target[API_CLIENT_TARGET_MAX];

    snprintf(target, sizeof target,
        "%s?%s%swatch=true&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%s",
        reflector->path, reflector->query, reflector->query[0] != '\0' ? "&" : "", WATCH_S,
        reflector->revision);
    reflector->was_heard = false;
    reflector->is_gone = false;
    ask(reflector, target, on_line, on_watch_ended);
}

/* -- Listing ----------------------------------------------------------------------------------- */

/* Drop what the list did not have. */
static void forget_unseen(struct reflector *reflector)
{
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    while (map_next(&reflector->items, &cursor, &key, &value)) {
        struct item *item = value;
        if (item->round != reflector->round) {
            forget(reflector, item);
        }
    }
}

static enum err take_page(struct reflector *reflector, const struct api_outcome *outcome)
{
    const struct doc *items = doc_lookup(outcome->doc, "items");
    struct bytes token = text_at(outcome->doc, "metadata.continue");
    enum err err = outcome->result;

    if (err == ERR_OK && (items == NULL || token.size >= TOKEN_MAX)) {
        return outcome->doc == NULL ? ERR_TOO_BIG : ERR_MALFORMED;
    }
    for (uint32_t i = 0; err == ERR_OK && items->type == DOC_ARRAY && i < items->count; i++) {
        err = take(reflector, &items->elements[i]);
    }
    if (err == ERR_OK) {
        snprintf(reflector->token, TOKEN_MAX, "%.*s", TEXT_OF(token));
    }
    return err;
}

/* A page that was too large, or too slow, is asked for again with fewer objects. After any other
 * failure the list begins again. */
static void fail_page(struct reflector *reflector, const struct api_outcome *outcome, enum err err)
{
    bool is_large = (err == ERR_TOO_BIG || err == ERR_TIMEOUT) && reflector->page_size > 1;

    if (is_large) {
        reflector->page_size = (reflector->page_size + PAGE_SHRINK - 1) / PAGE_SHRINK;
    } else {
        reflector->token[0] = '\0';
    }
    trace(is_large && err == ERR_TOO_BIG ? TRACE_DEBUG : TRACE_WARNING, "client",
        "cannot list %s: %s", reflector->path,
        outcome->result != ERR_OK ? outcome->text : err_text(err));
    pause_for(reflector, outcome->retry_after_ms);
}

static void on_listed(void *data, const struct api_outcome *outcome)
{
    struct reflector *reflector = data;
    enum err err = take_page(reflector, outcome);

    reflector->request = NULL;
    if (err != ERR_OK) {
        fail_page(reflector, outcome, err);
        return;
    }
    if (outcome->arena->size < PAGE_SMALL_SIZE) {
        reflector->page_size = reflector->page_size < REFLECTOR_PAGE_MAX / 2
                                   ? 2 * reflector->page_size
                                   : REFLECTOR_PAGE_MAX;
    }
    if (reflector->token[0] != '\0') {
        reflector->pause_ms = PAUSE_FIRST_MS;
        env_timer_start(reflector->timer, 0, 0);
        return;
    }
    forget_unseen(reflector);
    take_revision(reflector, outcome->doc);
    reflector->pause_ms = PAUSE_FIRST_MS;
    env_timer_start(reflector->timer, 0, 0);
    if (!reflector->is_synced) {
        reflector->is_synced = true;
        if (reflector->options.hooks->on_synced != NULL) {
            reflector->options.hooks->on_synced(reflector->options.data);
        }
    }
}

static void list(struct reflector *reflector)
{
    char target[API_CLIENT_TARGET_MAX];

    reflector->round += reflector->token[0] == '\0';
    snprintf(target, sizeof target, "%s?%s%slimit=%u%s%s", reflector->path, reflector->query,
        reflector->query[0] != '\0' ? "&" : "", reflector->page_size,
        reflector->token[0] != '\0' ? "&continue=" : "", reflector->token);
    ask(reflector, target, NULL, on_listed);
}

/* -- Life -------------------------------------------------------------------------------------- */

enum err reflector_create(const struct reflector_options *options, struct reflector **out_reflector)
{
    struct reflector *reflector = calloc(1, sizeof *reflector);
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    if (reflector == NULL) {
        return ERR_NO_MEMORY;
    }
    reflector->options = *options;
    reflector->path = strdup(options->path);
    reflector->query = strdup(options->query == NULL ? "" : options->query);
    reflector->pause_ms = PAUSE_FIRST_MS;
    reflector->page_size = REFLECTOR_PAGE_MAX;
    env_random(options->env, seed, sizeof seed);
    map_init(&reflector->items, seed, MAP_COUNT_MAX);
    err = reflector->path == NULL || reflector->query == NULL ? ERR_NO_MEMORY : ERR_OK;
    if (err == ERR_OK && strlen(reflector->path) + strlen(reflector->query) >
                             API_CLIENT_TARGET_MAX - TOKEN_MAX - 256) {
        err = ERR_TOO_BIG;
    }
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_timer_expired, reflector, &reflector->timer);
    }
    if (err != ERR_OK) {
        reflector_destroy(&reflector);
        return err;
    }
    env_timer_start(reflector->timer, 0, 0);
    *out_reflector = reflector;
    return ERR_OK;
}

void reflector_destroy(struct reflector **pointer)
{
    struct reflector *reflector = *pointer;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    *pointer = NULL;
    if (reflector == NULL) {
        return;
    }
    api_client_cancel(reflector->options.client, &reflector->request);
    env_timer_destroy(&reflector->timer);
    while (map_next(&reflector->items, &cursor, &key, &value)) {
        (void)map_remove(&reflector->items, key);
        free_item(value);
    }
    map_deinit(&reflector->items);
    free(reflector->path);
    free(reflector->query);
    free(reflector);
}

const struct doc *reflector_get(const struct reflector *reflector, const char *key)
{
    const struct item *item = map_get(&reflector->items, bytes_of_string(key));

    return item == NULL ? NULL : &item->doc;
}

bool reflector_next(const struct reflector *reflector, uint32_t *cursor, struct bytes *out_key,
    const struct doc **out_object)
{
    void *value;

    if (!map_next(&reflector->items, cursor, out_key, &value)) {
        return false;
    }
    *out_object = &((const struct item *)value)->doc;
    return true;
}

bool reflector_is_synced(const struct reflector *reflector)
{
    return reflector->is_synced;
}
