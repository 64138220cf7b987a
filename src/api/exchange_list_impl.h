/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside an exchange: the state of a list or watch.
 *
 * Owner    the exchange; only exchange_impl.h includes this.
 * Thread   the front's thread.
 */
#ifndef API_EXCHANGE_LIST_IMPL_H
#define API_EXCHANGE_LIST_IMPL_H

#include "api/continue_token.h"
#include "api/feed.h"
#include "api/history/exchange_watch_catchup.h"
#include "api/watch/watch_dispatch.h"
#include "schema/field_selector.h"
#include "schema/label_selector.h"

/* Which objects of a list or watch are wanted; a zeroed one selects everything. */
struct exchange_selector {
    struct label_selector labels;
    struct field_selector fields;
    struct bytes name; /* metadata.name must be this; empty for any: saves a walk. */
};

/* A stream of changes; see exchange_watch.c. */
struct exchange_watch {
    struct list link;                       /* In exchange_shared.watches, while it streams. */
    struct watch_subscription subscription; /* The same. */
    struct exchange_selector selector;
    struct feed_cursor cursor;
    struct exchange_watch_catchup catchup; /* What comes before the window's changes. */
    struct arena arena;                    /* For one change at a time. */
    uint64_t revision;                     /* All changes up to it were looked at. */
    uint64_t start_revision;               /* Changes up to it are told as the state. */
    uint64_t deadline_ms;                  /* 0: none. */
    uint64_t bookmark_ms;                  /* When the next bookmark is due; 0: none are wanted. */
    struct view_list state;   /* Objects of exchange->view to be told first, while it is there. */
    size_t work;              /* In this turn, in bytes that are copied. */
    bool is_telling;          /* Some of them are left. */
    bool ends_with_namespace; /* The user's permission is limited to the namespace. */
    bool has_columns;         /* A table's columns were sent. */
    bool is_busy;             /* Events are being handed over. */
};

/* What list and watch requests say in their query. */
struct exchange_list {
    struct exchange_selector selector;
    uint64_t limit;    /* 0: all. */
    uint64_t revision; /* Of resourceVersion; 0 where has_revision is false. */
    bool has_revision;
    bool is_exact;      /* resourceVersionMatch=Exact */
    bool has_match;     /* Any resourceVersionMatch. */
    bool sends_initial; /* sendInitialEvents=true */
    bool has_initial;   /* sendInitialEvents was given. */
    bool allows_bookmarks;
    struct continue_token token; /* Nothing after an empty key: from the first. */
};

#endif
