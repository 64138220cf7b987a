/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists an API resource, then watches it, resuming from the last resourceVersion. Lists again on
 * 410 Gone. It keeps no objects.
 *
 *   LISTING ──▶ WATCHING ──▶ WATCHING (from the last revision)
 *      ▲ └──▶ PAUSING ◀──┘
 *      └────────┘
 *
 * Owner    create/destroy. A hook's arguments are valid until it returns.
 * Thread   loop thread.
 * Limit    LIST_WATCH_OBJECT_MAX bytes of memory for an object. Lists come in pages of at most
 *          LIST_WATCH_PAGE_MAX objects, fewer where they are large. If a list outlasts its
 *          `continue` token, the next one has a single page.
 * Promise  hooks must not destroy the list_watch.
 */
#ifndef API_CLIENT_LIST_WATCH_H
#define API_CLIENT_LIST_WATCH_H

#include "api/client/api_client.h"

#define LIST_WATCH_PAGE_MAX 500
#define LIST_WATCH_OBJECT_MAX (256u << 20)

struct list_watch;

enum list_watch_event { LIST_WATCH_LISTED, LIST_WATCH_CHANGED, LIST_WATCH_DELETED };

struct list_watch_failure {
    unsigned code; /* HTTP; 0: no server responded. */
    const char *text;
    uint64_t since_ms; /* Wall time until which all changes were delivered; 0: never. */
};

/* Wall times. */
struct list_watch_progress {
    uint64_t current_ms; /* When the server last confirmed that nothing is missing; 0: never. */
    uint64_t waiting_ms; /* Since when no watch has been open; 0: one is. */
};

/* All but the first three may be NULL. */
struct list_watch_hooks {
    /* A list begins, or begins again. */
    void (*on_list_begun)(void *data, struct bytes revision);
    /* Called for each listed object and watch event. Returning an error causes a new list. */
    enum err (*on_object)(void *data, enum list_watch_event event, const struct doc *object);
    enum err (*on_listed)(void *data);
    /* The server has accepted a watch. */
    void (*on_watching)(void *data);
    /* An object exceeds the limits of a document. `reference` has its name, namespace and
     * resourceVersion. Without this hook, such an object fails its list or watch. */
    enum err (*on_unreadable)(
        void *data, enum list_watch_event event, const struct doc *reference, const char *why);
    /* Returns the minimum delay before the next attempt, in ms. With this hook, a failure leads to
     * a new list, unless the server is only busy (429, 502, 503). A watch that loses its connection
     * is first resumed once without calling the hook. */
    uint64_t (*on_failed)(void *data, const struct list_watch_failure *failure);
};

struct list_watch_options {
    struct env *env;
    struct api_client *client; /* Outlives the list_watch. */
    const char *path;          /* "/api/v1/pods"; copied. */
    const char *query;         /* "fieldSelector=..."; NULL: none; copied. */
    /* The revision to list if the server still has it; empty for the newest. */
    struct bytes revision;
    uint32_t page_max;   /* 0: LIST_WATCH_PAGE_MAX. */
    uint32_t timeout_ms; /* Per page; 0 selects the client's default. */
    bool is_once;        /* Stop after the first list. */
    const struct list_watch_hooks *hooks;
    void *data;
};

/* Start listing immediately. Fails with ERR_NO_MEMORY or ERR_TOO_BIG. */
MUST_USE enum err list_watch_create(
    const struct list_watch_options *options, struct list_watch **out_watch);

struct list_watch_progress list_watch_progress(const struct list_watch *watch);

/* Stop and free the list_watch, if any, and set the caller's pointer to NULL. */
void list_watch_destroy(struct list_watch **watch);

#endif
