/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_forwarder.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/dns/dns_cache.h"
#include "base/try.h"

enum { LENGTH_SIZE = 2 /* The length prefix of a message over TCP. */ };

_Static_assert(DNS_TRIES_MAX <= DNS_RESOLVERS_MAX, "a lookup has room for every attempt");

/* A query sent over UDP. Its socket stays open during later attempts, for a slow resolver. */
struct attempt {
    struct lookup *lookup;
    struct env_udp *udp;
    size_t resolver;
    struct dns_upstream_metrics *metrics;
    uint64_t sent_ns;
    uint16_t id;
    bool is_refused;
};

/* An upstream query in progress. */
struct lookup {
    struct dns_forwarder *forwarder;
    struct list waiters; /* struct dns_waiter. */
    struct env_timer *timer;
    struct attempt attempts[DNS_RESOLVERS_MAX];
    struct env_stream *stream; /* Used if the UDP reply was truncated. */
    struct buffer reply;       /* The TCP reply, with its length prefix. */
    struct dns_upstream_query ask;
    unsigned tries;
    size_t resolver; /* Index of the current resolver. */
    size_t key_size;
    uint8_t key[DNS_CACHE_KEY_MAX];
    char name[DNS_TEXT_MAX];
};

struct dns_forwarder {
    struct env *env;
    struct dns_cache *cache;
    struct map lookups; /* By dns_cache_key(). */
    char resolvers[DNS_RESOLVERS_MAX][ENV_ADDRESS_MAX];
    size_t count;
    size_t first; /* The resolver to begin with. */
    size_t waiters_count;
    struct dns_metrics *metrics; /* `own_metrics`, or those of a stub's parent. */
    struct dns_metrics own_metrics[];
};

static void begin_try(struct lookup *lookup);

static size_t tries_max(const struct dns_forwarder *forwarder)
{
    return forwarder->count > DNS_TRIES_MAX ? forwarder->count : DNS_TRIES_MAX;
}

static void close_stream(struct lookup *lookup)
{
    env_stream_destroy(&lookup->stream);
    buffer_clear(&lookup->reply);
}

static void close_attempts(struct lookup *lookup)
{
    for (size_t i = 0; i < lookup->tries; i++) {
        env_udp_destroy(&lookup->attempts[i].udp);
    }
}

static void free_lookup(struct lookup *lookup)
{
    close_attempts(lookup);
    close_stream(lookup);
    env_timer_destroy(&lookup->timer);
    buffer_deinit(&lookup->reply);
    free(lookup);
}

/* Answer all waiters. Their callbacks may start new queries. */
static void finish(struct lookup *lookup, struct bytes message)
{
    const struct dns_upstream upstream = {.message = message};

    lookup->forwarder->metrics->unanswered += message.size == 0;
    (void)map_remove(&lookup->forwarder->lookups, bytes_of(lookup->key, lookup->key_size));
    while (!list_is_empty(&lookup->waiters)) {
        struct dns_waiter *waiter = LIST_ITEM(lookup->waiters.next, struct dns_waiter, link);

        dns_waiter_cancel(waiter);
        waiter->on_answered(waiter, &upstream);
    }
    free_lookup(lookup);
}

/* Try the next resolver after a failure or timeout. If no attempt is left, the waiters get
 * `message`. */
static void fail_try(struct lookup *lookup, struct bytes message)
{
    struct dns_forwarder *forwarder = lookup->forwarder;

    if (lookup->tries >= tries_max(forwarder) || forwarder->count == 0) {
        finish(lookup, message);
        return;
    }
    lookup->resolver = (lookup->resolver + 1) % forwarder->count;
    begin_try(lookup);
}

/* -- Answers ----------------------------------------------------------------------------------- */

