/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An answer that is written while it is sent: a list, or the figures of all objects.
 *
 * Owner    the exchange; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_EXCHANGE_FLOW_H
#define API_EXCHANGE_FLOW_H

#include "base/arena.h"
#include "base/buffer.h"
#include "state/view.h"

/* What a stream writes at a time: with its last object mostly below what a front writes at once. */
#define EXCHANGE_PORTION ((size_t)240 << 10)

struct exchange;

/* Append more of an answer, until it is a portion or others have their turn (exchange->flow.work);
 * behind the last of it sets exchange->flow.is_over. */
typedef enum err (*exchange_write_fn)(struct exchange *exchange, struct buffer *out);

/* What is written while it is sent; see exchange_flow.c. */
struct exchange_flow {
    exchange_write_fn on_write;
    struct view_list objects; /* Those to be looked at, of exchange->view. */
    struct buffer chosen;     /* Pointers to those that were chosen of them. */
    size_t chosen_at;         /* The next of these. */
    struct object *last;      /* The last of these. */
    uint64_t count;           /* How many. */
    size_t items_size;        /* Of them all, in protobuf. */
    size_t work;              /* In this turn, in bytes that are copied. */
    struct arena scratch;     /* For one object at a time. */
    struct object *large;     /* The next one, where it is to be written aside; else NULL. */
    bool has_list_item;       /* It was (exchange_list_item.h): */
    struct buffer list_item;  /* what came of it, */
    enum err list_item_err;   /* or why there is none. */
    bool takes_all;           /* None are chosen: all objects are written. */
    bool has_chosen;          /* That is over. */
    bool has_more;            /* Behind this page. */
    bool has_any;             /* One was written. */
    bool is_flowing;          /* The answer has begun. */
    bool is_over;             /* All of it was written. */
    bool is_busy;             /* A portion is being handed over. */
};

/* exchange_flow.c: answer with the wanted ones of these objects, as was accepted; go on; end. */
void exchange_flow_begin(struct exchange *exchange, const struct view_list *objects);
void exchange_flow_advance(struct exchange *exchange);

/* The same for what `on_write` makes, with exchange->flow as it left it. */
void exchange_flow_write(
    struct exchange *exchange, const char *content_type, exchange_write_fn on_write);
void exchange_flow_deinit(struct exchange *exchange);

#endif
