/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside an exchange: the state of a list or watch.
 *
 * Owner    the exchange; only exchange_impl.h includes this.
 * Thread   the API I/O thread.
 */
#ifndef API_EXCHANGE_LIST_IMPL_H
#define API_EXCHANGE_LIST_IMPL_H

#include "api/continue_token.h"
#include "api/feed.h"
#include "api/history/exchange_watch_catchup.h"
#include "api/watch/watch_dispatch.h"
#include "schema/field_selector.h"
#include "schema/label_selector.h"

/* The selectors of a list or watch; a zeroed struct selects everything. */
struct exchange_selector {
    struct label_selector labels;
    struct field_selector fields;
    struct bytes name; /* The required metadata.name, or empty. A name avoids a scan. */
};

/* A stream of changes; see exchange_watch.c. */
struct exchange_watch {
    struct list link; /* In exchange_shared.watches, while it streams. */
    /* Registered with the dispatcher while the watch streams. */
    struct watch_subscription subscription;
    struct exchange_selector selector;
    struct feed_cursor cursor;
    struct exchange_watch_catchup catchup; /* Changes older than the watch cache. */
    struct arena arena;                    /* Reset after each change. */
    uint64_t revision;                     /* All changes up to this revision were processed. */
    uint64_t start_revision;  /* The initial state covers changes up to this revision. */
    uint64_t deadline_ms;     /* When the watch ends, by env_now_ms(). */
    uint64_t bookmark_ms;     /* When the next bookmark is due; 0 without bookmarks. */
    struct view_list state;   /* The initial objects to send; valid while exchange->view is held. */
    size_t work;              /* Work done in this time slice, in bytes copied. */
    size_t held;              /* Of the memory for watches. */
    bool awaits_memory;       /* For its next event. */
    bool is_telling;          /* Initial objects remain to be sent. */
    bool ends_with_namespace; /* The user's permission is limited to the namespace. */
    bool has_columns;         /* A table's columns were sent. */
    bool is_busy;             /* Events are being passed to the connection. */
};

/* The parsed query parameters of a list or watch. */
struct exchange_list {
    struct exchange_selector selector;
    uint64_t limit;    /* 0 means no limit. */
    uint64_t revision; /* The resourceVersion parameter; 0 unless has_revision. */
    bool has_revision;
    bool is_exact;      /* resourceVersionMatch=Exact */
    bool has_match;     /* resourceVersionMatch was given. */
    bool sends_initial; /* sendInitialEvents=true */
    bool has_initial;   /* sendInitialEvents was given. */
    bool allows_bookmarks;
    struct view *candidates;     /* Owned; NULL unless an index has narrowed the objects. */
    struct continue_token token; /* With an empty key, the list starts at the first object. */
};

#endif