static void on_stream_read(void *data, enum err result, struct bytes chunk)
{
    struct lookup *lookup = data;
    const uint8_t *base;
    struct dns_reply_info info;
    size_t size;

    if (result != ERR_OK || buffer_append(&lookup->reply, chunk.base, chunk.size) != ERR_OK) {
        fail_try(lookup, bytes_of(NULL, 0));
        return;
    }
    base = lookup->reply.base;
    size = lookup->reply.size < LENGTH_SIZE ? 0 : (size_t)(base[0] << 8 | base[1]);
    if (lookup->reply.size < LENGTH_SIZE + size || size == 0) {
        return;
    }
    if (dns_message_check(bytes_of(base + LENGTH_SIZE, size), &lookup->ask, &info) != ERR_OK) {
        fail_try(lookup, bytes_of(NULL, 0));
        return;
    }
    dns_cache_put(lookup->forwarder->cache, &lookup->ask, bytes_of(base + LENGTH_SIZE, size),
        info.ttl_s, env_now_ms(lookup->forwarder->env));
    finish(lookup, bytes_of(base + LENGTH_SIZE, size));
}

/* Encode the query with its TCP length prefix. */
static enum err write_question(const struct lookup *lookup, struct buffer *message)
{
    size_t size;

    TRY(dns_message_write_query(&lookup->ask, message));
    size = message->size;
    if (buffer_reserve(message, LENGTH_SIZE) == NULL) {
        return ERR_NO_MEMORY;
    }
    buffer_commit(message, LENGTH_SIZE);
    memmove(message->base + LENGTH_SIZE, message->base, size);
    message->base[0] = (uint8_t)(size >> 8);
    message->base[1] = (uint8_t)size;
    return ERR_OK;
}

static void on_connected(void *data, enum err result)
{
    struct lookup *lookup = data;
    struct buffer message = {.size_max = DNS_MESSAGE_MAX};
    bool is_sent;

    is_sent = result == ERR_OK && write_question(lookup, &message) == ERR_OK &&
              env_stream_try_write(lookup->stream, buffer_bytes(&message)) == message.size;
    buffer_deinit(&message);
    if (is_sent) { /* A query always fits a new socket's send buffer. */
        env_stream_read_start(lookup->stream, on_stream_read, lookup);
    } else {
        fail_try(lookup, bytes_of(NULL, 0));
    }
}

static void retry_over_tcp(struct lookup *lookup)
{
    struct dns_forwarder *forwarder = lookup->forwarder;

    close_attempts(lookup);
    close_stream(lookup);
    env_timer_start(lookup->timer, DNS_STREAM_TRY_MS, 0);
    /* If connecting fails at once, the timer starts the next attempt. */
    (void)!env_connect(forwarder->env, forwarder->resolvers[lookup->resolver], on_connected, lookup,
        &lookup->stream, NULL);
}

/* The resolver's port is closed. Go on at once, unless a slow resolver may still answer. */
static void on_refused(struct attempt *attempt)
{
    struct lookup *lookup = attempt->lookup;

    attempt->is_refused = true;
    attempt->metrics->failures++;
    env_udp_destroy(&attempt->udp);
    for (unsigned i = 0; i < lookup->tries; i++) {
        if (lookup->attempts[i].udp != NULL) {
            return;
        }
    }
    if (lookup->tries >= lookup->forwarder->count) {
        finish(lookup, bytes_of(NULL, 0));
    } else {
        fail_try(lookup, bytes_of(NULL, 0));
    }
}

