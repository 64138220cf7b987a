/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The webhook calls of one API request or reconcile run, with their results.
 *
 * The writer does no I/O. It looks each call up here by the hash of its request. A call without a
 * result is added as open, and the write fails with ERR_PENDING. The webhook client
 * (api/webhook/webhook_client.h) then makes the open calls, and the write runs again from the
 * start.
 *
 * Owner    the caller's storage; a zeroed cache is empty. It owns its calls.
 * Thread   one at a time.
 * Limit    WEBHOOK_CACHE_CALLS_MAX calls and WEBHOOK_CACHE_SIZE_MAX bytes.
 */
#ifndef WRITER_WEBHOOK_WEBHOOK_CACHE_H
#define WRITER_WEBHOOK_WEBHOOK_CACHE_H

#include "base/buffer.h"
#include "base/doc.h"
#include "base/map.h"
#include "state/object.h"

#define WEBHOOK_CACHE_CALLS_MAX (1u << 18)
#define WEBHOOK_CACHE_SIZE_MAX ((size_t)128 << 20)
#define WEBHOOK_HASH_SIZE 16

/* A request or reconcile run waits this long for all of its webhooks together. */
#define WEBHOOK_DEADLINE_MS 34000

enum webhook_type { WEBHOOK_MUTATING, WEBHOOK_VALIDATING, WEBHOOK_CONVERSION };

/* The numbers are stored in the log. */
enum webhook_outcome {
    WEBHOOK_OPEN = 0,
    WEBHOOK_ALLOWED = 1, /* The result is a JSON patch, the converted objects, or empty. */
    WEBHOOK_DENIED = 2,  /* The result is a Status in JSON, or empty. */
    WEBHOOK_FAILED = 3   /* The result is an error message. */
};

/* A webhook's endpoint and call settings. */
struct webhook_target {
    enum webhook_type type;
    struct object *owner; /* The configuration or CustomResourceDefinition. */
    /* These two must live as long as the owner, or be in the cache's arena. */
    struct bytes name;
    const struct doc *client_config;
    uint32_t timeout_s;
    bool is_v1beta1;  /* The version of the review. */
    bool is_optional; /* Its failurePolicy is Ignore. */
};

struct webhook_call {
    uint8_t hash[WEBHOOK_HASH_SIZE];
    struct webhook_target target; /* Holds a reference to the owner. Replay sets only the name. */
    const char *operation;        /* Such as "CREATE"; "" for a conversion. */
    /* The request without its uid, while the call is open. It is JSON, except that a request about
     * a Secret is MessagePack, because its values may still be encrypted. */
    struct buffer request;
    bool is_secret;
    bool is_recorded; /* The result will be stored in the log. */
    enum webhook_outcome outcome;
    struct buffer result;
    struct buffer remarks; /* JSON with warnings and auditAnnotations; empty: none. */
    struct webhook_call *next_used;
    bool is_used;
};

struct webhook_cache {
    struct map calls; /* By hash, in the order in which they were added. */
    uint32_t open_count;
    size_t size;                     /* Bytes of all calls. */
    struct webhook_call *first_used; /* Results that the current command depends on. */
    struct arena arena;              /* Holds data that targets point to. */
};

void webhook_cache_deinit(struct webhook_cache *cache);

/* A request to one webhook. */
struct webhook_request {
    const struct webhook_target *target;
    const struct doc *content; /* An AdmissionRequest or ConversionRequest without uid. */
    const char *operation;     /* A string constant. */
    unsigned round;            /* Reinvocation repeats a call even if its content is the same. */
    bool is_secret;
    bool is_recorded;
};

/* Look up the result for `request`, and mark its call as used. If there is no result yet, adds the
 * call unless it exists and returns ERR_PENDING. ERR_TOO_BIG, ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err webhook_cache_find(struct webhook_cache *cache,
    const struct webhook_request *request, const struct webhook_call **out_call);

/* Step through the open calls; `cursor` is 0 at first. NULL after the last one. */
struct webhook_call *webhook_cache_next_open(const struct webhook_cache *cache, uint32_t *cursor);

/* Complete a pending call with copies of `result` and `remarks`. If they do not fit in the cache,
 * the outcome becomes WEBHOOK_FAILED. */
void webhook_cache_finish(struct webhook_cache *cache, struct webhook_call *call,
    enum webhook_outcome outcome, struct bytes result, struct bytes remarks);

/* Add a result from the log, unless its hash is known. `name` must outlive the cache.
 * ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err webhook_cache_restore(struct webhook_cache *cache,
    const uint8_t hash[WEBHOOK_HASH_SIZE], struct bytes name, enum webhook_outcome outcome,
    struct bytes result);

/* Mark all calls as unused, before the next command is built. */
void webhook_cache_clear_used(struct webhook_cache *cache);

#endif
