/* SPDX-License-Identifier: Apache-2.0 */
/*
 * POST /record/apply: server-side apply of many documents in one log entry
 * (docs/reference/history-api.md).
 *
 * Each document runs as an ordinary child request, with authorization and admission, against a
 * private copy of the state. Their commands are merged and committed together, or not at all. The
 * entry can also create a RollbackDeadline, which reverts it unless it is confirmed or becomes
 * healthy in time.
 *
 * Thread   the API thread for offloaded requests.
 * Limit    BATCH_DOCUMENTS_MAX documents and BATCH_TEXT_MAX bytes of JSON. A body beyond
 *          EXCHANGE_BODY_MAX must be compressed with zstd.
 */
#ifndef API_APPLY_EXCHANGE_BATCH_H
#define API_APPLY_EXCHANGE_BATCH_H

#define BATCH_DOCUMENTS_MAX 10000u
#define BATCH_TEXT_MAX (16u << 20)
#define BATCH_PLACEHOLDER "e30=" /* For an encrypted value: "{}", which every Secret accepts. */

struct doc;
struct exchange;
struct exchange_shared;
struct exchange_sink;
struct tree;

/* Dispatcher functions with which each document is run as a child request. */
struct exchange_batch_ops {
    struct exchange *(*create)(
        struct exchange_shared *shared, const struct exchange_sink *sink, void *data);
    /* Authorize a request whose actor and route are known, and run its verb. */
    void (*run)(struct exchange *exchange);
    void (*destroy)(struct exchange **exchange);
};

void exchange_apply_batch(struct exchange *exchange, const struct exchange_batch_ops *ops);

/* Add "contents", "renamed" and "renamedTo" to `changes`, which describe the steps of a dry run. */
void exchange_batch_show_contents(
    struct exchange *exchange, struct tree *tree, struct doc *changes);

#endif