static void on_received(void *data, const struct env_peer *from, struct bytes message)
{
    struct attempt *attempt = data;
    struct lookup *lookup = attempt->lookup;
    struct dns_forwarder *forwarder = lookup->forwarder;
    struct dns_upstream_query ask = lookup->ask;
    struct dns_reply_info info;

    (void)from;
    if (message.size == 0) {
        on_refused(attempt);
        return;
    }
    ask.id = attempt->id;
    if (dns_message_check(message, &ask, &info) != ERR_OK) {
        return; /* An unrelated or spoofed reply. */
    }
    dns_metrics_count(
        &attempt->metrics->responses, message, env_now_ns(forwarder->env) - attempt->sent_ns);
    if (info.code != DNS_FOUND && info.code != DNS_UNKNOWN) {
        if (attempt != &lookup->attempts[lookup->tries - 1]) {
            return; /* A later attempt may still succeed. */
        }
        /* Pass a failure on only after every resolver has been tried. */
        if (lookup->tries >= forwarder->count) {
            finish(lookup, message);
        } else {
            fail_try(lookup, message);
        }
        return;
    }
    lookup->resolver = attempt->resolver;
    forwarder->first = attempt->resolver < forwarder->count ? attempt->resolver : 0;
    if (info.is_truncated) {
        retry_over_tcp(lookup);
        return;
    }
    dns_cache_put(forwarder->cache, &lookup->ask, message, info.ttl_s, env_now_ms(forwarder->env));
    finish(lookup, message);
}

/* -- Queries ----------------------------------------------------------------------------------- */

static void begin_try(struct lookup *lookup)
{
    struct dns_forwarder *forwarder = lookup->forwarder;
    struct attempt *attempt = &lookup->attempts[lookup->tries];
    struct buffer message = {.size_max = DNS_MESSAGE_MAX};
    bool is_sent;

    lookup->tries++;
    close_stream(lookup);
    env_random(forwarder->env, &lookup->ask.id, sizeof lookup->ask.id);
    *attempt = (struct attempt){.lookup = lookup,
        .resolver = lookup->resolver,
        .metrics = dns_metrics_upstream(forwarder->metrics, forwarder->resolvers[lookup->resolver]),
        .sent_ns = env_now_ns(forwarder->env),
        .id = lookup->ask.id};
    is_sent = dns_message_write_query(&lookup->ask, &message) == ERR_OK &&
              env_udp_connect(forwarder->env, forwarder->resolvers[lookup->resolver], on_received,
                  attempt, &attempt->udp, NULL) == ERR_OK;
    if (is_sent) {
        env_udp_send(attempt->udp, NULL, buffer_bytes(&message));
    }
    buffer_deinit(&message);
    env_timer_start(
        lookup->timer, is_sent ? (size_t)DNS_TRIES_MAX * DNS_TRY_MS / tries_max(forwarder) : 0, 0);
}

static void on_timeout(void *data)
{
    struct lookup *lookup = data;
    const struct attempt *attempt = &lookup->attempts[lookup->tries - 1];

    attempt->metrics->failures += !attempt->is_refused;
    fail_try(lookup, bytes_of(NULL, 0));
}

static enum err create_lookup(struct dns_forwarder *forwarder, const struct dns_upstream_query *ask,
    struct bytes key, struct lookup **out_lookup)
{
    struct lookup *lookup = calloc(1, sizeof *lookup);
    enum err err;

    if (lookup == NULL) {
        return ERR_NO_MEMORY;
    }
    lookup->forwarder = forwarder;
    lookup->ask = *ask;
    snprintf(lookup->name, sizeof lookup->name, "%s", ask->question.name);
    lookup->ask.question.name = lookup->name;
    memcpy(lookup->key, key.base, key.size);
    lookup->key_size = key.size;
    lookup->resolver = forwarder->first;
    list_init(&lookup->waiters);
    buffer_init(&lookup->reply, DNS_MESSAGE_MAX + LENGTH_SIZE);
    err = env_timer_create(forwarder->env, on_timeout, lookup, &lookup->timer);
    if (err == ERR_OK) {
        err = map_set(&forwarder->lookups, bytes_of(lookup->key, lookup->key_size), lookup);
    }
    if (err != ERR_OK) {
        free_lookup(lookup);
        return err;
    }
    begin_try(lookup);
    *out_lookup = lookup;
    return ERR_OK;
}

enum err dns_forwarder_submit(struct dns_forwarder *forwarder, const struct dns_upstream_query *ask,
    struct dns_waiter *waiter)
{
    uint8_t key[DNS_CACHE_KEY_MAX];
    size_t key_size = dns_cache_key(ask, key);
    struct lookup *lookup = map_get(&forwarder->lookups, bytes_of(key, key_size));
    enum err err = ERR_OK;

