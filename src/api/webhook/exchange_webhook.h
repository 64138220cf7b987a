/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How a request waits for webhooks.
 *
 * A write that fails with ERR_PENDING has its open calls made, and then begins anew. It finds their
 * results only if it makes the same requests again, so it draws its time and its random bytes once.
 * While it waits it holds no thread, and does not count against EXCHANGE_WAITING_MAX.
 *
 * Owner    embedded in each exchange; only the files exchange*.c call this.
 * Thread   the front's thread.
 * Limit    WEBHOOK_DEADLINE_MS for all calls of a write.
 */
#ifndef API_WEBHOOK_EXCHANGE_WEBHOOK_H
#define API_WEBHOOK_EXCHANGE_WEBHOOK_H

#include "api/webhook/webhook_client.h"

#define EXCHANGE_WEBHOOK_SEED_SIZE 16

struct exchange;
struct exchange_shared;

struct exchange_webhooks {
    struct webhook_cache cache;
    struct webhook_batch batch;
    uint64_t deadline_ms; /* 0 until the first call. */
    uint64_t now_ms;      /* Wall clock; 0 until it and the seed are drawn. */
    uint8_t seed[EXCHANGE_WEBHOOK_SEED_SIZE];
    uint64_t blocks; /* Of random bytes, made in this attempt. */
    struct exchange_signature *signatures;
    struct exchange_conversion *conversion; /* Under way; see exchange_webhook_conversion.h. */
};

/* The front's client, made at first use; NULL without memory. */
struct webhook_client *exchange_webhook_client(struct exchange_shared *shared);

/* The wall-clock time and the random bytes for what the request writes. */
uint64_t exchange_write_time_ms(struct exchange *exchange);
void exchange_fill_random(struct exchange *exchange, void *base, size_t size);

/* Signing gives other bytes each time. Replace `signed_text` with what an earlier attempt made for
 * the same `subject`, if there is one. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err exchange_repeat_signature(
    struct exchange *exchange, struct bytes subject, struct buffer *signed_text);

/* Make the open calls, then begin the attempt anew; or answer why not. */
void exchange_call_webhooks(struct exchange *exchange);

/* Send `batch` for the exchange. False: it has failed, and on_done is not called. */
bool exchange_send_batch(struct exchange *exchange, struct webhook_cache *cache,
    uint64_t timeout_ms, void (*on_done)(struct webhook_batch *batch, enum err result));

/* Begin the attempt anew after webhooks have responded; or answer that it lost too often. */
void exchange_resume_attempt(struct exchange *exchange);

void exchange_webhook_deinit(struct exchange *exchange);

#endif
