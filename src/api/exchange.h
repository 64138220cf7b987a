/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One request and its answer: from a head and a body that arrived to bytes that can be sent.
 *
 *   exchange_create() ─▶ head, body, actor are filled in ─▶ exchange_start()
 *        ─▶ sink.on_replied(), once: the whole answer stands in `reply`
 *      or ─▶ sink.on_streamed() with the head in `reply`, again and again, then sink.on_ended()
 *            with code 101 what the client sends from then on goes to exchange_feed()
 *   exchange_destroy(), at any time: what the core still has to answer is waited for unseen
 *
 * It knows nothing of sockets, TLS or the version of HTTP.
 *
 * Owner    the connection, create/destroy; the shared part is the front's.
 * Thread   the front's thread.
 * Limit    EXCHANGE_BODY_MAX bytes of a request's body, EXCHANGE_MEMORY_MAX bytes of working
 *          memory, EXCHANGE_REPLY_MAX bytes of an answer. Requests for objects get 429 while
 *          their user is at MEMORY_SPENT (base/memory_user.h).
 * Promise  every started exchange is replied to or ended exactly once, unless it is destroyed
 *          first. The sink may be called before exchange_start() returns.
 */
#ifndef API_EXCHANGE_H
#define API_EXCHANGE_H

#include "api/account_token.h"
#include "api/core.h"
#include "api/encryption/seal_keys.h"
#include "api/feed.h"
#include "api/http/http_head.h"
#include "api/memory/exchange_memory.h"
#include "api/openapi_store.h"
#include "api/rights.h"
#include "api/watch/watch_dispatch.h"
#include "base/arena.h"
#include "base/buffer.h"
#include "base/env.h"
#include "base/uuid.h"
#include "security/tls.h"
#include "security/user_tokens.h"
#include "writer/writing.h"

#define EXCHANGE_BODY_MAX (3u << 20)    /* As Kubernetes: 413 beyond. */
#define EXCHANGE_MEMORY_MAX (64u << 20) /* Of one request's arena. */
#define EXCHANGE_REPLY_MAX (1u << 30)
#define EXCHANGE_QUEUE_MAX (1u << 20)     /* Bytes of a stream that wait for a slow client... */
#define EXCHANGE_QUEUE_SCARCE (16u << 10) /* ...and where its user has no more memory. */
#define EXCHANGE_HEADERS_MAX 8192         /* Bytes of further headers, warnings above all. */
#define EXCHANGE_WAITING_MAX 4096         /* Exchanges of one front that wait for the core. */
#define EXCHANGE_RELAY_MAX                                                                         \
    (256u << 10)                      /* Bytes on their way between client and node, each way.     \
                                       */
#define EXCHANGE_RELAY_REACH_MS 10000 /* For a node or pod to be reached. */
#define EXCHANGE_LEAVE_MS 10000       /* For it to take what a client sent before it went away. */

struct exchange;

/* The server's settings for authentication, authorization and admission. Each may be NULL. */
struct exchange_access_settings {
    const char *audiences; /* Of the API, separated by commas. */
    struct review_client *reviews;
    const struct webhook_credentials *webhook_credentials;
    const struct kubelet_settings *kubelets;
    const struct proxy_headers *proxy; /* Of an authenticating proxy. */
    struct event_limiter *event_limiter;
    const struct audit_policy *audit_policy;
    struct beacon *audit_losses; /* Counts the fronts that stop before the log has their records. */
    bool refuses_anonymous;
    bool has_short_tokens; /* --service-account-extend-token-expiration=false */
    bool accepts_bootstrap_tokens;
    const char *server_address; /* Of the port for other servers and administrators. */
    const uint8_t *digest_key;  /* Of a mirror (history/mirror/mirror_digest.h). */
};

/* What the exchanges of one front share. */
struct exchange_shared {
    struct env *env;
    struct exchange_shared *aside;     /* Where what may take long is worked at; NULL: here. */
    struct exchange_shared *evaluator; /* Of the front aside: where expensive expressions go. */
    struct exchange_turns *turns;      /* Of exchange_turn.c. */
    struct core *core;
    struct feed_window window;
    struct list watches;            /* Of exchanges that stream. */
    struct watch_dispatch dispatch; /* Of the same. */
    uint32_t watch_events;          /* Changes that they sent; wraps around. */
    struct list relays;    /* Of exchanges that wait for a node or pod to be reached, or leave. */
    unsigned waiting;      /* Exchanges that the core has to answer, and what the witness wrote. */
    struct audit *audit;   /* NULL without memory: no Secret is served then. */
    bool is_draining;      /* The server is about to stop. */
    struct list rollbacks; /* Of struct rollback_slot. */
    struct list deadlines; /* Of the RollbackDeadlines that are being enforced. */
    struct openapi_store openapi;
    struct rights rights;
    const struct jwt_key *token_key;     /* Derived, for service accounts; NULL: there are none. */
    struct account_keys account_keys;    /* Read through exchange_account_keys(). */
    struct authenticator *authenticator; /* Of identity providers' tokens; NULL: there are none. */
    struct signer *signer; /* Of certificates that are asked for; NULL: there is none. */
    struct exchange_access_settings access;
    struct account_token_cache tokens;
    struct seal_keys seal_keys;            /* With which Secrets are sealed. */
    const struct user_tokens *user_tokens; /* Of the server's file; NULL: there are none. */
    const char *address;                   /* Where clients reach the server; "" at first. */
    struct writing_external_ips external_ips;
    struct tls_context *node_tls;  /* For connections to nodes; NULL: not secured, for tests. */
    struct tls_context *pod_tls;   /* The same to pods, whom nobody vouches for. */
    struct tls_context *proxy_tls; /* What extension API servers are shown. */
    struct webhook_client *webhook_client;  /* NULL until the first call. */
    struct exchange_dispatcher *dispatcher; /* Of exchange_fairness.c. */
    uint64_t lease_watch_ms; /* When lease_watch.c may write again, by env_now_ms(). */
    struct list registered;  /* Of registered_discovery.c. */
};