    if (forwarder->count == 0) {
        return ERR_UNAVAILABLE;
    }
    if (forwarder->waiters_count == DNS_WAITERS_MAX) {
        err = ERR_TOO_MANY;
    } else if (lookup == NULL) {
        err = create_lookup(forwarder, ask, bytes_of(key, key_size), &lookup);
    }
    if (err != ERR_OK) {
        forwarder->metrics->rejected += err == ERR_TOO_MANY;
        return err;
    }
    list_push_back(&lookup->waiters, &waiter->link);
    waiter->forwarder = forwarder;
    forwarder->waiters_count++;
    return ERR_OK;
}

void dns_waiter_cancel(struct dns_waiter *waiter)
{
    if (waiter->forwarder != NULL) {
        list_remove(&waiter->link);
        waiter->forwarder->waiters_count--;
        waiter->forwarder = NULL;
    }
}

bool dns_forwarder_cached(struct dns_forwarder *forwarder, const struct dns_upstream_query *ask,
    struct dns_upstream *out_upstream)
{
    bool is_hit = dns_cache_get(forwarder->cache, ask, env_now_ms(forwarder->env), out_upstream);

    forwarder->metrics->cache_hits += is_hit;
    forwarder->metrics->cache_misses += !is_hit;
    return is_hit;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

void dns_forwarder_set_resolvers(
    struct dns_forwarder *forwarder, const char *const *addresses, size_t count)
{
    forwarder->count = count < DNS_RESOLVERS_MAX ? count : DNS_RESOLVERS_MAX;
    forwarder->first = 0;
    for (size_t i = 0; i < forwarder->count; i++) {
        snprintf(forwarder->resolvers[i], ENV_ADDRESS_MAX, "%s", addresses[i]);
    }
    dns_cache_clear(forwarder->cache);
}

static enum err create(
    struct env *env, struct dns_metrics *shared, struct dns_forwarder **out_forwarder)
{
    struct dns_forwarder *forwarder =
        calloc(1, sizeof *forwarder + (shared == NULL ? sizeof *shared : 0));
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    if (forwarder == NULL) {
        return ERR_NO_MEMORY;
    }
    forwarder->env = env;
    forwarder->metrics = shared == NULL ? forwarder->own_metrics : shared;
    env_random(env, seed, sizeof seed);
    map_init(&forwarder->lookups, seed, DNS_LOOKUPS_MAX);
    err = dns_cache_create(seed, &forwarder->cache);
    if (err != ERR_OK) {
        dns_forwarder_destroy(&forwarder);
        return err;
    }
    *out_forwarder = forwarder;
    return ERR_OK;
}

enum err dns_forwarder_create(struct env *env, struct dns_forwarder **out_forwarder)
{
    return create(env, NULL, out_forwarder);
}

enum err dns_forwarder_create_stub(
    struct dns_forwarder *parent, struct dns_forwarder **out_forwarder)
{
    return create(parent->env, parent->metrics, out_forwarder);
}

struct dns_metrics *dns_forwarder_metrics(struct dns_forwarder *forwarder)
{
    return forwarder->metrics;
}

void dns_forwarder_destroy(struct dns_forwarder **pointer)
{
    struct dns_forwarder *forwarder = *pointer;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    *pointer = NULL;
    if (forwarder == NULL) {
        return;
    }
    while (map_next(&forwarder->lookups, &cursor, &key, &value)) {
        struct lookup *lookup = value;
        (void)map_remove(&forwarder->lookups, key);
        while (!list_is_empty(&lookup->waiters)) {
            dns_waiter_cancel(LIST_ITEM(lookup->waiters.next, struct dns_waiter, link));
        }
        free_lookup(lookup);
    }
    map_deinit(&forwarder->lookups);
    dns_cache_destroy(&forwarder->cache);
    free(forwarder);
}