struct exchange_sink {
    void (*on_replied)(void *data);
    void (*on_streamed)(void *data, struct bytes chunk);
    void (*on_ended)(void *data);
    /* Bytes streamed that the client has not taken yet. */
    size_t (*queued)(void *data);
    /* exchange_feed() would take more now. The exchange may be destroyed in here. */
    void (*on_wanted)(void *data);
};

/* How the end of an answer that streams is told. */
enum exchange_framing {
    EXCHANGE_OPEN,     /* By its framing: the size is not known. */
    EXCHANGE_SIZED,    /* reply.size bytes come. */
    EXCHANGE_BODILESS, /* Nothing comes behind the head. */
    EXCHANGE_UPGRADED, /* 101: by the connection's end. */
    EXCHANGE_UNFRAMED  /* The same for a client that knows no framing: HTTP/1.0. */
};

struct exchange_reply {
    unsigned code;
    const char *content_type;  /* NULL: none, and no body. */
    const char *cache_control; /* Who may keep the answer. */
    struct buffer body;
    struct buffer headers;             /* Further lines, each with CR LF. */
    char audit_id[UUID_TEXT_SIZE + 1]; /* Of a command, or random; "": no header. */
    /* Of an answer that streams: */
    enum exchange_framing framing;
    uint64_t size;
    bool is_cut; /* It ended too early, and the client must see that. */
};

/* `sink` and `data` are those of whoever sends the answer. NULL without memory. */
struct exchange *exchange_create(
    struct exchange_shared *shared, const struct exchange_sink *sink, void *data);

/* Leaves NULL; accepts NULL inside. */
void exchange_destroy(struct exchange **exchange);

/* To be filled in before exchange_start(): the arena takes what must live as long as the exchange.
 */
struct arena *exchange_arena(struct exchange *exchange);
struct http_head *exchange_head(struct exchange *exchange);
struct buffer *exchange_body(struct exchange *exchange);
struct core_actor *exchange_actor(struct exchange *exchange);

/* Carry the request out. */
void exchange_start(struct exchange *exchange);

/* Answer with a failure in place of exchange_start(): the request could not be read. */
void exchange_refuse(
    struct exchange *exchange, unsigned code, const char *reason, const char *message);

struct exchange_reply *exchange_reply(struct exchange *exchange);

/* Whether the client asked for the head alone. */
bool exchange_is_head(const struct exchange *exchange);

/* Whether the answer is somebody else's, handed on: a client may take all the time it wants. */
bool exchange_is_relayed(const struct exchange *exchange);

/* What the client sends while its exchange works: another protocol after a 101, or the body of
 * exchange_streams_body(). Returns how much was taken; the rest is to be shown again when
 * sink.on_wanted is called. */
size_t exchange_feed(struct exchange *exchange, struct bytes input);

/* The client has ended its connection; `rest` is what it sent last and was not taken yet. In
 * another protocol all of it still reaches the other side, which has EXCHANGE_LEAVE_MS to take it.
 * Else the same as exchange_destroy(). */
void exchange_leave(struct exchange **exchange, struct bytes rest);

/* The head is here: whether the body is to be fed as it comes, in place of standing in
 * exchange_body() when the exchange starts. Its size has no bound then. */
bool exchange_streams_body(struct exchange *exchange);

/* The fed body is whole. False: not now, ask again when sink.on_wanted is called. */
bool exchange_feed_end(struct exchange *exchange);

/* -- For the front ----------------------------------------------------------------------------- */

/* `view` moves to the shared part. */
void exchange_shared_init(
    struct exchange_shared *shared, struct env *env, struct core *core, struct view *view);
void exchange_shared_deinit(struct exchange_shared *shared);

/* A batch has come, whose reference moves: watches go on. */
void exchange_shared_push(struct exchange_shared *shared, struct feed_batch *batch);

/* To be called about once a second: watches end at their time and send bookmarks. */
void exchange_shared_tick(struct exchange_shared *shared);

/* Whether the token or certificate that the request came with was revoked since. */
bool exchange_is_revoked(const struct exchange *exchange);

/* The client of a stream has taken bytes: go on. */
void exchange_resume(struct exchange *exchange);

#endif
